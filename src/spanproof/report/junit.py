"""The report as JUnit XML, for CI servers.

A suite for each check: its question is a test case that fails where the check is violated,
and every code it can find is one that fails where that code counts against it. Unknown is an
error, not a skip: most servers show a skipped case as a pass, which unknown never is.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final
from xml.etree import ElementTree as ET

from spanproof.findings import Verdict
from spanproof.findings.printable import printable, words
from spanproof.report.groups import Group, groups, met
from spanproof.report.model import CheckResult, Report
from spanproof.report.results import counted

_FINDINGS_MAX: Final = 100  # listed in one failure
_MESSAGE_MAX: Final = 1000
# What XML 1.0 cannot hold in any spelling: §2.2, Char.
_FORBIDDEN: Final = re.compile("[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


def render(report: Report) -> str:
    """The report as XML text. O(checks + findings)."""
    root = ET.Element("testsuites", name="spanproof")
    found: dict[str, list[Group]] = {}
    for group in groups(report):
        found.setdefault(group.code, []).append(group)
    first = {code.partition(".")[0]: -nth for nth, code in enumerate(reversed(found), 1)}
    for result in sorted(report.checks, key=lambda r: first.get(r.check, 0)):  # causes first
        root.append(_suite(result, found, report))
    if len(root) and (remarks := [remark for read in report.inputs for remark in read.remarks]):
        lines = (printable(remark, _MESSAGE_MAX) for remark in remarks)
        ET.SubElement(root[0], "system-out").text = _text("\n".join(lines))
    for name in ("tests", "failures", "errors"):
        root.set(name, str(sum(int(suite.get(name, "0")) for suite in root)))
    ET.indent(root)
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + ET.tostring(root, "unicode") + "\n"


def _suite(result: CheckResult, found: dict[str, list[Group]], report: Report) -> ET.Element:
    suite = ET.Element("testsuite", name=_text(result.check))
    cases = [_verdict(result), *_codes(result, found, report)]
    suite.extend(cases)
    suite.set("tests", str(len(cases)))
    suite.set("failures", str(sum(case.find("failure") is not None for case in cases)))
    suite.set("errors", str(sum(case.find("error") is not None for case in cases)))
    suite.set("skipped", "0")
    return suite


def _verdict(result: CheckResult) -> ET.Element:
    case = _case(result, result.question or result.check)
    reason = printable(result.reason, _MESSAGE_MAX)
    match result.verdict:
        case Verdict.VIOLATED:
            _child(case, "failure", reason or "violated", "violated", "")
        case Verdict.UNKNOWN:
            _child(case, "error", f"unknown: {reason}", "unknown", "")
    out = ET.SubElement(case, "system-out")
    out.text = _text(f"{reason}\ncovered: {words(met(result))}")
    return case


def _codes(
    result: CheckResult, found: dict[str, list[Group]], report: Report
) -> Iterator[ET.Element]:
    first, codes = result.check.partition(".")[0], report.registry.list_codes()
    own = [code for code in dict.fromkeys([*codes, *found]) if code.partition(".")[0] == first]
    for code in [result.check] if result.check in codes else own:
        case = _case(result, code)
        if mine := found.get(code):
            message = counted(mine[0].about, sum(group.n for group in mine))
            listing = "\n".join(line for group in mine for line in _listing(group))
            severity = max(group.severity for group in mine)
            counts = result.verdict is Verdict.VIOLATED or not mine[0].explained_by
            if report.gate.stops(code, severity) and counts:
                _child(case, "failure", message, severity.label, listing)
            else:
                ET.SubElement(case, "system-out").text = _text(f"{message}\n{listing}")
        yield case


def _listing(group: Group) -> Iterator[str]:
    if group.explained_by:
        yield f"{group.n:,} explained by {group.explained_by}:"
    for told in group.findings[:_FINDINGS_MAX]:
        spans = " ".join(printable(span.span_id) for span in told.spans[:_FINDINGS_MAX])
        yield f"{printable(told.message, _MESSAGE_MAX)} [trace {printable(told.trace_id)}: {spans}]"
        yield from (f"  {printable(detail, _MESSAGE_MAX)}" for detail in told.details)
    n_more = group.n - min(len(group.findings), _FINDINGS_MAX)
    if n_more:
        yield f"… {n_more:,} more"


def _case(result: CheckResult, name: str) -> ET.Element:
    check = _text(result.check)
    return ET.Element("testcase", classname=f"spanproof.{check}", name=_text(name), time="0")


def _child(case: ET.Element, tag: str, message: str, kind: str, text: str) -> None:
    child = ET.SubElement(case, tag, message=_text(message), type=kind)
    child.text = _text(text) or None


def _text(text: str) -> str:
    return _FORBIDDEN.sub("", text)
