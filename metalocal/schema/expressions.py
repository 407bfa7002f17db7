"""Compile CEL expressions and match RE2 regular expressions as the API server does.

This uses Google's CEL runtime, with some of the functions that Kubernetes adds.

Values are untyped, so a wrong field name or type is detected at evaluation, not at compilation.
There is no cost budget.
"""

import ipaddress
import re
from functools import cache
from typing import TYPE_CHECKING

from cel_expr_python import cel
from cel_expr_python.ext import ext_bindings, ext_optional, ext_strings

if TYPE_CHECKING:
    from collections.abc import Callable

_ERROR = re.compile(r"ERROR: <input>:\d+:\d+: (.*?)(?: \(in container ''\))?$", re.MULTILINE)
_MISSING = re.compile(r"(?:undeclared reference to|found no matching overload for) '([^']*)'.*")
_ONLY_IN_KUBERNETES = frozenset(
    (
        *("isSorted", "sum", "min", "max", "indexOf", "lastIndexOf", "find", "findAll"),
        *("url", "isURL", "getScheme", "getHost", "getHostname", "getPort", "getEscapedPath"),
        *("getQuery", "ip", "cidr", "isCanonical", "family", "isUnspecified", "isLoopback"),
        *("isLinkLocalMulticast", "isLinkLocalUnicast", "isGlobalUnicast", "containsIP"),
        *("containsCIDR", "prefixLength", "masked", "quantity", "isQuantity", "sign", "isInteger"),
        *("isGreaterThan", "isLessThan", "compareTo", "asInteger", "asApproximateFloat", "add"),
        *("sub", "semver", "isSemver", "major", "minor", "patch", "sets", "contains", "intersects"),
        *("equivalent", "format", "named", "validate", "dns1123Label", "dns1123Subdomain"),
        *("dns1035Label", "qualifiedName", "dns1123LabelPrefix", "dns1123SubdomainPrefix"),
        *("dns1035LabelPrefix", "labelValue", "uri", "uuid", "byte", "date", "datetime"),
    )
)


@cache
def program(text: str) -> cel.Expression | None:
    """Compile an expression; return None if it needs a Kubernetes function that is missing here.

    Raises:
        ValueError: It does not compile.
    """
    try:
        return _environment().compile(text)
    except RuntimeError as error:
        reasons = _ERROR.findall(str(error))
        missing = [match[1] for reason in reasons if (match := _MISSING.match(reason))]
        if reasons and len(missing) == len(reasons) and _ONLY_IN_KUBERNETES.issuperset(missing):
            return None
        why = reasons[0] if reasons else str(error)
        raise ValueError(f"this rule does not compile: {why}") from error


def check_pattern(pattern: str) -> None:
    """Compile a regular expression.

    Raises:
        ValueError: It does not compile.
    """
    matches(pattern, "")


def matches(pattern: str, text: str) -> bool:
    """Return whether a regular expression matches a part of a text.

    Raises:
        ValueError: The expression does not compile.
    """
    result = _matching().eval(data={"self": text, "oldSelf": pattern})
    if result.type() != cel.Type.BOOL:
        raise ValueError(str(result.value()).removeprefix("INVALID_ARGUMENT: "))
    return bool(result.value())


@cache
def _matching() -> cel.Expression:
    return _environment().compile("self.matches(oldSelf)")


def _parses(parse: Callable[[str], object]) -> Callable[[str], bool]:
    def check(text: str) -> bool:
        try:
            parse(text)
        except ValueError:
            return False
        return True

    return check


def _function(name: str, implementation: Callable[[str], bool]) -> cel.FunctionDecl:
    overload = cel.Overload(
        f"{name}_string",
        return_type=cel.Type.BOOL,
        parameters=[cel.Type.STRING],
        impl=implementation,
    )
    return cel.FunctionDecl(name, [overload])


@cache
def _environment() -> cel.Env:
    return cel.NewEnv(
        variables={"self": cel.Type.DYN, "oldSelf": cel.Type.DYN},
        extensions=[
            ext_strings.ExtStrings(),
            ext_optional.ExtOptional(),
            ext_bindings.ExtBindings(),
        ],
        functions=[
            _function("isIP", _parses(ipaddress.ip_address)),
            _function("isCIDR", _parses(ipaddress.ip_interface)),
        ],
    )
