"""What the coordinator of `dev --races` tells its forks, stores and warns of."""

import pickle
import socket
from pathlib import Path

import pytest
from tests.support.race_forks import CLEAN, END, NOW_NS, PROOF, Fork
from tests.support.race_plans import make_result, make_visit, update

from spanproof.findings.replays import Record, describe_skip
from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.serving.messages import DevChannel, Result
from spanproof.serve.dev.races import coordinating
from spanproof.serve.dev.races.coordinating import Coordinator, Progress
from spanproof.serve.dev.races.explaining import KILLED, OBSTACLES, SKIPPED
from spanproof.serve.dev.races.planning import Obstacle

PAY, RENAME, CLOSE = "POST /pay", "POST /rename", "POST /close"
FEE, NAME = update(fee="35"), update(name="new")
RACE = "any race"
FAILS = OBSTACLES[Obstacle.SERVER_ERROR]


@pytest.fixture
def dev(start):
    return start()


# Jobs


def test_a_fork_races_its_request_against_itself_and_then_waits_without_copies(dev):
    fork = dev.send(PAY)
    (job,) = fork.hear()
    assert job.first == job.second == fork.visit.request
    assert job.save_as.startswith(dev.coordinator.address.removesuffix("socket"))
    assert dev.coordinator.read_progress() == Progress(n_left=1)
    dev.answer(fork, changes=[FEE], n_schedules=5)
    assert fork.hear() == [CLEAN]
    assert dev.shown == [Progress(n_requests=1, n_pairs=1, n_schedules=5)]


def test_the_fork_of_a_request_that_only_reads_ends_at_once(dev):
    writer, unfinished = dev.send(PAY), dev.connect()
    assert dev.send("POST /search", writes=()).hear() == [END]
    assert (writer.hear_briefly(), unfinished.hear()) == (["/pay/1 /pay/1"], [])
    dev.answer(writer, changes=[FEE])
    assert (unfinished.hear(), dev.warnings) == ([], [])


def test_a_fork_keeps_its_copies_only_for_jobs_in_a_row_on_the_same_data(dev):
    pay = dev.send(PAY)
    dev.send(PAY, 2, writes=(), status=409)
    dev.answer(pay, changes=[FEE], n_places=3)
    assert pay.hear_briefly() == ["/pay/1 /pay/1", CLEAN, "/pay/1 /pay/1"]  # for the last place
    dev.answer(pay)
    rename = dev.send(RENAME)
    assert (pay.hear_briefly(), rename.hear()) == (["/pay/1 /pay/2"], [])
    dev.answer(pay)
    assert (pay.hear(), rename.hear_briefly()) == ([CLEAN], ["/rename/1 /rename/1"])


def test_a_pair_gets_the_time_of_its_later_request(dev):
    pay = dev.send(PAY, time_ns=5)
    dev.send(PAY, 2, writes=(), status=409, time_ns=8)
    dev.answer(pay)
    assert [job.time_ns for job in pay.hear()] == [5, 8]


def test_a_refused_request_waits_for_an_earlier_one_whose_fork_is_still_reading(dev):
    slow, visit = dev.connect(), make_visit(PAY)
    dev.send(PAY, 2, writes=(), status=409, previous=visit.span_id)
    dev.tell(slow, visit)
    dev.answer(slow)
    assert slow.hear_briefly() == ["/pay/1 /pay/1", "/pay/1 /pay/2"]


def test_nothing_waits_for_a_request_that_is_still_running_or_for_a_dead_fork(dev):
    stream, pay = dev.connect(), dev.send(PAY)
    dev.answer(pay)
    assert len(dev.send(RENAME, previous=pay.visit.span_id).hear()) == 1
    dev.answer(dev.forks[-1])
    close = dev.send(CLOSE, previous="lost")
    assert close.hear() == []
    stream.close()
    dev.settle()
    assert len(close.hear()) == 1


def test_the_rest_will_take_as_long_as_the_jobs_so_far(start):
    dev = start(1)
    forks = [dev.send(f"POST /{number}") for number in range(6)]
    assert dev.coordinator.read_progress().seconds_left == 0
    dev.seconds = 10
    dev.answer(forks[0])
    assert dev.shown[-1][3:] == (5, 30)  # three rounds


@pytest.mark.parametrize(
    ("n_cores", "n_busy", "n_quiet"), [(1, 1, 2), (2, 1, 3), (4, 3, 4), (8, 4, 4)]
)
def test_all_cores_have_work_but_one_stays_free_for_the_user(start, n_cores, n_busy, n_quiet):
    dev = start(n_cores)
    forks = [dev.send(f"POST /{number}") for number in range(6)]
    n_jobs = 0
    for dev.seconds, expected in (1.9, n_busy), (2.0, n_quiet):
        dev.settle()
        n_jobs += sum(len(fork.hear()) for fork in forks)
        assert n_jobs == expected


