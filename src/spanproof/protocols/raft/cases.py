"""`spanproof run raft CASES.ndjson` evaluates Raft's quorum and membership functions.

Each input line is a JSON object, and produces one line of output:

    {"question": "vote", "cfg": [1, 2, 3], "cfgj": [3, 4, 5], "values": {"1": "y", "3": "y"}}
    {"question": "committed", "cfg": [1, 2, 3], "values": {"1": 9, "2": 7}}
    {"name": "swap", "steps": [{"cmd": ["simple", "v1"]}, {"cmd": ["enter-joint", "l1 v2"]}]}

`cfg` lists the voters, and `cfgj` lists the other half of a joint configuration. An empty half wins
every vote and has committed everything (`"inf"`).

A step is `simple`, `enter-joint` (optionally with `autoleave=true`) or `leave-joint`. Its changes
are written `v1` (add a voter), `l2` (add a learner), `r3` (remove) and `u4` (no change). Id 0 is
ignored.
"""

from __future__ import annotations

from typing import Any

from spanproof.protocols.raft.configuration import EVERYTHING, Configuration, RefusedError


def answer(case: Any) -> dict[str, Any]:
    """Raises ValueError, KeyError or TypeError for a case of another shape."""
    if "steps" in case:
        return {"name": case.get("name"), "steps": _steps(case["steps"])}
    voters, outgoing = (frozenset(map(int, case.get(half) or ())) for half in ("cfg", "cfgj"))
    configuration, values = Configuration(voters, outgoing), dict(case.get("values") or {})
    heard = {int(node): value for node, value in values.items() if value not in (None, "_")}
    if case["question"] == "vote":
        if strange := [vote for vote in heard.values() if vote not in ("y", "n", True, False)]:
            raise ValueError(f"a vote must be y or n, not {strange[0]!r:.40}")
        return {
            "answer": configuration.tally({n: vote in ("y", True) for n, vote in heard.items()})
        }
    if case["question"] != "committed":
        raise ValueError(f"the question must be vote or committed, not {case['question']!r:.40}")
    index = configuration.agreed({node: int(index) for node, index in heard.items()})
    return {"answer": "inf" if index == EVERYTHING else index}


def _steps(steps: list[Any]) -> list[dict[str, Any]]:
    configuration = Configuration()
    answers: list[dict[str, Any]] = []
    for step in steps:
        first, *words = (
            step["cmd"] if isinstance(step["cmd"], str) else " ".join(step["cmd"])
        ).split()
        joint = "auto-joint" if "autoleave=true" in words else "joint"
        how = {"enter-joint": joint, "leave-joint": "leave"}.get(first, first)
        changes = " ".join(word for word in words if not word.startswith("autoleave="))
        try:
            configuration = configuration.changed(how, changes)
        except RefusedError as error:
            answers.append({"error": str(error)})
        else:
            fields = configuration._asdict().items()
            answers.append(
                {name: sorted(each) if name != "auto_leave" else each for name, each in fields}
            )
    return answers
