"""A user of `dev --races`, who sends requests, edits the club and reads the report."""

import json
import re
import signal
import subprocess
import sys
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlencode

import pytest
from tests.support.dev_runs import get
from tests.support.paths import ROOT

PROGRAMS = ROOT / "tests/probe/races/programs"
CLUB = sys.executable, "served_club.py", "runserver"


class Session:
    def __init__(self, process, port):
        self.process, self.port = process, port

    def send(self, path, method="POST", json_body=None, **form):
        kind = "application/json" if json_body else "application/x-www-form-urlencoded"
        body = json.dumps(json_body) if json_body else urlencode(form, True)
        connection = HTTPConnection("127.0.0.1", self.port)
        try:
            connection.request(method, path, body, {"Content-Type": kind})
            response = connection.getresponse()
            self.text = response.read().decode()
            return response.status
        finally:
            connection.close()

    def edit(self, change):
        """Returns when the reloaded server answers."""
        before, file = get(self.process, self.port, "/process"), Path("served_club.py")
        file.write_text(change(file.read_text()))
        while get(self.process, self.port, "/process") in (before, ""):
            with pytest.raises(subprocess.TimeoutExpired):
                self.process.wait(0.2)

    def end(self):
        self.process.send_signal(signal.SIGTERM)
        return self.read_report()

    def read_report(self):
        self.out, self.err = self.process.communicate()
        self.report = json.loads(Path("report.json").read_text())
        [self.check] = (one for one in self.report["checks"] if one["check"] == "replay")
        return {
            (one["code"].removeprefix("replay."), one["evidence"]["operation"]): one
            for one in self.report["findings"]
            if one["check"] == "replay"
        }


def apply_fixes(source):
    return re.sub(r"(?m)^( +).*  # fix: ", r"\1", source)
