"""What `dev --races` costs on django-helpdesk from PyPI, against plain `dev`.

    python benchmarks/run.py dev_races

A user logs in, sends 20 different writing requests, and opens a page after each. About half a
second passes between two requests, so the replays run meanwhile, and compete for the same cores.
The pauses vary from run to run, or Django's reloader would wake in the same requests each time.
A request's time is its median over the runs.
"""

from __future__ import annotations

import json
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from base64 import b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from http.cookies import SimpleCookie
from pathlib import Path
from random import Random
from urllib.parse import urlencode

from measuring import ENVIRONMENT, PYTHON, row, sample_processes

PACKAGES = "django-helpdesk==2.6.1", "django==5.2.*"
PAUSE_S, N_MANY = 0.5, 1000
PAGE = "GET", "/tickets/2/cc/", None
QUERY = b64encode(b'{"filtering": {"status__in": [1, 2]}, "sorting": "priority"}').decode()
TICKET = {"queue": 1, "title": "Printer jams", "priority": 3}
TASK = {
    "tasks-TOTAL_FORMS": 1,
    "tasks-INITIAL_FORMS": 0,
    "tasks-0-description": "Tell Carol",
    "tasks-0-position": 3,
}
EDIT = {
    "title": "Order black toner",
    "description": "Two boxes.",
    "submitter_email": "carol@example.org",
}

WRITES = [
    ("POST", "/login/", {"username": "alice", "password": "password", "next": "/"}),
    (
        "POST",
        "/tickets/submit/",
        {
            "queue": 1,
            "title": "VPN drops",
            "body": "Every hour.",
            "priority": 2,
            "submitter_email": "dave@example.org",
        },
    ),
    ("POST", "/tickets/1/update/", {**TICKET, "comment": "Looking into it", "public": 1}),
    (
        "POST",
        "/tickets/1/followup_edit/2/",
        {"ticket": 1, "title": "Comment", "comment": "The roller is worn", "public": "on"},
    ),
    ("GET", "/tickets/1/?take", None),
    ("POST", "/tickets/1/update/", {**TICKET, "owner": 2}),
    ("POST", "/tickets/1/cc/add/", {"email": "erin@example.org", "can_view": "on"}),
    ("POST", "/tickets/1/hold/", {}),
    ("POST", "/tickets/1/unhold/", {}),
    ("POST", "/tickets/1/", {"name": "Printer repair", "checklist_template": 1}),
    ("POST", "/tickets/1/checklists/1/", {"name": "Roller repair", **TASK}),
    ("POST", "/tickets/1/dependency/add/", {"depends_on": 2}),
    ("POST", "/tickets/2/edit/", {**EDIT, "queue": 1, "priority": 1, "secret_key": "toner-key"}),
    ("POST", "/tickets/update/", {"ticket_id": [2, 4], "action": "close"}),
    ("POST", "/tickets/1/dependency/delete/1/", {}),
    (
        "POST",
        "/tickets/1/update/",
        {
            **TICKET,
            "owner": 2,
            "new_status": 3,
            "comment": "Replaced it",
            "public": 1,
            "checklist-1": [1, 2, 3],
        },
    ),
    ("POST", "/tickets/1/cc/delete/1/", {}),
    ("POST", "/save_query/", {"title": "Urgent first", "query_encoded": QUERY, "shared": "on"}),
    (
        "POST",
        "/settings/",
        {"tickets_per_page": 50, "ticket_respond_layout": "tabs", "email_on_ticket_assign": "on"},
    ),
    ("POST", "/kb/1/vote/up/", {}),
    ("POST", "/tickets/3/delete/", {"next": "dashboard"}),
]


class User:
    def __init__(self, port: int) -> None:
        self._port, self._cookies = port, SimpleCookie()
        deadline = time.monotonic() + 60
        while True:
            try:
                self.send("GET", "/login/", None)
                break
            except ConnectionError:
                assert time.monotonic() < deadline, "the server did not start"
                time.sleep(0.2)

    def send(self, method: str, path: str, form: dict | None) -> float:
        """Return its seconds. A form that is accepted answers 302."""
        cookies, body = {name: one.value for name, one in self._cookies.items()}, None
        headers = {"Cookie": "; ".join(map("=".join, cookies.items()))}
        if form is not None:
            headers["Content-Type"] = "application/x-www-form-urlencoded"
            body = urlencode({**form, "csrfmiddlewaretoken": cookies["csrftoken"]}, doseq=True)
        connection, start = HTTPConnection("127.0.0.1", self._port, timeout=60), time.perf_counter()
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        response.read()
        seconds = time.perf_counter() - start
        connection.close()
        for header in response.headers.get_all("Set-Cookie", []):
            self._cookies.load(header)
        assert response.status == 302 or (form is None and response.status == 200), path
        return seconds


