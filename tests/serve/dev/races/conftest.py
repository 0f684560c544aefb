import pytest
from tests.support.race_forks import PROOF, Dev

from spanproof.serve.dev.races import following


@pytest.fixture
def start(tmp_path, monkeypatch):
    monkeypatch.setattr(following, "write_proof", lambda *_: PROOF)
    started = []

    def start(n_cores=1):
        started.append(Dev(tmp_path / "races", monkeypatch, n_cores))
        return started[-1]

    yield start
    for dev in started:
        dev.close()
