"""Runs stages as Spark jobs over RDDs of bytes.

A stage's output is persisted on the executors' disks, and a channel is shuffled once, when it is
first read. Spark keeps the lineage of both, so it repeats what a lost executor held. Filtering and
shuffling stay in the JVM: a Python worker is asked only once for each task.
"""

from __future__ import annotations

import pickle
import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial, reduce
from pathlib import Path
from typing import Any, Final, TypeVar
from uuid import uuid4

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import UsageError
from spanproof.scale import machine
from spanproof.scale.engine import Stage
from spanproof.scale.spark.session import open_context
from spanproof.scale.spark.tasks import (
    OUTCOMES,
    RESULTS,
    Outcome,
    Runner,
    describe_loss,
    join_answers,
    key_range,
)

T = TypeVar("T")
_TASK_BYTES: Final = 10**9
_COLLECTED_BYTES: Final = 2**25  # of results at once
_DEPTH_MAX: Final = 8  # of stages without a shuffle between them: Spark recurses through them
_PARTITIONER_ID: Final = 2**40  # equal partitioners let Spark join channels without a shuffle
_PROGRESS_SECONDS: Final = 0.5
_WRONG_PYTHON: Final = (
    r"No module named '(spanproof|numpy|pyarrow)\b|PYTHON_VERSION_MISMATCH"
    r'|Cannot run program "[^"]*python'
)
_PYTHON_CAUSE: Final = r"(?m)^\w+Error: .+"  # the last line of a worker's traceback
_JVM_CAUSE: Final = r"(?m)^(?:: |Caused by: )(.+)"


def _ignore(_message: str) -> None:
    pass


