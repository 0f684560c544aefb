"""`/api/why`: two periods of the store, compared as the command compares them."""

import json
import random
from urllib.parse import urlencode

import pytest
from starlette.datastructures import QueryParams
from tests.support.queries import NOW, id_of, join, make_span
from tests.support.server import running_server
from tests.support.sites import Site
from tests.support.stored import SECOND, list_requests, make_store, receiving
from tests.support.stores import Request as Stored
from tests.support.stores import make_request

from spanproof.cli import main
from spanproof.findings.durations import moment, time_of_day
from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.store.reader import StoreReader
from spanproof.page.standalone import content_policy
from spanproof.report.why.run import why
from spanproof.serve.api.parameters import read_comparison
from spanproof.serve.why.comparing import compare_periods, describe_periods
from spanproof.serve.why.excerpt import Excerpt
from spanproof.serve.why.route import WhyRoute
from spanproof.serve.why.task import Periods, Task
from spanproof.serve.workers import Workers

pytestmark = pytest.mark.integration

TOKEN = {"Authorization": "Bearer secret"}
MINUTE = 60 * SECOND
PERIODS = Periods((NOW - MINUTE, NOW), (NOW, NOW + MINUTE))


def find_start(run):
    outlines = (read_outline(r.signal, r.data) for r in list_requests(run) if r.signal == "traces")
    return min(int(outline.starts.min()) for outline in outlines)


def write_bounds(*times):
    names = ("before_start", "before_end", "during_start", "during_end")
    return urlencode(dict(zip(names, map(moment, times), strict=True)))


@pytest.fixture(scope="module")
def at():
    return find_start("slow") - SECOND


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """Segments and a log, with some requests sent twice."""
    slow = list_requests("slow")
    requests = [*list_requests("healthy"), *slow, *slow[::3]]
    return make_store(tmp_path_factory.mktemp("why") / "store", requests, seal_bytes=200_000)


@pytest.fixture(scope="module")
def server(shop):
    with running_server(shop, "--no-check", environment={"SPANPROOF_TOKEN": "secret"}) as running:
        yield running


@pytest.mark.extended
def test_the_json_is_that_of_the_command_on_the_live_directory(server, shop, at, capsys):
    status, headers, body = server.request(
        "GET", f"/api/why?at={moment(at)}&window=1h", None, TOKEN
    )
    assert (status, headers["content-type"]) == (200, "application/json")
    assert main(["why", str(shop), "--at", moment(at), "--window", "1h", "--format", "json"]) == 1
    assert body.decode() == capsys.readouterr().out
    report = json.loads(body)
    assert report["suspects"][0]["service"] == "catalogue"
    assert all(report[p][n] for p in ("before", "during") for n in ("logs", "metric_points"))


@pytest.mark.extended
def test_the_page_has_one_policy_which_is_its_own(server, at):
    query = write_bounds(at - 60 * MINUTE, at - SECOND, at, at + MINUTE)
    status, headers, body = server.request("GET", f"/api/why?{query}&format=html", None, TOKEN)
    assert (status, headers["content-type"]) == (200, "text/html; charset=utf-8")
    (policy,) = headers.get_all("content-security-policy")
    assert policy == content_policy() + "; frame-ancestors 'none'"
    assert headers["x-content-type-options"] == "nosniff"
    assert b"catalogue" in body


@pytest.mark.extended
def test_access_is_that_of_the_other_routes(server):
    status, headers, _body = server.request("GET", "/api/why")
    assert status == 401
    assert any(each.startswith("Basic") for each in headers.get_all("www-authenticate"))
    assert server.get("/api/why", {"Authorization": "Bearer wrong"})[0] == 401
    assert server.get("/api/why", TOKEN | {"Host": "other.example"})[0] == 403
    assert server.request("POST", "/api/why", b"", TOKEN)[0] == 405
    assert "/api/why" in json.loads(server.get("/api/openapi.json", TOKEN)[1])["paths"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("query", "words"),
    [
        (write_bounds(1, 3, 2, 4), "overlap"),
        (write_bounds(2, 3, 1, 4), "overlap"),
        (write_bounds(1, 1, 2, 3), "'before' is empty"),
        (write_bounds(1, 2, 4, 3), "'during' ends before it starts"),
        (write_bounds(3, 4, 1, 2), "reversed"),
        (write_bounds(1, 2, 3, 4) + "&window=1m", "cannot be combined"),
        ("before_start=1&during_end=4", "also need before_end, during_start"),
        ("window=0", "is empty"),
        ("window=-5m", "malformed parameter window"),
        ("at=noon", "malformed parameter at"),
        ("format=xml", "expected json or html"),
        ("windows=1m", "is not supported"),
    ],
)
def test_bad_parameters_are_refused(server, query, words):
    status, body = server.get(f"/api/why?{query}", TOKEN)
    error = json.loads(body)["error"]
    assert status == error["httpCode"] == 400
    assert words in error["message"]


