"""Spark gives the report of the whole: in a session, on DataFrames, after losing an executor."""

from __future__ import annotations

import gc
import gzip
import importlib.util
import os
import shutil
import signal
import sys
from functools import partial
from pathlib import Path

import pytest
from tests.support import engine_works as works
from tests.support.own_checks import LONGEST
from tests.support.parts import as_data, compare
from tests.support.paths import OURS, ROOT
from tests.support.rule_examples import EXAMPLE_CODES, write_examples
from tests.support.spark import find_executor, needs_spark, parent_of, repeat_number, send_or_fail
from tests.support.stored import list_requests, make_store

import spanproof
from spanproof.errors import TraceError, UsageError
from spanproof.formats.parquet.file import read_mixed
from spanproof.scale.engine import Stage
from spanproof.scale.spark import engine as engine_module
from spanproof.scale.spark import session as session_module
from spanproof.scale.spark.engine import SparkEngine, spark_engine

pytestmark = pytest.mark.integration

SHOP = ROOT / "examples/shop/recorded/clock.jsonl.gz"


def without_inputs(report) -> dict:
    """The report, without what describes the file."""
    data = as_data(report)
    data["inputs"] = [(each["spans"], each["traces"]) for each in data["inputs"]]
    return data


def test_without_pyspark_there_is_one_line(monkeypatch):
    monkeypatch.setattr(session_module, "find_spec", lambda _name: None)
    with pytest.raises(UsageError, match=r"needs pyspark\n  help: run .*pyspark"), spark_engine():
        pass


@pytest.mark.extended
@pytest.mark.skipif(not importlib.util.find_spec("pyspark"), reason="./run install spark")
@pytest.mark.parametrize(
    ("java", "message"),
    [(None, "there is none"), ("echo java.lang.UnsupportedClassVersionError >&2; exit 1", "older")],
)
@pytest.mark.filterwarnings("ignore::ResourceWarning")
def test_without_java_17_there_is_one_line_and_no_file(tmp_path, monkeypatch, java, message):
    (temporary := tmp_path / "temporary").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(temporary))
    monkeypatch.setenv("JAVA_HOME", str(tmp_path))
    if java:
        (tmp_path / "bin").mkdir()
        (tmp_path / "bin/java").write_text(f"#!/bin/sh\n{java}\n")
        (tmp_path / "bin/java").chmod(0o700)
    with pytest.raises(UsageError, match=f"Java 17 or newer, and .*{message}"), spark_engine():
        pass
    assert not list(temporary.iterdir())
    gc.collect()  # PySpark does not close its pipe to a JVM that failed to start


@pytest.mark.extended
@needs_spark
@pytest.mark.parametrize(
    ("cause", "message"),
    [
        ("ModuleNotFoundError: No module named 'spanproof'", "executors lack spanproof"),
        (': java.io.IOException: Cannot run program "/v/bin/python"', "executors lack spanproof"),
        (": PythonException\nModuleNotFoundError: No module named 'own'", "failed: Mod.*'own'"),
        (": Aborted\nCaused by: java.io.IOException: No space left", "failed: java.*No space"),
    ],
)
def test_a_failure_of_spark_names_its_cause(cause, message):
    with pytest.raises(UsageError, match=message), engine_module.translating_errors():
        raise ConnectionError(f"An error occurred.\n{cause}\n\tat somewhere")


@pytest.mark.extended
@needs_spark
@pytest.mark.skipif(sys.platform != "linux", reason="it finds the executor in /proc")
def test_an_executor_is_killed_and_the_report_is_the_same(tmp_path, monkeypatch, capfd):
    import pyspark

    # A local cluster works in Spark's home, which is not to be written to.
    for name in ("home", "temporary"):
        (tmp_path / name).mkdir()
    for name in ("bin", "jars", "python"):
        (tmp_path / "home" / name).symlink_to(Path(pyspark.__file__).with_name(name))
    monkeypatch.setenv("SPARK_HOME", str(tmp_path / "home"))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "temporary"))
    monkeypatch.chdir(SHOP.parent)  # which is not the executors' directory
    run, executors = SparkEngine.run, []

    def run_and_kill(engine, stage):
        yield from run(engine, stage)
        if stage.name == "normalising":  # every part is in the executor, and no check has begun
            executors.extend(run(engine, Stage("before", 1, find_executor)))
            executors.append(parent_of(executors[0]))
            assert parent_of(executors[1]) == os.getpid()
            os.kill(executors[0], signal.SIGKILL)

    monkeypatch.setattr(SparkEngine, "run", run_and_kill)
    own = [f"{ROOT}/tests/support/own_checks.py:QUERIES", LONGEST]  # by name, and as a value
    report = spanproof.check(SHOP.name, checks=own, master="local-cluster[1,2,1024]", parts=3)
    assert compare(as_data(spanproof.check(SHOP.name, checks=own)), as_data(report)) == []
    assert [Path(f"/proc/{pid}").exists() for pid in executors] == [False, False]
    assert not list((tmp_path / "temporary").iterdir())
    assert capfd.readouterr() == ("", "")


