"""Where no replay can be made, `dev` and `assert_no_race` name the cause, and `dev` goes on."""

import errno
import os
import shutil
import subprocess
import sys

import pytest
from tests.support.dev_runs import read_until
from tests.support.filters import below
from tests.support.paths import ROOT
from tests.support.server import PATIENCE_S, clean_environment

from spanproof.probe.races.obstacles import OF_BUILD, OF_SYSTEM, System, explain_refusal
from spanproof.probe.races.sandbox.trial import try_sandbox

LINUX = System("6.8.0", "#1 SMP", has_known_processor=True, has_seccomp=True, is_emulated=False)
GVISOR = "#1 SMP Sun Jan 10 15:06:54 PST 2016"
WARNING = "spanproof: warning: races are not looked for: "
QEMU = f"qemu-{os.uname().machine}-static"
# The standard library has to learn of the real platform first.
ELSEWHERE = """
import sys, sysconfig, urllib.request
sysconfig.get_config_vars()
sys.platform = "freebsd14"
for name in ("sandbox", "serving", "processes"):
    sys.modules[f"spanproof.probe.races.{name}"] = None
from spanproof.cli import command
command()
"""
# It waits for the warning, and then writes through two routes.
APPLICATION = """
import sys
from cards import Base, Card, Session, app
from sqlalchemy import create_engine
engine = create_engine("sqlite:///cards.db")
sys.stdin.readline()
Base.metadata.create_all(engine)
Session.configure(bind=engine)
with Session.begin() as session:
    session.add_all(Card(id=n, euros=50) for n in (1, 2))
for path in ("/cards/1/redeem", "/fixed/cards/2/redeem"):
    print(app.test_client().post(path).text)
"""
DJANGO = """
import sys, django
from django.conf import settings
settings.configure(INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "cards.db"}})
django.setup()
sys.stdin.readline()
"""
OLD_SQLITE = "Python 3.9 cannot copy an SQLite database (run the application on Python 3.11 or"


@pytest.mark.parametrize(
    ("number", "facts", "cause", "remedy", "kind"),
    [
        ("ENOSYS", {"is_emulated": True}, "under emulation", "own processor", OF_BUILD),
        ("EINVAL", {"is_emulated": True}, "Rosetta", "without --platform", OF_BUILD),
        ("EINVAL", {}, "emulation or a container's profile", "Docker's default", OF_BUILD),
        ("ENOSYS", {"has_known_processor": False}, "64-bit Python", "such a Python", OF_BUILD),
        ("EINVAL", {"release": "5.6.19"}, "5.6.19 is too old", "5.7", OF_SYSTEM),
        ("EPERM", {"release": "5.7.0"}, "profile", "Docker's default", OF_SYSTEM),
        ("EPERM", {"release": "5.10.0"}, "profile", "Docker's default", OF_SYSTEM),
        ("EINVAL", {"release": "4.4.0", "version": GVISOR}, "gVisor", "runc", OF_SYSTEM),
        ("EINVAL", {"release": "4.19.0-gvisor"}, "gVisor", "runc", OF_SYSTEM),
        ("EINVAL", {"release": "4.4.0-19041-Microsoft"}, "WSL 1", "WSL 2", OF_SYSTEM),
        ("ENOSYS", {"has_seccomp": False, "is_emulated": True}, "lacks", "CONFIG_", OF_SYSTEM),
        ("EBUSY", {"release": "6.6.87-microsoft-standard-WSL2"}, "since WSL", "=nat", OF_SYSTEM),
        ("EBUSY", {}, "another sandbox", "networkingMode=nat", OF_SYSTEM),
        ("EMFILE", {}, "Too many open files", "", ""),
    ],
)
def test_each_cause_has_its_remedy(number, facts, cause, remedy, kind):
    number = getattr(errno, number)
    found = explain_refusal(OSError(number, os.strerror(number)), LINUX._replace(**facts))
    assert (cause in found.text, remedy in found.hint, found.kind) == (True, True, kind)


@pytest.mark.integration
def test_this_system_has_none():
    assert try_sandbox() is None


def run_dev(folder, dev, application, program=APPLICATION):
    """Return the warning, which must come before any request, the report and the status."""
    shutil.copy(ROOT / "examples/races/cards.py", folder)
    (folder / "main.py").write_text(program)
    words = "timeout", str(PATIENCE_S), *dev, "dev", "--races", "--", *application, "main.py"
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    variables = clean_environment() | {"XDG_STATE_HOME": str(folder)}
    with subprocess.Popen(words, cwd=folder, env=variables, text=True, **pipes) as process:
        warning = read_until(process, "warning").splitlines(keepends=True)[-1]
        process.stdin.close()
        assert "warning" not in process.stderr.read()
        return warning, process.stdout.read(), process.wait()


def assert_said_once(result, *words):
    warning, report, status = result
    assert warning.startswith(WARNING)
    assert [word for word in words if word not in warning] == []
    assert report.startswith("credited\ncredited\n")
    assert report.count("raced:") <= 1
    assert f"unknown: replay: {warning.removeprefix('spanproof: warning: ')}" in report
    assert status == 3


def find_start(cause):
    """Return the words that start Python with this obstacle."""
    if cause != "emulation":
        return [*below(cause), sys.executable]
    if not shutil.which(QEMU):
        pytest.skip(f"no {QEMU} on this machine")
    return [QEMU, sys.executable]


@pytest.mark.extended
def test_outside_linux_dev_goes_on(tmp_path):
    result = run_dev(tmp_path, [sys.executable, "-c", ELSEWHERE], [sys.executable])
    assert_said_once(result, "only Linux", "docs/races-in-a-container.md")
    assert (ROOT / "docs/races-in-a-container.md").exists()


@pytest.mark.extended
def test_below_a_listener_dev_goes_on(tmp_path):
    result = run_dev(tmp_path, [*find_start("listener"), "-m", "spanproof"], [sys.executable])
    assert_said_once(result, "WSL's mirrored network", "networkingMode=nat")


@pytest.mark.extended
@pytest.mark.parametrize(
    ("cause", "words"),
    [
        ("EPERM", "profile of a container"),
        pytest.param("emulation", "runs under emulation", marks=pytest.mark.extended),
    ],
)
def test_only_the_application_has_the_obstacle(cause, words, tmp_path):
    result = run_dev(tmp_path, [sys.executable, "-m", "spanproof"], find_start(cause))
    assert_said_once(result, words)


@pytest.mark.extended
@pytest.mark.parametrize("orm", ["Django", "SQLAlchemy"])
def test_an_old_python_with_sqlite(orm, tmp_path):
    if not (python := os.environ.get("SPANPROOF_OLDEST_LIBRARIES")):
        pytest.skip("`.ci/run` installs the oldest libraries, on Python 3.9")
    engine = "import sys, sqlalchemy; sqlalchemy.create_engine('sqlite://'); sys.stdin.readline()"
    dev, program = [sys.executable, "-m", "spanproof"], DJANGO if orm == "Django" else engine
    assert run_dev(tmp_path, dev, [python], program)[0].startswith(WARNING + OLD_SQLITE)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("cause", "words"),
    [
        ("listener", "help: run outside that sandbox, or set networkingMode=nat"),
        ("kill", "kills a process that tries it"),
        pytest.param("emulation", "runs under emulation", marks=pytest.mark.extended),
    ],
)
def test_a_test_gets_the_same_cause(cause, words):
    code = "from spanproof.testing import assert_no_race; assert_no_race(print)"
    command = [*find_start(cause), "-c", code]
    result = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
    assert "ReplayError: not replayed: this system cannot confine a replay" in result.stderr
    assert words in result.stderr