@pytest.mark.parametrize(
    ("query", "minutes"),
    [
        ("", (-10, -5, 0)),
        ("window=1m&at=", (-2, -1, 0)),
        (f"at={moment(NOW)}", (-5, 0, 5)),
        (f"at={NOW // 1000}&window=1h", (-60, 0, 60)),
    ],
)
def test_defaults_and_forms_of_times(query, minutes):
    start, middle, end = (NOW + n * MINUTE for n in minutes)
    assert read_comparison(QueryParams(query), NOW) == (((start, middle), (middle, end)), "json")


def test_periods_that_cut_through_requests_give_the_answer_of_the_whole_store(shop):
    at = find_start("slow") + 4 * SECOND
    periods = Periods((at - 2 * SECOND, at), (at, at + 2 * SECOND))
    ours = compare_periods(Task(directory=shop), periods, 2**62)
    whole = why(str(shop), at=at, window="2s")
    assert ours.before.requests
    assert (ours.before, ours.during, ours.headline) == (whole.before, whole.during, whole.headline)


def test_periods_without_data_have_too_few_requests(shop):
    assert compare_periods(Task(directory=shop), Periods((1, 2), (2, 2**63 - 1)), 0).too_few


def store_spans(writer, *spans):
    writer.store(Stored("traces", join(*spans).SerializeToString(), [], []))


def read_excerpt(task, now):
    """The trace id of each span, and the notes."""
    excerpt = Excerpt(StoreReader(task.directory), task, PERIODS, now)
    outlines = [read_outline(*message) for message in excerpt.read_messages()]
    ids = [one.ljust(16, b"\0") for outline in outlines for one in outline.trace_ids.tolist()]
    return sorted(ids), excerpt.notes


def test_a_trace_is_read_whole_if_its_request_starts_in_a_period(tmp_path):
    with receiving(tmp_path) as writer:
        store_spans(writer, make_span("web", 1, 1), make_span("web", 2, 1, at=NOW - 2 * MINUTE))
        store_spans(writer, make_span("db", 1, 2, 1, at=NOW + 9 * MINUTE))
        store_spans(writer, make_span("db", 2, 2, 1), make_span("web", 3, 1, at=NOW + MINUTE))
    assert read_excerpt(Task(directory=tmp_path), 2**62) == ([id_of(1)] * 2, [])


def test_traces_that_may_still_be_arriving_are_left_out(tmp_path):
    with receiving(tmp_path, age=61) as writer:
        store_spans(writer, make_span("db", 1, 2, 1), make_span("web", 4, 1))
        writer.clock.age = 8
        store_spans(writer, make_span("web", 2, 1), make_span("db", 3, 2, 1))
        writer.clock.age = 0
        store_spans(writer, make_span("db", 4, 2, 1))
    assert read_excerpt(Task(directory=tmp_path), writer.clock()) == (
        [id_of(1), id_of(2)],
        ["left out 2 traces whose spans may still be arriving"],
    )


@pytest.mark.extended
def test_the_view_has_the_suspect(shop, at):
    request = "GET", "/api/view/why", {"at": moment(at), "window": "1h"}
    answer = Site(WhyRoute(Task(directory=shop), Workers()).list_routes()).ask(*request)
    assert json.loads(answer.body)["suspects"][0]["place"].startswith("catalogue")


