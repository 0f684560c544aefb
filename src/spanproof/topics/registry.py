"""Every check: what it asks, whether to believe it, what it costs, and where its code stands."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import cache, partial
from importlib import import_module
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

from spanproof.errors import UsageError, suggestion
from spanproof.findings import Code, Judgement, Severity
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary import consensus, operations, parallel, pram, turing
from spanproof.vocabulary.standstill import STANDSTILL

if TYPE_CHECKING:  # listing checks loads neither NumPy nor a judge
    from types import ModuleType

    from spanproof.arrays import Int64
    from spanproof.recording import Recording
    from spanproof.recording.steps import Merge, Steps

T = TypeVar("T")
_BY_PROCESS: Final = "its spans are gathered, by process if need be; unknown if one does not fit"


def _of_traces(recording: Recording) -> bool:
    """Even without spans, so that an empty file is no pass; unless it holds something else."""
    others = (recording.event_files, recording.journal_files, recording.texts)
    return bool(len(recording.spans)) or not (recording.has_metrics or any(others))


def _of_errors(recording: Recording) -> bool:
    return bool(recording.call_attributes.failed.any())


def _of_services(recording: Recording) -> bool:
    """Any spans but those of spanproof's own runtime and machines."""
    return not recording.call_attributes.own.all()


def _of_consensus(recording: Recording) -> bool:
    spans = (
        name for name in consensus.SPANS | consensus.SUMMARIES if name.startswith(("raft", "paxos"))
    )
    if recording.journal_files or recording.mentions(*spans):
        return True
    from spanproof.recording.totals import HAS_OPERATIONS

    judged = {consensus.Kind.PANICKED, consensus.Kind.LEADER_TRUSTED}
    return recording.mentions(consensus.ORDER) and (  # a store may do without consensus
        not HAS_OPERATIONS.of(recording.identity)
        or any(each.families or each.occurring & judged for _path, each in recording.journals)
    )


def _of_memory(recording: Recording) -> bool:
    if not recording.event_files:
        return recording.mentions(names.MEMORY_ACCESS)
    from spanproof.execution import Op

    accessed = ((events.op <= Op.WRITE).any() for _path, events in recording.event_files)
    return recording.mentions(names.MEMORY_ACCESS) or any(accessed)


def _of_waits(recording: Recording) -> bool:
    waits = (
        names.LOCK_ACQUIRE,
        names.LOCK_RELEASE,
        names.CONDITION_WAIT,
        names.TASK_JOIN,
        STANDSTILL,
    )
    return recording.mentions(*waits, names.PROGRAM) or bool(recording.event_files)


def _of_stores(recording: Recording) -> bool:
    own = (operations.FUNCTION, operations.TRANSACTION, operations.RESULT, names.MEMORY_VALUE)
    if not recording.mappings:
        return recording.mentions(*own)
    from spanproof.history.recorded import concerns

    return recording.mentions(*own) or concerns(recording.identity, recording.mappings)


def _mentions(*wanted: str) -> Callable[[Recording], bool]:
    return lambda recording: recording.mentions(*wanted)


def _select_all(recording: Recording) -> Int64:
    return recording.positions * 0


def _select_none(recording: Recording) -> Int64:
    return _select_all(recording) - 1


def _key_by_cluster(recording: Recording) -> Int64:
    keys: Int64 = import_module(f"{CHECKS['consensus'].package}.parts").key_by_cluster(recording)
    return keys


def _judge_whole(name: str, limit: int | None, recording: Recording) -> Judgement:
    judgement: Judgement = CHECKS[name].module.judge(recording, limit=limit)
    return judgement.within(recording.positions) if recording.is_part else judgement


