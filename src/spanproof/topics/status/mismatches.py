"""Mismatches: a call and the SERVER span that answered it in time disagree on whether it failed."""

from __future__ import annotations

from typing import Final

from spanproof.arrays import is_among
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.order.requests import Requests
from spanproof.order.tallies import Example, Tally, Total, tally
from spanproof.table.calls import SERVER_ERROR
from spanproof.topics.status.codes import CODES

MISMATCH: Final = "status.mismatch"
_REDIRECTS: Final = (301, 302, 303, 307, 308)  # a client that follows one records the last answer


def tally_mismatches(requests: Requests) -> Tally:
    """By calling service, operation called and the two statuses."""
    servers, status = requests.only_servers, requests.attributes.http_status
    callers = requests.parent[servers]
    sent, received = status[servers], status[callers]
    chosen = (sent > 0) & (received > 0) & ((sent >= SERVER_ERROR) != (received >= SERVER_ERROR))
    chosen &= requests.duration[servers] <= requests.duration[callers]
    chosen &= ~is_among(sent, _REDIRECTS)
    servers, callers = servers[chosen], callers[chosen]

    def describe(case: int) -> Example:
        caller, server = int(callers[case]), int(servers[case])
        facts = {
            "service": requests.service(server),
            "operation": requests.label(server),
            "caller": requests.service(caller),
            "server_status": int(status[server]),
            "client_status": int(status[caller]),
        }
        names = requests.service(caller), requests.service(server), requests.template(server)
        return Example((*names, f"{status[server]} {status[caller]}"), [caller, server], facts)

    service = requests.identity.service
    keys = service[callers], service[servers], requests.operation.codes[servers]
    statuses = status[servers], status[callers]
    return tally(requests, servers, (*keys, *statuses), describe, marked=(servers, callers))


def describe_mismatch(total: Total) -> Finding:
    facts = total.worst.facts
    callee = " · ".join(filter(None, (facts["service"], facts["operation"])))
    message = (
        f"in {plural(total.n_cases, 'call')}, {callee} answered {facts['server_status']} and "
        f"{facts['caller'] or 'its caller'} received {facts['client_status']}"
    )
    advice = (
        "read the logs of the proxies between them, and of middleware outside the server's span"
        if facts["client_status"] >= SERVER_ERROR
        else "look for a proxy, cache or client that retries or hides the error, or for a handler "
        "that fails after it has sent its status"
    )
    return total.finding(CODES, MISMATCH, message, {"calls": total.n_cases}, advice=advice)