@contextmanager
def spark_engine(
    master: str | None = None,
    memory: int | None = None,
    session: Any = None,
    progress: Callable[[str], None] = _ignore,
) -> Iterator[SparkEngine]:
    """An engine in the given or running session, or else on a Spark that lasts for the block.

    `memory` is the bound for one task, in bytes. Raises UsageError if Spark cannot be used.
    """
    progress("starting Spark")
    with open_context(master, session) as context, ExitStack() as stack:
        if memory is None and context.master.startswith("local"):
            free = machine.measure_free_memory()
            memory = free and min(free // (2 * context.defaultParallelism), _TASK_BYTES)
        engine = SparkEngine(context, memory or _TASK_BYTES, progress)
        stack.callback(engine.close)
        yield engine


@dataclass(eq=False)
class _Channel:
    """`pairs` is the JavaPairRDD of all that a stage sent, of which this channel is a share."""

    pairs: Any
    n_senders: int
    depth: int
    counts: Int64  # of messages, by receiver
    is_kept: bool = True  # every task sent only to its own number
    shuffles: dict[int, Any] = field(default_factory=dict)  # by number of tasks


class SparkEngine:
    """An `Engine` in a SparkContext. `close` frees what it stored, and leaves the context open."""

    def __init__(self, context: Any, task_bytes: int, progress: Callable[[str], None]) -> None:
        self.task_bytes, self._progress = task_bytes, progress
        self._context, self._jvm = context, context._jvm
        self._channels: dict[str, _Channel] = {}
        self._attached: dict[str, Any] = {}
        self._persisted: list[Any] = []
        self._group = f"spanproof-{uuid4()}"
        # Jobs wait in a thread of their own: the caller's stays free for progress and Ctrl-C, and
        # keeps its job group.
        self._thread = ThreadPoolExecutor(1)

    @property
    def n_workers(self) -> int:
        return int(self._context.defaultParallelism)

    def reserve(self, n_bytes: int) -> int | None:
        return n_bytes if n_bytes > self.task_bytes else None

    def run(self, stage: Stage) -> Iterator[Any]:
        if not stage.n_tasks:
            return
        with translating_errors():
            pairs, depth = self._define(stage)
            answers = self._wait_for(stage, partial(self._collect, pairs, OUTCOMES))
            outcomes: list[Outcome] = [_load(answers, n) for n in range(stage.n_tasks)]
            if not any(outcome.error for outcome in outcomes):
                self._register(pairs, depth, outcomes)
            for number, outcome in enumerate(outcomes):
                if outcome.error:
                    raise outcome.error
                if outcome.result is not None:
                    answers[number] = bytearray(outcome.result)
                elif number not in answers:
                    tasks = _next_large(outcomes, number)
                    answers = self._wait_for(stage, partial(self._collect, pairs, RESULTS, tasks))
                yield _load(answers, number)
            self._release(pairs)

    def attach(self, channel: str, messages: Any) -> int:
        """Make a channel of a JavaRDD of bytes, and return its number of partitions.

        A stage with a task for each partition may read it, and no other channel. A task receives
        its partition once, as Spark computes it, and cannot ask for its size.
        """
        if not messages.getNumPartitions():  # an empty input is still an input, with one task
            messages = self._make_empty(1)
        self._attached[channel] = messages
        return int(messages.getNumPartitions())

    def discard(self, channel: str) -> None:
        if gone := self._channels.pop(channel, None):
            with translating_errors():
                cleaner = self._context._jsc.sc().cleaner()
                for shuffled in gone.shuffles.values() if cleaner.isDefined() else ():
                    shuffle = shuffled.rdd().dependencies().head()
                    cleaner.get().doCleanupShuffle(shuffle.shuffleId(), False)
                self._release(gone.pairs)

    def close(self) -> None:
        with suppress(UsageError), translating_errors():  # the JVM may be gone
            self._context._jsc.sc().cancelJobGroupAndFutureJobs(self._group)
            self._thread.shutdown()
            for channel in list(self._channels):
                self.discard(channel)
            for pairs in list(self._persisted):
                self._release(pairs)

    def _release(self, pairs: Any) -> None:
        if all(channel.pairs is not pairs for channel in self._channels.values()):
            self._persisted = [other for other in self._persisted if other is not pairs]
            pairs.unpersist(False)

    def _define(self, stage: Stage) -> tuple[Any, int]:
        """(the pairs that the stage's tasks give, how many stages led here without a shuffle)."""
        n = stage.n_tasks
        reads = {name: self._channels[name] for name in stage.reads if name in self._channels}
        expected = {name: np.zeros(n, np.int64) for name in stage.reads}
        inputs, depth = [], 0
        for name, channel in reads.items():
            expected[name] = _resized(channel.counts, n)
            own = channel.pairs.filterByRange(*key_range(name))
            is_in_place = channel.is_kept and channel.n_senders == n and channel.depth < _DEPTH_MAX
            if is_in_place and (len(reads) == 1 or own.partitioner().isPresent()):
                inputs.append(own)
                depth = max(depth, channel.depth + 1)
            else:
                if n not in channel.shuffles:
                    channel.shuffles[n] = self._shuffle(own, n)
                inputs.append(channel.shuffles[n])
        streamed = next((name for name in stage.reads if name in self._attached), None)
        if streamed:
            assert len(stage.reads) == 1
            chunks = self._attached[streamed]
        elif inputs:
            chunks = self._jvm.PythonRDD.valueOfPair(reduce(lambda a, b: a.union(b), inputs))
        else:
            chunks = self._make_empty(n)
        work = pickle.dumps(stage.work, pickle.HIGHEST_PROTOCOL)
        runner = Runner(work, expected, streamed, _COLLECTED_BYTES // n, str(Path.cwd()))
        records = self._wrap(chunks).mapPartitionsWithIndex(runner.run, preservesPartitioning=True)
        records._bypass_serializer = True
        pairs = self._jvm.PairwiseRDD(records._jrdd.rdd()).asJavaPairRDD()
        pairs.persist(self._jvm.org.apache.spark.storage.StorageLevel.DISK_ONLY())
        self._persisted.append(pairs)
        return pairs, depth

    def _shuffle(self, pairs: Any, n_tasks: int) -> Any:
        """Unlike `partitionBy`, even if the pairs claim to have the partitioner already."""
        spark, tag = self._jvm.org.apache.spark, pairs.kClassTag()
        partitioner = self._jvm.PythonPartitioner(n_tasks, _PARTITIONER_ID)
        shuffled = spark.rdd.ShuffledRDD(pairs.rdd(), partitioner, tag, tag, tag)
        # Each receiver's stream would hold on to its last hundred chunks.
        settings = spark.SparkConf(False).set("spark.serializer.objectStreamReset", "1")
        shuffled.setSerializer(spark.serializer.JavaSerializer(settings))
        return spark.api.java.JavaPairRDD(shuffled, tag, tag)

    def _make_empty(self, n_partitions: int) -> Any:
        return self._context._jsc.parallelize(self._jvm.java.util.ArrayList(), n_partitions)

    def _wrap(self, chunks: Any) -> Any:
        from pyspark import RDD
        from pyspark.serializers import NoOpSerializer

        return RDD(chunks, self._context, NoOpSerializer())

    def _register(self, pairs: Any, depth: int, outcomes: list[Outcome]) -> None:
        written: dict[str, _Channel] = {}
        for sender, outcome in enumerate(outcomes):
            for name, (receivers, counts) in (outcome.sent or {}).items():
                channel = written.setdefault(
                    name, _Channel(pairs, len(outcomes), depth, counts[:0])
                )
                if receivers.max() >= channel.counts.size:
                    channel.counts = _resized(channel.counts, int(receivers.max()) + 1)
                channel.counts[receivers] += counts
                channel.is_kept &= receivers.tolist() == [sender]
        self._channels |= written

    def _collect(
        self, pairs: Any, channel: str, tasks: list[int] | None = None
    ) -> dict[int, bytearray]:
        chunks = self._wrap(pairs.filterByRange(*key_range(channel)).values())
        if tasks is None:
            return join_answers(channel, chunks.collect())
        return join_answers(channel, self._context.runJob(chunks, iter, tasks))

    def _wait_for(self, stage: Stage, job: Callable[[], T]) -> T:
        def run_in_group() -> T:
            self._context.setJobGroup(self._group, f"spanproof: {stage.name}", True)
            return job()

        future, n_done = self._thread.submit(run_in_group), 0
        while True:
            self._progress(f"{stage.name}: {n_done:,} of {stage.n_tasks:,} parts")
            if wait([future], _PROGRESS_SECONDS).done:
                return future.result()
            if self._progress is not _ignore:
                n_done = self._count_done()

    def _count_done(self) -> int:
        tracker = self._context.statusTracker()
        jobs = tracker.getJobIdsForGroup(self._group)
        job = tracker.getJobInfo(max(jobs)) if jobs else None
        last = job and job.status == "RUNNING" and tracker.getStageInfo(max(job.stageIds))
        return int(last.numCompletedTasks) if last else 0


def _resized(counts: Int64, n: int) -> Int64:
    return np.pad(counts[:n], (0, max(n - counts.size, 0)))


def _load(answers: dict[int, bytearray], number: int) -> Any:
    if number not in answers:
        raise describe_loss()
    return pickle.loads(answers.pop(number))  # noqa: S301 - from our tasks


def _next_large(outcomes: list[Outcome], first: int) -> list[int]:
    """From this task on, those whose results were sent apart and fit in memory together."""
    tasks = [n for n in range(first, len(outcomes)) if outcomes[n].result is None]
    ends = np.cumsum([outcomes[n].result_bytes for n in tasks])
    return tasks[: max(int(np.searchsorted(ends, _COLLECTED_BYTES)), 1)]


@contextmanager
def translating_errors() -> Iterator[None]:
    """Raises UsageError for a failure of Spark itself, with the line that names its cause."""
    from py4j.protocol import Py4JError
    from pyspark.errors import PySparkException

    try:
        yield
    except (Py4JError, PySparkException, ConnectionError) as error:
        text = str(error)
        if re.search(_WRONG_PYTHON, text):
            raise UsageError(
                "Spark's executors lack spanproof, or have another version of Python",
                "install it on every machine, and set PYSPARK_PYTHON to its interpreter",
            ) from error
        causes = re.findall(_PYTHON_CAUSE, text) or re.findall(_JVM_CAUSE, text)
        cause = causes[-1] if causes else text.partition("\n")[0]
        hint = "see Spark's logs; if memory or disk ran out, raise --parts or give Spark more"
        raise UsageError(f"Spark failed: {cause[:300]}", hint) from error
