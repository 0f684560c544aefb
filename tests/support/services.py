"""The views of services and endpoints of a store, in this process."""

from urllib.parse import parse_qs

import msgspec
from tests.support.queries import NOW, id_of, join, make_span
from tests.support.sites import Site
from tests.support.stored import SECOND
from tests.support.stores import Request as Stored

from spanproof.formats.store.reader import StoreReader
from spanproof.page.documents.services import Services
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.views.services.route import ServicesRoute
from spanproof.serve.views.services.summary import analyse_traces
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
    return Site(route.list_routes()).ask("GET", path, parse_qs(query))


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


def make_odd_traffic(draw):
    """Any kind below any other, with links, missing parents, copies and spans without an end."""
    spans, durations = [], [0, 100, 10**4, 10**7, 10**10]
    for trace in range(1, 41):
        service_of = {}
        for span in range(1, draw.randint(2, 9)):
            parent = draw.choice([0, 0, 0, 99]) if span == 1 else draw.randrange(1, span)
            service = service_of[span] = draw.choice([service_of.get(parent, "a")] * 4 + [*"abc"])
            kind = draw.choice([INTERNAL, CLIENT, CLIENT, CLIENT, PRODUCER, CONSUMER])
            if span == 1 or service == service_of[parent]:  # no server can have another caller
                kind = draw.choice([kind, kind, SERVER])
            values = draw.choice([{}, {}, {"db.system": "redis"}, {"peer.service": "b"}])
            targets = [(draw.choice([trace, draw.randint(1, 44)]), draw.randint(1, 3))]
            named = [{"trace_id": id_of(t), "span_id": id_of(s, 8)} for t, s in targets]
            at = NOW + trace * SECOND + span
            spans.append(
                make(
                    service, trace, span, parent, draw.choice(["x y", "y z"]), kind, values, at=at,
                    lasts=draw.choice([-at, *(round(n * draw.uniform(1, 9)) for n in durations)]),
                    status={"code": draw.choice([0, 0, 2])}, links=named * draw.choice([0, 1, 2]),
                )
            )  # fmt: skip
    spans += draw.sample(spans, 20)
    draw.shuffle(spans)
    return spans
