"""What uv receives of pip's configuration. tests/e2e/package runs both installers."""

from hooks_demo.requirements import uv_variables
from tests.support.tables import rows


@rows(
    ("lines", "expected"),
    {
        "nothing": ([], {}),
        "other command": (["download.index-url='a'"], {}),
        "command over global": (["install.cert='a'", "global.cert='b'"], {"SSL_CERT_FILE": "a"}),
        "variable over file": ([":env:.cert='a'", "install.cert='b'"], {"SSL_CERT_FILE": "a"}),
        "empty variable": ([":env:.cert=''", "global.cert='b'"], {"SSL_CERT_FILE": "b"}),
        "password": (['global.index-url="//u:a=\'@h"'], {"UV_DEFAULT_INDEX": "//u:a='@h"}),
        "several indexes": ([r"global.extra-index-url='\na\nb'"], {"UV_INDEX": "a b"}),
        "several directories": ([":env:.find-links='/a /b'"], {"UV_FIND_LINKS": "/a,/b"}),
        "proxy": (["global.proxy='p'"], {"HTTP_PROXY": "p", "HTTPS_PROXY": "p"}),
    },
)
def test_configuration_is_translated(lines, expected):
    assert uv_variables("\n".join(lines)) == expected
