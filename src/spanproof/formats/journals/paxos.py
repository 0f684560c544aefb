"""Paxos messages as Synoptic's traces have them, a line each, in the order of the network.

    SOURCE DESTINATION Prepare   SLOT PROPOSAL
    SOURCE DESTINATION Promise   SLOT PROPOSAL HIGHEST VALUE|None ITS_PROPOSAL|None True|False
    SOURCE DESTINATION Decide    SLOT PROPOSAL VALUE
    SOURCE DESTINATION DecideRes SLOT PROPOSAL HIGHEST True|False

A proposal is `ADDRESS:N`, ordered by N, then by address. The acceptors are all who were asked. No
client is logged: a value counts as proposed when it is sent without a promise having named it.
"""

from __future__ import annotations

import re
from typing import Any, Final

from spanproof.formats.journals.lines import Lines
from spanproof.journal import Answers, Journal, Writer
from spanproof.vocabulary.consensus import FAMILIES, Kind

_N_WORDS: Final = {"prepare": 5, "promise": 9, "decide": 6, "decideres": 7}
_SEPARATORS: Final = re.compile(r"[\s,;|]+")
_SIGNS: Final = re.compile(
    r'[\s,;|"]\d{1,15}[\s,;|"]{1,4}\S{1,64}:\d+(?![^\s,;|"])'
)  # slot, proposal
_DECLARED: Final = frozenset(map(Kind, FAMILIES["paxos"]))


def journal_of(lines: Lines) -> Journal:
    """O(lines), and a sort of the proposals. Raises TraceError for a line that is broken."""
    messages, others = [], []
    orders: dict[str, tuple[int, str]] = {}
    for number, line in lines:
        words = [word.strip('"') for word in _SEPARATORS.split(line) if word]
        at = next((at for at, word in enumerate(words[2:]) if word.lower() in _N_WORDS), None)
        if at is None:
            others.append((number, line, words))
            continue
        try:
            messages.append((number, _checked(words[at:], orders)))
        except ValueError as error:
            lines.broken(number, error)
    nodes = {node for _number, words in messages for node in words[:2]}
    for number, line, words in others:
        is_cut = all(word in nodes for word in words[:2]) and len(words) in (1, 2, 3)
        (lines.miss if is_cut or _SIGNS.search(line) else lines.skip)(number, line)
    proposals = sorted(orders, key=orders.__getitem__)
    reader = _Reader({name: rank for rank, name in enumerate(proposals)})
    asked = (words[words[2] in ("prepare", "decide")] for _number, words in messages)
    if messages:
        voters = {"voters": list(dict.fromkeys(asked))}
        reader.writer.add(Kind.CONFIGURATION_CHANGED, None, voters, messages[0][0])
    for reader.line, words in messages:
        reader.read(*words)
    return lines.finish(
        reader.writer, len(messages), _DECLARED, answers=Answers.IN_TRANSIT, proposals=proposals
    )


def _checked(words: list[str], orders: dict[str, tuple[int, str]]) -> list[str]:
    kind = words[2].lower()
    if len(words) != _N_WORDS[kind]:
        raise ValueError(f"a {words[2]} line needs {_N_WORDS[kind]} fields, not {len(words)}")
    if not (words[3].isascii() and words[3].isdecimal() and len(words[3]) < 16):
        raise ValueError(f"{words[3]!r:.40} is not a slot number")
    named = words[4:5]
    if kind in ("promise", "decideres"):
        if words[-1].lower() not in ("true", "false"):
            raise ValueError(f"a {words[2]} line must end in True or False, not {words[-1]!r:.40}")
        named += [word for word in (words[5], *words[7:8]) if word.lower() != "none"]
    for name in named:
        address, _colon, n = name.rpartition(":")
        if not (n.isascii() and n.isdecimal() and len(n) < 40):
            raise ValueError(f"{name!r:.40} is not a proposal such as 10.0.0.1:8080:7")
        orders[name] = (int(n), address)
    return [*words[:2], kind, *words[3:]]


class _Reader:
    def __init__(self, ranks: dict[str, int]) -> None:
        self.writer, self.line, self._ranks = Writer(), 0, ranks
        self._asked: dict[tuple[str, ...], int] = {}
        self._reported: set[tuple[str, ...]] = set()

    def read(self, source: str, to: str, kind: str, slot: str, name: str, *rest: str) -> None:
        about: dict[str, Any] = {"slot": slot, "proposal_number": self._ranks[name]}

        def add(event: Kind, node: str, cause: int = -1, **said: Any) -> int:
            self.writer.add(event, node, about | said, self.line, cause=cause)
            return len(self.writer.rows) - 1

        if kind == "prepare":
            self._asked.setdefault(("promise", to, slot, name), add(Kind.PREPARE_SENT, source))
            return
        if kind == "decide":
            if (slot, name, rest[0]) not in self._reported:
                add(Kind.VALUE_PROPOSED, source, value=rest[0])
            sent = add(Kind.ACCEPT_SENT, source, value=rest[0])
            self._asked.setdefault(("decideres", to, slot, name), sent)
            return
        agreed = rest[-1].lower() == "true"
        answers = {
            "promise": (Kind.PROMISE_REJECTED, Kind.PROMISE_GIVEN),
            "decideres": (Kind.ACCEPT_REJECTED, Kind.VALUE_ACCEPTED),
        }
        cause = self._asked.get((kind, source, slot, name), -1)
        promised = self._ranks.get(rest[0])
        answer = add(answers[kind][agreed], source, cause, proposer=to, promised=promised)
        if kind == "promise" and agreed:
            if rest[2] in self._ranks:
                self._reported.add((slot, name, rest[1]))
                earlier = self._ranks[rest[2]]
                add(
                    Kind.ACCEPTANCE_REPORTED,
                    to,
                    acceptor=source,
                    accepted_proposal=earlier,
                    value=rest[1],
                )
            add(Kind.PROMISE_RECEIVED, to, answer, acceptor=source)
