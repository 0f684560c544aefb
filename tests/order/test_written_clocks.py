"""Vector clocks that are written onto spans say what the order says, and can be read back."""

from __future__ import annotations

import json

from hypothesis import given
from tests.support.notation import table_of
from tests.support.properties import examples
from tests.support.sketches import sketches

from spanproof.order.event_order import build_events
from spanproof.order.relations import Relation
from spanproof.order.written_clocks import with_vector_clocks

EXAMPLES = 80


def test_a_call_counts_the_caller():
    written = with_vector_clocks(build_events(table_of("a@x 0-9; b@y 2-5 <a; c@x 3-4 <a")))
    assert written.attribute("spans", "vector_clock") == [
        '{"x":1}',
        '{"x":1,"y":1}',
        '{"x":1,"x#2":1}',
    ]
    assert written.attribute("spans", "spanproof.node") == ["x", "y", "x#2"]
    assert with_vector_clocks(build_events(written)).equals(written)


@examples(EXAMPLES)
@given(sketches(n_max=6))
def test_one_count_tells_what_came_first(spans):
    order = build_events(table_of(spans))
    written = with_vector_clocks(order)
    written.validate()
    clocks = [json.loads(text) for text in written.attribute("spans", "vector_clock")]
    nodes = written.attribute("spans", "spanproof.node")
    read = build_events(written, relations={Relation.CLOCK})
    trace = order.identity.trace
    for a in range(len(spans)):
        for b in range(len(spans)):
            if a == b or trace[a] != trace[b]:
                continue
            counted = clocks[b].get(nodes[a], 0) >= clocks[a][nodes[a]]
            first = order.happens_before(2 * a, 2 * b)
            knotted = order.graph.node[2 * a] == order.graph.node[2 * b]
            assert counted == (first or knotted)
            # Spans on a circle share a count: read back, nobody can say which was meant.
            assert order.graph.knots or read.happens_before(2 * a, 2 * b) == first
