"""The names that make the identity of a finding whose rule gives it none.

Baselines, the server and GitHub's alerts store that identity, so do not change what this returns.
A finding with no spans and no named object, such as one in a log, is named by its message, in the
words of release 0.2.0. If you reword such a message, add a row to `_WORDING`.
"""

from __future__ import annotations

import re
from typing import Any, Final

from spanproof.findings.faults import NamedFinding

_AFTER_FAULTS: Final = (
    (r"in the (\d.*?) after the faults ended", r"in \1 of calm network"),
    ("after the faults ended", "on a calm network"),
)
# By code: a regular expression for the current words, and the released words.
_WORDING: Final[dict[str, tuple[tuple[str, str], ...]]] = {
    "broadcast.agreement": ((r"(, which node .*) delivered", r"\1 did"),),
    "broadcast.causal_order": ((r" before (.*), which it depends on", r" before its cause \1"),),
    "broadcast.total_order": ((" at position ", " as number "),),
    "commit.termination": _AFTER_FAULTS,
    "consensus.agreement": ((r"(, and node .*?) decided ", r"\1 "),),
    "consensus.termination": _AFTER_FAULTS,
    "consensus.validity": (("not the input of any node", "no node's input"),),
    "detector.eventual_agreement": (
        ("no leader at the end of the run", "no leader in the end"),
        ("not a correct node", "not correct"),
        (r"at the end of the run, (.*) but node ", r"in the end \1, and node "),
    ),
    "monitor.violated": (
        (r"(granted_while_held: client .*) acquired a lock that (client .*) holds",
         r"\1 got the lock of \2"),
        (r"(wrong_balance: the balance is \S+), but should", r"\1, and should"),
        (r"(wrong_refusal: a withdrawal of \S+ from) a balance of", r"\1"),
        (r"(wrong_counts: )value 1 counted (\d+) times from node 1 and (\d+) .* in (\d+) lines; ",
         r"\1ones from node 1, from node 2 and lines are \2, \3 and \4, "),
        (r"(wrong_counts: ones from .*, )expected", r"\1not"),
        (r"(wrong_counts: ones from .*, )no params line", r"\1and no params say so"),
        (r"(ended_without_start: event .* ended) without having started",
         r"\1, and was not running"),
    ),
    "paxos.chosen_value_stays": (
        (r", but the higher-numbered proposal (.*?) has the value", r", yet the higher \1 carries"),
    ),
    "paxos.majority_before_decide": ((" began phase 2", " went to phase 2"),),
    "paxos.progress": _AFTER_FAULTS,
    "paxos.value_rule": ((r" has the value (.*, accepted in) proposal", r" carries \1"),),
    "raft.durable_before_answer": (
        ("vote that it granted", "vote that it gave"),
        (r"with a log that ends at index (-?\d+)", r"with entries up to \1 only"),
        (" granted its vote", " gave its vote"),
    ),
    "raft.log_matching": (
        (r" both have (entry .*), but the entries before it differ",
         r" hold \1 after different entries"),
    ),
    "raft.progress": _AFTER_FAULTS,
    "raft.state_machine_safety": ((r", but (node .*?) applied ", r", and \1 "),),
    "raft.term_monotonic": (("the persisted term", "the term on the disk"),),
}  # fmt: skip
# Evidence that names what a finding concerns.
_NAMING: Final = (
    "location", "lock", "locks", "channel", "actor", "supervisor", "child", "history", "level",
    "metric", "program", "monitor",
)  # fmt: skip
_SPANS_OF: Final = {"structure.missing_parent": 1}  # it is known by its first child, not by all
_VARYING: Final = re.compile(
    r"(?<![^\W_])(?:(?=[a-f-]{0,36}\d)[\da-f-]{8,}|\d+)(?![^\W_])", re.IGNORECASE
)
_AMOUNT: Final = re.compile(r"#(?:[.,]#)*(?: (?:[nµm]?s|min|h|d)\b)?")


def subject(finding: NamedFinding) -> str:
    """What a finding concerns, without the numbers and ids that differ from run to run."""
    if finding.subject:
        return finding.subject
    spans = {
        f"{span.service} · {_VARYING.sub('#', span.name[:200])}"
        for span in finding.spans[: _SPANS_OF.get(finding.code)]
    }
    named = [
        _VARYING.sub("#", str(value)[:200])
        for key in _NAMING
        if key in finding.clues
        for value in _each(finding.clues[key])
    ]
    if "metric" in finding.clues:
        named += finding.services
    return ", ".join([*sorted(spans), *sorted(set(named))]) or _subject_in_message(finding)


def _subject_in_message(finding: NamedFinding) -> str:
    message = restore_wording(finding.code, finding.message[:1000])
    return _AMOUNT.sub("#", _VARYING.sub("#", message))


def _each(value: Any) -> list[Any]:
    """The names in a value of the evidence, however they are nested in lists."""
    return [one for part in value for one in _each(part)] if isinstance(value, list) else [value]


def restore_wording(code: str, message: str) -> str:
    """The message as release 0.2.0 worded it."""
    for current, released in _WORDING.get(code, ()):
        message = re.sub(current, released, message, count=1)
    return message
