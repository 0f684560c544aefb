"""The law of parts for `critical-path`, its labels, and the summaries of `check`."""

from __future__ import annotations

import json
import math
import random
from functools import partial
from itertools import product

import numpy as np
import pytest
from tests.support.parts import InProcessEngine, check_in_parts, in_parts
from tests.support.paths import ROOT
from tests.support.shared import shared
from tests.support.skew import solve
from tests.support.span_worlds import Span, traced

import spanproof
from spanproof import Recording, critical_path
from spanproof.errors import LimitError, UsageError
from spanproof.recording import labelling
from spanproof.recording.steps import keep_first, scatter
from spanproof.topics.speed.critical import contexts, digest, most_time, quantiles, skewed
from spanproof.topics.speed.critical.flame import svg
from spanproof.topics.speed.critical.overview import analyse_overview
from spanproof.topics.speed.critical.report import content
from spanproof.topics.speed.critical.text import text
from spanproof.vocabulary.otlp import SpanKind

pytestmark = pytest.mark.integration

SHOP = ROOT / "examples" / "shop" / "recorded"
WORDS = ["".join(letters) for letters in product("klmn", repeat=3)]
POLL = {"messaging.operation.type": "receive"}
SERVER, CONSUMER = SpanKind.SERVER, SpanKind.CONSUMER


def requests(n: int = 64, seed: int = 1):
    """Traces whose ids show only in all of them together, with many ties."""
    draw, spans = random.Random(seed), []
    for k, word in enumerate(WORDS[:n]):
        root, at = len(spans) + 1, partial(draw.randrange, step=10)
        url = {"http.request.method": "GET", "url.full": f"http://a/u/{word}/f/{WORDS[-k]}"}
        model = {"gen_ai.request.model": "m"} | ({"gen_ai.usage.input_tokens": k} if k % 9 else {})
        some = [
            Span(1, 200 + at(0, 40), {}, f"job {1000 + k % 5}", SERVER, error=k % 7 == 0),
            Span(at(10, 40), at(50, 90), url, "GET", parent=root),
            Span(at(60, 100), at(110, 240), model, "chat", parent=root + k % 2),
            Span(20, 180, POLL, "poll", parent=root) if k % 3 else Span(5, 0, {}, "open"),
        ]
        spans += [span._replace(trace=k + 1) for span in some]
    waiting = Span(1, 900, POLL, "poll", CONSUMER, trace=999)
    return traced([*spans, waiting, *[Span(1, 9, {}, "job 1001", SERVER, trace=0)] * 2])


def assert_law(source, n_parts, **options):
    whole = critical_path(source, **options)
    assert critical_path(in_parts(source, n_parts), **options) == whole
    return whole


@pytest.mark.parametrize("n_parts", [2, 7])
def test_ids_are_inferred_from_all_parts(n_parts):
    report = assert_law(requests(), n_parts)
    labels = {row.operation[1] for row in report.by_operation}
    assert labels == {"job {id}", "GET a/u/{id}/f/{id}", "chat m", "poll"}
    assert (report.waiting_traces, report.gen_ai[0].calls) == (1, 64)


@pytest.mark.parametrize(
    "options",
    [
        {"until": "last"},
        {"keep_waits": True},
        {"what_if": ["job 1003=50%", "chat m=10%"]},
        {"trace": f"{7:032x}"},
    ],
    ids=str,
)
def test_options_give_the_report_of_the_whole(options):
    assert assert_law(requests(20), 3, **options).total_ns


@pytest.mark.parametrize("options", [{"what_if": "jab 1003=5%"}, {"trace": "00"}, {"trace": "f"}])
def test_mistakes_get_the_same_message(options):
    table, messages = requests(8), []
    for source in (table, in_parts(table, 3)):
        with pytest.raises(UsageError) as raised:
            critical_path(source, **options)
        messages.append(str(raised.value))
    assert messages[0] == messages[1]


def test_waits_count_only_if_no_part_has_anything_else():
    polls = [Span(1, 50, POLL, "poll", CONSUMER, trace=k) for k in range(1, 6)]
    assert assert_law(traced(polls), 4).total_ns == 5 * 49
    report = assert_law(traced([*polls, Span(1, 9, {}, trace=6)]), 4)
    assert (report.total_ns, len(report.path), len(report.near)) == (8, 1, 1)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("name", "n_parts", "options"),
    [
        ("healthy", 4, {}),
        ("clock", 3, {"until": "last"}),
        ("clock", 2, {"correct_skew": True}),
        ("crash", 2, {"until": "last", "across": True}),
    ],
)
def test_the_shop_has_the_report_of_the_whole(name, n_parts, options):
    assert assert_law(SHOP / f"{name}.jsonl.gz", n_parts, **options).total_ns


def test_the_demo_has_the_report_of_the_whole():
    (path,) = shared("otel/otel-demo").glob("**/otel-demo.jsonl.gz")
    assert assert_law(path, 3).total_ns


