"""Records a program under the probe, checks it as `dev` does, and applies the fixes."""

import json
import os
import subprocess
import sys

from tests.support.spools import WATCHED, PythonSpool

from spanproof.recording import Recording
from spanproof.report import json_report, sarif
from spanproof.report.plan import make_plan
from spanproof.report.run import follow_plan
from spanproof.testing.policy import DEFAULTS


def plan_for_dev(folder, **options):
    return make_plan(False, limit=None, **DEFAULTS | options).adapt_to_development(folder)


def check_spool(probe, **options):
    """Return the report on all spans that the probe has written."""
    keys = "traceId spanId parentSpanId name kind startTimeUnixNano endTimeUnixNano attributes"
    kept = (*keys.split(), "events", "status")
    spans = [{key: span[key] for key in kept if key in span} for span in probe.read_spans()]
    scope = {"scope": {"name": "spanproof.probe"}, "spans": spans}
    file = probe.folder.parent / "spans.json"
    file.write_text(json.dumps({"resourceSpans": [{"scopeSpans": [scope]}]}))
    return follow_plan(plan_for_dev(file.parent, **options), Recording(file))


class Project:
    """The program prints JSON, which is `before`. `loops` are the N+1 findings of its requests."""

    def __init__(self, file, python=sys.executable):
        self.file, self.folder, self.python = file, file.parent, python
        self.source, self.spans = file.read_text("utf-8"), file.with_name("spans.json")
        self._probe = PythonSpool(self.folder / "spool")
        self._probe.folder.mkdir()
        # In Python 3.9, any profiler deletes `__class__` from the class of Django's lazy objects.
        is_oldest = python == os.environ.get("SPANPROOF_OLDEST_LIBRARIES")
        self.before = self.run(is_probed=True, **({} if is_oldest else WATCHED))
        assert not self._probe.read_unseen()
        lines = (line for line in self._probe.read_lines() if line.get("state") == "ended")
        parts = [part for line in lines for part in line["resourceSpans"]]
        self.spans.write_text(json.dumps({"resourceSpans": parts}))
        self.loops = self.list_loops()

    def run(self, *routes, is_probed=False, **variables):
        status, out, errors = self._probe.run(
            self.file, *routes, python=self.python, is_probed=is_probed, **variables
        )
        assert status == 0, errors
        assert "the probe called" not in errors, errors
        return json.loads(out)

    def check(self):
        return follow_plan(
            plan_for_dev(self.folder, only="pattern.n_plus_one"), Recording(self.spans)
        )

    def list_loops(self):
        return json_report.content(self.check())["findings"]

    def list_sarif_changes(self):
        results = sarif.content(self.check())["runs"][0]["results"]
        return [fix["artifactChanges"][0] for one in results for fix in one.get("fixes", ())]

    def apply_diff(self, diff):
        """To the first version of the source. Return the new one."""
        self.file.write_text(self.source, "utf-8")
        subprocess.run(["git", "apply"], input=diff.encode(), cwd=self.folder, check=True)
        return self.file.read_text("utf-8")

    def apply_sarif(self, changes):
        """Likewise."""
        assert {change["artifactLocation"]["uri"] for change in changes} == {self.file.name}
        lines = self.source.splitlines(keepends=True)
        every = [one for change in changes for one in change["replacements"]][::-1]
        for one in sorted(every, key=lambda one: -one["deletedRegion"]["startColumn"]):
            at, start, end = (n - 1 for n in one["deletedRegion"].values())
            lines[at] = lines[at][:start] + one["insertedContent"]["text"] + lines[at][end:]
        self.file.write_text("".join(lines), "utf-8")
        return "".join(lines)
