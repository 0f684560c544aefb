"""Questions to Raft's own quorum and membership functions, as JSON values."""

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
            raise ValueError(f"a vote is y or n, not {strange[0]!r:.40}")
        return {
            "answer": configuration.tally({n: vote in ("y", True) for n, vote in heard.items()})
        }
    if case["question"] != "committed":
        raise ValueError(f"the question is vote or committed, not {case['question']!r:.40}")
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
