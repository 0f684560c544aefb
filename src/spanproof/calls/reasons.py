"""What error messages and addresses have in common, whichever library wrote them."""

from __future__ import annotations

import re
from typing import Final

TIMEOUT: Final = re.compile(r"(?i)time[ d-]{0,2}out|deadline")
CANCELLED: Final = re.compile(r"(?i)(?<![a-z])cancel|(?-i:(?<=[a-z])Cancel)")
GAVE_UP: Final = re.compile(
    r"(?i)\b(?:operation|request|call|context|task|connection|signal)(?: was| is)? (?:abort|cancel)"
    r"|(?:abort|cancel\w*)(?:error|exception)|^\W*\d*\W*(?:abort|cancel+)ed\b|hang up"
)
# Errors by which programs ask whether something exists, or leave a function early.
EXPECTED: Final = re.compile(
    r"(?i)not[ _]?found|DoesNotExist|already[ _]?exists|duplicate|unique|no ?(?:rows|result)"
    r"|ENOENT|EEXIST|no ?such ?(?:key|file)|cache ?miss|redis: nil|\bEOF$|redirect|interrupt"
    r"|Stop(?:Async)?Iteration|GeneratorExit|suspend|bail ?out|dynamic server usage"
)
_READ_MAX: Final = 1000  # characters of a message
# Why a callee was not reached, in the words of the C library, Go, Node, Python, Java and gRPC.
_REASONS: Final = {
    "name not resolved": (
        "no such host", "nameresolution", "name resolution", "failed to resolve", "enotfound",
        "eai_again", "unknownhost", "name or service not known", "server misbehaving",
        "dns resolution",
    ),
    "connection refused": ("connection refused", "econnrefused", "connectionrefused"),
    "connection lost": (
        "connection reset", "econnreset", "connectionreset", "broken pipe", "socket hang up",
        "remote end closed", "remotedisconnected",
    ),
    "no route": ("no route to host", "ehostunreach", "network is unreachable"),
    "unavailable": ("no connection established", "no healthy upstream", "grpc status 14"),
}  # fmt: skip
_WORD_START: Final = re.compile(r"(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])")
_SPLIT: Final = {  # the signs that are several words of a class's name
    "nameresolution": "name resolution", "unknownhost": "unknown host",
    "connectionrefused": "connection refused", "connectionreset": "connection reset",
    "remotedisconnected": "remote disconnected",
}  # fmt: skip
_SIGNS: Final = {
    why: re.compile(
        rf"(?<![^\W_])(?:{'|'.join((*signs, *map(_SPLIT.get, signs, signs)))})(?![^\W_])"
    )
    for why, signs in _REASONS.items()
}
_FILE: Final = re.compile(
    r"(?i)(?<![\w.-])[\w.-]{1,200}\.(?:txt|csv|json|xml|ya?ml|html?|pdf|docx?|xlsx?|png|jpe?g|gif|svg|webp"
    r"|ico|mp[34]|zip|gz|tar|log|tmp|parquet|css|js)(?![\w(.])"
)
_IDENTIFIER: Final = re.compile(r"""["'`][\w.]++["'`]|\b[a-z]++_[a-z_]++|column:? \S++""")
_PARTICULAR: Final = re.compile(r"[\d/]")
_HOST: Final = re.compile(
    r"(?:[a-z][a-z\d+.-]{0,15}://)?(?:[^/@]*@)?(\[[^\]/]*\]|[^/:?#]*)(:\d+)?", re.IGNORECASE
)
_ADDRESS: Final = re.compile(r"(?:localhost|[\d.]+|\[.*\])(?::\d+)?")
_INSIDE: Final = frozenset({"svc", "local", "internal", "consul"})
_STATUS: Final = re.compile(r"(?:http|status|code)\W? \d{1,3}\W?", re.IGNORECASE)
_NUMBER: Final = re.compile(r"(?<![^\W_])(?:[\da-f-]{16,}|\d+)(?![^\W_])", re.IGNORECASE)


def reason_of(message: str) -> str:
    """Why a call did not reach its callee, or "" where the message does not say that."""
    text = _WORD_START.sub(" ", message[:_READ_MAX]).lower()
    return next((why for why, signs in _SIGNS.items() if signs.search(text)), "")


def is_timeout(message: str) -> bool:
    """Whether it says that time ran out. One that gives another reason only quotes a setting.

    The names of columns, keys and options do not count.
    """
    return bool(TIMEOUT.search(_IDENTIFIER.sub("", message[:_READ_MAX]))) and not reason_of(message)


def is_cancellation(message: str) -> bool:
    """Whether it says that the work was cancelled, and not that time ran out.

    pgx writes "timeout:" before the error of any context (jackc/pgx, pgconn/errors.go).
    """
    text = message[:_READ_MAX]
    return text.endswith("context canceled") or bool(
        CANCELLED.search(text) and not TIMEOUT.search(text)
    )


def without_particulars(message: str) -> str:
    """Mask the ids, times and paths in which messages of one cause differ. Status codes stay."""
    words = message[:_READ_MAX].split()
    return " ".join(
        "#" if _PARTICULAR.search(word) and not _STATUS.fullmatch(f"{before} {word}") else word
        for before, word in zip(["code", *words], words, strict=False)
    )


def without_files(message: str) -> str:
    """Mask the names of documents, such as `report.pdf`."""
    return _FILE.sub("#", message[:_READ_MAX])


def without_numbers(operation: str) -> str:
    """`GET /users/17` as `GET /users/#`."""
    return _NUMBER.sub("#", operation[:_READ_MAX])


def callee_in(place: str) -> str:
    """The host of a URL or of `host:port`, an address with its port; any other name as it is."""
    found = _HOST.match(place[:_READ_MAX])
    assert found is not None  # it matches the empty text
    return found[1] + (found[2] or "") if is_address(found[1]) else found[1]


def is_address(name: str) -> bool:
    """Whether it names no service: `localhost`, or an IP address."""
    return _ADDRESS.fullmatch(name) is not None


def alike(name: str) -> str:
    """One spelling for `cartservice`, `cart-service.shop.svc` and `shop.CartService`."""
    if is_address(name):
        return name
    parts = name.split(".")
    if parts[-1][:1].isupper():
        name = parts[-1]
    elif _INSIDE.intersection(parts[1:]):  # not api.example.com, which is no other `api`
        name = parts[0]
    return re.sub(r"[-_ ]", "", name).lower()
