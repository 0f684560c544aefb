"""The local engine beyond the contract: its budget, its files, its processes, and resuming."""

from __future__ import annotations

import os
import resource
import signal
import subprocess
import sys
from contextlib import suppress
from functools import partial

import pytest
from tests.support import engine_works as works
from tests.support.paths import ROOT

from spanproof.errors import LimitError, UsageError
from spanproof.recording.files import list_files
from spanproof.scale import machine
from spanproof.scale.engine import Stage
from spanproof.scale.local import Budget, LocalEngine, budget, index, plan_budget
from spanproof.scale.local.directory import claim_directory

MB = 10**6
ALONE, TWO = Budget(1000 * MB, 1, 100 * MB), Budget(1000 * MB, 2, 100 * MB)
PLAN = works.plan_messages(["a"], n_senders=3, n_receivers=3, n_messages=8)
KEY = "0" * 24


@pytest.fixture
def spill(tmp_path):
    (tmp_path / "spill").mkdir()
    return tmp_path / "spill"


# -- the budget


@pytest.mark.parametrize("n_cores", [1, 2, 64])
def test_the_shares_stay_within_the_bound(n_cores):
    counts = []
    for memory in (budget.LEAST_BYTES, 300 * MB, 600 * MB, 2000 * MB, 10**11):
        _memory, n, task_bytes, _most = plan_budget(memory, n_cores)
        interpreters = budget.DRIVER_BYTES + (n > 1) * n * budget.WORKER_BYTES
        assert interpreters + n * task_bytes < memory
        counts.append(n)
    assert counts == sorted(counts)
    assert (counts[0], counts[2] > 1, counts[-1]) == (1, n_cores > 1, n_cores)


@pytest.mark.integration
@pytest.mark.parametrize("n_cores", [1, 2, 3, 16])
@pytest.mark.parametrize("need", [50 * MB, 128 * MB, 241 * MB, 700 * MB, 5000 * MB])
def test_a_large_task_fits_in_every_bound_from_the_advised_one_on(need, n_cores):
    least = budget.find_bound(need, n_cores)
    assert least < 2.2 * need + budget.DRIVER_BYTES
    for memory in range(least, least + 3000 * MB, 7 * MB):
        planned = plan_budget(memory, n_cores)
        wide = planned.widen(need)
        assert wide.task_bytes >= need
        assert wide.n_workers * wide.task_bytes <= planned.n_workers * planned.task_bytes


@pytest.mark.extended
def test_fewer_workers_run_larger_tasks_and_receive_what_was_sent(spill):
    with LocalEngine(TWO, spill=str(spill)) as engine:
        list(engine.run(Stage("sending", 3, partial(works.send_planned, PLAN))))
        assert (engine.reserve(100 * MB), engine.n_workers) == (None, 2)
        assert engine.reserve(201 * MB) > 400 * MB
        assert (engine.reserve(150 * MB), engine.n_workers) == (None, 1)
        received = engine.run(Stage("receiving", 3, partial(works.receive_all, "a"), ("a",)))
        assert [got for _size, got in received] == [works.expect(PLAN, "a", k) for k in range(3)]


def test_the_files_of_a_run_are_no_input(spill):
    (spill / "spans.json").touch()
    with LocalEngine(ALONE, spill=str(spill)):
        assert list_files(spill) == [(str(spill / "spans.json"), True)]


def test_a_bound_that_is_too_small_is_refused_with_the_least():
    with pytest.raises(UsageError, match=f"--memory {budget.LEAST_BYTES // MB}MB"):
        plan_budget(budget.LEAST_BYTES - 1)


def test_the_default_bound_does_not_follow_small_changes(monkeypatch):
    def plan(free):
        monkeypatch.setattr(machine, "measure_free_memory", lambda: free)
        return plan_budget(None, 4).memory

    assert plan(2100 * MB) == plan(2300 * MB) == 1024 * MB
    assert (plan(10**12), plan(None), plan(0)) == (4000 * MB, 4000 * MB, budget.LEAST_BYTES)


def test_a_limit_on_addresses_bounds_each_task(monkeypatch):
    monkeypatch.setattr(machine, "measure_free_addresses", lambda: 600 * MB)
    assert plan_budget(10**10, 2).task_bytes <= 200 * MB
    assert plan_budget(10**10, 2).widen(201 * MB) is None


@pytest.mark.parametrize(
    "files",
    [
        {
            "proc/self/cgroup": "0::/pod/own\n",
            "sys/fs/cgroup/pod/own/memory.max": "max\n",
            "sys/fs/cgroup/pod/own/cpu.max": "max 100000\n",
            "sys/fs/cgroup/pod/memory.max": "1000\n",
            "sys/fs/cgroup/pod/memory.current": "700\n",
            "sys/fs/cgroup/pod/memory.stat": "anon 400\nactive_file 100\ninactive_file 200\n",
            "sys/fs/cgroup/pod/cpu.max": "50000 100000\n",
        },
        {
            "proc/self/cgroup": "4:memory:/outside\n2:cpu,cpuacct:/outside\n",
            "sys/fs/cgroup/memory/memory.limit_in_bytes": "1000\n",
            "sys/fs/cgroup/memory/memory.usage_in_bytes": "700\n",
            "sys/fs/cgroup/memory/memory.stat": "total_inactive_file 300\n",
            "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "100000\n",
            "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us": "100000\n",
        },
    ],
    ids=["v2", "v1"],
)
def test_the_limits_of_a_container_count(files, tmp_path):
    for name, text in {"proc/meminfo": "MemAvailable:  5 kB\n", **files}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert (machine.measure_free_memory(tmp_path), machine.count_cores(tmp_path)) == (600, 1)
    (tmp_path / "proc/self/cgroup").unlink()
    assert machine.measure_free_memory(tmp_path) == 5 * 1024


