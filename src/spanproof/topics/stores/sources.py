"""Files → histories: of the formats that testers write, or traces of instrumented clients.

Decides which of the two a file is, and says how spans became operations.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, Unpack

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import NotATraceError, UsageError
from spanproof.findings.durations import plural
from spanproof.formats.histories import read_histories
from spanproof.formats.histories.jepsen_store import runs_in
from spanproof.formats.how import How
from spanproof.formats.source import pipes_kept
from spanproof.history import NEVER, History, Transactions
from spanproof.history.operations import Assumed
from spanproof.history.recorded import Mapping, Recorded, histories
from spanproof.history.recorded.sessions import overlaps
from spanproof.history.windows import mark_as_window
from spanproof.order.names import Names
from spanproof.recording import Options, Recording, Source
from spanproof.recording.files import Paths, expand, is_backend, plainly_paths
from spanproof.recording.history_mappings import read_mappings
from spanproof.table.identity import Identity
from spanproof.topics.stores.assumptions import with_nil_unknown, without_failed_cas
from spanproof.topics.stores.decision import Answer, Budget
from spanproof.topics.stores.levels import levels_of
from spanproof.topics.stores.real_time import aligned
from spanproof.topics.stores.recorded import Timing, decide_read, decide_recorded
from spanproof.topics.stores.runs import split_by_run
from spanproof.vocabulary.concurrency import MESSAGING_DESTINATION

Decide = Callable[[Collection[str], Budget | None], dict[str, Answer]]
_HINT = (
    "name the spans that are operations with --mapping FILE; see docs/reference/configuration.md"
)
_NO_QUEUE = (
    "messaging spans are not checked as a queue by default: with consumer groups, partitions, "
    "redelivery or batches, a correct system can deliver messages twice or out of order"
)
_QUEUE_HINT = """if each message must arrive once and in order, pass this as --mapping FILE:
    [history.messages]
    object = "queue"
    select = { "messaging.destination.name" = "*" }
    key = "attr:messaging.destination.name"
    arg = "attr:messaging.message.id"
    ret = "attr:messaging.message.id"
    [history.messages.f]
    from = ["attr:messaging.operation.type", "attr:messaging.operation"]
    map = { send = "enq", publish = "enq", receive = "deq", create = "", settle = "" }
    strict = "object\""""


class Found(NamedTuple):
    """A history, where it came from, and who answers for its levels.

    id        what the file calls it; None where it holds one without a name
    history   of a trace of several clocks, with the times that one would most likely have shown
    overlaps  pairs of operations that a session of a file did at once
    recorded  how spans became operations; None for a file of histories
    name      what a span is called, by its row
    """

    path: str
    id: str | None
    history: History | Transactions
    decide: Decide
    overlaps: Int64 | None = None
    recorded: Recorded | None = None
    name: Names | None = None

    @property
    def notes(self) -> tuple[str, ...]:
        """How spans became operations, or what is wrong with those of a file, a sentence each."""
        if self.recorded is None:
            notes, lacking = self.history.remarks
            return (*notes, *lacking, *_at_once(self.overlaps))
        moved = ("times are corrected for the estimated clock offsets",)
        return (*told(self.recorded), *moved * (self.history is not self.recorded.history))