def test_ordering_conflicts_are_counted_as_the_solver_counts_them():
    counts = []
    for seed in range(12):
        draw, spans = random.Random(seed), []
        offsets = {host: draw.choice([0, 0, 3001, -2003]) for host in "abcd"}
        for trace in range(1, 9):
            caller, callee = draw.sample(draw.choice(["ab", "cd", "cd", "abc"]), 2)
            at, there = 9001 + offsets[caller], 9001 + offsets[callee]
            there += 7001 * (draw.random() < 0.06) * draw.choice([-1, 1])
            spans.append(Span(at, at + 903, {}, host=caller, trace=trace))
            served = Span(there + 11, there + 807, {}, kind=SERVER, parent=len(spans))
            spans.append(served._replace(host=callee, trace=trace))
        whole = Recording(traced(spans))
        solved = solve(whole.identity)
        counts.append((solved.explained > 0, solved.feasible_all))
        for recording in (whole, in_parts(whole.source, 2))[: 1 + (seed < 4)]:
            assert recording.run(skewed.count_skewed()) == solved.explained
    assert {(True, True), (True, False)} <= set(counts)


def _send(group, amount, part):
    own = slice(part.part_number, None, 3)
    return quantiles.send_amounts(group[own], amount[own])


@pytest.mark.parametrize("largest", [1, 5, 2**12, 2**62])
def test_quantiles_of_large_groups_are_those_of_a_sort(largest, monkeypatch):
    monkeypatch.setattr(quantiles, "CELL_MAX", 8)
    rng, shares = np.random.default_rng(largest), (0.01, 0.5, 0.9, 1.0)
    group = np.append(rng.integers(0, 3, 600), [3] * 5)
    amount = rng.integers(0, largest, group.size) >> rng.integers(0, 3, group.size) * 25
    sizes = {g: int((group == g).sum()) for g in (0, 1, 3, 4)}

    def analyse():
        rows, _ = yield from scatter(partial(_send, group, amount), keep_first)
        return (yield from quantiles.find_quantiles(rows, sizes, int(amount.max()), shares))

    assert in_parts(traced([]), 3).run(analyse()) == {
        g: tuple(sorted(amount[group == g].tolist())[math.ceil(q * n) - 1] for q in shares)
        for g, n in sizes.items()
        if n
    }


def test_an_engine_lists_the_longest_traces_and_says_so(monkeypatch):
    monkeypatch.setattr(digest, "TRACES_MAX", 4)
    table = requests(30)
    whole, parts = critical_path(table), critical_path(in_parts(table, 3))
    expected = content(whole)
    assert content(parts) == expected | {"traces": expected["traces"][:4], "traces_left_out": 26}
    assert (text(parts), svg(parts)) == (text(whole), svg(whole))
    assert "… 26 more traces: --top N shows up to 4 on this engine" in text(parts, by="trace")


def test_what_is_too_large_for_an_engine_is_omitted_or_refused(monkeypatch):
    table = requests(40)
    monkeypatch.setattr(digest, "OPERATIONS_MAX", 7)
    monkeypatch.setattr(contexts, "CONTEXTS_MAX", 3)
    report = critical_path(in_parts(table, 3))
    assert content(report)["omitted"] == ["by_context"]
    assert text(report) == text(critical_path(table))
    for form in (svg, partial(text, by="context")):
        with pytest.raises(LimitError, match="calling contexts"):
            form(report)
    monkeypatch.setattr(digest, "OPERATIONS_MAX", 2)
    with pytest.raises(LimitError, match="operations, even without"):
        critical_path(in_parts(table, 3))
    monkeypatch.setattr(labelling, "CALLS_MAX", 2)
    with pytest.raises(LimitError, match="different calls"):
        critical_path(in_parts(table, 3))


@pytest.mark.parametrize("options", [{"correct_skew": True}, {"across": True, "until": "last"}])
def test_options_that_need_all_spans_are_refused_if_those_do_not_fit(options):
    engine = InProcessEngine()
    parted = in_parts(requests(20), 2, engine=engine)
    assert parted.inputs
    engine.task_bytes = 1000
    with pytest.raises(LimitError, match=r"--(correct-skew|across) needs all spans"):
        critical_path(parted, **options)


def test_the_page_has_the_overview_of_the_whole():
    table = requests()
    whole = Recording(table).run(analyse_overview())
    assert in_parts(table, 5).run(analyse_overview()) == whole
    assert (whole.n_errors, whole.n_traces) == (10, 64)


def test_most_time_is_taken_from_the_same_sample(monkeypatch):
    table = traced(Span(99 * k, 100 * k + 9, {}, "get", SERVER, trace=k) for k in range(1, 41))
    lines = [spanproof.check(table).most_time()]
    assert check_in_parts(table, 3).most_time() == lines[0]
    monkeypatch.setattr(most_time, "SAMPLE_SPANS", 10)
    monkeypatch.setattr(most_time, "SAMPLE_TRACES", 5)
    lines.append(spanproof.check(table).most_time())
    assert check_in_parts(table, 3).most_time() == lines[1]
    assert lines[0].endswith("over 40 requests)")
    assert lines[1].endswith("in a sample of 1 trace in 4)")
    assert "40 requests" not in lines[1]


@pytest.mark.extended
@pytest.mark.parametrize("command", ["critical-path", "info"])
def test_the_command_answers_on_the_local_engine(command, capsys):
    from spanproof.cli import main

    answers = []
    for engine in ([], ["--engine", "local", "--parts", "3"]):
        assert main([command, str(SHOP / "clock.jsonl.gz"), "--format", "json", *engine]) == 0
        answers.append(json.loads(capsys.readouterr().out))
    assert answers[0] == answers[1]
