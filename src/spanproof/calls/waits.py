"""Which spans only wait, and so make no request slow.

A trace does not record this. We infer it from semantic conventions, or else from a span's name
together with its position. A word within a name is never enough (`POST /newsletter/subscribe` and
`receive_payment` count as work), because hiding work is worse than counting a wait.

The reasons, as the JSON names them:

client     `asgi.event.type` is `http.disconnect`, `websocket.disconnect` or `websocket.receive`.
queue      The messaging operation is `receive`; a blocking read of Redis, SQS or Pub/Sub; or a root
           named just *poll* that is not a server. Without a messaging operation: a consumer whose
           name ends in *poll*, or a span with a `messaging.system` that is named *poll* or
           *receive*. The calls that carry a CLIENT poll to its broker are included.
heartbeat  The name after the last slash is *heartbeat* or *keep-alive*, and the span calls nothing
           else.
stream     The span lasts 10 s or more, and has HTTP status 101, a name that ends in *long poll*,
           *SSE*, *WebSocket* or *event stream*, or an RPC method named *stream*. Methods named
           *watch*, *subscribe*, *listen* or *poll* count if they call nothing else.
sibling    An internal span without calls, whose name begins with *wait* or *await*, ends in *wait*,
           *idle*, *disconnect* or *http receive*, or is just a word such as *receive* or *poll*.
           Only rule 1 applies to these.

The effect depends on the span's position:

1. Beside other calls of its parent, it is not a call, and the path goes through the others. It must
   overlap the longest of them by more than half of the shorter of the two, and together they must
   last half as long as it does. A wait for a disconnect is never a call.
2. Inside a request (below a SERVER or CONSUMER span that is not a wait), it counts, because the
   request did wait for that reply. Waits for the client do not count there either.
3. Anywhere else, its own time counts neither on the path nor as work, but the handlers that it
   calls do. The path is then shorter than the root. If a root only waits and handlers end after it,
   the path is that of the longest handler, unless that would hide more time in the root's other
   calls than it adds. A trace that contains only waits is counted in `waiting_traces`.

No span is left out if nothing else took time.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Mask
from spanproof.calls.attributes import WEBSOCKET, CallAttributes
from spanproof.calls.trees import TRUE_ROOT, Calls
from spanproof.order.recorded import texts
from spanproof.table import Table
from spanproof.table.indexing import mask_of, take
from spanproof.vocabulary.calls import MESSAGING_SYSTEM
from spanproof.vocabulary.concurrency import MESSAGING_OPERATION, MESSAGING_OPERATION_OLD
from spanproof.vocabulary.otlp import SpanKind

REASONS: Final = ("client", "queue", "heartbeat", "stream", "sibling")
"""What a span waits for, or what it is; of several, the first counts."""
STREAM_NS_MIN: Final = 10 * 10**9  # a shorter stream may well be an answer that is slow
_WORD: Final = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_BLOCKING: Final = (  # Redis; SQS, Pub/Sub and Kafka, where they are traced as calls
    *("BLPOP", "BRPOP", "BLMOVE", "BLMPOP", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX", "BZMPOP"),
    *("XREAD", "XREADGROUP", "ReceiveMessage", "StreamingPull"),
)
_OPERATIONS: Final = (MESSAGING_OPERATION, MESSAGING_OPERATION_OLD)
_POLLS: Final = "poll|receive|recv"
_BEATS: Final = "heartbeats?|heart beat|keepalive|keep alive"
_WATCHES: Final = "watch|subscribe|listen|poll"  # also what a customer does
_HELD_OPEN: Final = "(?:long ?poll(?:ing)?(?: poll)?|sse|web ?socket|event stream)$"
_WAITS: Final = (
    "^(?:wait|await|waiting)|(?:wait|waiting|idle|disconnect|(?:http|websocket) receive)$"
    f"|^(?:{_POLLS}|{_WATCHES})$|{_HELD_OPEN}"
)


class Waits(NamedTuple):
    """The waits among the spans of a table; made by `waits_of`.

    calls   the calls, without the waits that ran beside their parent's work
    reason  int8[n]  place in REASONS; −1: the span is no wait
    idle    bool[n]  waits that are calls still, or roots: their own time is not counted
    """

    calls: Calls
    reason: npt.NDArray[np.int8]
    idle: Mask

    @classmethod
    def none(cls, calls: Calls) -> Waits:
        """Every span counts."""
        n = calls.parent.size
        return cls(calls, np.full(n, -1, np.int8), np.zeros(n, np.bool_))


def waits_of(calls: Calls) -> Waits:
    """The spans that only wait. O(spans · log depth), and the distinct names."""
    return find_waits(calls, CallAttributes(calls.identity.table))


def find_waits(calls: Calls, attributes: CallAttributes) -> Waits:
    """Find the spans that only wait, by the module's reasons and rules. All masks are by row."""
    table, parent = calls.identity.table, calls.parent
    kind, named = table.numbers("spans", "kind"), _Names(table)
    asgi = ("asgi.event.type", "type")  # the second until 2024
    hangs_up = _has(table, asgi, "http.disconnect", "websocket.disconnect")
    client = hangs_up | _has(table, asgi, "websocket.receive")
    inner = (kind == SpanKind.INTERNAL) | (kind == SpanKind.UNSPECIFIED)
    queue = _queues(attributes, kind, named)
    queue |= (calls.above < 0) & (inner | (kind == SpanKind.CLIENT)) & named.match("^poll$")
    beat, stream = (
        _calling_no_other(calls, named.method(_BEATS)),
        _streams(calls, attributes, named),
    )
    known = (client | queue | beat | stream) & calls.usable
    # Rule 1: a wait beside its parent's work is no call. Only here is a name evidence enough.
    leaf = np.diff(calls.children[0]) == 0
    beside = _beside(calls, known | (inner & leaf & named.match(_WAITS)))
    beside |= hangs_up & (parent >= 0)

    # Rules 2 and 3: the other waits are idle, unless a request above them waits for their reply.
    idle = known & ~beside
    if idle.any():
        serves = ((kind == SpanKind.SERVER) | (kind == SpanKind.CONSUMER)) & ~known
        idle &= client | ~_below(parent, serves)
    masks = {"client": client, "queue": queue, "heartbeat": beat, "stream": stream}
    code = {name: np.int8(nth) for nth, name in enumerate(REASONS)}
    reason = np.select([*masks.values()], [code[name] for name in masks], code["sibling"])
    # What carries a poll to the broker is part of it; what handles the message is not.
    handles = (kind == SpanKind.CONSUMER) | _has(table, _OPERATIONS, "process")
    polls = idle & queue & (kind == SpanKind.CLIENT)
    begins_work = handles | (inner & ~leaf)
    carries = _below(np.where(begins_work, -1, parent), polls) & ~inner & ~known
    reason[carries] = code["queue"]
    idle |= carries
    reason[~(idle | beside)] = -1
    if beside.any():
        calls = replace(calls, parent=np.where(beside, -1, parent).astype(np.int32))
    return Waits(_rerooted(calls, idle, reason < 0), reason, idle)


