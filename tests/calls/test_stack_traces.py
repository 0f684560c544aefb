"""The application's innermost frame: in each language's format, in hostile text, in a finding."""

from __future__ import annotations

import json
import re
import traceback

import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, World, host

import spanproof
from spanproof.calls.stack_traces import find_application_frame
from spanproof.findings.faults import identify
from spanproof.probe.exceptions import describe_error

PYTHON = """Traceback (most recent call last):
  File "/srv/env/lib/python3.12/site-packages/flask/app.py", line 902, in dispatch_request
    return view()
  File "/srv/app.py", line 24, in product
  File "/srv/app.py", line 13, in price
    return answer.json()
           ^^^^^^^^^^^^^
  File "C:\\Python312\\Lib\\json\\decoder.py", line 337, in decode
  File "<frozen codecs>", line 322, in decode
ValueError: no price
"""
JAVA = """java.lang.IllegalStateException: no total
\tat shop.Cart.show(Cart.java:30)
Caused by: java.lang.NumberFormatException: For input string: "x"
\tat java.base/java.lang.Integer.parseInt(Integer.java:668)
\tat org.springframework.util.NumberUtils.parseNumber(NumberUtils.java:203)
\tat app//shop.Cart.lambda$total$0(Cart.java:12)
\t... 8 more
Caused by: java.io.IOException
\tat java.base/java.io.FileInputStream.read0(Native Method)
\tSuppressed: java.lang.Exception: close
\t\tat shop.Cart.close(Cart.java:50)
"""
NODE = """TypeError: Invalid URL
    at new URL (node:internal/url:806:29)
    at parse (/srv/node_modules/got/index.js:5:1)
    at Array.map (<anonymous>)
    at eval (eval at run (/srv/other.js:2:26), <anonymous>:1:6)
    at {}
    at main (/srv/main.js:3:7)"""
GO = """goroutine 7 [running]:
go.opentelemetry.io/otel/sdk/trace.(*recordingSpan).RecordError(0xc01, {0x9c, 0xc02})
\t/go/pkg/mod/go.opentelemetry.io/otel/sdk@v1.30.0/trace/span.go:470 +0x37a
%sruntime.goPanicIndex(0x1, 0x0)
\truntime/panic.go:115 +0x74
shop/cart.(*Cart).Total(...)
\t/go/src/shop/cart/cart.go:88
main.main()
\t/go/src/shop/main.go:19 +0x85
"""
RECOVERED = """main.recoverer.func1()
\t/go/src/shop/main.go:40 +0x1c
panic({0x9c, 0xc02})
\t/usr/local/go/src/runtime/panic.go:785 +0x132
"""
DOTNET = """System.InvalidOperationException: no total\r
 ---> System.FormatException: not a number\r
   at System.Int32.Parse(String s)\r
   at Npgsql.NpgsqlDataReader.GetInt32(Int32 n) in /_/src/Npgsql/NpgsqlDataReader.cs:line 9\r
   at Shop.Cart.Total(List`1 items, Int32 n) in C:\\My Shop\\Cart.cs:line 12\r
   --- End of inner exception stack trace ---\r
   at Shop.Cart.Show() in C:\\My Shop\\Cart.cs:line 30"""


@pytest.mark.parametrize(
    ("text", "frame"),
    [
        (PYTHON, ("/srv/app.py", 13, "price")),
        (JAVA, ("Cart.java", 12, "shop.Cart.lambda$total$0")),
        (NODE.format("async Cart.total (/srv/cart.js:4:9)"), ("/srv/cart.js", 4, "Cart.total")),
        (NODE.format("file:///srv/cart.mjs:4:9"), ("/srv/cart.mjs", 4, "")),
        (NODE.format("GET (C:\\app\\(shop)\\a.ts:4:9)"), ("C:\\app\\(shop)\\a.ts", 4, "GET")),
        (GO % "", ("/go/src/shop/cart/cart.go", 88, "shop/cart.(*Cart).Total")),
        (GO % RECOVERED, ("/go/src/shop/cart/cart.go", 88, "shop/cart.(*Cart).Total")),
        (DOTNET, ("C:\\My Shop\\Cart.cs", 12, "Shop.Cart.Total")),
        ("Error\n    at mainFetch (ext:deno_fetch/26_fetch.js:437:9)", None),
        ("Error\n    at run (bun:sqlite:185:20)\n    at tick (native:7:39)", None),
        ("Error\n    at connect (node:net:1595:16)", None),
        ("main.main()\n\t/src/main.go:1", None),  # Go's SDK cuts the text, here within a number
        ("cart.rb:23:in `total'", None),
        ('  File "socket.py", line 706, in readinto', None),
        ('  File "./main.py", line 7, in read', ("./main.py", 7, "read")),
    ],
)
def test_each_format_is_read(text, frame):
    assert find_application_frame(text) == frame


