"""Decides on outside calls: which recorded one answers, what it is called, and whether it acts.

Sources: RFC 3986; RFC 9110, section 9.2, and the IETF's "The HTTP QUERY Method". For logins: RFC
6749, sections 4.3, 4.4 and 6; RFC 7522, 7523 and 8693. For idempotency keys: the IETF's draft
"The Idempotency-Key HTTP Header Field", OASIS's "Repeatable Requests" 1.0, the API references of
PayPal, Square, SQS, SNS and QStash, and the members that botocore marks as `idempotencyToken`.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from functools import lru_cache
from hashlib import sha256
from typing import Final, NamedTuple
from urllib.parse import unquote, unquote_plus, unquote_to_bytes

from ..files import find_installed
from .masking import VARIES
from .model import Effect, Exchange, KeyedEffect, SingleUse

CALLS_MAX, BYTES_MAX = 200, 8 * 10**6  # of one request
OVER_LIMIT: Final = (Exchange("", ""),)  # stands for the calls of a request that has had more

_URL: Final = r"(?s)(?:(\w+)://)?(?:[^/?#]*@)?([^/?#]*)([^?#]*)\??([^#]*)"
_USUAL_PORTS: Final = {"http": ":80", "https": ":443"}
_VERSION: Final = r"[vV]\d{1,2}(?:\.\d)?(?:(?:alpha|beta)\d?)?|oauth2"
_CAPITALIZED: Final = r"(?=[AEIOU]|.[a-z]{0,3}[aeiouy])[A-Z][a-z]{2,15}"  # with a vowel
_WORDS: Final = rf"[A-Z]{{1,5}}|[a-z]{{0,15}}(?:{_CAPITALIZED})*(?:Id|ID|URL)?"
_THIS_MACHINE: Final = r"localhost|127\.[\d.]+|\[::1]"
_READING: Final = ("GET", "HEAD", "OPTIONS", "QUERY", "TRACE")
IDEMPOTENT: Final = ("PUT", "DELETE")
_KEY_HEADER: Final = (
    r"(?i).*idempoten(?:cy|ce|t).*|paypal-request-id|repeatability-request-id|x-amzn?-client-token"
    r"|.*deduplication-id"
)
_KEY_FIELD: Final = (  # in JSON, a form or a query; a dot ends the prefix of an entry in a batch
    rb"""(?i)(?:^|["&.])(?:idempoten(?:cy|ce)[_-]?(?:key|token)|client(?:request)?token"""
    rb"""|(?:message)?[_-]?dedup(?:e|lication)?[_-]?(?:id|key))"""
    rb"""(?:"\s*:\s*(?!\s|null)"?|=)([^"&,}]+)"""
)
_BOUNDARY: Final = r'(?i)boundary="?([^";]+)'  # which clients draw at random: RFC 2046, 5.1.1
_TIME: Final = (  # of ISO 8601, or since 1970 in seconds down to nanoseconds; also in a form
    rb"\d{4}-\d\d-\d\d(?:[T +]|%20)\d\d(?:(?::|%3A)\d\d){1,2}(?:\.\d+)?"
    rb"|(?<![\w.])(?:1[6-9]|2[01])\d{8}(?:\d{3}){0,3}(?:\.\d+)?(?!\w)"
)
# The fields of a signed URL that follow the clock, at S3, Google Cloud Storage and Azure Storage.
_SIGNING: Final = r"(?i)(?:x-(?:amz|goog)-(?:date|signature)|expires|signature|sig|s[et])="
_LOGIN: Final = (  # with what the client keeps, unlike a code that is used up
    rb'grant_type(?:=|"\s*:\s*")(?:client_credentials|password'
    rb'|urn:ietf:params:oauth:grant-type:(?:jwt-bearer|saml2-bearer|token-exchange))(?:["&]|$)'
)
_ONE_TIME_CODE: Final = rb'(?i)(?:^|["&])(?:t?otp|(?:\w+_)?code)(?:=|"\s*:)'
_REFRESH: Final = rb'refresh_token(?:=|"\s*:\s*")([^"&]+)'
# The files that send traces, metrics and reports of errors. Others of these packages are
# middleware, and so in the stack of the application's own calls.
_REPORTERS: Final = (
    *("bugsnag/delivery.py", "ddtrace/internal/writer/", "elasticapm/transport/"),
    *("honeybadger/connection.py", "newrelic/common/agent_http.py", "opentelemetry/exporter/"),
    *("rollbar/lib/transport.py", "sentry_sdk/transport.py"),
)


class Url(NamedTuple):
    """`host` has the port, unless that is the scheme's usual one."""

    scheme: str
    host: str
    path: str
    query: str


class Sent(NamedTuple):
    """A call of a replay."""

    method: str
    url: str
    headers: Sequence[tuple[str, str]] = ()
    body: bytes = b""


@lru_cache(1024)
def read_url(url: str) -> Url:
    match = re.match(_URL, url)
    assert match  # each part may be empty
    scheme, host, path, query = match.groups("")
    host = host.lower().removesuffix(_USUAL_PORTS.get(scheme, ""))
    return Url(scheme, host, path or "/", query)


def is_plain(text: str) -> bool:
    """Return whether it has only words, as "chat.postMessage" has, or is a version such as "v1"."""
    if re.fullmatch(_VERSION, text):
        return True
    return all(re.fullmatch(_WORDS, part) for part in re.split("[-_.:$]", text))


def _is_generated(text: str) -> bool:
    """Return whether it looks like a number, an id, a time or a signature, unlike a name."""
    return not is_plain(text) and bool(re.search(r"\d|^[A-Za-z_+/=.-]+$", text))


def name_address(url: str) -> str:
    """Return its host and its path, without the segments that are ids or could be secrets.

    A service on this machine often gets another port in each run, so that is left out.
    """
    parts = read_url(url)
    host = re.sub(rf"^({_THIS_MACHINE}):\d+$", r"\1", parts.host)
    return host + "/".join(one if is_plain(one) else VARIES for one in parts.path.split("/"))


@lru_cache(1024)
def _outline(url: str) -> object:
    """Return what stays the same if a row gets another key, or the call is made at another time."""
    scheme, host, path, query = read_url(url)
    segments = (VARIES if _is_generated(unquote(one)) else one for one in path.split("/"))
    pairs = (unquote_plus(pair).partition("=") for pair in query.split("&"))
    fields = ((name, VARIES if _is_generated(value) else value) for name, _, value in pairs)
    return scheme, host, tuple(segments), sorted(fields)


def list_matches(method: str, url: str, recorded: Sequence[Sequence[Exchange]]) -> list[Exchange]:
    """Return those that may answer this call, all of one request. Earlier requests are preferred.

    A connection that failed before its call was named matches each call to that server.
    """

    def is_unnamed(one: Exchange) -> bool:
        return not one.method and read_url(one.url)[:2] == read_url(url)[:2]

    for reduce in (read_url, _outline):
        for calls in recorded:
            same = {
                id(one) for one in calls if (one.method, reduce(one.url)) == (method, reduce(url))
            }
            if same:
                return [one for one in calls if id(one) in same or is_unnamed(one)]
    return next(filter(None, ([*filter(is_unnamed, calls)] for calls in recorded)), [])


def choose_exchange(
    matches: Sequence[Exchange], digest: int | None, used: Collection[int]
) -> Exchange:
    """Prefer those with the same body. Take them in their order, and repeat the last.

    `used` has the `id` of each that this request has got. Without a digest, the body is not known.
    """
    choices = [one for one in matches if one.was_sent and one.digest == digest] or matches
    named = [one for one in choices if one.method] or choices
    return next((one for one in choices if id(one) not in used), named[-1])


def find_effect(sent: Sent, exchange: Exchange) -> Effect | None:
    """Return what the call does at the service, if this recorded one answers it."""
    if sent.method in _READING:
        return None
    if not exchange.was_sent:  # it has not reached the service
        return None
    if _is_repeatable_login(sent):  # a client may ask for a token any number of times
        return None
    name, key = f"{sent.method} {name_address(exchange.url)}", _find_key(sent)
    if not key and sent.method in IDEMPOTENT:
        key = _identify_content(sent)
    return KeyedEffect(name, sha256(key).hexdigest()) if key else name


def _identify_content(sent: Sent) -> bytes:
    """Return its address and body, without what differs whenever a client builds the same call."""
    url, body = read_url(sent.url), sent.body
    query = [pair for pair in url.query.split("&") if not re.match(_SIGNING, pair)]
    for name, value in sent.headers:
        if name.lower() == "content-type" and (boundary := re.search(_BOUNDARY, value)):
            body = body.replace(boundary[1].encode(), b"")
    return repr((url[:3], query, re.sub(_TIME, b"", body))).encode()


def _is_repeatable_login(sent: Sent) -> bool:
    texts = (text for text in (sent.body, read_url(sent.url).query.encode()) if b"grant" in text)
    fields = b"&".join(map(unquote_to_bytes, texts))
    return bool(re.search(_LOGIN, fields)) and not re.search(_ONE_TIME_CODE, fields)


def list_single_uses(sent: Sent) -> list[SingleUse]:
    """Return its refresh token. A service that answers with a new one may refuse the old again.

    If the service keeps the token, a serial order sends it twice too, and so that is no race.
    """
    tokens = re.findall(_REFRESH, sent.body)
    return [SingleUse("a used refresh token", sha256(token).hexdigest()) for token in tokens]


def _find_key(sent: Sent) -> bytes:
    for name, value in sent.headers:
        if re.fullmatch(_KEY_HEADER, name) and value.strip():
            return value.strip().encode()
    texts = sent.body, read_url(sent.url).query.encode()
    return b" ".join(key for text in texts for key in re.findall(_KEY_FIELD, text))


def is_telemetry(paths: Iterable[str]) -> bool:
    """Return whether a call with these files in its stack only reports on the application."""
    return any(map(_is_reporter, paths))


@lru_cache(1024)
def _is_reporter(path: str) -> bool:
    return find_installed(path).startswith(_REPORTERS)
