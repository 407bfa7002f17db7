"""Compares conditions with the page on troubleshooting databases and Secrets."""

from tests.support.docs.pages import DOCS
from tests.support.docs.quotes import assert_quoted

TROUBLESHOOTING_DATABASES = DOCS / "operate" / "troubleshooting-databases.md"


def assert_documented(env, title, condition, index=0):
    """Assert that the page quotes this condition, as it would be for the Tenant `orders`."""
    label = "Warning" if condition["type"] == "Warning" else condition["reason"]
    message = condition["message"].replace(env.name, "orders")
    assert_quoted(TROUBLESHOOTING_DATABASES, title, f"{label}: {message}", index)
