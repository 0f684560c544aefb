"""The report as GitHub Flavored Markdown, for a job summary or a comment on a pull request.

The verdict comes first, then whatever was not checked, then the findings. Every text that is not a
literal here goes through `escape_markdown`, `code_span` or `diff_block`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from spanproof.findings.durations import plural
from spanproof.findings.faults import NamedFinding
from spanproof.findings.markdown import BYTES_MAX, code_span, diff_block, escape_markdown
from spanproof.report import groups
from spanproof.report.groups import Group
from spanproof.report.model import Report
from spanproof.report.pages import write_explain_command
from spanproof.report.results import counted
from spanproof.report.source_lines import find_source, relocate_fix, summarise
from spanproof.report.text import list_caveats, name_passed

_CAVEATS_BYTES_MAX: Final = 15_000
_NOTICE_BYTES: Final = 200  # of the sentence on what is left out
_TEXT_MAX: Final = 600
_NAME_MAX: Final = 200
_KINDS_MAX: Final = 5  # findings of one code
_DETAILS_MAX: Final = 8


def render(report: Report, *, every: bool = False, source_root: Path | None = None) -> str:
    """At most `BYTES_MAX` bytes. With `every`, it lists as many single findings as fit."""
    found = groups.groups(report) if every else groups.choose_shown(report, _KINDS_MAX)
    head = "\n\n".join(_write_head(report))
    foot = "\n\n".join(_write_foot(report, found, every=every))
    room = BYTES_MAX - _size(head) - _size(foot) - _NOTICE_BYTES
    n_listed = max((len(group.findings) for group in found), default=1) if every else _KINDS_MAX
    n_listed = max(min(n_listed, room // 100), 1)
    while True:  # every code gets fewer examples before any code is left out
        sections = [_write_section(group, n_listed, source_root, every=every) for group in found]
        if sum(map(_size, sections)) <= room or n_listed == 1:
            break
        n_listed //= 2
    shown = _take_fitting(sections, room)
    if rest := found[len(shown) :]:
        n_findings = plural(sum(group.n for group in rest), "finding")
        shown.append(
            f"**Left out for lack of room:** {n_findings} of {plural(len(rest), 'more code')}. "
            "`--format json` lists them."
        )
    return "\n\n".join(filter(None, (head, *shown, foot))) + "\n"


def _write_head(report: Report) -> Iterator[str]:
    yield f"## spanproof: {groups.outcome(report)}"
    lead, rest = groups.first_line(report)
    yield escape_markdown(lead + rest if groups.symptoms(report) else rest[2:], _TEXT_MAX)
    for sentence in groups.describe_leadership(report):
        yield f"Leadership: {escape_markdown(sentence, _TEXT_MAX)}"
    caveats = [f"- {escape_markdown(line, _TEXT_MAX)}" for line in list_caveats(report)]
    shown = _take_fitting(caveats, _CAVEATS_BYTES_MAX)
    if n_more := len(caveats) - len(shown):
        shown.append(f"- … and {plural(n_more, 'more remark')}, which the text report has")
    if shown:
        yield "\n".join(shown)


def _write_foot(report: Report, found: list[Group], *, every: bool) -> Iterator[str]:
    if not every and (minor := groups.count_minor(report)):
        yield f"{escape_markdown(minor, _TEXT_MAX)}: `--all` lists them."
    if passed := name_passed(report, found):
        yield escape_markdown(passed[0].upper() + passed[1:], _TEXT_MAX)
    if command := write_explain_command(report, [group.code for group in found]):
        yield f"Details: {code_span(command)}"


def _write_section(group: Group, n_listed: int, root: Path | None, *, every: bool) -> str:
    title = escape_markdown(counted(group.about, group.n), _TEXT_MAX)
    cause = f", explained by {code_span(group.explained_by)}" if group.explained_by else ""
    n_full = 0 if group.about.form else group.n_shown
    kinds = [(one.example, len(one.own)) for one in group.faults[:n_full]]
    kinds = [(one, 1) for one in group.findings] if every else kinds
    kinds = [(one, 1 if group.n_left_out else n) for one, n in kinds[:n_listed]]
    items = [_write_item(group, finding, n, root) for finding, n in kinds]
    # If the report is too long, `n_listed` shrinks, and these lines go first.
    for fault in groups.split_faults(group)[1] if n_listed == _KINDS_MAX and not every else ():
        items.append(f"- {escape_markdown(summarise(fault.example), _TEXT_MAX)}")
        kinds.append((fault.example, 1))
    if n_more := group.n - sum(n for _finding, n in kinds):
        items.append(f"- … {n_more:,} more, which `--all --format json` lists")
    blocks = [
        f"### {group.severity.label} {code_span(group.code)}: {title}{cause}",
        "\n".join(items),
    ]
    if not group.explained_by and (advice := groups.find_common_advice(group)):
        blocks.append(f"**Help:** {escape_markdown(advice, _TEXT_MAX)}")
    return "\n\n".join(blocks)


def _write_item(group: Group, finding: NamedFinding, n_alike: int, root: Path | None) -> str:
    like = f" (and {n_alike - 1:,} like it)" if n_alike > 1 else ""
    n_shown = 6 * _DETAILS_MAX if finding.about.measure == "replay" else _DETAILS_MAX  # a schedule
    details = [escape_markdown(one, _TEXT_MAX) for one in finding.details[:n_shown]]
    if n_more := len(finding.details) - len(details):
        details.append(f"… and {plural(n_more, 'more line')}")
    todo = escape_markdown(groups.find_own_advice(group, finding), _TEXT_MAX)
    below = filter(None, (*details, *_write_places(finding, root), todo and f"Help: {todo}"))
    return "\n  - ".join((f"- {escape_markdown(finding.message, _TEXT_MAX)}{like}", *below))


def _write_places(finding: NamedFinding, root: Path | None) -> Iterator[str]:
    if finding.fix:
        fix = relocate_fix(finding.fix, root)
        place = code_span(str(fix.place), _TEXT_MAX)
        diff = diff_block(fix.diff) if fix.diff else []
        yield "\n    ".join((f"fix at {place}, {escape_markdown(fix.summary, _TEXT_MAX)}", *diff))
    elif source := find_source(finding, root) or finding.source:
        yield "at " + code_span(str(source), _TEXT_MAX)
    if finding.shown_rate:
        yield f"affects {finding.shown_rate}"
    for span in finding.spans[:1]:
        names = (
            " · ".join(filter(None, (span.service, span.name))),
            finding.trace_id,
            span.span_id,
        )
        operation, trace_id, span_id = (code_span(name, _NAME_MAX) for name in names)
        file = finding.clues.get("input")
        of_file = f" of {code_span(file, _NAME_MAX)}" if isinstance(file, str) else ""
        yield f"in {operation}, trace {trace_id}, span {span_id}{of_file}"


def _take_fitting(blocks: Sequence[str], n_bytes: int) -> list[str]:
    """The first of them, as many as fit."""
    taken = []
    for block in blocks:
        if (n_bytes := n_bytes - _size(block)) < 0:
            break
        taken.append(block)
    return taken


def _size(block: str) -> int:
    return len(block.encode()) + len("\n\n")