@pytest.mark.parametrize("kind", ["tmpfs", "ext4"])
def test_a_tmpfs_is_recognised(kind, tmp_path):
    device = tmp_path.stat().st_dev
    (tmp_path / "proc/self").mkdir(parents=True)
    (tmp_path / "proc/self/mountinfo").write_text(
        f"1 0 {os.major(device)}:{os.minor(device)} / /x rw shared:1 - {kind} none rw\n"
        "2 0 999:999 / /y rw - tmpfs none rw\n"
    )
    assert machine.is_in_memory(str(tmp_path), tmp_path) == (kind == "tmpfs")


# -- files


@pytest.mark.integration
def test_there_is_one_compressed_file_for_each_task_and_channel(spill):
    plan = [[("a", to, bytes(10_000)) for to in range(500)]] * 2
    progress = []
    with LocalEngine(ALONE, spill=str(spill), progress=progress.append) as engine:
        list(engine.run(Stage("sending", 2, partial(works.send_planned, plan))))
        (own,) = spill.iterdir()
        before = {path: path.stat().st_size for path in own.iterdir()}
        engine.discard("a")
        sizes = [size for path, size in before.items() if not path.exists()]
    assert len(sizes) == 3  # with the index
    assert sum(sizes) < 200_000
    assert progress == [f"sending: {n} of 2 parts" for n in range(3)]
    assert list(spill.iterdir()) == []


@pytest.mark.integration
def test_an_index_in_many_runs_keeps_the_order_of_messages(spill, monkeypatch):
    monkeypatch.setattr(index, "_RUN_BYTES", 300)
    plan = works.plan_messages(["a"], n_senders=9, n_receivers=6, n_messages=5)
    with LocalEngine(ALONE, spill=str(spill)) as engine:
        list(engine.run(Stage("sending", 9, partial(works.send_planned, plan))))
        received = engine.run(Stage("receiving", 7, partial(works.receive_all, "a"), ("a",)))
        assert [got for _size, got in received] == [works.expect(plan, "a", k) for k in range(7)]


@pytest.mark.extended
@pytest.mark.parametrize("error", [ValueError, KeyboardInterrupt])
def test_neither_files_nor_workers_are_left_after_an_error(error, spill):
    with suppress(error), LocalEngine(TWO, key="k", spill=str(spill)) as engine:
        pids = set(engine.run(Stage("s", 4, works.tell_process)))
        next(engine.run(Stage("s", 3, partial(works.send_planned, PLAN))))
        raise error
    assert list(spill.iterdir()) == []
    assert len(pids - {os.getpid()}) == 2
    for pid in pids:
        with pytest.raises(ChildProcessError):
            os.waitpid(pid, os.WNOHANG)


def test_a_full_disk_is_reported_even_if_the_work_hides_it(spill):
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    with LocalEngine(ALONE, spill=str(spill)) as engine:
        resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, limits[1]))
        try:
            with pytest.raises(LimitError, match=r"no room for temporary files(?s:.*)--spill"):
                list(engine.run(Stage("s", 1, partial(works.send_and_hide_errors, 200_000))))
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert list(spill.iterdir()) == []


def test_a_directory_that_is_not_private_or_is_in_use_is_passed_over(spill, tmp_path):
    (spill / f"spanproof-{KEY}-0").mkdir()
    (spill / f"spanproof-{KEY}-0").chmod(0o770)
    (tmp_path / "target").mkdir(0o700)
    (spill / f"spanproof-{KEY}-1").symlink_to(tmp_path / "target")
    (spill / f"spanproof-{KEY}-2").touch()
    first, second = claim_directory(str(spill), KEY), claim_directory(str(spill), KEY)
    first.release()
    third = claim_directory(str(spill), KEY)
    assert [each.path[-2:] for each in (first, second, third)] == ["-3", "-4", "-3"]
    second.remove()
    third.remove()
    assert len(list(spill.iterdir())) == 3
    assert list((tmp_path / "target").iterdir()) == []


def test_a_missing_directory_is_refused(spill):
    with pytest.raises(UsageError, match="cannot keep temporary files"):
        claim_directory(str(spill / "missing"), KEY)


