"""Compares conditions with the page on troubleshooting databases and Secrets."""

from tests.support.docs.output import assert_shown
from tests.support.docs.pages import DOCS

TROUBLESHOOTING_DATABASES = DOCS / "operate" / "troubleshooting-databases.md"


def assert_documented(env, title, condition, index=0):
    """Assert that a section shows this condition, as it would be for the Tenant `orders`."""
    label = "Warning" if condition["type"] == "Warning" else condition["reason"]
    message = condition["message"].replace(env.name, "orders")
    assert_shown(TROUBLESHOOTING_DATABASES, title, f"{label}: {message}", index)