class Check(NamedTuple):
    """A row of the registry.

    home       its folder below `topics`, with `judge.py`, `codes.py` and `pages/`
    parts      how it works on input in parts, for the manual
    select     for a judge without `analyse`: the spans that it is given whole, as `gather` has it
    concerns   whether a recording holds anything for it; if not, it runs only when it is named
    signal     whose records it accuses: "traces", "logs" or "metrics"
    stacks     whether its findings show the stacks that were recorded with their spans
    families   what its codes begin with, if not with its name
    """

    name: str
    home: str
    question: str
    sound: str
    complete: str
    cost: str
    parts: str
    source: str
    concerns: Callable[[Recording], bool] = _of_traces
    signal: str = "traces"
    stacks: bool = True
    families: tuple[str, ...] = ()
    select: Callable[[Recording], Int64] = _select_all

    @property
    def package(self) -> str:
        return f"spanproof.topics.{self.home}"

    @property
    def codes(self) -> dict[str, Code]:
        return import_module(f"{self.package}.codes").CODES

    @property
    def module(self) -> ModuleType:
        """It has `analyse(limit)` if the check works in parts, and else `judge(recording)`."""
        return import_module(f"{self.package}.judge")

    def analyse(self, limit: int | None, n_left_out: int = 0) -> Steps[Judgement]:
        """Its answer, with how many parts of the input were not read. Imports the judge."""
        if hasattr(self.module, "analyse"):
            answer: Judgement = yield from self.module.analyse(limit)
        else:
            judge = partial(_judge_whole, self.name, limit)
            answer = yield from self.gather(judge, partial(Judgement.plus, limit=limit))
        left_out = {"left_out": n_left_out}
        properties = tuple(
            replace(one, covered=one.covered | left_out) for one in answer.properties
        )
        return replace(answer, covered=answer.covered | left_out, properties=properties)

    def gather(self, work: Callable[[Recording], T], merge: Merge[T]) -> Steps[T]:
        """Merge the work on each group of the spans that it is given whole."""
        from spanproof.recording.steps import gather

        return gather(self.select, work, merge)

    def judge(self, recording: Recording, *, limit: int | None = None) -> Judgement:
        """Its answer about a recording in memory."""
        return recording.run(self.analyse(limit, len(recording.left_out)))