def _rerooted(calls: Calls, idle: Mask, works: Mask) -> Calls:
    """Where a root only waited, the longest handler that ends after it is the root.

    Unless that hides more time, in the root's other calls, than it shows after the root's end.
    """
    roots = calls.roots[calls.roots >= 0]
    if not idle[roots].any():
        return calls
    waited = np.zeros(idle.size, np.bool_)
    waited[roots] = idle[roots]
    start, end, above = calls.start, calls.end, calls.above
    below = works & calls.usable & (above >= 0) & waited[above]
    if not below.any():
        return calls
    outlasts_root = below & ((calls.parent < 0) | (end > end[above]))
    handlers = calls.least(outlasts_root, start - end, start)  # the longest of each trace
    handlers = handlers[handlers >= 0]
    below[handlers] = False
    others = np.flatnonzero(below & (calls.parent >= 0))
    within = np.minimum(end[others], end[above[others]]) - start[others]
    # `hidden` and `shown` are by handler: the time that the path loses and gains with it as root.
    hidden = np.bincount(above[others], within, idle.size)[above[handlers]]
    shown = end[handlers] - np.maximum(start[handlers], end[above[handlers]])
    handlers = handlers[shown >= hidden]
    rank, parent = calls.rank.copy(), calls.parent.copy()
    rank[handlers], rank[above[handlers]], parent[handlers] = TRUE_ROOT, -1, -1
    return replace(calls, rank=rank, parent=parent)


