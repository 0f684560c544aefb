"""The built-in names of CSPm, and the comparisons."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Final

from spanproof.findings.printable import printable
from spanproof.topics.processes.csp import derived, terms
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.cspm import dots, sets
from spanproof.topics.processes.cspm.alphabet import Alphabet
from spanproof.topics.processes.cspm.laziness import Sequence, Value, forced, streamed
from spanproof.topics.processes.cspm.limits import EvaluationError
from spanproof.topics.processes.cspm.scopes import Binding
from spanproof.topics.processes.cspm.values import (
    DOTTED,
    FALSE,
    SET,
    TRUE,
    Described,
    Function,
    Map,
    Symbol,
    Tuple,
    brief,
    expect,
    kind,
    mismatch,
    pair,
    rank,
    show,
)
from spanproof.walks import reach

_COMPRESSIONS: Final = (
    "normal", "lazynorm", "sbisim", "wbisim", "dbisim", "diamond", "sbdia", "explicate",
    "lazyenumerate", "model_compress", "tau_loop_factor", "chase", "chase_nocache", "deter",
)  # fmt: skip
EXTERNAL: Final = (
    *_COMPRESSIONS, "normalise", "loop", "trace_watchdog", "failure_watchdog", "transpose",
    "mtransclose", "relational_image", "relational_inverse_image",
)  # fmt: skip


def equal(one: Value, other: Value) -> bool:
    if type(one) is Symbol is type(other):
        return one is other
    if type(one) is not type(other) or isinstance(one, Term | Function):
        kinds = {kind(one), kind(other)}
        if kinds & {"a process", "a function"} or len(kinds - {DOTTED}) > 1:
            hint = "compare values of one type; compare processes with assert P [FD= Q"
            raise EvaluationError(f"cannot compare {kind(one)} with {kind(other)}", hint)
    if isinstance(one, Described) and isinstance(other, Described):
        return sets.is_subset(one, other) and sets.is_subset(other, one)
    return bool(one == other)


def at_most(one: Value, other: Value) -> bool:
    """`<=`: subset of sets, prefix of sequences, lexicographic on tuples, key by key on maps."""
    if isinstance(one, SET):
        return sets.is_subset(one, other)
    if isinstance(one, Sequence):
        longer = iter(expect(Sequence, other))
        return all(item == next(longer, None) for item in one)
    if isinstance(one, Tuple):
        pairs = zip(map(forced, one.items), map(forced, expect(Tuple, other).items), strict=False)
        return next((at_most(mine, theirs) for mine, theirs in pairs if mine != theirs), True)
    if isinstance(one, Map):
        larger = expect(Map, other)
        return all(
            key in larger and (image == larger[key] or at_most(image, larger[key]))
            for key, image in one.items()
        )
    if isinstance(one, int | str):
        return rank(one) <= rank(expect(type(one), other))
    raise mismatch("a value of an ordered type", one)


def length(sequence: Value) -> int:
    return len(expect(Sequence, sequence).whole())


def _non_empty(sequence: Value, function: str) -> Sequence:
    if not (found := expect(Sequence, sequence)).items:
        raise EvaluationError(
            f"cannot take the {function} of the empty sequence", "test with null(s) first"
        )
    return found


def _error(message: Value) -> Value:
    raise EvaluationError(
        printable(show(message).removeprefix('"').removesuffix('"')),
        "the script calls error() here",
    )


def _lookup(mapping: Value, key: Value) -> Value:
    if key not in expect(Map, mapping):
        raise EvaluationError(
            f"{brief(key)} is not a key of {brief(mapping)}", "test with mapMember(m, k) first"
        )
    return mapping[key]


def _transpose(relation: Value) -> Value:
    return frozenset(Tuple(pair(each)[::-1]) for each in sets.members(relation))


def _image(relation: Value) -> Function:
    images: dict[Value, list[Value]] = {}
    for source, target in map(pair, sets.members(relation)):
        images.setdefault(source, []).append(target)
    return Function(
        "relational_image",
        1,
        lambda given: frozenset(images.get(forced(given[0]), ())),
        _image,
        (relation,),
    )


def _representatives(relation: Value, domain: Value) -> Value:
    """Of the equivalence that a relation generates: (the least of a class, each other member)."""
    neighbours = _image(sets.union(relation, _transpose(relation))).apply
    least: dict[Value, Value] = {}
    for first in sets.members(domain):
        if first not in least:
            least |= dict.fromkeys(reach([first], lambda member: neighbours((member,))), first)
    return frozenset(
        Tuple((least[each], each)) for each in sets.listed(domain) if least[each] != each
    )


_FUNCTIONS: Final[dict[str, Callable[..., Value]]] = {
    "union": sets.union,
    "inter": sets.intersection,
    "diff": sets.difference,
    "Union": lambda parts: sets.union_of(sets.members(parts)),
    "Inter": sets.intersection_of,
    "member": lambda value, among: value in sets.checked(among),
    "card": sets.cardinality,
    "empty": sets.is_empty,
    "set": lambda sequence: frozenset(expect(Sequence, sequence)),
    "seq": lambda members: Sequence(sets.members(members)),
    "Set": sets.subsets,
    "Seq": sets.sequences,
    "Map": sets.maps,
    "length": length,
    "null": lambda sequence: not expect(Sequence, sequence).items,
    "head": lambda sequence: forced(_non_empty(sequence, "head").items[sequence.start]),
    "tail": lambda sequence: _non_empty(sequence, "tail").tail(),
    "concat": lambda parts: streamed(
        lambda: (item for part in expect(Sequence, parts) for item in expect(Sequence, part))
    ),
    "elem": lambda value, sequence: value in iter(expect(Sequence, sequence)),
    "extensions": dots.extensions,
    "productions": lambda value: sets.union_of([dots.productions(value)]),
    "error": _error,
    "show": lambda value: Sequence(tuple(show(value))),
    "mapFromList": lambda pairs: Map(map(pair, expect(Sequence, pairs))),
    "mapToList": lambda m: Sequence(
        tuple(Tuple((key, m[key])) for key in sorted(expect(Map, m), key=rank))
    ),
    "mapLookup": _lookup,
    "mapMember": lambda m, key: key in expect(Map, m),
    "mapUpdate": lambda m, key, value: Map(expect(Map, m) | {key: value}),
    "mapUpdateMultiple": lambda m, pairs: Map(
        expect(Map, m) | dict(map(pair, expect(Sequence, pairs)))
    ),
    "mapDelete": lambda m, key: Map(entry for entry in expect(Map, m).items() if entry[0] != key),
    "transpose": _transpose,
    "relational_image": _image,
    "relational_inverse_image": lambda relation: _image(_transpose(relation)),
    "mtransclose": _representatives,
}
_CONSTANTS: Final[dict[str, Value]] = {
    "true": TRUE,
    "false": FALSE,
    "True": TRUE,
    "False": FALSE,
    "Bool": dots.Datatype("Bool", dict.fromkeys([FALSE, TRUE])),
    "Int": sets.INT,
    "Char": Described("Char", (), lambda value: isinstance(value, str)),
    "Proc": Described("Proc", (), lambda value: isinstance(value, Term)),
    "emptyMap": Map(),
    "STOP": terms.STOP,
    "SKIP": terms.SKIP,
    "DIV": terms.DIV,
}


def _processes(alphabet: Alphabet) -> dict[str, Callable[..., Term]]:
    label, labels = alphabet.label, alphabet.labels

    def compression(name: str) -> Callable[..., Term]:
        return lambda process: terms.Compressed(name, expect(Term, process))

    def watchdog(*, failures: bool) -> Callable[..., Term]:
        return lambda process, events, alarm: terms.Watchdog(
            expect(Term, process), labels(events), label(alarm), failures
        )

    def buffer(capacity: Value, pairs: Value, overflow: str | None) -> Term:
        if expect(int, capacity) < 1:
            raise EvaluationError(f"a buffer cannot have capacity {capacity}", "use 1 or more")
        moves = tuple(
            (label(taken), label(given)) for taken, given in map(pair, sets.members(pairs))
        )
        [(event, n_uses)] = Counter(
            [overflow, *(each for move in moves for each in move)]
        ).most_common(1)
        if n_uses > 1:
            raise EvaluationError(
                f"the buffer's event {printable(str(event))} is ambiguous",
                "use each event only once",
            )
        return derived.buffer(capacity, moves, overflow)

    return {name: compression(name) for name in _COMPRESSIONS} | {
        "normalise": compression("normal"),
        "RUN": lambda events: terms.Run(labels(events)),
        "CHAOS": lambda events: terms.Chaos(labels(events)),
        "loop": lambda process: derived.loop(expect(Term, process)),
        "BUFFER": lambda capacity, pairs: buffer(capacity, pairs, None),
        "WEAK_BUFFER": lambda capacity, overflow, pairs: buffer(capacity, pairs, label(overflow)),
        "trace_watchdog": watchdog(failures=False),
        "failure_watchdog": watchdog(failures=True),
    }


def _strict(name: str, function: Callable[..., Value], *, is_process: bool) -> Binding:
    def apply(arguments: tuple[Value, ...]) -> Value:
        result = function(*[forced(each) for each in arguments])
        return (TRUE if result else FALSE) if type(result) is bool else result

    arity = function.__code__.co_argcount
    return Binding(
        value=Function(name, arity, apply, name),
        arities=(arity,),
        strict=function,
        is_process={1: is_process},
    )


def built_ins(alphabet: Alphabet) -> dict[str, Binding]:
    constants = _CONSTANTS | {"Events": dots.Datatype("Events", alphabet.channels)}
    return (
        {
            name: Binding(value=value, is_process={0: isinstance(value, Term)})
            for name, value in constants.items()
        }
        | {name: _strict(name, each, is_process=False) for name, each in _FUNCTIONS.items()}
        | {
            name: _strict(name, each, is_process=True)
            for name, each in _processes(alphabet).items()
        }
    )
