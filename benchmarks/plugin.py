"""What the pytest plugin costs: unused, checking every test, and watching for hangs.

python benchmarks/run.py pytest
"""

from __future__ import annotations

import resource
import subprocess
import tempfile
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


def _measure(folder: str, *options: str) -> float:
    """Processor seconds of one run, without other plugins."""
    environment = ENVIRONMENT | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [PYTHON, "-m", "pytest", "-q", *options]
    subprocess.run(command, cwd=folder, env=environment, capture_output=True, check=True)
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


PARTS = {"pytest": plugin}