def test_only_old_directories_of_ended_runs_are_removed(spill):
    old, young, running = (claim_directory(str(spill), digit * 24) for digit in "123")
    old.write("file", b"content")
    (other := spill / "spanproof-notes").mkdir(0o700)
    for path in (old.path, running.path, other):
        os.utime(path, (0, 0))
    old.release()
    young.release()
    with LocalEngine(ALONE, spill=str(spill)):
        pass
    assert set(map(str, spill.iterdir())) == {young.path, running.path, str(other)}
    running.release()


# -- workers


@pytest.mark.extended
@pytest.mark.parametrize(
    ("work", "error", "text"),
    [
        (works.die, LimitError, "a worker was killed"),
        (works.run_out_of_memory, LimitError, "ran out of memory"),
        (works.raise_what_cannot_be_pickled, RuntimeError, "ValueError"),
    ],
)
def test_the_failure_of_a_worker_is_explained(work, error, text, spill):
    with LocalEngine(TWO, spill=str(spill)) as engine, pytest.raises(error, match=text):
        list(engine.run(Stage("s", 1, work)))


@pytest.mark.integration
def test_workers_end_with_a_driver_that_is_killed_and_its_work_is_resumed(spill):
    code = (
        "import sys\nfrom tests.support import engine_works as works\n"
        "from spanproof.scale.engine import Stage\nfrom spanproof.scale.local import *\n"
        f"with LocalEngine({TWO}, key='k', spill=sys.argv[1]) as engine:\n"
        "    print(*engine.run(Stage('s', 2, works.tell_process)), flush=True)\n"
        "    list(engine.run(Stage('s', 2, works.announce_and_hang)))"
    )
    command = [sys.executable, "-c", code, str(spill)]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, cwd=ROOT, text=True, **pipes) as driver:
        assert [driver.stderr.readline() for _ in range(2)] == ["working\n"] * 2
        driver.send_signal(signal.SIGKILL)
        pids, _rest = driver.communicate(timeout=60)  # the pipes close with the last worker
    with LocalEngine(ALONE, key="k", spill=str(spill)) as engine:
        assert list(engine.run(Stage("s", 2, works.tell_process))) == list(map(int, pids.split()))
    assert list(spill.iterdir()) == []


# -- resuming


def run_three_stages(spill, *, stop_after=None, key="k", last="c"):
    """(the result, the tasks that were run, the notes). `stop_after` tasks, it is terminated."""
    log, notes, results = spill.parent / "log", [], []
    log.write_text("")
    stages = [
        ("a", partial(works.send_planned, PLAN), ()),
        ("b", partial(works.relay, "a", "b"), ("a",)),
        (last, partial(works.receive_all, "b"), ("b",)),
    ]
    engine = LocalEngine(ALONE, key=key, spill=str(spill), notify=notes.append)
    with suppress(SystemExit), engine:
        for name, work, reads in stages:
            stage = Stage(name, 3, partial(works.log_and_run, str(log), name, work), reads)
            for result in engine.run(stage):
                results.append(result)
                if len(results) == stop_after:
                    raise SystemExit(143)
            for channel in reads:
                engine.discard(channel)
        if stop_after:
            raise SystemExit(143)
    return results, log.read_text().split(), notes


@pytest.mark.integration
@pytest.mark.parametrize("n_finished", [1, 3, 5, 8])
def test_finished_tasks_are_not_repeated(n_finished, spill):
    wanted, tasks, no_notes = run_three_stages(spill)
    _results, before, (kept,) = run_three_stages(spill, stop_after=n_finished)
    results, after, (resumed,) = run_three_stages(spill)
    assert (results, len(before), before + after, no_notes) == (wanted, n_finished, tasks, [])
    assert "the same command resumes" in kept
    assert "resuming" in resumed
    assert list(spill.iterdir()) == []


def test_a_changed_stage_is_repeated_with_what_it_needs(spill):
    wanted, _tasks, _notes = run_three_stages(spill, stop_after=7)
    results, tasks, _notes = run_three_stages(spill, last="d", stop_after=99)
    assert (results[:7], tasks) == (wanted, ["d0", "d1", "d2"])
    again, tasks, _notes = run_three_stages(spill)  # both channels have been discarded
    assert again == results
    assert {"b0", "b1", "b2", "c0", "c1", "c2"} < set(tasks)


def test_another_key_starts_afresh(spill):
    run_three_stages(spill, stop_after=5)
    _results, tasks, notes = run_three_stages(spill, key="other")
    assert (len(tasks), notes) == (9, [])


def test_files_that_were_cut_short_are_written_again(spill):
    wanted, _tasks, _notes = run_three_stages(spill)
    for pattern in ("*/1-*.1.done", "*/1-*.1.????????????????"):
        run_three_stages(spill, stop_after=3)
        (path,) = spill.glob(pattern)
        os.truncate(path, 10)
        results, tasks, _notes = run_three_stages(spill)
        assert (results, tasks[:2]) == (wanted, ["a1", "b0"])


def test_a_damaged_message_is_never_used(spill):
    run_three_stages(spill, stop_after=3)
    (path,) = spill.glob("*/1-*.1.????????????????")
    path.write_bytes(bytes(path.stat().st_size))
    with pytest.raises(UsageError, match="damaged"):
        run_three_stages(spill)
    assert list(spill.iterdir()) == []
