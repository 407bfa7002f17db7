"""Which operator a server has, and what its superuser lacks."""

from hooks.core.operators import PGO, SPILO, Operation, Operator, recognize
from tests.support.docs.advice import commands_in
from tests.support.docs.pages import CRUNCHY_PGO, commands
from tests.support.tables import rows

ORDINARY = {"ssl_cert_file": "server.crt", "extwlist.custom_path": None}


@rows(
    ("settings", "operator"),
    {
        "ordinary": ({}, Operator()),
        "pgextwlist alone": ({"extwlist.custom_path": ""}, Operator()),
        "Spilo": ({"extwlist.custom_path": "/scripts"}, SPILO),
        "PGO": ({"ssl_cert_file": "/pgconf/tls/tls.crt"}, PGO),
    },
)
def test_operator_is_recognized_by_a_setting(settings, operator):
    assert recognize(ORDINARY | settings) == operator


def test_advised_statements_are_those_of_the_guide():
    (script,) = commands("Keep the teams' settings out of PGO's sessions", CRUNCHY_PGO)
    documented = [line for line in script.splitlines() if line.startswith("ALTER ")]
    (advised,) = commands_in(Operation(PGO).exposure)
    assert f"{advised};" == " ".join(documented)


def test_own_value_of_the_superuser_is_not_overwritten():
    operation = Operation(PGO, frozenset({"search_path", "default_transaction_read_only"}))
    assert commands_in(operation.exposure) == ['ALTER ROLE "postgres" SET role = none']
