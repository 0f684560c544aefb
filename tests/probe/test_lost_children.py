"""A Python child without the probe is named, unless it is only a helper."""

import os
import subprocess
import sys

import pytest

from spanproof.probe.lost_children import describe_lost
from spanproof.serve.dev.environment import add_probe
from spanproof.serve.dev.unprobed import describe_unprobed

FILES = {
    "app.py": "import os, sqlite3\n",
    "main.py": "from shop import views\n",
    "client.py": "from urllib import request\n",
    "helper.py": "import json\nfrom urllib.parse import quote\n",
    "shop/views.py": "",
    "build/output.txt": "",
    "bin/gunicorn": "#!/usr/bin/python3\nfrom gunicorn.app.wsgiapp import run\n",
    "bin/pip": "#!/usr/bin/python3\nfrom pip._internal.cli.main import main\n",
}
LAUNCHER = """
import subprocess, sys
show = "import os, sqlite3; print(sorted(os.environ.items()), sys.flags)"
subprocess.run([sys.executable, "-c", "import sys; " + show], env={"ROLE": "1"}, check=True)
subprocess.run([sys.executable, "app.py"], check=True)
subprocess.run([sys.executable, "-I", "helper.py"], check=True)
subprocess.run(f"'{sys.executable}' -E app.py secret", shell=True, check=True)
try:
    subprocess.run(["./absent/python", "main.py"], env={})
except OSError as error:
    print(error)
"""


@pytest.fixture
def project(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    return tmp_path


@pytest.mark.parametrize(
    ("line", "is_named"),
    [
        ("python app.py", True),
        ("python main.py", True),
        ("python client.py", True),
        ("python helper.py", False),
        ("python -m uvicorn app:app", True),
        ("python -m uvicorn --version", False),
        ("python -m shop.views", True),
        ("python -m pip install django", False),
        ("python -m build", False),
        ("python -V", False),
        ("python|-c|import main; main.run()", True),
        ("python|-c|import sqlite3; print(sqlite3.sqlite_version)", False),
        ("python|-c|import sys; print(sys.prefix)", False),
        ("gunicorn app:app", True),
        ("pip list", False),
        ("git status", False),
    ],
)
def test_only_what_may_be_the_application_needs_the_probe(project, line, is_named):
    words, bare = line.split("|" if "|" in line else " "), {"PATH": str(project / "bin")}
    assert len(describe_lost(words, bare, str(project))) == is_named
    assert describe_lost(words, add_probe(bare, words, project, [9]), str(project)) == []


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("python -I app.py", "started with -I"),
        ("python -uE app.py", "started with -E"),
        ("python -S -m shop.views", "started with -S"),
        ("cd . && PYTHONPATH=src python app.py", "replaced PYTHONPATH"),
        ("env -i python app.py", "replaced PYTHONPATH"),
        ("PYTHONPATH=src:$PYTHONPATH python -u app.py -I", ""),
    ],
)
def test_a_command_can_lose_the_probe_by_itself(project, line, cause):
    sentences = describe_lost(["sh", "-c", line], add_probe({}, ["sh"], project, [9]), str(project))
    assert [cause in sentence for sentence in sentences] == [True] * bool(cause)


@pytest.mark.integration
@pytest.mark.skipif(sys.platform == "win32", reason="the launcher needs a POSIX shell")
def test_the_probe_names_such_children_and_leaves_them_as_they_are(project, probe):
    assert probe.run("-c", LAUNCHER) == probe.run("-c", LAUNCHER, is_probed=False)
    first, second = probe.read_unseen()
    assert first.startswith("the Python process of `python -c` is not traced: what started it")
    assert second == (
        "the Python process of app.py is not traced: Python was started with -E; "
        "leave that option out"
    )


@pytest.mark.integration
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux shows a process's environment")
@pytest.mark.parametrize("has_probe", [False, True])
def test_dev_sees_such_a_process_whoever_started_it(project, has_probe):
    (project / "waiting.py").write_text("import sqlite3\nprint(flush=True)\ninput()\n")
    environment = add_probe({}, ["python"], project, [9]) if has_probe else {}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    words = [sys.executable, "waiting.py"]
    with subprocess.Popen(words, cwd=project, env=environment, **pipes) as child:
        child.stdout.readline()
        sentences = describe_unprobed(os.getpid())
        child.communicate(b"\n")
    assert any("waiting.py" in sentence for sentence in sentences) != has_probe
