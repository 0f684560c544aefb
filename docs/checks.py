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
    from spanproof.vocabulary.habits import HABITS

    text = (
        "# Finding codes\n\nEvery finding has a code and a severity. Errors and warnings fail "
        "the run, and notes do not.\nThe severity follows from the "
        "[harm](ranking.md), which in one finding can be less than its "
        "code's.\n"
        "Each code links to the text that `spanproof explain CODE` prints.\n"
    )
    for check in CHECKS.values():
        rows = (
            (
                link(name),
                row.severity.label,
                row.harm.label if row.harm else "",
                row.title,
            )
            for name, row in check.codes.items()
        )
        text += f"\n## {check.name}\n\n{check.question}\n\n"
        text += table(("code", "severity", "harm", "what was found"), rows)
    text += (
        "\n## Known habits\n\nspanproof knows these spans by their names. A span that *schedules* "
        "awaits no answer, and a *backdated* one may\nstart before its parent. A *long poll* has "
        "no gap, and may be cancelled. A *keep-alive* is one that may also end with\n"
        "`UNAVAILABLE`. The errors of a *probe* are minor, and a span that "
        "*connects* is no request. One that *recurs* is not reported as leaked context.\n\n"
    )
    return text + table(
        ("habit", "spans", "source"), ((h.kind, h.meaning, h.source) for h in HABITS)
    )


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


def libraries() -> str:
    """The table of instrumentation libraries."""
    from spanproof.vocabulary.instrumentations import INSTRUMENTATIONS

    text = (
        "# Instrumentation libraries\n\nspanproof reads any spans that follow the semantic "
        "conventions. Of the libraries below, it also knows what the\nconventions leave open. It "
        "recognises a library by its scope, or in Rust by the attribute `target`.\n\n"
    )
    rows = ((one.title, one.meaning, one.source) for one in INSTRUMENTATIONS)
    return (
        text
        + table(("library", "what is read", "source"), rows)
        + "\nA span that stays open while rows are read or a connection is held counts only until "
        "the next span beside it starts.\nReports say [what they could not "
        "read](requests.md#what-was-not-checked).\n"
    )