@contextmanager
def _run_dev(folder: Path, *options: str) -> Iterator[tuple[User, int]]:
    """Leaving the block ends the server, and waits for `dev`."""
    shutil.copy(folder / "seed", folder / "helpdesk.sqlite3")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    server = "venv/bin/python", "helpdesk_project.py", "runserver", f"127.0.0.1:{port}"
    words = PYTHON, "-m", "spanproof", "dev", *options, "--json", "-o", "report.json", "--", *server
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    environment = ENVIRONMENT | {"TMPDIR": str(folder / "tmp")}
    with subprocess.Popen(words, cwd=folder, env=environment, **quiet) as dev:
        try:
            yield User(port), dev.pid
        finally:
            dev.send_signal(signal.SIGTERM)


def _click_through(
    folder: Path, seed: int, *options: str
) -> tuple[float, list[float], list[float]]:
    """Return the seconds until the report, those of each write, and those of each page."""
    with _run_dev(folder, *options) as (user, _pid):
        start, times, random = time.perf_counter(), [], Random(seed)
        for request in (one for write in WRITES for one in (write, PAGE)):
            time.sleep(PAUSE_S * random.uniform(0.2, 1.8))
            times.append(user.send(*request))
    return time.perf_counter() - start, times[::2], times[1::2]


def _measure_growth(folder: Path) -> list[tuple[int, int]]:
    """Return the peaks of memory and disk in each half of many requests, as fast as they go."""
    samples = []
    with _run_dev(folder, "--races") as (user, pid):
        for n in range(N_MANY):
            form = {**TICKET, "comment": f"Comment {n}"}
            repeated = ("POST", "/tickets/2/hold/", {}), PAGE, ("POST", "/tickets/2/unhold/", {})
            choices = *repeated, ("POST", "/tickets/1/update/", form)
            user.send(*(WRITES[n] if n < len(WRITES) else choices[n % len(choices)]))
            if n % 20 == 0:
                memory = sum(n_bytes for _, (_, n_bytes) in sample_processes(pid))
                blocks = subprocess.run(
                    ["du", "-sk", "tmp"], cwd=folder, capture_output=True, check=False
                )
                samples.append((memory, 1024 * int(blocks.stdout.split()[0])))
    halves = samples[: len(samples) // 2], samples[len(samples) // 2 :]
    return [tuple(map(max, zip(*half, strict=True))) for half in halves]


def dev_races(_n_spans: int, repeats: int) -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "tmp").mkdir()
        shutil.copy(Path(__file__).with_name("helpdesk_project.py"), folder)
        for words in (
            (PYTHON, "-m", "venv", "venv"),
            ("venv/bin/pip", "install", "--quiet", "--disable-pip-version-check", *PACKAGES),
            ("venv/bin/python", "helpdesk_project.py", "prepare"),
        ):
            subprocess.run(words, cwd=folder, env=ENVIRONMENT, check=True)
        (folder / "helpdesk.sqlite3").rename(folder / "seed")
        runs = [
            (_click_through(folder, seed), _click_through(folder, seed, "--races"))
            for seed in range(repeats)
        ]
        checks = json.loads((folder / "report.json").read_text())["checks"]
        [replay] = (check for check in checks if check["check"] == "replay")
        assert replay["verdict"] == "holds", replay["reason"]
        plain, raced = zip(*runs, strict=True)
        base, own = (statistics.median(run[0] for run in each) for each in (plain, raced))
        row(
            "20 writing requests of django-helpdesk, from the first until the report",
            f"{own:.0f} s; {replay['covered']['raced_pairs']} pairs; baseline {base:.0f} s",
            f"{own / base:.2f} × plain dev",
            "≤ 120 s",
        )
        for column, work, goal in ((1, "writes", "≤ 150 ms more"), (2, "only reads", "far less")):
            base, own = (
                [*map(statistics.median, zip(*(run[column] for run in each), strict=True))]
                for each in (plain, raced)
            )
            added = [1000 * (a - b) for a, b in zip(own, base, strict=True)]
            if work == "writes":
                for (method, path, _form), ms in zip(WRITES, added, strict=True):
                    print(f"{ms:4.0f} ms more: {method} {path}", file=sys.stderr)
            row(
                f"a request of the user's that {work}, while the replays run",
                f"{statistics.median(added):.0f} ms more; at most {max(added):.0f} ms more; "
                f"baseline {1000 * statistics.median(base):.0f} ms",
                f"{sum(own) / sum(base):.2f} × plain dev",
                goal,
            )
        first, second = _measure_growth(folder)
        for nth, what in enumerate(("memory of all processes", "disk, with the stored spans")):
            row(
                f"peak {what}, in the second half of {N_MANY:,} requests",
                f"{second[nth] / 1e6:,.0f} MB; baseline {first[nth] / 1e6:,.0f} MB",
                f"{second[nth] / first[nth]:.2f} × the first half",
                "bounded",
            )


PARTS = {"dev_races": dev_races}
