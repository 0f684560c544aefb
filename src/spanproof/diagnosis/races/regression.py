"""A test with `assert_no_race` for a race that `dev` has found.

It has the requests as they were sent, without their secrets. What the replay took from the running
application, the rows and the login, is left to fill in.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from email.message import Message
from email.parser import BytesParser
from keyword import iskeyword
from textwrap import wrap
from typing import Any, Final
from urllib.parse import parse_qsl, quote, urlencode

from spanproof.diagnosis.races.facts import SENSITIVE_NAME
from spanproof.findings.credentials import HIDDEN, hide_in_message, hide_value
from spanproof.findings.printable import printable
from spanproof.probe.masks import mask_own_query
from spanproof.probe.races.serving.messages import ASGI, DJANGO_ASGI, Request, Visit

_TO_FILL_IN: Final = "FILL IN"
_TEXT_MAX: Final = 60  # characters of a value
_COMMENT_MAX: Final = 70  # characters; the rest of a line that a terminal breaks has no "#"
_ITEMS_MAX: Final = 30
_DEPTH_MAX: Final = 5
_WORDS_MAX: Final = 3  # of a path, in the name of the test
_FORM, _PARTS = "application/x-www-form-urlencoded", "multipart/form-data"


def write_test(
    visits: tuple[Visit, Visit],
    rows: list[str],
    n_before: int,
    *,
    is_django: bool,
    is_of_second: bool = False,
    outside: Sequence[str] = (),
) -> str:
    """`rows` names those that the requests need. The first was sent `n_before` times before.

    The name begins with the route of the stale write: the second if it `is_of_second`.
    `outside` has the calls to other services, for which the test needs mocks.
    """
    calls = [*dict.fromkeys(_write_call(visit, is_django=is_django) for visit in visits)]
    routes = [visit.route for visit in (reversed(visits) if is_of_second else visits)]
    limit = "_at_its_limit" if n_before else ""
    name = "_during_".join(map(_name_route, dict.fromkeys(routes)))
    lines = ["from spanproof.testing import assert_no_race", "", ""]
    if is_django:
        lines = ["import pytest", *lines, "@pytest.mark.django_db"]
    lines.append(f"def test_{name}_has_no_race{limit}(client):")
    for gap in (*_list_gaps(visits, rows), *_list_stand_ins(visits, outside)):
        lines += (f"    # {line}" for line in wrap(printable(gap, 200), _COMMENT_MAX))
    if gaps := [text for text in (HIDDEN, _TO_FILL_IN) if text in "".join(calls)]:
        lines.append(f"    # Fill in: each value that says {' or '.join(gaps)}.")
    if n_before:
        lines += [
            f"    for _ in range({n_before}):  # until one place is left",
            f"        {calls[0]}",
        ]
    if len(calls) == 1:
        return "\n".join((*lines, f"    assert_no_race(lambda: {calls[0]})"))
    return "\n".join(
        (*lines, "    assert_no_race(", *(f"        lambda: {c}," for c in calls), "    )")
    )


def _name_route(route: str) -> str:
    """Return its method and its last words, since those of an API all begin alike."""
    words = re.findall("[a-z0-9]+", re.sub(r"<.*?>|{.*?}", "", route.lower()))
    return "_".join((*words[:1], *words[1:][-_WORDS_MAX:]))


def _list_gaps(visits: tuple[Visit, Visit], rows: list[str]) -> Iterator[str]:
    if test := visits[0].test:
        yield f"Fill in: the set-up of {test.rpartition('/')[2]}."
        return
    named = f": {', '.join(rows)}" if rows else ""
    yield f"Fill in: create the rows that the requests need{named}."
    headers = {name for visit in visits for name, _value in visit.request.headers}
    if keys := sorted(
        filter(re.compile("(?!.*[cx]srf).*(authorization|key|token)").match, headers)
    ):
        yield f"Fill in: let the client send the header {' and '.join(keys)}."
    if "cookie" in headers:
        yield "Fill in: log the client in, and get a page, since a first visit may add rows."


def _list_stand_ins(visits: tuple[Visit, Visit], outside: Sequence[str]) -> Iterator[str]:
    for call in outside:
        yield f"Fill in: a mock for the call {call}."
    if outside:
        yield "Its calls count if its name has a word such as post, send or charge."
    for name in dict.fromkeys(_name_task(visit) for visit in visits if visit.request.is_delivery):
        yield f"Fill in: import {name}."


def _name_task(job: Visit) -> str:
    """Return what its function is probably called. Each library lets a test call that."""
    name = re.sub(r"\W", "_", re.split("[.:]", job.request.path)[-1], flags=re.ASCII)
    return name if name.isidentifier() and not iskeyword(name) else "task"


def _write_call(visit: Visit, *, is_django: bool) -> str:
    request = visit.request
    if request.is_delivery:  # its arguments may be secret
        return f'{_name_task(visit)}("{_TO_FILL_IN}")'
    query = f"?{mask_own_query(request.query)}" if request.query else ""
    path = quote(request.path, "/:@+,", errors="surrogateescape")
    url = re.sub(rf"{HIDDEN}\d{{8}}", HIDDEN, hide_value("url.path", path + query))
    arguments = [_write_literal(url[:300]), *_write_body(visit, is_django=is_django)]
    is_starlette = visit.protocol == ASGI and not is_django  # its client follows redirects
    if is_starlette and 300 <= visit.status < 400:
        arguments.append("follow_redirects=False")
    method = request.method.lower() if request.method.isalpha() else "post"
    return f"client.{method}({', '.join(arguments)})"


def _write_body(visit: Visit, *, is_django: bool) -> list[str]:
    """Return the arguments with which the test's client sends the body."""
    request = visit.request
    kind = request.find_header("content-type").partition(";")[0].strip().lower()
    data = _read_body(request, kind)
    if data is None:
        is_httpx = visit.protocol in (ASGI, DJANGO_ASGI) and not is_django
        return [f'{"content" if is_httpx else "data"}=b"{_TO_FILL_IN}"'] if request.body else []
    literal = _write_literal(_clean(data))
    if "json" in kind:
        return [literal, 'content_type="application/json"'] if is_django else [f"json={literal}"]
    if is_django and request.method != "POST":  # its client would not encode the fields
        return [_write_literal(urlencode(_clean(data), True)), f'content_type="{_FORM}"']
    return [f"data={literal}"] if data else []


