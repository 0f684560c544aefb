"""A widget that queries in each row of an admin's inline or list. The fix is in that class.

Source: Django's reference of the admin site, `formfield_for_foreignkey` and `raw_id_fields`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from spanproof.arrays import Int32
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.findings.frames import label_place, parse_place
from spanproof.rules.tallies import Total


def describe_widgets(requests: Requests, calls: Int32) -> dict[str, Any]:
    """Return the facts of the class whose widgets make most of these calls, if they do."""
    texts = requests.attributes.widget.take(calls)
    if 2 * texts.present.sum() <= calls.size:
        return {}
    from spanproof.calls.origins import decode_widget  # only the probe's spans need it

    widgets = [*filter(None, (decode_widget(texts.at(nth)) for nth in range(calls.size)))]
    if not widgets:
        return {}
    ((admin, _n),) = Counter(widget.admin for widget in widgets).most_common(1)
    own = [widget for widget in widgets if widget.admin == admin]
    return {
        "admin": own[0].admin,
        "admin_at": f"{own[0].path}:{own[0].line}",
        "fields": sorted({widget.field for widget in own}),
        "is_multiple": own[0].is_multiple,
    }


def advise_widgets(loop: Sequence[Total]) -> str:
    """For those of a loop's series that belong to the class of the first."""
    lead = loop[0].worst.facts
    own = [one.worst.facts for one in loop if one.worst.facts.get("admin") == lead["admin"]]
    boxes = [facts for facts in own if facts.get("distinct_calls") == 1 and _is_list(facts)]
    steps = []
    if boxes:
        kinds = {"manytomany" if facts.get("is_multiple") else "foreignkey" for facts in boxes}
        methods = " and ".join(f"formfield_for_{kind}()" for kind in sorted(kinds))
        steps.append(
            f"each row loads the choices of {_join_fields(boxes)} again: in {methods} of "
            f"{lead['admin']}, set field.choices = [*iter(field.choices)] on the field from "
            "super(); for a large table, use autocomplete_fields, which loads one object in a row"
        )
    if labels := [facts for facts in own if facts not in boxes]:
        steps.append(
            f"each row loads the chosen object of {_join_fields(labels)}, and ignores an eager "
            f"load: if it need not be edited here, put it into readonly_fields of {lead['admin']}, "
            "and load it eagerly in get_queryset()"
        )
    return "; then ".join(steps)


def _is_list(facts: dict[str, Any]) -> bool:
    """The widgets of `raw_id_fields` and `autocomplete_fields` ask for the row's own value."""
    return not any(words in facts["call"] for words in (".id = ?", ".id IN ("))


def _join_fields(every: list[dict[str, Any]]) -> str:
    return ", ".join(sorted({f'"{field}"' for facts in every for field in facts["fields"]}))


def point_at_admin(finding: Finding, lead: Total) -> Finding:
    """The line that sends these queries is a template's, or that of the parent's class."""
    facts = lead.worst.facts
    if not (place := parse_place(facts.get("admin_at", ""))):
        return finding
    frames = label_place(place, plural(facts["calls"], "query"))
    return replace(finding, source=place, frames=frames)
