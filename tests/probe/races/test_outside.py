"""The decisions on outside calls, and what a request keeps of them."""

import errno
import gzip
import zlib

import pytest

from spanproof.probe.races import outside
from spanproof.probe.races.hiding import hide_answers
from spanproof.probe.races.model import (
    Answer,
    Change,
    Exchange,
    Fault,
    NotReplayedError,
    Outcome,
    Race,
    Raised,
    Run,
    Schedule,
    name_effects,
)
from spanproof.probe.races.outside import Sent, choose_exchange, find_effect, list_matches
from spanproof.probe.races.replies import read_reply
from spanproof.probe.races.serving.exchanges import Exchanges
from spanproof.probe.races.steps import choose_place

URL = "https://pay.test/v1/charges"
OK = b"HTTP/1.1 200 OK\r\n"
REFUSED = Exchange("", "https://pay.test/", fault=Fault("builtins", "OSError"), was_sent=False)
NOWHERE = "", 0, ""


@pytest.mark.parametrize(
    ("url", "address"),
    [
        ("https://me:pw@Pay.test:443/v1/payment_intents?key=a", "pay.test/v1/payment_intents"),
        ("http://[::1]:8443", "[::1]/"),
        ("http://[2001:db8::1]:443", "[2001:db8::1]:443/"),
        ("https://a.test/v2.1/orders/17/capture", "a.test/v2.1/orders/…/capture"),
        ("https://a.test/services/TABCDEFGH/B01/xKqzWvxJrtBnmPld", "a.test/services/…/…/…"),
        ("https://a.test/bot12:AAE-x/sendMessage", "a.test/…/sendMessage"),
        ("https://a.test/api/chat.postMessage", "a.test/api/chat.postMessage"),
        ("https://a.test/users/ann@b.test/qwertzuiopasdfgh", "a.test/users/…/…"),
    ],
)
def test_an_address_has_no_id_and_no_secret(url, address):
    assert outside.name_address(url) == address


@pytest.mark.parametrize(
    ("real", "replayed", "is_match"),
    [
        ("/orders/17", "/orders/18", True),
        ("/orders/17", "/orders/17/items", False),
        ("/orders/ann", "/orders/bob", False),
        ("/v1/orders", "/v2/orders", False),
        ("/a?t=1700000000&sig=xKqzWvxJrt", "/a?sig=PldGhsQQzx&t=1700000009", True),
        ("/a?to=ann%40b.test", "/a?to=bob%40b.test", False),
        ("/a?currency=EUR", "/a?currency=USD", False),
        ("/a?page=1", "/a?size=1", False),
        (":443/a?", "/a", True),
        (":8001/a", ":8002/a", False),
    ],
)
def test_only_what_looks_generated_may_differ(real, replayed, is_match):
    recorded = [[Exchange("GET", f"https://a.test{real}")]]
    assert bool(list_matches("GET", f"https://a.test{replayed}", recorded)) == is_match
    assert not list_matches("POST", f"https://a.test{real}", recorded)


def test_the_exact_url_comes_first_and_then_the_own_request():
    own, other = Exchange("GET", f"{URL}/1"), Exchange("GET", f"{URL}/2")
    found = [list_matches("GET", f"{URL}/{n}", [[own], [other]]) for n in (1, 2, 3)]
    assert found == [[own], [other], [own]]


def take(calls, digests):
    """Return the position of the answer to each call."""
    matches, used = list_matches("POST", URL, [calls]), []
    for digest in digests:
        used.append(id(choose_exchange(matches, digest, used)))
    return [[*map(id, calls)].index(one) for one in used]


def test_the_same_body_is_preferred_and_the_last_answer_repeated():
    calls = [Exchange("POST", URL, digest) for digest in (7, 8, 7)]
    assert take(calls, [8, 7, 7, 7, 8]) == [1, 0, 2, 2, 1]
    assert take(calls, [9] * 4) == [0, 1, 2, 2]


