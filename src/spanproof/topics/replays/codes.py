"""Codes of `replay`, worst first. `diagnosis/races/ranking.py` chooses among them."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

_RACE: Final = Code.of(Harm.DAMAGE, "", flag="race", noun="race", measure="replay", gist="{gist}")

CODES: Final[dict[str, Code]] = {
    "replay.lasting_damage": _RACE._replace(
        title="after a race, an ordinary request fails",
        why="The race leaves rows that the code cannot handle, until someone repairs them.",
        todo="Prevent the race with a unique constraint or a lock, and repair existing rows.",
        symptom="a race with lasting damage in {}",
        headings=("Race with lasting damage in {operation}",),
    ),
    "replay.guard_passed_twice": _RACE._replace(
        title="two requests both pass a check that should stop one of them",
        why="The rule that the check enforces does not hold for requests that come together.",
        todo="Lock the row that the check reads, or repeat the check in the write.",
        symptom="a check that two requests both pass in {}",
        headings=("Check passed twice in {operation}",),
    ),
    "replay.overwritten_column": _RACE._replace(
        title="a request writes back the old value of a column that another has changed",
        why="The other request has succeeded, but its change is lost without an error.",
        todo="Write only the columns that the request changes.",
        symptom="an overwritten column in {}",
        headings=("Overwritten column in {operation}",),
    ),
    "replay.deadlock": _RACE._replace(
        title="two requests deadlock in the database",
        why="Both wait until the database aborts one of them.",
        todo="Take the locks in one order everywhere.",
        symptom="a deadlock between requests in {}",
        flag="deadlock",
        noun="deadlock",
        headings=("Deadlock between requests in {operation}",),
    ),
    "replay.wrong_rows": _RACE._replace(
        title="a race leaves rows that no serial order gives",
        why="An increment is lost, a row is doubled, or a write is applied twice. Whether that "
        "matters depends on what the rows mean.",
        todo="Fix those whose values matter, and accept the others with a comment or a baseline.",
        many="{} races leave rows that no serial order gives",
        symptom="wrong rows after a race in {}",
        flag="wrong rows",
        noun="race with wrong rows",
        headings=("Wrong rows after a race in {operation}",),
        form="line",
    ),
    "replay.server_error": _RACE._replace(
        title="a double submission ends in a 500, and the rows are right",
        why="A user who clicks twice gets an error page, although the request has worked.",
        todo="Catch the conflict, and answer as for a repeated request.",
        many="{} double submissions end in a 500, and the rows are right",
        symptom="a 500 after a double submission in {}",
        flag="double submission",
        noun="500 after a double submission",
        headings=("500 after a double submission to {operation}",),
        form="folded",
    ),
    "replay.harmless": _RACE._replace(
        title="a race changes only an answer, a log, a session or a time, or needs two processes",
        why="No serial order ends like this, but the rows that matter are right, or a lock in "
        "memory prevents it within one process.",
        todo="Fix it only if that answer or that record matters, or if you run several processes.",
        many="{} races look harmless",
        harm=Harm.MINOR,
        severity=Harm.MINOR.severity,
        headings=("Race that looks harmless in {operation}",),
        form="line",
    ),
}
