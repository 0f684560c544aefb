"""What consistency means: levels, which implies which, and the objects that histories are about.

Decides names, and the edges of the lattices, each with its source. Refuses to know how a level
is decided. `--levels`, the JSON report and the reference page go by these tables.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

OPERATIONS: Final = "operations"  # on single objects: registers, queues, …
TRANSACTIONS: Final = "transactions"  # reads and writes, session order being part of every level
VERSIONS: Final = "versions"  # transactions whose versions are in a known order (Adya, Elle)
WORKLOADS: Final = "workloads"  # what a test's own arithmetic promises


class Level(NamedTuple):
    """`short`: as papers write it; `promises`: what a client may rely on."""

    short: str
    promises: str


class Edge(NamedTuple):
    """Whatever is `stronger` is `weaker` as well."""

    stronger: str
    weaker: str
    source: str


_STRONG_ISOLATION: Final = {
    "strict-serializable": Level(
        "strictSER", "transactions appear to run one at a time, in real-time order"
    ),
    "strong-session-serializable": Level(
        "PSSER", "transactions appear to run one at a time, in each session's order"
    ),
    "serializable": Level("SER", "transactions appear to run one at a time"),
    "strong-snapshot-isolation": Level(
        "SSI", "each snapshot includes every transaction that committed before it"
    ),
    "strong-session-snapshot-isolation": Level(
        "PSSI", "each snapshot includes the earlier transactions of its session"
    ),
    "snapshot-isolation": Level(
        "SI",
        "a transaction reads one snapshot; of two concurrent writers of a key, only one commits",
    ),
}
LEVELS: Final[dict[str, dict[str, Level]]] = {
    OPERATIONS: {
        "linearizable": Level(
            "LIN", "each operation takes effect at one instant between its call and its return"
        ),
        "sequential": Level(
            "SC", "all sessions see one order of operations, which keeps each session's own order"
        ),
        "cm": Level("CM", "each session sees all writes in an order that respects causality"),
        "ccv": Level(
            "CCv", "sessions respect causality and agree on the order of concurrent writes"
        ),
        "cc": Level("CC", "a read sees every write that causally precedes it"),
        "cache": Level("cache", "all sessions agree on the order of operations on each key"),
        "pram": Level(
            "PRAM", "each session sees every other session's writes in the order they were issued"
        ),
        "monotonic-reads": Level(
            "MR", "a session never reads an older state than it has already read"
        ),
        "read-your-writes": Level(
            "RYW", "a session reads its own latest write, or a write of another session"
        ),
        "weak-read-your-writes": Level(
            "weak RYW", "a session's reads see its own earlier writes, applied in any order"
        ),
        "monotonic-writes": Level(
            "MW", "a session's writes are seen in the order they were issued"
        ),
        "writes-follow-reads": Level(
            "WFR", "a client that sees a write also sees what its writer had read"
        ),
        "strong-eventual": Level(
            "SEC", "replicas that have received the same updates return the same value"
        ),
        "eventual": Level("EC", "once writes stop, all clients read the same value"),
    },
    TRANSACTIONS: {
        **_STRONG_ISOLATION,
        "prefix": Level("PC", "each transaction sees a prefix of one commit order"),
        "psi": Level(
            "PSI", "snapshots are causal; of two concurrent writers of a key, only one commits"
        ),
        "cc": Level("CC", "a transaction sees every transaction that causally precedes it"),
        "read-atomic": Level("RA", "a transaction's writes are seen all together or not at all"),
        "read-committed": Level(
            "RC", "a transaction reads only committed values, and never goes back to older ones"
        ),
        "pl-2": Level("PL-2", "a transaction reads only committed values"),
    },
    VERSIONS: {
        **_STRONG_ISOLATION,
        "repeatable-read": Level(
            "PL-2.99",
            "a value that a transaction has read does not change until the transaction ends",
        ),
        "read-committed": Level("PL-2", "a transaction reads only committed values"),
        "read-uncommitted": Level("PL-1", "the writes of two transactions do not interleave"),
    },
    WORKLOADS: {
        "total-constant": Level("total", "transfers neither create nor lose money"),
        "no-negative-balance": Level("balance", "no account is ever below zero"),
        "bounds": Level(
            "bounds", "each read lies between the lowest and highest sums possible at its time"
        ),
        "final-sum": Level("sum", "once additions stop, the counter equals their sum"),
        "same-answer": Level("echo", "each reply repeats its request"),
        "unique": Level("unique", "no id is generated twice"),
        "ordered-offsets": Level("log", "each offset holds one message, and polls skip no message"),
        "no-long-fork": Level("fork", "no two reads see two writes in opposite orders"),
        "no-lost-no-unexpected": Level(
            "set",
            "the final read contains every acknowledged element, and none that was never added",
        ),
        "strict-serializable": Level(
            "strictSER", "transactions appear to run one at a time, in real-time order"
        ),
    },
}

_BRZEZINSKI: Final = "Brzeziński, Sobaniec & Wawrzyniak 2004"
_DAUDJEE: Final = "Daudjee & Salem 2004, 2006"
_CERONE: Final = "Cerone, Bernardi & Gotsman 2015"
_BISWAS: Final = "Biswas & Enea 2019"
_ADYA: Final = "Adya 1999"

EDGES: Final[dict[str, tuple[Edge, ...]]] = {
    OPERATIONS: (
        Edge("linearizable", "sequential", "Herlihy & Wing 1990, section 3"),
        Edge("sequential", "cm", "Ahamad et al. 1995, section 3"),
        Edge("sequential", "ccv", "Perrin, Mostéfaoui & Jard 2016; Bouajjani et al. 2017"),
        Edge("sequential", "cache", "Goodman 1989; Steinke & Nutt 2004"),
        Edge("cm", "cc", "Bouajjani et al. 2017, section 3"),
        Edge("cm", "pram", "Lipton & Sandberg 1988; Ahamad et al. 1995"),
        Edge("cm", "writes-follow-reads", _BRZEZINSKI),
        Edge("ccv", "cc", "Bouajjani et al. 2017, section 3"),
        Edge("ccv", "cache", "Perrin, Mostéfaoui & Jard 2016"),
        Edge("ccv", "monotonic-reads", "Viotti & Vukolić 2016"),
        Edge("ccv", "read-your-writes", "by the definitions: it follows from `cc`"),
        Edge("ccv", "monotonic-writes", "Viotti & Vukolić 2016"),
        Edge("ccv", "writes-follow-reads", "Viotti & Vukolić 2016"),
        Edge(
            "cc",
            "read-your-writes",
            "by the definitions: a session's writes causally precede its later operations",
        ),
        Edge(
            "cache", "monotonic-reads", "by the definitions: both levels concern one key at a time"
        ),
        Edge(
            "cache", "read-your-writes", "by the definitions: both levels concern one key at a time"
        ),
        Edge("pram", "monotonic-reads", _BRZEZINSKI),
        Edge(
            "pram",
            "read-your-writes",
            "by the definitions: a session's view keeps its own operations in order",
        ),
        Edge("pram", "monotonic-writes", _BRZEZINSKI),
        Edge(
            "read-your-writes",
            "weak-read-your-writes",
            "by the definitions: the weak form is that of Terry et al. 1994",
        ),
        Edge(
            "monotonic-writes",
            "monotonic-reads",
            "by the definitions, which keep a session's reads in order",
        ),
        Edge(
            "writes-follow-reads",
            "monotonic-reads",
            "by the definitions, which keep a session's reads in order",
        ),
    ),
    TRANSACTIONS: (
        Edge("strict-serializable", "strong-session-serializable", _DAUDJEE),
        Edge("strict-serializable", "strong-snapshot-isolation", _DAUDJEE),
        Edge("strong-session-serializable", "serializable", _DAUDJEE),
        Edge(
            "serializable", "strong-session-serializable", "these levels all include session order"
        ),
        Edge("strong-snapshot-isolation", "strong-session-snapshot-isolation", _DAUDJEE),
        Edge("strong-session-snapshot-isolation", "snapshot-isolation", _DAUDJEE),
        Edge(
            "snapshot-isolation",
            "strong-session-snapshot-isolation",
            "these levels all include session order",
        ),
        Edge("serializable", "snapshot-isolation", _CERONE),
        Edge("snapshot-isolation", "prefix", _CERONE),
        Edge("snapshot-isolation", "psi", _CERONE),
        Edge("prefix", "cc", _CERONE),
        Edge("psi", "cc", _CERONE),
        Edge("cc", "read-atomic", f"{_CERONE}; {_BISWAS}"),
        Edge("read-atomic", "read-committed", _BISWAS),
        Edge("read-committed", "pl-2", f"{_BISWAS}; {_ADYA}"),
    ),
    VERSIONS: (
        Edge("strict-serializable", "strong-session-serializable", _DAUDJEE),
        Edge("strict-serializable", "strong-snapshot-isolation", _DAUDJEE),
        Edge("strong-session-serializable", "serializable", _DAUDJEE),
        Edge("strong-session-serializable", "strong-session-snapshot-isolation", _DAUDJEE),
        Edge("strong-snapshot-isolation", "strong-session-snapshot-isolation", _DAUDJEE),
        Edge("strong-session-snapshot-isolation", "snapshot-isolation", _DAUDJEE),
        Edge("serializable", "snapshot-isolation", _CERONE),
        Edge("serializable", "repeatable-read", _ADYA),
        Edge(
            "repeatable-read",
            "serializable",
            f"{_ADYA}: they differ only in predicate reads, which these histories do not have",
        ),
        Edge("snapshot-isolation", "read-committed", _ADYA),
        Edge("repeatable-read", "read-committed", _ADYA),
        Edge("read-committed", "read-uncommitted", _ADYA),
    ),
    WORKLOADS: (),
}

GUARANTEES: Final = (
    "monotonic-reads", "read-your-writes", "weak-read-your-writes", "monotonic-writes",
    "writes-follow-reads",
)  # fmt: skip
"""Of sessions (Terry et al. 1994). Promised together, they speak of one view."""
SAME_TOGETHER: Final = {
    ("pram", "writes-follow-reads"): "cm",  # Brzeziński, Sobaniec & Wawrzyniak 2004
    ("prefix", "psi"): "snapshot-isolation",  # Cerone et al. 2015: it has the axioms of both
}
"""Levels that are another one where a single order has to keep them all."""


class Kind(NamedTuple):
    """An object: which lattices speak of it, and its functions with what each returns.

    A function's number is its place here, also in kernels. Returned are a "value" (of a container
    also that it is empty), a "flag" (true or false) or "" nothing. `initial`: what is there at
    first, None for nil.
    """

    lattices: tuple[str, ...]
    functions: dict[str, str]
    initial: object = None


_VALUE: Final = "value"
_FLAG: Final = "flag"
_REGISTER: Final = {"read": _VALUE, "write": ""}

OBJECTS: Final[dict[str, Kind]] = {
    "register": Kind((OPERATIONS,), _REGISTER, 0),
    "cas-register": Kind((OPERATIONS,), {**_REGISTER, "cas": _FLAG}, 0),
    "kv": Kind((OPERATIONS,), {"get": _VALUE, "put": "", "append": "", "delete": ""}),
    "counter": Kind((OPERATIONS, WORKLOADS), {"read": _VALUE, "add": ""}, 0),
    "fetch-add": Kind((OPERATIONS,), {"read": _VALUE, "fetch_add": _VALUE}, 0),
    "integer": Kind((OPERATIONS,), {**_REGISTER, "add": "", "incr": "", "decr": ""}, 0),
    "set": Kind(
        (OPERATIONS, WORKLOADS),
        {"add": _FLAG, "remove": _FLAG, "contains": _FLAG, "read": _VALUE},
    ),
    "queue": Kind((OPERATIONS,), {"enq": "", "deq": _VALUE, "peek": _VALUE}),
    "stack": Kind((OPERATIONS,), {"push": "", "pop": _VALUE, "peek": _VALUE}),
    "priority-queue": Kind((OPERATIONS,), {"insert": "", "poll": _VALUE, "peek": _VALUE}),
    "deque": Kind(
        (OPERATIONS,),
        {
            "push_front": "",
            "push_back": "",
            "pop_front": _VALUE,
            "pop_back": _VALUE,
            "peek_front": _VALUE,
            "peek_back": _VALUE,
        },
    ),
    "mutex": Kind((OPERATIONS,), {"acquire": "", "release": ""}),
    "semaphore": Kind((OPERATIONS,), {"try_acquire": _FLAG, "release": ""}, 2),
    # Several registers in one atomic operation: its argument tells all of it.
    "multi-register": Kind((OPERATIONS,), {"txn": ""}, 0),
    "bank": Kind((WORKLOADS,), {"read": _VALUE, "transfer": ""}),
    "comments": Kind((WORKLOADS,), {"read": _VALUE, "write": ""}),
    "echo": Kind((WORKLOADS,), {"echo": _VALUE}),
    "id-generator": Kind((WORKLOADS,), {"generate": _VALUE}),
    "log": Kind(
        (WORKLOADS,),
        {
            "send": _VALUE,
            "poll": _VALUE,
            "commit": "",
            "committed": _VALUE,
            "assign": "",
            "subscribe": "",
        },
    ),
    "broadcast": Kind((WORKLOADS,), {"read": _VALUE, "broadcast": "", "final-read": _VALUE}),
    # Transactions: their operations are read, write and append.
    "transactions": Kind((TRANSACTIONS,), {}, 0),
    "rw-register": Kind((VERSIONS,), {}),
    "list-append": Kind((VERSIONS,), {}),
    "long-fork": Kind((WORKLOADS,), {}),
}
CONTAINERS: Final = ("set", "queue", "stack", "priority-queue", "deque")
BY_ONE: Final = ("incr", "decr")
"""Functions of an integer whose argument is 1 if there is none."""
_ALIASES: Final = {"causal": "cc", "causal+": "ccv"}  # Lloyd et al. 2011 for the second


def resolve_levels(names: Iterable[str]) -> list[str]:
    """The levels that these names stand for."""
    return [_ALIASES.get(name, name) for name in names]
