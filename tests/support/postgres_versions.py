"""The PostgreSQL versions under test. To add one, follow docs/develop/architecture.md."""

RELEASES = {13: "13.23", 14: "14.23", 15: "15.18", 16: "16.14", 17: "17.10", 18: "18.6"}
"""The release of each major version that conda-forge supplies."""
OLDEST = min(RELEASES)
NEWEST = max(RELEASES)
"""The version of the default image of `psql`, `dump` and `restore`."""
PINNED = 17
"""The version of the demo, and of the tests without --matrix."""