@pytest.mark.extended
@needs_spark
class TestInASession:
    @pytest.fixture(scope="class")
    @classmethod
    def spark(cls):
        from pyspark.sql import SparkSession

        with session_module.open_context("local[2]") as context:
            yield (session := SparkSession(context))
            session.stop()

    def test_a_dataframe_and_the_files_that_spark_writes(self, spark, tmp_path):
        spanproof.convert(SHOP, str(tmp_path / "shop.parquet"))
        whole = read_mixed(tmp_path / "shop.parquet")
        spark.conf.set("spark.sql.execution.arrow.maxRecordsPerBatch", 200)
        spark.conf.set("spark.sql.execution.arrow.useLargeVarTypes", "True")
        rows = spark.read.parquet(str(tmp_path / "shop.parquet"))
        wanted = without_inputs(spanproof.check(whole))
        assert wanted["findings"]
        assert compare(wanted, without_inputs(spanproof.check(rows, parts=2))) == []
        assert not spark.sparkContext._jsc.getPersistentRDDs()

        host = "span.host_name" if "span" in rows.columns else "host_name"
        rows.where(f"{host} IS NOT NULL").write.parquet(str(tmp_path / "out"))
        (written,) = (tmp_path / "out").glob("*.parquet")
        wanted = without_inputs(spanproof.check(whole.traces))
        assert compare(wanted, without_inputs(spanproof.check(written))) == []

    @pytest.mark.usefixtures("spark")
    def test_a_store_and_the_segments_of_another_server(self, tmp_path):
        requests = list_requests("one-clock")
        make_store(tmp_path / "one", requests[::2] + requests[:2])
        make_store(tmp_path / "other", requests[1::2])
        paths = [tmp_path / "one", tmp_path / "other/*.segment"]
        wanted = spanproof.check(paths, only="skew,structure,causality")
        assert wanted.counts == spanproof.check(SHOP.with_name("one-clock.jsonl.gz")).counts != {}
        got = spanproof.check(paths, only="skew,structure,causality", engine="spark", parts=2)
        assert compare(as_data(wanted), as_data(got)) == []

    @pytest.mark.usefixtures("spark")
    def test_the_rules_about_requests(self, tmp_path):
        path, only = write_examples(tmp_path), "pattern,propagation,convention"
        wanted = spanproof.check(path, only=only)
        assert wanted.counts.keys() >= EXAMPLE_CODES
        got = spanproof.check(path, engine="spark", parts=2, only=only)
        assert compare(as_data(wanted), as_data(got)) == []

    def test_a_dataframe_of_clickhouse_in_several_partitions(self, spark, tmp_path):
        path = tmp_path / "otel_traces.parquet"
        path.write_bytes(gzip.decompress((OURS / "clickhouse/map.Parquet.gz").read_bytes()))
        spark.conf.set("spark.sql.legacy.parquet.nanosAsLong", "true")
        spark.conf.unset("spark.sql.execution.arrow.useLargeVarTypes")
        rows = spark.read.parquet(str(path)).repartition(3)
        got, wanted = (without_inputs(spanproof.check(source)) for source in (rows, path))
        assert (got["inputs"], got["counts"]) == (wanted["inputs"], wanted["counts"])

    def test_a_dataframe_without_partitions_and_a_stream(self, spark, tmp_path):
        spanproof.convert(SHOP.with_name("one.jsonl.gz"), str(tmp_path / "one.parquet"))
        rows = spark.read.parquet(str(tmp_path))
        report = spanproof.check(rows.limit(0), only="structure", parts=1)
        assert report.verdict is spanproof.Verdict.UNKNOWN
        with pytest.raises(UsageError, match="streaming DataFrame"):
            spanproof.check(spark.readStream.schema(rows.schema).parquet(str(tmp_path)))

    def test_other_columns_and_another_master_are_refused(self, spark):
        with pytest.raises(TraceError, match="DataFrame: a table, but not spanproof's"):
            spanproof.check(spark.range(3))
        with pytest.raises(UsageError, match=r"has the master local\[2\]"), spark_engine("yarn"):
            pass

    def test_large_results_are_fetched_a_few_at_a_time(self, spark, monkeypatch):
        monkeypatch.setattr(engine_module, "_COLLECTED_BYTES", 2**21)
        sizes = [2**20, 1, 2**19 + 9, 3 * 2**20]
        with spark_engine(session=spark) as engine:
            results = list(engine.run(Stage("large", 4, partial(repeat_number, sizes))))
        assert results == [bytes([number]) * size for number, size in enumerate(sizes)]

    def test_a_repeated_task_that_fails_is_not_taken_for_one_without_output(self, spark, tmp_path):
        (tmp_path / "input").write_bytes(bytes(range(256)) * 5000)
        read = Stage("receive", 1, partial(works.receive_all, "file"), ("file",))
        with spark_engine(session=spark) as engine:
            list(engine.run(Stage("send", 1, partial(send_or_fail, tmp_path / "input"))))
            assert list(engine.run(read)) == [(1_280_000, [bytes(range(256)) * 5000])]
            shutil.rmtree(tmp_path)
            for stored in spark.sparkContext._jsc.getPersistentRDDs().values():
                stored.unpersist(True)
            with pytest.raises(UsageError, match="repeated a lost task"):
                list(engine.run(read))
