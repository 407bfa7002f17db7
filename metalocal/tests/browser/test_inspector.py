"""End-to-end tests of the inspector UI in a real browser."""

from collections.abc import Iterator
from typing import Any

import pytest
import requests

from metalocal.http_server import HttpServer
from metalocal.inspector import Inspector
from metalocal.metacontroller.webhook import HookConnection
from metalocal.tests.browser.chromium import Chromium
from metalocal.tests.environment import InMemoryEnvironment
from metalocal.tests.helpers import PART, part

pytestmark = pytest.mark.e2e


class WatchedStage(InMemoryEnvironment):
    """A runner whose calls are kept by an inspector."""

    def __init__(self) -> None:
        super().__init__("dynamic-apply")
        self.inspector = Inspector(HookConnection())
        self.on_event = self.inspector.handle


@pytest.fixture(scope="module")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Chromium]:
    with Chromium(tmp_path_factory.mktemp("chromium")) as found:
        yield found


@pytest.fixture
def stage() -> Iterator[WatchedStage]:
    created = WatchedStage()
    created.set_response("sync", {"status": {"phase": "Up"}, "children": [part()]})
    created.parent()
    created.composite()
    created.settle()
    yield created
    created.close()


@pytest.fixture
def page(stage: WatchedStage) -> Iterator[HttpServer]:
    with stage.inspector.server() as server:
        yield server


def texts(browser: Chromium, selector: str) -> Any:
    return browser.evaluate(
        f"[...document.querySelectorAll('{selector}')].map(one => one.innerText)"
    )


def test_call_shows_trigger_and_changes(
    browser: Chromium, stage: WatchedStage, page: HttpServer
) -> None:
    browser.open(page.url)
    browser.until("document.querySelectorAll('#list li').length == 2")
    first, second = texts(browser, "#list small")
    assert first == "because Metacontroller started: created Part p, status"
    assert second.startswith("because Part p was created and it has a new status: ")
    stage.refresh()
    stage.settle()
    browser.until("document.querySelectorAll('#list li').length == 3")
    browser.evaluate("document.querySelectorAll('#list li')[1].click()")
    browser.until("!!document.querySelector('#why')")
    assert "Part p was created" in texts(browser, "#why")[0]
    assert any(f'"{stage.home}/p": {{' in line for line in texts(browser, "main .add"))


def test_resending_call_shows_response_diff(
    browser: Chromium, stage: WatchedStage, page: HttpServer
) -> None:
    browser.open(page.url)
    browser.until("document.querySelectorAll('#list li').length == 2")
    browser.press("ArrowDown")
    browser.until("!!document.querySelector('#again')")
    browser.evaluate("document.querySelector('#again').click()")
    browser.until("document.querySelector('#result h2')?.innerText == 'Response unchanged'")
    stage.set_response("sync", {"status": {"phase": "Down"}, "children": [part()]})
    browser.evaluate("document.querySelector('#again').click()")
    browser.until("document.querySelector('#result h2')?.innerText == 'Response changed: 200'")
    assert texts(browser, "#result .take, #result .add") == [
        '    "phase": "Up"',
        '    "phase": "Down"',
    ]
    assert stage.names(PART) == ["p"]


def test_call_list_can_be_filtered(
    browser: Chromium, stage: WatchedStage, page: HttpServer
) -> None:
    browser.open(page.url)
    browser.until("document.querySelectorAll('#list li').length == 2")
    for word, left in ((stage.id.upper(), 2), ("sync", 2), ("finalize", 1)):
        browser.evaluate(
            f"filter.value = '{word}', filter.dispatchEvent(new Event('input')),"
            " document.querySelectorAll('#list li').length"
        )
        assert len(texts(browser, "#list li")) == left
    assert texts(browser, "#list li") == ["No matching calls."]


def test_html_in_hook_response_is_escaped(
    browser: Chromium, stage: WatchedStage, page: HttpServer
) -> None:
    stage.set_response("sync", {"status": {"phase": "<img src=x onerror=document.title='owned'>"}})
    stage.refresh()
    stage.settle()
    browser.open(page.url)
    browser.until("document.querySelectorAll('#list li').length > 2")
    browser.evaluate("document.querySelector('#list li:last-child').click()")
    browser.until("!!document.querySelector('#answer')")
    assert browser.evaluate("document.images.length") == 0
    assert browser.evaluate("document.title") == "metalocal"


@pytest.mark.parametrize(
    ("method", "path", "headers"),
    [
        pytest.param("GET", "/calls", {"Host": "evil.example"}, id="another name for this machine"),
        pytest.param("POST", "/calls/1/again", {}, id="a form of another page"),
    ],
)
def test_foreign_host_and_cross_site_post_are_rejected(
    stage: WatchedStage, page: HttpServer, method: str, path: str, headers: dict[str, str]
) -> None:
    before = len(stage.hooks.requests)
    response = requests.request(method, page.url + path, headers=headers, timeout=10)
    assert response.status_code in (403, 404)
    assert len(stage.hooks.requests) == before