def test_a_fork_gets_one_job_at_a_time_however_many_cores_are_free(start):
    dev = start(4)
    fork = dev.send(PAY)
    dev.send(PAY, 2, writes=(), status=409)
    assert fork.hear_briefly() == ["/pay/1 /pay/1"]
    dev.answer(fork)
    assert fork.hear_briefly() == ["/pay/1 /pay/2"]


def test_a_result_belongs_to_the_job_of_its_fork(start):
    dev = start(4)
    _pay, rename = dev.send(PAY), dev.send(RENAME)
    dev.answer(rename, error=NotReplayedError("it is slow"))
    dev.answer(rename, error=NotReplayedError("it has no job"))
    assert dev.list_skips() == [(RENAME, "it is slow")]


def test_only_what_was_raced_is_counted(dev):
    pay = dev.send(PAY)
    dev.answer(pay, changes=[FEE], n_schedules=2)
    dev.answer(dev.send(PAY, 2), changes=[update(2, fee="35")])  # it is only sent alone
    rename = dev.send(RENAME)
    dev.answer(rename, changes=[NAME], n_schedules=3)
    dev.answer(pay, does_apply=False)
    dev.answer(rename, n_schedules=4)
    dev.answer(dev.send(CLOSE), error=NotReplayedError("it is slow"))
    assert dev.shown[-1] == Progress(n_requests=2, n_pairs=3, n_schedules=9)


# Records


def test_a_proof_is_stored_with_the_service_and_the_time_of_its_request(start):
    dev = start(4)
    fork = dev.send(PAY, service="shop")
    dev.send(RENAME, service="other")
    dev.answer(fork, RACE)
    assert dev.list_records() == [Record(PAY, 1, PROOF)]
    (span,) = dev.spans
    assert (span["name"], span["service"]) == ("spanproof.replay", "shop")
    assert span["startTimeUnixNano"] == span["endTimeUnixNano"] == str(fork.visit.start_ns)


def test_a_race_that_was_proven_before_an_error_is_stored_too(dev):
    dev.answer(dev.send(PAY), RACE, error=NotReplayedError("it is slow"))
    assert dev.list_records() == [
        Record(PAY, 1, PROOF),
        Record(PAY, skipped="it is slow", extent="part"),
    ]
    assert dev.shown[-1].n_requests == 1


def test_a_route_that_was_raced_is_not_called_unraced_for_another_request(dev):
    dev.answer(dev.send(PAY))
    dev.send(PAY, status=500)
    assert [record.extent for record in dev.list_records()] == ["part"]


@pytest.mark.parametrize(
    ("error", "verdict"), [(None, "fixed"), (NotReplayedError("it is slow"), "unconfirmed")]
)
def test_after_an_edit_the_proven_pair_runs_first_in_the_new_fork(dev, error, verdict):
    old = dev.send(PAY)
    Path(old.hear()[0].save_as).touch()
    dev.answer(old, RACE, changes=[FEE])
    new = dev.send(PAY, 2, writer="2")
    assert (old.hear(), new.hear_briefly()) == ([CLEAN, END], ["/pay/1 /pay/1"])
    dev.answer(new, changes=[FEE], error=error)
    assert dev.list_records()[-1].decided[2] == verdict
    assert (dev.list_skips(), new.hear_briefly()) == ([], ["/pay/2 /pay/2"])


# What was not raced


def test_each_reason_is_stored_and_shown_once_for_each_route(dev):
    for route in (PAY, PAY, RENAME):
        dev.send(route, status=500)
    reason = FAILS
    assert dev.list_skips() == [(PAY, reason), (RENAME, reason)]
    assert dev.warnings == [f"{route} was not raced: {reason}" for route in (PAY, RENAME)]


def test_at_most_200_reasons_are_stored(dev):
    for number in range(201):
        dev.send(f"POST /{number}", status=500).close()
    assert len(dev.warnings) == len(dev.spans) == 200


def test_a_pair_that_cannot_be_raced_is_named_by_both_routes(dev):
    pay = dev.send(PAY)
    dev.answer(pay, changes=[FEE])
    dev.answer(dev.send(RENAME), changes=[NAME])
    dev.answer(pay, error=NotReplayedError("uses MySQL", workers=("B",)))
    assert dev.warnings == [describe_skip([f"{PAY} with {RENAME}"], "pair", "it uses MySQL")]


@pytest.mark.parametrize(("free_bytes", "n_skips"), [(500, 0), (499, 1), (None, 1)])
def test_no_fork_is_added_once_half_of_the_free_memory_is_gone(dev, free_bytes, n_skips):
    dev.send(PAY)
    dev.free_bytes = free_bytes
    assert dev.send(RENAME).hear() == [END] * n_skips
    reason = OBSTACLES[Obstacle.TOO_MANY_FORKS]
    assert dev.list_skips() == [(RENAME, reason)] * n_skips


