"""`spanproof kv NODES REQUEST…`: one request to a store of `spanproof node`."""

from __future__ import annotations

import argparse
import json
import time
from typing import Any, Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer
from spanproof.cli.terminal import complain

_REQUESTS: Final = {  # word: its type, the fields that its arguments fill, and others
    "read": ("read", ("key",), {}),
    "write": ("write", ("key", "value"), {}),
    "cas": ("cas", ("key", "from", "to"), {}),
    "status": ("status", (), {}),
    "add": ("add", ("key", "delta"), {}),
    "count": ("read", ("key",), {"object": "counter"}),
    "insert": ("add", ("key", "element"), {}),
    "members": ("read", ("key",), {"object": "set"}),
    "siblings": ("read", ("key",), {"object": "siblings"}),
}
_PAUSE_S: Final = 0.1
_EPILOG: Final = """\
requests:
  read KEY, write KEY VALUE, cas KEY EXPECTED NEW, status

further requests for crdt:
  add KEY NUMBER, count KEY, insert KEY ELEMENT, members KEY, siblings KEY

An argument is read as JSON if it is valid JSON, and as text otherwise. The request goes to the
first node that accepts a connection. A read is retried until --timeout, but a write is never sent
twice.

Exit status: 0 done; 1 the key does not exist, or has another value; 2 usage, or the request was
refused; 3 no answer, so a write may or may not have happened.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "kv",
        "Read or write a key of the store that `spanproof node` runs.",
        _EPILOG,
    )
    parser.add_argument(
        "nodes", metavar="[HOST:]PORT,…", help="the address of one node, or of several"
    )
    parser.add_argument("request", choices=_REQUESTS, metavar="REQUEST", help=", ".join(_REQUESTS))
    parser.add_argument(
        "arguments", nargs="*", metavar="ARGUMENT", help="the request's key and values"
    )
    parser.add_argument(
        "--timeout",
        type=options.seconds,
        default=10.0,
        metavar="SECONDS",
        help="how long to wait for an answer (default: 10)",
    )
    options.add_output(parser, ("text", "json"))
    return parser


def _value(word: str) -> Any:
    try:
        value = json.loads(word)
        json.dumps(value, allow_nan=False)
    except (ValueError, RecursionError):
        return word
    return value


def run(args: argparse.Namespace) -> int:
    from itertools import cycle

    from spanproof.errors import UsageError
    from spanproof.findings.printable import printable
    from spanproof.runtime.nodes import Client, addresses
    from spanproof.runtime.stores.connection import LostError, RefusedError
    from spanproof.vocabulary.maelstrom import DEFINITE, Error

    output = options.output(args)
    kind, fields, more = _REQUESTS[args.request]
    if len(args.arguments) != len(fields):
        raise UsageError(f"{args.request} takes {' '.join(fields).upper() or 'no arguments'}")
    body = {"type": kind, **dict(zip(fields, map(_value, args.arguments), strict=True)), **more}
    deadline = time.monotonic() + args.timeout
    for node in cycle(addresses.peers(args.nodes).values()):
        try:
            with Client(str(node), max(deadline - time.monotonic(), _PAUSE_S)) as client:
                answer = client.ask(body, *DEFINITE)
            break
        except (RefusedError, LostError) as error:
            is_late, reason = time.monotonic() >= deadline, printable(str(error), 300)
            if isinstance(error, RefusedError) and is_late:
                raise UsageError(reason, "start the node: spanproof node --help") from None
            if isinstance(error, LostError) and (is_late or kind not in ("read", "status")):
                doubt = (
                    "" if kind in ("read", "status") else "; the write may or may not have happened"
                )
                complain(f"spanproof: {reason}{doubt}\n")
                return 3
            time.sleep(_PAUSE_S)
    if answer["type"] == "error":
        complain(f"spanproof: {printable(str(answer.get('text')), 300)}\n")
        return 1 if answer["code"] in (Error.KEY_DOES_NOT_EXIST, Error.PRECONDITION_FAILED) else 2
    if kind not in ("read", "status"):
        return output.write(Answer({"text": lambda: "ok\n", "json": lambda: '"ok"\n'}))
    status = {name: answer.get(name) for name in ("id", "leader")}
    value = status if kind == "status" else answer.get("value")
    line = json.dumps(value, ensure_ascii=False)
    line = line if line.isprintable() else json.dumps(value)
    return output._replace(format="json").write(Answer({"json": lambda: f"{line}\n"}))