def test_a_failed_connection_answers_in_its_turn_and_only_for_its_server():
    assert take([REFUSED, Exchange("POST", URL)], [None] * 3) == [0, 1, 1]
    assert take([REFUSED], [None] * 2) == [0, 0]
    assert not list_matches("POST", "https://other.test/", [[REFUSED]])


def count_effects(*calls):
    effects = (find_effect(sent, Exchange(sent.method, sent.url)) for sent in calls)
    return len(name_effects([*filter(None, effects)]))


@pytest.mark.parametrize(
    "make",
    [
        lambda key: Sent("POST", URL, [("Idempotency-Key", key)]),
        lambda key: Sent("POST", URL, [("x-idempotency-key", key)]),
        lambda key: Sent("POST", URL, [("PayPal-Request-Id", key)]),
        lambda key: Sent("POST", URL, [("Repeatability-Request-ID", key)]),
        lambda key: Sent("POST", URL, body=b'{"idempotency_key": "%b"}' % key.encode()),
        lambda key: Sent("POST", URL, body=b"Action=Run&ClientToken=%b" % key.encode()),
        lambda key: Sent("POST", URL, [("Upstash-Deduplication-Id", key)]),
        lambda key: Sent("POST", URL, body=b'{"MessageDeduplicationId": "%b"}' % key.encode()),
        lambda key: Sent("POST", URL, body=b"E.member.1.MessageDeduplicationId=%b" % key.encode()),
        lambda key: Sent("POST", URL, body=b'{"dedup_key":"%b"}' % key.encode()),
        lambda key: Sent("POST", f"{URL}?idempotencyKey={key}"),
    ],
)
def test_calls_with_one_key_are_one_effect(make):
    assert [count_effects(make("a"), make(key)) for key in "ab"] == [1, 2]
    assert count_effects(make(""), make("")) == 2


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
@pytest.mark.parametrize("other", [{"url": f"{URL}/2"}, {"url": f"{URL}/1?a=1"}, {"body": b"b"}])
def test_different_puts_are_different_effects(method, other):
    sent = Sent(method, f"{URL}/1", body=b"a")
    assert count_effects(sent, sent._replace(**other)) == 2
    assert count_effects(sent, sent._replace(headers=[("Date", "later")])) == 1


@pytest.mark.parametrize(
    ("form", "one", "other", "n_effects"),
    [
        ('{"at": %s}', "1800000000", "1800000001", 1),
        ('{"at": %s}', "1800000000.25", "1800000000.5", 1),
        ('{"at": %s}', "1800000000250", "1800000000500", 1),
        ('{"at": "2027-01-10T%sZ"}', "07:59:59.5", "08:00:00", 1),
        ("at=2027-01-10+07%%3A00%%3A%s", "01", "02", 1),
        ('{"at": 1800000000, "count": %s}', "1", "2", 2),
        ('{"order": %s}', "180000000", "180000001", 2),
        ('{"day": "2027-01-%s"}', "10", "11", 2),
    ],
)
def test_the_time_in_its_body_makes_no_other_put(form, one, other, n_effects):
    calls = (Sent("PUT", URL, body=(form % part).encode()) for part in (one, other))
    assert count_effects(*calls) == n_effects


def test_neither_does_a_signature_or_the_boundary_of_its_parts():
    def upload(mark: str, name: str = "1800000000", content: str = "a") -> Sent:
        headers = [("Content-Type", f"multipart/form-data; boundary={mark}")]
        body = f"--{mark}\r\n\r\n{content}\r\n--{mark}--".encode()
        return Sent("PUT", f"{URL}/{name}?X-Amz-Signature={mark}", headers, body)

    assert count_effects(upload("f00d"), upload("beef")) == 1
    assert count_effects(upload("f00d"), upload("beef", content="b")) == 2
    assert count_effects(upload("f00d"), upload("beef", name="1800000001")) == 2


