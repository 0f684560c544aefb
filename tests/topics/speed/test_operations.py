"""`critical-path` counts calls and tokens, and names operations by their labels."""

from __future__ import annotations

from tests.support.span_worlds import Span, traced

from spanproof import critical_path
from spanproof.topics.speed.critical.flame import svg
from spanproof.topics.speed.critical.report import content
from spanproof.topics.speed.critical.text import text
from spanproof.vocabulary.otlp import SpanKind

ROOT = Span(0, 100, {}, "list", SpanKind.SERVER)


def get(start: int, end: int, url: str, **more) -> Span:
    attributes = {"http.request.method": "GET", "url.full": f"http://{url}"}
    return Span(start, end, attributes, "GET", parent=1)._replace(**more)


TWO_PEERS = [ROOT, get(0, 10, "a/1"), get(10, 20, "a/2"), get(12, 14, "a/3"), get(20, 90, "b/1")]


def figures(rows):
    return {
        row["operation"]: (row["exclusive_ns"], row["calls"], row["calls_per_request"])
        for row in rows
    }


def test_labels_tell_calls_of_one_name_apart():
    report = critical_path(traced(TWO_PEERS))
    data = content(report)
    assert figures(data["by_operation"]) == {
        "GET b/{id}": (70, 1, 1),
        "GET a/{id}": (20, 3, 3),
        "list": (10, 1, 1),
    }
    assert data["path"][0]["operation"] == "GET a/{id}"
    assert {name for _service, name in report.frames.operation} == {
        "GET a/{id}",
        "GET b/{id}",
        "list",
    }
    for shown in (text(report), text(report, by="context"), svg(report)):
        assert "GET a/{id}" in shown
        assert "GET b/{id}" in shown


def test_calls_per_request_are_over_the_traces_that_have_them():
    second = [ROOT._replace(trace=2), get(0, 5, "a/9", parent=6, trace=2)]
    report = critical_path(traced([*TWO_PEERS, *second, ROOT._replace(trace=3)]))
    assert figures(content(report)["by_operation"])["GET a/{id}"] == (25, 4, 2)
    assert "  1 to 3  " in next(row for row in text(report).splitlines() if row.endswith("a/{id}"))


def test_what_if_takes_a_label_or_a_name():
    asked = ["GET b/{id}=50%", "GET=50%"]
    assert [one.gain_ns for one in critical_path(traced(TWO_PEERS), what_if=asked).what_if] == [
        35,
        45,
    ]


def test_tokens_add_up_under_old_and_new_names_and_once_for_a_wrapped_call():
    model = {"gen_ai.request.model": "m"}
    new = {**model, "gen_ai.usage.input_tokens": 1200, "gen_ai.usage.output_tokens": 0}
    old = {**model, "gen_ai.usage.prompt_tokens": "30", "gen_ai.usage.completion_tokens": 4.0}
    spans = [
        ROOT,
        Span(0, 40, new, "chat", parent=1),
        Span(1, 39, new, "chat", parent=2),
        Span(40, 60, old, "chat", parent=1),
        Span(60, 70, {"gen_ai.tool.name": "search"}, "execute_tool", SpanKind.INTERNAL, 1),
    ]
    report = critical_path(traced(spans))
    assert [[*use.values()][1:] for use in content(report)["gen_ai"]] == [
        ["chat m", "m", "", 2, 60, 1230, 4],
        ["execute_tool search", "", "search", 1, 10, None, None],
    ]
    assert "2 60 ns 1,230 4 (no service) · chat m" in " ".join(text(report).split())


def tokens_by_label(spans: list[Span]) -> dict[str, int | None]:
    return {use.operation[1]: use.input_tokens for use in critical_path(traced(spans)).gen_ai}


def using(tokens: int, name: str, parent: int) -> Span:
    return Span(0, 50, {"gen_ai.usage.input_tokens": tokens}, name, SpanKind.INTERNAL, parent)


def test_tokens_that_an_agent_repeats_count_only_under_its_model_calls():
    step = Span(0, 50, {}, "step", SpanKind.INTERNAL, 2)
    spans = [ROOT, using(30, "agent", 1), step, using(10, "chat", 3), using(20, "chat", 2)]
    alone = using(7, "remote agent", 1)
    assert tokens_by_label([*spans, alone]) == {"agent": None, "chat": 30, "remote agent": 7}


def test_a_model_call_keeps_its_tokens_when_its_tool_asks_another_model():
    tool = Span(0, 50, {"gen_ai.tool.name": "ask"}, "ask", SpanKind.INTERNAL, 2)
    spans = [ROOT, using(30, "outer", 1), tool, using(10, "inner", 3)]
    assert tokens_by_label(spans) == {"outer": 30, "ask": None, "inner": 10}
