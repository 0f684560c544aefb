"""The pages of the checks and their finding codes."""

from __future__ import annotations

import wording
from cells import code, named, table


def link(name: str) -> str:
    """A link to a code's page, from a page of docs/reference."""
    return f"[`{name}`](../findings/{name}.md)"


def index() -> str:
    """Every code, under the check that reports it."""
    from spanproof.topics.registry import CHECKS

    text = (
        "# Finding codes\n\nEvery finding has a code and a severity. An error fails its check. "
        "Warnings and notes do not,\nunless you pass `--fail-on`. Each code links to the text "
        "that `spanproof explain CODE` prints.\n"
    )
    for check in CHECKS.values():
        rows = ((link(name), row.severity.label, row.title) for name, row in check.codes.items())
        text += f"\n## {check.name}\n\n{check.question}\n\n"
        text += table(("code", "severity", "what was found"), rows)
    return text


def finding(name: str) -> str:
    """What `spanproof explain` prints for a code, with what was found in the title."""
    from spanproof.report.pages import page
    from spanproof.topics.registry import CODES

    title = CODES[name].title
    body = page(name).strip().partition("\n")[2]
    if (opening := body.partition("\n\n"))[0].strip(" \n.").lower() == title.lower():
        body = f"\n{opening[2]}"  # it would repeat the title
    body = body.replace("\n| | |\n", "\n| Property | Value |\n", 1)
    return f"# {name}: {title}\n{body}\n\nSee also [all finding codes](../reference/findings.md).\n"


def page() -> str:
    from spanproof.topics.registry import CHECKS

    text = """\
# Checks

`spanproof check` runs every check that applies to its input. Each section describes one check:

- **Sound** states whether every finding is true of the data, and under which conditions.
- **Complete** states which problems the check is guaranteed to find.
- **In parts** states how the check works on [input that is cut into parts](../large-inputs.md).
"""
    for check in CHECKS.values():
        rows = [
            ("sound", check.sound),
            ("complete", check.complete),
            ("cost", check.cost),
            ("in parts", check.parts),
            ("source", check.source),
            (
                "findings",
                ", ".join(map(link, check.codes)),
            ),
        ]
        text += f"\n## {check.name}\n\n{check.question}\n\n"
        text += "".join(f"- **{label.capitalize()}:** {value}\n" for label, value in rows)
    text += (
        "\n## What a check covered\n\nIn [the JSON report](report.md), the member `covered` of "
        "each check has some of these counts.\n\n"
    )
    return text + table(("name", "meaning"), named(wording.COVERED))


def thresholds() -> str:
    from spanproof.topics.requests.judge import list_thresholds

    rows = ((code(row.name), f"{row.default:g}", row.meaning) for row in list_thresholds().values())
    return (
        "# Thresholds\n\nThe checks of [requests](../requests.md#change-the-thresholds) report a "
        "pattern only if it reaches these values.\nEach is a minimum, unless the table calls it a "
        "maximum.\n\n"
    ) + table(("name", "default", "meaning"), rows)
