"""Runs `programs/staying_inside.py` as an ordinary user, and tests the sandbox's tables."""

import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

import pytest
from tests.support.paths import ROOT

from spanproof.probe.races.sandbox import system_calls, waiting
from spanproof.probe.races.sandbox.system_calls import list_calls

NOBODY = 65534
LIBRARIES = r"_?pytest$|iniconfig|packaging|pluggy|psycopg(?!2)|py\.py|pygments|redis|sqla|typing_e"


def prepare_for_nobody(folder):
    """Root's own Python and libraries may be unreadable. Return the system's Python."""
    python = Path("/usr/bin/python{}.{}".format(*sys.version_info))
    if not python.exists():
        pytest.skip(f"no {python} for an ordinary user")
    installed = Path(sysconfig.get_path("purelib")).iterdir()
    sources = [path for path in installed if re.match(LIBRARIES, path.name)]
    (target := Path(folder, "site-packages")).mkdir()
    subprocess.run(["cp", "-a", ROOT / "src" / "spanproof", *sources, target], check=True)
    # redis-py needs this package before Python 3.11.3.
    (target / "async_timeout.py").write_text("from asyncio import timeout")
    subprocess.run(["chown", "-R", str(NOBODY), folder], check=True)
    return python


@pytest.mark.extended
@pytest.mark.parametrize(("driver", "cases"), [("sqlite", ""), ("psycopg", "redis or removed")])
def test_nothing_leaves_a_replay(driver, cases, request):
    variables = {} if driver == "sqlite" else request.getfixturevalue("postgres")
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        shutil.copytree(Path(__file__).parent / "programs", folder, dirs_exist_ok=True)
        is_root = os.getuid() == 0
        python = prepare_for_nobody(folder) if is_root else sys.executable
        variables |= {"DRIVER": driver, "TMPDIR": folder, "HOME": folder}
        variables["PYTHONPATH"] = f"{folder}/site-packages"
        result = subprocess.run(
            [python, "-m", "pytest", "-qx", "--tb=short", "staying_inside.py", "-k", cases],
            cwd=folder,
            env=variables | {"PATH": os.environ["PATH"], "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            capture_output=True,
            text=True,
            timeout=600,
            check=False,
            **({"user": NOBODY, "group": NOBODY, "extra_groups": []} if is_root else {}),
        )
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.extended
def test_datagrams_are_dropped(run_suite, monkeypatch):
    apart = "unshare", "--map-root-user", "--mount", "--net"
    if not shutil.which("unshare") or subprocess.run([*apart, "true"], check=False).returncode:
        pytest.skip("no namespaces for a /dev/log and a name server of its own")
    for kind in ("mnt", "net"):
        monkeypatch.setenv(f"OUTER_{kind}", str(Path("/proc/self/ns", kind).readlink()))
    run_suite("sending_datagrams.py", "sqlite", start=(*apart, sys.executable, "-m", "pytest"))


@pytest.mark.parametrize("table", [system_calls.TABLE, waiting.TABLE], ids=["held", "waiting"])
@pytest.mark.parametrize(
    ("machine", "header"),
    [("x86_64", "x86_64-linux-gnu/asm/unistd_64.h"), ("aarch64", "asm-generic/unistd.h")],
)
def test_the_numbers_of_system_calls_are_the_kernels(machine, header, table):
    if not (path := Path("/usr/include", header)).exists():
        pytest.skip("no headers of Linux")
    numbers = dict(re.findall(r"#define __NR(?:3264)?_(\w+)\s+(\d+)", path.read_text()))
    numbers.setdefault("fchmodat2", "452")  # since Linux 6.6
    ours = {name: str(call.number) for name, call in list_calls(machine, table).items()}
    assert ours == {name: numbers[name] for name in list_calls("x86_64", table) if name in numbers}
