"""Parse and validate a DruidIngestion without any I/O. Unknown fields are ignored."""

from collections.abc import Iterator
from typing import Annotated, Any, Literal

from pydantic import Field, ValidationError

from hooks.clients.druid.values import Document
from hooks.core.messages import sentences
from hooks.ingestion.reasons import INVALID_SPEC, UNSUPPORTED_TYPE, Fault
from hooks.ingestion.spec import consumer, document, misplaced
from hooks.ingestion.spec.document import Unreadable, canonical, digest, id_problem
from hooks.ingestion.spec.model import (
    ADOPT_ID,
    SQL_PREFIX,
    STREAM_TYPES,
    STREAMING,
    TYPES,
    CamelModel,
    DruidConnection,
    Invalid,
    Owner,
    Spec,
    Type,
    content_of,
    datasource_of,
    is_operator_managed,
)
from hooks.ingestion.spec.sql import first_word, is_statement
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_SUPERVISORS = STREAM_TYPES | {"autocompact", "scheduled_batch"}
_TASKS = frozenset({"index", "index_parallel", "index_hadoop", "compact", "kill", "noop"})
"""Druid's known task types. Types that are in neither set are left for Druid to validate."""


class _Retry(CamelModel):
    max_retries: Annotated[int, Field(ge=0, le=10)] = 0
    backoff_seconds: Annotated[int, Field(ge=1, le=86400)] = 60


class _Key(CamelModel):
    name: Annotated[str, Field(min_length=1)]
    key: Annotated[str, Field(min_length=1)]


class _SpecFrom(CamelModel):
    config_map_key_ref: _Key


class _Ingestion(CamelModel):
    type: Annotated[str, Field(min_length=1)]
    spec_from: _SpecFrom | None = None
    spec: str = ""
    native_spec: dict[str, Any] | None = None
    compaction: dict[str, Any] | None = None
    rules: list[dict[str, Any]] | None = None


class _Spec(DruidConnection):
    ingestion: _Ingestion
    suspend: bool = False
    retry_policy: _Retry = _Retry()
    deletion_policy: Literal["Terminate", "Orphan"] = "Terminate"
    drift: Literal["Report", "Restore"] = "Report"


def connection(parent: Manifest) -> DruidConnection | None:
    """Parse only the fields that are needed to reach Druid; None if they are invalid."""
    try:
        return DruidConnection.model_validate(parent.get("spec") or {})
    except ValidationError:
        return None


def parse(parent: Manifest, text: str | Fault | None = None) -> Spec | Invalid:
    """Parse a DruidIngestion, or return everything that is wrong with it.

    Args:
        parent: the object.
        text: the ingestion spec, if it is in a ConfigMap.
    """
    if isinstance(text, Fault):
        return Invalid(text.reason, text.message)
    try:
        fields = _Spec.model_validate(parent.get("spec") or {})
    except ValidationError as error:
        problems = error.errors(include_url=False, include_input=False)
        texts = (f"{'.'.join(('spec', *map(str, one['loc'])))}: {one['msg']}" for one in problems)
        return Invalid(INVALID_SPEC, sentences(*texts))
    kind = TYPES.get(fields.ingestion.type)
    if kind is None:
        return Invalid(
            UNSUPPORTED_TYPE,
            f"spec.ingestion.type: {fields.ingestion.type!r} is not one of {', '.join(TYPES)}",
        )
    try:
        spec = _spec(parent, fields, kind, text)
    except Unreadable as error:
        return Invalid(INVALID_SPEC, str(error))
    errors = list(_problems(spec))
    return Invalid(INVALID_SPEC, sentences(*errors)) if errors else spec


def _spec(parent: Manifest, fields: _Spec, kind: Type, text: str | None) -> Spec:
    """Build the Spec.

    Raises:
        Unreadable: the ingestion spec is not a JSON object.
    """
    ingestion = fields.ingestion
    streaming = kind in STREAMING
    location, raw = _locate(ingestion, text)
    duplicates: list[str] = []
    try:
        statement = raw.removeprefix("\ufeff")
        if kind == "sql" and is_statement(statement):
            raw = document.write({"query": statement})
        content = document.read(raw, duplicates)
    except Unreadable as error:
        raise Unreadable(f"{location}: {error}") from None
    return Spec(
        owner=Owner.of(parent),
        generation=manifests.generation(parent),
        connection=fields,
        type=kind,
        document=content,
        text=raw,
        location=location,
        hash=digest(canonical(content_of(content, kind))),
        datasource=datasource_of(content),
        explicit_id=_explicit_id(content, kind),
        suspend=fields.suspend or (streaming and content.get("suspended") is True),
        compaction=document.exact(ingestion.compaction) if ingestion.compaction else None,
        rules=tuple(map(document.exact, ingestion.rules)) if ingestion.rules else None,
        max_retries=fields.retry_policy.max_retries,
        backoff_seconds=fields.retry_policy.backoff_seconds,
        restore_drift=fields.drift == "Restore",
        is_operator_managed=is_operator_managed(parent),
        adopt_id=manifests.annotations(parent).get(ADOPT_ID, ""),
        warnings=(
            *_duplicate_warning(location, duplicates),
            *misplaced.warnings(location, content, kind),
            *consumer.warnings(location, content),
            *_warnings(content, fields, kind),
        ),
    )


