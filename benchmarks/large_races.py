"""How long `dev --races` takes in a large application: pretix from PyPI, with 154 tables.

    python benchmarks/run.py large_races

pretix runs under gunicorn, on PostgreSQL and Redis, and leaves its tasks in Redis. A client sends
24 writing requests to its API, one after the other, and then ends the server. The times run from
the first request until the last pair has been raced, and until `dev` has made its report.
The median run counts, and is compared with the goals. A run is stopped after 20 minutes.
"""

from __future__ import annotations

import json
import math
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import NamedTuple

from measuring import ENVIRONMENT, PYTHON, missing_program, row

PACKAGES = "pretix==2026.10.1", "gunicorn==27.0.1"
SECONDS_MAX = 1200
TOKEN = "only-for-this-benchmark"
ORGANIZER = "/api/v1/organizers/hall"
EVENT = f"{ORGANIZER}/events/fair"


def _order(code: str, **position: object) -> dict[str, object]:
    return {
        "code": code,
        "email": f"{code.lower()}@example.org",
        "locale": "en",
        "payment_provider": "manual",
        "positions": [{"item": 1, "price": "23.00", "secret": f"secret{code}", **position}],
    }


FAIR = {
    "name": {"en": "Fair"},
    "slug": "fair",
    "currency": "EUR",
    "date_from": "2040-06-01T10:00:00Z",
    "plugins": ["pretix.plugins.manualpayment", "pretix.plugins.sendmail"],
}
REFUND = {"state": "done", "source": "admin", "amount": "5.00", "provider": "manual"}
WRITES = [
    ("POST", f"{ORGANIZER}/events/", FAIR),
    ("PATCH", f"{EVENT}/", {"location": {"en": "North hall"}}),
    ("POST", f"{EVENT}/categories/", {"name": {"en": "Tickets"}}),
    ("POST", f"{EVENT}/items/", {"name": {"en": "Day"}, "default_price": "23.00", "category": 1}),
    ("PATCH", f"{EVENT}/items/1/", {"admission": True}),
    ("POST", f"{EVENT}/quotas/", {"name": "Seats", "size": 10, "items": [1]}),
    ("PATCH", f"{EVENT}/quotas/1/", {"size": 12}),
    ("POST", f"{EVENT}/vouchers/", {"code": "FRIEND23", "item": 1, "max_usages": 1}),
    ("PATCH", f"{EVENT}/vouchers/1/", {"comment": "For Carol"}),
    ("POST", f"{EVENT}/checkinlists/", {"name": "Door", "all_products": True}),
    ("POST", f"{EVENT}/orders/", _order("AAAAA")),
    ("POST", f"{EVENT}/orders/", _order("BBBBB", voucher="FRIEND23")),
    ("POST", f"{EVENT}/orders/", _order("CCCCC")),
    ("POST", f"{EVENT}/orders/AAAAA/mark_paid/", {}),
    ("POST", f"{EVENT}/orders/BBBBB/payments/1/confirm/", {}),
    ("POST", f"{EVENT}/checkinlists/1/positions/secretAAAAA/redeem/", {}),
    ("POST", f"{EVENT}/checkinlists/1/positions/secretBBBBB/redeem/", {}),
    ("PATCH", f"{EVENT}/orders/AAAAA/", {"comment": "Needs a ramp"}),
    ("POST", f"{EVENT}/orders/BBBBB/refunds/", {**REFUND, "payment": 1}),
    ("POST", f"{EVENT}/orders/CCCCC/extend/", {"expires": "2040-05-01"}),
    ("POST", f"{EVENT}/orders/CCCCC/mark_canceled/", {"send_email": True}),
    ("POST", f"{ORGANIZER}/giftcards/", {"secret": "GIFT23", "currency": "EUR", "value": "50.00"}),
    ("POST", f"{ORGANIZER}/giftcards/1/transact/", {"value": "-30.00"}),
    ("PATCH", f"{ORGANIZER}/giftcards/1/", {"conditions": "Not for drinks"}),
]


class Outcome(NamedTuple):
    """`replay` is that check of the report. The times are in seconds."""

    in_all: float
    until_raced: float
    until_race: float  # from the first request, so never less than from the race's own
    is_stopped: bool
    replay: dict


def _find_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return free.getsockname()[1]


def _find_postgres() -> Path | None:
    found = shutil.which("initdb") or max(
        Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=""
    )
    return Path(found).resolve().parent if found else None


@contextmanager
def _serve(words: list[object], **options: object) -> Iterator[None]:
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    with subprocess.Popen([*map(str, words)], **quiet, **options) as server:
        try:
            yield
        finally:
            server.send_signal(signal.SIGINT)