CHECKS: Final = {
    check.name: check
    for check in (
        Check(
            name="causality",
            home="causality",
            question="Does every span start after its parent, and are there no cycles?",
            sound="yes: it fails only for a cycle, or for a message recorded as delivered out of "
            "causal order. A span that starts before its parent is a warning, and the skew check "
            "looks for the cause",
            complete="for parents and links of spans that are in the data, and for cycles",
            cost="O(spans log spans + links), plus a transitive closure if links connect traces",
            parts="each part is checked with copies of the spans that it links to; cycles across "
            "parts and traces with vector clocks are gathered",
            source="Lamport 1978, Time, clocks, and the ordering of events",
            stacks=False,
        ),
        Check(
            name="structure",
            home="causality.structure",
            question="Is every trace a tree of spans with unique ids?",
            sound="yes",
            complete="yes",
            cost="O(spans log spans)",
            parts="each part is checked alone; a second pass looks for the ids of missing parents",
            source="OpenTelemetry specification, Traces; opentelemetry-proto, trace.proto",
            stacks=False,
        ),
        Check(
            name="status",
            home="status",
            question="Where did errors begin, and do both ends of a call report the same outcome?",
            sound="yes, for the recorded statuses; its findings are notes, which do not fail the "
            "check",
            complete="for errors whose spans are in the data",
            cost="O(spans + attributes), plus sorting the failed spans",
            parts="errors are tallied in each part; further passes name addresses and follow links",
            source="OpenTelemetry specification, Trace API, Set Status; semantic conventions",
            concerns=_of_errors,
            stacks=False,
        ),
        Check(
            name="skew",
            home="clocks",
            question="Do clock offsets, drift or rounding explain spans in the wrong order?",
            sound="yes, if the parents, links and clock names in the evidence are correct",
            complete="for constant offsets between named clocks; if drift can be neither proved "
            "nor ruled out, the verdict is unknown",
            cost="O(spans + links) and a sort, plus O(d · e) for d clocks and e communicating "
            "pairs",
            parts="each part gives its tightest constraints with their counts, which are decided "
            "together",
            source="Cormen et al., Introduction to Algorithms, 3rd ed., 24.4",
            stacks=False,
        ),
        Check(
            name="race",
            home="threads.race",
            question="Can two threads access one location at the same moment, one of them writing?",
            sound="yes for `schedulable`, `sync_preserving` and `predictable`, which each come "
            "with a schedule. `happens_before` may result from an earlier race, and `lockset` is a "
            "hint",
            complete="for the schedules that each code describes; `lockset` is complete for "
            "locations",
            cost="O(events) if a lock protects each location; otherwise O(events · live threads)",
            parts=_BY_PROCESS,
            source="Flanagan & Freund 2009, FastTrack; Mathur et al. 2018 (schedulable) and 2021 "
            "(sync-preserving)",
            concerns=_of_memory,
        ),
        Check(
            name="deadlock",
            home="threads.deadlock",
            question="Are threads deadlocked, or could they deadlock under another schedule?",
            sound="yes, if every thread that uses the locks was recorded; `lock_order` only shows "
            "a risk",
            complete="for deadlocks at the end of a complete recording. Predictions cover cycles "
            "of at most 8 locks, in schedules that keep the order of each lock's critical sections",
            cost="O(events), plus at most O(events) for each cycle of the lock graph",
            parts=_BY_PROCESS,
            source="Knapp 1987 (knots); Havelund 2000 (Goodlock); Tunç et al. 2023 (SPDOffline)",
            concerns=_of_waits,
        ),
        Check(
            name="lock",
            home="threads.lock",
            question="Do threads spend their time waiting for locks?",
            sound="yes, for the recorded times",
            complete="above the thresholds that each finding code documents, and only if the "
            "recording has times",
            cost="O(events log events)",
            parts=_BY_PROCESS,
            source="Blasgen et al. 1979, The Convoy Phenomenon",
            concerns=_mentions(names.LOCK_ACQUIRE),
        ),
        Check(
            name="channel",
            home="messages.channel",
            question="Did every message arrive once and in order, and can every sender and "
            "receiver continue?",
            sound="yes, if every task that uses the channels was recorded. Messages that may be in "
            "flight and waits that may still end are not reported; `out_of_scope` is a hint",
            complete="for numbered messages and for tasks whose end was recorded; for growth and "
            "starvation, above the documented thresholds",
            cost="O(operations log operations)",
            parts=_BY_PROCESS,
            source="Hoare 1978, Communicating Sequential Processes; Holt 1972 (knots); Sen 1968",
            concerns=_mentions(names.CHANNEL_SEND, names.CHANNEL_RECV),
        ),
        Check(
            name="actor",
            home="messages.actor",
            question="Did supervisors follow their strategies, and was every message handled?",
            sound="yes, for what was recorded: each decision is compared with the rule recorded "
            "with it",
            complete="for decisions recorded with their inputs, and for cycles that were broken; "
            "for growth, starvation and restart storms, above the documented thresholds",
            cost="O(spans log spans)",
            parts=_BY_PROCESS,
            source="Erlang/OTP, supervisor; Agha 1986; Knapp 1987 (wait-for graph); Sen 1968",
            concerns=_mentions(names.ACTOR_HANDLE, names.ACTOR_SUPERVISION, names.ACTOR_ASK),
        ),
        Check(
            name="log",
            home="causality.logs",
            question="Are the timestamps of log records in order, and do they agree with their "
            "spans?",
            sound="yes, for the recorded times; a log record is compared only with spans on the "
            "same clock",
            complete="for records whose span is in the data, and for the order within a batch",
            cost="O(spans + records log records)",
            parts="each batch is checked with copies of the spans that its records name",
            source="opentelemetry-proto, logs.proto; OpenTelemetry specification, Logs Data Model",
            concerns=lambda recording: len(recording.logs) > 0,
            signal="logs",
            stacks=False,
        ),
        Check(
            name="consistency",
            home="stores",
            question="Did stores and shared variables provide their promised consistency level?",
            sound=(
                "yes, for the recorded operations: a level is violated only if no order of "
                "operations explains the answers, whatever the clock offsets. If no level is "
                "promised, no violation is an error"
            ),
            complete="for the promised level, within the search budget",
            cost="O(operations log operations) if written values are unique; otherwise a search",
            parts="the traces with operations are gathered in one process, and all spans if "
            "operations have several clocks or runs; unknown if they do not fit",
            source="Herlihy & Wing 1990 (linearizable); Bouajjani et al. 2017 (causal); Adya 1999 "
            "and Cerone et al. 2015 (isolation)",
            concerns=_of_stores,
        ),
        Check(
            name="parallelism",
            home="speed.scaling",
            question="Are the speed-ups that parallel executions claim correct, and do more "
            "workers help?",
            sound="yes, for the recorded times",
            complete="above the thresholds that each finding code documents",
            cost="O(spans log spans)",
            parts="each trace is checked in its part",
            source="Amdahl 1967; Graham 1969, Bounds on multiprocessing timing anomalies",
            concerns=_mentions(parallel.PARALLEL_EXECUTION),
        ),
        Check(
            name="turing",
            home="machines.turing",
            question="Does each configuration of a Turing machine follow from the one before it?",
            sound="yes: no Turing machine can produce a reported step, whatever its transition "
            "table",
            complete="for steps between recorded configurations, as far as the tape was recorded",
            cost="O(spans log spans + cells recorded)",
            parts="the traces of machines are gathered in one process; unknown if they do not fit",
            source="Turing 1936; Sipser, Introduction to the Theory of Computation, 3rd ed., 3.1",
            concerns=_mentions(turing.STATE),
        ),
        Check(
            name="pram",
            home="machines.pram",
            question="Did the processors of a PRAM access shared memory only as its model allows?",
            sound="yes: each conflict is reported with its step, cell and processors",
            complete="for the steps that were recorded",
            cost="O(accesses)",
            parts="each trace is checked in its part",
            source="Fortune & Wyllie 1978; JáJá 1992, An introduction to parallel algorithms, 1.4",
            concerns=_mentions(pram.MODEL),
        ),
        Check(
            name="metric",
            home="metrics",
            question="Can metric points be added up so that each event counts exactly once?",
            sound="yes, for the recorded points; `silent_reset` can also be caused by a receiver "
            "that does not know when a counter restarted",
            complete="for points that have a start time",
            cost="O(points log points + buckets)",
            parts="a part holds all points of a metric name",
            source="OpenTelemetry, Metrics Data Model: Single-Writer, Temporality, Overlap",
            concerns=lambda recording: recording.metrics.n_points > 0,
            signal="metrics",
        ),
        Check(
            name="consensus",
            home="consensus",
            question="Do the nodes satisfy the properties of Raft, Paxos, broadcast or commit?",
            sound="yes",
            complete="for what was recorded",
            cost="O(events)",
            parts="its spans are gathered, by cluster if need be; unknown if one does not fit",
            select=_key_by_cluster,
            source="Ongaro & Ousterhout 2014 (Raft); Lamport 2001 (Paxos); Cachin et al. 2011",
            concerns=_of_consensus,
            stacks=False,
            families=("raft", "paxos", "broadcast", "commit", "consensus", "detector", "node"),
        ),
        Check(
            name="monitor",
            home="monitors",
            question="Do the log lines of each key follow the monitor's rules?",
            sound="if the log has all lines of each key, in order",
            complete="for the lines that the monitor's pattern matches",
            cost="O(lines)",
            parts="the lines are checked in one process",
            select=_select_none,
            source="Chen & Roşu 2009, Parametric Trace Slicing and Monitoring",
            concerns=lambda recording: recording.how.monitor is not None,
            stacks=False,
        ),
        Check(
            name="propagation",
            home="instrumentation.propagation",
            question="Is each request one trace, and each trace one request?",
            sound="no: it infers from times, paths and message ids. Its findings are warnings, "
            "which do not fail the check",
            complete="for spans with kinds and attributes, above the thresholds",
            cost="O(spans log spans + attributes)",
            parts="tallied in each part; times and ids are compared by process, endpoint and "
            "message",
            source="W3C Trace Context; OpenTelemetry, semantic conventions for HTTP and messaging",
            concerns=_of_services,
            stacks=False,
        ),
        Check(
            name="pattern",
            home="speed.patterns",
            question="Do requests lose time to N+1 calls, retries, abandoned work, gaps or queues?",
            sound="yes, for the recorded times; the data cannot show whether a pattern is intended",
            complete="for spans with kinds and attributes, above the thresholds",
            cost="O(spans log spans + attributes); for queues, O(spans · servers)",
            parts="tallied in each part; times of queues are compared by process and operation",
            source="Sentry, Performance Issues; Beyer et al. 2016, Site Reliability Engineering, "
            "chapter 22",
            concerns=_of_services,
            stacks=False,
        ),
        Check(
            name="convention",
            home="instrumentation.convention",
            question="Are services named, span names free of ids, and remote calls marked as such?",
            sound="yes, for the recorded names and kinds; its findings are notes, which do not "
            "fail the check",
            complete="for ids that are UUIDs, long hex words or numbers",
            cost="O(spans + attributes + bytes of the distinct names)",
            parts="tallied in each part; distinct names are counted by their hashes",
            source="OpenTelemetry, Trace API (span name, SpanKind); resource conventions",
            concerns=_of_services,
            stacks=False,
        ),
    )
}


