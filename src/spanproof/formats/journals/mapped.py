"""Logs in spanproof's own words: JSON lines of events, or any text with a mapping to them.

A mapping is a TOML file; docs/reference/consensus-events.md describes it. A line on which
one of its patterns takes too long is a broken line.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Mapping
from difflib import get_close_matches
from functools import cache, partial
from pathlib import Path
from typing import Any, Final, NamedTuple

from spanproof.errors import TraceError, UsageError, suggestion
from spanproof.formats.journals.lines import Lines, seconds_ns
from spanproof.formats.journals.lookalikes import Lookalikes
from spanproof.formats.journals.messages import server_of
from spanproof.guards.patterns import Pattern, PatternTimeoutError
from spanproof.guards.reading import read_toml
from spanproof.journal import Answers, Journal, Writer
from spanproof.vocabulary.consensus import EVENTS, NAMED, Kind

_HELP: Final = "see Mappings in docs/reference/consensus-events.md"
_OF_OWN_TERM: Final = (Kind.TERM_CHANGED, Kind.VOTED_FOR_SELF, Kind.RESTARTED)
_RARE: Final = (Kind.PANICKED, Kind.ACCEPTANCE_REPORTED)  # a whole run may be without them
_SIGNS: Final = rb'"(?:%s)"' % "|".join(NAMED).encode()
_NO_PANICS: Final = {
    Kind.PANICKED: 'not recorded: panicked; help: if you log it, add {"recorded": ["panicked"]}'
}
_LINE_MAX: Final = 8192  # characters that a pattern sees


class Rule(NamedTuple):
    """A line that `pattern` is found in is an event of this kind; `constants` add fields."""

    kind: Kind
    pattern: Pattern
    constants: dict[str, Any]


class LogMap(NamedTuple):
    rules: list[Rule]
    voters: list[str]
    answers: Answers


def of_events(lines: Lines) -> Journal:
    """Lines such as {"event": "became_leader", "node": "a", "term": 2}. O(lines).

    {"recorded": ["panicked"]} names events that are logged even if none occurs.
    """
    records = list(lines.records(dict[str, Any], (b'"event"', b'"recorded"'), _SIGNS))
    usual: defaultdict[tuple[str, str], set[str]] = defaultdict(set)  # (event, key): keys beside it
    for name, *keys in {(str(record.get("event")), *record) for _number, record in records}:
        for key in EVENTS[NAMED[name]].fields.keys() & keys if name in NAMED else ():
            usual[name, key].update(keys)
    writer, n, declared = Writer(), 0, set[Kind]()
    is_renamed = cache(partial(_is_renamed, usual))
    for number, record in records:
        name = str(record.get("event"))
        try:
            if "event" not in record and isinstance(record.get("recorded"), list):
                declared.update(map(_kind, record["recorded"]))
            elif is_renamed(name, tuple(record)):
                lines.miss(number, json.dumps(record, ensure_ascii=False))
            elif name not in NAMED:
                lines.skip(number, json.dumps(record, ensure_ascii=False))
            elif record.get("node") is None:
                raise ValueError(f"{name} has no node")  # noqa: TRY301 - as the others
            else:
                time = seconds_ns(record.get("time"))
                writer.add(NAMED[name], str(record["node"]), record, number, time)
                n += 1
        except ValueError as error:
            lines.broken(number, error)
    is_shown = Kind.PANICKED in declared or any(row[0] == Kind.PANICKED for row in writer.rows)
    return lines.finish(writer, n, frozenset(declared), {} if is_shown else _NO_PANICS)


def _kind(name: Any) -> Kind:
    if str(name) not in NAMED:
        raise ValueError(f"unknown event {name!r:.40}")
    return NAMED[name]


def _is_renamed(
    usual: Mapping[tuple[str, str], set[str]], name: str, keys: tuple[str, ...]
) -> bool:
    """Whether a record looks like an event whose name, or one of whose fields, is misspelt."""
    if name not in NAMED:
        has_fields = any(key in event.fields for event in EVENTS.values() for key in keys)
        return "node" in keys and (has_fields or bool(get_close_matches(name, NAMED, 1, 0.8)))
    fields = EVENTS[NAMED[name]].fields
    others = set(keys) - {"event", "node", "time", *fields}
    return any(
        get_close_matches(field, others, 1, 0.75) or others - usual.get((name, field), others)
        for field in list(fields)[EVENTS[NAMED[name]].n_required :]
        if field not in keys
    )


def of_text(lines: Lines, path: str, mapping: str) -> Journal:
    """Every rule that matches a line adds its event. Without a group `node`, the line's prefix or
    else the file is the node; a term that is needed and not given is the node's last.

    O(lines · rules). Raises TraceError where no line matches, UsageError for a wrong mapping.
    """
    rules, voters, answers = read_map(mapping)
    writer, n = Writer(), 0
    configured, matched = set(), set()
    phrases = (re.sub(r"^[\W_]+", "", rule.pattern.literal).rstrip() for rule in rules)
    lookalikes = Lookalikes(phrase for phrase in phrases if " " in phrase)
    terms: dict[str, Any] = {}
    servers = _find_servers(lines, rules)
    for number, line in lines:
        try:
            found = [(rule, m) for rule in rules if (m := rule.pattern.search(line, 0, _LINE_MAX))]
        except PatternTimeoutError as error:
            lines.broken(number, error.found, error.hint)
            continue
        if not found:
            is_unread = line in lookalikes or _matches_beyond_limit(rules, line)
            (lines.miss if is_unread else lines.skip)(number, line)
        n += bool(found)
        for rule, match in found:
            said = rule.constants | {k: v for k, v in match.groupdict().items() if v is not None}
            matched.add(rule.kind)
            node = str(said.get("node", servers.get(number) or Path(path).name.partition(".")[0]))
            if voters and node not in configured:
                configured.add(node)
                writer.add(Kind.CONFIGURATION_CHANGED, node, {"voters": voters}, number)
            if rule.kind in _OF_OWN_TERM and "term" in said:
                terms[node] = said["term"]
            elif "term" in _required(rule.kind):
                said.setdefault("term", terms.get(node))
            try:
                writer.add(rule.kind, node, said, number)
            except ValueError as error:
                lines.broken(number, error)
    if not n:
        raise TraceError(
            f"no line matches a pattern of {mapping}", hint="test the patterns with grep -P"
        )
    doubts = {
        rule.kind: f"rule {nth} ({rule.kind.name.lower()}) {why}"
        for nth, rule in enumerate(rules, 1)
        if (why := _find_doubt(rule, matched))
    }
    return lines.finish(writer, n, frozenset(rule.kind for rule in rules), doubts, answers=answers)


def _find_servers(lines: Lines, rules: list[Rule]) -> dict[int, str]:
    """By line, the server that its prefix names; empty unless there are several, and needed."""
    if all("node" in {*rule.pattern.groupindex, *rule.constants} for rule in rules):
        return {}
    servers = {number: name for number, line in lines if (name := server_of(line))}
    names = set(servers.values())
    is_numbered = all(any(map(str.isdigit, name)) for name in names)  # unlike "raft | …"
    return servers if len(names) > 1 and is_numbered else {}


def _matches_beyond_limit(rules: list[Rule], line: str) -> bool:
    """Whether a pattern might match in the part of a long line that it does not see."""
    return len(line) > _LINE_MAX and any(rule.pattern.literal in line for rule in rules)


def _find_doubt(rule: Rule, matched: set[Kind]) -> str:
    """Why the rule cannot show a violation; "" if it can."""
    if rule.kind not in matched and rule.kind not in _RARE:
        return "matches no line; help: check its pattern"
    given = {*rule.pattern.groupindex, *rule.constants}
    if rule.kind is Kind.TERM_CHANGED and "term" not in given:
        return "has no group for the term"
    return ""


def read_map(path: str) -> LogMap:
    """Raises UsageError with the rule that is wrong."""
    document = read_toml(path, _HELP)
    if strange := document.keys() - {"rule", "voters", "answers"}:
        raise UsageError(f"{path}: unknown key {min(strange)!r}", "keys: rule, voters, answers")
    rules, voters = document.get("rule"), document.get("voters", [])
    if not (rules and isinstance(rules, list) and all(isinstance(rule, dict) for rule in rules)):
        raise UsageError(f"{path}: there is no [[rule]]", _HELP)
    if not isinstance(voters, list):
        raise UsageError(f"{path}: voters is not a list", 'write voters = ["a", "b", "c"]')
    whens = [when.value for when in Answers]
    if (answers := document.get("answers", Answers.LEAVING.value)) not in whens:
        raise UsageError(f"{path}: unknown value {answers!r:.40}", f"answers: {', '.join(whens)}")
    return LogMap(
        [_rule(rule, f"{path}: rule {nth}") for nth, rule in enumerate(rules, 1)],
        list(map(str, voters)),
        Answers(answers),
    )


def _required(kind: Kind) -> list[str]:
    return list(EVENTS[kind].fields)[: EVENTS[kind].n_required]


def _rule(said: dict[str, Any], where: str) -> Rule:
    name = str(said.get("event"))
    if name not in NAMED:
        raise UsageError(f"{where}: unknown event {name!r:.40}", suggestion(name, NAMED, _HELP))
    if not isinstance(said.get("pattern"), str):
        raise UsageError(f"{where}: the key 'pattern' is missing", _HELP)
    pattern = Pattern(said["pattern"], f"{where}: the pattern")
    constants = {key: value for key, value in said.items() if key not in ("event", "pattern")}
    event, given = EVENTS[NAMED[name]], {*constants, *pattern.groupindex}
    known = ["node", *event.fields]
    if strange := given - set(known):
        hint = f"the fields of {name} are {', '.join(known)}"
        raise UsageError(f"{where}: unknown field {min(strange)!r}", hint)
    if missing := [field for field in _required(NAMED[name]) if field not in {*given, "term"}]:
        raise UsageError(
            f"{where}: {name} needs the field {missing[0]}", f"add a group (?P<{missing[0]}>…)"
        )
    return Rule(NAMED[name], pattern, constants)
