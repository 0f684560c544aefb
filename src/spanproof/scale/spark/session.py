"""Finds the SparkContext that is running, or starts one and removes it without a trace."""

from __future__ import annotations

import logging
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import ExitStack, contextmanager, suppress
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import IO, Any, Final

from spanproof.errors import UsageError
from spanproof.guards.installing import advise_installing
from spanproof.scale.machine import count_cores

_ATTEMPTS: Final = 4  # of a task, as on a cluster; plain local[N] makes one
_EXIT_SECONDS: Final = 10
_JAVA: Final = "Spark needs Java 17 or newer"
_JAVA_HINT: Final = "install it (on Debian, openjdk-17-jre-headless), or set JAVA_HOME"
# The JVM only moves bytes, so a quick start counts for more than optimised code.
_QUICK_JVM: Final = (
    "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData "
    "-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"
)


@contextmanager
def open_context(master: str | None, session: Any = None) -> Iterator[Any]:
    """The context of the session, or the running one, or a new one that ends with the block."""
    if find_spec("pyspark") is None:
        raise UsageError("the engine spark needs pyspark", advise_installing(extra="spark"))
    import pyspark

    if int(pyspark.__version__.partition(".")[0]) < 4:
        message = f"the engine spark needs Spark 4, not {pyspark.__version__}"
        raise UsageError(message, advise_installing(extra="spark"))
    if not hasattr(pyspark, "SparkContext") or (session and not hasattr(session, "_sc")):
        raise UsageError(
            "Spark Connect has no RDDs, which the engine spark needs",
            "use a classic session, or run the program with spark-submit",
        )
    if running := session.sparkContext if session else pyspark.SparkContext._active_spark_context:
        if running._jsc is None:
            raise UsageError("the Spark session has been stopped")
        _refuse_other_master(master, running.master)
        yield running
        return
    with ExitStack() as stack:
        context = _start(master, stack)
        context.pythonExec = os.environ.get("PYSPARK_PYTHON", sys.executable)
        yield context


def _refuse_other_master(wanted: str | None, actual: str) -> None:
    if wanted not in (None, actual):
        raise UsageError(f"Spark already has the master {actual}", "leave out --master")


def _start(master: str | None, stack: ExitStack) -> Any:
    from pyspark import SparkConf, SparkContext

    # In a thread, Ctrl-C cannot interrupt a call to the JVM, and Spark installs no handler for it.
    thread = stack.enter_context(ThreadPoolExecutor(1))
    log = stack.enter_context(TemporaryFile())  # noqa: SIM115 - the stack closes it
    try:
        if "PYSPARK_GATEWAY_PORT" in os.environ:  # under spark-submit, whose settings count
            SparkContext._ensure_initialized()
            settings = SparkConf().setIfMissing("spark.app.name", "spanproof")
            _refuse_other_master(master, settings.get("spark.master"))
        else:
            directory = stack.enter_context(TemporaryDirectory(prefix="spanproof-spark-"))
            chosen = _choose_settings(master or f"local[{count_cores()},{_ATTEMPTS}]", directory)
            settings = SparkConf().setAll(list(chosen.items()))
            if SparkContext._gateway is None:
                launch = thread.submit(_launch, settings, log)
                stack.enter_context(_owning_jvm(launch))
                SparkContext._ensure_initialized(gateway=launch.result())
        creation = thread.submit(SparkContext, conf=settings)
        stack.callback(_stop_context, creation)
        return creation.result()
    except UsageError:
        raise
    except Exception as error:
        raise _describe_failure(error, log) from error


def _is_on_this_machine(master: str) -> bool:
    return master.startswith(("local", "spark://127.0.0.1:", "spark://localhost:"))


def _choose_settings(master: str, directory: str) -> dict[str, str]:
    settings = {
        "spark.master": master,
        "spark.app.name": "spanproof",
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
        "spark.local.dir": directory,
    }
    if _is_on_this_machine(master):
        settings |= {"spark.driver.host": "127.0.0.1", "spark.driver.bindAddress": "127.0.0.1"}
    if not master.startswith("local"):
        return settings
    return settings | {
        "spark.driver.memory": f"{768 + 256 * count_cores()}m",
        "spark.driver.extraJavaOptions": f'{_QUICK_JVM} "-Djava.io.tmpdir={directory}"',
        "spark.executor.extraJavaOptions": _QUICK_JVM,
        "spark.python.daemon.module": "spanproof.scale.spark.daemon",
        "spark.executorEnv.PYTHONPATH": os.pathsep.join(filter(None, sys.path)),
        "spark.executorEnv.PYTHONSAFEPATH": "1",  # nothing is imported from the working directory
    }


def _launch(settings: Any, log: IO[bytes]) -> Any:
    from pyspark.find_spark_home import _find_spark_home
    from pyspark.java_gateway import launch_gateway

    home = os.environ.get("JAVA_HOME")
    if not shutil.which(Path(home, "bin", "java") if home else "java"):
        raise UsageError(f"{_JAVA}, and there is none", _JAVA_HINT)
    defaults = {"SPARK_HOME": _find_spark_home(), "SPARK_LAUNCHER_OPTS": _QUICK_JVM}
    if _is_on_this_machine(settings.get("spark.master")):
        defaults |= {"SPARK_LOCAL_IP": "127.0.0.1", "SPARK_SCALA_VERSION": "2.13"}
    added = {name: value for name, value in defaults.items() if name not in os.environ}
    os.environ.update(added)  # `launch_gateway` takes no environment
    try:
        return launch_gateway(settings, {"stdout": log, "stderr": log, "start_new_session": True})
    finally:
        for name in added:
            del os.environ[name]


@contextmanager
def _owning_jvm(launch: Future[Any]) -> Iterator[None]:
    """Ends the JVM after the block, and keeps Py4J from logging that it is gone."""

    def is_wanted(record: logging.LogRecord) -> bool:
        return "py4j" not in Path(record.pathname).parts

    logging.root.addFilter(is_wanted)
    try:
        yield
    finally:
        wait([launch])
        if not launch.exception():
            _end_jvm(launch.result())
        logging.root.removeFilter(is_wanted)


def _end_jvm(gateway: Any) -> None:
    from pyspark import SparkContext

    SparkContext._gateway = SparkContext._jvm = None
    try:
        gateway.shutdown()
        gateway.proc.stdin.close()  # at which it exits, and removes its files
        with suppress(subprocess.TimeoutExpired):
            gateway.proc.wait(_EXIT_SECONDS)
    finally:
        if gateway.proc.poll() is None:
            os.killpg(gateway.proc.pid, signal.SIGKILL)
            gateway.proc.wait()


def _stop_context(creation: Future[Any]) -> None:
    if creation.done() and not creation.exception():
        with suppress(ConnectionError):  # the JVM has died
            creation.result().stop()


def _describe_failure(error: Exception, log: IO[bytes]) -> UsageError:
    log.seek(0)
    text = f"{error}\n{log.read(2**20).decode(errors='replace')}"
    if "UnsupportedClassVersionError" in text:
        return UsageError(f"{_JAVA}, and this one is older", _JAVA_HINT)
    causes = re.findall(r"(?m)(?:Exception|Error|ERROR \w+): (.+)", text) or [text.strip()]
    cause = causes[0].partition("\n")[0][:300]
    return UsageError(f"Spark did not start: {cause}", "check --master, and Spark's settings")
