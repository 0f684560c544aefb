"""Small scenes for one rule about requests at a time. Times are in milliseconds."""

from __future__ import annotations

from tests.support.field_worlds import CLIENT, SERVER, Machine, host
from tests.support.request_worlds import Script, asks, recording_of, thresholds

from spanproof.rules.searches import apply_rule
from spanproof.topics.requests.judge import load_rule

WEB, API = host("web"), host("api")
PYTHON = Machine("web", {"telemetry.sdk.language": "python"})
NODE = Machine("web", {"telemetry.sdk.language": "nodejs"})


def at_line(line):
    return {"code.file.path": "views.py", "code.line.number": line}


class Scene(Script):
    """Its findings are those of one rule, before a report ranks them and looks for causes."""

    def __init__(self, code):
        super().__init__()
        self.code = code

    def serve(self, start, length, path="/a", *, on=WEB, parent=None, status=200, **more):
        about = {"http.request.method": "GET", "http.route": path, "url.path": path}
        about |= {"http.response.status_code": status} if status else {}
        return self.add(on, f"GET {path}", SERVER, start, length, parent, about, **more)

    def get(self, parent, start, length, place="api/b", *, status=200, **more):
        return self.add(
            parent.on, "GET", CLIENT, start, length, parent, asks(place, status), **more
        )

    def query(self, parent, start, length, statement, about=None, **more):
        about = {"db.system.name": "postgresql", "db.query.text": statement} | (about or {})
        return self.add(
            parent.on, statement.split()[0], CLIENT, start, length, parent, about, **more
        )

    def find_all(self, **limits):
        limits = thresholds(**limits)
        return recording_of(self, limits).run(apply_rule(load_rule(self.code), limits)).findings

    def find(self, **limits):
        """Return the only finding."""
        (finding,) = self.find_all(**limits)
        return finding

    def is_found(self, **limits):
        n_findings = len(self.find_all(**limits))
        assert n_findings <= 1
        return n_findings == 1
