"""The processes, threads and tasks of a standstill."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from spanproof.vocabulary.standstill import Doing, EndsBy, Fact

_INSTALLED: Final = ("site-packages", "dist-packages")


class Explanation(NamedTuple):
    """The words for one kind of fact. `sentence` may use {who}, {detail}, {object} and {at}."""

    sentence: str
    advice: str


class Listed(NamedTuple):
    """A process in a census. `wait` is what the kernel showed it to be doing."""

    parent: int
    name: str
    has: tuple[str, ...]
    streams: tuple[str, ...]
    sleeps: frozenset[str]
    wait: Party


@dataclass(slots=True, eq=False, kw_only=True)
class Standstill:
    """One process. `sealed`: all that could end a wait in it is among its parties."""

    row: int
    life: int  # -1 if only a census shows the process
    pid: int
    root_pid: int = 0
    label: str = ""
    since_ns: int = 0
    seen_ns: int = 0
    census_ns: int = 0
    still_ms: int = 0
    whole: bool = True
    sealed: bool = True
    forked: bool = True
    attached: bool = False  # nothing but its stacks is known
    has_alarm: bool = False
    interrupted: str = ""
    parties: dict[str, Party] = field(default_factory=dict)
    waiting_for_items: dict[str, list[Party]] = field(default_factory=dict)  # by queue
    facts: list[Fact] = field(default_factory=list)
    census: dict[int, Listed] = field(default_factory=dict)

    @property
    def until_ns(self) -> int:
        """When it was interrupted, or else last seen."""
        return self.since_ns + self.still_ms * 10**6

    @property
    def has_stacks(self) -> bool:
        """Whether it has recorded its own threads."""
        return self.life >= 0

    def describe(self, name: str) -> str:
        """Return what a sentence calls one of its threads or tasks."""
        if name in self.parties and self.parties[name].is_task:
            name = f"task {name}"
        if not (self.forked and self.label):
            return name
        is_main = name.startswith("MainThread") or list(self.parties) == [name]
        return self.label if is_main else f"{name} of {self.label}"


@dataclass(slots=True, eq=False, kw_only=True)
class Party:
    """A thread or a task, with the attributes of its event."""

    process: Standstill
    name: str
    doing: Doing
    ends_by: EndsBy
    object: str
    on: tuple[str, ...]
    held_at: str
    child_pid: int
    polls: bool
    behind: str
    blocks_loop: bool
    daemon: bool
    place: str
    function: str
    stack: str
    is_task: bool
    holders: tuple[tuple[str, str], ...]  # of a pool's connections: who, and where it was taken
    needs: tuple[str, ...]
    sleep: str
    retries_since_ns: int
    facts: list[Fact] = field(default_factory=list)  # those that concern it
    # The rest follows from the other processes.
    is_confirmed: bool = False  # the census shows that it was still in this wait
    enablers: frozenset[Enabler] = frozenset()  # one of them has to go on; empty if unknown
    blockers: tuple[Party, ...] = ()  # those that best explain the wait
    is_drained: bool = False  # another process waits for an item of its queue
    own_stream: str = ""  # "stdin", "stdout" or "stderr", if its pipe is that of its process
    is_on_stream_of_child: bool = False  # its pipe is a standard stream of another process
    clause: str = ""  # continues the sentence about the wait
    notes: tuple[str, ...] = ()

    @property
    def label(self) -> str:
        """What a sentence calls it."""
        return self.process.describe(self.name)

    @property
    def is_in_program(self) -> bool:
        """Whether its place is in a file of the user."""
        return bool(self.place) and self.place[0] != "<" and not _is_installed(self.place)

    @property
    def library_call(self) -> str:
        """The function of an installed library that its place has called, if any."""
        inner = self.stack.partition(f"{self.place} in ")[0] if self.place else ""
        lines = list(filter(_is_installed, inner.splitlines()))
        name = lines[-1].rpartition(" in ")[2] if lines else ""
        return "" if name.startswith("Condition.wait") else name  # that of Trio or anyio


Enabler = Party | Standstill | None
"""A thread or task, any of those of one process, or (None) any of the whole program."""


def _is_installed(path: str) -> bool:
    return any(folder in path for folder in _INSTALLED)
