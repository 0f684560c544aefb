"""The views of services and endpoints of a store, in this process."""

from urllib.parse import parse_qs

import msgspec
from tests.support.queries import NOW, join, make_span
from tests.support.stores import Request as Stored

from spanproof.formats.store.reader import StoreReader
from spanproof.page.documents.services import Services
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.routing import Site
from spanproof.serve.views.services.route import ServicesRoute
from spanproof.serve.views.services.summary import analyse_traces
from spanproof.serve.web import Request
from spanproof.serve.why.task import Task

INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)


class InProcess:
    n_calls = 0

    def run(self, _function, *arguments, **_limits):
        self.n_calls += 1
        return analyse_traces(*arguments)


def open_store(directory, **limits):
    """The first arguments of both routes."""
    reader = StoreReader(directory)
    return Task(directory=directory, **limits), reader, SpanIndex(directory, reader)


def open_route(directory, workers=None, locations=(), **limits):
    """With `items_max=0`, every period is counted in the index."""
    opened = open_store(directory, **limits)
    return ServicesRoute(*opened, workers or InProcess(), lambda *_: locations)


def request(route, path, query):
    return Site(route.list_routes()).answer(Request("GET", path, parse_qs(query)))


def ask(route, query="", path="/api/view/services", document=Services):
    answer = request(route, path, query)
    assert answer.status == 200, answer.body
    return msgspec.json.decode(answer.body, type=document)


def batch(spans, size=50):
    parts = (join(*spans[at : at + size]) for at in range(0, len(spans), size))
    return [Stored("traces", part.SerializeToString(), [], []) for part in parts]


def make(service, trace, span, parent, name, kind, values=None, *, at=NOW, **fields):
    attributes = [{"key": k, "value": {"string_value": v}} for k, v in (values or {}).items()]
    return make_span(
        service, trace, span, parent, name=name, kind=kind, attributes=attributes, at=at, **fields
    )
