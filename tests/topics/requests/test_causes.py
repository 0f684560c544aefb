"""Which errors are one finding, when it reads as a crash, and what it advises and says."""

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, SERVER, host
from tests.support.request_worlds import Script, asks, recording_of, thresholds

from spanproof import Harm
from spanproof.rules.searches import apply_rule
from spanproof.topics.requests.origin import RULE
from spanproof.topics.requests.wording import (
    name_deadlocks,
    name_errors,
    name_late_calls,
    name_pool_errors,
    name_timeout,
)

WEB, SHOP, CART = host("web"), host("shop"), host("cart")
REFUSED, LIBRARY = "connection refused", "/lib/python3.12/site-packages/orm/query.py"


def write_stack(line=7, file="/app/views.py", error="KeyError: 'a'"):
    return f'Traceback (most recent call last):\n  File "{file}", line {line}, in show\n{error}'


class Errors(Script):
    """Each request begins a second after the one before."""

    n_requests = 0

    def serve(self, route="/a", status=500, on=WEB, parent=None):
        self.n_requests += parent is None
        about = {"http.request.method": "GET", "http.route": route, "url.path": route}
        about["http.response.status_code"] = status
        return self.add(on, f"GET {route}", SERVER, self.now, 900, parent, about)

    @property
    def now(self):
        return 1000 * self.n_requests

    def fail(self, message, stack="", **request):
        span = self.serve(**request)
        span.error = message
        if stack:
            error_type, _colon, text = message.partition(": ")
            about = {"exception.type": error_type, "exception.message": text}
            span.exceptions = (about | {"exception.stacktrace": stack},)
        return span

    def call(self, message, callee="cart", name="GET", request=None, **options):
        request = request or self.serve(**options)
        about = asks(f"{callee}/items", None)
        return self.add(request.on, name, CLIENT, self.now + 1, 100, request, about, error=message)

    def answer(self, call, length, error=None):
        return self.add(CART, "GET /items", SERVER, self.now + 2, length, call, error=error)

    def list_findings(self):
        return recording_of(self, thresholds()).run(apply_rule(RULE, thresholds())).findings

    def count_errors(self):
        return [finding.evidence["spans"] for finding in self.list_findings()]

    @property
    def finding(self):
        (finding,) = self.list_findings()
        return finding


@pytest.mark.integration
@pytest.mark.parametrize(
    ("first", "second", "counts"),
    [
        (("no price",), ("no price",), [2]),
        (("no price",), ("no stock",), [1, 1]),
        (("cannot read a.pdf",), ("cannot read b.pdf",), [2]),
        (("HTTP 500",), ("HTTP 500",), [1, 1]),
        (("KeyError: a", write_stack()), ("KeyError: b", write_stack()), [2]),
        (("KeyError: a", write_stack()), ("KeyError: a", write_stack(8)), [1, 1]),
        (("KeyError: a", write_stack()), ("ValueError: a", write_stack()), [1, 1]),
    ],
)
def test_routes_share_a_finding_by_the_line_and_type_or_by_the_message(first, second, counts):
    world = Errors()
    world.fail(*first, route="/a")
    world.fail(*second, route="/b")
    assert world.count_errors() == counts
    assert len(world.list_findings()[0].series) == (2 if counts == [2] else 0)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("message", "second", "counts"),
    [
        (REFUSED, {"on": SHOP}, [2]),
        (REFUSED, {"callee": "stock"}, [1, 1]),
        ("bad item", {"route": "/b"}, [2]),
        ("bad item", {"on": SHOP}, [1, 1]),
        ("bad item", {"callee": "stock"}, [1, 1]),
    ],
)
def test_callers_share_a_finding_only_if_they_do_not_reach_one_callee(message, second, counts):
    world = Errors()
    world.call(message)
    world.call(message, **second)
    assert world.count_errors() == counts


