"""Labels tell calls apart by peer, route, statement or model, and by nothing that is an id."""

from __future__ import annotations

import random
from itertools import product
from typing import Any

import numpy as np
import pyarrow as pa
import pytest
from tests.oracles import rare_words as plain
from tests.support.properties import draw_seeds
from tests.support.span_worlds import Span, traced

from spanproof.calls.label_words import shorten
from spanproof.calls.rare_words import FEW, FIRST_MAX, Words
from spanproof.order import build
from spanproof.recording import Recording
from spanproof.recording.labelling import find_rare_words
from spanproof.table.texts import MASK, Texts
from spanproof.vocabulary.otlp import SpanKind

UUID = "0f8fad5b-d9cb-469f-a165-70867728950e"
WORDS = ["".join(letters) for letters in product("klmn", repeat=3)]


def labels(*spans: Span) -> list[str]:
    found = Recording(build(traced(spans)), config=False).labels
    return [found.of(row) for row in range(len(spans))]


def call(name: str, more: dict[str, Any], **other: Any) -> Span:
    return Span(1, 9, more, name, **other)


def get(url: str, name: str = "GET", **other: Any) -> Span:
    return call(name, {"http.request.method": "GET", "url.full": url}, **other)


def query(statement: str, name: str = "SELECT", peer: str = "") -> Span:
    return call(name, {"db.query.text": statement, "server.address": peer})


def server(name: str, more: dict[str, Any], parent: int = 0) -> Span:
    return call(name, more, kind=SpanKind.SERVER, parent=parent)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("span", "label"),
    [
        (get("https://me:secret@a.example/users/17?token=x#top"), "GET a.example/users/{id}"),
        (get(f"http://a:81/v2/{UUID}/items", "HTTP GET"), "GET a:81/v2/{id}/items"),
        (get("http://a/p/66VCHSJNUP/cus_NffrFeUfNV2Hib"), "GET a/p/{id}/{id}"),
        (get("http://a/oauth2/ListAllObjectsV2"), "GET a/oauth2/ListAllObjectsV2"),
        (get("http://a/users/ann", "GET /users/:name"), "GET a/users/:name"),
        (get("http://a/rates", "load rates"), "load rates: GET a/rates"),
        (call("GET", {"http.method": "GET", "http.target": "/", "net.peer.name": "a"}), "GET a/"),
        (call("GET", {**get("http://a/b/c").more, "url.template": "/b/{x}"}), "GET a/b/{x}"),
        (query("SELECT a\n FROM t WHERE b='x' OR c=1.5"), "SELECT a FROM t WHERE b=? OR c=?"),
        (query("SELECT b IN ($1, $2,$3) /* id='7' */"), "SELECT b IN (?)"),
        (query("INSERT INTO t VALUES (1, 'a'), (2, 'b')", "INSERT t"), "INSERT INTO t VALUES (?)"),
        (call("pg", {"db.statement": "DELETE FROM t"}), "pg: DELETE FROM t"),
        (call("find", {"db.collection.name": "users"}), "find users"),
        (call("GET", {"server.address": "cache"}), "GET cache"),
        (call("grpc", {"rpc.service": "Cart", "rpc.method": "Add"}), "grpc: Cart/Add"),
        (call("shop.Cart/Add", {"rpc.service": "shop.Cart", "rpc.method": "Add"}), "shop.Cart/Add"),
        (call(f"fetch {UUID}", {}), "fetch {id}"),
        (call("chat", {"gen_ai.response.model": "m-2024-08"}), "chat m-2024-08"),
        (call("chat m-2024", {"gen_ai.request.model": "m-2024"}), "chat m-2024"),
        (call("run", {"gen_ai.tool.name": "search", "gen_ai.request.model": "m"}), "run search"),
        (server("GET", {"http.method": "GET", "http.route": "/a/{b}"}), "GET /a/{b}"),
        (server("GET", {"http.method": "GET", "http.target": "/a/7?b=1"}), "GET /a/{id}"),
        (server("list", {"http.method": "GET", "http.target": "/a"}), "list"),
        (call("", {"db.statement": 7, "http.method": "", "gen_ai.tool.name": True}), ""),
    ],
)  # fmt: skip
def test_the_label_of_one_span(span, label):
    assert labels(span) == [label]


def test_one_statement_at_two_peers_has_two_labels():
    spans = [query("SELECT 1", peer=peer) for peer in ("main", "replica")]
    assert labels(*spans) == ["SELECT ? @ main", "SELECT ? @ replica"]
    assert labels(spans[0]) == ["SELECT ?"]


