"""Blocked servers: while one request runs, its process serves no other.

    POST /login     ━━━━━━━━━━━━━━━━━━            nothing else starts or ends meanwhile
    GET /books    ━━━━················━━
    GET /health          ·············━━          waits before its SERVER span

The probe of `spanproof dev` sees a blocked event loop, and the function that blocks it. Rust's
spans say how long they kept their thread (busy.py). Other spans only show that the process serves
one request at a time (stalls.py, bursts.py).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial, reduce
from typing import Final

from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.durations import plural, roughly
from spanproof.findings.lists import keep_first
from spanproof.findings.spans import SourceLine
from spanproof.recording import Recording
from spanproof.rules.searches import Across, Rule
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_with_template,
    number_operations,
    tally,
    unite_totals,
)
from spanproof.table.grouping import rows_where
from spanproof.topics.requests.blocked_server.busy import tally_busy
from spanproof.topics.requests.blocked_server.holds import HOLDS, TIME, search_holds
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import advise, name_place
from spanproof.vocabulary.thresholds import MS, Thresholds

_NAMED_MAX: Final = 3
_OFF_THE_LOOP: Final = {
    "python": "await asyncio.to_thread(…)",
    "nodejs": "the function's asynchronous form, or a worker thread",
    "rust": "spawn_blocking(…)",
}


def tally_probed(part: Recording) -> Tally:
    """By service, route and line. A case, and its cost, is a time that the loop did not turn."""
    requests = part.requests
    blocks = requests.attributes.find_blocked_loops()
    rows = requests.entry[blocks.spans]

    def describe(case: int) -> Example:
        request, path = Operation(requests, rows[case]), blocks.file.at(case)
        facts = {
            "how": "probe",
            "service": request.service,
            "operation": request.request,
            "function": blocks.function.at(case),
            "held_ns": int(blocks.ms[case]) * MS,
        }
        source = SourceLine(path, int(blocks.line[case])) if path else None
        key, operations = (request.service, request.request), frozenset({request.in_request})
        place = source and _skip_funnels(requests, request.row, source)
        return Example(
            key, [request.row], facts, source=place, operations=operations, part=str(source)
        )

    if not rows.size:
        return {}
    keys = number_operations(requests, rows), blocks.file.codes, blocks.line
    sizes = blocks.ms, blocks.line
    return tally(
        requests,
        rows,
        keys,
        describe,
        sizes=sizes,
        cost_ns=blocks.ms * MS,
        unclear=blocks.is_unclear,
    )


def _skip_funnels(requests: Requests, entry: int, line: SourceLine) -> SourceLine:
    """If the blocking line sends calls, return the place of its longest one in this request."""
    attributes = requests.attributes
    rows = rows_where((requests.entry == entry) & (attributes.sender.line == line.line))
    rows = rows[attributes.sender.file.take(rows).matches(line.path.__eq__)]
    if not rows.size:
        return line
    return attributes.read_source(rows[requests.duration[rows].argmax()]) or line


def list_blockers(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    """A finding for each route that blocks. What was measured says more than what is inferred."""
    routes: dict[tuple[str, ...], list[Total]] = {}
    for total in (*found["probed"].values(), *found["busy"].values(), *found["held"].values()):
        routes.setdefault(total.worst.key[:2], []).append(total)
    for key, totals in routes.items():
        probed = [one for one in totals if one.worst.facts["how"] == "probe"]
        probed.sort(key=lambda one: one.n_unclear == one.n_cases)
        busy = [one for one in totals if one.worst.facts["how"] == "busy"]
        whole = reduce(Total.plus, probed or busy or totals)
        if probed:  # the line that costs most comes first, and one request may block at several
            whole = unite_totals(probed)
            facts = probed[0].worst.facts | {"held_ns": whole.worst.facts["held_ns"]}
            whole = whole._replace(worst=probed[0].worst._replace(facts=facts))
        operations = frozenset().union(*(one.worst.operations for one in totals))
        whole = whole._replace(worst=whole.worst._replace(key=key, operations=operations))
        if probed:
            yield describe_with_template(partial(_describe_probed, lines=probed), whole)
        elif busy:
            yield describe_with_template(_describe_busy, whole)
        else:
            victims = [one.worst.facts["victim"] for one in totals]
            yield describe_with_template(partial(_describe_held, victims=victims), whole)


def _describe_probed(total: Total, lines: list[Total]) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    function = facts["function"].removeprefix("<anonymous>")
    message = (
        f"{name_place(total)} blocks the event loop for {'up to ' * (n > 1)}"
        f"{roughly(facts['held_ns'])}, in {function or 'its own code'}"
        f"{f' (seen {n:,} times)' * (n > 1)}"
    )
    others = (
        f"{one.n_cases:,} of these blocks, of up to {roughly(one.worst.facts['held_ns'])}, "
        f"{'is' if one.n_cases == 1 else 'are'} at {one.source or 'an unknown line'}."
        for one in lines[1:_NAMED_MAX]
    )
    advice = (
        f"move the blocking work in {function or 'that code'} to a thread with "
        f"{_OFF_THE_LOOP['python']}, or use an asynchronous client"
    )
    if total.language == "nodejs":
        advice = f"take this work off the event loop: use {_OFF_THE_LOOP['nodejs']}"
    return total.finding(
        CODES,
        "pattern.blocked_server",
        message,
        {"holds": n, "servers": 1},
        details=("No other request of that process makes progress meanwhile.", *others),
        advice=advice,
        is_of_worst_case=True,
    )


def _describe_busy(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    function, time = facts["function"], roughly(facts["held_ns"])
    place = f", in {function}" if function else ""
    extent = f"up to {time}{place} (seen {n:,} times)" if n > 1 else f"{time}{place}"
    message = f"{name_place(total)} blocks a thread of the async runtime for {extent}"
    detail = "Its span was busy for that time (busy_ns), so that thread ran no other task."
    doubt = "If another thread enters the request's span, that alone can explain it."
    return total.finding(
        CODES,
        "pattern.blocked_server",
        message,
        {"holds": n},
        details=(detail,) if function else (detail, doubt),
        advice=f"move the blocking work in {function or 'the handler'} into "
        "spawn_blocking(move || …), or use an asynchronous function for it",
        is_of_worst_case=True,
    )


def _describe_held(total: Total, victims: list[str]) -> Finding:
    facts, routes = total.worst.facts, [*dict.fromkeys(victims)]
    noun, about = ("request", "about ") if facts["how"] == "bursts" else ("call", "")
    message = (
        f"{facts['service'] or 'a server'} serves requests 1 at a time while "
        f"{facts['operation']} runs: {plural(total.n_spans, noun)} wait for it, and lose "
        f"{about}{roughly(total.cost_ns)} in all"
    )
    named = ", ".join(keep_first(routes, _NAMED_MAX, "…"))
    detail = (
        f"{total.n_cases:,} such requests hold up the process, for up to "
        f"{roughly(facts['held_ns'])}. Those that wait belong to {named}."
    )
    advice = advise("move the blocking work off the event loop", _OFF_THE_LOOP, total)
    total = total._replace(worst=total.worst._replace(roles=("blocks", "waits")))
    return total.finding(
        CODES,
        "pattern.blocked_server",
        message,
        {"holds": total.n_cases, "waiting": total.n_spans, "servers": 1},
        details=(detail,),
        advice=f"{advice}; without an event loop, allow more workers or connections",
        brief=f"{facts['operation']} holds up all others for up to {roughly(facts['held_ns'])}",
    )


RULE: Final = Rule(
    {"probed": tally_probed, "busy": tally_busy, "held": Across("blocked servers", search_holds)},
    list_blockers,
    (TIME, HOLDS),
)
