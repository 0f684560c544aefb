"""`Recording`: what somebody wrote down of a run, opened once and asked by everything.

Decides what belongs to one run: all that its source holds, in files or in memory, be it the whole
or one window of a stream. Refuses to know what is right: judges do.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from enum import Enum, auto
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeVar, Unpack

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.funnels import Funnels
from spanproof.errors import ExtractError, TraceError, UsageError
from spanproof.formats.how import AS_USUAL, How, Options
from spanproof.formats.reading import Reading, Unsettled
from spanproof.order import Order, build
from spanproof.order.resolution import resolution_ns
from spanproof.order.vouched import NOTHING, Vouched
from spanproof.recording.assumptions import NOTHING_KNOWN, Threads, assumed
from spanproof.recording.contents import Circles, Contents, Document, Held, InColumns, readings_of
from spanproof.recording.files import plainly_paths
from spanproof.recording.inputs import Input
from spanproof.recording.rules import Touched
from spanproof.recording.settings import settings
from spanproof.recording.steps import Answers, Step, Steps, answer_whole, execute
from spanproof.table import Table
from spanproof.table.identity import Identity, identify
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.table.mixed import Mixed
from spanproof.vocabulary.attributes import SEQ
from spanproof.vocabulary.thresholds import DEFAULT_THRESHOLDS, Thresholds
from spanproof.vocabulary.windows import Edges

if TYPE_CHECKING:
    from spanproof.calls.labels import Labels
    from spanproof.calls.requests import Requests
    from spanproof.execution import Execution
    from spanproof.execution.records import Records
    from spanproof.formats.journals.lines import Lines
    from spanproof.formats.reading import Reading
    from spanproof.history.recorded import Mapping, Recorded
    from spanproof.journal import Journal
    from spanproof.order.runs import Runs
    from spanproof.recording.spans import Span, SpanColumns

T = TypeVar("T")
_NAMES: Final = (
    ("spans", "name"),
    ("events", "name"),
    ("span_attributes", "key"),
    ("event_attributes", "key"),
)


class Extent(Enum):
    """Which spans of the input a recording was given (`extracts.py`)."""

    ALL = auto()  # or whole traces, of which nothing more is asked
    EXTRACT = auto()  # those that a check selected, and those that delimit each process
    PROCESSES = auto()  # the operations of some processes


class Recording:
    """The data of one run, read once and shared by several analyses.

    `source` is one of the following:

    - files, directories, globs, URLs and backends (see `remote`);
    - the bytes of a file, or its parsed JSON;
    - finished spans of the OpenTelemetry SDK, or an `InMemorySpanExporter`;
    - a table of any signal, or a `Mixed`, such as one window of a stream;
    - an `Order`, which is used unchanged.

    `config` is the TOML file that maps names and describes histories, or False to use none. The
    default is `spanproof.toml` in the working directory, or else `[tool.spanproof]` in the nearest
    `pyproject.toml`. `trace` is a prefix of a trace id, and restricts the recording to the spans
    and log records of that trace.

    Each property is computed on first access, and may raise TraceError at that point.

    `check`, `skew`, `draw` and the other analyses accept a recording in place of paths. `convert`
    and `read` do not, because they work on unrepaired data. Pass files of histories directly to
    `consistency`.
    """

    def __init__(
        self,
        source: Held,
        *,
        config: str | Literal[False] | None = None,
        trace: str = "",
        **options: Unpack[Options],
    ) -> None:
        if not (isinstance(source, InColumns | Document) or plainly_paths(source)):
            from spanproof.recording.documents import paths_or_document

            source = paths_or_document(source)
        self.source, self.config = source, config
        self.how: How = How(**options)
        given = source if isinstance(source, Order) else None
        self.vouched, self.threads = given.vouched if given else NOTHING, NOTHING_KNOWN
        self.thresholds = DEFAULT_THRESHOLDS
        self.funnels: Funnels | None = None  # internal: those of the whole, for a part
        self.trace, self.extent = trace, Extent.ALL
        if self.how.where and given:
            raise UsageError("an Order cannot be filtered", "pass its table instead")
        if trace and given:
            raise UsageError("an Order cannot be restricted to one trace", "pass its table instead")
        read = partial(readings_of, source, config, self.how, trace)
        self._contents = Contents(read, given.identity if given else None)

    @staticmethod
    def of(
        source: Source, config: str | Literal[False] | None = None, /, **options: Unpack[Options]
    ) -> Recording:
        """Internal: the recording that a question is given, or that of its source."""
        if not isinstance(source, Recording):
            How(**options)  # `config=` is an argument of a recording, and no option of a question
            return Recording(source, config=config, **options)
        if config or How(**options) != AS_USUAL:
            raise UsageError("the recording is open already", "give options to Recording(…)")
        return source

    def assuming(self, vouched: Vouched = NOTHING, threads: Threads = NOTHING_KNOWN) -> Recording:
        """Internal: the same contents, with what else a caller knows beyond the data."""
        vouched = self.vouched if vouched == NOTHING else vouched
        threads = self.threads if threads == NOTHING_KNOWN else threads
        if threads.complete and self.how.missing:
            raise UsageError(
                "a window is not a complete recording", "remove --missing or --recording complete"
            )
        same = (vouched, threads) == (self.vouched, self.threads)
        return self if same else self._with(self._contents, vouched, threads)

    def with_thresholds(self, thresholds: Thresholds) -> Recording:
        """Internal: the same contents, for checks of requests that use other thresholds."""
        if thresholds == self.thresholds:
            return self
        other = self._with(self._contents, self.vouched, self.threads)
        other.thresholds = thresholds
        return other

    def with_spans(self, spans: Table) -> Recording:
        """Internal: a whole recording of these spans alone, which are normalised already."""
        return self.with_identity(identify(replace(spans, part=None)))

    def with_identity(self, identity: Identity) -> Recording:
        """Internal: the same, where the caller has numbered the traces."""
        contents = Contents(list, identity)
        return Context(self.how, self.vouched, self.threads, self.thresholds, []).open(contents)

    def _with(self, contents: Contents, vouched: Vouched, threads: Threads) -> Recording:
        other = Recording(self.source, config=self.config, trace=self.trace)
        other.how, other._contents = self.how, contents
        other.vouched, other.threads, other.thresholds = vouched, threads, self.thresholds
        other.funnels = self.funnels
        if "mappings" in vars(self):
            other.mappings = self.mappings
        return other

    # -- the recording as a window of a longer run

    @property
    def has_past(self) -> bool:
        """Whether spans before it may be missing: `missing` says so, or some were left out."""
        return self.edges.has_past

    @property
    def has_future(self) -> bool:
        """Whether spans after it may be missing: `missing` says so, or a server is receiving."""
        return self.edges.has_future

    @property
    def edges(self) -> Edges:
        """Internal: both of those."""
        has_past, has_future = Edges.of(self.how.missing)
        for store in self.unsettled:
            has_past |= store.has_past
            has_future |= store.has_future
            has_future |= bool(store.arriving.size) and not self.threads.complete
        return Edges(has_past, has_future)

    @property
    def unsettled(self) -> list[Unsettled]:
        """Internal: what the stores, backends and selections among the inputs may lack."""
        return [read.unsettled for read in self._contents.readings if read.unsettled]

    def find_cut(self, rows: Integers) -> Mask:
        """Internal: for these spans, whether a server may have evicted others of their trace."""
        if not (cut := [store.cut for store in self.unsettled]):
            return np.zeros(rows.size, np.bool_)
        from spanproof.table.hashes import id_words

        return np.isin(id_words(self.spans, "spans", "trace_id")[rows, 1], np.concatenate(cut))

    @property
    def is_window(self) -> bool:
        """Internal: either of those."""
        return any(self.edges)

    # -- the recording as a part of a larger input

    def run(self, analysis: Steps[T], n_threads: int = 1) -> T:
        """Internal: execute an analysis with this recording as the only part."""
        if n_threads == 1:
            return execute(analysis, self._answer)
        from spanproof.recording.threads import ThreadedAnswers

        return execute(analysis, ThreadedAnswers(self._answer, n_threads).answer)

    def _answer(self, steps: list[Step]) -> Answers:
        answers = answer_whole(self, steps)
        if any(isinstance(answer, MemoryError) for answer in answers.values()):
            self._contents.ran_out_of_memory = True
        return answers

    @property
    def ran_out_of_memory(self) -> bool:
        """Internal: whether a step of some analysis raised MemoryError."""
        return self._contents.ran_out_of_memory

    def read_by(self, read: Callable[[], list[Reading]]) -> Recording:
        """Internal: the same, with its inputs from this function."""
        contents = Contents(partial(readings_of, Mixed(), self.config, self.how, self.trace, read))
        return self._with(contents, self.vouched, self.threads)

    @property
    def is_part(self) -> bool:
        """Internal: whether it holds only some traces of the input."""
        return self.spans.part is not None

    def expect_all_spans(self) -> None:
        """Internal: raise ExtractError if it holds only the spans that one check selected."""
        if self.extent is not Extent.ALL:
            raise ExtractError

    @property
    def part_number(self) -> int:
        """Internal: the key with which rows are sent to this part."""
        return self._contents.part_number

    @cached_property
    def positions(self) -> Int64:
        """Internal: by row of `spans`, its position in the input. For a whole, the rows."""
        return self.spans.positions

    def find_rows(self, positions: Int64) -> Int64:
        """Internal: the rows of `spans` at these positions, or −1 for those of other parts."""
        own = self.positions
        rows = np.searchsorted(own, positions)
        return np.where(np.append(own, -1)[rows] == positions, rows, -1)

    @property
    def linked(self) -> Recording:
        """Internal: the same, followed by the spans of other parts that links or logs here name.

        Those copies have neither parents nor links, and their positions do not ascend.
        """
        return self._linked or self

    @cached_property
    def _linked(self) -> Recording | None:
        contents = self._contents.with_targets()
        same = contents is self._contents
        return None if same else self._with(contents, self.vouched, self.threads)

    @property
    def context(self) -> Context:
        """Internal: all but its contents."""
        assumed = self.vouched, self.threads, self.thresholds
        return Context(self.how, *assumed, self.mappings, self.funnels)

    @property
    def circles(self) -> Circles:
        """Internal: the cycles of causes that were searched for across the parts."""
        return self._contents.circles

    # -- what was read

    @property
    def inputs(self) -> tuple[Input, ...]:
        """A description of each input file as it was read, or of the table in memory."""
        return self._contents.inputs

    @property
    def readings(self) -> list[Reading]:
        """Internal: the inputs as they were read. Their spans may be dropped once repaired."""
        return self._contents.readings

    @property
    def formats(self) -> set[str]:
        """Internal: those of the inputs."""
        return {read.format for read in self._contents.readings}

    @property
    def left_out(self) -> tuple[TraceError, ...]:
        """The errors that `keep_going` skipped, and the gaps that an input declares or reveals."""
        return tuple(error for read in self._contents.readings for error in read.left_out)

    @property
    def metrics(self) -> Metrics:
        """The metrics of all inputs."""
        return self._contents.metrics

    @property
    def logs(self) -> Logs:
        """The log records of all inputs."""
        return self._contents.logs

    @property
    def has_metrics(self) -> bool:
        """Internal: whether any input has metric points, be they in this part or in another."""
        return any(read.signals["data_points"] for read in self._contents.readings)

    # -- spans and their order

    @property
    def spans(self) -> Table:
        """The spans of all inputs, after normalisation. Findings refer to rows of this table."""
        return self.identity.table

    def iter_spans(self) -> Iterator[Span]:
        """Iterate over the rows of `spans` as Python objects, in the order of the input."""
        return self._span_columns.iter_spans()

    def iter_traces(self) -> Iterator[list[Span]]:
        """Iterate over the traces, each as a list of its spans in the order of the input."""
        return self._span_columns.iter_traces()

    @cached_property
    def _span_columns(self) -> SpanColumns:
        from spanproof.recording.spans import SpanColumns

        return SpanColumns(self.identity)

    @property
    def identity(self) -> Identity:
        """The trace, resource and parent of each row of `spans`."""
        return self._contents.repaired.identity

    @property
    def repairs(self) -> dict[str, int]:
        """The number of spans that each normalisation rule affected."""
        return {rule: each.count for rule, each in self.touched.items()}

    @property
    def touched(self) -> dict[str, Touched]:
        """Internal: and which ones."""
        return self._contents.repaired.touched

    @cached_property
    def order(self) -> Order:
        """The happens-before order of `spans`."""
        if isinstance(given := self.source, Order):
            return given if given.vouched == self.vouched else replace(given, vouched=self.vouched)
        self.how.announce(f"ordering {len(self.spans):,} spans")
        return build(self.identity, temporal=self._contents.has_real_time, vouched=self.vouched)

    @cached_property
    def resolution_ns(self) -> Int64:
        """The resolution of the timestamps in each row of `spans`, in nanoseconds."""
        return resolution_ns(self.identity)

    @cached_property
    def call_attributes(self) -> CallAttributes:
        """Internal: by row of `spans`, what its attributes say of a remote call."""
        return CallAttributes(self.spans, self.identity, self.funnels)

    @cached_property
    def labels(self) -> Labels:
        """Internal: what each span does, in words that equal calls share."""
        from spanproof.recording.labelling import analyse_labels

        return self.run(analyse_labels())(self)

    @cached_property
    def requests(self) -> Requests:
        """Internal: the spans as requests of processes."""
        from spanproof.calls.requests import Requests

        return Requests(self.identity, self.call_attributes)

    def input_of(self, row: int) -> str:
        """Return the path of the input that this row of `spans` came from."""
        return self._contents.input_of(row)

    def mentions(self, *names: str) -> bool:
        """Return whether any span, event, or attribute of either has one of these names."""
        return not self._mentioned.isdisjoint(names)

    @cached_property
    def _mentioned(self) -> set[str]:
        return {name for column in _NAMES for name in self.spans.codes(*column)[1].to_pylist()}

    # -- what threads and nodes did, and what stores answered

    @property
    def event_files(self) -> list[tuple[str, Execution]]:
        """Internal: executions that were read as such (STD), and have neither spans nor times."""
        readings = self._contents.readings
        return [(read.path, read.execution) for read in readings if read.execution is not None]

    @property
    def in_spans(self) -> Recording:
        """Internal: the same run with those as spans too, for questions that know nothing else."""
        return self._in_spans if self.event_files or self.journal_files else self

    @cached_property
    def _in_spans(self) -> Recording:
        readings = [read.in_spans() for read in self._contents.readings]
        return self._with(Contents(readings.copy), self.vouched, self.threads)

    @cached_property
    def operations(self) -> Records:
        """Internal: the spans and events of threads, locks, channels and actors, as columns."""
        from spanproof.execution.records import Records

        return Records(self.identity, is_window=self.is_window)

    @property
    def has_several_runs(self) -> bool:
        """Internal: mostly without loading what finds them."""
        from spanproof.table.instances import identify_instances

        instances = identify_instances(self.spans)[1]
        alike = len({each.slot for each in instances}) < len(instances)
        simulated = any(each.simulation for each in instances)
        return (alike or simulated or self.mentions(SEQ)) and self.runs.n > 1

    @cached_property
    def runs(self) -> Runs:
        """Internal: which run of the system each span belongs to."""
        from spanproof.order.runs import Runs, find_runs, has_successive_lives

        if self.extent is Extent.EXTRACT and not has_successive_lives(
            self.identity, self.operations
        ):
            return Runs(np.zeros(len(self.spans), np.int32), 1)
        self.expect_all_spans()
        return find_runs(self.identity, self.operations)

    @cached_property
    def executions(self) -> tuple[tuple[str, Execution], ...]:
        """The operations of threads, as `(path, execution)` pairs.

        There is one pair for each event file. The execution derived from spans has the path "".
        """
        found = self.event_files
        if len(self.spans) or not found:
            from spanproof.execution.recorded import execution_of

            found.insert(0, ("", execution_of(self.identity, self.operations)))
        return tuple((path, assumed(execution, self.threads)) for path, execution in found)

    @property
    def journal_files(self) -> dict[str, tuple[Journal, ...]]:
        """Internal: logs of consensus protocols that were read as such, by path."""
        readings = self._contents.readings
        return {read.path: read.journals for read in readings if read.journals}

    @cached_property
    def journals(self) -> tuple[tuple[str, Journal], ...]:
        """The consensus events of each cluster, as `(path, journal)` pairs.

        The path is the input in which the journal begins, or "" if it joins several logs. The
        lines of servers' logs are sorted by member, cluster and run. Any other log file counts as a
        separate run, unless every file is the log of a single, different node.
        """
        from spanproof.formats.journals import server_events
        from spanproof.journal.clusters import clusters_of
        from spanproof.journal.recorded import journals_of

        servers = [read.server_log for read in self._contents.readings if read.server_log]
        together = {log.path: log for log in servers} if len(servers) > 1 else {}
        others = {path: own for path, own in self.journal_files.items() if path not in together}
        logs = clusters_of(others)
        logs += server_events.journals_of(list(together.values())) if together else []
        recorded = journals_of(self.spans) if len(self.spans) else []
        return (*((self.input_of(one.place[0]), one) for one in recorded), *logs)

    @property
    def texts(self) -> list[tuple[str, Lines]]:
        """Internal: the files that were read as plain lines, for a monitor."""
        return [(read.path, read.lines) for read in self._contents.readings if read.lines]

    @cached_property
    def mappings(self) -> list[Mapping]:
        """Internal: which spans are operations on stores, as far as the settings file says it."""
        if self.config is False or not (
            self.config or settings().tables.keys() & {"map", "history"}
        ):
            return []
        from spanproof.recording.history_mappings import read_mappings

        return read_mappings(self.config)

    @cached_property
    def histories(self) -> tuple[Recorded, ...]:
        """The histories of operations on stores and shared variables, with their results.

        Raises TraceError if spans name an unknown type of object.
        """
        from spanproof.history.recorded import histories
        from spanproof.history.recorded.accesses import accesses

        identity, edges = self.identity, self.edges
        found = histories(identity, self.mappings, coarse_ns=self.resolution_ns, edges=edges)
        shared = accesses(identity, self.operations)
        return tuple(found) if shared is None else (*found, shared)


class Context(NamedTuple):
    """How a recording is read, and what is assumed of it."""

    how: How
    vouched: Vouched
    threads: Threads
    thresholds: Thresholds
    mappings: list[Mapping]
    funnels: Funnels | None = None

    def for_workers(self) -> Context:
        """Without the caller's functions, which other processes cannot call."""
        monitor = self.how.monitor and "a monitor"
        return self._replace(how=replace(self.how, progress=None, warn=None, monitor=monitor))

    def open(self, contents: Contents) -> Recording:
        """A recording of these contents. No settings file is read for it."""
        recording = Recording(Mixed(), config=False)
        recording.how, recording.vouched, recording.threads = self.how, self.vouched, self.threads
        recording.thresholds, recording.mappings = self.thresholds, self.mappings
        recording.funnels = self.funnels
        recording._contents = contents  # noqa: SLF001 - it is being made
        return recording


Source = Held | Recording
"""What a question may be asked of."""
