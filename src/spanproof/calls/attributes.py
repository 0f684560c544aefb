"""What the attributes of spans say of remote calls, as columns: method, URL, statement, status.

The old and the new spelling of the semantic conventions give the same columns, and so do those of
the libraries in `vocabulary/instrumentations.py`.
"""

from __future__ import annotations

import re
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64, Integers, Mask
from spanproof.calls.broken_calls import find_broken_calls
from spanproof.calls.funnels import Funnels
from spanproof.calls.postponed import find_postponed
from spanproof.calls.prepared import Prepared, pair_prepared
from spanproof.calls.query_attributes import QueryAttributes
from spanproof.calls.responses import find_crashed, find_without_response
from spanproof.calls.source_attributes import LINE_MAX, SourceAttributes
from spanproof.probe.masks import mask_own_query
from spanproof.table.attribute_columns import AttributeColumns
from spanproof.table.identity import Identity
from spanproof.table.table import Table
from spanproof.table.texts import Style, Texts, combine_texts
from spanproof.table.views import valid
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.instrumentations import MAPPING
from spanproof.vocabulary.otlp import StatusCode

SERVER_ERROR: Final = 500
WEBSOCKET: Final = 101
_GRPC_NUMBERS: Final = {name: str(number) for number, name in enumerate(names.GRPC_CODES)}
_HOST: Final = re.compile(r"[\w+.-]+://(?:[^/?#]*@)?([^/?#]+)")
_ORIGIN: Final = re.compile(r"(\w+)://(?:[^/?#]*@)?(\[[^]]*]|[^/?#:]*)(?::(\d+))?")


class MessageNames(NamedTuple):
    """A message is known by its id, or by its partition and offset."""

    id: Texts
    partition: Texts
    offset: Texts


class Schedules(NamedTuple):
    """By span, for a run of a scheduled job. It has either a due time or an interval."""

    library: Texts
    key: Texts
    due: Texts
    interval_ms: Int64


class BlockedLoops(NamedTuple):
    """By event of the probe: its span, how long the loop did not turn, and the code that ran."""

    spans: Integers
    ms: Int64
    function: Texts
    file: Texts
    line: Int64
    is_unclear: Mask  # a busy machine may explain it


class HibernateLoads(NamedTuple):
    """By span: what our extension of Java's agent says of a query that loads a relation."""

    relation: Texts
    fetch: Texts
    entity: Texts  # the class of a single object
    selected_at: Texts
    read_by: Texts  # the call then has the lines of the selecting query


class LazyLoads(NamedTuple):
    """By span: the JSON of `origins.py`, which run of the origin it is, and that run's rows.

    Any query of an ORM has the keys of the sites that it was `built_at`; in Django, `traits` too.
    """

    origin: Texts
    load: Texts
    run: Int64
    n_rows: Int64
    built_at: Texts
    traits: Texts