def histories_in(
    source: Source | History | Transactions,
    *,
    kind: str | None = None,
    initial: Any = ...,
    mapping: str | None = None,
    config: str | None = None,
    complete: bool | None = None,
    settling: int | None = None,
    nil: str | None = None,
    skip: Collection[str] = (),
    ignore_failed_cas: bool = False,
    fresh_start: bool | None = None,
    levels: Collection[str] = (),
    **options: Unpack[Options],
) -> Iterator[Found]:
    """Every history of the files, or of a trace in memory; or the one that is given.

    `kind`, `initial`, `complete` and `settling` say what a file does not, or win over what it says
    (`History` has their meanings; `consistency` those of the others). `mapping`
    is a file with `[history.NAME]`: then the others are
    traces. All traces are read as one; `keep_going`: of broken ones the readable rest, and then no
    level is said to hold. Raises TraceError for what cannot be read, UsageError for a bad mapping,
    and for a trace without operations.
    """
    how = source.how if isinstance(source, Recording) else How(**options)
    if complete and how.missing:
        raise UsageError("a window is not a complete history", "remove missing or complete")
    known = _Known(complete, settling, nil, ignore_failed_cas, is_window=bool(how.missing))
    runs = _Runs(fresh_start, levels)
    if isinstance(source, History | Transactions):
        _refuse_filter("a history", how)
        yield _found("history", None, known.of(source))
        return
    mappings = [_changed(each, kind, initial) for each in _read_named(mapping, config)]
    given: Source = list(source) if isinstance(source, Iterator | AbstractSet) else source
    if not plainly_paths(given):
        recording, mappings = _open_held(given, mappings, mapping or config, options)
        path = ", ".join(read.path for read in recording.inputs)
        yield from _recorded(path, recording, mappings, initial, known, runs)
        return
    traces: dict[str, NotATraceError | None] = {}
    max_bytes = options.get("max_bytes")
    with pipes_kept():  # what is no history is read once more, as a trace
        for name in _named(given, stores=not mappings):
            traces[name] = None
            if not mappings and not is_backend(name):
                try:
                    found = read_histories(
                        name, kind=kind, initial=initial, skip=skip, max_bytes=max_bytes
                    )
                except NotATraceError as error:
                    traces[name] = error
                    continue
                del traces[name]
                _refuse_filter(name, how)
                yield from (_found(name, id_, known.of(history)) for id_, history in found)
        read = _trace(traces, mapping or config, options) if traces else None
    if read:
        yield from _recorded(
            ", ".join(traces), read, mappings or read_mappings(config), initial, known, runs
        )


def _read_named(mapping: str | None, config: str | None) -> list[Mapping]:
    """The histories that the file `mapping` describes."""
    mappings = read_mappings(mapping) if mapping else []
    if config:
        read_mappings(config)  # a mistake in it is reported even if no input is a trace
    if mapping and not mappings:
        raise UsageError(f"{mapping} describes no history", "add a table [history.NAME]")
    return mappings


def _open_held(
    source: Source, mappings: list[Mapping], names: str | None, options: Options
) -> tuple[Recording, list[Mapping]]:
    """Spans in memory, and the histories in them. A recording brings its own settings."""
    if isinstance(source, Recording):
        return Recording.of(source, **options).in_spans, mappings or source.mappings
    return Recording.of(source, names, **options).in_spans, mappings or read_mappings(names)


def _refuse_filter(name: str, how: How) -> None:
    if how.where:
        from spanproof.sources.selecting import refuse_input

        raise refuse_input(name)


def _named(source: Paths, *, stores: bool) -> Iterator[str]:
    """The files; with `stores`, one for each run of Jepsen's, however many links lead to it.

    Another directory stays whole, since Cobra writes one for each history.
    """
    seen: set[Path] = set()
    for path in [source] if isinstance(source, str | os.PathLike) else source:
        if not os.fspath(path) or not Path(path).is_dir():
            yield from expand(path)
            continue
        runs = runs_in(Path(path)) if stores else []
        yield from (
            (str(run) for run in runs if run.resolve() not in seen) if runs else [os.fspath(path)]
        )
        seen.update(run.resolve() for run in runs)


def _trace(
    files: dict[str, NotATraceError | None], names: str | None, options: Options
) -> Recording:
    """The files as one trace, read now: an exporter may have begun a new
    file at any time. Where one is no trace either, what was said of it as a history is told."""
    try:
        return Recording.of(list(files), names, **options).in_spans
    except NotATraceError as error:
        raise files.get(error.path) or error from None


class _Known(NamedTuple):
    """What the caller knows of every history; None where it says so itself."""

    complete: bool | None
    settling: int | None
    nil: str | None
    ignore_failed_cas: bool
    is_window: bool

    def of(self, history: Any) -> Any:
        """The history with it."""
        if self.nil == "unknown":
            history = with_nil_unknown(history)
        if self.ignore_failed_cas and isinstance(history, History):
            history = without_failed_cas(history)
        changes: dict[str, Any] = {}
        if self.is_window:
            history = mark_as_window(history)
        if self.complete is not None:
            changes["complete"] = self.complete
            changes["assumed"] = history.assumed - {Assumed.NO_REPEATS, Assumed.NO_GAPS}
        if self.settling is not None and isinstance(history, History):
            changes["settling"] = self.settling
        return replace(history, **changes)


