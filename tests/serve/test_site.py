"""The page, the findings, the metrics and the health checks, without a server."""

import json
import re
from html.parser import HTMLParser

import msgspec
import pytest

from spanproof.serve.judge.findings import Example, StoredFinding
from spanproof.serve.site import FINDINGS_SHOWN, Routes
from spanproof.serve.status import Checking, Received, Status, Stored, Unchecked
from spanproof.serve.web import Request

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
    routes = Routes(lambda: status, lambda: list(findings), lambda _request: None)
    return routes.answer(Request(method, path))


class Page(HTMLParser):
    def __init__(self, response):
        super().__init__()
        self.tags, self.text = [], ""
        self.feed(response.body.decode())

    def handle_starttag(self, tag, _attributes):
        self.tags.append(tag)

    def handle_data(self, data):
        self.text += data


def read_samples(response):
    lines = response.body.decode().split("\n")[:-1]
    return dict(line.rsplit(" ", 1) for line in lines if not line.startswith("#"))


def test_findings_have_exact_times_as_text():
    [finding] = json.loads(get("/api/findings").body)["findings"]
    assert finding["first_seen"] == "2023-11-14T22:13:20.000000001Z"
    assert (finding["code"], finding["count"]) == ("status.origin", 3)


def test_telemetry_stays_text_on_the_page():
    finding = change(FINDING, message=HOSTILE, advice=HOSTILE, examples=[Example(HOSTILE, [])])
    checking = change(CHECKING, unchecked=[Unchecked("race", HOSTILE, 5)])
    page = Page(get("/", [finding], change(STORED, damage=[HOSTILE]), checking))
    assert "script" not in page.tags
    assert page.text.count(HOSTILE) == 5


def test_the_page_names_all_that_was_not_stored_or_checked():
    stored = change(STORED, evicted_spans=7, evicted_until="noon", problem="the disk is full")
    checking = Checking(False, 1, 42.0, 0, 100, [Unchecked("race", "over its budget", 5)])
    text = Page(get("/", [], stored, checking)).text
    for part in (
        "the disk is full", "invalid id: 2 items", "(too large): 1 request", "deleted 7 spans",
        "not running", "42 s behind", "race on 5 spans: over its budget",
    ):  # fmt: skip
        assert part in text
    assert "0 findings in" not in text
    assert "does not check" in Page(get("/", [], checking=None)).text


def test_the_page_is_bounded_and_counts_what_it_leaves_out():
    page = Page(get("/", [FINDING] * (FINDINGS_SHOWN + 2) + [change(FINDING, explained=True)]))
    assert page.tags.count("article") == FINDINGS_SHOWN
    assert "lists 2 more" in page.text
    assert "explain them: 1 finding" in page.text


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
