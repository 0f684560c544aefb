"""Under Node, a job is either a trace of its own or makes the verdict unknown."""

import pytest
from tests.support.node_packages import write_package
from tests.support.node_runs import APPS, NodeSpool, needs_node
from tests.support.spools import CLIENT, SERVER, flatten

pytestmark = [pytest.mark.integration, needs_node]
CONSUMER = 5
HANDSHAKE = ("client", "hello", "info")  # of a connection to Redis
OTHERS = {
    "bull": "new (require('bull'))(name, { redis })",
    "bee-queue": "new (require('bee-queue'))(name, { redis })",
}


def list_workers(spool):
    return [one for one in spool.read_unseen() if one.startswith("a worker")]


@pytest.mark.parametrize("queue", ["bullmq", "pg-boss", "graphile-worker"])
def test_each_run_of_a_job_has_its_calls_and_its_exception(node_probe, redis_socket, queue):
    if not node_probe.is_oldest:
        node_probe.require_node_22()
    output = node_probe.compare("queues.mjs", queue, packages=APPS, REDIS_SOCKET=redis_socket)
    assert (output, node_probe.read_unseen()) == ("3\n", [])
    jobs = node_probe.read_spans(CONSUMER)
    if queue == "bullmq":
        postponed = jobs.pop(0)
        assert (postponed["spanproof.job.postponed"], postponed["status"]["code"]) == (True, 0)
    assert [job["name"].replace("/", " ").split()[-1] for job in jobs] == ["mail"] * 3
    assert [job["status"]["code"] for job in jobs] == [0, 2, 2]
    first, second, third = (job["messaging.message.id"] for job in jobs)
    assert first != second == third
    [event] = jobs[1]["events"]
    file, line = node_probe.find_mark("queues.mjs", "throws")
    assert f"{file}:{line}:" in flatten(event["attributes"])["exception.stacktrace"].split("\n")[1]

    # The worker polls neither in a job, nor in the request that has started it.
    traces = [span["traceId"] for span in (*jobs, *node_probe.read_spans(SERVER))]
    calls = [call for call in node_probe.read_spans(CLIENT) if call["name"] not in HANDSHAKE]
    calls = [call for call in calls if call["traceId"] in traces]
    assert [call["traceId"] for call in node_probe.check_calls("queues.mjs", calls)] == traces[:3]


@pytest.mark.extended
@pytest.mark.parametrize("queue", OTHERS)
@pytest.mark.parametrize("works", [False, True])
def test_another_queue_is_reported_only_if_it_runs_a_job(tmp_path, redis_socket, queue, works):
    (tmp_path / "spool").mkdir()
    spool = NodeSpool(tmp_path / "spool")
    program = f"""const name = "{tmp_path.name}", redis = {{ path: "{redis_socket}" }};
        const queue = {OTHERS[queue]};
        (queue.add?.({{}}) ?? queue.createJob({{}}).save()).then(() =>
          {int(works)} ? queue.process(() => process.exit()) : process.exit());"""
    assert spool.run("-e", program) == (0, "", "")
    expected = [f"a worker of {queue} runs, but its jobs are not traced"] if works else []
    assert list_workers(spool) == expected


@pytest.mark.extended
def test_temporal_is_reported_by_the_package_of_its_workers(node_probe):
    for name, n_reported in (("@temporalio/client", 0), ("@temporalio/worker", 1)):
        write_package(node_probe.project, name)
        assert node_probe.run("-e", f"require('{name}')") == (0, "", "")
        assert len(list_workers(node_probe)) == n_reported


@pytest.mark.extended
def test_a_worker_that_fetches_its_jobs_by_itself_is_reported(node_probe, redis_socket):
    program = f"""const connection = {{ path: "{redis_socket}" }};
        new (require("bullmq").Worker)("idle", null, {{ connection }})
          .getNextJob("token", {{ block: false }}).then(() => process.exit());"""
    assert node_probe.run("-e", program) == (0, "", "")
    assert [one.endswith("by `getNextJob`") for one in list_workers(node_probe)] == [True]