def test_the_most_frequent_error_comes_first_and_then_the_earliest():
    world = Errors()
    for message in ("early", "frequent", "late", "frequent"):
        world.fail(message)
    assert [finding.brief for finding in world.list_findings()] == ["frequent", "early", "late"]


@pytest.mark.parametrize(
    ("of_call", "beside", "status", "is_echo"),
    [
        ("bad item 1", "bad item 2", 500, True),
        ("bad item", "no price", 500, False),
        ("HTTP 502", "HTTP 502", 500, False),
        ("bad item", "bad item", 200, False),
    ],
)
def test_a_span_that_repeats_a_calls_message_with_its_harm_is_part_of_its_finding(
    of_call, beside, status, is_echo
):
    world = Errors()
    world.call(of_call)
    request = world.serve("/b", status)
    world.add(WEB, "render", INTERNAL, world.now, 5, request, error=beside)
    findings = world.list_findings()
    assert [finding.cases.n for finding in findings] == ([1] if is_echo else [1, 1])
    assert sum(n for _route, n in findings[0].impact.requests) == (2 if is_echo else 1)
    assert any(detail.startswith("With it") for detail in findings[0].details) == is_echo


@pytest.mark.parametrize(
    ("stack", "status", "is_crash"),
    [(write_stack(), 500, True), (write_stack(), 200, False), ("", 500, False)],
)
def test_a_crash_is_an_exception_that_makes_its_request_answer_500(stack, status, is_crash):
    world = Errors()
    world.fail("KeyError: a", stack, status=status)
    assert world.finding.is_crash == is_crash
    assert world.finding.headline == ("GET /a crashes" if is_crash else "")


def test_a_500_that_its_caller_handles_is_no_crash():
    world = Errors()
    call = world.call("", status=200)
    world.fail("KeyError: a", write_stack(), on=CART, parent=call)
    assert (world.finding.is_crash, world.finding.impact.harm) == (False, Harm.HYGIENE)


def test_a_line_that_crashes_only_one_of_its_routes_is_no_crash():
    world = Errors()
    world.fail("KeyError: a", write_stack())
    world.fail("KeyError: a", write_stack(), route="/b", status=200)
    assert not world.finding.is_crash


def raise_in(call, stack):
    call.exceptions = ({"exception.message": call.error, "exception.stacktrace": stack},)
    call.attributes |= {"code.file.path": "/app/views.py", "code.line.number": 7}


@pytest.mark.parametrize(("second", "is_crash"), [(WEB, True), (SHOP, False)])
def test_a_callee_that_is_down_crashes_one_service_but_not_several(second, is_crash):
    world = Errors()
    for on, name in ((WEB, "GET"), (second, "POST")):
        raise_in(world.call(REFUSED, on=on, name=name), write_stack())
    finding = world.finding
    assert finding.is_crash == is_crash
    assert ("(2 failed calls to cart)" in finding.message) == is_crash
    # The message of a crash has its route, so no detail repeats the callers or the path.
    leads = {" ".join(detail.split()[:2]) for detail in finding.details}
    assert leads - {"Raised at"} == (set() if is_crash else {"Called by", "The most"})


@pytest.mark.parametrize(
    ("n", "stack", "message"),
    [
        (1, "", "1 span of web · GET /a fails at 20:26:41 UTC: Oops: a"),
        (2, "", "2 spans of web · GET /a fail, the first at 20:26:41 UTC: Oops: a"),
        (1, write_stack(), "web · GET /a crashed with status 500: Oops: a"),
        (2, write_stack(), "web · GET /a crashed with status 500 (2 times): Oops: a"),
    ],
)
def test_the_message_has_the_count_the_place_and_the_error(n, stack, message):
    world = Errors()
    for _ in range(n):
        world.fail("Oops: a", stack)
    finding = world.finding
    assert (finding.message, finding.place, finding.calls) == (message, "web", ())


