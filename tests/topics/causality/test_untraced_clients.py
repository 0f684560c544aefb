"""A caller whose client is not instrumented, and spans that were only lost."""

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, host
from tests.support.parts import differences
from tests.support.rule_scenes import API, Scene

RPC = {"rpc.system": "grpc", "rpc.service": "Stock", "rpc.method": "Get"}


def call(scene, above=None, start=10, length=20, *, is_exported=False, on=API):
    """Return the callee's request."""
    client = scene.get(above or scene.serve(0, 50), start - 1, length + 2)
    if not is_exported:
        scene.spans.remove(client)
    return scene.serve(start, length, "/b", on=on, parent=client)


def list_callers(scene):
    return [one.evidence.get("untraced_caller") for one in scene.findings("structure")]


@pytest.fixture
def scene():
    return Scene("structure.missing_parent")


def test_the_caller_is_named_with_the_fix(scene):
    call(scene)
    (finding,) = scene.findings("structure")
    assert finding.message.endswith("within a request of web, which has no HTTP client span")
    assert "the HTTP client of web" in finding.advice


@pytest.mark.parametrize(
    ("start", "length", "caller"), [(35, 20, "web"), (45, 20, None), (1, 60, None)]
)
def test_the_request_must_fit_into_that_of_the_caller(scene, start, length, caller):
    call(scene, start=start, length=length)
    assert list_callers(scene) == [caller]


@pytest.mark.parametrize(
    ("about", "caller"),
    [
        ({"db.system.name": "postgresql"}, "web"),
        (RPC, "web"),
        ({"http.request.method": "PUT"}, None),
        ({}, None),
    ],
)
def test_a_client_span_of_that_protocol_in_any_trace_excuses_it(scene, about, caller):
    call(scene)
    other = scene.serve(100, 50)
    scene.add(other.on, "other", CLIENT, 110, 5, other, about)
    assert list_callers(scene) == [caller]


def test_an_rpc_needs_a_client_of_its_own(scene):
    call(scene).attributes = RPC
    scene.get(scene.serve(100, 50), 110, 5)
    (finding,) = scene.findings("structure")
    assert "the RPC client of web" in finding.advice


def test_a_caller_that_has_lost_other_spans_is_not_blamed(scene):
    call(scene)
    lost = scene.serve(100, 50)
    scene.add(lost.on, "render", INTERNAL, 110, 5, lost)
    scene.spans.remove(lost)
    assert list_callers(scene) == [None, None]


def test_the_innermost_request_is_the_caller(scene):
    call(scene, call(scene, is_exported=True), 15, 5, on=host("stock"))
    assert list_callers(scene) == ["api"]


def test_a_request_that_only_runs_beside_it_is_not(scene):
    request = scene.serve(0, 50)
    call(scene, request)
    call(scene, request, 15, 5, on=host("stock"))
    assert list_callers(scene) == ["web", "web"]


def test_other_traces_show_whose_span_was_lost(scene):
    for is_exported in (True, False):
        request = scene.serve(0, 50)
        call(scene, request, is_exported=True)
        call(scene, request, 15, 5, is_exported=is_exported, on=host("stock"))
    assert list_callers(scene) == [None]


@pytest.mark.extended
@pytest.mark.compiled
@pytest.mark.parametrize("is_exported", [False, True])
def test_parts_give_the_findings_of_the_whole(scene, is_exported):
    for nth in range(6):
        call(scene, is_exported=is_exported and not nth)
    assert differences(scene.table, 3, only="structure") == []