def test_the_view_does_not_date_the_change_at_the_start_of_its_period(shop, at):
    task, periods = Task(directory=shop), Periods((0, at), (at, at + 3600 * SECOND))
    dated = compare_periods(task, periods, NOW).headline
    start = f" at {time_of_day(at)}"
    assert start in dated
    assert describe_periods(task, periods, NOW).headline == dated.replace(start, "")


@pytest.mark.parametrize(
    ("parent", "age", "waits", "words"),
    [
        (0, 8, [], "nothing changed"),
        (0, 2, [5], "nothing changed"),
        (9, 2, [7], "40 traces may still be arriving; ask again in 51 s"),
    ],
)
def test_the_view_waits_once_for_what_has_just_arrived(tmp_path, parent, age, waits, words):
    spans = [make_span("web", t, 1, parent, at=NOW + (t - 20) * SECOND) for t in range(1, 41)]
    with receiving(tmp_path) as writer:
        store_spans(writer, *spans)
    slept, now = [], writer.clock() + age * SECOND
    assert words in describe_periods(Task(directory=tmp_path), PERIODS, now, slept.append).headline
    assert slept == waits


def test_traces_that_may_be_partly_evicted_are_left_out(tmp_path):
    draw = random.Random(1)
    with receiving(tmp_path, max_bytes=200_000, seal_bytes=50_000) as writer:
        store_spans(writer, make_span("db", 1, 2, 1))
        writer.store(*(make_request(draw, padding=draw.randbytes(60_000)) for _ in range(6)))
        writer.lines.wait_for("is evicted")
        store_spans(writer, make_span("web", 1, 1))
        writer.clock.age -= 61
        store_spans(writer, make_span("web", 2, 1))
    ids, notes = read_excerpt(Task(directory=tmp_path), 2**62)
    assert ids == [id_of(2)]
    assert "left out 1 trace of which spans may have been evicted" in notes


def test_a_sample_has_whole_traces_whatever_their_order(tmp_path):
    spans = [make_span("web", t, s, s - 1) for t in range(1, 301) for s in (1, 2, 3)]
    spans += [make_span("web", 999, s, s - 1) for s in range(1, 201)]
    answers = []
    for seed in (1, 2):
        random.Random(seed).shuffle(spans)
        with receiving(tmp_path / str(seed)) as writer:
            for start in range(0, len(spans), 200):
                store_spans(writer, *spans[start : start + 200])
        answers.append(read_excerpt(Task(directory=tmp_path / str(seed), items_max=100), 2**62))
    assert answers[0] == answers[1]
    ids, notes = answers[0]
    assert 30 < len(ids) == 3 * len(set(ids)) <= 100
    assert "traces was compared, chosen by id" in notes[-1]


def test_a_huge_trace_does_not_crowd_out_the_others(tmp_path):
    with receiving(tmp_path) as writer:
        store_spans(writer, *(make_span("web", 1, s, s - 1) for s in range(1, 30)))
        store_spans(writer, make_span("web", 2, 1))
    assert read_excerpt(Task(directory=tmp_path, items_max=20), 2**62) == (
        [id_of(2)],
        ["left out 1 trace too large to compare here"],
    )


def test_too_many_metrics_are_sampled_by_batch(shop, at):
    task = Task(directory=shop, untraced_bytes_max=10_000)
    periods = Periods((at - 60 * MINUTE, at), (at, at + MINUTE))
    excerpt = Excerpt(StoreReader(shop), task, periods, 2**62)
    kept = [data for signal, data in excerpt.read_messages() if signal == "metrics"]
    assert 0 < sum(map(len, kept)) <= 10_000
    assert any("too many metric points" in note for note in excerpt.notes)


def test_a_comparison_is_stopped_at_its_limit_and_frees_its_place(shop):
    route = Site(WhyRoute(Task(directory=shop, seconds_max=0), Workers(1)).list_routes())
    for _ in range(2):
        answer = route.ask("GET", "/api/why")
        assert (answer.status, b"stopped after 0 s" in answer.body) == (503, True)


def test_a_busy_server_asks_for_a_retry(shop):
    answer = Site(WhyRoute(Task(directory=shop), Workers(0)).list_routes()).ask("GET", "/api/why")
    assert (answer.status, "retry-after" in dict(answer.headers)) == (503, True)
