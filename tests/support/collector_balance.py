"""Runs `spanproof check` on a Collector's files, and gives its balance in short strings."""

from __future__ import annotations

import json

from spanproof.cli import main

_SIGNS = {"exactly": "", "at_least": "≥", "at_most": "≤"}


def check_contents(folder, capsys, *contents):
    paths = [folder / str(number) for number in range(len(contents))]
    for path, text in zip(paths, contents, strict=True):
        path.write_text(text)
    return check_paths(capsys, *paths)


def check_paths(capsys, *paths):
    status = main(["check", *map(str, paths), "--format", "json"])
    return Answer(status, json.loads(capsys.readouterr().out))


class Answer:
    """`said` has each entry as "fate count cause at component by holders"."""

    def __init__(self, status, document):
        self.status, self.document = status, document
        self.said = [
            f"{one['fate']} {spell_cell([one])} {one['cause']} at {one['component']}"
            + "".join(f" by {holder}" for holder in one["lost_by"])
            for one in document["entries"]
        ]

    def row(self, number=0):
        row = self.document["pipelines"][number]
        columns = ("accepted", "delivered", "held", "refused", "dropped", "lost")
        return " ".join(spell_cell(row[column]) for column in columns)


def spell_cell(cell):
    if cell is None:
        return "?"
    return "+".join(f"{_SIGNS[one['bound']]}{one['count']}" for one in cell) or "0"