class _Runs(NamedTuple):
    """What decides whether several runs are one history."""

    fresh_start: bool | None
    levels: Collection[str]

    def decide(self, recorded: Recorded, timing: Timing, budget: Budget) -> dict[str, Answer]:
        levels = self.levels or list(levels_of(recorded.history.object))[:1]
        return decide_recorded(recorded, timing, levels, budget)


def _found(path: str, id_: str | None, history: History | Transactions) -> Found:
    if isinstance(history, Transactions):
        session, begin, end = history.session, history.begin, history.commit
    else:
        session, begin, end = history.process, history.invoke, history.returned
    pairs = np.zeros((0, 2), np.int64)
    # The removals of a drain share an interval, and so do the sends and polls of a transaction.
    if begin.size and Assumed.DRAIN not in history.assumed and history.object != "log":
        # Who never had an answer may have gone on without it.
        end = np.where(end == NEVER, begin, end)
        pairs = overlaps(session, begin, end, np.ones_like(begin))
    return Found(path, id_, history, partial(decide_read, history, pairs), pairs)


def _changed(mapping: Mapping, kind: str | None, initial: Any) -> Mapping:
    return replace(
        mapping,
        object=kind or mapping.object,
        assumed=frozenset() if kind else mapping.assumed,
        initial=mapping.initial if initial is ... else initial,
    )


def _recorded(
    path: str,
    recording: Recording,
    mappings: list[Mapping],
    initial: Any,
    known: _Known,
    runs: _Runs,
) -> Iterator[Found]:
    """The histories of a trace."""
    n_unread = len(recording.left_out)
    unread = (f"{plural(n_unread, 'part')} of the traces could not be read",) * bool(n_unread)
    names, edges = Names(recording.spans), recording.edges

    def read(identity: Identity, coarse_ns: Int64) -> list[Recorded]:
        found = histories(identity, mappings, initial=initial, coarse_ns=coarse_ns, edges=edges)
        return [replace(each, history=known.of(each.history)) for each in found]

    if not (found := read(recording.identity, recording.resolution_ns)):
        if recording.mentions(MESSAGING_DESTINATION):
            raise UsageError(f"{path}: {_NO_QUEUE}", _QUEUE_HINT)
        raise UsageError(f"{path}: no span describes a store operation", _HINT)
    fresh_start = recording.vouched.fresh_start if runs.fresh_start is None else runs.fresh_start
    for recorded, timing in split_by_run(
        recording, found, read, runs.decide, fresh_start=fresh_start
    ):
        history = recorded.history
        if unread:
            history = replace(history, complete=False)
        nothing = ("no span is an operation",) * (not len(history))
        lacking = (*(recorded.lacking or nothing), *unread)
        recorded = replace(recorded, history=history, lacking=lacking)  # noqa: PLW2901
        yield Found(
            path,
            recorded.title,
            aligned(history, timing.clocks(recorded)),
            partial(decide_recorded, recorded, timing),
            recorded=recorded,
            name=names,
        )


def told(recorded: Recorded) -> Iterator[str]:
    """How the spans became this history, a sentence each."""
    of = "transaction" if isinstance(recorded.history, Transactions) else "operation"
    yield f"{plural(recorded.spans, 'span')} became {plural(len(recorded.history), of)}"
    for rule, of_rule in recorded.left_out.items():
        yield of_rule.describe(rule)
    for note, n in recorded.notes.items():
        yield f"{note} ({n:,})"
    yield from recorded.lacking
    yield from _at_once(recorded.overlaps)


def _at_once(pairs: Int64 | None) -> Iterator[str]:
    if pairs is not None and len(pairs):
        times = "once" if len(pairs) == 1 else f"{len(pairs):,} times"
        yield f"operations of one session overlap {times}, so session order is not checked"
