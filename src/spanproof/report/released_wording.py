"""The words that release 0.2.0 used in messages that have since been reworded.

A finding with no spans and no named object, such as one in a log, gets its fingerprint from its
message. Baselines store that fingerprint, so it is computed from the released words. If you reword
such a message, add a row here.
"""

from __future__ import annotations

import re
from typing import Final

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


def restore_wording(code: str, message: str) -> str:
    """The message as release 0.2.0 worded it."""
    for current, released in _WORDING.get(code, ()):
        message = re.sub(current, released, message, count=1)
    return message
