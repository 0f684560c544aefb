"""The rules of `pattern`, span by span as their pages define them."""

from __future__ import annotations

import math
from itertools import pairwise
from statistics import correlation, median

from numpy import percentile
from tests.oracles.requests import (
    CLIENT,
    INTERNAL,
    MS,
    SERVER,
    Spans,
    ancestors,
    by,
    by_end,
    call_key,
    covered,
    endpoint,
    entry,
    failed,
    get,
    in_order,
    is_local,
    is_served,
    length,
    method,
    operation,
    path,
    repeats_by_design,
    service,
    status,
    target,
    totals,
    url,
)


def overlap(spans):
    """The most at once, where a start that is a whole millisecond may be up to one later."""
    later = MS * all(span.start % MS == 0 for span in spans)
    times = [(min(span.start + later, span.end - 1), span.end) for span in spans]
    return max(sum(a <= start < b for a, b in times) for start, _end in times)


class Patterns(Spans):
    def attempts(self, throttled=None):
        runs = []
        for parent in self.spans:
            children = in_order(map(self.wrapped, self.children(parent)))
            alike = by(children, lambda s: (id(s.on), s.name, s.kind, target(s)))
            for first, *later in alike.values():
                runs.append([first])
                for span in later:
                    last = runs[-1][-1]
                    final = status(last) == 401 or (status(last) == 409 and method(last) != "GET")
                    if (
                        (failed(last) or failed(self.wrapper(last)) or status(last) == throttled)
                        and not final
                        and span.start >= last.end
                    ):
                        runs[-1].append(span)
                    else:
                        runs.append([span])
        return [run for run in runs if len(run) >= 2]

    def retries(self):
        runs, limits = self.attempts(), self.limits

        def above(run, span):
            return [id(one) for one in ancestors(span) if any(one is mine for mine in run)]

        def nested(run):
            below = [span for other in runs for span in other if above(run, span)]
            own = run[0].kind != CLIENT and entry(run[0])
            below = [s for s in below if s.kind != INTERNAL or target(s) or entry(s) is own]
            aims = by(below, lambda s: (service(s), s.kind, target(s) or s.name)).values()
            sizes = [len(own) for own in aims if len({above(run, s)[0] for s in own}) >= 2]
            return max((n for n in sizes if n >= limits.retry_nested), default=0)

        cases, storms = [], [run for run in runs if nested(run)]
        for run in runs:
            pause = median(b.start - a.end for a, b in pairwise(run))
            tight = url(run[0]) and len(run) >= limits.retry_tight
            tight = tight and pause < limits.retry_pause_ms * MS
            if (nested(run) or tight) and not any(above(storm, run[0]) for storm in storms):
                n = nested(run) or len(run)
                how = "nested" if nested(run) else "tight"
                cases.append(((service(run[0]),), n, (how == "nested", n)))
        return totals(cases)

    def abandoned(self):
        cases, limits, runs = [], self.limits, self.attempts()
        for server in self.of_kind(SERVER):
            caller = server.parent
            if not caller or self.is_scheduled(server):
                continue
            if 0 < status(caller) == status(server) or 0 < status(caller) < 300:
                continue
            unanswered = caller.kind == CLIENT and method(caller) and not status(caller)
            above = filter(None, (caller.parent, self.wrapper(caller).parent))
            cancelled = unanswered and status(server) and any(map(failed, above))
            if not failed(caller) and not cancelled:
                continue
            hung_up = unanswered and failed(caller) and not failed(server)
            end = self.busy_until(server) if hung_up else server.end
            remote = caller.kind == CLIENT or (caller.kind == SERVER and caller.on is not server.on)
            least = max(limits.abandoned_ms * MS, limits.abandoned_share * length(caller))
            if remote and end - server.start - length(caller) >= least:
                run = next((run for run in runs if any(one is caller for one in run)), [caller])
                done = [s for one in run for s in self.children(one) if s.kind == SERVER]
                key = service(caller), service(server), operation(server)
                cases.append((key, 1, sum(not failed(one) for one in done)))
        return totals(cases)

    def repeats(self):
        limits, cases = self.limits, []
        least = min(limits.n_plus_one_calls, limits.n_plus_one_many)
        calls = [call for call in self.calls() if not failed(call)]
        series = by(calls, lambda s: (id(entry(s)), call_key(s))).items()
        for (_entry, key), own in [*series, *self.dominating_operations()]:
            top, in_turn, free = entry(own[0]), 0, -1
            for span in by_end(own):
                in_turn, free = (in_turn + 1, span.end) if span.start >= free else (in_turn, free)
            time = max(limits.n_plus_one_ms * MS, limits.n_plus_one_share * length(top))
            slow = in_turn >= limits.n_plus_one_calls and covered(own) >= time
            at_once = key[1] == "statement" and len(own) >= 10 and key[2].startswith("SELECT")
            varied = key[1] != "url" or len({url(s) or path(s) for s in own}) >= least
            per_item = not repeats_by_design(key) and (varied or self.looks_up_again(own))
            if per_item and (slow or at_once or in_turn >= limits.n_plus_one_many):
                route = operation(top) if "/" in top.name or not endpoint(top) else endpoint(top)
                cases.append(((service(top), str(route), key), len(own), len(own)))
        return sorted((key[:1], *rest) for key, *rest in totals(cases))

    def dominating_operations(self):
        """In the tests' worlds, the INTERNAL spans that can qualify have no children."""
        inner = [s for s in self.of_kind(INTERNAL) if not (self.children(s) or failed(s))]
        inner = [s for s in inner if is_served(entry(s)) and s.start < entry(s).end]
        for (top, key), own in by(inner, lambda s: (id(entry(s)), call_key(s))).items():
            time, typical = sum(map(length, own)), median(map(length, own)) * len(own)
            least = max(self.limits.n_plus_one_ms * MS, length(entry(own[0])) / 2)
            is_many = len(own) >= (10 if key[1] == "name" else self.limits.n_plus_one_calls)
            if is_many and least <= time <= min(1.25 * covered(own), 3 * typical):
                yield (top, key), own

    def looks_up_again(self, calls):
        calls = in_order(calls)
        urls = [url(s) or path(s) for s in calls]
        returns = any(urls[n] != urls[n - 1] and urls[n] in urls[:n] for n in range(1, len(urls)))
        pause = self.limits.n_plus_one_pause_ms * MS
        n_pauses = sum(b.start - a.end >= pause for a, b in pairwise(calls))
        polls = n_pauses >= (len(urls) / len(set(urls)) - 1) / 2
        waits = any(length(s) >= 10_000 * MS for s in calls)
        return method(calls[0]) == "GET" and returns and not polls and not waits

    def gap_inside(self):
        cases, limits, busy_until = [], self.limits, self.busy_until
        for span in self.of_kind(SERVER, INTERNAL):
            children, top = self.children(span), entry(span)
            if not is_served(top) or status(top) == 101 or self.wrapped(span) is not span:
                continue
            if not all(child.on is span.on or is_local(child) for child in children):
                continue
            for nth, after in enumerate(children):
                before = max(children[:nth][::-1], key=busy_until, default=None)
                gap = after.start - max(span.start, busy_until(before) if before else 0)
                last, call = before and self.wrapped(before), self.wrapped(after)
                again = before and (last.name, target(last)) == (call.name, target(call))
                if (
                    again
                    or (before and (failed(before) or failed(last)))
                    or get(after, "asgi.event.type")
                ):
                    continue
                least = max(limits.gap_ms * MS, limits.gap_share * length(top))
                if gap >= least and after.start <= min(span.end, top.end):
                    cases.append(((service(span), operation(span)), 1, gap))
        return totals(cases)

    def gap_between(self):
        return totals(
            ((service(s.parent), service(s), operation(s)), 1, gap)
            for s in self.only_servers()
            if (gap := self.lose(s)) >= self.limits.gap_ms * MS
            and gap >= self.limits.gap_share * length(s.parent)
            and not failed(s.parent)
        )

    def serial(self):
        cases, limits = [], self.limits

        def is_read(span):
            slow = length(span) >= limits.serial_call_ms * MS
            return (
                slow
                and method(span) == "GET"
                and not failed(span)
                and "page" not in call_key(span)[2]
            )

        def find_runs(calls):
            runs = []
            for span in in_order(calls):
                last = runs[-1][-1] if runs else None
                follows = last and 0 <= span.start - last.end <= limits.serial_pause_ms * MS
                if follows and is_read(last) and is_read(span) and call_key(last) != call_key(span):
                    runs[-1].append(span)
                else:
                    runs.append([span])
            for run in runs:
                saving = sum(map(length, run)) - max(map(length, run))
                enough = len(set(map(call_key, run))) >= limits.serial_calls
                if enough and saving >= limits.serial_saving_ms * MS:
                    yield run, saving

        taken = set()
        for parent in self.spans:
            children = (s for s in self.children(parent) if is_local(s) and self.wrapper(s) is s)
            for run, saving in find_runs(filter(self.is_call, map(self.wrapped, children))):
                cases.append(((service(parent), operation(parent)), 1, saving))
                taken.update(map(id, run))
        for calls in by(self.calls(), lambda call: id(entry(call))).values():
            top = entry(calls[0])
            for run, saving in find_runs(calls):
                if taken.isdisjoint(map(id, run)):
                    cases.append(((service(top), operation(top)), 1, saving))
        return totals(cases)

    def _servers(self, line):
        """(k, the wait of each span) if the line, in the order of ends, is a queue."""
        limits, ordered = self.limits, in_order(line)
        running = {
            id(span): sum(other.end > span.start for other in ordered[:nth])
            for nth, span in enumerate(ordered)
        }
        best, least_error = None, math.inf
        for k in range(1, len(line) + 1):
            waits = [max(line[i - k].end - s.start, 0) if i >= k else 0 for i, s in enumerate(line)]
            alone = [span for span, wait in zip(line, waits, strict=True) if not wait]
            served = [length(s) - wait for s, wait in zip(line, waits, strict=True) if wait]
            usual, factor = median(map(length, alone)), limits.queue_factor
            n_alike = sum(usual / factor <= time <= usual * factor for time in served)
            fits = len(served) >= limits.queue_waiting
            fits = fits and n_alike >= limits.queue_steady_share * len(served)
            long = sum(waits) >= limits.queue_wait_share * sum(map(length, line))
            orderly = k < 3 or 2 * sum(running[id(span)] < k for span in alone) >= len(alone)
            error = fits and sum(min(abs(t - usual), usual) for t in served) / (usual * len(served))
            if fits and (error < least_error if best else long and orderly):
                best, least_error = (k, waits), error
            elif best:
                break
        return best

    def queue(self):
        lines = by(
            (s for s in self.spans if length(s) and self.wrapped(s) is s),
            lambda s: (id(s.on), operation(s), s.kind),
        ).values()
        lines = [by_end(line) for line in lines if len(line) >= self.limits.queue_spans]
        queues = [(line, *found) for line in lines if (found := self._servers(line))]
        queues = [queue for queue in queues if self._is_beyond_chance(*queue[:2])]
        cases = []
        for line, fitted, _waits in queues:
            k, waits = self._find_size(line, fitted)
            others = [span for other, *_ in queues if other is not line for span in other]
            above = {id(one) for span in others for one in ancestors(span)}
            waiting = [span for span, wait in zip(line, waits, strict=True) if wait]
            if 2 * sum(id(span) in above for span in waiting) < len(waiting):
                key = service(line[0]), operation(line[0]), str(line[0].kind)
                cases.append((key, len(waiting), (sum(waits), k)))
        return totals(cases)

    def _is_beyond_chance(self, line, k):
        n_open = [
            sum(t.start < s.start for t in line) - sum(t.end <= s.start for t in line) for s in line
        ]
        if len(set(n_open)) > 1 and len(set(map(length, line))) > 1:
            least = max(self.limits.queue_correlation, math.tanh(3.72 / math.sqrt(len(line) - 3)))
            if correlation(n_open, list(map(length, line))) >= least:
                return True
        served = [b.end - a.end for a, b in zip(line, line[k:], strict=False) if b.start < a.end]
        return len(served) >= max(4 * k, 16) and (
            percentile([abs(one - median(served)) for one in served], 90)
            < 0.25 * median(served) / math.sqrt(k)
        )

    def _find_size(self, line, k):
        """(the size or None, the waits). No span of a queue in the worlds has work below it."""
        waits = [0] * k + [max(a.end - b.start, 0) for a, b in zip(line, line[k:], strict=False)]
        served = [length(span) - wait for span, wait in zip(line, waits, strict=True)]
        usual = median(time for time, wait in zip(served, waits, strict=True) if not wait)
        of_waiting = median(time for time, wait in zip(served, waits, strict=True) if wait)
        typical = of_waiting, percentile(served, 25), percentile(served, 75)
        return k if all(abs(time - usual) <= usual / (3 * k) for time in typical) else None, waits

    def _follows_ends(self, tasks):
        k, usual = overlap(tasks), median(map(length, tasks))
        delays = [s.start - t.end for s, t in zip(tasks[k:], by_end(tasks), strict=False)]
        n_prompt = sum(delay <= self.limits.pool_delay_share * usual for delay in delays)
        return (k > 1 and delays and n_prompt / len(delays) >= self.limits.queue_steady_share) and (
            tasks[k - 1].start - tasks[0].start <= usual / 2
            or percentile(list(map(abs, delays)), 80) <= 0.2 * usual / k
        )

    def pool(self):
        cases, limits = [], self.limits
        for parent in self.spans:
            children = filter(length, self.children(parent))
            for tasks in by(children, lambda s: (id(s.on), operation(self.wrapped(s)))).values():
                k = max(sum(t.start <= s.start < t.end for t in tasks) for s in tasks)
                if len(tasks) < limits.pool_tasks or not 2 <= k <= len(tasks) / limits.pool_rounds:
                    continue
                delay = limits.pool_delay_share * median(map(length, tasks))
                prompt = sum(any(0 <= s.start - t.end <= delay for t in tasks) for s in tasks[k:])
                full, final = tasks[k - 1].start, tasks[-1].start
                busy = sum(max(min(t.end, final) - max(t.start, full), 0) for t in tasks)
                if prompt >= limits.queue_steady_share * (len(tasks) - k) and (
                    busy >= 1.5 * (final - full)
                ):
                    pooled = [task for task in tasks if task.end > full]
                    if self._follows_ends(pooled):
                        cases.append(((service(tasks[0]),), len(pooled), 0))
        return totals(cases)
