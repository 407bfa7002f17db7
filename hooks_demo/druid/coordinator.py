"""The simulator's compaction configs and retention rules."""

from urllib.parse import unquote

from hooks_demo.druid import bodies
from hooks_demo.druid.behaviour import Behaviour, User
from hooks_demo.druid.responses import Document, druid_exception, error, json_response
from metalocal.http_server import Request, Response

_COMPACTION = "/druid/coordinator/v1/config/compaction"
_RULES = "/druid/coordinator/v1/rules/"
_DONE = json_response({"success": True})
NO_COMPACTION = druid_exception(
    404, "Datasource compaction config does not exist", code="notFound", category="NOT_FOUND"
)
_FORBIDDEN = json_response({"Access-Check-Result": "Unauthorized"}, status=403)
_RULE_TYPES = ("load", "drop", "broadcast")


class Coordinator:
    """The compaction configs and retention rules, by datasource."""

    def __init__(self, behaviour: Behaviour) -> None:
        self._behaviour = behaviour
        self.compaction: dict[str, Document] = {}
        self.rules: dict[str, list[Document]] = {}

    def handle(self, request: Request, user: User | None) -> Response:
        """Handle a request; an unknown path gets an empty 404."""
        method, path, body = request.method, request.path, request.body
        if path.startswith(_COMPACTION):
            if user and not user.config:
                return _FORBIDDEN
            return self._compaction(method, unquote(path[len(_COMPACTION) + 1 :]), body)
        if path.startswith(_RULES):
            datasource = unquote(path[len(_RULES) :])
            if user and not user.may("read" if method == "GET" else "write", datasource):
                return _FORBIDDEN
            if method == "GET" and "full" in request.query:
                return json_response([*self.rules.get(datasource, []), {"type": "loadForever"}])
            return self._rules(method, datasource, body)
        return Response(404)

    def compact(self, method: str, datasource: str, body: bytes) -> Response:
        """Handle a compaction request that the Overlord forwards."""
        if method != "POST":
            return self._compaction(method, datasource, body)
        config = bodies.parse(body, bodies.COMPACTION)
        if config.get("dataSource") != datasource:
            return druid_exception(400, "DataSource in spec does not match DataSource in path")
        return self._set_compaction(config)

    def _compaction(self, method: str, datasource: str, body: bytes) -> Response:
        if method == "POST" and not datasource:
            return self._set_compaction(bodies.parse(body, bodies.COMPACTION))
        if method == "GET" and not datasource:
            return json_response({"compactionConfigs": list(self.compaction.values())})
        missing = NO_COMPACTION if self._behaviour.explains_missing_compaction else Response(404)
        if method == "GET":
            config = self.compaction.get(datasource)
            return json_response(config) if config else missing
        if method != "DELETE":
            return Response(405)
        return _DONE if self.compaction.pop(datasource, None) else missing

    def _set_compaction(self, config: Document) -> Response:
        datasource = config.get("dataSource")
        offset = config.get("skipOffsetFromLatest")
        if not isinstance(offset, str | None):
            text = "Cannot deserialize value of type `org.joda.time.Period` from Floating-point"
            return error(400, text)
        if not datasource:
            name = "org.apache.druid.server.coordinator.InlineSchemaDataSourceCompactionConfig"
            return error(400, f"Cannot construct instance of `{name}`, problem: dataSource")
        self.compaction[datasource] = config
        return _DONE

    def _rules(self, method: str, datasource: str, body: bytes) -> Response:
        if method == "GET":
            return json_response(self.rules.get(datasource, []))
        rules = bodies.parse(body, bodies.RULES)
        for rule in rules:
            if not str(rule.get("type")).startswith(_RULE_TYPES):
                text = f"Could not resolve type id '{rule.get('type')}' as a subtype of"
                return error(400, f"{text} `org.apache.druid.server.coordinator.rules.Rule`")
        self.rules[datasource] = rules
        return Response(200)