@contextmanager
def _start_stores(folder: Path) -> Iterator[dict[str, str]]:
    """Return pretix's configuration for a new PostgreSQL and a new Redis, with its tables."""
    tools, database, cache = _find_postgres(), _find_port(), _find_port()
    with ExitStack() as cleanup:
        home = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        owner = {"cwd": home}
        with suppress(PermissionError):  # PostgreSQL refuses to run as root
            shutil.chown(home, "nobody")
            owner["user"] = "nobody"
        creating = tools / "initdb", "--no-sync", "--auth=trust", "--username=pretix", "data"
        subprocess.run(creating, check=True, capture_output=True, **owner)
        control = tools / "pg_ctl", "--pgdata=data", "--log=log", "--silent"
        options = f"--options=-p {database} -h 127.0.0.1 -k {home}"
        subprocess.run([*control, options, "start"], check=True, **owner)
        cleanup.callback(subprocess.run, [*control, "--mode=immediate", "stop"], **owner)
        address = "-h", "127.0.0.1", "-p", str(database), "-U", "pretix"
        subprocess.run([tools / "createdb", *address, "pretix"], check=True)
        redis = ["redis-server", "--bind", "127.0.0.1", "--port", cache, "--save", ""]
        cleanup.enter_context(_serve(redis, cwd=home))
        settings = {
            "PRETIX_DATADIR": str(Path(cleanup.enter_context(tempfile.TemporaryDirectory()))),
            "PRETIX_ECB_RATES": "off",
            "PRETIX_URL": "http://127.0.0.1",
            "DATABASE_BACKEND": "postgresql",
            "DATABASE_NAME": "pretix",
            "DATABASE_USER": "pretix",
            "DATABASE_HOST": "127.0.0.1",
            "DATABASE_PORT": str(database),
            "REDIS_LOCATION": f"redis://127.0.0.1:{cache}/0",
            "CELERY_BROKER": f"redis://127.0.0.1:{cache}/1",
            "CELERY_BACKEND": f"redis://127.0.0.1:{cache}/2",
        }
        environment = ENVIRONMENT | {f"PRETIX_{key}": value for key, value in settings.items()}
        preparing = folder / "venv/bin/python", Path(__file__).with_name("pretix_project.py"), TOKEN
        subprocess.run(preparing, cwd=folder, env=environment, check=True)
        yield environment


def _send(port: int, method: str, path: str, body: dict | None) -> None:
    connection = HTTPConnection("127.0.0.1", port, timeout=120)
    headers = {"Authorization": f"Token {TOKEN}", "Content-Type": "application/json"}
    connection.request(method, path, None if body is None else json.dumps(body), headers)
    response = connection.getresponse()
    text = response.read()
    connection.close()
    assert response.status < 300, f"{method} {path}: {response.status} {text[:300]!r}"


def _wait_for_server(port: int) -> None:
    deadline = time.monotonic() + 120
    while True:
        try:
            return _send(port, "GET", f"{ORGANIZER}/events/", None)
        except ConnectionError:
            assert time.monotonic() < deadline, "the server did not start"
            time.sleep(0.2)


def _follow_output(dev: subprocess.Popen, races: list[float], ends: list[float]) -> None:
    for line in dev.stderr:
        print(line, end="", file=sys.stderr)
        if re.search(r"\breplay\.\w+", line):
            races.append(time.perf_counter())
        if "none is left" in line:
            ends.append(time.perf_counter())


def race_pretix(folder: Path, seconds_max: float) -> Outcome:
    port = _find_port()
    server = "venv/bin/gunicorn", "--no-control-socket", "--timeout=120", "pretix.wsgi"
    addresses = f"--http=127.0.0.1:{_find_port()}", f"--grpc=127.0.0.1:{_find_port()}"
    words = PYTHON, "-m", "spanproof", "dev", "--races", *addresses, "--json", "-o", "report.json"
    words += "--", *server, f"--bind=127.0.0.1:{port}"
    races: list[float] = []
    ends: list[float] = []
    with _start_stores(folder) as environment:
        pipes = {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE, "text": True}
        with subprocess.Popen(words, cwd=folder, env=environment, **pipes) as dev:
            threading.Thread(target=_follow_output, args=(dev, races, ends), daemon=True).start()
            try:
                _wait_for_server(port)
                start = time.perf_counter()
                for request in WRITES:
                    _send(port, *request)
                dev.send_signal(signal.SIGTERM)  # which ends the server
                with suppress(subprocess.TimeoutExpired):
                    dev.wait(seconds_max - (time.perf_counter() - start))
                seconds, is_stopped = time.perf_counter() - start, dev.poll() is None
            finally:
                dev.send_signal(signal.SIGTERM)  # a second one skips the replays
    checks = json.loads((folder / "report.json").read_text())["checks"]
    [replay] = (check for check in checks if check["check"] == "replay")
    until_raced = ends[-1] - start if ends and not is_stopped else seconds
    until_race = races[0] - start if races else math.inf
    return Outcome(seconds, until_raced, until_race, is_stopped, replay)


def large_races(_n_spans: int, repeats: int) -> None:
    if missing_program("redis-server", "install Redis"):
        return
    if not _find_postgres() and missing_program("initdb", "install PostgreSQL"):
        return
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for words in (
            (PYTHON, "-m", "venv", "venv"),
            ("venv/bin/pip", "install", "--quiet", "--disable-pip-version-check", *PACKAGES),
        ):
            subprocess.run(words, cwd=folder, env=ENVIRONMENT, check=True)
        runs = [race_pretix(folder, SECONDS_MAX) for _ in range(repeats)]
    for run in runs:
        assert not run.is_stopped, "the replays did not end"
        assert run.replay["verdict"] == "holds", run.replay["reason"]
    median = sorted(runs, key=lambda run: run.in_all)[len(runs) // 2]
    n_pairs = median.replay["covered"]["raced_pairs"]
    for until, seconds, goal in (
        ("all are raced", median.until_raced, 300),
        ("the report", median.in_all, 300),
        ("the first proven race", median.until_race, 60),
    ):
        row(
            f"{len(WRITES)} writing requests of pretix, from the first until {until}",
            f"{seconds:.3g} s; goal {goal} s; {n_pairs} pairs",
            f"{seconds / goal:.2f} × the goal",
            "≤ 1",
        )


PARTS = {"large_races": large_races}
