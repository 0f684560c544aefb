"""The rules about queries, HTTP calls, agents and telemetry, span by span as their pages say.

Each returns, for each service, its cases, their spans and their cost.
"""

from __future__ import annotations

import re
from itertools import pairwise

from tests.oracles.requests import (
    CLIENT,
    MS,
    PRODUCER,
    SERVER,
    Spans,
    ancestors,
    by,
    call_key,
    covered,
    endpoint,
    entry,
    failed,
    get,
    in_order,
    is_local,
    length,
    method,
    service,
    statement,
    status,
    url,
)

MOST, REDIRECTS = 0.501, (301, 307, 308)


def sums(cases):
    """Of (a span of the service, spans, cost) for each case."""
    return sorted(
        (key, len(own), sum(case[1] for case in own), sum(case[2] for case in own))
        for key, own in by(cases, lambda case: (service(case[0]),)).items()
    )


def count_in_turn(spans):
    n, free = 0, 0
    for span in sorted(spans, key=lambda span: (span.end, span.start)):
        if span.start >= free:
            n, free = n + 1, span.end
    return n


def keep_usual(cases, every, share, least=1, key=call_key):
    """The cases that are that share of all spans with their service and key."""
    alike = by(every, lambda span: (service(span), key(span)))
    found = by(cases, lambda span: (service(span), key(span))).items()
    return [s for k, own in found if len(own) >= max(least, share * len(alike[k])) for s in own]


def is_write(span):
    return (statement(span) or "").startswith("UPDATE")