def parse():
    json.loads("{")


def wrap():
    try:
        parse()
    except ValueError as error:
        raise KeyError from error


def mishandle():
    try:
        parse()
    except ValueError:
        int("x")


def gather():
    try:
        parse()
    except ValueError as error:
        errors = [error]
    raise ExceptionGroup("tasks", errors)


@pytest.mark.parametrize(
    ("fail", "culprit"), [(parse, parse), (wrap, parse), (mishandle, mishandle), (gather, parse)]
)
def test_python_s_own_tracebacks_lead_to_the_cause(fail, culprit):
    with pytest.raises((ValueError, KeyError, ExceptionGroup)) as caught:
        fail()
    frame = find_application_frame("".join(traceback.format_exception(caught.value)))
    assert (frame.file, frame.function) == (__file__, culprit.__name__)


@pytest.mark.integration
@pytest.mark.parametrize("piece", ["(", " ", " at a (", "a/", ":1", "\n", '  File "', "\t.go:1"])
def test_frames_are_found_at_both_ends_of_a_huge_text(piece):
    noise = f"\n at {piece * (990 // len(piece))}x" * 2000 + "\n" + piece * 10**5 + "\n"
    assert find_application_frame(noise) is None
    assert find_application_frame(noise + PYTHON).line == 13
    assert find_application_frame(DOTNET + noise).line == 12


def failure(*stack_traces, error="no price", kind=SERVER, attributes=None):
    """The finding of two spans; the second in the file starts first and has these events."""
    world, web = World(), host("web")
    other = ({"exception.stacktrace": JAVA},)
    events = tuple({"exception.stacktrace": text} for text in stack_traces)
    for start, exceptions in ((T0 + MS, other), (T0, events)):
        more = {"error": error, "exceptions": exceptions, "attributes": attributes or {}}
        world.span(web, "GET /", kind, start, start + MS, **more)
    (finding,) = spanproof.check(world.table, only="status").findings
    return finding


@pytest.mark.integration
def test_the_finding_names_the_frame_of_its_example_and_keeps_its_identity():
    finding, plain = failure(DOTNET, PYTHON), failure()
    assert finding.details == ("Raised at /srv/app.py:13 in price",)
    assert finding.evidence["frame"] == {"file": "/srv/app.py", "line": 13, "function": "price"}
    assert finding.advice.endswith("handle it at app.py:13")
    assert (plain.details, plain.advice) == ((), "")
    assert identify(finding) == identify(plain)
    assert failure(attributes={"exception.stacktrace": PYTHON}).details == finding.details


def test_an_error_keeps_its_cause():
    long = f"ConnectionError: {'pool ' * 300}(Caused by: refused)"
    assert re.search(r"ConnectionError: pool .*….*refused\)$", failure(error=long).message)
    with pytest.raises(KeyError) as caught:
        raise KeyError(1) from ValueError("no number")
    stack = describe_error(caught.value)[1]["exception.stacktrace"]
    assert failure(stack).details[-1] == "Caused by ValueError: no number"


def test_a_stack_trace_without_a_readable_frame_is_mentioned():
    (detail,) = failure("cart.rb:23:in `total'").details
    assert detail == "No line of your code was found in its stack trace."
    assert failure(7).details == ()


def test_a_long_path_keeps_its_end():
    (detail,) = failure(PYTHON.replace("/srv/app", "/deep" * 150 + "/app")).details
    assert detail.endswith("/deep/app.py:13 in price")
    assert len(detail) < 150


def test_an_unreachable_callee_still_decides_the_advice():
    to_cart = {"server.address": "cart"}
    finding = failure(PYTHON, error="connection refused", kind=CLIENT, attributes=to_cart)
    assert finding.advice == "check that cart runs, and read its logs"
