"""Mismatches: a call and the SERVER span that answered it in time disagree on whether it failed.

    CLIENT GET /pdf     ━━━━━━━━━━ 502
      SERVER GET /pdf    ━━━━━━━━ 200

A SERVER span that outlasts its call is abandoned work instead.
"""

from __future__ import annotations

from typing import Final

from spanproof.arrays import is_among
from spanproof.calls.attributes import SERVER_ERROR
from spanproof.calls.operation import Operation
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, describe_call, number_operations, tally
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import name_place

_REDIRECTS: Final = (301, 302, 303, 307, 308)  # a client that follows one records the last answer


def tally_mismatches(part: Recording) -> Tally:
    """By calling service, operation called and the two statuses."""
    requests = part.requests
    servers, status = requests.only_servers, requests.attributes.http_status
    callers = requests.parent[servers]
    sent, received = status[servers], status[callers]
    chosen = (sent > 0) & (received > 0) & ((sent >= SERVER_ERROR) != (received >= SERVER_ERROR))
    chosen &= requests.duration[servers] <= requests.duration[callers]
    chosen &= ~is_among(sent, _REDIRECTS)
    servers, callers = servers[chosen], callers[chosen]

    def describe(case: int) -> Example:
        caller, server = Operation(requests, callers[case]), Operation(requests, servers[case])
        facts = {
            "service": server.service,
            "operation": server.label,
            "caller": caller.service,
            "server_status": int(status[server.row]),
            "client_status": int(status[caller.row]),
        }
        call, both = (
            describe_call(caller, server, facts),
            f"{status[server.row]} {status[caller.row]}",
        )
        roles = f"received {status[caller.row]}", f"sent {status[server.row]}"
        call = call._replace(culprit=1, roles=roles)
        return call._replace(key=(*call.key, both))

    keys = requests.service.codes[callers], number_operations(requests, servers)
    statuses = status[servers], status[callers]
    return tally(requests, servers, (*keys, *statuses), describe, marked=(servers, callers))


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"in {plural(total.n_cases, 'call')}, {name_place(total)} answered "
        f"{facts['server_status']} and {facts['caller'] or 'its caller'} received "
        f"{facts['client_status']}"
    )
    advice = (
        "read the logs of the proxies between them, and of middleware outside the server's span"
        if facts["client_status"] >= SERVER_ERROR
        else "look for a proxy, cache or client that retries or hides the error, or for a handler "
        "that fails after it has sent its status"
    )
    return total.finding(CODES, "status.mismatch", message, {"calls": total.n_cases}, advice=advice)


RULE: Final = Rule({"calls": tally_mismatches}, describe_each(_describe))
