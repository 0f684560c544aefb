"""Takes each new request through the faults of its route, and stores what became of them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import replace

from spanproof.findings.faults import NamedFinding
from spanproof.findings.printable import printable
from spanproof.findings.verdicts import Code
from spanproof.page.documents.findings import Change
from spanproof.recording import Recording
from spanproof.serve.dev.versions import is_certain
from spanproof.serve.edits import comparing
from spanproof.serve.edits.measuring import Measurements
from spanproof.serve.edits.records import Case, Outcome, Request, RouteState
from spanproof.serve.faults.database import Database
from spanproof.serve.faults.exposure import Affected
from spanproof.serve.judge.checking import Answer
from spanproof.topics.registry import BUILT_IN

_ROUTES_MAX: Final = 40  # of a fault
_URLS_MAX: Final = 5  # of a route
_REMEMBERED_MAX: Final = 1000


class Visit(NamedTuple):
    """A request, and by fault: what it has, and what it has changed.

    `earlier` is the last request with the same URL.
    """

    request: Request
    earlier: Request | None
    findings: dict[str, NamedFinding]
    cases: dict[str, Case]
    outcomes: dict[str, Outcome]


class Follower:
    """Commits nothing. `visits` and `replayed` grow until the judge takes them."""

    def __init__(self, database: Database, project: Path) -> None:
        self._database, self._project = database, project
        self._last: dict[str, Request] = {}  # by name
        self.visits: list[Visit] = []
        self.replayed: list[tuple[str, Change]] = []  # races, with what newer code does

    def follow(
        self,
        recording: Recording,
        version: int,
        positions: Mapping[str, int],
        answer: Answer,
        affected: Mapping[str, Affected],
        was_checked: Callable[[str], bool],
    ) -> None:
        """`positions` has the traces that are new. The database has their faults already."""
        database, measurements = self._database, Measurements(recording, self._project, version)
        causes = {fault.id: fault.example for fault in answer.faults}
        accepted = {name: f for f in answer.accepted for name in database.identities.find_faults(f)}
        by_request = defaultdict(set)
        for name, cases in affected.items():
            for row in recording.requests.entry[cases.span].tolist():
                by_request[row].add(name)
        # Of these faults, not every case is listed.
        unlisted = {name for name, cases in affected.items() if not cases.is_complete}
        for row, position, request in measurements.list_requests(positions):
            findings = {name: one for name, one in causes.items() if name in by_request[row]}
            states = database.list_route_states(request.route)
            # An error page may make queries of its own, so a crash tells nothing of a known loop.
            for name in findings.keys() & states.keys() if request.has_failed else ():
                if not states[name].newest.request.has_failed:
                    del findings[name]
            visit = Visit(request, self._last.pop(request.name, None), findings, {}, {})
            self._last[request.name] = request
            if len(self._last) > _REMEMBERED_MAX:
                del self._last[next(iter(self._last))]
            for name, finding in findings.items():
                if finding.about.measure and len(set(finding.trace_ids)) == 1:
                    visit.cases[name] = measurements.describe_case(finding, request)
            for name in sorted(states.keys() - by_request[row] - unlisted):
                about = BUILT_IN.about(code := database.find_fault(name).summary.description.code)
                if was_checked(code) and about.measure != "replay":
                    self._note_absence(name, about, states, visit, position, accepted.get(name))
            for name in visit.cases:
                self._note_case(name, states.get(name), visit, position)
            self.visits.append(visit)

    def _note_case(self, name: str, state: RouteState | None, visit: Visit, position: int) -> None:
        request, finding, case = visit.request, visit.findings[name], visit.cases[name]
        if state is None:
            state = RouteState({}, {}, version=request.version)
        elif request.version < state.version:  # a process that has not been reloaded yet
            return
        elif request.version > state.newest.request.version or state.is_settled:
            if finding.is_after_start:
                return  # the next request decides
            old = state.choose_case(request)
            outcome = comparing.compare_cases(finding.about.measure, old, case, self._project)
            if state.is_settled:
                outcome = Outcome("back", "it has occurred again")
            if outcome.change == "same" and not is_certain(request.version):
                return
            if outcome.change != "same" or request.version > state.version + 1:  # else no new edit
                state = replace(state, outcome=outcome, position=position)
                visit.outcomes[name] = outcome
        elif state.outcome.change == "unconfirmed" or state.outcome.lacks_rows:
            state = replace(state, outcome=Outcome())
        others = [item for item in state.cases.items() if item[0] != request.name]
        cases = dict([*others[1 - _URLS_MAX :], (request.name, case)])
        firsts = {url: state.first_queries.get(url, request.n_queries) for url in cases}
        state = replace(state, cases=cases, first_queries=firsts, version=request.version)
        self._store(name, request, state)

    def _note_absence(
        self,
        name: str,
        about: Code,
        states: dict[str, RouteState],
        visit: Visit,
        position: int,
        accepted: NamedFinding | None,
    ) -> None:
        state, request = states[name], visit.request
        if request.name in state.unrepeated and not request.has_failed:
            state = replace(state, unrepeated=[u for u in state.unrepeated if u != request.name])
            self._store(name, request, state)
        if state.is_settled or request.version < state.version:
            return
        if accepted:
            outcome = Outcome("ignored", f"by the comment at {printable(str(accepted.source))}")
        elif request.version == state.newest.request.version:
            self._note_same_code(name, about, state, visit)
            return
        elif about.measure == "loops":
            outcome = self._judge_loops(name, states, visit)
        elif state.is_intermittent:
            outcome = Outcome(
                "unconfirmed", "it came and went before; repeat this request ten times"
            )
        else:
            outcome = comparing.judge_absence(
                about, state.choose_case(request), request, self._project
            )
            others = [
                url for url in state.cases if url != request.name and about.measure == "error"
            ]
            state = replace(state, unrepeated=others)
        if (outcome, request.version) != (state.outcome, state.version):
            if outcome.change != "unconfirmed" or comparing.was_edited(state.newest, self._project):
                visit.outcomes[name] = outcome  # otherwise nobody has tried to fix it
            state = replace(state, outcome=outcome, version=request.version, position=position)
            self._store(name, request, state)

    def _note_same_code(self, name: str, about: Code, state: RouteState, visit: Visit) -> None:
        """The data or chance made the difference."""
        request, old = visit.request, state.choose_case(visit.request)
        if about.measure == "loops":
            doubt = comparing.judge_loops(old, request, self._project, ())
            outcome = state.outcome._replace(
                lacks_rows=bool(doubt and doubt.lacks_rows and doubt != comparing.NO_SIGN)
            )
            self._store(name, request, replace(state, outcome=outcome))
            return
        is_same = (old.request.name, old.request.version) == (request.name, request.version)
        if (
            is_same
            and comparing.judge_absence(about, old, request, self._project).change == "fixed"
        ):
            self._store(name, request, replace(state, is_intermittent=True))

    def _judge_loops(self, name: str, states: dict[str, RouteState], visit: Visit) -> Outcome:
        """If a new finding has its loop, such as after a renaming, that takes over its state."""
        state, request = states[name], visit.request
        old = state.choose_case(request)
        known = {other for other, own in states.items() if not own.is_settled}
        taken = [call for other in known & visit.cases.keys() for call in visit.cases[other].loops]
        if not (doubt := comparing.judge_loops(old, request, self._project, taken)):
            if comparing.has_fewer_rows(old.request, request):
                return Outcome("fixed", "the loop is gone")  # the figures would claim too much
            # The last fix of a request gives the whole gain.
            n_first = old.request.n_queries if taken else state.first_queries[old.request.name]
            return Outcome("fixed", comparing.count_queries(n_first, request.n_queries))
        for other in sorted(visit.cases.keys() - known):
            if any(comparing.is_alike(a, b) for a in old.loops for b in visit.cases[other].loops):
                states[other] = state
                return Outcome("replaced", "a newer finding describes this loop")
        return doubt

    def _store(self, name: str, request: Request, state: RouteState) -> None:
        self._database.store_route_state(name, request.route, state, _ROUTES_MAX)
