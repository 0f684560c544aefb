"""The words of labels: distinct calls → what a reader would call each.

Ids are masked already, but for those in a path that fits a route which some server reports.
Refuses to know columns. O(bytes of the calls).
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.calls.rare_words import FEW, MANY
from spanproof.calls.statements import drop_columns, is_sql, mask_statement, summarise_statement
from spanproof.findings.credentials import hide_credentials
from spanproof.table.texts import MASK

_LAYOUTS_MAX: Final = 16  # ways to place parameters, among a host's routes of one length
_REMEMBERED_CHARACTERS_MAX: Final = 6_000_000
_ENTRY_CHARACTERS: Final = 200  # take as much memory as an entry does beside its texts
_SHORT: Final = 90  # characters of a label in a table

_BARE_METHOD: Final = re.compile(
    r"(?:HTTP )?(?:GET|HEAD|POST|PUT|DELETE|CONNECT|OPTIONS|TRACE|PATCH|QUERY)|HTTP", re.IGNORECASE
)
_ADDRESS: Final = re.compile(rf"(?:localhost|[\d.]+|\[[\w:.%]+\])(?::[\d{MASK}]+)?")
# A part of a path such as 66VCHSJNUP or cus_NffrFeUfNV2Hib: capitals or a long word, with a digit.
_CODE: Final = re.compile(
    r"(?<=/)(?=[^/]*\d)(?:[A-Z\d]{8,}|(?:[a-z]+_)?[A-Za-z\d]{14,}(?<![a-zV]\d))(?=/|$)"
)
_PARAMETER: Final = ("{", "<", ":", "*", "[")  # how a parameter of a route begins
_SQL: Final = re.compile(  # a first word; "*" opens a comment
    r"select|insert|update|delete|with|call|exec|merge|create|alter|drop|\*|--", re.IGNORECASE
)


class Call(NamedTuple):
    """What some spans have in common; "" where they lack it."""

    name: str
    masked_name: str  # in place of `name`, where that has ids
    statement: str  # a template
    method: str
    url: str  # a template: host, path and the query's keys
    route: str
    peer: str
    rpc_service: str
    rpc_method: str
    subject: str  # a table, a queue
    callee: str  # the service that answered
    callee_route: str
    callee_name: str  # of its span, ids masked
    model: str
    tool: str
    caller_ai: str  # the model or tool on whose behalf an HTTP call is made


def is_bare_method(name: str) -> bool:
    """Whether a span's name is an HTTP method and no more."""
    return bool(_BARE_METHOD.fullmatch(name))


def words_max_after(command: str) -> int:
    """How many words may stand in one place of a statement: SQL has tables there, others keys."""
    return MANY if _SQL.match(command.strip()) else FEW


def write_labels(calls: Sequence[Call]) -> list[str]:
    """The label of each call."""
    servers = _Servers(calls)
    labels = _add_peers(calls, [_label(call, _target(call, servers)) for call in calls])
    return [label.replace(MASK, "{id}") for label in labels]


class _StatementWriter:
    """A statement as a label has it. A server labels the same ones again, so it remembers some."""

    def __init__(self) -> None:
        self._written: dict[str, str] = {}
        self._n_characters = 0

    def __call__(self, template: str) -> str:
        if (text := self._written.get(template)) is None:
            text = self._written[template] = mask_statement(template).replace(", …", "")
            self._n_characters += len(template) + len(text) + _ENTRY_CHARACTERS
            if self._n_characters > _REMEMBERED_CHARACTERS_MAX:
                self._written, self._n_characters = {}, 0
        return text


write_statement: Final = _StatementWriter()


def shorten(label: str, room: int = _SHORT) -> str:
    """A label for a table: a statement beyond `room` loses its columns, a long rest its middle."""
    if len(label := hide_credentials(label)) > room:
        label = drop_columns(label)
    return label if len(label) <= _SHORT else f"{label[: _SHORT - 31]}…{label[-30:]}"


def shorten_statement(label: str) -> str:
    """A long statement as findings have it, with its tables and condition. Other labels stay."""
    is_long = len(label) > _SHORT // 2 and is_sql(label)
    return summarise_statement(label, _SHORT) if is_long else label


