"""The rules about queued work and blocked servers, span by span as their pages say."""

from __future__ import annotations

from itertools import pairwise
from statistics import median

from tests.oracles.faults import sums
from tests.oracles.requests import (
    CLIENT,
    CONSUMER,
    MS,
    PRODUCER,
    SERVER,
    Spans,
    by,
    covered,
    entry,
    failed,
    get,
    in_order,
    is_local,
    is_served,
    length,
    operation,
    service,
    tiebreak,
)


def scheduler(span):
    return next((one for one in (span.parent, span.link) if one and one.kind == PRODUCER), None)


def own_id(span):
    place = get(span, "messaging.destination.partition.id"), get(span, "messaging.kafka.offset")
    own = (*map(str, place),) if None not in place else get(span, "messaging.message.id")
    return own and (get(span, "messaging.destination.name"), str(own))


def consumer(span):
    return service(span), get(span, "messaging.consumer.group.name"), operation(span)


def message(span):
    place = get(span, "messaging.destination.name"), str(get(span, "messaging.kafka.offset"))
    return (own_id(span) or scheduler(span)) and (own_id(span), id(scheduler(span)), *place)


def job(span):
    return own_id(span) or message(span)


class QueuedWork(Spans):
    def _deliveries(self):
        servers = [span for span in self.of_kind(SERVER) if span.parent and self.is_scheduled(span)]
        assert not servers, "these worlds schedule only with PRODUCER spans"
        return [span for span in self.of_kind(CONSUMER) if length(span) or failed(span)]

    def _fails(self, delivery):
        return failed(delivery) or any(
            failed(s) and s.kind != CLIENT for s in self.children(delivery)
        )

    def _is_overtaken(self, runs):
        def overtakes(first, second):
            least = MS if first.on is second.on or not self._fails(first) else 500 * MS
            return first.end - second.start > least and second.start - first.start >= 500 * MS

        return any(overtakes(*pair) for pair in pairwise(runs))

    def _messages(self, identify):
        """The deliveries of each, without the copies of broadcasts."""
        every = self._deliveries()

        def is_copied(runs):
            first, last = runs[0], runs[-1]
            born, died = (
                [s for s in every if s.on is one.on and consumer(s)[:2] == consumer(one)[:2]]
                for one in (last, first)
            )
            together = min(s.start for s in born) < max(s.end for s in died) + 500 * MS
            spread = len({id(run.on) for run in runs}) == len(runs) and together
            is_retried = sum(map(self._fails, runs)) >= len(runs) - 1
            spread &= not is_retried or last.start - first.start < 100 * MS
            at_once = last.start < min(first.start + 100 * MS, first.end)
            is_copy = at_once or (spread and not self._is_overtaken(runs))
            return len(runs) > 1 and is_copy and not consumer(first)[1]

        for own in by(filter(identify, every), consumer).values():
            messages = [*map(in_order, by(own, identify).values())]
            is_broadcast = 2 * sum(map(is_copied, messages)) > len(messages)
            yield from (runs for runs in messages if not (is_broadcast and is_copied(runs)))

    def poison_message(self):
        failures = ([*filter(self._fails, runs)] for runs in self._messages(job))
        least = self.limits.poison_failures
        return sums(
            (own[0], len(own), sum(map(length, own))) for own in failures if len(own) >= least
        )

    def processed_twice(self):
        return sums(
            (runs[0], len(runs), sum(map(length, runs[1:])))
            for runs in self._messages(message)
            if sum(not self._fails(run) for run in runs) >= 2 or self._is_overtaken(runs)
        )

    def backlog(self):
        def sender(span):
            named = [s for s in self.of_kind(PRODUCER) if own_id(s) and own_id(s) == own_id(span)]
            return scheduler(span) or (named[0] if len(named) == 1 else None)

        def queue(span):
            return *consumer(span)[:2], get(span, "messaging.destination.name") or operation(span)

        cases, limits = [], self.limits
        for every in by(self._deliveries(), queue).values():
            jobs = by(every, lambda span: (operation(span), job(span) or id(span))).values()
            fresh = [first for own in jobs if sender(first := in_order(own)[0])]
            processes = by(fresh, lambda span: id(span.on))
            waits = []
            for own in by(fresh, lambda s, p=processes: id(s.on) * (len(p[id(s.on)]) > 1)).values():
                least = min(span.start - sender(span).start for span in own)
                least -= int(median(length(sender(span)) for span in own))
                waits += [(span, 1, span.start - sender(span).end - least) for span in own]
            late = [case for case in waits if case[2] >= limits.backlog_ms * MS]
            if len(late) < limits.backlog_messages:
                continue
            first, *_, last = in_order(case[0] for case in late)
            is_busy = 2 * covered(every, first.start, last.end) >= last.end - first.start
            cases += late * (is_busy and max(c[2] for c in late) >= median(map(length, every)))
        return sums(cases)

    def blocked_server(self):
        processes = by(self.spans, lambda span: (id(span.on), self._count_tiers(span))).values()
        holds = by(
            (hold for own in processes for hold in self._find_holds(own)), lambda h: id(h[0])
        )
        return sums((own[0][0], len(own), sum(hold[2] for hold in own)) for own in holds.values())

    def _count_tiers(self, span):
        n, own, above = 0, entry(span), entry(span)
        while call := above.parent:
            above = entry(call)
            n += bool(above.on is own.on and is_served(above) and self.is_call(call))
        return n

    def _find_holds(self, spans):
        """(holder, victim, the time lost) for the routes that block this process."""
        least = self.limits.blocked_ms * MS
        requests = [span for span in spans if is_served(span) and not is_local(span)]
        requests = [span for span in requests if not self.is_call(span)]
        own = {id(one): [span for span in spans if entry(span) is one] for one in requests}
        servers = [span for span in self.only_servers() if id(span) in own]
        arrivals = [(s, lost) for s in servers if (lost := self.lose(s)) >= least]
        arrivals *= len(arrivals) < len(requests)
        sure, against, by_stalls, n_harmful = [], [], [], 0
        for since, until in pairwise(sorted(t for s in spans for t in (s.start, s.end))):
            if until - since < least:
                continue
            waiting = [one for one in arrivals if until <= one[0].start <= until + least // 2]
            pauses, calls = [], []
            for request in (r for r in requests if r.start <= since and until <= r.end):
                times = [t for s in own[id(request)] for t in (s.start, s.end)]
                open_ = [
                    s for s in own[id(request)] if s.start <= since < s.end and self.is_call(s)
                ]
                before, after = (
                    max(t for t in times if t <= since),
                    min(t for t in times if t >= until),
                )
                pauses.append((request, before, after, bool(open_)))
                calls += open_
            together = len(pauses) > 1 and all(p[2] <= until + least // 2 for p in pauses)
            n_harmful += bool(waiting or together)
            tight = [p[0] for p in pauses if since - p[1] <= MS and p[2] - until <= MS]
            by_stalls += [(tight[0], *one) for one in waiting if len(tight) == 1]
            working = [pause for pause in pauses if not pause[3]]
            working = working if len(working) == 1 else [p for p in working if p[2] == until]
            if len(working) == 1 and working[0][2] - until <= least // 20:
                if all(call.end <= until + least // 2 for call in calls):
                    sure += [(working[0][0], call, until - since) for call in calls]
                else:
                    against.append(working[0][0])
        for victim, lost in arrivals:
            slack = min(least // 2, lost // 5)
            open_ = [one for one in requests if one.start <= victim.start - slack < one.end]
            if len(open_) == 1 and length(open_[0]) >= least:
                is_met = open_[0].end <= victim.start + slack
                sure += [(open_[0], victim, lost)] * is_met
                against += open_ * (not is_met)

        def count(holders, name):
            return len({id(one) for one in holders if operation(one) == name})

        def blocks(name):
            n_sure, n_stalls = (count((h[0] for h in of), name) for of in (sure, by_stalls))
            usual, n_min = count(requests, name) / 4, self.limits.blocked_requests
            is_sure = n_sure >= max(n_min, count(against, name), min(usual, 2 / 3 * n_harmful))
            return is_sure or n_stalls >= max(n_min, usual)

        found = {}
        for hold in (hold for hold in sure + by_stalls if blocks(operation(hold[0]))):
            found.setdefault((tiebreak(hold[1]), self.is_call(hold[1]) and id(hold[0])), hold)
        return found.values()
