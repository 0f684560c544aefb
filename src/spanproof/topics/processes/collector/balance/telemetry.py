"""What a Collector says about itself: the sums of its log messages, and its counters."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

SAMPLING_FIRST: Final = 10  # by default, equal messages are logged ten times in ten seconds,
SAMPLING_TICK_S: Final = 10  # and then only every hundredth (core, otelconftelemetry/factory.go)

MessageKind = Literal[
    "dropped",  # a queue's consumer gave a request up
    "rejected",  # a component returned an error to its caller
    "retried",
    "answered",  # the status of a failed remote write, which that exporter's errors leave out
    "unsent",  # a processor that holds data, or a receiver without retries, could not pass it on
    "repeated",  # it says again what the message before it has said
    "partial",  # the backend discarded a part of a request
    "unsplit",  # an item is larger than a batch may be
    "limited",  # a memory limiter began to refuse data
    "undeleted",  # a stored queue could not write to its disk
    "stored",  # a stored queue started, and its items are those that it found on disk
    "abandoned",  # a stored queue could not read its index, and started empty
    "unrestored",  # it deleted requests that were in flight at the last end, and lost them
    "unretrieved",  # the same for all such requests, without their number
    "unfetched",  # it did not find a request, which may have been sent before
    "printed",  # the debug exporter's summary of a request of spans
    "harmless",  # an error that concerns no data which the Collector has taken
    "unknown",  # any other error, or a warning that speaks of discarding
]
OF_STORAGE: Final[tuple[MessageKind, ...]] = ("abandoned", "unrestored", "unretrieved", "unfetched")


class Subject(NamedTuple):
    """A component at work on one signal. A part that the files do not give is ""."""

    role: str
    name: str
    signal: str

    def __str__(self) -> str:
        return f"{self.role} {self.name}"


TAIL_SAMPLER: Final = Subject("processor", "tail_sampling", "traces")
TRACE_GROUPER: Final = Subject("processor", "groupbytrace", "traces")
DELTA_CONVERTER: Final = Subject("processor", "delta_to_cumulative", "metrics")
NAMELESS: Final = (TAIL_SAMPLER, TRACE_GROUPER, DELTA_CONVERTER)  # no label gives their names


class Topic(NamedTuple):
    """What equal messages have in common."""

    kind: MessageKind
    subject: Subject
    cause: str


@dataclass(slots=True)
class Messages:
    """The messages on one topic. `path`, `line` and `error` are those of the first."""

    path: str
    line: int
    error: str
    n_lines: int = 0
    n_items: int = 0
    n_items_later: int = 0  # of `n_items`, those after the last scrape
    is_recent: bool = False  # whether one is so late that hidden ones may follow the last scrape

    def add(self, other: Messages) -> None:
        self.n_lines += other.n_lines
        self.n_items += other.n_items


class Series(NamedTuple):
    """A metric of one component, without its prefix and its signal: "sent", "queue_size"."""

    name: str
    subject: Subject


@dataclass(slots=True)
class Scrape:
    """The counters of one process at one moment."""

    path: str
    instance: str = ""
    version: str = ""
    uptime_s: float = 0
    is_whole: bool = False  # whether it reaches the receivers' metrics, which come near its end
    values: dict[Series, int] = field(default_factory=dict)
    spellings: dict[Series, str] = field(default_factory=dict)  # each metric's name in the file

    def count(self, name: str, subject: Subject) -> int:
        """A counter is absent until it first grows."""
        return self.values.get(Series(name, subject), 0)

    def has(self, name: str, subject: Subject) -> bool:
        return Series(name, subject) in self.values


class Mark(NamedTuple):
    """A line of a log."""

    path: str
    line: int


class Exit(NamedTuple):
    """The error with which a Collector gave up, and which it printed outside its log's format."""

    mark: Mark
    error: str

    @property
    def is_at_shutdown(self) -> bool:
        return self.error.startswith("failed to shutdown")


@dataclass(slots=True, eq=False)
class Life:
    """One process of a Collector, from its start to its end, as far as the files show it."""

    instance: str = ""
    version: str = ""
    is_logged: bool = False
    has_start: bool = False
    stopping: Mark | None = None  # where a shutdown began that has not ended
    has_stopped: bool = False
    reloaded: Mark | None = None  # where it begins to give way to a new configuration
    panic: Mark | None = None
    replaced: Mark | None = None  # where the next process starts, although this one had not stopped
    has_successor: bool = False  # whether a later scrape may be of the process that replaced it
    n_processes: int = 1  # of a long log, the older ones are kept only as a sum
    messages: dict[Topic, Messages] = field(default_factory=dict)
    sampled: set[MessageKind] = field(default_factory=set)  # those that sampling may have thinned
    scrapes: list[Scrape] = field(default_factory=list)  # the oldest first

    @property
    def scrape(self) -> Scrape | None:
        return self.scrapes[-1] if self.scrapes else None

    @property
    def has_ended(self) -> bool:
        return self.has_stopped or bool(self.replaced or self.panic)

    def find(self, kind: MessageKind, subject: Subject | None = None) -> dict[Topic, Messages]:
        return {
            topic: messages
            for topic, messages in self.messages.items()
            if topic.kind == kind and subject in (None, topic.subject)
        }

    def absorb(self, other: Life) -> None:
        """Adds a process that has no scrape."""
        self.n_processes += other.n_processes
        self.has_start &= other.has_start
        self.sampled |= other.sampled
        self.version = self.version or other.version
        self.stopping = self.stopping or other.stopping
        self.replaced = self.replaced or other.replaced
        self.reloaded = self.reloaded or other.reloaded
        self.panic = self.panic or other.panic
        for topic, messages in other.messages.items():
            if topic in self.messages:
                self.messages[topic].add(messages)
            else:
                self.messages[topic] = messages
