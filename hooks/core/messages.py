"""Building blocks of messages.

A message states what is wrong, then any caution, and then the fixes, safest first. A command
follows the word "run" and ends its clause, so that `sentences` can keep it apart from what follows.
"""

import re
from collections.abc import Iterable

from hooks.core.sql_names import escape_names

PLUGIN = "kubectl hooks"
"""How advice names the command line."""

PAUSED = (
    "the controller is paused, so nothing is reconciled, deleted, revoked or rotated until PAUSED"
    " is false: see docs/operate/operations.md#pause-the-controller"
)

REMOVE_FINALIZER = "docs/operate/troubleshooting.md#remove-a-finalizer"

EXTERNAL_SECRETS_LOG = "kubectl -n external-secrets logs deployment/external-secrets"
"""Its log has the cause of a failure, which its Events may omit. The names are the manual's."""

VAULT_LOGIN_CAUSES = (
    "if onboard has already run, the vault's token reviewer may lack the binding to"
    " system:auth-delegator, or the role may have another audience: see"
    " docs/operate/troubleshooting.md#the-vault-rejects-a-kubernetes-login"
)
"""Follows the advice to run `onboard`. The vault sends the same 403 for each of these causes."""

RUN_CHECK = f"{PLUGIN} check  # for an administrator"
"""A next step of `why`, which `check` omits from its own output."""

_FEW = 3
_ORDINARY_WORD = re.compile(r"[a-z]+,? ")
_SQL_WORDS = "ALTER|BEGIN|CREATE|DO|DROP|GRANT|KILL|REASSIGN|REVOKE|ROLLBACK|SELECT|SET"
_SQL = re.compile(rf"`?(?:{_SQL_WORDS})\b")
_COMMAND_START = rf"(?<=\b[Rr]un )(?:{_SQL_WORDS}|bao|helm|hooks|kubectl|pip|vault)\b"
# A backtick in a name must not pair with one in or before a later command.
_IN_BACKTICKS = rf"`(?:(?!{_COMMAND_START})[^`]){{0,32768}}(?<![Rr]un )`"
_QUOTED = rf"""{_IN_BACKTICKS}|"[^"]*"|(?<!\w)'[^']*'"""
_QUOTED_OR_COMMAND = re.compile(rf"{_QUOTED}|(?P<command>{_COMMAND_START})")
# Each repetition takes memory. A command with more of them fits into no message.
_REST_OF_SENTENCE = rf"(?:{_QUOTED}|(?!\. ).){{0,32768}}"
_TRUNCATED = " ... (truncated)"

COMMAND = re.compile(rf"{_IN_BACKTICKS}|{_COMMAND_START}{_REST_OF_SENTENCE}")
"""What a reader copies from a message."""


def adopt_tenant_command(namespace: str, tenant: str) -> str:
    """Return the dry run of the adoption of a Tenant and its logins."""
    return f"{PLUGIN} adopt pgtenant/{tenant} -n {namespace}"


def adopt_instance_command(instance: str) -> str:
    """Return the dry run of the adoption of all Tenants of an Instance."""
    return f"{PLUGIN} adopt pginstance/{instance}"


def sentences(*clauses: str) -> str:
    """Join clauses as sentences, without the empty and the repeated ones.

    Like any message, the result gets no initial capital and no final full stop. An identifier such
    as spec.loginRole keeps its case. One that looks like a word must not begin a clause unquoted.
    A command that no longer ends the text is put between backticks.

    That happens here, and not in a catalog or a type for messages, because only the code that joins
    a message knows what comes last. No decision depends on finding a command.
    """
    distinct = list(dict.fromkeys(filter(None, clauses)))
    parts = [*distinct[:1], *map(_capitalized, distinct[1:])]
    ended = [_with_full_stop(each) for each in parts[:-1]]
    return " ".join(ended + parts[-1:])


def _with_full_stop(clause: str) -> str:
    for match in _QUOTED_OR_COMMAND.finditer(clause):
        if match["command"]:
            prose = clause[: match.start()]
            command = _with_escapes(clause[match.start() :])
            return f"{prose}`{command}`."
    return f"{clause.removesuffix('.')}."


def with_escaped_names(message: str) -> str:
    """Apply `escape_names` to the SQL statements of a message."""
    return COMMAND.sub(lambda command: _with_escapes(command[0]), message)


def _with_escapes(command: str) -> str:
    return escape_names(command) if _SQL.match(command) else command


def _capitalized(clause: str) -> str:
    return clause[0].upper() + clause[1:] if _ORDINARY_WORD.match(clause) else clause


def failure(problem: str, *, context: str = "", code: str | None = None, fix: str = "") -> str:
    """Word a failure as sentences: what was attempted, the problem with its code, and the fix."""
    with_code = f"{problem} ({code})" if code else problem
    return sentences(context, with_code, fix)


def beginning(message: str, length: int) -> str:
    """Return at most `length` characters, and no part of a command.

    Without its last flag or its WHERE clause, a command can still run, and destroy more.
    """
    for command in COMMAND.finditer(message):
        if command.end() > length:
            return message[: min(command.start(), length)]
    return message[:length]


def truncated(message: str, limit: int) -> str:
    """Fit a message into `limit` characters, and say so if it was cut."""
    if len(message) <= limit:
        return message
    kept = beginning(message, limit - len(_TRUNCATED))
    return kept.rstrip() + _TRUNCATED


def few(names: Iterable[str]) -> str:
    """List the first three names, and count the rest."""
    known = sorted(names)
    more = len(known) - _FEW
    return ", ".join(known[:_FEW]) + (f" and {more} more" if more > 0 else "")
