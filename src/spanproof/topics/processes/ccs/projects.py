"""CAAL's project files: JSON with the program under `ccs`, and questions under `properties`.

Source: CAAL/CAAL at 8e887be, src/gui/project.ts and property.ts (`toJSON`), menu/save.ts.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final

from spanproof.findings.durations import plural
from spanproof.findings.lists import keep_first
from spanproof.guards.reading import describe_json_error
from spanproof.topics.processes.lts.sources import ModelError, Source

_READ: Final = ("id", "title", "ccs", "properties", "inputMode")
_LISTED: Final = 8  # properties
_SAVE: Final = "save the project again in CAAL, or copy its program into FILE.ccs"


def program_of(source: Source) -> tuple[Source, tuple[str, ...]]:
    """The CCS of a project, and notes on what else it holds; any other text as it is.

    Lines and columns are those of CAAL's editor. Raises ModelError.
    """
    if not re.match(r"\s*\{", source.text):
        return source, ()
    project = _project(source)
    if (mode := project.get("inputMode") or "CCS") != "CCS":
        found = "timed CCS" if mode == "TCCS" else f"the input mode {mode!r:.40}"
        hint = "use a project in plain CCS, without delays"
        raise ModelError(f"{found} is not supported", hint=hint, path=source.path)
    notes = []
    if properties := project.get("properties"):
        listed = properties if isinstance(properties, list) else [properties]
        notes.append(
            f"did not check the project's {plural(len(listed), 'property')} "
            f"(use lts compare or lts check): "
            + "; ".join(keep_first([*map(_described, listed)], _LISTED))
        )
    if unknown := [key for key in project if key not in _READ]:
        notes.append(f"skipped {plural(len(unknown), 'unknown key')}: {', '.join(unknown)}")
    text = re.sub(r"\r\n?", "\n", project["ccs"])
    return Source(source.path, text), tuple(f"{source.path}: {note}" for note in notes)


def _project(source: Source) -> dict[str, Any]:
    try:
        project: dict[str, Any] = json.loads(source.text)
    except json.JSONDecodeError as error:
        raise source.error(error.pos, f"broken JSON: {describe_json_error(error)}", _SAVE) from None
    except (RecursionError, ValueError):
        raise source.error(0, "a JSON value is too long or too deeply nested", _SAVE) from None
    if not isinstance(project.get("ccs"), str):
        raise source.error(0, 'not a CAAL project: it has no program under "ccs"', _SAVE)
    return project


def _described(question: Any) -> str:
    match question:
        case {"className": "HML", "options": {"process": str(name), "topFormula": str(formula)}}:
            return f"{name} satisfies {formula.strip().rstrip(';')}"
        case {
            "className": str(relation),
            "options": {"type": str(kind), "firstProcess": str(left), "secondProcess": str(right)},
        }:
            words = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", relation).lower()
            return f"{kind} {words} of {left} and {right}"
    return "a property of an unknown kind"
