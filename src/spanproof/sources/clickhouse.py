"""ClickHouse's HTTP interface, and the table that the Collector's exporter writes.

Every value goes into a query as a parameter. The URL's own parameters are passed on, such as
`database`; `table` names another table than `otel_traces`.

Source: ClickHouse's manual, "HTTP interface" and "Restrictions on query complexity";
opentelemetry-collector-contrib, exporter/clickhouseexporter, traces_table.sql. SigNoz's columns
differ (signoz-otel-collector, traces_migrations.go), as do those of Jaeger's store.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final
from urllib.parse import parse_qsl, urlencode

from spanproof.errors import LimitError, TraceError
from spanproof.findings.printable import printable
from spanproof.formats.filter import Condition
from spanproof.formats.moments import DAY_NS
from spanproof.formats.reading import Reading
from spanproof.guards.http import Client
from spanproof.guards.transport import Answer
from spanproof.sources.backend import Backend, Page, Search, Window
from spanproof.sources.limits import Limits

# With these settings the server cuts a result short, and reports success.
_SILENT_LIMITS: Final = (
    "SELECT name FROM system.settings WHERE (name LIKE '%overflow_mode' AND value IN ('break', "
    "'any')) OR (name IN ('limit', 'offset') AND value != '0') ORDER BY name FORMAT TabSeparated"
)
_ESCAPES: Final = str.maketrans({"\\": "\\\\", "\t": "\\t", "\n": "\\n", "\r": "\\r", "\0": "\\0"})
_PARQUET: Final = b"PAR1"
_COLUMNS: Final = (
    "Timestamp", "TraceId", "SpanId", "ParentSpanId", "SpanName", "ServiceName", "Duration",
)  # fmt: skip
_LAYOUT: Final = (
    "spanproof reads the table of traces that the Collector's clickhouse exporter writes, not "
    "SigNoz's or Jaeger's; name it in the URL: ?database=otel&table=otel_traces"
)

_Values = dict[str, object]


class ClickHouse(Backend):
    title, port = "ClickHouse", 8123
    loses = (
        "ClickHouse's table of traces has no metrics, log records, flags or counts of dropped "
        "items, and usually stores attributes as text"
    )
    limits = Limits(
        page_size=10_000, page_size_max=640_000, honours_page_size=True, window_ns_min=1
    )

    def __init__(self, client: Client, condition: Condition) -> None:
        super().__init__(client, condition)
        given = parse_qsl(client.url.query)
        passed = urlencode([pair for pair in given if pair[0] != "table"])
        client.url = replace(client.url, query=passed)
        database, _, table = dict(given).get("table", "otel_traces").rpartition(".")
        self._names = {"table": table} | ({"database": database} if database else {})
        self._table = ("{database:Identifier}." if database else "") + "{table:Identifier}"
        database = database or dict(given).get("database", "")
        self._title = printable(f"{database}.{table}" if database else table)
        if cutting := self._run(_SILENT_LIMITS, {}).body.decode(errors="replace").split():
            if not all(map(str.isidentifier, cutting)):
                raise self.refuse_stranger("it does not answer queries")
            names = printable(", ".join(cutting))
            self.gaps.append(
                f"the server may cut results short without an error, because of {names}"
            )

    def list_searches(self, window: Window) -> list[Search]:
        return [partial(self._search, window)]

    def _search(self, whole: Window, window: Window, limit: int) -> Page:
        """Spans more than a day outside the range are not looked for, to spare the partitions."""
        values: _Values = {
            "first": max(min(whole.start_ns, window.start_ns) - DAY_NS, 0),
            "last": min(max(whole.end_ns, window.end_ns) + DAY_NS, 2**63 - 1),
            "since": window.start_ns,
            "until": window.end_ns,
        }
        terms = [
            _between("since", "until"),
            *_any_of("ServiceName", self.condition.services, values),
            *_any_of("SpanName", self.condition.operations, values),
        ]
        ids = f"SELECT DISTINCT TraceId FROM {self._table} WHERE {' AND '.join(terms)}"  # noqa: S608 - no value is in the text
        where = f"{_between('first', 'last')} AND TraceId GLOBAL IN ({ids} LIMIT {limit:d})"
        return Page.of(self._select(where, values))

    def fetch(self, trace_ids: Sequence[str]) -> Reading | None:
        values: _Values = {}
        spellings = {text for each in trace_ids for text in (each, each.removeprefix("0" * 16))}
        (where,) = _any_of("TraceId", sorted(spellings), values)
        return self._select(where, values)

    def _select(self, where: str, values: _Values) -> Reading | None:
        try:
            return self._read_rows(where, values)
        except LimitError:
            raise
        except TraceError:
            if missing := self._find_missing_columns():
                found = f"the table {self._title} has another layout: it lacks {', '.join(missing)}"
                raise self.client.refuse(found, _LAYOUT) from None
            raise

    def _find_missing_columns(self) -> list[str]:
        """Empty if the server does not describe the table."""
        try:
            body = self._run(
                f"DESCRIBE TABLE {self._table} FORMAT TabSeparated", {**self._names}
            ).body
        except TraceError:
            return []
        names = {name.decode(errors="replace") for name in re.findall(rb"(?m)^(\S+)\t", body)}
        return [name for name in _COLUMNS if names and name not in names]

    def _read_rows(self, where: str, values: _Values) -> Reading | None:
        query = f"SELECT * FROM {self._table} WHERE {where} FORMAT Parquet"  # noqa: S608 - likewise
        body = self._run(query, values | self._names).body
        if body.startswith(_PARQUET) and not body.endswith(_PARQUET):
            raise self.client.refuse(_find_error(body) or "the answer broke off")
        if body and not body.startswith(_PARQUET):
            error = _find_error(body)
            raise (
                self.client.refuse(error) if error else self.refuse_stranger("it sends no Parquet")
            )
        read = self.read([body] if body else [])
        return read if read and len(read.table) else None

    def _run(self, query: str, values: _Values) -> Answer:
        parameters = {f"param_{name}": str(v).translate(_ESCAPES) for name, v in values.items()}
        answer = self.client.request("/", parameters, body=query.encode(), accept=_is_final_error)
        if answer.status != 200:
            if re.search(rb"UNKNOWN_(TABLE|DATABASE)", answer.body):
                raise self.client.refuse(f"there is no table {self._title}", _LAYOUT)
            raise self.client.refuse(self.client.describe(answer))
        return answer


def _between(start: str, end: str) -> str:
    """Numbers of nanoseconds, because a time as text would be read in the server's zone."""
    return (
        f"Timestamp >= fromUnixTimestamp64Nano({{{start}:Int64}}) "
        f"AND Timestamp < fromUnixTimestamp64Nano({{{end}:Int64}})"
    )


def _any_of(column: str, texts: Sequence[str], values: _Values) -> list[str]:
    """A term, unless there are no texts. They are added to `values`."""
    named = {f"{column}{i}": text for i, text in enumerate(texts)}
    values |= named
    return [f"{column} IN ({', '.join(f'{{{name}:String}}' for name in named)})"] if named else []


def _is_final_error(answer: Answer) -> bool:
    """An error in the query or its table, which another attempt would only repeat."""
    is_login = answer.status in (401, 403)
    return b"DB::Exception" in answer.body and b"TOO_MANY_" not in answer.body and not is_login


def _find_error(body: bytes) -> str:
    """The status 200 is sent before the query ends, so an error may follow some of the rows."""
    error = re.search(rb"Code: \d+\. DB::[^\r\n]*", body[-(2**14) :])
    return (
        f'the query failed: "{printable(error[0].decode(errors="replace"), 300)}"' if error else ""
    )
