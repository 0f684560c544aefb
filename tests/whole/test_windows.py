"""No window of a correct run fails, and what no missing span can explain still does."""

from __future__ import annotations

import gzip
import json
from functools import cache, partial

import numpy as np
import pytest
from tests.support import lossy_worlds as worlds
from tests.support import summary_spans
from tests.support.executions import recorded_spans
from tests.support.field_worlds import MS, US, calls, host
from tests.support.parts import differences
from tests.support.paths import ROOT
from tests.support.span_worlds import NOW, Span, traced
from tests.support.turing_worlds import ran
from tests.support.windows import failures, ranks

import spanproof
from spanproof import Monitor, Recording, Threads, UsageError, Verdict, Violation
from spanproof.cli import main
from spanproof.experiments.trials import trial
from spanproof.protocols.catalogue import HOMES, protocol
from spanproof.simulation.traces import table_of
from spanproof.topics.machines.pram.answer import played
from spanproof.topics.machines.pram.programs import PROGRAMS
from spanproof.topics.machines.turing.line import parse
from spanproof.topics.machines.turing.spans import trace_of
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary import parallel, turing
from spanproof.vocabulary.attributes import THREAD_ID

SHOP = ROOT / "examples/shop/recorded"
DATA = ROOT / "tests/data"
THREADS = "race,deadlock,lock,channel,actor,consistency"
WAYS = worlds.Way(), worlds.Way(sdk=True, rooted=True)
read = cache(spanproof.read)


def test_a_recording_says_what_may_be_missing():
    path = SHOP / "one.jsonl.gz"
    sides = [Recording(path, missing=side) for side in (None, "before", "after", "both")]
    assert [one.has_past for one in sides] == [False, True, False, True]
    assert [one.has_future for one in sides] == [False, False, True, True]
    with pytest.raises(UsageError, match="missing cannot be 'past'"):
        Recording(b"", missing="past")
    with pytest.raises(UsageError, match="a window is not a complete recording"):
        spanproof.check(path, missing="after", threads=Threads(complete=True))


# -- the law