class _Names:
    """The names of spans as words: "v1.Flags/EventStream" has "event stream"."""

    def __init__(self, table: Table) -> None:
        self._code, names = table.codes("spans", "name")
        self._names = [name or "" for name in names.to_pylist()]
        self._words = [_words(name) for name in self._names]

    def match(self, words: str) -> Mask:
        """bool[n]: spans whose name has one of these words, given as "a|b"."""
        return self._found(words, self._words)

    def method(self, words: str) -> Mask:
        """bool[n]: the same, after the name's last slash: not in a service's name or a folder."""
        return self._found(words, [_words(name.rpartition("/")[2]) for name in self._names])

    def _found(self, words: str, names: list[str]) -> Mask:
        search = re.compile(rf"\b(?:{words})\b").search
        found = np.array([*(bool(search(name)) for name in names), False])
        return take(found, self._code) if found.any() else np.zeros(self._code.size, np.bool_)


def _words(name: str) -> str:
    return " ".join(_WORD.findall(name)).lower()


def _calling_no_other(calls: Calls, suspect: Mask) -> Mask:
    """bool[n]: suspects whose calls, if they have any, are suspects too."""
    found = suspect.copy()
    if found.any():
        found[calls.parent[~suspect & (calls.parent >= 0)]] = False
    return found


def _has(table: Table, keys: tuple[str, ...], *values: str) -> Mask:
    """bool[n]: spans with one of these texts under one of the keys; without values, with any."""
    found = np.zeros(len(table), np.bool_)
    for key in keys:
        code, known = texts(table, key)
        if known:
            found |= np.array([*(not values or text in values for text in known), False])[code]
    return found


def _queues(attributes: CallAttributes, kind: npt.NDArray[np.integer], named: _Names) -> Mask:
    """bool[n]: spans that ask a broker for messages."""
    table = attributes.table
    asks = _has(table, _OPERATIONS, "receive")
    for command in (attributes.db_operation, attributes.rpc_method):
        asks |= command.matches(_BLOCKING.__contains__)
    asks |= (kind == SpanKind.CLIENT) & named.match("|".join(_BLOCKING).lower())
    consumes = kind == SpanKind.CONSUMER
    of_broker = _has(table, MESSAGING_SYSTEM) & ~consumes & (kind != SpanKind.PRODUCER)
    # A consumer that is only called "receive" is a handler as often as not.
    guessed = (consumes & named.match("poll$")) | (of_broker & named.match(_POLLS))
    return asks | (guessed & ~_has(table, _OPERATIONS))


def _streams(calls: Calls, attributes: CallAttributes, named: _Names) -> Mask:
    """bool[n]: long spans that hold a connection open for what may come."""
    table = calls.identity.table
    long = calls.usable & (calls.end - calls.start >= STREAM_NS_MIN)
    if not long.any():
        return long
    rpc = _has(table, ("rpc.system", "rpc.system.name"))
    found = named.match(_HELD_OPEN) | (rpc & named.method("stream|streaming"))
    found |= _calling_no_other(calls, rpc & named.method(_WATCHES))
    found |= attributes.http_status == WEBSOCKET
    return long & found


def _beside(calls: Calls, suspect: Mask) -> Mask:
    """bool[n]: suspects that ran at the same time as other calls of their parent.

    They overlap its longest other call by more than half of the shorter of the two, and the
    other calls together last at least half as long as they do.
    """
    parent, start, end = calls.parent, calls.start, calls.end
    found = np.zeros(parent.size, np.bool_)
    rows = np.flatnonzero(suspect & (parent >= 0))
    if not rows.size:
        return found
    has_suspect = mask_of(parent[rows], parent.size)
    others = np.flatnonzero(~suspect & (parent >= 0) & take(has_suspect, parent))
    if not others.size:
        return found
    length = end - start
    # With the longest first, a parent's first occurrence is its longest other call. From `longest`
    # on, arrays are by place in `rows`.
    others = others[np.argsort(-length[others], kind="stable")]
    parents, first = np.unique(parent[others], return_index=True)
    rows = rows[np.isin(parent[rows], parents)]
    longest = others[first][np.searchsorted(parents, parent[rows])]
    overlap = np.minimum(end[rows], end[longest]) - np.maximum(start[rows], start[longest])
    together = np.bincount(parent[others], length[others], parent.size)[parent[rows]]
    shorter = np.minimum(length[rows], length[longest])
    found[rows] = (overlap > shorter // 2) & (together >= length[rows] / 2)
    return found


def _below(parent: Int32, marked: Mask) -> Mask:
    """bool[n]: rows with a marked ancestor in a forest, by doubling."""
    if not marked.any():
        return np.zeros(parent.size, np.bool_)
    above = parent.copy()
    found = (above >= 0) & marked[above]
    rows = np.flatnonzero(above >= 0)
    while rows.size:
        found[rows] |= found[above[rows]]
        above[rows] = above[above[rows]]
        rows = rows[above[rows] >= 0]
    return found