@pytest.mark.parametrize(
    ("second", "start", "callers"),
    [
        ({}, "2 calls web · a.Cart/Get → cart fail", None),
        ({"name": "a.Cart/Add"}, "2 calls to cart fail", "Called by web · Get, Add."),
        ({"on": SHOP}, "2 calls to cart fail", "Called by web, shop · Get."),
    ],
)
def test_several_callers_are_named_below_the_message(second, start, callers):
    world = Errors()
    world.call(REFUSED, name="a.Cart/Get")
    world.call(REFUSED, **{"name": "a.Cart/Get"} | second)
    finding = world.finding
    assert finding.message.startswith(start)
    assert next((line for line in finding.details if "Called by" in line), None) == callers
    assert finding.place == "calls to cart"
    assert finding.calls[0] == ("web", "cart")


@pytest.mark.parametrize(
    ("messages", "brief"),
    [
        (["dial: connection refused"], "dial: connection refused"),
        ([f"{'dial ' * 12}connection refused"], "connection refused"),
        (["ECONNRESET", "ECONNREFUSED"], "connection lost, then connection refused"),
        ([f"{'dial ' * 12}failed"], f"{'dial ' * 12}failed"),
        (["bad column [SQL: SELECT a]"], "bad column"),
        (["HTTP 502"], "HTTP 502 from GET cart/items"),
        ([""], "GET cart/items fails"),
    ],
)
def test_the_brief_is_the_shortest_text_that_says_what_is_wrong(messages, brief):
    world = Errors()
    for message in messages:
        world.call(message)
    assert world.finding.brief == brief


@pytest.mark.parametrize(
    ("stack", "advice", "detail"),
    [
        (write_stack(), "handle it at views.py:7", "Raised at /app/views.py:7 in show"),
        (write_stack(file=LIBRARY), "read that stack trace", "No line of your code was found"),
    ],
)
def test_an_exception_points_to_a_line_of_the_application_if_it_has_one(stack, advice, detail):
    world = Errors()
    world.fail("KeyError: a", stack)
    finding = world.finding
    assert advice in finding.advice
    assert [line[: len(detail)] for line in finding.details] == [detail]
    assert [frame.error for frame in finding.frames] == (["KeyError"] if finding.source else [])
    assert ("frame" in finding.evidence) == bool(finding.source)


@pytest.mark.parametrize(("wrapper", "is_named"), [("failed", True), ("disk full", False)])
def test_the_first_exception_is_named_unless_its_wrapper_quotes_it(wrapper, is_named):
    world, link = Errors(), "The above exception was the direct cause of the following exception:"
    world.fail(
        f"Oops: {wrapper}",
        f"{write_stack(error='OSError: disk full')}\n\n{link}\n\n{write_stack(error='Oops')}",
    )
    assert ("Caused by OSError: disk full" in world.finding.details) == is_named


@pytest.mark.parametrize(
    ("message", "callee_ms", "has_line", "advice"),
    [
        (REFUSED, 0, True, "check that cart runs"),
        ("connection reset", 50, False, "cart gets these calls and completes them"),
        ("timeout", 0, True, "find out why cart needs over 100 ms"),
        ("access denied", 0, True, "fix what causes this error"),
        ("access denied", 0, False, "check the credentials"),
    ],
)
def test_advice_comes_from_the_spans_then_the_line_and_then_the_message(
    message, callee_ms, has_line, advice
):
    world = Errors()
    call = world.call(message)
    if callee_ms:
        world.answer(call, callee_ms)
    if has_line:
        raise_in(call, write_stack())
    assert world.finding.advice.startswith(advice)


def test_the_words_of_an_error_that_the_callee_raises_itself_give_no_advice():
    world = Errors()
    world.answer(world.call(""), 50, error="the shop is closed")
    finding = world.finding
    assert (finding.advice, finding.place, finding.calls) == ("", "cart", ())