@pytest.mark.integration
def test_no_window_of_the_healthy_shop_fails():
    table = read(SHOP / "healthy.jsonl.gz")
    assert failures(table, seed=0, n=2) == []
    rank = ranks(table, "trace's start")
    quarters = [table.keep(rank * 4 // (rank.max() + 1) == i) for i in range(4)]
    for missing, fails in (None, True), ("both", False):
        reports = [spanproof.check(q, only="consistency", missing=missing) for q in quarters]
        assert any(report.verdict is Verdict.VIOLATED for report in reports) is fails


@pytest.mark.extended
@pytest.mark.parametrize("path", sorted(SHOP.glob("*.jsonl.gz")), ids=lambda path: path.name)
def test_no_window_of_the_shop_fails_a_check_that_passes(path):
    assert [line for seed in range(3) for line in failures(read(path), seed)] == []


@pytest.mark.integration
def test_no_window_of_a_correct_program_fails():
    for seed, program in enumerate(worlds.CORRECT[::5]):
        assert failures(worlds.recorded(program, WAYS[seed % 2]), seed, n=1, only=THREADS) == []


@pytest.mark.extended
@pytest.mark.parametrize("program", worlds.CORRECT)
def test_no_window_of_a_correct_program_fails_however_it_was_recorded(program):
    untraced = [way._replace(traced=False) for way in WAYS if program in worlds.BY_NAME]
    for table in (worlds.recorded(program, way) for way in (*WAYS, *untraced)):
        assert [line for seed in range(3) for line in failures(table, seed, only=THREADS)] == []


@pytest.mark.integration
@pytest.mark.parametrize("name", HOMES)
def test_no_window_of_a_simulated_protocol_fails(name):
    table = table_of(trial(protocol(name), faults="random,duration=800ms").run(3).world, "")
    assert failures(table, seed=0, n=2, only="consensus,consistency") == []


@pytest.mark.integration
@pytest.mark.parametrize(
    ("make", "only"),
    [
        (lambda: played(PROGRAMS["prefix-sum"], [8], seed=1)[0], "pram"),
        (lambda: trace_of(ran("m", parse("1RB1LB_1LA1RZ")), max_steps=9), "turing"),
        (lambda: read(ROOT / "examples/parallel/importing.jsonl.gz"), "parallelism"),
    ],
)
def test_no_window_of_a_computation_fails(make, only):
    assert failures(make(), seed=0, only=only) == []


def test_no_window_of_exported_metrics_and_logs_fails():
    lines = gzip.decompress((SHOP / "healthy.jsonl.gz").read_bytes()).splitlines(keepends=True)
    lines = [line for line in lines if b"resourceSpans" not in line]
    half = len(lines) // 2
    for part in lines[:half], lines[half:], lines[half // 2 : -half // 2]:
        report = spanproof.check(b"".join(part), only="metric,log", missing="both")
        assert report.verdict is Verdict.HOLDS


# -- what a missing span explains, and what it does not


@pytest.mark.integration
@pytest.mark.parametrize(
    ("path", "code"),
    [
        (SHOP / "deadlock.jsonl.gz", "deadlock.actual"),
        (SHOP / "race.jsonl.gz", "race.schedulable"),
        (DATA / "otel/synthetic/graphs/link-cycle.jsonl", "causality.cycle"),
        (DATA / "otel/synthetic/skew/impossible-same-host.jsonl", "skew.impossible"),
        (DATA / "concurrency/channels/duplicate.json", "channel.duplicate"),
        (DATA / "concurrency/actors/ask_cycle.json", "actor.ask_cycle"),
        (DATA / "concurrency/actors/supervision.json", "actor.supervision"),
        (DATA / "machines/pram/late-write.json", "pram.value"),
        (DATA / "metrics/counted-twice.json", "metric.counted_twice"),
    ],
)
def test_a_window_that_holds_a_fault_fails(path, code):
    report = spanproof.check(path, only=code, missing="both")
    assert (report.verdict, list(report.counts)) == (Verdict.VIOLATED, [code])


@pytest.mark.integration
@pytest.mark.parametrize(("unique", "word"), [("true", "failed"), ("false", "unknown")])
def test_a_stale_read_fails_a_window_if_the_mapping_says_that_values_are_unique(
    tmp_path, unique, word
):
    fields = {"key": "key", "f": "function", "arg": "argument", "ret": "result"}
    (tmp_path / "stock.toml").write_text(
        f'[history.stock]\nlevel = "linearizable"\ninitial = 1000\nunique = {unique}\n'
        'select = { kind = "*", "spanproof.history.id" = "stock" }\n'
        + "".join(f'{key} = "attr:spanproof.history.{name}"\n' for key, name in fields.items())
    )
    options = {"only": "consistency", "missing": "both", "config": str(tmp_path / "stock.toml")}
    report = spanproof.check(SHOP / "stale.jsonl.gz", **options)
    assert report.verdict.word == word
    assert ("declare the values unique" in report.text()) == (word == "unknown")


@pytest.mark.integration
@pytest.mark.parametrize("code", summary_spans.FAILING)
def test_a_window_that_holds_a_clash_of_nodes_fails(code):
    spans = summary_spans.written(summary_spans.FAILING[code])
    missing = "before" if code == "raft.leader_completeness" else "both"
    assert code in spanproof.check(spans, only="consensus", missing=missing).counts


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("channels/lost.json", "channel.lost"),
        ("channels/stalled.json", "channel.stalled"),
        ("actors/never_recovers.json", "actor.never_recovers"),
    ],
)
def test_what_a_later_task_can_mend_is_unknown(name, code, capsys):
    command = ["check", str(DATA / "concurrency" / name), "--only", code, "--format", "json"]
    assert main([*command, "--missing", "after"]) == 3
    assert "outside the window" in json.loads(capsys.readouterr().out)["checks"][0]["reason"]
    assert main(command) == 1


def test_a_write_before_the_window_explains_what_a_processor_reads():
    table = spanproof.read(DATA / "machines/pram/late-write.json")
    kept = table.keep(np.arange(len(table)) != len(table) - 1)
    assert spanproof.check(kept, only="pram", missing="before").verdict is Verdict.UNKNOWN


def test_threads_without_numbers_show_no_gaps_so_their_races_are_unknown():
    fields = {names.MEMORY_LOCATION: "x", names.MEMORY_OP: "write"}
    spans = recorded_spans(*((names.MEMORY_ACCESS, t, t, fields | {THREAD_ID: t}) for t in (1, 2)))
    assert spanproof.check(spans, only="race").verdict is Verdict.VIOLATED
    assert spanproof.check(spans, only="race", missing="both").verdict is Verdict.UNKNOWN


def test_a_cycle_of_waits_is_a_deadlock_without_numbers_too():
    steps = [(1, "a", 2), (2, "b", 3), (1, "b", 0), (2, "a", 0)]
    spans = recorded_spans(
        *(
            (names.LOCK_ACQUIRE, at, end, {THREAD_ID: who, names.LOCK_NAME: lock})
            for at, (who, lock, end) in enumerate(steps, 1)
        )
    )
    assert "deadlock.actual" in spanproof.check(spans, only="deadlock", missing="both").counts


def test_a_restart_outside_the_window_explains_a_fall_without_numbers():
    commits = [("a", "step", {}, [("entry_committed", {"index": i})]) for i in (5, 2)]
    spans = summary_spans.written([summary_spans.election("a", 1, "b"), *commits])
    assert "raft.commit_monotonic" in spanproof.check(spans, only="consensus").counts
    assert not spanproof.check(spans, only="consensus", missing="both").counts


@pytest.mark.integration
def test_calls_outside_the_window_may_show_that_servers_start_early_by_habit():
    table = calls((host("a", "h"), host("b", "h", offset_ns=-800 * US)), times=9).table
    one_call = table.keep(ranks(table, "trace's start") == 0)
    assert "skew.impossible" not in spanproof.check(table, only="skew").counts
    assert "skew.impossible" in spanproof.check(one_call, only="skew").counts
    assert spanproof.check(one_call, only="skew", missing="after").verdict is Verdict.UNKNOWN
    assert differences(one_call, 2, reading={"missing": "after"}, only="skew") == []


@pytest.mark.integration
def test_spans_outside_the_window_may_show_that_times_are_in_milliseconds():
    def request(n, early_ms):
        start = -NOW % MS + 20 * n * MS
        yield Span(start, start + 9 * MS, {}, trace=n)
        yield Span(start - early_ms * MS, start + 5 * MS, {}, trace=n, parent=2 * n - 1)

    def verdict(*early_ms, missing=None):
        table = traced(span for n, ms in enumerate(early_ms, 1) for span in request(n, ms))
        assert differences(table, 2, reading={"missing": missing}, only="skew") == []
        return spanproof.check(table, only="skew", missing=missing).verdict

    assert verdict(1, *[0] * 11) is Verdict.HOLDS
    assert verdict(1, missing="after") is Verdict.UNKNOWN
    assert verdict(1, 2, 3, missing="after") is Verdict.VIOLATED


def test_the_only_configuration_in_a_window_need_not_be_the_last():
    first = {turing.STATE: "q0", turing.SYMBOL_READ: "_", turing.HEAD: 0, turing.HALTED: False}
    run = Span(1, 9, {turing.RESULT: "accept"}, turing.EXECUTION)
    table = traced([run, Span(2, 3, first, parent=1)])
    assert spanproof.check(table, only="turing").verdict is Verdict.VIOLATED
    assert spanproof.check(table, only="turing", missing="after").verdict is Verdict.UNKNOWN


def test_tasks_outside_the_window_may_keep_a_worker_busy():
    run = Span(1, 99, {parallel.WORKERS: 2, parallel.TASK_COUNT: 3}, parallel.PARALLEL_EXECUTION)
    tasks = [Span(2, end, {}, f"{parallel.TASK}{end}", parent=1) for end in (10, 98)]
    check = partial(spanproof.check, traced([run, *tasks]), only="parallelism")
    assert (check().counts, check(missing="after").counts) == ({"parallelism.stragglers": 1}, {})


def test_a_missing_parent_is_no_finding_in_a_window():
    path = DATA / "otel/synthetic/graphs/missing-parent.jsonl"
    assert "structure.missing_parent" in spanproof.check(path).counts
    report = spanproof.check(path, only="structure", missing="after")
    assert (report.counts, report.findings) == ({}, ())
    assert "outside the window" in report.checks[0].assumed[0]


# -- monitors


def lock_lines(*calls):
    line = "MessageType={}, ClientID={}, LockID=0, TransactionType={}, TransactionID={}, Result={}"
    return [
        line.format(message, client, kind, n, result)
        for n, (client, kind, result) in enumerate(map(str.split, calls))
        for message in ("REQUEST", "RESPONSE")
    ]


LOGS = {  # correct lines, and some that follow them wrongly
    "lock_server": (
        lock_lines(
            "1 LOCK SUCCESS", "2 LOCK FAIL", "2 RELEASE FAIL", "1 RELEASE SUCCESS", "2 LOCK SUCCESS"
        ),
        lock_lines("1 LOCK SUCCESS"),
    ),
    "increasing_per_key": (["1, a, 1", "2, a, 2", "3, a, 5"], ["4, a, 3"]),
    "alternating_per_key": (["1, a, 1", "2, a, 0", "3, a, 1"], ["4, a, 1"]),
    "counts_per_node": (["params, 1, a, 1, 0, 2", "2, a, 1, 1", "3, a, 2, 0", "finished, 4, a"],
                        ["params, 5, a, 1, 0, 1", "finished, 6, a"]),
    "start_end_pairs": (["1, a, x, start", "2, a, y, start", "3, a, x, end", "4, a, y, end"],
                        ["5, a, y, end"]),
}  # fmt: skip


def monitored(tmp_path, monitor, lines, missing="both") -> Verdict:
    (tmp_path / "log").write_text("\n".join(lines))
    return spanproof.check(tmp_path / "log", monitor=monitor, missing=missing).verdict


@pytest.mark.integration
@pytest.mark.parametrize("monitor", LOGS)
def test_a_monitor_resumes_in_the_middle_of_a_log(tmp_path, monitor):
    right, wrong = LOGS[monitor]
    for low in range(len(right)):
        assert monitored(tmp_path, monitor, right[low:]) is not Verdict.VIOLATED
        assert monitored(tmp_path, monitor, right[: low + 1]) is not Verdict.VIOLATED
        assert monitored(tmp_path, monitor, right[low:] + wrong) is Verdict.VIOLATED


def test_a_monitor_that_cannot_resume_needs_the_beginning_and_the_end(tmp_path):
    def verdicts(**rule):
        monitor = Monitor(name="own", pattern="(?P<key>k)", **{"step": lambda *_: None} | rule)
        return [monitored(tmp_path, monitor, ["k"], side).word for side in ("before", "after")]

    assert verdicts(step=lambda *_: Violation("wrong")) == ["unknown", "failed"]
    assert verdicts(finish=lambda _: Violation("unended")) == ["unknown", "unknown"]
