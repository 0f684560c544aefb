"""A test's record → a history on disk → what `spanproof consistency` says of that file."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import Any, Final

from spanproof.experiments.maelstrom.host import Record, Test
from spanproof.experiments.maelstrom.workloads import WORKLOADS
from spanproof.experiments.report import table
from spanproof.findings import Verdict
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import printable, shell_line
from spanproof.formats.histories.writers import write
from spanproof.history import History, Transaction, Transactions, history_of, transactions_of
from spanproof.recording.output import written
from spanproof.topics.stores.answer import consistency
from spanproof.topics.stores.report import html, json_report, sentences
from spanproof.topics.stores.report import text as consistency_text
from spanproof.topics.stores.report.model import Judged

SCHEMA: Final = "spanproof.maelstrom/1"
_OUTCOMES: Final = ("ok", "fail", "info")


@dataclass(frozen=True)
class Result:
    """`command` judges the history again."""

    test: Test
    record: Record
    verdict: Verdict
    reason: str
    judged: Judged | None
    command: str | None


def history(workload: str, record: Record) -> History | Transactions:
    kind = WORKLOADS[workload].object
    if not workload.startswith("txn-"):
        return history_of(kind, record.operations, initial=None if workload == "lin-kv" else ...)
    transactions = (
        Transaction(op.ret or op.arg, op.process, op.invoke, op.returned, op.outcome)
        for op in record.operations
    )
    return transactions_of(kind, transactions)


def result_of(test: Test, record: Record, levels: tuple[str, ...], availability: float) -> Result:
    """A kind of operation that never succeeded was not tested: that is no pass."""
    path, page = test.store / "history.jsonl", test.store / "history.html"
    path.unlink(missing_ok=True)
    page.unlink(missing_ok=True)
    if not record.operations:
        verdict = Verdict.VIOLATED if record.failure else Verdict.UNKNOWN
        return Result(test, record, verdict, record.failure or "no request was sent", None, None)
    with written(str(path)) as file:
        file.write(write(history(test.workload, record), "ndjson").encode())
    kind, initial = WORKLOADS[test.workload].object, None if test.workload == "lin-kv" else ...
    (judged,) = consistency(
        str(path), kind=kind, initial=initial, levels=levels, settling=record.settling
    )
    with written(str(page)) as file:
        file.write(html.render([judged]).encode())
    words = ["spanproof", "consistency", str(path), "--object", kind, "--levels", ",".join(levels)]
    words += ["--initial", "nil"] * (initial is None)
    words += ["--settling", str(record.settling)] * (record.settling is not None)
    counts = _counts(record)
    share = sum(each["ok"] for each in counts.values()) / len(record.operations)
    verdict, reason = judged.verdict, sentences.headline(judged)
    if record.failure:
        verdict, reason = Verdict.VIOLATED, record.failure
    elif verdict is not Verdict.VIOLATED and share < availability:
        verdict, reason = (
            Verdict.VIOLATED,
            f"{share:.1%} of the requests succeeded, but {availability:.1%} must",
        )
    elif verdict is Verdict.HOLDS and (never := [f for f in counts if not counts[f]["ok"]]):
        verdict, reason = Verdict.UNKNOWN, f"no {' and no '.join(never)} succeeded"
    return Result(test, record, verdict, reason, judged, shell_line(*words))


def _counts(record: Record) -> dict[str, dict[str, Any]]:
    """By function: how many ended how, and how long the successes took."""
    counts, found = Counter((op.f, op.outcome) for op in record.operations), {}
    for f in sorted({f for f, _outcome in counts}):
        done = (op for op in record.operations if (op.f, op.outcome) == (f, "ok"))
        times = sorted((op.returned or 0) - op.invoke for op in done)
        found[f] = {outcome: counts[f, outcome] for outcome in _OUTCOMES} | {
            f"p{q}_ns": times[len(times) * q // 100] if times else None for q in (50, 99)
        }
    return found


def content(result: Result) -> dict[str, Any]:
    record, judged = result.record, result.judged
    return {
        "schema": SCHEMA,
        "workload": result.test.workload,
        "nodes": result.test.n_nodes,
        "seed": result.test.seed,
        "verdict": result.verdict.value,
        "reason": result.reason,
        "operations": _counts(record),
        "errors": dict(sorted(record.errors.items())),
        "faults": dict(sorted(record.faults.items())),
        "messages_between_servers": record.n_between_servers,
        "levels": {x: json_report.evidence_of(judged, x) for x in judged.asked} if judged else {},
        "store": str(result.test.store),
        "command": result.command,
    }


def text(result: Result) -> str:
    test, record, judged = result.test, result.record, result.judged
    lines = [f"{result.verdict.word} {test.workload}: {printable(result.reason, 400)}"]
    if judged:
        n, faults = len(record.operations), sorted(record.faults.items())
        during = "".join(f", {plural(k, kind)}" for kind, k in faults if k)
        lines.append(
            f"  {plural(n, 'operation')} on {plural(test.n_nodes, 'node')}{during}; "
            f"{record.n_between_servers / n:.1f} messages between servers per operation"
        )
        if record.errors:
            lines.append(
                "  errors: " + ", ".join(f"{k:,} {e}" for e, k in record.errors.most_common(6))
            )
        rows = [
            (
                f,
                *(f"{each[outcome]:,}" for outcome in _OUTCOMES),
                *(duration(each[q]) if each["ok"] else "" for q in ("p50_ns", "p99_ns")),
            )
            for f, each in _counts(record).items()
        ]
        lines += ["", table([("", "ok", "failed", "unknown", "median", "p99"), *rows])]
        if judged.verdict is not Verdict.HOLDS and not record.failure:
            lines.append(consistency_text.render([judged]))
        lines.append(f"run again: {result.command}")
    lines.append(f"{'history and logs' if judged else 'logs'}: {printable(str(test.store))}")
    return "".join(f"{line}\n" for line in lines)