class CallAttributes(QueryAttributes, SourceAttributes):
    """Columns by row of `table.spans`. Prepared statements are paired if `identity` is given."""

    def __init__(
        self, table: Table, identity: Identity | None = None, funnels: Funnels | None = None
    ) -> None:
        super().__init__(table, "span")
        self.table, self._identity, self.given_funnels = table, identity, funnels

    @cached_property
    def name(self) -> Texts:
        return Texts(*self.table.codes("spans", "name"))

    @cached_property
    def library(self) -> Texts:
        """The name of the instrumentation's scope."""
        return Texts(*self.table.codes("scopes", "name")).take(self.table.numbers("spans", "scope"))

    @property
    def peer(self) -> Texts:
        """The host that a client called, else the name of that service."""
        return self.texts(names.PEER)

    def read_stable_peers(self, rows: Integers) -> Texts:
        """For these rows: the peer as it stands in keys.

        The host that our probe records for a database is left out. It differs between a laptop and
        CI, which share a baseline.
        """
        peer, is_probed = self.peer.take(rows), self.has(names.CONNECTION)[rows]
        if not is_probed.any():
            return peer
        return peer.only(~is_probed).otherwise(self.texts(names.PEER[1:]).take(rows))

    @property
    def peer_service(self) -> Texts:
        return self.texts(names.PEER_SERVICE)

    @cached_property
    def failed(self) -> Mask:
        """bool[n]: status ERROR, HTTP 500 or more, or an exception without a response."""
        marked = self.table.numbers("spans", "status_code") == StatusCode.ERROR
        if marked.any():
            marked &= ~self.is_postponed
        unmarked = find_crashed(self) | self.ends_in_exception
        return np.asarray(marked | (self.http_status >= SERVER_ERROR) | unmarked)

    @cached_property
    def ends_in_exception(self) -> Mask:
        """bool[n]: the calls and sends whose failure only an exception shows."""
        return find_broken_calls(self, self._identity)

    @cached_property
    def lacks_response(self) -> Mask:
        """bool[n]: servers of HTTP or gRPC that have no status of any kind."""
        return find_without_response(self)

    @cached_property
    def is_postponed(self) -> Mask:
        """bool[n]: runs of a job that only ask for a later one, which is no failure."""
        return find_postponed(self.table, self)

    @cached_property
    def own(self) -> Mask:
        """bool[n]: spans of spanproof's runtime and machines, which have checks of their own."""
        return self.has_prefix(names.OWN_SPANS)

    @cached_property
    def prepared(self) -> Prepared:
        return pair_prepared(self, self.name, self._identity)

    @property
    def statement(self) -> Texts:
        """The span's own, or the prepared statement that it executes."""
        return self.prepared.statement

    # -- HTTP

    @cached_property
    def method(self) -> Texts:
        return self.spellings.read_texts(names.METHOD)

    @property
    def url(self) -> Texts:
        return self.texts(names.URL)

    @cached_property
    def path(self) -> Texts:
        """The path as a server records it, which may include the query."""
        return self.spellings.read_texts(names.PATH)

    @cached_property
    def route(self) -> Texts:
        return self.spellings.read_texts(names.ROUTE)

    @property
    def url_template(self) -> Texts:
        """The route that a client declares."""
        return self.texts(names.URL_TEMPLATE)

    @property
    def client_address(self) -> Texts:
        return self.texts(names.CLIENT_ADDRESS)

    @property
    def graphql_operation(self) -> Texts:
        return self.texts(names.GRAPHQL_OPERATION)

    @cached_property
    def is_asgi_event(self) -> Mask:
        return self.has(names.ASGI_EVENT)

    @cached_property
    def sends_status(self) -> Mask:
        """bool[n]: the spans in which ASGI sends a response's status."""
        event = self.texts((*names.ASGI_EVENT, "type"))  # the second until 2024
        return event.matches("http.response.start".__eq__)

    @cached_property
    def http_status(self) -> npt.NDArray[np.int16]:
        """int16[n]: from 100 to 599, or 0."""
        numbers = self.spellings.read_statuses()
        return np.where((numbers >= 100) & (numbers < 600), numbers, 0).astype(np.int16)

    def read_urls(self, rows: Integers) -> Texts:
        """For these rows: the whole URL, else the path."""
        return self.url.take(rows).otherwise(self.path.take(rows))

    def read_target(self, row: int) -> str:
        """The path of a request, with its query string, in which credentials are masked."""
        path, _mark, query = self.path.at(row).partition("?")
        query = query or self.texts(names.QUERY_STRING).at(row).lstrip("?")
        return f"{path}?{mask_own_query(query)}" if path and query else path

    def read_paths(self, rows: Integers) -> Texts:
        """For these rows: the path without a host or a query, in a dictionary of its own."""
        return self.path.take(rows).otherwise(self.url.take(rows)).templates(Style.PATH)

    def read_addresses(self, rows: Integers) -> Texts:
        """For these rows: "host:port" of the server that they call or connect to."""
        ports = self.identifiers(names.PEER_PORT, rows)
        origins = self.url.take(rows).only(~(self.peer.take(rows).present & ports.present))
        return combine_texts(_write_address, self.peer.take(rows), ports, origins)

    def list_addresses(self) -> list[tuple[str, Texts]]:
        """Each attribute that occurs and may hold a URL or a part of one, with its key."""
        present = self.find_keys(names.ADDRESSES.__contains__)
        return [(key, self.texts((key,))) for key in names.ADDRESSES if key in present]

    def are_gets(self, rows: Integers) -> Mask:
        return self.method.take(rows).matches(lambda method: method.upper() == "GET")

    # -- RPC

    @property
    def rpc_service(self) -> Texts:
        return self._rpc[0]

    @property
    def rpc_method(self) -> Texts:
        """The name of the RPC method, without its service."""
        return self._rpc[1]

    def read_rpc_statuses(self, rows: Integers) -> Texts:
        """For these rows: the status as text; gRPC's as its number, also where it has its name."""
        statuses = self.identifiers(names.RPC_STATUS, rows)
        return combine_texts(lambda status: _GRPC_NUMBERS.get(status.upper()) or status, statuses)

    @cached_property
    def _rpc(self) -> tuple[Texts, Texts]:
        service, method = self.texts(names.RPC_SERVICE), self.texts(names.RPC_METHOD)
        if not method.matches(lambda text: "/" in text).any():
            return service, method
        return (
            combine_texts(lambda *both: _split_rpc(*both)[0], service, method),
            combine_texts(lambda *both: _split_rpc(*both)[1], service, method),
        )

    # -- brokers and models

    @cached_property
    def is_broker_or_model(self) -> Mask:
        return self.has_prefix(names.OTHER_SYSTEMS)

    @cached_property
    def is_of_ai(self) -> Mask:
        """bool[n]: the spans of models, agents and tools."""
        return self.has_prefix(names.AI_SPANS)

    @property
    def destination(self) -> Texts:
        """The queue or topic of a message."""
        return self.texts(names.DESTINATION)

    @property
    def sends_message(self) -> Mask:
        return self.texts(names.MESSAGING_STEP).matches(("send", "publish").__contains__)

    @cached_property
    def is_delayed_message(self) -> Mask:
        """bool[n]: the spans that say that their message is to wait for a given time."""
        found = self.has(names.DELAYED) | self.texts(names.MESSAGE_TYPE).matches("delay".__eq__)
        for key in self.find_keys(names.DELAYS.__contains__):  # one may be 0, and another not
            found |= self.counts((key,)) > 0
        return found

    def read_message_names(self, rows: Integers) -> MessageNames:
        keys = names.MESSAGE_ID, names.PARTITION, names.OFFSET
        return MessageNames(*(self.identifiers(each, rows) for each in keys))

    @cached_property
    def hibernate_loads(self) -> HibernateLoads:
        keys = names.RELATION, names.FETCH, names.ENTITY, names.SELECTED_AT, names.READ_BY
        return HibernateLoads(*map(self.texts, keys))

    @property
    def is_test_code(self) -> Mask:
        """bool[n]: the calls that a test in Java makes or repeats by itself."""
        return self.has(names.IS_TEST_CODE)

    def are_of_extension(self, rows: Integers) -> Mask:
        """Which of these spans our extension of Java's agent has added."""
        return self.library.take(rows).matches(names.EXTENSION_SCOPE.__eq__)

    @cached_property
    def is_start_up(self) -> Mask:
        """bool[n]: the jobs of a server's start, and the calls that an import makes.

        In Java, those are the repositories and ORMs that the main thread calls outside any span.
        """
        found = self.are_true(names.START_UP)
        if self.spellings.has_role(*MAPPING):
            outside = self.spellings.are(*MAPPING) & ~valid(self.table.spans["parent_span_id"])
            thread = self.texts(names.THREAD).only(outside & ~self.test.present)
            found = found | thread.matches(names.MAIN_THREADS.__contains__)
        return found

    @cached_property
    def schedules(self) -> Schedules:
        library, key, due = map(self.texts, (names.SCHEDULER, names.JOB_KEY, names.DUE))
        return Schedules(library, key, due, self.counts(names.INTERVAL_MS))

    # -- source code

    @cached_property
    def is_sampled(self) -> Mask:
        """bool[n]: the spans by which a probe names the function that ran between two calls."""
        return self.has(names.SAMPLED)

    def are_slow_by_design(self, rows: Integers) -> Mask:
        """Which of these are sampled spans of an import, or of hashing a password."""
        return self.texts(names.SAMPLED).take(rows).matches("expected".__eq__)

    def find_blocked_loops(self) -> BlockedLoops:
        events = AttributeColumns(self.table, "event")
        ms = events.counts(names.BLOCKED_MS)
        own = np.flatnonzero((ms > 0) & (ms <= LINE_MAX))
        function, file = (
            events.texts(keys).take(own) for keys in (names.SOURCE_FUNCTION, names.SOURCE_FILE)
        )
        spans = self.table.numbers("events", "parent_id")[own]
        line = events.counts(names.SOURCE_LINE)[own].clip(0, LINE_MAX)
        return BlockedLoops(spans, ms[own], function, file, line, events.has(names.UNCLEAR_MS)[own])

    @property
    def has_orm(self) -> bool:
        return bool(self.find_keys(names.ORM.__contains__))

    @property
    def orm(self) -> Texts:
        """The name of the ORM that the probe saw send a query."""
        return self.texts(names.ORM)

    @cached_property
    def has_tests(self) -> bool:
        return bool(self.find_keys(names.TEST.__contains__))

    @property
    def test(self) -> Texts:
        """The name of the test during which a request or a job began."""
        return self.texts(names.TEST)

    @property
    def marks_test(self) -> Mask:
        """The spans that began during a test, whether or not its name is known."""
        return self.has((*names.TEST, *names.TEST_SUITE))

    @cached_property
    def lazy_loads(self) -> LazyLoads:
        origin, load, built_at = map(self.texts, (names.ORIGIN, names.LOAD, names.BUILT_AT))
        run, n_rows = self.counts(names.ORIGIN_RUN), self.counts(names.ORIGIN_ROWS)
        return LazyLoads(origin, load, run, n_rows, built_at, self.texts(names.TRAITS))

    @property
    def relation(self) -> Texts:
        """That which a query loads lazily, such as `Book.author`."""
        return self.texts(names.RELATION)

    @cached_property
    def load_owner(self) -> Int64:
        """During a test: a number for the object whose relation a query loads."""
        return self.counts(names.LOAD_OWNER)

    @property
    def eager_path(self) -> Texts:
        """The relations by which an ORM's eager load leads to this query."""
        return self.texts(names.EAGER_PATH)

    @property
    def lookup(self) -> Texts:
        """The JSON of `origins.py`: how SQLAlchemy was asked for the rows of one key."""
        return self.texts(names.LOOKUP)

    @property
    def widget(self) -> Texts:
        """The JSON of `origins.py`: the widget of Django's admin that a query fills."""
        return self.texts(names.WIDGET)

    @property
    def declaration(self) -> Texts:
        """Of the relationship that SQLAlchemy loads: "attribute" or "backref"."""
        return self.texts(names.DECLARATION)

    def read_lazy_load(self, row: int) -> tuple[str, str]:
        """The ORM's relation that a query loads, and the code that loads it eagerly; or ""."""
        return self.relation.at(row), self.texts(names.RELATION_FIX).at(row)


def drop_users(peers: Texts) -> Texts:
    """Some instrumentations leave a URL's user and password in the address."""
    if not peers.may_contain([b"@"]).any():
        return peers
    return combine_texts(lambda peer: peer.rpartition("@")[2], peers)


def name_callees(attributes: CallAttributes, rows: Integers) -> Texts:
    """For these clients: the database or host that their attributes name."""
    named = drop_users(attributes.texts(names.CALLEE).take(rows))
    return combine_texts(_name_callee, named, attributes.url.take(rows).only(~named.present))


def _name_callee(name: str, url: str) -> str:
    return name or (match[1] if (match := _HOST.match(url)) else "")


def _write_address(host: str, port: str, url: str) -> str:
    scheme, own_host, own_port = found.groups() if (found := _ORIGIN.match(url)) else ("", "", "")
    host = (host or own_host).rpartition("@")[2]
    return host and f"{host}:{port or own_port or (443 if scheme == 'https' else 80)}"


def _split_rpc(service: str, method: str) -> tuple[str, str]:
    """Return the service and the bare method. The recorded method may begin with its service."""
    prefix, _, name = method.lstrip("/").rpartition("/")
    return (prefix, name) if prefix and name and service in ("", prefix) else (service, method)