GRANT = b"urn:ietf:params:oauth:grant-type:"


@pytest.mark.parametrize(
    ("sent", "n_effects"),
    [
        (Sent("GET", URL), 0),
        (Sent("HEAD", URL), 0),
        (Sent("OPTIONS", URL), 0),
        (Sent("QUERY", URL, body=b"a"), 0),
        (Sent("DELETE", URL), 1),
        (Sent("PUT", URL, body=b"a"), 1),
        (Sent("PATCH", URL, body=b"a"), 2),
        (Sent("POST", URL, body=b"a=b&grant_type=%bjwt-bearer" % GRANT.replace(b":", b"%3A")), 0),
        (Sent("POST", URL, body=b'{"grant_type": "%btoken-exchange"}' % GRANT), 0),
        (Sent("POST", f"{URL}?grant_type=client_credentials"), 0),
        (Sent("POST", URL, body=b"grant_type=password&password=a"), 0),
        (Sent("POST", URL, body=b"grant_type=password&password=a&totp=1"), 2),
        (Sent("POST", URL, body=b"grant_type=%bdevice_code" % GRANT), 2),
        (Sent("POST", URL, body=b"grant_type=authorization_code&type=%bjwt-bearer" % GRANT), 2),
        (Sent("POST", URL, [("X-Request-Id", "a")], b'{"idempotency_key": null}'), 2),
        (Sent("POST", URL, body=b"grant_type=client_credentials"), 0),
        (Sent("POST", URL, body=b"grant_type=refresh_token"), 2),
    ],
)
def test_which_calls_act(sent, n_effects):
    assert count_effects(sent, sent) == n_effects
    assert find_effect(sent, REFUSED) is None


@pytest.mark.parametrize(
    "form", [b"grant_type=refresh_token&refresh_token=%b", b'{"refresh_token": "%b"}']
)
@pytest.mark.parametrize(("second", "effects"), [(b"old", ("a used refresh token",)), (b"new", ())])
def test_a_refresh_token_is_an_effect_only_when_it_is_used_again(form, second, effects):
    calls = (Sent("POST", URL, body=form % token) for token in (b"old", second))
    assert (
        name_effects([use for call in calls for use in outside.list_single_uses(call)]) == effects
    )


def test_a_reporter_is_told_from_its_middleware():
    files = "sentry_sdk/transport.py", "sentry_sdk/integrations/stdlib.py"
    assert [outside.is_telemetry([f"/site-packages/{file}"]) for file in files] == [True, False]


def test_the_place_of_a_call_is_not_in_its_client():
    files = "urllib3/connection.py", "stripe/_charge.py", "shop/views.py", "gunicorn/app.py"
    stack = tuple((f"/site-packages/{file}", 1, "f") for file in files)
    assert choose_place(stack) == stack[2]


@pytest.mark.parametrize(
    "rest",
    [
        b"Content-Length: 4\r\n\r\nabcd",
        b"Transfer-Encoding: chunked\r\n\r\n1;x=y\r\na\r\n3\r\nbcd\r\n0\r\n",
    ],
)
def test_an_answer_is_whole_only_with_its_last_byte(rest):
    answer = b"HTTP/1.1 100 Continue\r\n\r\n" + OK + rest
    *parts, whole = (
        read_reply(Exchange("GET", URL, 0, answer[:n])) for n in range(len(answer) + 1)
    )
    assert (whole.status, whole.body, whole.is_whole) == (200, b"abcd", True)
    assert all(not one.is_whole and b"abcd".startswith(one.body) for one in parts if one)


def test_an_answer_without_a_length_ends_with_its_connection():
    exchange = Exchange("GET", URL, 0, OK + b"\r\nabcd")
    others = exchange._replace(is_closed=True), exchange._replace(method="HEAD")
    assert [read_reply(one).is_whole for one in (exchange, *others)] == [False, True, True]


