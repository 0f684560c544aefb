"""Envoy's response flags: why the proxy answered or gave up by itself, and what to do about it.

Envoy writes them to the tag `response_flags`, joined by commas, and "-" if there is none. Sources:
envoyproxy/envoy, source/common/tracing/http_tracer_impl.cc and source/common/stream_info/utility.h;
its manual, "Access logging", %RESPONSE_FLAGS%. DI (a delay was injected) and RFCF (the answer came
from a cache) explain no failure, so they have no row.
"""

from __future__ import annotations

from typing import Final, NamedTuple

RESPONSE_FLAGS: Final = ("response_flags",)


class Family(NamedTuple):
    """Flags with one cause. `cause` is a clause, and `advice` is "" if the callee is at fault.

    If it `is_timeout`, the times of the spans may give better advice.
    """

    flags: tuple[str, ...]
    cause: str
    advice: str
    is_timeout: bool = False


CLIENT_LEFT: Final = Family(
    ("DC", "DR"),
    "the client left before Envoy had an answer",
    "compare the client's timeout with the time that these calls need",
    is_timeout=True,
)
FAMILIES: Final = (
    Family(
        ("FI",),
        "Envoy injected this failure",
        "remove the fault injection from this route, such as `fault` in Istio's VirtualService",
    ),
    Family(
        ("DF",),
        "Envoy could not resolve the callee's name",
        "check the host's name in the proxy's settings, and DNS",
    ),
    Family(
        ("UH",),
        "Envoy had no healthy instance of the callee, so the call never reached it",
        "check that instances of the callee run and are ready, that its selector or subset "
        "matches them, and that outlier detection has not ejected them",
    ),
    Family(
        ("NR", "NC", "NFCF"),
        "Envoy has no route, cluster or filter for the call, so it never reached the callee",
        "check the proxy's routes and clusters for this host, port and path; in Istio, the "
        "VirtualService and the subsets of the DestinationRule",
    ),
    Family(
        ("UO",),
        "Envoy's circuit breaker refused the call",
        "raise the circuit breaker's limits on connections, requests and retries (in Istio, "
        "`connectionPool`), or find out why so many calls are open at once",
    ),
    Family(
        ("OM",),
        "Envoy was overloaded, and refused the call",
        "give the proxy more memory or instances, or raise the limits of its overload manager",
    ),
    Family(
        ("DO", "UDO"),
        "Envoy was told to drop these calls",
        "find out why the control plane sets `drop_overloads` for this cluster",
    ),
    Family(
        ("RL",),
        "Envoy's rate limit refused the call",
        "raise the proxy's rate limit, or find out what uses it up",
    ),
    Family(
        ("RLSE",),
        "Envoy's rate limit service failed",
        "check that the rate limit service runs, and read its logs",
    ),
    Family(
        ("UAEX",),
        "Envoy's external authorisation refused the call",
        "check the credentials of these calls, and read the logs of the authorisation service",
    ),
    Family(
        ("LH",),
        "Envoy failed a health check of its own service",
        "check whether the proxy is draining, and whether its service is healthy",
    ),
    Family(
        ("IH", "DPE"),
        "Envoy refused the request as malformed",
        "check the headers that the client sends, and that it uses the protocol of this port",
    ),
    Family(
        ("UF",),
        "Envoy could not connect to the callee",
        "check that the callee listens on this address and port, that no network policy blocks "
        "it, and that both sides agree on TLS",
    ),
    Family(
        ("UPE",),
        "the callee's answer broke the protocol that Envoy expects",
        "check the callee's headers, and the protocol that the proxy uses for its port",
    ),
    Family(
        ("UT",),
        "Envoy's timeout for the route ran out",
        "make the callee faster, or raise the route's timeout in the proxy",
        is_timeout=True,
    ),
    Family(
        ("SI", "UMSDR", "DT"),
        "the stream was idle or open for longer than Envoy allows",
        "find out why it takes so long, or raise the proxy's `stream_idle_timeout`, "
        "`max_stream_duration` or `max_connection_duration`",
    ),
    Family(
        ("UC", "UR"),
        "the callee closed or reset Envoy's connection before it had answered",
        "look for restarts of the callee, and make it keep idle connections for longer than the "
        "proxy does",
    ),
    Family(
        ("LR",),
        "Envoy reset its connection to the callee",
        "read the reason of the reset in the proxy's log, in %RESPONSE_CODE_DETAILS%",
    ),
    CLIENT_LEFT,
    Family(("URX",), "Envoy retried the call until its limit", ""),
)
"""Of several flags, that of the earliest family is the cause: UF,URX is a failure to connect."""

FAMILY_OF: Final = {flag: family for family in FAMILIES for flag in family.flags}
