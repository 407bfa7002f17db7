"""Parse psql's output for how the script ended and what failed, without keeping any text."""

import re
from dataclasses import dataclass

_MAX_LINE_BYTES = 4096

# The format of VERBOSITY=sqlstate; psql's own errors have no code. Another program may have left a
# line unterminated, so a message can start anywhere in a line.
_PROBLEM = re.compile(
    rb"psql:(?P<file>[^:]*):(?P<line>\d+): "
    rb"(?!(?:WARNING|NOTICE|INFO|LOG|DEBUG|warning|detail|hint): )"
    rb"(?P<server>(?:ERROR|FATAL|PANIC|(?P<translated>[^\s:]+)):  "
    rb"(?P<code>[0-9A-Z]{5}(?=:|\s*$))?)?"
    rb"(?P<connect>error: .connect: (?P<blocked>definition of service)?"
    rb'(?:.*FATAL:  (?P<missing>database|role) ".*" does not exist)?)?'
    rb"(?P<restricted>error: backslash commands are restricted)?"
    rb"(?P<no_file>.*: No such file or directory$)?"
)
r"""An error, such as `psql:/dev/fd/3:7: ERROR:  42P01` or `psql:a.sql:2: error: \connect: ...`."""
_SCRIPT = b"/dev/fd/3"
"""The script's file name in psql's messages; any other name is an included file."""
_BEFORE_THE_SCRIPT = re.compile(rb"ERROR:  ([0-9A-Z]{5})\b")
_STARTUP_ERROR = b"psql: error: "
_PASSWORD_PROMPT = b"Enter new password"

_EPILOGUE_QUERIES = 2
"""Queries at the end of psql's log that the script did not send: see `Report.executed`."""

_NON_STATEMENT = re.compile(r"(?:\ufeff|\s++|;|--[^\n]*+)++|/\*")
"""A run of whitespace, semicolons and line comments, such as `; -- note`, or an opening `/*`."""
_COMMENT = re.compile(r"/\*|\*/")
_QUERY = re.compile(rb"\*+ QUERY \*+/?\n(.*?)\n/?\*{20,}", re.DOTALL)
"""A query in psql's log, between `********* QUERY **********` and a line of asterisks."""


def has_statement(text: str) -> bool:
    """Return whether a text contains more than comments, which can nest, and semicolons."""
    at = depth = 0
    while token := _COMMENT.search(text, at) if depth else _NON_STATEMENT.match(text, at):
        at = token.end()
        if token[0] == "/*":
            depth += 1
        elif token[0] == "*/":
            depth -= 1
    return at < len(text)


class Report:
    """Parses the end of standard output: a token, the session state, and psql's log.

    Attributes:
        error: the SQLSTATE of the last statement that failed, 00000 if none did; None when the
            end of the script was not reached.
        open: a transaction was open at the end.
    """

    def __init__(self, token: str) -> None:
        self.error: str | None = None
        self.open = False
        self._sent_statement = self._imported = False
        self._token = token.encode()
        # For example, `<token>00000fTRUEFALSE`: no error or transaction, a statement, no import.
        self._result_line = re.compile(
            self._token + rb"([0-9A-Z]{5})([tf])(TRUE|FALSE)(TRUE|FALSE)\n"
        )
        self._buffer = b""

    def feed(self, chunk: bytes) -> None:
        """Parse the next chunk of output."""
        self._buffer += chunk
        if match := self._result_line.search(self._buffer):
            self.error = match[1].decode()
            self.open = match[2] == b"t"
            self._sent_statement = match[3] == b"TRUE"
            self._imported = match[4] == b"TRUE"
        start = self._buffer.find(self._token)
        self._buffer = self._buffer[start if start >= 0 else -len(self._token) :]

    @property
    def executed(self) -> bool:
        r"""Return whether psql sent at least one non-empty statement of the script.

        The log has the precheck, the script's statements, any unterminated statement at its end,
        and the epilogue's query. If the last two are missing, the log was truncated because it is
        long. What `\watch` and `\lo_import` send is not logged.
        """
        _, *sent = _QUERY.findall(self._buffer) or [b""]
        if self._imported or len(sent) < _EPILOGUE_QUERIES or b"init_sql_open" not in sent[-1]:
            return True
        unlogged = self._sent_statement and len(sent) == _EPILOGUE_QUERIES
        return unlogged or any(has_statement(one.decode(errors="replace")) for one in sent[:-1])


@dataclass(frozen=True, slots=True)
class Problem:
    r"""A failure that psql reported, without its message.

    Attributes:
        line: the line on which the statement ends.
        code: its SQLSTATE; empty if psql was set not to show it, None for an error of psql itself.
        included: it is in a file that the script includes.
        connecting: a `\connect` failed, so psql no longer has a session.
        blocked: the wrapper script refused the connection.
        missing: "database" or "role" if it could not connect because that does not exist.
        restricted: psql refused a meta-command after `\restrict`.
        lacks_file: the message says that a file or directory does not exist.
    """

    line: int
    code: str | None
    included: bool
    connecting: bool
    blocked: bool
    missing: str
    restricted: bool
    lacks_file: bool


class Problems:
    r"""Parses psql's standard error for failures, and discards the rest.

    Attributes:
        first: the first failure inside the script.
        last_translated: the last server message whose severity is not in English. It may be a
            notice, unless psql stopped there.
        precheck_sqlstate: the SQLSTATE of a failure before the script was read.
        connection_failed: psql could not connect at startup.
        password_prompted: `\password` prompted, and read end-of-file as the password.
    """

    def __init__(self) -> None:
        self.first: Problem | None = None
        self.last_translated: Problem | None = None
        self.precheck_sqlstate: str | None = None
        self.connection_failed = False
        self.password_prompted = False
        self._line = b""

    def feed(self, chunk: bytes) -> None:
        """Parse the next chunk of output."""
        *lines, rest = chunk.split(b"\n")
        for line in lines:
            self._parse_line((self._line + line)[:_MAX_LINE_BYTES])
            self._line = b""
        self._line = (self._line + rest)[:_MAX_LINE_BYTES]

    def close(self) -> None:
        """Parse the last line, which may be unterminated."""
        self.feed(b"\n")

    def _parse_line(self, line: bytes) -> None:
        self.connection_failed = self.connection_failed or line.startswith(_STARTUP_ERROR)
        self.password_prompted = self.password_prompted or _PASSWORD_PROMPT in line
        if match := _BEFORE_THE_SCRIPT.match(line):
            self.precheck_sqlstate = match[1].decode()
        if self.first is None and (match := _PROBLEM.search(line)):
            problem = Problem(
                line=int(match["line"]),
                code=(match["code"] or b"").decode() if match["server"] else None,
                included=match["file"] != _SCRIPT,
                connecting=match["connect"] is not None,
                blocked=match["blocked"] is not None,
                missing=(match["missing"] or b"").decode(),
                restricted=match["restricted"] is not None,
                lacks_file=match["no_file"] is not None,
            )
            if match["translated"]:
                self.last_translated = problem
            else:
                self.first = problem
