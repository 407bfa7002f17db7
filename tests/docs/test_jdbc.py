"""No page advises a JDBC URL with the password, which Hibernate would log."""

import re

from tests.support.docs.pages import DOCS, pages


def test_only_the_reference_and_a_caution_name_the_url_with_the_password():
    naming = [
        (page.relative_to(DOCS).as_posix(), line)
        for page in pages()
        if page.is_relative_to(DOCS)
        for line in page.read_text().splitlines()
        if re.search(r"jdbc-uri|jdbc:postgresql\S*password", line)
    ]
    advice = [
        each for each in naming if each[0] != "reference/secret.md" and "**Never" not in each[1]
    ]
    assert naming
    assert advice == []
