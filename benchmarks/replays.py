"""What `assert_no_race` costs on PostgreSQL, against sending its two requests once.

python benchmarks/run.py replays

The requests have no race and no transaction, and all their statements conflict, so every pause is
tried. The server has its default settings, and asks for a password.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from measuring import ENVIRONMENT, PYTHON, Ratio, missing_program, row

APPLICATION = """
import sys, time, django
from django.conf import settings

database = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "bench"}
settings.configure(DATABASES={"default": database}, ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])
django.setup()
from django.db import connection, models
from django.http import HttpResponse
from django.test import Client
from django.urls import path
from spanproof.testing import assert_no_race

def make_table(number):
    meta = type("Meta", (), {"app_label": "bench"})
    fields = {"n": models.IntegerField(default=0, db_index=True), "Meta": meta, "__module__": ""}
    model = type(f"Table{number}", (models.Model,), fields)
    with connection.schema_editor() as editor:
        editor.create_model(model)
    model.objects.bulk_create(model() for _ in range(100))
    return model

def add(request, amount):
    for model in tables[:5]:
        row = model.objects.get(pk=1)
        row.n = models.F("n") + amount
        row.save()
    return HttpResponse()

urlpatterns, client = [path("<int:amount>", add)], Client()
first, second = lambda: client.post("/1"), lambda: client.post("/2")
tables = [make_table(number) for number in range(int(sys.argv[1]))]
for line in sys.stdin:
    start = time.perf_counter()
    assert_no_race(first, second) if line == "race\\n" else (first(), second())
    print(time.perf_counter() - start, flush=True)
"""


def replays(_n_spans: int, repeats: int) -> None:
    if missing_program("initdb", "add the folder of PostgreSQL's programs"):
        return
    for n_tables in (5, 100):
        words = [PYTHON, "-c", APPLICATION, str(n_tables)]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with _serve() as login, subprocess.Popen(words, env=ENVIRONMENT | login, **pipes) as app:
            r = Ratio(partial(_ask, app, "race"), partial(_ask, app, "once"), repeats)
        row(
            f"two requests of 10 statements, with the copy of {n_tables} tables of 100 rows",
            f"{r.piece:.1f} s; baseline {r.baseline * 1000:.0f} ms",
            f"{r.of(lambda a, b: a / b)} × sending both once",
            "≤ 3 s without the copy",
        )


def _ask(application: subprocess.Popen, what: str) -> float:
    print(what, file=application.stdin, flush=True)
    return float(application.stdout.readline())


@contextmanager
def _serve() -> Iterator[dict[str, str]]:
    user = "postgres" if os.getuid() == 0 else None  # it refuses to run as root
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        if user:
            shutil.chown(folder, user)
        Path(folder, "password").write_text("bench")
        run = partial(subprocess.run, check=True, cwd=folder, user=user, stdout=subprocess.DEVNULL)
        run(["initdb", "data", "-U", "bench", "--auth=scram-sha-256", "--pwfile=password"])
        control = ["pg_ctl", "--pgdata=data", "--log=log"]
        run([*control, f"--options=-c listen_addresses= -k {folder}", "start"])
        try:
            yield {"PGHOST": folder, "PGPASSWORD": "bench"}
        finally:
            run([*control, "--mode=immediate", "stop"])


PARTS = {"replays": replays}
