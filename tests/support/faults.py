"""The findings document of any source, as a report has it."""

from dataclasses import replace
from types import SimpleNamespace

from tests.support.parts import in_parts, plan_of

from spanproof.recording import Recording
from spanproof.report.assembly import assemble
from spanproof.report.banner import describe_faults, describe_outcome
from spanproof.report.judging import apply_plan, judge
from spanproof.topics.threads.pictures.selection import drawings_of


def describe_report(report, recording=None):
    described = describe_faults(report, recording)
    document = describe_outcome(report, described)
    return SimpleNamespace(document=document, marks=described.marks, locations=described.locations)


def describe(source, *, n_parts=None, **options):
    plan = plan_of(**options)
    opened = in_parts(source, n_parts) if n_parts else Recording(source, config=False)
    recording = apply_plan(plan, opened)
    report, findings = assemble(plan, judge(plan, recording))
    if n_parts:
        return describe_report(report)
    if any(finding.check in ("race", "deadlock", "lock") for finding in findings):
        report = replace(report, threads=drawings_of(recording.executions, findings))
    return describe_report(report, recording)
