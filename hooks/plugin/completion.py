"""`kubectl_complete-hooks`, which kubectl runs to complete the plugin's arguments.

It gets the words after `hooks`; the last is the one to complete. It prints a candidate per line,
and then a directive of Cobra.
"""

import sys
from argparse import SUPPRESS, Action, Namespace
from collections.abc import Mapping, Sequence

from hooks.commands import kinds
from hooks.commands.kinds import CliKind
from hooks.plugin import kuberc
from hooks.plugin.__main__ import COMMANDS, parsers, position_of_command
from hooks.plugin.kubectl import Failure, Kubectl

_FILES, _NO_FILES, _NO_SPACE = 0, 4, 2


def main(argv: Sequence[str] | None = None) -> int:
    """Print the candidates."""
    *before, word = list(sys.argv[1:] if argv is None else argv) or [""]
    if word.startswith("--") and "=" in word:  # the shell keeps the part up to =
        option, _, word = word.partition("=")
        before.append(option)
    try:
        candidates = [each for each in _candidates(before, word) if each.startswith(word)]
    except Failure:
        candidates = []
    directive = _FILES if before[-1:] in (["--kubeconfig"], ["--file"], ["-f"]) else _NO_FILES
    if candidates and all(each.endswith("/") for each in candidates):
        directive |= _NO_SPACE
    sys.stdout.writelines(f"{line}\n" for line in (*candidates, f":{directive}"))
    return 0


def _candidates(before: list[str], word: str) -> list[str]:
    index = position_of_command(before)
    name = before.pop(index) if index < len(before) else None
    if name is not None and name not in COMMANDS:
        return []
    _, command_parsers = parsers()
    actions = command_parsers[name or "why"]._actions  # noqa: SLF001  argparse has no public accessor
    options = {option: each for each in actions for option in each.option_strings}
    given, words, pending = _scan(before, options)
    if pending:
        return _values(given, pending)
    if word.startswith("-"):
        return [f"{option}\t{_help(o)}" for option, o in options.items() if o.help != SUPPRESS]
    if name is None or (name == "help" and not words):
        return [f"{each}\t{command.summary}" for each, command in COMMANDS.items()]
    return _objects(given, COMMANDS[name].kinds, words, word)


def _help(action: Action) -> str:
    return (action.help or "") % vars(action)


def _scan(
    before: Sequence[str], options: Mapping[str, Action]
) -> tuple[Namespace, list[str], Action | None]:
    """Return the options' values, the other words, and an option that still lacks its value."""
    given = Namespace(namespace=None, as_groups=[])
    words = []
    pending = None
    for word in before:
        option, equals, value = word.partition("=")
        if pending:
            action = pending
            value = word
            pending = None
        elif option not in options or options[option].nargs == 0:
            if not word.startswith("-"):
                words.append(word)
            continue
        elif equals:
            action = options[option]
        else:
            pending = options[option]
            continue
        is_list = action.dest == "as_groups"
        setattr(given, action.dest, [*given.as_groups, value] if is_list else value)
    return given, words, pending


def _values(given: Namespace, action: Action) -> list[str]:
    if action.dest == "context":
        return _kubectl_words(given, "config", "get-contexts", "--output=name")
    if action.dest == "provision":
        return [f"{kinds.INSTANCE.short}/{name}" for name in _names(given, kinds.INSTANCE)]
    if action.dest in ("namespace", "controller_namespace"):
        return _names(given, kinds.NAMESPACE)
    if action.dest == "instance":
        return _names(given, kinds.INSTANCE)
    return list(action.choices or ())


def _objects(
    given: Namespace, accepted: Sequence[CliKind], words: list[str], word: str
) -> list[str]:
    type_, slash, _ = word.partition("/")
    if words and "/" not in words[0]:
        type_, slash = words[0], ""
    elif not slash and len(accepted) == 1 and not words:
        type_ = accepted[0].short
    elif not slash:
        return [f"{each.short}/" for each in accepted]
    kind = kinds.spelled(type_, accepted)
    if kind is None or kind not in accepted:
        return []
    return [f"{type_}/{name}" if slash else name for name in _names(given, kind)]


def _names(given: Namespace, kind: CliKind) -> list[str]:
    namespace = [f"--namespace={given.namespace}"] if given.namespace else []
    args = ("get", kind.resource, *namespace, "--output=name", "--request-timeout=5s")
    return [line.partition("/")[2] for line in _kubectl_words(given, *args)]


def _kubectl_words(given: Namespace, *args: str) -> list[str]:
    with kuberc.without_defaults() as given.kuberc:
        return Kubectl.of(given).run(*args).split()
