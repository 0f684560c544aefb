"""What the pytest plugin costs: unused, checking tests alone or in batches, and watching for hangs.

python benchmarks/run.py pytest
"""

from __future__ import annotations

import resource
import subprocess
import tempfile
from functools import partial
from pathlib import Path

from measuring import ENVIRONMENT, PYTHON, Ratio, row

N_TESTS = 300
TESTS = f"""
import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.trace import SpanKind

tracer = TracerProvider().get_tracer("shop")

@pytest.mark.parametrize("n", range({N_TESTS}))
def test_request(n):
    with tracer.start_as_current_span("GET /", kind=SpanKind.SERVER):
        for table in "abcdefghijklmnopqrstuvwx":
            fields = {{"db.system.name": "sqlite", "db.query.text": "SELECT x FROM " + table}}
            tracer.start_span("SELECT", kind=SpanKind.CLIENT, attributes=fields).end()
"""
DJANGO_APP = """
import django
from django.conf import settings
from django.db import connection, models
from django.http import JsonResponse
from django.urls import path

database = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
settings.configure(DATABASES={"default": database}, ROOT_URLCONF="library", ALLOWED_HOSTS=["*"])
django.setup()

class Author(models.Model):
    name = models.TextField()
    class Meta:
        app_label = "library"

class Book(models.Model):
    author = models.ForeignKey(Author, models.CASCADE)
    class Meta:
        app_label = "library"

def eager(request):
    books = Book.objects.select_related("author")
    return JsonResponse({"n": Book.objects.count(), "by": [book.author.name for book in books]})

def lazy(request):
    books = Book.objects.all()
    return JsonResponse({"n": Book.objects.count(), "by": [book.author.name for book in books]})

urlpatterns = [path("eager", eager), path("lazy", lazy)]
with connection.schema_editor() as editor:
    editor.create_model(Author)
    editor.create_model(Book)
"""
DJANGO_TESTS = """
import pytest
from django.db import transaction
from django.test import Client
from library import Author, Book

@pytest.fixture
def books():
    with transaction.atomic():
        for name in "abcdef":
            Book.objects.create(author=Author.objects.create(name=name))
        yield
        transaction.set_rollback(True)

@pytest.mark.parametrize("n", range({n_tests}))
def test_books(books, n):
    assert Client().get("/eager" if n % {every} else "/lazy").json()["n"] == 6
"""


def _measure(folder: str, *options: str, n_failed: int = 0) -> float:
    """Processor seconds of one run, without other plugins."""
    environment = ENVIRONMENT | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [PYTHON, "-m", "pytest", "-q", *options]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, check=False)
    assert f"{N_TESTS - n_failed} passed".encode() in done.stdout, done.stdout.decode()
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def plugin(_n_spans: int, repeats: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "test_shop.py").write_text(TESTS)

        def compare(options: str, baseline: str, n: int) -> Ratio:
            return Ratio(
                lambda: _measure(folder, *options.split()),
                lambda: _measure(folder, *baseline.split()),
                n,
            )

        r = compare("-p spanproof", "-p no:spanproof", max(repeats, 15))
        row(
            f"pytest on {N_TESTS} tests, with the plugin unused",
            f"{r.piece:.2f} s; baseline {r.baseline:.2f} s",
            f"{r.of(lambda a, b: a / b)} × `-p no:spanproof`",
            "≤ 1.05",
        )
        for option in ("--spanproof", "--spanproof-hang=60"):
            r = compare(f"-p spanproof {option}", "-p spanproof", repeats)
            more_ms = (r.piece - r.baseline) / N_TESTS * 1000
            row(
                f"pytest {option} on {N_TESTS} tests of 25 spans",
                f"{r.piece:.2f} s; baseline {r.baseline:.2f} s; {more_ms:.1f} ms",
                f"{r.of(lambda a, b: a / b)} × without the option",
                "≤ 10 ms more a test",
            )
        _compare_batches(folder, repeats)


def _compare_batches(folder: str, repeats: int) -> None:
    Path(folder, "library.py").write_text(DJANGO_APP)
    for name, every in (("few", 50), ("half", 2)):
        Path(folder, f"test_{name}.py").write_text(
            DJANGO_TESTS.format(n_tests=N_TESTS, every=every)
        )
    for work, file, option, n_failed in (
        ("tests of 25 spans", "test_shop.py", "--spanproof", 0),
        ("Django tests, 6 with an N+1", "test_few.py", "--spanproof-instrument", 6),
        ("Django tests, half with a known N+1", "test_half.py", "--spanproof-instrument", 0),
    ):
        sides = []
        for more in (["--spanproof-batch"], []):
            run = partial(_measure, folder, file, "-p", "spanproof", option, *more)
            if file == "test_half.py":
                run(f"--spanproof-write-baseline={len(sides)}.json")
                run = partial(run, f"--spanproof-baseline={len(sides)}.json")
            sides.append(partial(_measure_added_ms, partial(run, n_failed=n_failed), folder, file))
        r = Ratio(sides[0], sides[1], repeats)
        row(
            f"pytest --spanproof-batch on {N_TESTS} {work}",
            f"{r.piece:.1f} ms; baseline {r.baseline:.1f} ms",
            f"{r.of(lambda a, b: a / b)} × what checking each test alone adds",
            "≤ 0.33",
        )


def _measure_added_ms(run: partial[float], folder: str, file: str) -> float:
    return (run() - _measure(folder, file)) / N_TESTS * 1000


PARTS = {"pytest": plugin}
