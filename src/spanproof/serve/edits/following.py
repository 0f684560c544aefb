"""Takes each new request through the faults of its route, and stores what became of them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from itertools import product
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import replace

from spanproof.calls.requests import Requests
from spanproof.findings.faults import NamedFinding
from spanproof.findings.verdicts import Code
from spanproof.page.documents.findings import Change
from spanproof.recording import Recording
from spanproof.serve.dev.versions import is_certain
from spanproof.serve.edits import comparing, loops, remarks
from spanproof.serve.edits.history import Edit, History
from spanproof.serve.edits.measuring import Measurements
from spanproof.serve.edits.records import BACK, Case, Outcome, Request, RouteState, Visit
from spanproof.serve.edits.signs import Doubt, Sign, has_fewer_rows, was_edited
from spanproof.serve.faults.database import Database
from spanproof.serve.faults.exposure import Affected
from spanproof.serve.judge.checking import Answer
from spanproof.topics.registry import BUILT_IN

_ROUTES_MAX: Final = 40  # of a fault
_URLS_MAX: Final = 5  # of a route
_REMEMBERED_MAX: Final = 1000
_FOLLOWED_MAX: Final = 100_000


class CheckedRequest(NamedTuple):
    """A request, with what the checks have found. The mappings are by fault.

    position  that of its trace in the store
    cases     of those `findings` that one request can show
    may_have  the faults that it has, and those whose cases are not all known
    accepted  the findings, of any request, that a comment in the source hides
    stopped   the checks that gave up
    """

    request: Request
    position: int
    findings: Mapping[str, NamedFinding]
    cases: Mapping[str, Case]
    may_have: set[str]
    accepted: Mapping[str, NamedFinding]
    stopped: tuple[str, ...] = ()


class Follower:
    """Follows faults through edits, and commits nothing.

    `visits` and `replayed` grow until the judge takes them.
    """

    def __init__(self, database: Database, project: Path) -> None:
        self._database, self._project = database, project
        self._history = History(project)
        self._last: dict[str, Request] = {}  # by name
        self._followed: dict[tuple[int, int], None] = {}  # by the id and the start of their span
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
        """Follow the requests of the new traces, which are those in `positions`.

        The database has their faults already. A trace with late spans is new more than once, but
        each of its requests is followed only the first time.
        """
        measurements = Measurements(recording, self._project, version)
        causes = {fault.id: fault.example for fault in answer.faults}
        find_faults = self._database.identities.find_faults
        accepted = {name: finding for finding in answer.accepted for name in find_faults(finding)}
        by_request = defaultdict(set)
        for name, spans in affected.items():
            for row in recording.requests.entry[spans.span].tolist():
                by_request[row].add(name)
        # Of these faults, not every case is listed.
        unlisted = {name for name, spans in affected.items() if not spans.is_complete}
        for row, position, request in measurements.list_requests(positions):
            if not self._is_new(recording.requests, row):
                continue
            findings = {name: cause for name, cause in causes.items() if name in by_request[row]}
            cases = {
                name: measurements.describe_case(finding, request)
                for name, finding in findings.items()
                if _is_shown_by_one_request(finding)
            }
            may_have = by_request[row] | unlisted
            checked = CheckedRequest(
                request, position, findings, cases, may_have, accepted, (*answer.stopped,)
            )
            self.follow_request(checked, was_checked)

    def follow_request(self, checked: CheckedRequest, was_checked: Callable[[str], bool]) -> None:
        """Store what this request shows of each fault of its route, and add it to `visits`.

        `was_checked` says whether the rule of a code has given an answer.
        """
        request = checked.request
        self._history.note_version(request.version)
        states = self._database.list_route_states(request.route)
        visit = Visit(request, self._remember(request), {}, {}, {}, checked.stopped)
        for name, finding in checked.findings.items():
            if not _is_hidden_by_crash(request, states.get(name)):
                visit.findings[name] = finding
                if name in checked.cases:
                    visit.cases[name] = checked.cases[name]
        # Absent faults come first, since a new finding may take over the state of one.
        for name in sorted(states.keys() - checked.may_have):
            code = self._database.find_fault(name).summary.description.code
            about = BUILT_IN.about(code)
            if was_checked(code) and about.measure != "replay":
                self._note_absence(name, about, states, visit, checked)
        for name in visit.cases:
            self._note_case(name, states.get(name), visit, checked.position)
        self.visits.append(visit)

    def _is_new(self, requests: Requests, row: int) -> bool:
        """Return False if it has been asked about this request before."""
        key = int(requests.tiebreak[row]), int(requests.start[row])
        if key in self._followed:
            return False
        self._followed[key] = None
        if len(self._followed) > _FOLLOWED_MAX:
            del self._followed[next(iter(self._followed))]
        return True

    def _remember(self, request: Request) -> Request | None:
        """Keep it as the last request with its URL, and return the one before it."""
        earlier = self._last.pop(request.name, None)
        self._last[request.name] = request
        if len(self._last) > _REMEMBERED_MAX:
            del self._last[next(iter(self._last))]
        return earlier

    def _note_case(self, name: str, state: RouteState | None, visit: Visit, position: int) -> None:
        """Store a case of this fault, and compare it with the last if the code is newer."""
        request = visit.request
        if state is None:
            state = RouteState({}, {}, version=request.version)
        elif request.version < state.version:  # a process that has not been reloaded yet
            return
        elif request.version > state.newest.request.version or state.is_settled:
            if visit.findings[name].is_after_start:
                return  # the next request decides
            outcome = self._judge_recurrence(name, state, visit)
            if outcome.change == "same" and not is_certain(request.version):
                return  # it may still have had the old template
            # A version grows by 1 when it becomes certain, which is no new edit.
            is_new_edit = request.version > state.version + 1
            if outcome.change != "same" or is_new_edit:
                state = replace(state, outcome=outcome, position=position)
                visit.outcomes[name] = outcome
        elif state.outcome.change == "unconfirmed" or state.outcome.lacks_rows:
            state = replace(state, outcome=Outcome())  # it is known to have the fault
        case = visit.cases[name]
        case = replace(case, code=self._history.hash_files(case.files, request))
        self._store(name, request, _add_case(state, case))

    def _judge_recurrence(self, name: str, state: RouteState, visit: Visit) -> Outcome:
        if state.is_settled:
            return BACK
        measure, old = visit.findings[name].about.measure, state.choose_case(visit.request)
        trend = comparing.compare_cases(measure, old, visit.cases[name], self._project)
        return remarks.describe_trend(trend, measure, old.request, visit.request)

    def _note_absence(
        self,
        name: str,
        about: Code,
        states: dict[str, RouteState],
        visit: Visit,
        checked: CheckedRequest,
    ) -> None:
        """Store what it means that the request lacks this fault of its route."""
        state, request = states[name], visit.request
        if request.name in state.unrepeated and not request.has_failed:
            state = replace(state, unrepeated=_list_others(state.unrepeated, request))
            self._store(name, request, state)
        if state.is_settled or request.version < state.version:
            return
        if name in checked.accepted:
            outcome = remarks.describe_comment(checked.accepted[name])
        elif request.version == state.newest.request.version:
            self._note_same_code(name, about, state, request)
            return
        elif about.measure == "loops":
            outcome = self._judge_loops(name, states, visit)
            outcome = self._weigh_edit(outcome, about, state.choose_case(request), request)
        else:
            outcome = self._judge_absence(about, state, request)
            # An error can depend on the values in a URL, so the other URLs may still have it.
            others = _list_others(state.cases, request) if about.measure == "error" else []
            state = replace(state, unrepeated=others)
        if (outcome, request.version) == (state.outcome, state.version):
            return  # the user has read just this about this code
        if self._is_worth_telling(outcome, about, state, request):
            visit.outcomes[name] = outcome
        state = replace(state, outcome=outcome, version=request.version, position=checked.position)
        self._store(name, request, state)

    def _is_worth_telling(
        self, outcome: Outcome, about: Code, state: RouteState, request: Request
    ) -> bool:
        """Return False for a doubt about a fault that nobody has tried to fix."""
        if outcome.change != "unconfirmed" or was_edited(state.newest, self._project):
            return True
        # The cause of an error often lies in a function that has returned.
        edit = self._history.find_edit(state.newest, request)
        return about.measure == "error" and edit in (Edit.ELSEWHERE, Edit.AT_FAULT)

    def _note_same_code(self, name: str, about: Code, state: RouteState, request: Request) -> None:
        """Note that the code which had the fault lacks it now, because of the data or by chance."""
        old = state.choose_case(request)
        if about.measure == "loops":
            doubt = loops.doubt_loops(old, request, self._project, ())
            lacks_rows = doubt is not None and doubt.shows_short_list
            outcome = state.outcome._replace(lacks_rows=lacks_rows)
            self._store(name, request, replace(state, outcome=outcome))
        elif (old.request.name, old.request.version) == (request.name, request.version):
            answer = comparing.judge_absence(about.measure, old, request, self._project)
            if isinstance(answer, Sign):  # it looks fixed, although nothing was edited
                self._store(name, request, replace(state, is_intermittent=True))

    def _judge_absence(self, about: Code, state: RouteState, request: Request) -> Outcome:
        old, is_error = state.choose_case(request), about.measure == "error"
        if is_error and old.request.version < state.newest.request.version:
            old = state.newest  # its own URL may not have had it in that code
        answer = comparing.judge_absence(about.measure, old, request, self._project)
        if state.is_intermittent and not (is_error and isinstance(answer, Doubt)):
            return self._weigh_edit(remarks.INTERMITTENT, about, old, request)
        if isinstance(answer, Doubt):
            return remarks.describe_doubt(answer, about.measure, old, request)
        outcome = remarks.describe_fix(answer, about, old, request)
        return self._weigh_edit(outcome, about, old, request)

    def _weigh_edit(self, outcome: Outcome, about: Code, old: Case, request: Request) -> Outcome:
        """Return a doubt in place of an outcome that leads to "fixed" without a fitting edit."""
        if outcome.change != "fixed" and outcome != remarks.INTERMITTENT:
            return outcome
        edit = self._history.find_edit(old, request)
        doubt = comparing.doubt_edit(about.measure, edit, old.request, request)
        return remarks.describe_doubt(doubt, about.measure, old, request) if doubt else outcome

    def _judge_loops(self, name: str, states: dict[str, RouteState], visit: Visit) -> Outcome:
        """Return the outcome of an N+1 that the request lacks.

        If a new finding has its loop, such as after a renaming, that takes over its state.
        """
        state, request = states[name], visit.request
        old = state.choose_case(request)
        open_faults = {fault for fault in states if not states[fault].is_settled}
        still_there = open_faults & visit.cases.keys()
        taken = [loop for fault in still_there for loop in visit.cases[fault].loops]
        doubt = loops.doubt_loops(old, request, self._project, taken)
        if doubt is None:
            # The last fix of a request gives the whole gain.
            n_before = old.request.n_queries if taken else state.first_queries[old.request.name]
            is_shorter = has_fewer_rows(old.request, request)
            return remarks.describe_fixed_loop(n_before, request.n_queries, is_shorter=is_shorter)
        for new_fault in sorted(visit.cases.keys() - open_faults):
            pairs = product(old.loops, visit.cases[new_fault].loops)
            if any(loops.may_have_become(loop, new_loop) for loop, new_loop in pairs):
                states[new_fault] = state
                return remarks.REPLACED
        return remarks.describe_doubt(doubt, "loops", old, request)

    def _store(self, name: str, request: Request, state: RouteState) -> None:
        self._database.store_route_state(name, request.route, state, _ROUTES_MAX)


def _is_shown_by_one_request(finding: NamedFinding) -> bool:
    """Return whether requests can be compared for its kind of fault, and it lies in one trace."""
    return bool(finding.about.measure) and len(set(finding.trace_ids)) == 1


def _is_hidden_by_crash(request: Request, state: RouteState | None) -> bool:
    """Return whether the request has crashed, and the last case of this known fault had not.

    An error page may make queries of its own, so a crash tells nothing of a known loop.
    """
    return request.has_failed and state is not None and not state.newest.request.has_failed


def _add_case(state: RouteState, case: Case) -> RouteState:
    """Return the state with this case as the newest, and without the URLs that are too old."""
    request = case.request
    urls = _list_others(state.cases, request)[1 - _URLS_MAX :]
    cases = {url: state.cases[url] for url in urls} | {request.name: case}
    first_queries = {url: state.first_queries.get(url, request.n_queries) for url in cases}
    return replace(state, cases=cases, first_queries=first_queries, version=request.version)


def _list_others(urls: Iterable[str], request: Request) -> list[str]:
    return [url for url in urls if url != request.name]
