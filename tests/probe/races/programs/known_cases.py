"""Races the pairs of an application in the shared data, and prints each case's message as JSON.

It runs in a copy of that application's folder, and takes only the requests from its `truth.py`.
"""

import json
import runpy
import sys
from functools import partial
from pathlib import Path
from types import SimpleNamespace

from spanproof.testing import assert_no_race

sys.path.insert(0, ".")
cases = {}
sys.modules["driving"] = sys.modules["main"] = sys.modules["forcing"] = SimpleNamespace(
    Case=lambda name, requests, *_, **__: cases.update({name: requests}),
    **dict.fromkeys(("SERVER", "expect", "prove", "send"), lambda *_: None),
)
runpy.run_path("truth.py")
runpy.run_path("prepare.py")


def send(request):
    method, path, body = (*request.split(" ", 2), "")[:3]
    if Path("manage.py").exists():
        return client.generic(method, path, body, "application/json")
    call = getattr(client, "open", None) or (lambda url, **more: client.request(url=url, **more))
    return call(path, method=method, json=json.loads(body or "{}"))


if Path("manage.py").exists():
    from django.test import Client

    client = Client(SERVER_NAME="127.0.0.1")
else:
    from app import app
    from fastapi.testclient import TestClient

    client = app.test_client() if hasattr(app, "test_client") else TestClient(app)

messages = {}
for name in sys.argv[1:] or cases:
    try:
        assert_no_race(*(partial(send, request) for request in dict.fromkeys(cases[name])))
        messages[name] = ""
    except AssertionError as error:
        messages[name] = str(error)
print(json.dumps(messages))