def test_a_system_that_does_not_tell_its_memory_has_room(dev, tmp_path):
    dev.close()
    dev.free_bytes = None
    helpers = dev._store, int, dev.warnings.append, id, dev.obstacles
    dev.coordinator = Coordinator(tmp_path / "again", *helpers)
    dev.send(PAY), dev.send(RENAME)
    assert dev.coordinator.read_progress().n_left == 2


@pytest.mark.parametrize("harm", [Fork.close, lambda fork: fork.send(print)])
def test_a_fork_that_is_killed_or_talks_nonsense_costs_only_its_own_jobs(dev, harm):
    pay, rename = dev.send(PAY), dev.send(RENAME)
    harm(pay)
    dev.settle()
    assert dev.warnings == [describe_skip([PAY], "", KILLED)]
    assert rename.hear_briefly() == ["/rename/1 /rename/1"]


def test_a_fork_that_dies_before_its_request_ends_is_not_missed(dev):
    dev.connect().close()
    dev.end()
    assert dev.warnings == []


def test_a_result_that_cannot_be_stored_costs_only_its_pair(dev):
    pay, rename = dev.send(PAY), dev.send(RENAME)
    dev.is_store_broken = True
    dev.answer(pay, RACE)
    (warning,) = dev.warnings
    assert "spanproof failed (please report this): KeyError" in warning
    assert len(rename.hear()) == 1


def test_a_message_can_make_only_our_own_values():
    ours, theirs = map(DevChannel, socket.socketpair())
    theirs.send(Result(n_places=3))
    assert ours.receive() == Result(n_places=3)
    for message in (print, DevChannel):
        theirs.send(message)
        with pytest.raises(pickle.UnpicklingError):
            ours.receive()
    ours.close()
    theirs.close()


# The end


def test_the_jobs_that_are_left_are_finished_and_the_forks_get_time_to_clean_up(dev):
    fork = dev.send(PAY)
    dev.end({3: lambda: fork.send(make_result(changes=[FEE], n_schedules=5)), 9: fork.close})
    assert dev.list_records() == [Record(tried=(1, 1, 5))]
    assert (dev.spans[0]["service"], dev.spans[0]["startTimeUnixNano"]) == ("app", str(NOW_NS))
    assert dev.seconds == pytest.approx(9, abs=0.3)


def test_a_request_that_reports_after_the_end_is_still_raced(dev):
    fork = dev.connect()
    dev.end({3: lambda: fork.send(make_visit(PAY)), 4: lambda: fork.send(Result()), 5: fork.close})
    assert dev.list_records() == [Record(tried=(1, 1, 0))]


def test_a_fork_that_connects_just_at_the_end_is_heard(dev):
    gone, late = dev.send(PAY, writes=()), dev.connect()
    gone.close()
    late.send(make_visit(PAY, status=500))
    dev.end({1: late.close})
    assert dev.list_skips() == [(PAY, FAILS)]


def test_it_goes_on_without_work_while_the_application_runs(dev):
    dev._events = {5: dev.coordinator.skip}
    dev.coordinator._run()
    assert dev.seconds == pytest.approx(5, abs=0.3)


def test_a_fork_that_does_not_end_is_left_after_20_seconds(dev):
    fork = dev.send(PAY)
    dev.answer(fork, changes=[FEE])
    dev.end({3: lambda: fork.send(Result())})  # a late result does not mean that it has ended
    assert fork.hear()[-1] == END
    assert dev.seconds == pytest.approx(20, abs=0.3)


def test_ctrl_c_skips_the_rest_which_is_stored_without_a_warning(dev):
    forks = dev.send(PAY), dev.send(RENAME)
    dev.end({1: dev.coordinator.skip, 2: forks[0].close, 3: forks[1].close})
    assert dev.list_skips() == [(PAY, SKIPPED), (RENAME, SKIPPED)]
    assert dev.warnings == []


def test_its_own_failure_is_reported_and_ends_the_forks(dev):
    fork = dev.send(PAY)
    dev.connect().send(make_visit(RENAME, writer="no version"))
    dev.end()
    assert "--races has failed" in dev.warnings[0]
    assert (dev.list_skips(), fork.hear()[-1]) == ([(PAY, "spanproof failed")], END)


def test_a_run_without_writes_says_so(dev):
    dev.end()
    nothing = Record(skipped=coordinating._NOTHING_RACED)
    assert dev.list_records() == [nothing, Record(tried=(0, 0, 0))]
    assert dev.spans[0]["service"] == "default"
