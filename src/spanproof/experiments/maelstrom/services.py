"""The four services that nodes may build on. Each is a function (sender, request) → answer."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable
from itertools import count
from operator import itemgetter
from typing import Any, Final

import msgspec

from spanproof.simulation.streams import Stream
from spanproof.vocabulary.maelstrom import Body, Error, error

Service = Callable[[str, Body], Body]
_ABSENT: Final = object()
_STALE_MAX: Final = 32  # updates that a read of seq-kv may miss
_N_REPLICAS: Final = 2
_TEXT: Final = msgspec.json.Encoder(order="sorted").encode


def services(seed: int) -> dict[str, Service]:
    stamps = count()

    def oracle(_sender: str, body: Body) -> Body:
        return {"type": "ts_ok", "ts": next(stamps)} if body["type"] == "ts" else _unknown(body)

    return {
        "lin-kv": _Sequential(Stream(seed, "lin-kv"), 0),
        "seq-kv": _Sequential(Stream(seed, "seq-kv"), _STALE_MAX),
        "lww-kv": _LastWriterWins(Stream(seed, "lww-kv")),
        "lin-tso": oracle,
    }


def _unknown(body: Body) -> Body:
    return error(Error.NOT_SUPPORTED, f"there is no such request: {body['type']!r:.40}")


def _applied(body: Body, held: Any) -> tuple[Body, Any]:
    """The answer, and the value to write if there is one. Raises KeyError for a missing field."""
    kind = body["type"]
    if kind == "write" or (kind == "cas" and held is _ABSENT and body.get("create_if_not_exists")):
        return {"type": f"{kind}_ok"}, body["value" if kind == "write" else "to"]
    if kind not in ("read", "cas"):
        return _unknown(body), _ABSENT
    if held is _ABSENT:
        return error(Error.KEY_DOES_NOT_EXIST, "key does not exist"), _ABSENT
    if kind == "read":
        return {"type": "read_ok", "value": held}, _ABSENT
    if _TEXT(held) != _TEXT(body["from"]):
        return error(
            Error.PRECONDITION_FAILED, f"the value is {_TEXT(held).decode():.200}"
        ), _ABSENT
    return {"type": "cas_ok"}, body["to"]


class _Sequential:
    """One order of updates. What changes nothing may see an earlier state, though none before the
    last that its sender saw. With `n_stale` 0 it is linearizable."""

    def __init__(self, stream: Stream, n_stale: int) -> None:
        self._stream, self._n_stale, self._now = stream, n_stale, 0
        self._versions: dict[bytes, list[tuple[int, Any]]] = {}
        self._seen: defaultdict[str, int] = defaultdict(int)

    def __call__(self, sender: str, body: Body) -> Body:
        versions = self._versions.setdefault(_TEXT(body["key"]), [(0, _ABSENT)])
        oldest = max(self._seen[sender], self._now - self._n_stale)
        moment = oldest + self._stream.below(self._now - oldest + 1)
        at = bisect_right(versions, moment, key=itemgetter(0)) - 1
        answer, written = _applied(body, versions[at][1])
        if written is not _ABSENT:
            answer, written = _applied(body, versions[-1][1])
            moment = self._now = self._now + 1
            if written is not _ABSENT:
                versions[:] = [*versions[-self._n_stale - 1 :], (moment, written)]
        self._seen[sender] = moment
        return answer


class _LastWriterWins:
    """Each request goes to any replica. Now and then one hears what the others have."""

    def __init__(self, stream: Stream) -> None:
        self._stream, self._clock = stream, count(1)
        self._data: list[dict[bytes, tuple[int, Any]]] = [{} for _ in range(_N_REPLICAS)]
        self._unheard: list[list[tuple[bytes, tuple[int, Any]]]] = [[] for _ in range(_N_REPLICAS)]

    def __call__(self, _sender: str, body: Body) -> Body:
        key, (hearing, asked) = (
            _TEXT(body["key"]),
            map(self._stream.below, [2 * _N_REPLICAS, _N_REPLICAS]),
        )
        if hearing < _N_REPLICAS:
            data, news, self._unheard[hearing] = self._data[hearing], self._unheard[hearing], []
            data |= {k: cell for k, cell in news if k not in data or data[k][0] < cell[0]}
        answer, written = _applied(body, self._data[asked].get(key, (0, _ABSENT))[1])
        if written is not _ABSENT:
            self._data[asked][key] = cell = (next(self._clock), written)
            for unheard in self._unheard:
                unheard.append((key, cell))
        return answer