def _read_body(request: Request, kind: str) -> Any:
    """Return JSON's value or a form's fields, or None for anything else."""
    pairs: list[tuple[str, str]]
    if "json" in kind:
        with suppress(ValueError, RecursionError):
            return json.loads(request.body, parse_constant=str)
    if kind == _FORM:
        pairs = parse_qsl(request.body.decode(errors="replace"), keep_blank_values=True)
    elif kind == _PARTS:
        head = f"Content-Type: {request.find_header('content-type')}\r\n\r\n"
        parts = [*BytesParser().parsebytes(head.encode("latin-1") + request.body).walk()][1:]
        pairs = [
            (
                str(part.get_param("name", "", "content-disposition")),
                _TO_FILL_IN if part.get_filename() else _read_part(part),
            )
            for part in parts
        ]
    else:
        return None
    fields: dict[str, list[str]] = {}
    for name, value in pairs:
        if "csrf" not in name.lower():  # tests go without
            fields.setdefault(name, []).append(value)
    return {name: values if len(values) > 1 else values[0] for name, values in fields.items()}


def _read_part(part: Message) -> str:
    content = part.get_payload(decode=True)
    return content.decode(errors="replace") if isinstance(content, bytes) else _TO_FILL_IN


def _clean(value: Any, depth: int = 0) -> Any:
    """Return it without secrets, and with nothing long."""
    if isinstance(value, str):
        is_plain = len(value) <= _TEXT_MAX and hide_in_message(value) == value
        return value if is_plain else _TO_FILL_IN
    if isinstance(value, dict | list) and (depth == _DEPTH_MAX or len(value) > _ITEMS_MAX * 2):
        return _TO_FILL_IN
    if isinstance(value, list):
        return [_clean(item, depth + 1) for item in value[:_ITEMS_MAX]]
    if isinstance(value, dict):
        return {
            hide_in_message(key)[:_TEXT_MAX]: (
                HIDDEN if item and _is_secret(key) else _clean(item, depth + 1)
            )
            for key, item in value.items()
        }
    return value


def _is_secret(name: str) -> bool:
    return bool(re.search(SENSITIVE_NAME, re.sub(r"\W|(?<=[a-z])(?=[A-Z])", "_", name)))


def _write_literal(value: Any) -> str:
    """As Python, in ASCII, and with double quotes."""
    if isinstance(value, dict):
        items = (f"{_write_literal(key)}: {_write_literal(item)}" for key, item in value.items())
        return "{" + ", ".join(items) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(_write_literal, value))}]"
    text = ascii(value)
    return f'"{text[1:-1]}"' if isinstance(value, str) and '"' not in text else text
