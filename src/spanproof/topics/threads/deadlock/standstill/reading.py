"""Reads the standstills that a recording ends in, and the threads and tasks of each.

Decides which count: of each process the last one that is open. What is missing or of another type
than `vocabulary.standstill` says is read as a wait that may end by itself.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import zip_longest
from typing import Any, TypeVar

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import TraceError
from spanproof.execution.records import Records
from spanproof.table import Table, views
from spanproof.table.identity import Identity
from spanproof.table.values import python_value
from spanproof.topics.threads.deadlock.standstill.parties import Listed, Party, Standstill
from spanproof.vocabulary import interprocess
from spanproof.vocabulary import standstill as names
from spanproof.vocabulary.attributes import PROCESS_PID
from spanproof.vocabulary.concurrency import CODE_LINE, CODE_PATH, PROC, STACK
from spanproof.vocabulary.standstill import Doing, EndsBy, Fact

E = TypeVar("E", Doing, EndsBy)

_OF_SPANS = (
    names.STILL_MS,
    names.WHOLE,
    names.INTERRUPTED,
    names.HANDLED,
    names.FORKED,
    names.OMITTED,
    names.ATTACHED,
    interprocess.ROOT_PID,
    interprocess.CENSUS_NS,
)
_OF_EVENTS = (
    *(PROC, CODE_PATH, CODE_LINE, STACK, names.FUNCTION, names.DOING, names.OBJECT, names.ENDS_BY),
    *(names.WAITS_FOR, names.HELD_AT, names.CHILD_PID, names.POLLS, names.BEHIND),
    *(names.BLOCKS_LOOP, names.DAEMON, names.IS_TASK, names.HOLDERS, names.TAKEN_AT),
    *(*names.FACT_KEYS, *interprocess.WAIT_KEYS, *interprocess.PROCESS_KEYS),
)


def standstills_of(identity: Identity, records: Records) -> list[Standstill]:
    """In the order of their spans. O(spans + events), and little where none is open."""
    table = identity.table
    rows = find_rows(table, names.STANDSTILL)
    start, end = (table.numbers("spans", f"{side}_time_unix_nano") for side in ("start", "end"))
    if end[rows].all():
        return []
    every = _read_spans(identity, records, rows[np.argsort(start[rows], kind="stable")])
    last = {one.life: one for one in every if not end[one.row]}
    # An interrupt of the first process may free the others. What they did until then counts.
    until = {one.pid: one.until_ns for one in last.values() if one.interrupted and not one.forked}
    for one in sorted(every, key=lambda one: -end[one.row]):
        if (
            one.forked
            and one.root_pid
            and one.since_ns <= until.get(one.root_pid, -1) <= end[one.row]
        ):
            last[one.life] = one
    return _add_events(table, last.values())


def read_last_facts(identity: Identity, records: Records) -> list[Standstill]:
    """Read what child processes have left behind, as standstills without parties."""
    every = _read_spans(identity, records, find_rows(identity.table, interprocess.LAST_FACTS))
    for one in every:
        one.forked = True
    return _add_events(identity.table, {one.life: one for one in every}.values()) if every else []


def find_rows(table: Table, name: str) -> Int64:
    """Find the spans that have this name."""
    return views.find_text(*table.codes("spans", "name"), name)


def _read_spans(identity: Identity, records: Records, rows: Int64) -> list[Standstill]:
    table, found = identity.table, []
    columns = {key: table.attribute("spans", key) for key in _OF_SPANS}
    pids = table.attribute("resources", PROCESS_PID)
    start = table.numbers("spans", "start_time_unix_nano")
    dropped = table.numbers("spans", "dropped_events_count")
    for row, life in zip(rows.tolist(), records.process_of(rows).tolist(), strict=True):
        fields = {key: column[row] for key, column in columns.items()}
        whole, attached = _flag(fields[names.WHOLE]), _flag(fields[names.ATTACHED])
        handled = _texts(fields[names.HANDLED])
        is_cut = read_number(fields[names.OMITTED]) or dropped[row]
        standstill = Standstill(
            row=row,
            life=life,
            pid=read_number(pids[identity.resource[row]]),
            root_pid=read_number(fields[interprocess.ROOT_PID]),
            since_ns=int(start[row]),
            census_ns=0 if dropped[row] else read_number(fields[interprocess.CENSUS_NS]),
            still_ms=read_number(fields[names.STILL_MS]),
            whole=whole,
            sealed=whole and not (handled or is_cut or attached),
            forked=_flag(fields[names.FORKED]),
            attached=attached,
            has_alarm="SIGALRM" in handled,
            interrupted=read_text(fields[names.INTERRUPTED]),
        )
        found.append(standstill)
    return found


def _add_events(table: Table, standstills: Iterable[Standstill]) -> list[Standstill]:
    found = {one.row: one for one in standstills}
    columns = {key: table.attribute("events", key) for key in _OF_EVENTS}
    above, time = table.numbers("events", "parent_id"), table.numbers("events", "time_unix_nano")
    for event in np.flatnonzero(np.isin(above, list(found))).tolist():
        standstill = found[int(above[event])]
        standstill.seen_ns = max(standstill.seen_ns, int(time[event]))
        _add_event(standstill, {key: column[event] for key, column in columns.items()})
    for standstill in found.values():
        for fact in standstill.facts:
            for name in standstill.parties.keys() & fact.concerns:
                standstill.parties[name].facts.append(fact)
    return [found[row] for row in sorted(found)]


def _add_event(standstill: Standstill, fields: dict[str, Any]) -> None:
    if fields[names.FACT_KIND] is not None:
        standstill.facts.append(_read_fact(fields))
        return
    party = _party(standstill, fields)
    pid, parent, name, has, streams, sleeps = (fields[key] for key in interprocess.PROCESS_KEYS)
    if pid is None:
        standstill.parties[party.name] = party
        if party.doing in (Doing.ITEM, Doing.WORK) and party.object:
            standstill.waiting_for_items.setdefault(party.object, []).append(party)
    elif standstill.census_ns:
        asleep = frozenset(filter(None, _texts(sleeps)))
        listed = Listed(
            read_number(parent), read_text(name), _texts(has), _texts(streams), asleep, party
        )
        standstill.census[read_number(pid)] = listed


def _party(process: Standstill, fields: dict[str, Any]) -> Party:
    path = read_text(fields[CODE_PATH])
    return Party(
        process=process,
        name=read_text(fields[PROC]) or f"thread {len(process.parties) + 1}",
        doing=_one_of(fields[names.DOING], Doing.RUNS),
        ends_by=_one_of(fields[names.ENDS_BY], EndsBy.OUTSIDE),
        object=read_text(fields[names.OBJECT]),
        on=_texts(fields[names.WAITS_FOR]),
        held_at=read_text(fields[names.HELD_AT]),
        child_pid=read_number(fields[names.CHILD_PID]),
        polls=_flag(fields[names.POLLS]),
        behind=read_text(fields[names.BEHIND]),
        blocks_loop=_flag(fields[names.BLOCKS_LOOP]),
        daemon=_flag(fields[names.DAEMON]),
        place=f"{path}:{read_number(fields[CODE_LINE])}" if path else "",
        function=read_text(fields[names.FUNCTION]),
        stack=read_text(fields[STACK]),
        needs=_texts(fields[interprocess.NEEDS]),
        sleep=read_text(fields[interprocess.SLEEP]),
        retries_since_ns=read_number(fields[interprocess.RETRIES_NS]),
        is_task=_flag(fields[names.IS_TASK]),
        holders=tuple(
            zip_longest(_texts(fields[names.HOLDERS]), _texts(fields[names.TAKEN_AT]), fillvalue="")
        ),
    )


def _read_fact(fields: dict[str, Any]) -> Fact:
    *texts, concerns = (fields[key] for key in names.FACT_KEYS)
    return Fact._make((*map(read_text, texts), _texts(concerns)))


def read_text(value: object) -> str:
    return value if isinstance(value, str) else ""


def read_number(value: object) -> int:
    return value if isinstance(value, int) and value > 0 else 0


def _flag(value: object) -> bool:
    return value is True


def _one_of(value: object, otherwise: E) -> E:
    return next((member for member in type(otherwise) if member == value), otherwise)


def _texts(value: object) -> tuple[str, ...]:
    """Of a list. Anything else that is there, as a format without lists writes one, is one text."""
    try:
        value = python_value(value) if isinstance(value, bytes) else value
    except TraceError:  # bytes that are no encoding
        value = "?"
    return () if value is None else tuple(map(str, value if isinstance(value, list) else [value]))
