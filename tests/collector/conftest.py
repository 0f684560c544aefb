"""The real Collector, and the runs of the drawn scenarios, which several tests judge."""

import os
from pathlib import Path

import pytest


@pytest.fixture(scope="session")
def otelcol():
    if not (program := os.environ.get("SPANPROOF_OTELCOL")):
        pytest.skip("needs a Collector in SPANPROOF_OTELCOL; .ci/run --all collector builds one")
    return Path(program).resolve()


@pytest.fixture(scope="session")
def drawn_runs(otelcol, tmp_path_factory):
    from tests.collector import playing, scenarios

    drawn = [*scenarios.draw_all(), *scenarios.RARE]
    return playing.play_all(drawn, otelcol, tmp_path_factory.mktemp("drawn"))