class _Servers:
    """What the calls together show of each host: its routes, and the service behind an address."""

    def __init__(self, calls: Sequence[Call]) -> None:
        self._services: dict[str, set[str]] = defaultdict(set)
        known: set[tuple[str, str]] = set()
        for call in calls:
            host = _split_url(call)[0]
            if call.callee:
                self._services[host].add(call.callee)
            if not host:
                continue
            known.add((host, call.callee_route))
            for named in map(_named_path, (call.masked_name, call.callee_name)):
                if any(part.startswith(_PARAMETER) for part in named.split("/")):
                    known.add((host, named))
        # (host, number of parts) → the places of literal parts → those parts → the route
        self._layouts: dict[tuple[str, int], dict[tuple[int, ...], dict[tuple[str, ...], str]]] = {}
        for host, route in sorted(known, key=lambda pair: (-len(_literals(pair[1])), pair)):
            parts, places = route.split("/"), _literals(route)
            layouts = self._layouts.setdefault((host, len(parts)), {})
            if route.startswith("/") and (places in layouts or len(layouts) < _LAYOUTS_MAX):
                layouts.setdefault(places, {}).setdefault(tuple(parts[i] for i in places), route)

    def locate(self, call: Call) -> str:
        """Host and route, else host and path; for a bare address, the service that answered."""
        host, path = _split_url(call)
        route = call.route or self._find_route(host, path.split("/"))
        if not call.route and MASK in path and path.count("/") == call.callee_route.count("/"):
            route = call.callee_route
        if not host:
            host, route = f"{call.callee} ", route or call.callee_route
            path = path or _named_path(call.callee_name)
        elif _ADDRESS.fullmatch(host) and len(self._services[host]) == 1:
            host = f"{min(self._services[host])} "
        slash = "/" if route[:1] not in ("", "/") and not host.endswith(" ") else ""
        return (host + slash + (route or _CODE.sub(MASK, path))).strip()

    def _find_route(self, host: str, parts: list[str]) -> str:
        for places, routes in self._layouts.get((host, len(parts)), {}).items():
            if route := routes.get(tuple(parts[i] for i in places)):
                return route
        return ""


def _named_path(name: str) -> str:
    """The path in a span's name such as "GET /items", or ""."""
    path = name.rpartition(" ")[2]
    return path if path.startswith("/") else ""


def _literals(route: str) -> tuple[int, ...]:
    return tuple(i for i, part in enumerate(route.split("/")) if not part.startswith(_PARAMETER))


def _split_url(call: Call) -> tuple[str, str]:
    """(host, path without the query)."""
    host, slash, path = call.url.partition("?")[0].partition("/")
    return host or call.peer, slash + path


def _target(call: Call, servers: _Servers) -> str:
    """The statement, or the host and path; "" where the call has neither."""
    if call.statement:
        return write_statement(call.statement)
    return servers.locate(call) if _method(call) and not call.rpc_method else ""


def _method(call: Call) -> str:
    """The HTTP method, also where only the name has it and a server answered."""
    name = call.name or call.masked_name
    return call.method or (
        name.rpartition(" ")[2] if call.callee_name and is_bare_method(name) else ""
    )


def _label(call: Call, target: str) -> str:
    name = call.name or call.masked_name
    if ai := call.tool or call.model:
        return _with(name, ai)
    if call.statement and target:
        return _lead(name, target)
    if target:
        label = _lead("" if is_bare_method(name) else name, f"{_method(call)} {target}")
        return f"{label} ({call.caller_ai})" if call.caller_ai else label
    if call.rpc_method and call.rpc_method not in name:
        return _lead(name, "/".join(filter(None, (call.rpc_service, call.rpc_method))))
    if call.rpc_method:  # as DynamoDB's calls
        return _with(name, call.subject)
    if name.isalpha():  # a bare verb
        return _with(name, call.subject or call.peer)
    return name


def _with(name: str, word: str) -> str:
    """The name, with the word behind it unless it ends with that."""
    return name if f" {name}".endswith(f" {word}") else f"{name} {word}".strip()


def _lead(name: str, detail: str) -> str:
    """The detail, behind the name unless both begin with the same word."""
    if name.upper().split()[:1] in ([], detail.upper().split()[:1]):
        return detail
    return f"{name}: {detail}"


def _add_peers(calls: Sequence[Call], labels: list[str]) -> list[str]:
    """Calls with one label and different peers get theirs, unless those are too many to list."""
    peers: dict[str, set[str]] = defaultdict(set)
    for call, label in zip(calls, labels, strict=True):
        if call.peer:
            peers[label].add(call.peer)
    return [
        f"{label} @ {call.peer}"
        if call.peer and not call.url and 1 < len(peers[label]) <= FEW
        else label
        for call, label in zip(calls, labels, strict=True)
    ]
