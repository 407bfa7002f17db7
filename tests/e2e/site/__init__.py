"""The site of the manual in a real browser."""
