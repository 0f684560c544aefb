"""The balance of some processes: their entries, their rows, and what their files leave open."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import get_args

from spanproof.topics.processes.collector.balance.failures import quote_log
from spanproof.topics.processes.collector.balance.flow import Flow
from spanproof.topics.processes.collector.balance.gaps import list_gaps
from spanproof.topics.processes.collector.balance.holding import (
    Holdings,
    doubt_disk,
    list_unfinished,
    list_unrestored,
)
from spanproof.topics.processes.collector.balance.layout import Layout
from spanproof.topics.processes.collector.balance.outcomes import list_failures
from spanproof.topics.processes.collector.balance.remedies import Remedies
from spanproof.topics.processes.collector.balance.result import Balance, Entry, Fate
from spanproof.topics.processes.collector.balance.rows import Scraped, Sources, make_rows
from spanproof.topics.processes.collector.balance.telemetry import Life, Subject
from spanproof.topics.processes.collector.configuration import Configuration
from spanproof.topics.processes.collector.queueing import find_own_sites


def draw_up(paths: Sequence[str], config: Configuration | None, lives: Sequence[Life]) -> Balance:
    """The configuration must be well-formed. The processes are in the order of their starts."""
    entries: list[Entry] = []
    scraped: list[Scraped] = []
    subjects: set[Subject] = set()
    layouts = [Layout(config, life) for life in lives]
    for life, layout in zip(lives, layouts, strict=True):
        own, process = _account_for(life, layout)
        entries += [replace(one, n_later=0) for one in own] if life.has_successor else own
        scraped += filter(None, [process])
        subjects.update(*map(layout.list_subjects, ("receiver", "processor", "exporter")))
    remedies = Remedies(config, find_own_sites(config) if config and entries else {})
    entries = [replace(one, help=remedies.choose(one)) for one in _merge(entries)]
    is_whole = all(life.scrape and not life.has_successor for life in lives)
    is_contradicted = any(layout.is_contradicted for layout in layouts)
    return Balance(
        list(paths),
        config,
        sorted({life.version for life in lives} - {""}),
        sum(life.n_processes for life in lives),
        make_rows(config, sorted(subjects), Sources(scraped, entries, is_whole)),
        entries,
        list(list_gaps(config, lives, entries, is_contradicted=is_contradicted)),
    )


def _account_for(life: Life, layout: Layout) -> tuple[list[Entry], Scraped | None]:
    failures, unrestored = list_failures(life, layout), list(list_unrestored(life))
    if not (scrape := life.scrape):
        disks = [doubt_disk(one.subject, quote_log(life, one)) for one in life.find("undeleted")]
        return [*failures, *unrestored, *disks, *list_unfinished(life, layout, None)], None
    flow = Flow(life, scrape, layout, failures)
    holdings = Holdings(life, scrape, layout, flow)
    entries = [
        *failures,
        *unrestored,
        *holdings.list_entries(failures),
        *list_unfinished(life, layout, holdings),
    ]
    return entries, Scraped(life, scrape, flow, holdings, entries, layout.is_outdated)


def _merge(entries: Iterable[Entry]) -> list[Entry]:
    """One for each kind of event, the worst fate and the largest number first."""
    merged: dict[object, Entry] = {}
    for entry in entries:
        merged[entry.key] = merged[entry.key].plus(entry) if entry.key in merged else entry
    fates = get_args(Fate)
    return sorted(merged.values(), key=lambda one: (fates.index(one.fate), -one.amount.n))
