"""Which server each span's call went to.

`server.address` is the name that the client was given, which may stand for a whole cluster.
`network.peer.address` is the node that it reached. Source: OpenTelemetry, semantic conventions for
database client spans.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import numpy as np

from spanproof.execution.numbering import dense
from spanproof.history.operations import Servers
from spanproof.history.recorded.mapping import Condition, Part, source
from spanproof.history.recorded.places import Places
from spanproof.vocabulary.calls import PEER, PEER_PORT

_NODE: Final = ("network.peer.address", "net.sock.peer.addr")
_NODE_PORT: Final = ("network.peer.port", "net.sock.peer.port")
_IS_SERVER: Final = Condition(Part("span", "kind"), ("server",))


def find_servers(places: Places) -> Servers:
    """Return the server of every span. O(attributes), and a sort of the spans."""
    columns = [
        places.first_name([source(f"attr:{key}") for key in keys])
        for keys in (PEER, PEER_PORT, _NODE, _NODE_PORT)
    ]
    (host, _), _, (node, _), _ = columns
    if (host < 0).all() and (node < 0).all():
        return Servers()
    codes = np.stack([codes for codes, _texts in columns], axis=1)
    codes[places.any_of([_IS_SERVER]), 2:] = -1  # its peer is the client
    _distinct, first, of = np.unique(dense(*(codes.T + 1)), return_index=True, return_inverse=True)
    names = (
        _name(
            texts[code] if code >= 0 else "" for code, (_, texts) in zip(row, columns, strict=True)
        )
        for row in codes[first].tolist()
    )
    return Servers(of.astype(np.int32), tuple(names))


def _name(parts: Iterable[str]) -> str:
    """Return "db:5432", or "db:5432 at 10.0.0.3:5432" if the node has another address."""
    host, port, node, node_port = parts
    if node in ("", host):
        return _join(host, port or node_port)
    return " at ".join(filter(None, (_join(host, port), _join(node, node_port))))


def _join(host: str, port: str) -> str:
    if not (host and port):
        return host
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
