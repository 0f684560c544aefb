"""The table of a balance: for each pipeline and exporter, the counts at the last scrape.

The counts of several processes are added up. Those of a process that has given way to another end
at its last scrape, so they make the sum a lower bound, and it no longer holds anything.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from spanproof.topics.processes.collector.balance.flow import Flow
from spanproof.topics.processes.collector.balance.holding import Holdings
from spanproof.topics.processes.collector.balance.result import (
    Amount,
    Cell,
    Counted,
    Entry,
    Fate,
    Row,
    add_by_unit,
    count_items,
)
from spanproof.topics.processes.collector.balance.telemetry import (
    NAMELESS,
    Life,
    Scrape,
    Subject,
)
from spanproof.topics.processes.collector.configuration import Configuration, Pipeline


class Scraped(NamedTuple):
    """A process that has counters, with its own entries."""

    life: Life
    scrape: Scrape
    flow: Flow
    holdings: Holdings
    entries: Sequence[Entry]
    is_outdated: bool  # whether it may have run with an earlier configuration


class Sources(NamedTuple):
    """What the rows are made of. `is_whole` if the scrapes cover every process from its start."""

    scraped: Sequence[Scraped]
    entries: Sequence[Entry]
    is_whole: bool


class _Way(NamedTuple):
    """What a row covers."""

    pipeline: Pipeline | None
    outlet: Subject
    processors: frozenset[Subject]
    receivers: frozenset[Subject]
    shared: frozenset[Subject] = frozenset()  # those whose counts may be of other rows


def make_rows(
    config: Configuration | None, subjects: Sequence[Subject], sources: Sources
) -> list[Row]:
    """`subjects` are all that the log and the counters name."""
    ways = list(_list_ways(config)) if config else []
    configured = {way.outlet for way in ways}
    for outlet in subjects:
        if outlet.role == "exporter" and outlet.signal and outlet not in configured:
            same = [one for one in subjects if one.signal == outlet.signal]
            ways.append(_Way(None, outlet, _having(same, "processor"), _having(same, "receiver")))
    uses = Counter(
        one for _, own in {(way.pipeline or way, way.processors) for way in ways} for one in own
    )
    uses.update(one for way in ways for one in way.receivers)
    shared = frozenset(one for one, n in uses.items() if n > 1)
    return [_make_row(way._replace(shared=shared), ways, sources) for way in ways]


def _having(subjects: Iterable[Subject], role: str) -> frozenset[Subject]:
    return frozenset(one for one in subjects if one.role == role)


def _list_ways(config: Configuration) -> Iterator[_Way]:
    for pipeline in config.pipelines:
        members = [Subject(one.role, one.name, pipeline.signal) for one in config.members(pipeline)]
        types = {one.facts.type for one in config.members(pipeline)}
        members += (one for one in NAMELESS if one.name in types)
        processors, receivers = _having(members, "processor"), _having(members, "receiver")
        for name, _ in pipeline.exporters:
            role = "connector" if ("connector", name) in config.components else "exporter"
            yield _Way(pipeline, Subject(role, name, pipeline.signal), processors, receivers)


def _make_row(way: _Way, ways: Sequence[_Way], sources: Sources) -> Row:
    scraped = [one for one in sources.scraped if sources.is_whole or _may_have_run(way, one)]
    others = [one.pipeline for one in ways if one.outlet == way.outlet]
    is_exporter = way.outlet.role == "exporter"
    running = [one for one in scraped if not (one.life.has_ended and one.life.has_successor)]

    def total(cells: Iterable[Cell]) -> Cell:
        return _add(cells) if sources.is_whole else _as_lower_bound(_add(cells))

    def add_entries(fate: Fate) -> Cell:
        entries = _select(way, sources.entries, fate)
        return _as_share(add_by_unit(one.amount for one in entries), entries, way)

    refused = total(_count_refused(way, one) for one in scraped)
    return Row(
        pipeline=way.pipeline.id if way.pipeline else "",
        outlet=way.outlet,
        shared_with=tuple(
            one.id for one in others if one and one is not way.pipeline and is_exporter
        ),
        accepted=total(_count_accepted(way, one) for one in scraped),
        delivered=total(_count_delivered(way, one) for one in scraped),
        held=_add(_count_held(way, one) for one in running),
        refused=refused if scraped else add_entries("refused") or None,
        dropped=total([add_entries("dropped")]) if scraped else None,
        lost=_count_lost(way, sources),
        lost_later=_count_lost_later(way, sources),
    )


def _may_have_run(way: _Way, process: Scraped) -> bool:
    """Another configuration may have added or removed the exporter."""
    is_configured = way.pipeline and not process.is_outdated
    return bool(is_configured) or any(one.subject == way.outlet for one in process.scrape.values)


def _add(cells: Iterable[Cell]) -> Cell:
    """Unknown without a process, or if it is unknown for one."""
    listed = list(cells)
    if not listed or None in listed:
        return None
    return add_by_unit(amount for cell in listed for amount in cell or ())


def _as_lower_bound(cell: Cell) -> Cell:
    """A count that is already an upper bound then says nothing."""
    if cell is None or any(amount.bound == "at_most" for amount in cell):
        return None
    return tuple(amount._replace(bound="at_least") for amount in cell if amount.n)


def _as_share(cell: tuple[Amount, ...], entries: Iterable[Entry], way: _Way) -> Cell:
    """A processor has one counter for all its pipelines of a signal."""
    if not any(entry.origin in way.shared for entry in entries):
        return cell
    if any(amount.bound == "at_least" for amount in cell):
        return None
    return tuple(amount._replace(bound="at_most") for amount in cell)


def _as_cell(n: int | None, way: _Way) -> Cell:
    return None if n is None else (count_items(n, way.outlet.signal),)


def _select(way: _Way, entries: Iterable[Entry], fate: Fate) -> list[Entry]:
    """An entry without a signal concerns its component in every pipeline, or the whole process."""
    passed = {way.outlet, *way.processors}
    passed |= {one._replace(signal="") for one in passed}
    passed |= way.receivers if fate == "lost" else set()
    return [
        entry
        for entry in entries
        if entry.fate == fate and (entry.origin in passed or not entry.origin.name)
    ]


def _count_lost(way: _Way, sources: Sources) -> Cell:
    """Without a scrape, or with data that may be lost, 0 would claim too much."""
    entries = _select(way, sources.entries, "lost")
    lost = _as_share(add_by_unit(filter(None, map(_count_by_scrape, entries))), entries, way)
    if _select(way, sources.entries, "doubtful"):
        return _as_lower_bound(lost) or None
    return lost if sources.scraped else lost or None


def _count_by_scrape(entry: Entry) -> Amount | None:
    """What the scrape counts is exact, whatever the log adds after it."""
    n, unit, bound = entry.amount
    if 0 < entry.n_later == n:
        return None
    is_counted = any(
        isinstance(one, Counted) and one.value == n - entry.n_later for one in entry.evidence
    )
    return Amount(n - entry.n_later, unit, "exactly" if is_counted else bound)


def _count_lost_later(way: _Way, sources: Sources) -> Cell:
    lost = _select(way, sources.entries, "lost")
    return add_by_unit(one.amount._replace(n=one.n_later) for one in lost if one.n_later)


def _count_accepted(way: _Way, process: Scraped) -> Cell:
    if not process.scrape.is_whole:
        return None
    if way.pipeline:
        return _as_cell(process.flow.passages[way.pipeline].entered, way)
    return _as_cell(sum(process.scrape.count("accepted", one) for one in way.receivers), way)


def _count_refused(way: _Way, process: Scraped) -> Cell:
    """A receiver that has nobody to refuse counts its losses under that name."""
    if not process.scrape.is_whole:
        return None
    n_refused = sum(process.scrape.count("refused", one) for one in way.receivers)
    lost = [one for one in process.entries if one.fate == "lost"]
    losers = way.receivers & {loser for one in lost for loser in one.holders or [one.origin]}
    return _as_cell(n_refused - sum(process.scrape.count("refused", one) for one in losers), way)


def _count_delivered(way: _Way, process: Scraped) -> Cell:
    if way.pipeline and way.outlet.role == "connector":
        return _as_cell(process.flow.passages[way.pipeline].left, way)
    if not _is_counted(way.outlet):
        return None
    n_sent = process.scrape.count("sent", way.outlet)
    for entry in process.entries:
        if (entry.origin, entry.cause) == (way.outlet, "partial"):
            n_kept = max(n_sent - entry.amount.n + entry.n_later, 0)
            is_exact = entry.amount.bound == "exactly"
            return (count_items(n_kept, way.outlet.signal, "exactly" if is_exact else "at_most"),)
    if process.scrape.count("untranslated", way.outlet):  # what it leaves out counts as sent
        return (count_items(n_sent, way.outlet.signal, "at_most"),)
    return _as_cell(n_sent, way)


def _is_counted(exporter: Subject) -> bool:
    """`nop` is the only exporter without counters; any other lacks them until its first export."""
    return exporter.name.partition("/")[0] != "nop"


def _count_held(way: _Way, process: Scraped) -> Cell:
    if way.outlet.role == "connector":
        return ()
    if not _is_counted(way.outlet):
        return None
    flow, outlet = process.flow, way.outlet
    n_pending = flow.count_pending(outlet)
    if n_pending is None or flow.has_refusals(outlet):
        undecided = (process.holdings.count_undecided(one) for one in sorted(way.processors))
        known = tuple(one for one in (*undecided, flow.measure_queue(outlet)) if one and one.n)
        is_partial = process.holdings.has_uncounted_holder(outlet)
        return _as_lower_bound(known) or None if is_partial else known
    own = [one for one in process.entries if one.origin == outlet]
    n_held = max(n_pending - sum(one.amount.n for one in own if one.cause == "skipped"), 0)
    is_exact = flow.is_exact(outlet) and not any(map(_may_pass_for_held, own))
    is_exact &= not process.life.has_successor  # unless it is a replica, it has ended
    return (count_items(n_held, outlet.signal, "exactly" if is_exact or not n_held else "at_most"),)


def _may_pass_for_held(entry: Entry) -> bool:
    """Lost requests, and what is only perhaps lost, are not subtracted from the items offered."""
    if entry.cause in ("unrestored", "unfetched"):
        return True
    return entry.fate == "doubtful" and (entry.cause == "skipped" or bool(entry.holders))
