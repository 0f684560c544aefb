"""What `dev --races` does with a proof that comes before the end of its job."""

import socket

import pytest
from tests.support.race_forks import CLEAN, PROOF
from tests.support.race_plans import make_proof, make_result

from spanproof.findings.races import HARMLESS, LASTING_DAMAGE
from spanproof.findings.replays import Record
from spanproof.probe.races.indexes import Trial
from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.serving.messages import COMPLETE, PROVEN, RANKED, News
from spanproof.serve.dev.races import coordinating, following
from spanproof.serve.dev.races.explaining import SKIPPED

PAY = "POST /pay"
PROOFS = {  # a name stands for each race
    "first": PROOF,
    "harmless": make_proof((PAY, PAY), HARMLESS),
    "same read": make_proof((PAY, PAY), LASTING_DAMAGE, "another write"),
    "other read": make_proof((PAY, PAY), LASTING_DAMAGE, "another write", read_line=2),
}


@pytest.fixture
def dev(start, monkeypatch):
    monkeypatch.setattr(following, "write_proof", lambda name, *_: PROOFS[name])
    return start()


def list_proofs(dev):
    return [record.proof for record in dev.list_records() if record.proof]


def test_a_complete_proof_is_stored_at_once_and_only_once(dev):
    fork = dev.send(PAY)
    dev.tell(fork, News(make_result("first"), PROVEN))
    assert list_proofs(dev) == []  # its rank and its advice may still change
    dev.tell(fork, News(make_result("first"), COMPLETE))
    assert list_proofs(dev) == [PROOF]
    dev.answer(fork, "first")
    assert dev.list_records() == [Record(PAY, 1, PROOF)]


@pytest.mark.parametrize("state", [PROVEN, RANKED, COMPLETE])
@pytest.mark.parametrize("is_read", [True, False])
def test_a_stop_loses_no_proof(dev, state, is_read):
    fork = dev.send(PAY)
    fork.send(News(make_result("first", n_schedules=3), state))
    if is_read:
        dev.settle()
    dev.coordinator.skip()
    dev.end()
    assert list_proofs(dev) == [PROOF]
    assert dev.list_skips() == [(PAY, SKIPPED)]
    assert dev.list_records()[-1].tried == (1, 1, 3)


@pytest.mark.parametrize("is_killed", [True, False])
def test_a_failure_of_the_fork_loses_no_proof(dev, is_killed):
    fork = dev.send(PAY)
    dev.tell(fork, News(make_result("first"), PROVEN))
    if is_killed:
        fork.socket.shutdown(socket.SHUT_WR)
        dev.settle()
    else:
        dev.answer(fork, error=NotReplayedError("the disk is full"))
    assert list_proofs(dev) == [PROOF]


def test_a_harmless_race_waits_for_the_end_of_its_job(dev):
    fork = dev.send(PAY)
    dev.tell(fork, News(make_result("harmless"), COMPLETE))
    assert list_proofs(dev) == []
    dev.answer(fork, "harmless")
    assert list_proofs(dev) == [PROOFS["harmless"]]


@pytest.mark.parametrize(("worse", "n_replaced"), [("same read", 1), ("other read", 0)])
def test_a_worse_proof_of_the_same_read_replaces_an_early_one(dev, worse, n_replaced):
    fork = dev.send(PAY)
    dev.tell(fork, News(make_result("first"), COMPLETE))
    dev.tell(fork, News(make_result("first", worse), COMPLETE))
    dev.answer(fork, "first", worse)
    assert list_proofs(dev) == [PROOF, PROOFS[worse]]
    decided = [record.decided[:3] for record in dev.list_records() if record.decided]
    assert decided == [(PROOF.code, PROOF.key, "replaced")] * n_replaced


@pytest.mark.parametrize("trial", [Trial("tag", "A", (), ()), None])
def test_a_fork_is_told_which_cures_to_try(dev, monkeypatch, trial):
    monkeypatch.setattr(coordinating, "plan_trial_for_proof", lambda *_race: trial)
    fork = dev.send(PAY)
    fork.hear()
    dev.tell(fork, News(make_result("first"), RANKED))
    assert fork.hear() == [trial or CLEAN]