@pytest.mark.parametrize(
    ("message", "callee_ms", "blamed"),
    [("timeout", 300, "cart"), ("timeout", 0, "gateway"), ("bad item", 50, "gateway")],
)
def test_a_timeout_blames_the_service_that_did_the_work(message, callee_ms, blamed):
    world = Errors()
    call = world.call(message, callee="gateway")
    if callee_ms:
        world.answer(call, callee_ms)
    finding = world.finding
    assert finding.place == f"calls to {blamed}"
    assert finding.headline == (f"Calls to {blamed} time out" if message == "timeout" else "")


@pytest.mark.parametrize(
    ("address", "place"), [("10.0.0.5", "calls to postgresql at 10.0.0.5"), ("db", "calls to db")]
)
def test_a_database_that_has_only_an_address_is_named_by_its_system(address, place):
    world = Errors()
    world.call(REFUSED).attributes = {"db.system.name": "postgresql", "server.address": address}
    assert world.finding.place == place


@pytest.mark.parametrize(
    ("statuses", "rare_below", "detail"),
    [
        ([200], 3, "No request fails because of it."),
        ([500], 0, None),
        ([500, 200, 200], 0, "2 of them are handled or expected."),
    ],
)
def test_only_an_error_that_fails_no_request_can_be_rare(statuses, rare_below, detail):
    world = Errors()
    for status in statuses:
        world.call("bad item", status=status)
    finding = world.finding
    assert finding.impact.rare_below == rare_below
    assert [line for line in finding.details if "path" not in line] == ([detail] if detail else [])
    assert sum(n for _route, n in finding.impact.requests) == 1


def test_expected_errors_do_not_make_a_handled_one_frequent():
    world = Errors()
    for route in ("/a", "/health", "/health"):
        world.call("bad item", route=route, status=200)
    assert world.finding.impact.rare_below == 3 + 2


def test_an_expected_error_affects_no_request():
    world = Errors()
    world.add(WEB, "render", INTERNAL, 1000, 5, world.serve(status=200), error="no price")
    impact = world.finding.impact
    assert (impact.harm, impact.requests, impact.rare_below) == (Harm.MINOR, (), 0)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("message", "status", "callee_ms", "names"),
    [
        ("bad item", 200, 0, set()),
        ("timeout", 200, 0, {name_timeout("web", "GET", "cart")}),
        ("", 200, 300, {name_timeout("web", "GET", "cart")}),
        ("timeout", 200, 5, {name_timeout("web", "GET", "cart")}),
        ("timeout", 500, 0, set()),
        ("timeout", 500, 300, set()),
        ("timeout", 500, 5, {name_late_calls("web", "cart", "GET /items")}),
        ("bad item", 500, 5, set()),
        ("QueuePool limit of size 5 overflow 10 reached", 500, 0, {name_pool_errors("web")}),
    ],
)
def test_other_rules_know_an_error_as_their_effect_by_its_kind(message, status, callee_ms, names):
    world = Errors()
    call = world.call(message, status=status)
    if callee_ms:
        world.answer(call, callee_ms)
    assert world.finding.operations == {name_errors("web", "GET"), *names}


def test_an_aborted_query_is_known_as_the_effect_of_a_deadlock():
    world = Errors()
    world.call("deadlock detected").attributes = {"db.query.text": "UPDATE a SET n = ?"}
    assert name_deadlocks("web") in world.finding.operations


def test_a_callees_error_in_a_call_that_was_given_up_is_part_of_the_timeout():
    world = Errors()
    for error in (None, None, "broken pipe"):
        world.answer(world.call("timeout"), 300, error)
    assert world.count_errors() == [2]
    assert len(world.finding.series) == 2


@pytest.mark.integration
@pytest.mark.parametrize(
    ("first", "second", "is_same"),
    [
        (("10.0.0.5:80", REFUSED), ("10.0.0.6:80", "ECONNREFUSED"), True),
        (("10.0.0.5:80", "bad item"), ("10.0.0.6:80", "bad item"), True),
        (("10.0.0.5:80", "bad item"), ("10.0.0.5:80", "no stock"), False),
        (("cart", REFUSED), ("stock", REFUSED), False),
    ],
)
def test_a_baseline_knows_an_error_again_at_another_address(first, second, is_same):
    identities = set()
    for callee, message in (first, second):
        world = Errors()
        world.call(message, callee)
        identities.add(world.finding.identity)
    assert (len(identities) == 1) == is_same


