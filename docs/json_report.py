"""The page of the JSON report, from its schema."""

from __future__ import annotations

from typing import Any

import wording
from cells import code, named, table


def page() -> str:
    from spanproof.report.schema import schema as published

    text = "# The JSON report\n\n"
    whole = published()
    text += f"{whole['description']} `spanproof schema` prints the JSON Schema.\n\n"
    text += "## Top level\n\n" + _properties(whole)
    for name, part in whole["$defs"].items():
        if "properties" in part:
            text += f"\n## {name}\n\n" + _properties(part)
    text += "\n## Figures\n\n" + table(("figure", "meaning"), named(wording.FIGURES))
    return text


def _properties(part: dict[str, Any]) -> str:
    rows = []
    for name, value in part["properties"].items():
        kind = value.get("$ref", "").rpartition("/")[2] or value.get("type", "")
        if "items" in value:
            item = value["items"]
            kind = f"array of {item.get('$ref', '').rpartition('/')[2] or item.get('type', '')}"
        if "const" in value or "enum" in value:
            kind = ", ".join(code(v) for v in value.get("enum", [value.get("const")]))
        present = "always" if name in part.get("required", ()) else "optional"
        rows.append((code(name), kind, present, value.get("description", "")))
    return table(("member", "type", "present", "meaning"), rows)
