"""`kubectl hooks psql`, `dump` and `restore`: PostgreSQL's programs, run in a temporary Pod.

`pod` creates and deletes the Pod. The commands know it only as a `workspace`, which runs scripts.
A restore reads the `archive` and the target `database`, from which `plan` and `privileges` decide
what to run.
"""
