"""The page, the findings, the metrics and the health checks, without a server."""

import json
import re

import msgspec
import pytest
from tests.support.sites import Site

from spanproof.serve.faults.findings import Example, StoredFinding
from spanproof.serve.site import StateRoutes, list_page_routes
from spanproof.serve.status import Checking, Received, Status, Stored

HOSTILE = '"><script>alert(1)</script>\\\n{{ 7 * 7 }}'
TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
FINDING = StoredFinding(
    fingerprint="f",
    code="status.origin",
    severity="warning",
    message="errors begin in cart",
    advice="read its log",
    services=["cart"],
    count=3,
    first_seen=1_700_000_000_000_000_001,
    last_seen=1_700_000_060_000_000_000,
    examples=[Example(TRACE, ["00f067aa0ba902b7"])],
    explained=False,
)
STORED = Stored(1000, 5000, 1, 0, 0, None, [], None)
CHECKING = Checking(True, 0, 0.0, 90, 10, [])
change = msgspec.structs.replace


def get(path, findings=(FINDING,), stored=STORED, checking=CHECKING, method="GET"):
    status = Status(Received({"traces": 100}, {"traces": 2}, {"too_large": 1}), stored, checking)
    state = StateRoutes(lambda: status, lambda: list(findings), None)
    return Site([*state.list_routes(), *list_page_routes()]).ask(method, path)


def read_samples(response):
    lines = response.body.decode().split("\n")[:-1]
    return dict(line.rsplit(" ", 1) for line in lines if not line.startswith("#"))


def test_findings_have_exact_times_as_text():
    [finding] = json.loads(get("/api/findings").body)["findings"]
    assert finding["first_seen"] == "2023-11-14T22:13:20.000000001Z"
    assert (finding["code"], finding["count"]) == ("status.origin", 3)


def test_the_page_names_only_files_that_are_served_and_no_other_file_is():
    named = re.findall(r'(?:href|src)="(?!data:)(.*?)"', get("/").body.decode())
    types = {get(f"/{path}").headers["content-type"].partition(";")[0] for path in named}
    assert types == {"text/css", "text/javascript"}
    for path in ("frame.html", "../assets.py", "%2e%2e/assets.py", "kit", ""):
        assert get(f"/static/{path}").status == 404


def test_metrics_add_up_findings_by_code_and_service():
    both = change(FINDING, services=["cart", HOSTILE], count=4)
    samples = read_samples(get("/metrics", [FINDING, both, change(FINDING, explained=True)]))
    labels = 'spanproof_findings{code="status.origin",severity="warning",service='
    assert samples[labels + '"cart"}'] == "7"
    assert samples[labels + r'"\"><script>alert(1)</script>\\\n{{ 7 * 7 }}"}'] == "4"
    assert samples["spanproof_spans_received_total"] == "100"
    assert samples["spanproof_spans_rejected_total"] == "2"
    assert samples["spanproof_store_bytes"] == "1000"
    assert samples["spanproof_check_lag_seconds"] == "0.0"


def test_each_metric_is_declared_once_before_its_samples():
    declared = []
    for line in get("/metrics").body.decode().splitlines():
        if found := re.fullmatch(r"# TYPE (\w+) (counter|gauge)", line):
            declared.append(found[1])
        elif not line.startswith("# HELP "):
            assert re.match(r"\w+", line)[0] == declared[-1]
    assert len(set(declared)) == len(declared) > 10


def test_ready_means_writable():
    full = change(STORED, problem="the disk is full")
    assert get("/readyz").status == 200
    assert (get("/readyz", stored=full).status, get("/healthz", stored=full).status) == (503, 200)


@pytest.mark.parametrize(("method", "path", "status"), [("POST", "/", 405), ("GET", "/x", 404)])
def test_wrong_requests_get_an_error(method, path, status):
    response = get(path, method=method)
    assert response.status == json.loads(response.body)["error"]["httpCode"] == status
