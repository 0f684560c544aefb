"""Requests with the marks of `dev`, as spans, and the judge's steps from those to their lines."""

from dataclasses import replace

from tests.support.edited_code import EDITED, ROUTE
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.growth_worlds import record_catalog
from tests.support.judged_store import make_options
from tests.support.request_worlds import Script

from spanproof import Recording
from spanproof.serve.edits.following import Follower
from spanproof.serve.edits.remarks import describe_visit
from spanproof.serve.edits.replays import follow_replays
from spanproof.serve.faults.cases import parse_ids
from spanproof.serve.faults.collecting import Scope, collect_occurrences
from spanproof.serve.faults.exposure import WindowRequests
from spanproof.serve.faults.identities import identify_fault
from spanproof.serve.faults.states import find_state
from spanproof.serve.faults.summaries import Arrival
from spanproof.serve.judge.checking import run_checks

WEB = host("web")
SCHEMA = """
CREATE TABLE book (id INTEGER PRIMARY KEY, title, year, added datetime);
CREATE INDEX by_year ON book (year);
"""


def make_query(statement, line=2, more=None):
    """Return the attributes of a query from this line of `views.py`."""
    place = {"code.file.path": "views.py", "code.line.number": line, "code.function.name": "view"}
    return {"db.system": "sqlite", "db.statement": statement} | place | (more or {})


def make_checked_query(statement, line=2):
    """Return a query for which `dev` has read the indexes of `SCHEMA`."""
    return make_query(statement, line, {"spanproof.db.catalog": record_catalog(SCHEMA)})


def make_loop(n_queries, table="author", line=2, more=None):
    statement = f"SELECT name FROM {table} WHERE id = "
    return [make_query(f"{statement}{number}", line, more) for number in range(n_queries)]


class Window(Script):
    """Requests to one service, one after another."""

    def __init__(self, seed=0, version=EDITED):
        super().__init__(seed)
        self.version, self._now_ms = version, 0

    def request(self, queries=(), *, url="/books", rows="", status=200, query_ms=1, more=None):
        """Add a request, and return its span. `more` has further attributes; None removes one."""
        route = url.partition("?")[0]
        attributes = {
            "http.request.method": "GET",
            "http.route": route,
            "http.target": url,
            "http.status_code": status,
            "spanproof.code.version": str(self.version),
            "spanproof.request.queries": len(queries),
            "spanproof.request.rows": rows,
        } | (more or {})
        present = {key: value for key, value in attributes.items() if value is not None}
        start, length = self._now_ms, len(queries) * query_ms + 2
        entry = self.add(WEB, f"GET {route}", SERVER, start, length, None, present)
        for number, query in enumerate(queries):
            self.add(WEB, "SELECT", CLIENT, start + 1 + number * query_ms, query_ms, entry, query)
        self._now_ms += length + 10
        return entry

    def open(self):
        return Recording(self.table, config=False)

    def list_positions(self, position=1):
        return dict.fromkeys((span.trace.hex() for span in self.spans), position)

    def check(self, project, recording, checks=("pattern",), assign=identify_fault):
        options = make_options()
        options = replace(options, plan=options.plan.adapt_to_development(project))
        return run_checks(options, recording, list(checks), assign, self.version)


class Judging:
    """What the judge of `dev` does with each window, without a store of spans."""

    def __init__(self, database, project):
        self.database, self._project = database, project
        self.version, self._number = EDITED, 0
        self._follower = Follower(database, project)

    def edit(self):
        self.version += 10

    def open_window(self):
        self._number += 1
        return Window(self._number, self.version)

    def list_states(self):
        """Return the state of each fault of the usual route, as the page has it."""
        faults = map(self.database.find_fault, self.database.list_route_states(ROUTE))
        return [find_state(fault.summary, fault.watch, None).state for fault in faults]

    def list_lines(self, window, *, lists_cases=True):
        """Return the change and the remark of each of its requests."""
        recording, positions, answer, affected = self._store(window, ["pattern"])
        if not lists_cases:  # as if there were too many
            affected = {
                fault: cases._replace(span=cases.span[:0], is_complete=False)
                for fault, cases in affected.items()
            }
        follower = self._follower
        follower.follow(recording, window.version, positions, answer, affected, lambda _code: True)
        lines = [describe_visit(visit, self.database.matters) for visit in follower.visits]
        follower.visits.clear()
        return [(line.change, line.remark) for line in lines]

    def list_replayed(self, window, *, is_new=True, accepts=False):
        """Return the changes that its records of replays make. A comment `accepts` their races."""
        recording, positions, answer, _affected = self._store(window, ["replay"])
        if accepts:
            answer = answer._replace(faults=[], accepted=answer.findings)
        changes = follow_replays(self.database, recording, positions if is_new else {}, answer)
        return [change for _fault, change in changes]

    def _store(self, window, checks):
        database, number = self.database, self._number
        recording, positions = window.open(), window.list_positions(number)
        assign, arrival = database.identities.assign_fault, Arrival(number, number)
        answer = window.check(self._project, recording, checks, assign)
        scope = Scope(number, "traces", dict.fromkeys(positions, arrival), arrival)
        drawn = {fault.id for fault in answer.faults}  # so that no time goes into their cards
        found = collect_occurrences(scope, recording, answer.findings, answer.faults, assign, drawn)
        database.occurrences.replace(number, "traces", found.occurrences, parse_ids(positions))
        database.watch(WindowRequests(recording, positions), found, lambda _code: True, number)
        database.close_window(number)
        return recording, positions, answer, found.affected
