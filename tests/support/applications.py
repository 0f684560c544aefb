"""The examples as running applications, for tests of the page and for the manual's pictures."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from contextlib import contextmanager, suppress
from urllib.error import URLError
from urllib.request import ProxyHandler, build_opener

from tests.support.paths import ROOT
from tests.support.ports import reserve_port
from tests.support.server import PATIENCE_S, clean_environment

SHOP = """import sys, pathlib
from examples.shop.__main__ import hosts_for, parser, run_shop
args = parser("").parse_args(["--faults", sys.argv[1], "--seed", sys.argv[1]])
run_shop(args, hosts_for(args), pathlib.Path(sys.argv[2]), sys.argv[3])"""
_MARK = 'Path(__file__).with_name("loaded").touch()'


def run_shop(faults, folder, endpoint):
    """The spans in which each fault struck, by the shop's own account."""
    folder.mkdir()
    command = [sys.executable, "-c", SHOP, faults, folder, endpoint]
    subprocess.run(command, cwd=ROOT, env=clean_environment(), check=True)
    return {
        path.stem: [json.loads(line) for line in path.read_text().splitlines()]
        for path in folder.glob("*.struck")
    }


@contextmanager
def running_django(folder, *, is_fixed=False):
    """The example under `dev`: (the port of the page, a function that gives the text of /books)."""
    shutil.copytree(ROOT / "examples/dev", folder, dirs_exist_ok=True)
    if is_fixed:
        _write_fix(folder)
    address = f"127.0.0.1:{reserve_port()}"
    command = [sys.executable, "-m", "spanproof", "dev", "--", sys.executable, "manage.py"]
    with subprocess.Popen(
        [*command, "runserver", address],
        cwd=folder,
        env=clean_environment() | {"XDG_STATE_HOME": str(folder / ".state")},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    ) as process:

        def open_books():
            """It waits while the application starts or reloads."""
            for _ in range(20 * PATIENCE_S):
                try:
                    with build_opener(ProxyHandler({})).open(f"http://{address}/books") as answer:
                        return answer.read().decode()
                except (URLError, ConnectionError):
                    with suppress(subprocess.TimeoutExpired):
                        raise AssertionError(f"dev ended with {process.wait(0.05)}") from None
            raise TimeoutError

        try:
            line = next(line for line in process.stderr if "at http" in line)
            yield int(re.search(r":(\d+)/", line)[1]), open_books
        finally:
            os.killpg(process.pid, signal.SIGINT)
            process.communicate(timeout=PATIENCE_S)


def _write_fix(folder):
    source = (folder / "manage.py").read_text()
    fixed = source.replace("objects.all()", 'objects.select_related("author")')
    (folder / "manage.py").write_text(fixed.replace("\nurlpatterns", f"\n{_MARK}\nurlpatterns"))


def fix_django(folder, open_books):
    """Sends one request, without the N+1. The old process gets none: a reload can cut it off."""
    _write_fix(folder)
    for _ in range(20 * PATIENCE_S):
        if (folder / "loaded").exists():
            assert "Author 20" in open_books()
            return
        time.sleep(0.05)  # Django looks for changes once a second
    raise TimeoutError
