"""A recording and a map → the traces to judge, ordered by the recording's event order."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import cached_property
from glob import escape

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, Numbers, distinct
from spanproof.findings.durations import plural, unread
from spanproof.history.recorded.mapping import ATTRIBUTE, FIELD, Condition, Part, Source
from spanproof.history.recorded.places import Places
from spanproof.order.event_order import build_events
from spanproof.order.names import Names
from spanproof.order.points import END, START
from spanproof.order.processes import processes_of
from spanproof.order.relations import Relation
from spanproof.recording import Recording
from spanproof.table import Table
from spanproof.table.identity import MISSING
from spanproof.topics.processes.conformance.maps import BY_TRACE, SPAN_EVENT, EventMap, Field, Rule
from spanproof.topics.processes.conformance.matching import labels, matches
from spanproof.topics.processes.conformance.posets import Case, Causes, coded
from spanproof.topics.processes.conformance.program_order import Pairs, by_time, program_edges
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.vocabulary import processes as emitted
from spanproof.vocabulary.attributes import SERVICE_NAME


def default_rules(recording: Recording, is_event: Callable[[str], bool]) -> tuple[Rule, ...]:
    """The events that `--emit-trace` marks; elsewhere, the spans that are named as events."""
    if recording.mentions(emitted.EVENT, emitted.STEP):
        part, accepted = Part(ATTRIBUTE, emitted.EVENT), ["*"]
    else:
        names = recording.spans.codes("spans", "name")[1].to_pylist()
        part, accepted = Part(FIELD, "name"), [escape(name) for name in names if is_event(name)]
    return (Rule(str(part), (Condition(part, tuple(accepted)),), "", (Field((part,)),)),)


def _of_rule(source: Source, rule: Rule) -> str:
    return f"{'+'.join(map(str, source))} (rule {rule.name})"


def _by_name(table: Table, batch: str, chosen: Mask) -> Counter[str]:
    codes, names = table.codes(batch, "name")
    counts = np.bincount(codes[chosen] + 1, minlength=len(names) + 1).tolist()
    return +Counter(dict(zip(["(no name)", *names.to_pylist()], counts, strict=True)))


class Mapped:
    """The events of a recording, by a map that has rules."""

    def __init__(self, recording: Recording, how: EventMap, bounds: Bounds) -> None:
        self._recording, self._how, self._bounds = recording, how, bounds
        self._identity = identity = recording.identity
        self._order = build_events(identity, relations=how.edges - {Relation.TEMPORAL})
        self._points, self._places = self._order.points, Places(identity)
        self._matches = matches(how.rules, self._places, self._points)
        self._point = np.concatenate([match.point for match in self._matches])
        self._span = self._points.span[self._point]
        self._scope = (identity.trace + 1) * (how.by == BY_TRACE)  # no edge leaves a scope

    @property
    def counts(self) -> Counter[str]:
        """The events of each rule."""
        counts = Counter[str]()
        for match in self._matches:
            counts[match.rule.name] += len(match.point)
        return counts

    @property
    def unmapped(self) -> Counter[str]:
        """By name, the spans that give no event; span events too, if a rule reads some."""
        table, idle = self._identity.table, np.ones(len(self._points.start), np.bool_)
        idle[self._span] = False
        found = _by_name(table, "spans", idle)
        if any(rule.at.startswith(SPAN_EVENT) for rule in self._how.rules):
            found += _by_name(table, "events", ~np.isin(self._points.event, self._point))
        return found

    def places(self) -> Iterator[tuple[str, int, int]]:
        """Each place that orders events, and how many of them have it and lack it."""
        for match in self._matches:
            for source in filter(None, (match.rule.sends, match.rule.receives)):
                n_lacking = match.values(self._places, source).count(None)
                yield _of_rule(source, match.rule), len(match.point) - n_lacking, n_lacking
        if source := self._how.process:
            n_lacking = int((self._process[self._span] < 0).sum())
            yield f"{'+'.join(map(str, source))} (process)", len(self._span) - n_lacking, n_lacking

    def defaults(self) -> Iterator[tuple[str, int]]:
        """Each place with a default, and how many events got it."""
        for match in self._matches:
            for field in match.rule.data:
                if field.default is not None:
                    n_lacking = match.values(self._places, field.source).count(None)
                    yield _of_rule(field.source, match.rule), n_lacking

    @property
    def n_skipped(self) -> int:
        """The recorded traces without any event."""
        trace = self._identity.trace
        return len(distinct(trace)) - len(distinct(trace[self._span]))

    def cases(self) -> Iterator[Case]:
        """Each trace that has events, in the order of the input."""
        if not len(self._point):
            return
        keys, case = coded(self._keys())
        of_point = np.zeros(len(self._points), np.int32)
        of_point[self._point] = case
        events, lacking = labels(self._matches, self._places, of_point, self._node)
        if None in keys:
            lacking[keys.index(None)] = f"its spans have no {'+'.join(map(str, self._how.by))}"
        columns = np.array(events, object), self._ids(), *self._names()
        by_case = np.lexsort((self._node[self._point], case))
        traces = np.split(by_case, np.bincount(case).cumsum()[:-1])
        for k, mine in sorted(enumerate(traces), key=lambda each: self._point[each[1]].min()):
            words, ids, services, spans = (column[mine].tolist() for column in columns)
            found = Case(keys[k] or "?", None, ids, services, spans, lacking.get(k, ""))
            yield found if found.gap else self._ordered(found, mine, words)

    def _ordered(self, case: Case, events: Int64, words: list[str]) -> Case:
        node, span = self._node[self._point[events]], self._span[events]
        try:
            poset = self._causes.poset(node, words, self._process[span])
        except BoundError as error:
            return case._replace(gap=str(error))
        if poset is None:
            return case._replace(gap="the order of its events has a cycle (run spanproof check)")
        traces = self._identity.trace[span].tolist() if self._gaps else ()
        return case._replace(poset=poset, gap=next(filter(None, map(self._gaps.get, traces)), ""))

    def _keys(self) -> list[str | None]:
        if not self._how.by:
            return ["all"] * len(self._point)
        if self._how.by == BY_TRACE:  # read once for all rules
            codes, names = self._places.names(BY_TRACE)
            return list(np.array([*names, None], object)[codes[self._span]])
        return [key for match in self._matches for key in match.values(self._places, self._how.by)]

    def _ids(self) -> Numbers:
        """A span's id stands for its start; ID:end for its end, ID:2 for its second event."""
        table, points, names = self._identity.table, self._points, Names(self._identity.table)
        raw = table.spans.column("span_id").to_pylist()
        ids = [raw[row].hex() if raw[row] else names.id_of(row) for row in self._span.tolist()]
        what, nth = points.what[self._point], self._point - points.start[self._span]
        for k in np.flatnonzero(what != START).tolist():
            ids[k] += ":end" if what[k] == END else f":{nth[k]}"
        return np.array(ids, object)

    def _names(self) -> tuple[Numbers, Numbers]:
        """The service and the span's name, of each event."""
        table = self._identity.table
        services = [str(name or "unknown") for name in table.attribute("resources", SERVICE_NAME)]
        codes, names = table.codes("spans", "name")
        return (
            np.array(services, object)[self._identity.resource[self._span]],
            np.array([*names.to_pylist(), ""], object)[codes[self._span]],
        )

    @cached_property
    def _gaps(self) -> dict[int, str]:
        """By recorded trace, the sign that it is not whole."""
        trace, table = self._identity.trace, self._identity.table
        if n_unread := len(self._recording.left_out):
            return dict.fromkeys(trace.tolist(), unread(n_unread))
        orphans = Counter(trace[self._identity.parent == MISSING].tolist())
        gaps = {k: f"the parent of {plural(n, 'span')} is missing" for k, n in orphans.items()}
        if any(rule.at.startswith(SPAN_EVENT) for rule in self._how.rules):
            dropping = trace[table.numbers("spans", "dropped_events_count") > 0]
            gaps |= dict.fromkeys(dropping.tolist(), "a span dropped some of its events")
        return gaps

    # -- the order

    @cached_property
    def _process(self) -> Int32:
        named = self._how.process
        return (self._places.names(named) if named else processes_of(self._identity))[0]

    @cached_property
    def _line(self) -> Int64:
        return by_time(self._points, self._scope)

    @cached_property
    def _node(self) -> Int32:
        """Where each point stands in time, and then the moment before each point."""
        moment = np.empty(len(self._points), np.int32)
        moment[self._line] = 2 * np.arange(len(moment))
        return np.concatenate([moment + 1, moment])

    @cached_property
    def _causes(self) -> Causes:
        scope, pairs = self._scope[self._points.span], [self._messages()]
        for edges in self._order.edges:
            inside = scope[edges.cause] == scope[edges.effect]
            pairs.append((edges.cause[inside], edges.effect[inside]))
        if Relation.TEMPORAL in self._how.edges or self._how.timed:
            process = self._scope.astype(np.int64) << 32 | self._process
            pairs += program_edges(
                self._identity, self._points, self._line, process, timed=self._how.timed
            )
        cause, effect = (self._node[np.concatenate(ends)] for ends in zip(*pairs, strict=True))
        return Causes(len(self._node), cause, effect, self._bounds)

    def _messages(self) -> Pairs:
        """The first sending of each message → each receipt."""
        sent: dict[tuple[int, str], int] = {}
        for point, key in sorted(self._carrying(sending=True), key=lambda e: self._node[e[0]]):
            sent.setdefault(key, point)
        found = [(sent.get(key, point), point) for point, key in self._carrying(sending=False)]
        cause, effect = np.array([(a, b) for a, b in found if a != b], np.int32).reshape(-1, 2).T
        return cause, effect

    def _carrying(self, *, sending: bool) -> Iterator[tuple[int, tuple[int, str]]]:
        for match in self._matches:
            if source := match.rule.sends if sending else match.rule.receives:
                columns = match.point.tolist(), self._scope[match.span].tolist()
                rows = zip(*columns, match.values(self._places, source), strict=True)
                yield from ((point, (scope, key)) for point, scope, key in rows if key is not None)