@pytest.mark.parametrize(
    ("hosts", "callee"), [(["cart-service"], "cart-service"), ([], "a.CartService")]
)
def test_a_callee_is_spelt_as_its_host_if_a_call_names_that(hosts, callee):
    world = Errors()
    world.call(REFUSED).attributes = {"rpc.service": "a.CartService", "rpc.method": "Get"}
    for name in hosts:
        world.call(REFUSED, name)
    assert world.finding.evidence["callee"] == callee


@pytest.mark.parametrize(("status", "rare_below"), [(None, 2), (500, 0)])
def test_a_single_failed_call_is_excused_only_outside_any_request(status, rare_below):
    world = Errors()
    call = world.call("bad item")
    if not status:
        world.spans, call.parent = [call], None
    assert world.finding.impact.rare_below == rare_below


def test_an_error_whose_request_is_missing_is_never_rare():
    world = Errors()
    step = world.add(WEB, "render", INTERNAL, 1000, 500, world.serve())
    world.spans = [step, world.call("bad item", request=step)]
    finding = world.finding
    assert (finding.impact.harm, finding.impact.rare_below) == (Harm.HYGIENE, 0)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("n", "n_healthy", "message", "harm"),
    [
        (10, 0, "bad template", Harm.HYGIENE),
        (9, 0, "bad template", Harm.MINOR),
        (10, 2, "bad template", Harm.HYGIENE),
        (10, 3, "bad template", Harm.MINOR),
        (10, 0, "not found", Harm.MINOR),
        (10, 0, "cancelled", Harm.MINOR),
        (10, 0, "cancelled by a timeout", Harm.HYGIENE),
    ],
)
def test_an_error_that_nearly_every_request_hides_is_not_minor(n, n_healthy, message, harm):
    world = Errors()
    for nth in range(n + n_healthy):
        request = world.serve(status=200)
        if not 0 < nth <= n_healthy:
            world.add(WEB, "render", INTERNAL, world.now, 5, request, error=message)
    assert world.finding.impact.harm == harm


@pytest.mark.parametrize(
    ("lengths", "library", "is_found"),
    [
        ([100] * 10, "opentelemetry.instrumentation.httpx", True),
        ([100] * 9, "opentelemetry.instrumentation.httpx", False),
        ([100] * 10 + [300] * 3, "opentelemetry.instrumentation.httpx", False),
        ([100] * 10, "records no status", False),
    ],
)
def test_ten_calls_that_end_without_a_status_after_one_time_are_timeouts(
    lengths, library, is_found
):
    world = Errors()
    for length in lengths:
        call = world.call(None, status=200)
        call.library, call.end = library, call.start + length * 10**6
    findings = world.list_findings()
    assert len(findings) == is_found
    assert all(name_timeout("web", "GET", "cart") in each.operations for each in findings)


@pytest.mark.parametrize(
    ("message", "n", "advice"),
    [
        ("bad item", 2, ""),
        ("bad item", 3, "read the logs of cart at that time; pause between the attempts"),
        (REFUSED, 3, "check that cart runs, and read its logs; pause between the attempts"),
    ],
)
def test_hasty_retries_add_to_the_advice(message, n, advice):
    world = Errors()
    request = world.serve()
    for nth in range(n):
        world.add(
            WEB, "GET", CLIENT, world.now + 5 * nth, 5, request, asks("cart/a", None), error=message
        )
    assert world.finding.advice.partition(", and longer")[0] == advice


def test_a_failure_counts_for_the_request_that_entered_the_system():
    world = Errors()
    world.fail("no price", route="/items", on=CART, parent=world.call(""))
    impact = world.finding.impact
    assert [(route, own.n) for (_receiver, route), own in impact.entered] == [("GET /a", 1)]
