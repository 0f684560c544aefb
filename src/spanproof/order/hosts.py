"""Resources that name one host by different attributes, and so have one clock.

Node.js records `host.id` and `host.name`, and a proxy on the same machine only `host.name`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from spanproof.arrays import distinct
from spanproof.table.identity import Identity
from spanproof.table.resources import same_resource
from spanproof.vocabulary.attributes import CLOCK_DOMAIN, SERVICE_INSTANCE_ID

HOST_KEYS: Final = tuple(key for key in CLOCK_DOMAIN if key != SERVICE_INSTANCE_ID)
_HOST_NAME, _NODE = HOST_KEYS.index("host.name"), HOST_KEYS.index("k8s.node.name")
_ANY_HOST: Final = ("", "localhost", "localhost.localdomain")

Host = tuple[str, ...]
"""A resource's value for each of `HOST_KEYS`, or ""."""


def list_hosts(identity: Identity) -> frozenset[Host]:
    """Of the resources that have spans."""
    table = identity.table
    columns = [table.attribute("resources", key) for key in HOST_KEYS]
    used = distinct(identity.resource)
    rows = dict(zip(same_resource(table)[used].tolist(), used.tolist(), strict=True)).values()
    hosts = (tuple("" if of[row] is None else str(of[row]) for of in columns) for row in rows)
    return frozenset(filter(any, hosts))


def pair_hosts(hosts: Iterable[Host]) -> Iterator[tuple[tuple[str, str], tuple[str, str]]]:
    """Pairs of clocks that are one, each as the first attribute that its resources have.

    A shared value counts unless a more telling attribute differs: two machines may have one name.
    The pods of a node have host names of their own.
    """
    sharing: dict[tuple[int, str], list[Host]] = {}
    for host in sorted(hosts):
        for nth, value in enumerate(host):
            if value not in _ANY_HOST:
                sharing.setdefault((nth, value), []).append(host)
    for (nth, _value), alike in sharing.items():
        better = (k for k in range(nth) if (k, nth) != (_HOST_NAME, _NODE))
        if all(len({host[k] for host in alike} - {""}) < 2 for k in better):
            first, *others = dict.fromkeys(map(_name_clock, alike))
            yield from ((first, other) for other in others)


def _name_clock(host: Host) -> tuple[str, str]:
    return next((key, value) for key, value in zip(HOST_KEYS, host, strict=True) if value)
