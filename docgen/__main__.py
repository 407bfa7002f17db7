"""`make docs` writes the generated files. With `--check`, as in `make check`, it only compares."""

import sys

from docgen import ROOT
from docgen.admission import policy_files
from docgen.commands import metalocal_readme
from docgen.copies import copies
from docgen.markdown import page
from docgen.pages import PAGES
from docgen.trial import trial_files
from hooks.shared.parsers import Parser


def main() -> None:
    """Write or compare every generated file."""
    parser = Parser(prog="docgen")
    parser.add_argument("--check", action="store_true", help="fail if a file is out of date")
    is_check = parser.parse_args().check
    reference = ROOT / "docs" / "reference"
    pages = {reference / f"{name}.md": page(paragraphs()) for name, paragraphs in PAGES.items()}
    files = pages | metalocal_readme() | copies() | trial_files() | policy_files()
    for path, text in files.items():
        if not is_check:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        elif not path.is_file() or path.read_text(encoding="utf-8") != text:
            sys.exit(f"{path.relative_to(ROOT)} is out of date: run make docs")


if __name__ == "__main__":
    main()
