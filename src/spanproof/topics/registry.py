"""Every built-in check, and `Registry`, which looks up those and a user's own by name or code."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from spanproof.errors import UsageError, suggestion
from spanproof.findings import Code, Severity
from spanproof.rules import concerns
from spanproof.rules.check import Check
from spanproof.topics.requests.codes import ABOUT_INCIDENT, INCIDENT, select_codes
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary import parallel, pram, turing

_BY_PROCESS: Final = "its spans are gathered, by process if need be; unknown if one does not fit"


CHECKS: Final = {
    check.name: check
    for check in (
        Check(
            name="causality",
            package="spanproof.topics.causality",
            question="Does every span start after its parent, and are there no cycles?",
            sound="yes: it fails only for a cycle, or for a message recorded as delivered out of "
            "causal order. A span that starts before its parent is a warning, and the skew check "
            "looks for the cause",
            complete="for parents and links of spans that are in the data, and for cycles",
            cost="O(spans log spans + links), plus a transitive closure if links connect traces",
            parts="each part is checked with copies of the spans that it links to; cycles across "
            "parts and traces with vector clocks are gathered",
            source="Lamport 1978, Time, clocks, and the ordering of events",
            concerns=concerns.has_traces,
            scope="sample",
        ),
        Check(
            name="structure",
            package="spanproof.topics.causality.structure",
            question="Is every trace a tree of spans with unique ids?",
            sound="yes",
            complete="yes",
            cost="O(spans log spans)",
            parts="each part is checked alone; a second pass looks for the ids of missing parents",
            source="OpenTelemetry specification, Traces; opentelemetry-proto, trace.proto",
            concerns=concerns.has_traces,
            scope="sample",
        ),
        Check(
            name="status",
            package="spanproof.topics.requests",
            codes=select_codes("status"),
            question="Where did errors begin, and do both ends of a call report the same outcome?",
            sound="yes, for the recorded statuses; its findings are notes, which do not fail the "
            "check",
            complete="for errors whose spans are in the data",
            cost="O(spans + attributes), plus sorting the failed spans",
            parts="errors are tallied in each part; further passes name addresses and follow links",
            source="OpenTelemetry specification, Trace API, Set Status; semantic conventions",
            concerns=concerns.has_errors,
            scope="sample",
        ),
        Check(
            name="skew",
            package="spanproof.topics.clocks",
            question="Do clock offsets, drift or rounding explain spans in the wrong order?",
            sound="yes, if the parents, links and clock names in the evidence are correct",
            complete="for constant offsets between named clocks; if drift can be neither proved "
            "nor ruled out, the verdict is unknown",
            cost="O(spans + links) and a sort, plus O(d · e) for d clocks and e communicating "
            "pairs",
            parts="each part gives its tightest constraints with their counts, which are decided "
            "together",
            source="Cormen et al., Introduction to Algorithms, 3rd ed., 24.4",
            concerns=concerns.has_traces,
            scope="sample",
        ),
        Check(
            name="race",
            package="spanproof.topics.threads.race",
            question="Can two threads access one location at the same moment, one of them writing?",
            sound="yes for `schedulable`, `sync_preserving` and `predictable`, which each come "
            "with a schedule. `happens_before` may result from an earlier race, `lockset` is a "
            "hint, and `double_checked` is a harmless race",
            complete="for the schedules that each code describes; `lockset` is complete for "
            "locations",
            cost="O(events) if a lock protects each location; otherwise O(events · live threads)",
            parts=_BY_PROCESS,
            source="Flanagan & Freund 2009, FastTrack; Mathur et al. 2018 (schedulable) and 2021 "
            "(sync-preserving)",
            concerns=concerns.has_accesses,
            stacks=True,
            draws_threads=True,
        ),
        Check(
            name="deadlock",
            package="spanproof.topics.threads.deadlock",
            question="Are threads deadlocked, or could they deadlock under another schedule?",
            sound="yes, if every thread that uses the locks was recorded; `lock_order` only shows "
            "a risk",
            complete="for deadlocks at the end of a complete recording. Predictions cover cycles "
            "of at most 8 locks, in schedules that keep the order of each lock's critical sections",
            cost="O(events), plus at most O(events) for each cycle of the lock graph",
            parts=_BY_PROCESS,
            source="Knapp 1987 (knots); Havelund 2000 (Goodlock); Tunç et al. 2023 (SPDOffline)",
            concerns=concerns.has_waits,
            stacks=True,
            draws_threads=True,
        ),
        Check(
            name="lock",
            package="spanproof.topics.threads.lock",
            question="Do threads spend their time waiting for locks?",
            sound="yes, for the recorded times",
            complete="above the thresholds that each finding code documents, and only if the "
            "recording has times",
            cost="O(events log events)",
            parts=_BY_PROCESS,
            source="Blasgen et al. 1979, The Convoy Phenomenon",
            concerns=concerns.mentions(names.LOCK_ACQUIRE),
            stacks=True,
            draws_threads=True,
        ),
        Check(
            name="channel",
            package="spanproof.topics.messages.channel",
            question="Did every message arrive once and in order, and can every sender and "
            "receiver continue?",
            sound="yes, if every task that uses the channels was recorded. Messages that may be in "
            "flight and waits that may still end are not reported; `out_of_scope` is a hint",
            complete="for numbered messages and for tasks whose end was recorded; for growth and "
            "starvation, above the documented thresholds",
            cost="O(operations log operations)",
            parts=_BY_PROCESS,
            source="Hoare 1978, Communicating Sequential Processes; Holt 1972 (knots); Sen 1968",
            concerns=concerns.mentions(names.CHANNEL_SEND, names.CHANNEL_RECV),
            stacks=True,
        ),
        Check(
            name="actor",
            package="spanproof.topics.messages.actor",
            question="Did supervisors follow their strategies, and was every message handled?",
            sound="yes, for what was recorded: each decision is compared with the rule recorded "
            "with it",
            complete="for decisions recorded with their inputs, and for cycles that were broken; "
            "for growth, starvation and restart storms, above the documented thresholds",
            cost="O(spans log spans)",
            parts=_BY_PROCESS,
            source="Erlang/OTP, supervisor; Agha 1986; Knapp 1987 (wait-for graph); Sen 1968",
            concerns=concerns.mentions(
                names.ACTOR_HANDLE, names.ACTOR_SUPERVISION, names.ACTOR_ASK
            ),
            stacks=True,
        ),
        Check(
            name="log",
            package="spanproof.topics.causality.logs",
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
            scope="sample",
        ),
        Check(
            name="consistency",
            package="spanproof.topics.stores",
            question="Did stores and shared variables provide their promised consistency level?",
            sound=(
                "yes, for the recorded operations: a level is violated only if no order of "
                "operations explains the answers, whatever the clock offsets. If no level is "
                "promised, only what no level allows is reported"
            ),
            complete="for the promised level, within the search budget",
            cost="O(operations log operations) if written values are unique; otherwise a search",
            parts="the traces with operations are gathered in one process, and all spans if "
            "operations have several clocks or runs; unknown if they do not fit",
            source="Herlihy & Wing 1990 (linearizable); Bouajjani et al. 2017 (causal); Adya 1999 "
            "and Cerone et al. 2015 (isolation)",
            concerns=concerns.has_stores,
            stacks=True,
        ),
        Check(
            name="parallelism",
            package="spanproof.topics.speed.scaling",
            question="Are the speed-ups that parallel executions claim correct, and do more "
            "workers help?",
            sound="yes, for the recorded times",
            complete="above the thresholds that each finding code documents",
            cost="O(spans log spans)",
            parts="each trace is checked in its part",
            source="Amdahl 1967; Graham 1969, Bounds on multiprocessing timing anomalies",
            concerns=concerns.mentions(parallel.PARALLEL_EXECUTION),
            scope="sample",
            stacks=True,
        ),
        Check(
            name="turing",
            package="spanproof.topics.machines.turing",
            question="Does each configuration of a Turing machine follow from the one before it?",
            sound="yes: no Turing machine can produce a reported step, whatever its transition "
            "table",
            complete="for steps between recorded configurations, as far as the tape was recorded",
            cost="O(spans log spans + cells recorded)",
            parts="the traces of machines are gathered in one process; unknown if they do not fit",
            source="Turing 1936; Sipser, Introduction to the Theory of Computation, 3rd ed., 3.1",
            concerns=concerns.mentions(turing.STATE),
            scope="sample",
            stacks=True,
        ),
        Check(
            name="pram",
            package="spanproof.topics.machines.pram",
            question="Did the processors of a PRAM access shared memory only as its model allows?",
            sound="yes: each conflict is reported with its step, cell and processors",
            complete="for the steps that were recorded",
            cost="O(accesses)",
            parts="each trace is checked in its part",
            source="Fortune & Wyllie 1978; JáJá 1992, An introduction to parallel algorithms, 1.4",
            concerns=concerns.mentions(pram.MODEL),
            scope="sample",
            stacks=True,
        ),
        Check(
            name="metric",
            package="spanproof.topics.metrics",
            question="Can metric points be added up so that each event counts exactly once?",
            sound="yes, for the recorded points; `silent_reset` can also be caused by a receiver "
            "that does not know when a counter restarted",
            complete="for points that have a start time",
            cost="O(points log points + buckets)",
            parts="a part holds all points of a metric name",
            source="OpenTelemetry, Metrics Data Model: Single-Writer, Temporality, Overlap",
            concerns=lambda recording: recording.metrics.n_points > 0,
            signal="metrics",
            scope="sample",
            stacks=True,
        ),
        Check(
            name="consensus",
            package="spanproof.topics.consensus",
            question="Do the nodes satisfy the properties of Raft, Paxos, broadcast or commit?",
            sound="yes",
            complete="for what was recorded",
            cost="O(events)",
            parts="its spans are gathered, by cluster if need be; unknown if one does not fit",
            source="Ongaro & Ousterhout 2014 (Raft); Lamport 2001 (Paxos); Cachin et al. 2011",
            concerns=concerns.has_consensus,
            families=("raft", "paxos", "broadcast", "commit", "consensus", "detector", "node"),
        ),
        Check(
            name="monitor",
            package="spanproof.topics.monitors",
            question="Do the log lines of each key follow the monitor's rules?",
            sound="if the log has all lines of each key, in order",
            complete="for the lines that the monitor's pattern matches",
            cost="O(lines)",
            parts="the lines are checked in one process",
            source="Chen & Roşu 2009, Parametric Trace Slicing and Monitoring",
            concerns=lambda recording: recording.how.monitor is not None,
        ),
        Check(
            name="propagation",
            package="spanproof.topics.requests",
            codes=select_codes("propagation"),
            question="Is each request one trace, and each trace one request?",
            sound="no: it infers from times, paths and message ids. Its findings are warnings "
            "and notes, which do not fail the check",
            complete="for spans with kinds and attributes, above the thresholds",
            cost="O(spans log spans + attributes)",
            parts="tallied in each part; times and ids are compared by process, endpoint and "
            "message",
            source="W3C Trace Context; OpenTelemetry, semantic conventions for HTTP and messaging",
            concerns=concerns.has_services,
            scope="sample",
        ),
        Check(
            name="pattern",
            package="spanproof.topics.requests",
            codes=select_codes("pattern"),
            question="Do requests, queries, messages or agents repeat work or wait needlessly?",
            sound="yes, for the recorded times; the data cannot show whether a pattern is intended",
            complete="for spans with kinds and attributes, above the thresholds",
            cost="O(spans log spans + attributes); for queues, O(spans · servers)",
            parts="tallied in each part; times are compared by process, operation and consumer",
            source="Sentry, Performance Issues; Beyer et al. 2016, Site Reliability Engineering, "
            "chapter 22",
            concerns=concerns.has_services,
            scope="sample",
        ),
        Check(
            name="convention",
            package="spanproof.topics.requests",
            codes=select_codes("convention"),
            question="Do spans have proper names and kinds, no credentials and no doubles?",
            sound="yes, for the recorded names and kinds; credentials and doubles are inferred. "
            "Its findings are notes, which do not fail the check",
            complete="for ids that are UUIDs, long hex words or numbers",
            cost="O(spans + attributes + bytes of the distinct names)",
            parts="tallied in each part; distinct names are counted by their hashes",
            source="OpenTelemetry, Trace API (span name, SpanKind); resource conventions",
            concerns=concerns.has_services,
            scope="sample",
        ),
        Check(
            name="replay",
            package="spanproof.topics.replays",
            question="Can two requests interleave so that they end as neither serial order does?",
            sound="yes: each race has happened twice, on a copy of the data. Its harm is inferred",
            complete="for the pairs that `dev --races` has tried, their data, and one pause before "
            "a write, a lock or a commit",
            cost="O(spans); the replays run under `dev`",
            parts="the records of all parts are gathered",
            source="Papadimitriou 1979 (serializability); Musuvathi & Qadeer 2007 (preemptions)",
            concerns=concerns.mentions("spanproof.replay.record"),
            scope="sample",
        ),
    )
}


CODES: dict[str, Code]
"""The finding codes of all checks, each with its severity, title and advice; loaded at use."""


def __getattr__(name: str) -> dict[str, Code]:
    if name != "CODES":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return BUILT_IN.list_codes()


class Registry:
    """The built-in checks, followed by a user's `own`. It is never changed, and can be pickled."""

    def __init__(self, own: tuple[Check, ...] = ()) -> None:
        self.own, self.checks = own, CHECKS | {check.name: check for check in own}

    def __reduce__(self) -> tuple[type[Registry], tuple[tuple[Check, ...]]]:
        return Registry, (self.own,)

    def list_codes(self) -> dict[str, Code]:
        return {code: row for check in self.checks.values() for code, row in check.codes.items()}

    def check_of(self, code: str) -> Check | None:
        """The check that a code, a property or a check's own name belongs to."""
        first, checks = code.partition(".")[0], self.checks
        return checks.get(first) or next((c for c in checks.values() if first in c.families), None)

    def is_own(self, code: str) -> bool:
        return self.check_of(code) in self.own

    def about(self, code: str) -> Code:
        """What a code means, without loading other checks' codes; a warning if it is unknown."""
        if code == INCIDENT:
            return ABOUT_INCIDENT
        check = self.check_of(code)
        return (check.codes.get(code) if check else None) or Code(Severity.WARNING, code)

    def choose(self, only: str | Iterable[str]) -> tuple[list[str], frozenset[str]]:
        """(checks to run, codes to keep); none where nothing is asked for. Raises UsageError."""
        checks, codes, listed = set(), set(), f"checks: {', '.join(self.checks)}"
        names = only.split(",") if isinstance(only, str) else only
        for name in filter(None, map(str.strip, names)):
            check = self.check_of(name)
            if check is None or not (name == check.name or name in check.codes):
                raise UsageError(
                    f"there is no check or finding code {name!r}",
                    suggestion(
                        name.lower().replace("n+1", "n_plus_one"),
                        [*self.checks, *self.list_codes()],
                        f"{listed}; spanproof explain lists the codes, and --check adds your own",
                    ),
                )
            checks.add(check.name)
            codes |= set(check.codes) if name == check.name else {name}
        if only and not checks:
            raise UsageError(f"{only!r} names no check", listed)
        return [name for name in self.checks if name in checks], frozenset(codes)


BUILT_IN: Final = Registry()


def add_checks(given: Check | str | Iterable[Check | str]) -> Registry:
    """With a user's checks, which are loaded where they are given by name. Raises UsageError."""
    if isinstance(given, tuple | list) and not given:
        return BUILT_IN
    from spanproof.rules.declaring import declare_checks

    taken = {name for check in CHECKS.values() for name in (check.name, *check.families)}
    return Registry(declare_checks(given, taken))
