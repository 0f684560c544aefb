"""The test that a race comes with: it is Python, sends the same request, and has no secret."""

import ast
import json
from urllib.parse import urlencode

import pytest
from hypothesis import given
from hypothesis import strategies as st

from spanproof.diagnosis.races.regression import write_test
from spanproof.findings.credentials import hide_credentials
from spanproof.probe.races.serving.messages import WSGI, Request, Visit

FORM, JSON = "application/x-www-form-urlencoded", "application/json"
PARTS = (
    b'--x\r\nContent-Disposition: form-data; name="title"\r\n\r\nK\xc3\xa4se\r\n'
    b'--x\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\nprivate\r\n--x--\r\n'
)


def write(kind, body, path="/orders/1", query="", *, is_django=False, headers=()):
    request = Request("POST", path, query, (("content-type", kind), *headers), body)
    visit = Visit(request, f"POST {path}", 200, (), (), 0, WSGI, "app", "", 0, "", "")
    return write_test((visit, visit), [f"order (id {path})"], 0, is_django=is_django)


def read_call(test):
    [function] = (node for node in ast.parse(test).body if isinstance(node, ast.FunctionDef))
    [statement] = function.body
    call = statement.value.args[0].body
    keywords = {one.arg: ast.literal_eval(one.value) for one in call.keywords}
    return [*map(ast.literal_eval, call.args)], keywords


@pytest.mark.integration
@given(st.text(max_size=20), st.text(max_size=20), st.binary(), st.sampled_from([FORM, JSON, ""]))
def test_any_request_stays_text(path, query, body, kind):
    assert read_call(write(kind, body, f"/{path}", query))[0]


@given(st.text("ab'\"\\\n ü{}", max_size=30), st.floats())
def test_values_come_back(text, number):
    data = {"note": text, "items": [1, None, True]}
    assert read_call(write(JSON, json.dumps(data).encode()))[1] == {"json": data}
    assert read_call(write(FORM, urlencode({"a": text}).encode()))[1] == {"data": {"a": text}}
    assert read_call(write(JSON, json.dumps([number]).encode()))


def test_a_form_with_a_file():
    keywords = read_call(write("multipart/form-data; boundary=x", PARTS))[1]
    assert keywords == {"data": {"title": "Käse", "file": "FILL IN"}}


@pytest.mark.parametrize("name", ["password", "newPassword2", "api-key", "apiKey", "cvv", "token"])
def test_secrets_are_left_to_fill_in(name):
    headers = [("authorization", "Bearer hunter2"), ("cookie", "id=hunter2")]
    for kind, body in (
        (FORM, urlencode({name: "hunter2"})),
        (JSON, json.dumps([{name: "hunter2"}])),
    ):
        test = write(kind, body.encode(), query="token=hunter2", headers=headers, is_django=True)
        assert "hunter2" not in test
        assert read_call(hide_credentials(test)) == read_call(test)  # as every report does
        assert "let the client send the header authorization" in test
        assert "log the client in" in test
