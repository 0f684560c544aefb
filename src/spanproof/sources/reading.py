"""Reads an input over HTTP: a file, a backend, or the address of a trace in a backend's page."""

from __future__ import annotations

import re
from dataclasses import replace
from time import time_ns
from typing import Final
from urllib.parse import parse_qsl, urlencode

from spanproof.errors import TraceError
from spanproof.formats.filter import Condition
from spanproof.formats.how import How
from spanproof.formats.incomplete import incomplete
from spanproof.formats.readers import read_file
from spanproof.formats.reading import Reading
from spanproof.formats.source import MAX_BYTES
from spanproof.guards.urls import Remote, Url
from spanproof.sources.backend import index_traces
from spanproof.sources.fetching import fetch_traces
from spanproof.sources.jaeger import RAW
from spanproof.sources.tempo import UNPRUNED
from spanproof.sources.zipkin import Zipkin, describe_span_cap

_ID: Final = r"(?P<id>[0-9a-fA-F]{13,32})/?"
_PAGES: Final = {  # the path, then the fragment
    rf"(?P<base>(?:(?!/api/).)*)/trace/{_ID}#.*": "jaeger",
    rf"(?P<base>.*/zipkin)/traces/{_ID}#.*": "zipkin",
    rf"(?P<base>.*)#/trace\?(?:.*&)?id={_ID}(?:&.*)?": "jaeger",  # `spanproof serve`
}
_UNADJUSTED: Final = {  # the end of an API's path: what asks it for traces as they were sent
    rf"/api(/v3)?/traces/{_ID}": RAW,
    rf"/api/v2/traces/{_ID}": UNPRUNED,
    "/api/v3/traces": {"query.rawTraces": "true", "query.raw_traces": "true"},
    "/api/traces": {"raw": "true"},
}
_SEARCHES: Final = {  # the end of its path: the backend, and its default limit
    "/api/traces": ("jaeger", 100),
    "/api/v3/traces": ("jaeger", 100),
    "/api/v2/traces": ("zipkin", 10),
}
_ZIPKIN: Final = rf"/api/v2/(traces|traceMany|trace/{_ID})"  # the ends of its paths with spans
_ADJUSTED: Final = (
    "Jaeger's older search may move spans to hide clock skew; --from jaeger=URL does not"
)
_LIMITS: Final = ("limit", "query.searchDepth", "query.search_depth", "query.num_traces")


def find_backend(remote: Remote) -> Remote | None:
    """The backend that it names, or of which it is the page of a trace; None for a file."""
    url = remote.url
    for pattern, kind in _PAGES.items():
        if found := re.fullmatch(pattern, f"{url.path}#{url.fragment}", re.DOTALL):
            backend = url.backend or kind
            query = urlencode([p for p in parse_qsl(url.query) if not p[0].startswith("ui")])
            return Remote(
                replace(url, backend=backend, path=found["base"], trace=found["id"], query=query)
            )
    return remote if url.backend else None


def is_plain_file(remote: Remote) -> bool:
    """Whether it can be downloaded as it is, and needs nothing of `read_remote`."""
    path = remote.url.path
    is_api = any(re.search(f"{end}$", path) for end in (*_UNADJUSTED, *_SEARCHES, _ZIPKIN))
    return not is_api and not find_backend(remote)


def read_remote(remote: Remote, how: How, trace: str = "") -> Reading:
    """`how.where` has fixed times; `trace` begins the only id wanted. Raises as `read_file`."""
    url = replace(remote.url, progress=how.progress or remote.url.progress)
    if backend := find_backend(Remote(replace(url, trace=url.trace or trace))):
        condition = how.where.resolve(0, 0) if how.where else Condition()
        read = fetch_traces(backend, condition, how.max_bytes or MAX_BYTES, time_ns())
        name = str(remote)
        return replace(read, path=name, left_out=tuple(e.within(name) for e in read.left_out))
    read = read_file(Remote(_ask_unadjusted(url)), how)
    remarks = (_ADJUSTED,) if url.path.endswith("/api/traces") else ()
    return replace(read, left_out=(*read.left_out, *_find_cap(url, read)), remarks=remarks)


def _ask_unadjusted(url: Url) -> Url:
    """Unless the URL says otherwise."""
    given = dict(parse_qsl(url.query))
    for end, parameters in _UNADJUSTED.items():
        if re.search(f"{end}$", url.path) and given.keys().isdisjoint(parameters):
            return replace(url, query="&".join(filter(None, (url.query, urlencode(parameters)))))
    return url


def _find_cap(url: Url, read: Reading) -> list[TraceError]:
    """An answer that reaches a limit on traces or spans does not say that there are more."""
    if re.search(f"{_ZIPKIN}$", url.path) and len(read.table) in Zipkin.limits.span_caps:
        return [incomplete(describe_span_cap("it", len(read.table))).within(read.path)]
    given = dict(parse_qsl(url.query))
    for end, (kind, default) in _SEARCHES.items():
        if url.path.endswith(end) and "traceID" not in given:
            limits = (
                int(text) for name in _LIMITS if (text := given.get(name, "")[:9]).isdecimal()
            )
            if len(index_traces(read.table)[0]) >= (limit := next(limits, 0) or default):
                advice = f"--from {kind}={url.origin}{url.path.removesuffix(end)} fetches all"
                reason = f"the search reached its limit of {limit:,} traces; {advice}"
                return [incomplete(reason).within(read.path)]
    return []
