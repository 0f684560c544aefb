"""N+1 without a statement: operations that dominate a request, and HTTP calls at once."""

from __future__ import annotations

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, MS, SERVER, host
from tests.support.parts import differences
from tests.support.request_worlds import Script

WEB, REDIS = host("web"), {"db.system": "redis"}


def repeat(name="loadUser", n=30, kind=INTERNAL, attributes=None, step=10, rest=5, entry=SERVER):
    world = Script()
    top = world.add(WEB, "GET /list", entry, 0, (n - 1) * step + 10 + rest)
    for nth in range(n):
        own = {key: value.format(nth) for key, value in (attributes or {}).items()}
        world.add(WEB, name, kind, nth * step, 10, top, own)
    return world


def nest(world, name, kind, attributes=None, on=WEB):
    for nth, span in enumerate(world.spans[1:]):
        world.add(on, name.format(chr(97 + nth)), kind, nth * 10, 10, span, attributes)
    return world


def list_calls(world):
    found = world.findings("pattern.n_plus_one")
    return [one.evidence["call"] for loop in found for one in loop.series or [loop]]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "kind", "attributes", "least"),
    [
        ("loadUser", INTERNAL, {}, 10),
        ("loadUser", 0, {}, 10),
        ("query", INTERNAL, {"db.statement": "SELECT a FROM t WHERE id = {}"}, 5),
        ("GetDriver", CLIENT, REDIS, 11),
        ("SELECT shop", CLIENT, {"db.system": "mysql"}, 20),
    ],
)
def test_the_less_an_operation_says_the_more_often_it_must_repeat(name, kind, attributes, least):
    assert list_calls(repeat(name, least - 1, kind, attributes)) == []
    world = repeat(name, least, kind, attributes)
    (found,) = world.findings("pattern.n_plus_one")
    assert found.evidence["cost_ns"] == least * 10 * MS
    assert differences(world.table, 2) == []


@pytest.mark.integration
@pytest.mark.parametrize(
    "changes",
    [
        *({"name": name} for name in ("fetchPage", "write_batch", "scan.shard", "sleep", "GET")),
        *({"name": name} for name in ("middleware - <anonymous>", "call_llm", "run tool")),
        *({"attributes": {key: "{}"}} for key in ("app.page", "gen_ai.tool.name", "llm.model")),
        {"attributes": {"code.function": "f{}"}},
        {"attributes": {"db.statement": "SELECT a FROM t LIMIT 9 OFFSET {}"}},
        {"name": "COMMIT", "kind": CLIENT, "attributes": REDIS},
        {"step": 5},
        {"rest": 301},
        {"entry": CONSUMER},
    ],
    ids=str,
)
def test_what_repeats_by_design_or_does_not_dominate_is_no_loop(changes):
    assert list_calls(repeat(**changes)) == []


def test_one_slow_span_makes_no_loop_of_its_namesakes():
    world = repeat(rest=2000)
    world.spans[-1].end += 2000 * MS
    assert list_calls(world) == []


def test_a_model_may_have_chosen_a_tool_that_is_not_marked():
    world = repeat()
    world.add(WEB, "chat", CLIENT, 300, 5, world.spans[0], {"gen_ai.request.model": "m"})
    assert list_calls(world) == []


def test_what_lies_below_an_operation_speaks_for_it():
    assert list_calls(nest(repeat(), "decode", INTERNAL)) == ["decode"]
    assert list_calls(nest(repeat("loadBatch"), "decode", INTERNAL)) == []
    for kind in (CLIENT, INTERNAL):
        assert list_calls(nest(repeat(), "query", kind, {"db.statement": "MGET a b"})) == []


@pytest.mark.parametrize(("callee", "n_loops"), [("/seats", 1), ("/{}", 0), ("GET", 0)])
def test_without_kinds_the_callee_tells_whether_calls_are_alike(callee, n_loops):
    world = nest(repeat("HTTP GET", 6, 0, entry=0), callee, 0, on=host("api"))
    assert len(list_calls(world)) == n_loops


@pytest.mark.integration
@pytest.mark.parametrize(
    ("url", "n", "is_loop"),
    [
        ("api/devices/{}", 24, True),
        ("api/devices/{}", 23, False),
        ("api/devices?id={}", 40, True),
        ("api/devices/4a4c1058-c0d3-4538-b{:03x}-XXXXXXXXXXXX", 24, True),
        ("api/devices?page={}", 40, False),
        ("api/devices?ids={},99", 40, False),
        ("api/shards/{}/search", 40, False),
        ("node-{}/search", 40, False),
        ("api:90{:02}/search", 40, False),
        ("api/upload?partNumber={}", 40, False),
        ("cdn/covers/{}.jpg", 40, False),
        ("api/v1/messages", 40, False),
    ],
)
def test_dozens_of_http_calls_at_once_are_a_loop(url, n, is_loop):
    world = repeat("GET", n, CLIENT, {"http.method": "GET", "http.url": f"http://{url}"}, step=0)
    found = world.findings("pattern.n_plus_one")
    assert [one.evidence["calls"] for one in found] == [n] * is_loop
    assert not any("same time" in one.advice for one in found)
