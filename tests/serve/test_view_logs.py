"""`/api/view/logs` and `/api/view/suggestions`."""

import itertools
import random

import pytest
from tests.support.queries import id_of, list_spans, make_span, open_store
from tests.support.signal_views import add_attributes, make_logs, make_metric, open_views, to_us

from spanproof.serve.query import signals
from spanproof.serve.views import suggestions

URL = "https://ann:hunter2hunter2@db/x"


def add_span(store, service, number, attributes):
    request = make_span(service, number, 1)
    add_attributes(list_spans(request)[0][2], attributes)
    store.send(request)


@pytest.fixture(scope="module")
def filled(tmp_path_factory):
    with open_store(tmp_path_factory.mktemp("logs") / "store") as store:
        failed = {"severity_number": 18, "trace_id": id_of(7), "span_id": id_of(9, 8)}
        attributes = {"password": "hunter2hunter2", "status": 503}
        cart = make_logs(
            "cart",
            (3, f"No\x1b {URL}\n  at x", failed | {"attributes": attributes}),
            (1, "slow", {"severity_text": "Warning", "trace_id": id_of(7)}),
        )
        store.send(cart, make_logs("web", (2, "started", {"trace_id": bytes(16)})), signal="logs")
        store.send(cart, signal="logs")
        store.send(make_metric("gauge", [(0, 1, 1)]), signal="metrics")
        add_span(store, "web", 1, {"http.status_code": 200, "url.full": URL, "status": "a\n b"})
        add_span(store, "web", 2, {"http.response.status_code": 200, "api_key": "hunter2hunter2"})
        add_span(store, "cart", 7, {"http.response.status_code": 500, "tags": ["x", "y"]})
        yield store, open_views(store.reader)


def list_texts(page):
    return [entry["text"].split()[0][:2] for entry in page["entries"]]


def test_records_are_listed_once_newest_first_and_safe_to_show(filled):
    page = filled[1]("logs")
    assert (list_texts(page), page["cursor"], page["notes"]) == (["No", "st", "sl"], None, [])
    first, second, third = page["entries"]
    assert first == {
        "id": first["id"], "time_us": to_us(3), "service": "cart", "level": "error",
        "severity": "", "text": "No\\x1b https://ann:REDACTED@db/x\n  at x", "scope": "app",
        "trace_id": id_of(7).hex(), "span_id": id_of(9, 8).hex(),
        "attributes": [["password", "REDACTED"], ["status", "503"]],
    }  # fmt: skip
    assert (second["level"], second["trace_id"], third["level"]) == (None, None, "warn")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("parameters", "texts"),
    [
        ({"service": "web"}, ["st"]), ({"service": "we"}, []), ({"level": "warn"}, ["No", "sl"]),
        ({"trace": "700"}, ["No", "sl"]), ({"trace": "0"}, []), ({"q": "SLOW"}, ["sl"]),
        ({"q": "level<error"}, ["sl"]), ({"q": "status>=500"}, ["No"]), ({"q": "span=900"}, ["No"]),
        ({"q": "text=s*"}, ["st", "sl"]), ({"start": to_us(2), "end": to_us(3)}, ["st"]),
    ],
)  # fmt: skip
def test_filters(filled, parameters, texts):
    assert list_texts(filled[1]("logs", **parameters)) == texts


@pytest.mark.parametrize(
    ("view", "parameters"),
    [
        ("logs", {"level": "loud"}), ("logs", {"q": "level=7"}), ("logs", {"limit": 0}),
        ("logs", {"cursor": "1"}), ("logs", {"after": "x"}), ("logs", {"q": ["a", "b"]}),
        ("suggestions", {"signal": "x"}), ("suggestions", {"q": "x" * 2001}), ("metric", {}),
        ("metric", {"name": "m", "steps": 121}), ("metric", {"name": "m", "by": ["a"] * 11}),
    ],
)  # fmt: skip
def test_bad_parameters_are_refused(filled, view, parameters):
    assert filled[1](view, **parameters)["error"]["httpCode"] == 400


