"""Spark's Python daemon, made quicker to start, for a Spark that runs on this machine.

Spark puts its zipped sources first on the path, and every worker would compile them anew. It also
collects garbage after every task, which would visit every object of every imported module.
"""

from __future__ import annotations

import gc
import sys
from importlib import import_module
from typing import Any


def serve() -> None:
    zipped = [path for path in sys.path if path.endswith((".zip", ".jar"))]
    sys.path[:] = [path for path in sys.path if path not in zipped] + zipped
    daemon = import_module("pyspark.daemon")
    run_task, n_modules = daemon.worker, 0

    def run_and_freeze(*arguments: Any) -> Any:
        nonlocal n_modules
        status = run_task(*arguments)
        if n_modules != (n_modules := len(sys.modules)):
            gc.collect()
            gc.freeze()
        return status

    vars(daemon)["worker"] = run_and_freeze
    daemon.manager()


if __name__ == "__main__":
    serve()
