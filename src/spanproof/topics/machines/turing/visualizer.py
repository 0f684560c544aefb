"""A machine in the YAML of turingmachine.io, as typed into its editor or as downloaded.

    input: '101'
    blank: ' '
    start state: flip
    table:
      flip:
        0: {write: 1, R}
        1: {write: 0, R}
        ' ': {L: done}
      done:

A state without transitions halts. The site knows no accepting state, so the name says that.
An input without quotes is taken as written; the site would read 011 as an octal number.
Source: github.com/aepsilon/turing-machine-viz, src/parser.js, state-diagram/StateGraph.js and
sharing/format.js. Refuses to know files.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.errors import LimitError, TraceError, suggestion
from spanproof.topics.machines.turing.engine import Result, run
from spanproof.topics.machines.turing.machine import ENTRIES_MAX, Machine, Transition
from spanproof.topics.machines.turing.yaml_nodes import Node, parse_fields, read_name, read_pairs

_NEEDED: Final = ("blank", "start state", "table")
_FIELDS: Final = (*_NEEDED, "input", "synonyms")
_DOWNLOADED: Final = "source code"
_MOVES: Final = ("L", "R")
_ACCEPTING: Final = re.compile(r"(?i)(?:q|s|state)?[_ -]?acc(?:ept(?:ed)?)?")
_REJECTING: Final = re.compile(r"(?i)(?:q|s|state)?[_ -]?rej(?:ect(?:ed)?)?")
_STEPS_AHEAD: Final = 10_000_000  # a twentieth of a second
_INSTRUCTION: Final = "write L, R, a synonym, or a mapping such as {write: 1, L: next}"
_NOTHING: Final = Node("name", 0, is_null=True)

_Delta = dict[tuple[str, str], Transition]


class _Instruction(NamedTuple):
    """None keeps the symbol, or the state."""

    move: str
    write: str | None = None
    next: str | None = None


def looks_like(fields: Collection[str]) -> bool:
    return "delta" not in fields and any(f in fields for f in ("table", "start state", _DOWNLOADED))


def parse(fields: Mapping[str, Node], word: str | None = None) -> tuple[Machine, str]:
    """The machine and its input, which is `word` or else its own. Raises TraceError."""
    if code := fields.get(_DOWNLOADED):
        fields = parse_fields("\n" * code.line + read_name(code, _DOWNLOADED))
    _check_fields(fields)
    rows = dict(read_pairs(fields["table"], "table"))
    blank = _read_symbol(fields["blank"], "blank")
    start = _read_state(fields["start state"], rows)
    delta = _read_delta(rows, fields.get("synonyms", _NOTHING))
    own = fields.get("input", _NOTHING)
    own_word = "" if own.is_null else read_name(own, "input")
    word = own_word if word is None else word
    inputs = _guess_inputs(delta, start, own_word + word)
    used = (symbol for (_, read), to in delta.items() for symbol in (read, to.write))
    machine = Machine(
        states=tuple(rows),
        input_alphabet=tuple(symbol for symbol in inputs if symbol != blank),
        tape_alphabet=tuple(dict.fromkeys([blank, *inputs, *used])),
        delta=delta,
        start=start,
        blank=blank,
    )
    return _name_halting_states(machine, word), word


def _check_fields(fields: Mapping[str, Node]) -> None:
    """Other fields are ignored, as on the site, unless they are misspelt ones."""
    absent = [name for name in _FIELDS if name not in fields]
    for name, node in fields.items():
        if name not in _FIELDS and (hint := suggestion(name.lower(), absent, "")):
            raise TraceError(f"there is no field {name!r}", f"line {node.line}", hint)
    for name in _NEEDED:
        if fields.get(name, _NOTHING).is_null:
            hint = "a machine of turingmachine.io needs blank, start state and table"
            raise TraceError("it is missing", name, hint)


def _read_delta(rows: Mapping[str, Node], synonyms: Node) -> _Delta:
    if sum(len(row.parts) for row in rows.values()) > 2 * ENTRIES_MAX:  # aliases repeat rows
        raise LimitError("table has too many entries", "", f"at most {ENTRIES_MAX:,}")
    named = () if synonyms.is_null else read_pairs(synonyms, "synonyms")
    known = {name: _read_instruction(node, {}, rows) for name, node in named}
    delta: _Delta = {}
    for state, row in rows.items():
        for symbols, node in _read_row(row, state):
            move, write, following = _read_instruction(node, known, rows)
            for symbol in symbols:
                delta[state, symbol] = Transition(following or state, write or symbol, move)
    return delta


def _read_row(row: Node, state: str) -> list[tuple[tuple[str, ...], Node]]:
    """If two keys share a symbol, the later one counts. JavaScript puts a lone digit first."""
    if row.is_null:
        return []
    if row.kind != "mapping":
        hint = "give it entries such as 0: R, or nothing if it halts"
        raise TraceError(f"state {state!r} is not a mapping", f"line {row.line}", hint)
    entries: dict[tuple[str, ...], Node] = {}
    for key, node in zip(row.parts[::2], row.parts[1::2], strict=True):
        if (symbols := tuple(_read_symbols(key))) in entries:
            found = f"{','.join(symbols)!r} appears twice in state {state!r}"
            raise TraceError(found, f"line {key.line}", "name each once")
        entries[symbols] = node
    return sorted(entries.items(), key=lambda entry: not re.fullmatch("[0-9]", ",".join(entry[0])))


def _read_symbols(key: Node) -> Iterator[str]:
    """A list, or a text with commas between the symbols, of which a comma may be one."""
    if key.kind == "list":
        return (_read_symbol(part, "a symbol") for part in key.parts)
    text = read_name(key, "a symbol")
    is_listed = re.fullmatch(r"(?s).(?:,.)+", text)
    return iter(text[::2] if is_listed else [_read_symbol(key, "a symbol")])


def _read_symbol(node: Node, what: str) -> str:
    if len(symbol := read_name(node, what)) != 1:
        hint = "write a space as ' ', and several symbols to read as [0, 1]"
        raise TraceError(f"{what} is {symbol!r}, not one character", f"line {node.line}", hint)
    return symbol


def _read_state(node: Node, states: Collection[str]) -> str:
    if (state := read_name(node, "a state")) not in states:
        hint = suggestion(state, states, "add it to table, with no entries if it halts")
        raise TraceError(f"there is no state {state!r}", f"line {node.line}", hint)
    return state


def _read_instruction(
    node: Node, synonyms: Mapping[str, _Instruction], states: Collection[str]
) -> _Instruction:
    place = f"line {node.line}"
    if node.kind == "name":
        if node.text in _MOVES:
            return _Instruction(node.text)
        if node.text in synonyms:
            return synonyms[node.text]
        raise TraceError(f"{node.text!r} is not an instruction", place, _INSTRUCTION)
    parts = dict(read_pairs(node, "an instruction"))
    if others := [key for key in parts if key not in (*_MOVES, "write")]:
        raise TraceError(f"an instruction has no key {others[0]!r}", place, _INSTRUCTION)
    if len(moves := [move for move in _MOVES if move in parts]) != 1:
        raise TraceError("an instruction needs either L or R", place, _INSTRUCTION)
    write = _read_symbol(parts["write"], "write") if "write" in parts else None
    target = parts[moves[0]]
    return _Instruction(moves[0], write, None if target.is_null else _read_state(target, states))


def _guess_inputs(delta: _Delta, start: str, examples: str) -> list[str]:
    """The site has no input alphabet. A symbol that the machine writes may be only its marker."""
    written = {to.write for (_, read), to in delta.items() if to.write != read}
    given = (read for state, read in delta if state == start or read not in written)
    return sorted({*examples, *given})


def _name_halting_states(machine: Machine, word: str) -> Machine:
    """A `Machine` has one state that only halts. Of several, take the one that this run reaches."""
    working = {machine.start, *(state for state, _ in machine.delta)}
    halting = [state for state in machine.states if state not in working]
    accept = next(filter(_ACCEPTING.fullmatch, halting), None)
    reject = next(filter(_REJECTING.fullmatch, halting), None)
    others = [state for state in halting if state not in (accept, reject)]
    halt = next(iter(others), None)
    if len(others) > 1 and (ahead := run(machine, word, _STEPS_AHEAD)).result is Result.UNDEFINED:
        reached = machine.state_name(ahead.final.state)
        halt = reached if reached in others else halt
    return replace(machine, accept=accept, reject=reject, halt=halt)
