"""The real builds of etcd, and the drawn runs, which several tests judge.

The tests need the right to create network namespaces, and etcd 3.6 in SPANPROOF_ETCD, which
`go build` in the folder `etcd` makes, or a folder with etcd 3.4 in SPANPROOF_OLD_ETCD. `faults.py`
has the faults with their true answers, and `judging.py` says when a cause counts as right.
"""

import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from tests.clusters import faults
from tests.clusters.members import Build
from tests.support.properties import draw_seeds

N_RUNS = 30
_AT_ONCE = 3  # the runs mostly wait


@pytest.fixture(scope="session")
def builds():
    """etcd 3.6 logs JSON and has pre-votes. 3.4 has none, and logs text unless it is told to."""
    found = []
    if new := os.environ.get("SPANPROOF_ETCD"):
        found += [Build("3.6", new, new)] * 2
    if folder := os.environ.get("SPANPROOF_OLD_ETCD"):
        programs = str(Path(folder, "etcd")), str(Path(folder, "etcdctl"))
        found += [Build("3.4 text", *programs), Build("3.4 JSON", *programs, ("--logger=zap",))]
    if not found:
        pytest.skip("needs an etcd in SPANPROOF_ETCD; .ci/run --all clusters builds one")
    if not all(map(shutil.which, ("ip", "unshare", "nsenter"))):
        pytest.skip("needs ip, unshare and nsenter")
    if subprocess.run(["unshare", "--net", "true"], check=False).returncode:
        pytest.skip("needs the right to create network namespaces")
    return found


@pytest.fixture(scope="session")
def runs(builds, tmp_path_factory):
    """The folder with the logs of each run, and its true answer."""
    seeds, root = draw_seeds(N_RUNS), tmp_path_factory.mktemp("clusters")

    def play(fault, seed):
        folder = root / f"{seed}-{fault.__name__}"
        return folder, faults.play(fault, builds, folder, seed)

    with ThreadPoolExecutor(_AT_ONCE) as threads:
        return list(threads.map(play, faults.draw_faults(N_RUNS, seeds[0]), seeds))
