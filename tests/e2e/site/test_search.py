"""The site's search in Chromium, which cannot reach the internet."""

import json
import subprocess
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import pytest

from metalocal.tests.browser.chromium import Chromium
from tests.support.docs.output import own_blocks
from tests.support.docs.pages import ROOT, TROUBLESHOOTING

# site.js has run, and the theme has built its index. Either can finish first.
IS_READY = """document.readyState === "complete"
  && document.querySelector(".md-search-result__meta")?.textContent === "Type to start searching"
"""
PASTE = """(text) => {
  const input = document.querySelector(".md-search__input");
  const clipboardData = new DataTransfer();
  clipboardData.setData("text", text);
  input.focus();
  input.dispatchEvent(new ClipboardEvent("paste", {clipboardData, cancelable: true}));
}"""

APPLICATION_ERRORS = (
    "permission denied for table credit_notes",
    "canceling statement due to statement timeout",
    'password authentication failed for user "contacts"',
    "cannot execute INSERT in a read-only transaction",
    "remaining connection slots are reserved for roles with the SUPERUSER attribute",
    "remaining connection slots are reserved for non-replication superuser connections",
    'secret "shared-wishlist-postgresql" not found',
    "pg_hba.conf rejects connection for host",
    "namespace stays Terminating",
    "unable to verify the first certificate",
    "must be owner of table invoices",
    'prepared statement "S_1" already exists',
)


@pytest.fixture(scope="module")
def site():
    build = ["make", "site-check"]
    subprocess.run(build, cwd=ROOT, check=True)
    handler = partial(SimpleHTTPRequestHandler, directory=ROOT / "build/site")
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.parametrize("page", ["start/install", "start/concepts"], ids=["text", "diagram"])
def test_pasted_message_with_flags_finds_its_section_first(site, page, tmp_path):
    shown = own_blocks(TROUBLESHOOTING, "Resolve a Conflict")
    message = next(each.text for each in shown if each.language == "output")
    with Chromium(tmp_path) as browser:
        first = first_result(browser, f"{site}/{page}/", message)
    assert first.endswith("#resolve-a-conflict")


def test_error_of_an_application_finds_its_page_first(site, tmp_path):
    with Chromium(tmp_path) as browser:
        found = {error: first_result(browser, site, error) for error in APPLICATION_ERRORS}
    page = "/troubleshooting-applications/"
    assert {error: link for error, link in found.items() if page not in link} == {}


def first_result(browser, url, text):
    """Paste a text into the search, and return the link to the first section that it finds."""
    browser.open(url)
    browser.until(IS_READY)
    browser.evaluate(f"({PASTE})({json.dumps(text)})")
    return browser.until("document.querySelector('.md-search-result__link[href*=\"#\"]')?.href")
