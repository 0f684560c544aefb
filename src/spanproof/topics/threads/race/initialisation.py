"""Decides whether the accesses to one variable have the shape of double-checked locking.

    if shared is None:              the first test, without the lock
        with lock:
            if shared is None:      the second test
                shared = make()     the initialisation
    return shared                   a read of what the thread has seen set

A recording has accesses, not conditions, so a read counts as a test only on further evidence.
double_checked.py adds what needs the order of threads.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from enum import Enum, auto
from itertools import pairwise
from typing import NamedTuple


class Content(Enum):
    """What an access read or stored."""

    UNKNOWN = auto()  # also of a read that found no such key or attribute
    UNSET = auto()  # None or False
    BARE = auto()  # an `object()`: a mark for "not set", unless it replaces such a value
    SET = auto()  # any other value
    NEW_KEY = auto()  # an unknown value, under a key that the container did not have


class Access(NamedTuple):
    """A read or a write. `sections`: for each lock that it holds alone, the critical section.

    `is_returned`: its line does nothing but return what it reads.
    """

    event: int
    thread: int
    place: int
    writes: bool
    content: Content
    sections: Mapping[int, int]
    is_returned: bool = False


class Initialisation(NamedTuple):
    """A double-checked write, its critical section, and the reads that rightly race with it."""

    write: int
    section: int
    safe_reads: frozenset[int]


def find_initialisations(accesses: Sequence[Access]) -> list[Initialisation]:
    """Return the double-checked writes; none if a second thread wrote under the same lock."""
    accesses = [*_interpret_bare_objects(accesses)]
    writes = [at for at, access in enumerate(accesses) if access.writes]
    found, last_lock = [], None
    for (previous, at), (_at, following) in pairwise(pairwise([-1, *writes, len(accesses)])):
        write = accesses[at]
        if last_lock in write.sections and write.content is not Content.UNSET:
            return []  # the lock did not keep a second thread from writing
        before, after = accesses[previous + 1 : at], accesses[at + 1 : following]
        last_lock = _find_lock(write, before)
        if last_lock is not None and (one := _initialise(write, last_lock, before, after)):
            found.append(one)
    return found


def _interpret_bare_objects(accesses: Sequence[Access]) -> Iterator[Access]:
    """Such an object is the value itself if a thread stores it where it has just found none."""
    found_none: set[int] = set()  # threads
    stored = Content.UNSET  # what a bare object in the variable means
    for access in accesses:
        if access.writes:
            stored = Content.SET if access.thread in found_none else Content.UNSET
        content = stored if access.content is Content.BARE else access.content
        found_none.discard(access.thread)
        if not access.writes and content is not Content.SET:
            found_none.add(access.thread)
        yield access._replace(content=content)


def _find_lock(write: Access, before: Sequence[Access]) -> int | None:
    """The lock that the writer took between two reads, and still holds at the write."""
    own = [read for read in before if read.thread == write.thread]
    for lock, section in write.sections.items():
        if any(lock not in read.sections for read in own) and own[-1].sections.get(lock) == section:
            return lock
    return None


def _initialise(
    write: Access, lock: int, before: Sequence[Access], after: Sequence[Access]
) -> Initialisation | None:
    """`before` and `after`: the reads since the previous write, and until the next one."""
    section = write.sections[lock]
    inside = [read for read in before if read.sections.get(lock) == section]
    locking = {read.thread for read in (*before, *after) if lock in read.sections}
    first_tests = {r.place for r in before if r.thread in locking and lock not in r.sections}
    if write.content is Content.UNSET:  # other threads may be about to use the old value
        return None
    if not any(_is_test(read, write, lock, after) for read in inside):
        return None
    if _is_used_under_lock(write, lock, first_tests, after):
        return None
    safe = [read.event for read in before if read.place in first_tests]
    has_seen = {write.thread}
    for read in after:
        if read.place in first_tests or lock in read.sections:
            has_seen.add(read.thread)
        if read.thread in has_seen:  # any other read might have come too early
            safe.append(read.event)
    return Initialisation(write.event, section, frozenset(safe))


def _is_test(read: Access, write: Access, lock: int, after: Sequence[Access]) -> bool:
    """Whether this read under the lock decided the write, unlike that of `count += 1`."""
    if read.content is Content.UNSET:
        return True
    was_absent = read.content is Content.UNKNOWN and write.content is not Content.UNKNOWN
    if was_absent and read.place != write.place:  # not `d[k] = d.get(k, 0) + 1`
        return True
    return any(  # another thread came to the same line, and did not write
        other.place == read.place and other.thread != write.thread and lock in other.sections
        for other in after
    )


def _is_used_under_lock(
    write: Access, lock: int, first_tests: set[int], after: Sequence[Access]
) -> bool:
    """Whether the writer may be completing an object that others can already see.

    `return shared` is harmless. So is one other line under the lock, if that is where the writer
    gets its result. Other threads under the lock then come to that line too, and the writer
    does not read the variable again before its next first test.
    """
    own = [read for read in after if read.thread == write.thread]
    inside = [read for read in own if read.sections.get(lock) == write.sections[lock]]
    if all(read.is_returned for read in inside):
        return False
    places = {read.place for read in inside}
    if len(places) > 1:
        return True
    waiters = {r.place for r in after if r.thread != write.thread and lock in r.sections}
    if waiters and not places <= waiters:  # they skipped the line, so it belongs to the write
        return True
    return len(own) > len(inside) and own[len(inside)].place not in first_tests