def test_a_route_that_one_answer_reports_labels_the_calls_without_an_answer():
    answer = server("GET", {"http.route": "/carts/<name>"}, parent=1)
    found = labels(
        get("http://a/carts/ann"), answer, get("http://a/carts/bo"), get("http://b/carts/bo")
    )
    assert found[:1] + found[2:] == ["GET a/carts/<name>", "GET a/carts/<name>", "GET b/carts/bo"]


def test_a_call_without_attributes_is_labelled_by_its_answer():
    spans = [call("GET", {}), server("GET /a", {}, 1), call("GET", {}), server("GET /b", {}, 3)]
    assert labels(*spans) == ["GET /a", "GET /a", "GET /b", "GET /b"]


def test_a_single_span_with_a_missing_parent_is_labelled():
    assert labels(get("http://a/b", parent=7)) == ["GET a/b"]


def test_the_request_of_a_model_names_it():
    chat = call("chat", {"gen_ai.request.model": "m"})
    assert labels(chat, get("http://a/v1", parent=1)) == ["chat m", "GET a/v1 (m)"]


def test_many_rare_words_in_one_place_are_ids():
    users = [get(f"http://a/users/{word}/cart") for word in WORDS]
    keys = [query(f"get user:{word}", "get") for word in WORDS]
    found = labels(*users, *[get("http://a/users/all")] * 9, *keys)
    assert set(found) == {"GET a/users/{id}/cart", "GET a/users/all", "get user:?"}


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(20))
def test_rare_words_agree_with_the_plain_twin(seed):
    draw = random.Random(seed)
    kinds = (WORDS, ["é", "x"], WORDS[:31] + ["z"] * 9)
    places = [["a", "b"], *draw.choices(kinds, k=3)]
    places[draw.randrange(1, 4)] = [*WORDS, "q", "ü", *["all"] * 9]
    rows = ["", "//"] + [
        "".join(draw.choice(("/", "/", ": ")) + draw.choice(words) for words in places[:n])
        for n in draw.choices((2, 3, 4, 4, 4, 4), k=500)
    ]
    encoded = pa.array(["unused", *rows]).dictionary_encode()
    codes = np.append(encoded.indices.to_numpy()[1:], -1).astype(np.int32)
    words = Words(Texts(codes, encoded.dictionary), lambda _word: FEW)
    masked = words.mask(Recording(traced([])).run(find_rare_words(lambda _part: words)))
    expected = plain.mask(rows, FEW, FIRST_MAX)
    assert [masked.at(row) for row in range(len(codes))] == [*expected, ""]
    assert seed >= 20 or any(MASK in text for text in expected)  # a new seed may mask nothing


@pytest.mark.integration
def test_labels_stay_few_whatever_has_an_id():
    words = ["".join(letters) for letters in product("klmnop", repeat=4)]
    spans = [get(f"http://{a}{b}/a") for a in words for b in "stuvwxyz"]
    spans += [query(f'SELECT a FROM t WHERE b = "{word}"') for word in words]
    spans += [server(f"GET /users/{word}", {}) for word in words]
    assert set(labels(*spans)) == {"GET {id}/a", "SELECT a FROM t WHERE b = ?", "GET /users/{id}"}


def test_rare_routes_that_their_servers_report_stay_apart():
    spans = []
    for word in WORDS:
        spans += [get(f"http://a/{word}"), server("x", {"http.route": f"/{word}"}, len(spans) + 1)]
    assert labels(*spans)[::2] == [f"GET a/{word}" for word in WORDS]


def test_many_tables_and_hosts_are_no_ids():
    tables = [query("SELECT a FROM " + word) for word in WORDS]
    hosts = [get(f"http://{word}/a") for word in WORDS]
    assert len(set(labels(*tables, *hosts))) == 2 * len(WORDS)


def test_a_number_in_a_name_is_an_id_where_five_names_differ_in_it():
    jobs = [call(f"job {n}", {}, kind=SpanKind.INTERNAL) for n in range(2020, 2025)]
    assert set(labels(*jobs)) == {"job {id}"}
    assert labels(*jobs[:4]) == [job.name for job in jobs[:4]]


def test_the_order_of_spans_changes_no_label():
    spans = [get(f"http://a/u/{word}") for word in WORDS + WORDS[:2] * 3]
    spans += [query("SELECT 1", peer=peer) for peer in "ab"] + [get("http://a/v/w", "GET /v/{x}")]
    order = random.Random(29).sample(range(len(spans)), len(spans))
    before = labels(*spans)
    assert labels(*(spans[i] for i in order)) == [before[i] for i in order]


def test_a_long_label_keeps_its_table_and_its_end():
    assert shorten(f"SELECT {'a, ' * 40}b FROM t WHERE c = ?") == "SELECT … FROM t WHERE c = ?"
    cut = shorten("GET " + "x" * 200 + "/end")
    assert (len(cut), cut[:5], cut[-4:]) == (90, "GET x", "/end")