@pytest.mark.parametrize("n_more", [0, 1])
def test_the_calls_of_a_request_are_bounded(n_more):
    many, large = Exchanges(), Exchanges()
    for _ in range(outside.CALLS_MAX + n_more):
        many.begin("GET", URL, NOWHERE)
    large.begin("GET", URL, NOWHERE).add_answer(bytes(outside.BYTES_MAX - len(URL) + n_more))
    assert [one.list_all() == outside.OVER_LIMIT for one in (many, large)] == [bool(n_more)] * 2


def test_neither_the_body_nor_the_message_of_an_error_is_kept():
    draft = (exchanges := Exchanges()).begin("POST", URL, NOWHERE)
    draft.add_body(b"secret")
    draft.fail(ConnectionRefusedError(errno.ECONNREFUSED, "secret"))
    fault = Fault("builtins", "ConnectionRefusedError", errno.ECONNREFUSED)
    expected = Exchange("POST", URL, zlib.crc32(b"secret"), fault=fault, was_sent=False)
    assert exchanges.list_all() == (expected,)


BODY = b"""{"id": "ch_3Nq8x72eZvKY", "other": "ch_3Nq8x99aaaaa", "status": "requires_action",
"amount": 12000000, "day": "2027-01-05T15:10", "access_token": "open-sesame", "pin": 4821,
"signed": "ab\\/Zk93jfUw81Lq+x=="}"""
HEAD = OK + b"Set-Cookie: sid=plainword; Path=/\r\n"


def hide(value, encoding=b"identity", body=BODY):
    answer = HEAD + b"Content-Encoding: %b\r\n\r\n%b" % (encoding, body)
    change = Change("orders", (), {}, {"note": value})
    return hide_answers(change, [Exchange("POST", f"{URL}?t=Qu3ryT0ken", 0, answer)]).new["note"]


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        ("ch_3Nq8x72eZvKY", "REDACTED1"),
        ("ch_3Nq8x72e", "REDACTED1"),
        ("ch_3Nq8x72eZvKY ch_3Nq8x99aaaaa ch_3Nq8x72eZvKY", "REDACTED1 REDACTED2 REDACTED1"),
        ('{"charge": "paid_ch_3Nq8x72eZvKY"}', '{"charge": "REDACTED1"}'),
        ("Bearer open-sesame, 4821, plainword", "Bearer REDACTED1, REDACTED2, REDACTED3"),
        ("ab/Zk93jfUw81Lq+x== Qu3ryT0ken", "REDACTED1 REDACTED2"),
        *((own, own) for own in ("requires_action", "12000000", "2027-01-05T15:10", "SUMMER2027")),
        (None, None),
    ],
)
def test_tokens_are_hidden_and_other_values_stay(value, shown):
    assert hide(value) == shown
    assert hide(value, b"gzip", gzip.compress(BODY)) == shown
    assert hide(value, b"deflate", zlib.compress(BODY)) == shown


def test_an_unreadable_answer_hides_all_that_looks_random():
    assert hide("paid SUMMER2027", b"br") == "paid REDACTED1"


def test_each_part_of_a_race_is_hidden():
    def make(token):
        change = Change("orders", (("id", token),), {"a": token}, {"a": token})
        answer = Answer((), f"to {token}", error=Raised("KeyError", f"'{token}'"))
        outcome = Outcome({"A": answer}, (), (change,))
        run = Run(Schedule("A"), (), outcome, outcome, False, 0)
        return Race(run, {"A": run}, {})

    calls, token = [Exchange("POST", URL, 0, HEAD + b"\r\n" + BODY)], "ch_3Nq8x72eZvKY"
    race, error = hide_answers((make(token), NotReplayedError(f"answers 302 to {token}")), calls)
    assert race == make("REDACTED1")
    assert (error.text, token in repr(error)) == ("answers 302 to REDACTED1", False)