# Codes keep the order in which they were released, since SARIF numbers its rules by it.
_FIRST: Final = ("causality", "skew", "structure", "race", "deadlock", "lock", "log")
_LATER: Final = ("status.mismatch",)  # added to a check that was released
CODES: dict[str, Code]
"""The finding codes of all checks, each with its severity, title and advice; made at first use."""


@cache
def _codes() -> dict[str, Code]:
    codes = {code: row for name in (*_FIRST, *CHECKS) for code, row in CHECKS[name].codes.items()}
    return dict(sorted(codes.items(), key=lambda item: item[0] in _LATER))


def __getattr__(name: str) -> dict[str, Code]:
    if name != "CODES":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return _codes()


def check_of(code: str) -> Check | None:
    """The check that a code, a property or a check's own name belongs to."""
    first = code.partition(".")[0]
    return CHECKS.get(first) or next((c for c in CHECKS.values() if first in c.families), None)


def about(code: str) -> Code:
    """What a code means, without loading the codes of other checks; a warning if it is unknown."""
    check = check_of(code)
    return (check.codes if check else {}).get(code) or Code(Severity.WARNING, code, "", "")


def chosen(only: str | Iterable[str]) -> tuple[list[str], frozenset[str]]:
    """(checks to run, codes to keep); none where nothing is asked for. Raises UsageError."""
    checks, codes = set(), set()
    names = only.split(",") if isinstance(only, str) else only
    for name in filter(None, map(str.strip, names)):
        if name in CHECKS:
            checks.add(name)
            codes |= set(CHECKS[name].codes)
        elif name in _codes() and (check := check_of(name)):
            checks.add(check.name)
            codes.add(name)
        else:
            raise UsageError(
                f"there is no check or finding code {name!r}",
                suggestion(
                    name.lower().replace("n+1", "n_plus_one"),
                    [*CHECKS, *_codes()],
                    f"checks: {', '.join(CHECKS)}; spanproof explain lists the codes",
                ),
            )
    if only and not checks:
        raise UsageError(f"{only!r} names no check", f"checks: {', '.join(CHECKS)}")
    return [name for name in CHECKS if name in checks], frozenset(codes)