class Faults(Spans):
    def _requests(self):
        """The calls of each."""
        return map(in_order, by(self.calls(with_roots=True), lambda call: id(entry(call))).values())

    def _above(self, span):
        return self.wrapper(span).parent

    def slow_query(self):
        def time(query):
            inner = [s for s in self.spans if statement(s) and self._above(s) is query]
            return max(map(length, inner or [query]))

        def is_slow(query):
            share = self.limits.slow_query_share * length(entry(query))
            return time(query) >= max(self.limits.slow_query_ms * MS, share)

        is_work = re.compile("UPDATE|SELECT a").match
        queries = [s for s in self.calls() if is_work(statement(s) or "") and not failed(s)]
        slow = [*filter(is_slow, queries)]
        often = keep_usual(slow, queries, MOST) + keep_usual(slow, queries, 0.1, least=5)
        return sums((s, 1, time(s)) for s in {id(s): s for s in often}.values())

    def duplicate_query(self):
        def identify(query):
            values = get(query, "db.query.parameter.0")
            is_read = (statement(query) or "").startswith("SELECT a") and not failed(query)
            database = get(query, "server.port"), get(query, "db.namespace")
            is_known = is_read and (values or "?" not in statement(query))
            return is_known and (statement(query), values, database)

        def is_duplicate(run, calls):
            idle = (b.start - a.start - covered(calls, a.start, b.start) for a, b in pairwise(run))
            is_poll = 2 * sum(time >= 100 * MS for time in idle) >= len(run) - 1
            n = len(run) if get(run[0], "server.port") else count_in_turn(run)
            return n >= self.limits.duplicate_queries and not is_poll

        cases = []
        for calls in self._requests():
            periods = [[]]
            for call in calls:
                periods += [[]] * (is_write(call) or statement(call) in {"COMMIT", "ROLLBACK"})
                periods[-1].append(call)
            runs = (run for own in periods for key, run in by(own, identify).items() if key)
            runs = [run for run in runs if is_duplicate(run, calls)]
            for own in by(runs, lambda run: call_key(run[0])).values():
                cost = sum(length(query) for run in own for query in run[1:])
                cases.append((own[0][0], sum(map(len, own)), cost))
        return sums(cases)

    def sent_before_commit(self):
        cases = []
        for calls in self._requests():
            sends = [s for s in self.spans if s.kind == PRODUCER and entry(s) is entry(calls[0])]
            writes, saved = None, 0
            for call in calls if sends else ():
                text = statement(call)
                if text == "BEGIN":
                    writes = []
                elif writes is None:
                    continue
                elif is_write(call):
                    writes.append(call)
                elif text == "SAVEPOINT s":
                    saved = len(writes)
                elif text == "ROLLBACK TO s":
                    del writes[saved:]
                elif text in {"COMMIT", "ROLLBACK"}:
                    if text == "COMMIT" and writes:
                        cases += [s for s in sends if writes[0].start < s.start < call.start]
                    writes = None
        return sums([(send, 1, 0) for send in cases])

    def database_deadlock(self):
        calls = (call for calls in self._requests() for call in calls)
        return sums([(one, 1, length(one)) for one in calls if one.error == "deadlock detected"])

    def call_in_transaction(self):
        enclosed = []
        for calls in self._requests():
            inside, is_open = None, False
            for call in calls:
                control = statement(call)
                if control == "BEGIN" and not failed(call):
                    inside, is_open = [], get(call, "db.system.name") != "sqlite"
                elif control in {"COMMIT", "ROLLBACK"}:
                    enclosed += [one for one in inside or [] if one.end <= call.start + MS]
                    inside = None
                elif inside is not None and method(call) and is_open:
                    inside.append(call)
                is_open |= is_write(call)
        slow = [s for s in enclosed if length(s) >= self.limits.transaction_call_ms * MS]
        return sums((call, 1, length(call)) for call in keep_usual(slow, enclosed, MOST))

    def many_attempts(self):
        return sums(
            (run[0], len(run), run[-1].end - run[0].end)
            for run in self.attempts(throttled=429)
            if len(run) >= self.limits.many_attempts and self.is_call(run[0])
        )

    def redirect(self):
        cost, moved, follow, limits = {}, [], set(), self.limits
        for every in self._requests():
            calls = [call for call in every if call_key(call)[1] == "url"]
            for nth, call in enumerate(calls):
                later = [one for one in calls[nth + 1 :] if one.start >= call.end - MS]
                later = later or calls[nth + 1 :][-1:]
                is_followed = later and later[0].start - call.end <= limits.redirect_ms * MS
                if is_followed and status(call) in REDIRECTS and status(later[0]) not in REDIRECTS:
                    follow.add(id(later[0]))
                answers = [one for one in self.children(call) if one.kind == SERVER]
                own = answers if 200 <= status(call) < 300 else [call] * bool(is_followed)
                if redirects := [one for one in own if status(one) in REDIRECTS]:
                    moved.append(call)
                    cost[id(call)] = length(redirects[0])
        every = [call for call in self.calls(with_roots=True) if id(call) not in follow]
        usual = keep_usual(moved, every, limits.redirect_share, limits.redirect_calls)
        return sums((call, 1, cost[id(call)]) for call in usual)

    def new_connection(self):
        cases, limits = [], self.limits
        http = [span for span in self.of_kind(CLIENT) if method(span)]
        http = [span for span in http if not any(self._above(inner) is span for inner in http)]
        for calls in map(in_order, by(http, lambda call: id(call.on)).values()):
            time = {}
            for socket in (
                s for s in self.spans if s.name == "tcp.connect" and s.on is calls[0].on
            ):
                begun = [call for call in calls if call.start <= socket.start][-1:]
                later = [call for call in calls if call.start > socket.start][:1]
                owners = [call for call in begun if socket.end <= call.end]
                owners += [call for call in later if call.start <= socket.end + 5 * MS]
                owners *= get(socket, "server.port") == 80
                for call in [socket.parent] if socket.parent.kind == CLIENT else owners[:1]:
                    time[id(call)] = max(time.get(id(call), 0), length(socket))
            could_reuse = [
                call
                for last, call in pairwise(calls)
                if -MS < call.start - last.end < limits.connection_idle_ms * MS
                and call.start > last.start
                and not failed(last)
            ]
            cold = [call for call in could_reuse if id(call) in time]
            if len(cold) >= max(
                limits.connection_calls, limits.connection_share * len(could_reuse)
            ):
                cases += [(call, 1, time[id(call)]) for call in cold]
        return sums(cases)

    def tool_loop(self):
        def identify(span):
            arguments = get(span, "gen_ai.tool.call.arguments", "input.value")
            result = get(span, "gen_ai.tool.call.result", "output.value").split()[0]
            return id(entry(span)), get(span, "gen_ai.tool.name", "tool.name"), arguments, result

        runs = by((span for span in self.spans if span.name == "tool"), identify).values()
        return sums(
            (run[0], n, run[-1].end - run[0].end)
            for run in map(in_order, runs)
            if (n := count_in_turn(run)) >= self.limits.tool_loop_calls
        )

    def credentials(self):
        pattern = re.compile(r"[?&](?:api_key|token|access_token)=(?!REDACTED)\w{8}")
        return sums((span, 1, 0) for span in self.spans if pattern.search(url(span) or ""))

    def instrumented_twice(self):
        def are_alike(first, second):
            apart = abs(first.start - second.start) + abs(first.end - second.end)
            overlap = first.start < second.end and second.start < first.end
            same = first.on is second.on and endpoint(first) == endpoint(second)
            return (
                same
                and overlap
                and apart
                <= max(
                    2 * MS,
                    max(length(first), length(second))
                    // (10 if first.library == second.library else 2),
                )
            )

        def count_callees(call):
            return sum(child.kind == SERVER for child in self.children(call)) == 1

        http, pairs = [span for span in self.of_kind(SERVER, CLIENT) if method(span)], []
        for span in (span for span in http if self._above(span)):
            outer = entry(span) if span.kind == SERVER else self._above(span)
            is_only = span.kind == SERVER or len(self.steps(outer)) == 1
            if outer is not span and outer.kind == span.kind and method(outer) and is_only:
                pairs.append((outer, span))
        siblings = (span for span in http if self._above(span))
        place = lambda s: (id(self._above(s)), s.kind, url(s) or endpoint(s))  # noqa: E731
        for a, b in (
            pair for own in by(siblings, place).values() for pair in pairwise(in_order(own))
        ):
            n = count_callees(a) + count_callees(b)
            is_one_call = n == 1 or (n == 0 and a.library != b.library)
            if (a.parent.kind == CLIENT if a.kind == SERVER else is_one_call) and are_alike(a, b):
                pairs.append((b, a) if a.library > b.library else (a, b))
        pairs = [pair for pair in pairs if are_alike(*pair)]
        seconds = {id(second) for _first, second in pairs}
        pairs = by((pair for pair in pairs if id(pair[0]) not in seconds), lambda pair: id(pair[0]))
        seconds = {id(in_order(pair[1] for pair in own)[0]) for own in pairs.values()}
        usual = keep_usual(
            [own[0][0] for own in pairs.values()],
            [span for span in http if id(span) not in seconds],
            self.limits.twice_share,
            self.limits.twice_spans,
            lambda span: (span.kind, span.library),
        )
        return sums((span, 1, 0) for span in usual)

    def wrong_parent(self):
        def fits(call, server):
            above = [*map(id, ancestors(call))]
            if (
                call.trace != server.trace
                or service(call) == service(server)
                or id(server) in above
            ):
                return False
            if server.parent and id(server.parent) not in above:
                return False
            if endpoint(call) and endpoint(server):
                return endpoint(call) == endpoint(server) and call.start <= server.start < call.end
            within = call.start <= server.start < call.end and server.end <= call.end
            return within and length(server) >= 0.8 * length(call)

        calls = [
            call for call in self.of_kind(CLIENT) if not statement(call) and not self.steps(call)
        ]
        servers = [s for s in self.of_kind(SERVER) if not is_local(s)]
        servers = [s for s in servers if not s.parent or s.parent.kind not in {CLIENT, PRODUCER}]
        each = ([call for call in calls if fits(call, server)] for server in servers)
        return sums((own[0], 1, 0) for own in each if len(own) == 1)
