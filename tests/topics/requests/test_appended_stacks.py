"""A stack trace in a status message stays out of the finding's sentence."""

import json

import pytest

import spanproof
from spanproof.calls.reasons import without_files, without_particulars
from spanproof.calls.stack_traces import without_stack_trace

ERROR = "CartError: no stock"
PYTHON = f'Traceback (most recent call last):\n  File "/a.py", line 3, in buy\n    f()\n{ERROR}\n'
STACKS = [
    f"\n\n{PYTHON}",
    ": " + PYTHON.replace("\n", " "),
    '\n  File "/a.py", line 3, in buy',
    "\n\tat shop.Cart.buy(Cart.java:3)",
    " at java.base/shop.Cart.buy(Native Method)",
    "\r\n   at Shop.Cart.<Buy>d__1.MoveNext()",
    "\nStack trace:\n    at async Cart.buy (/app/cart.js:3:7)",
    "\n    at file:///app/cart.mjs:3:7",
    "\n    at new Promise (<anonymous>)",
    "\ngoroutine 7 [running]:\nmain.buy()\n\t/app/main.go:3 +0x1",
    "\nmain.(*Cart).Buy\n\t/app/main.go:3",
    "\n/app/cart.rb:3:in `buy'",
    "\n\tfrom /app/cart.rb:3:in 'Cart#buy'",
]


@pytest.mark.integration
@pytest.mark.parametrize("message", [PYTHON, *(ERROR + stack for stack in STACKS)])
def test_the_sentence_ends_with_the_error_and_the_identity_stays(message):
    span = {"traceId": "ab" * 16, "id": "cd" * 8, "name": "buy", "kind": 1, "attributes": {}}
    span |= {"timestamp": 10**15, "duration": 5, "status": {"code": 2, "message": message}}
    (finding,) = spanproof.check(json.dumps(span).encode(), only="status.origin").findings
    assert finding.message.endswith(f"UTC: {ERROR}")
    assert finding.identity.endswith(without_files(without_particulars(message)))


@pytest.mark.parametrize(
    "message",
    ["2 errors:\n  at least one item (of 3)", "closed\n  at 10:15:30", "bad token at a.json:3:7"],
)
def test_other_messages_stay_whole(message):
    assert without_stack_trace(message) == message