def _locate(ingestion: _Ingestion, text: str | None) -> tuple[str, str]:
    """Return the location and the text of the ingestion spec.

    Raises:
        Unreadable: it is missing, or specified twice.
    """
    source = ingestion.spec_from
    if source is not None:
        if ingestion.spec or ingestion.native_spec:
            both = "spec.ingestion.specFrom cannot be combined with spec or nativeSpec: remove one"
            raise Unreadable(both)
        reference = source.config_map_key_ref
        return f"ConfigMap {reference.name}, key {reference.key}", text or ""
    if ingestion.native_spec:
        location = "spec.ingestion.nativeSpec"
        try:
            return location, document.from_manifest(ingestion.native_spec)
        except Unreadable as error:
            raise Unreadable(f"{location}: {error}") from None
    if not ingestion.spec:
        raise Unreadable("spec.ingestion: one of nativeSpec, spec or specFrom is required")
    return "spec.ingestion.spec", ingestion.spec


def _duplicate_warning(location: str, names: list[str]) -> Iterator[str]:
    if names:
        yield f"{location}: duplicate key {names[0]!r}; Druid uses the last value"


def _explicit_id(content: Document, kind: Type) -> str:
    value = _id_field(content, kind)
    if not isinstance(value, str) or not value:
        return ""
    return SQL_PREFIX + value if kind == "sql" else value


def _id_field(content: Document, kind: Type) -> object:
    if kind != "sql":
        return content.get("id")
    context = content.get("context")
    return context.get("sqlQueryId") if isinstance(context, dict) else None


def _problems(spec: Spec) -> Iterator[str]:
    for check in (_type_problems, _field_problems, _name_problems):
        for problem in check(spec):
            yield f"{spec.location}: {problem}"


def _field_problems(spec: Spec) -> Iterator[str]:
    content = spec.document
    if not isinstance(content.get("context") or {}, dict):
        yield "context is not an object"
    if not isinstance(content.get("suspended") or False, bool):
        yield "suspended is not true or false"
    if not isinstance(_id_field(content, spec.type) or "", str):
        yield "the id is not a string"


def _name_problems(spec: Spec) -> Iterator[str]:
    if spec.explicit_id and (problem := id_problem(spec.explicit_id)):
        yield f"invalid id: {problem}"
    if spec.datasource and (problem := id_problem(spec.datasource, document.MAX_DATASOURCE)):
        yield f"invalid dataSource: {problem}"
    if spec.streaming and spec.is_named_by_datasource and not spec.datasource:
        holder = "spec" if spec.document.get("type") == "autocompact" else "dataSchema"
        yield f"{holder}.dataSource is missing"


def _type_problems(spec: Spec) -> Iterator[str]:
    inner = spec.document.get("type")
    if spec.type == "sql":
        query = spec.document.get("query")
        if not isinstance(query, str) or not query.strip():
            yield "query is missing. It must be a string with SQL"
        elif first_word(query) == "EXPLAIN":
            yield "query is an EXPLAIN, which does not start a task"
    elif not isinstance(inner, str) or not inner:
        yield "type is missing"
    elif inner in (_TASKS if spec.streaming else _SUPERVISORS):
        expected = "native-batch" if spec.streaming else "supervisor"
        other = f"type {inner!r} does not match spec.ingestion.type {spec.type!r}"
        yield f"{other}. Use {expected!r}"


def _warnings(content: Document, fields: _Spec, kind: Type) -> Iterator[str]:
    if (fields.ingestion.compaction or fields.ingestion.rules) and not datasource_of(content):
        yield "compaction and rules are not applied: the ingestion spec has no dataSource field"
    if fields.retry_policy.max_retries and kind in STREAMING:
        yield "retryPolicy is not applied: a supervisor restarts its own tasks"
    elif fields.retry_policy.max_retries and _explicit_id(content, kind):
        yield "retryPolicy is not applied: Druid runs a task with an explicit id only once"
