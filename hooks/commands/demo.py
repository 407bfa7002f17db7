"""`hooks demo`: run the controller locally. Requires the `demo` extra."""

from __future__ import annotations

from importlib import import_module

_COMMAND = import_module("hooks_demo.command")
add_arguments = _COMMAND.add_arguments
main = _COMMAND.main