def test_the_records_of_traces_are_counted_without_copies(filled):
    ids = [id_of(1).hex(), id_of(7).hex(), "0"]
    first, second, third = filled[1]("summaries", trace=ids, count="logs")
    assert (first["n_logs"], second["n_logs"], third) == (0, 2, None)
    assert "n_logs" not in filled[1]("summaries", trace=ids)[1]


def test_a_live_view_gets_only_what_is_new(tmp_path):
    with open_store(tmp_path) as store:
        get, old = open_views(store.reader), make_logs("web", (5, "old"))
        assert (
            get("logs")["entries"] == get("suggestions", signal="logs", q="a=")["suggestions"] == []
        )
        store.send(old, signal="logs")
        latest = get("logs")["latest"]
        untimed = make_logs("web", (1, "late"), (0, "untimed", {"time_unix_nano": 0}))
        store.send(old, untimed, signal="logs")
        page = get("logs", after=latest)
        assert sorted(list_texts(page)) == ["la", "un"]
        assert min(entry["time_us"] for entry in page["entries"]) > 0
        assert get("logs", after=page["latest"])["entries"] == []


@pytest.mark.integration
def test_steps_list_each_record_once(tmp_path, monkeypatch):
    monkeypatch.setattr(signals, "BATCH_BYTES", 3000)
    rng, times = random.Random(4), {}
    with open_store(tmp_path, seal_bytes=900) as store:
        for number in range(12):
            own = {f"{number}.{i}": number + rng.randrange(3) for i in range(rng.randrange(5))}
            request, times = (
                make_logs("web", *((at, text) for text, at in own.items())),
                times | own,
            )
            for _copy in range(rng.choice([1, 2])):
                store.send(request, signal="logs")
    assert store.reader.usage().segments > 1
    views = open_views(store.reader), open_views(store.reader, itertools.count().__next__)
    for get, limit, start in ((0, 99, 9), (0, 99, 0), (0, 3, 7), (1, 2, 0), (1, 99, 3)):
        texts, cursor = [], ""
        while cursor is not None:
            page = views[get]("logs", limit=limit, cursor=cursor, start=to_us(start))
            assert len(page["entries"]) <= limit
            texts, cursor = texts + [entry["text"] for entry in page["entries"]], page["cursor"]
        assert sorted(texts) == sorted(text for text, at in times.items() if at >= start)


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("a http.", [("a http.response.status_code=", 2), ("a http.status_code=", 1)]),
        ("http.status_code > ", [("http.status_code > 200 ", 2), ("http.status_code > 500 ", 1)]),
        ('service="C', [("service=cart ", 1)]), ("tags=", [("tags=x ", 1), ("tags=y ", 1)]),
        ("status=", [("status=ok ", 2), ("status=error ", 1)]),
        ('"status"=', [('"status"="a* b" ', 1)]),
        ("url.full=", [("url.full=https://ann:*@db/x ", 1)]), ("url.full=hunter", []),
        ("api_key=", []), ("kind=", [("kind=internal ", 3)]), ("dur", [("duration>", 3)]),
    ],
)  # fmt: skip
def test_suggestions(filled, typed, expected):
    answer = filled[1]("suggestions", q=typed)
    assert [(one["q"], one["count"]) for one in answer["suggestions"]] == expected
    assert (answer["n_sampled"], answer["notes"]) == (3, [])
    assert "hunter" not in str(answer)


def test_suggestions_for_logs(filled):
    answer = filled[1]("suggestions", q="level>=", signal="logs")
    assert [(one["label"], one["count"]) for one in answer["suggestions"]] == [
        ("error", 1),
        ("warn", 1),
    ]


def test_suggestions_follow_the_store_and_name_their_sample(tmp_path, monkeypatch):
    monkeypatch.setattr(suggestions, "SAMPLE_BYTES", 1000)
    with open_store(tmp_path) as store:
        get = open_views(store.reader)
        for number, notes in ((1, []), (2, ["from the newest 1 span"])):
            add_span(store, f"s{number}", number, {})
            answer = get("suggestions", q="service=")
            assert (answer["suggestions"][0]["label"], answer["notes"]) == (f"s{number}", notes)
