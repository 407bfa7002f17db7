"""The MkDocs hooks that turn the manual, which is written for GitHub, into a site."""
