"""The recipe of `examples/races`, in namespaces. Its files give the command and the variables."""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest
import yaml
from tests.support.paths import ROOT
from tests.support.race_sessions import PROGRAMS
from tests.support.server import PATIENCE_S, clean_environment
from tests.support.two_hosts import APP, start_hosts

EXAMPLE = ROOT / "examples/races"
SERVICES = yaml.safe_load((EXAMPLE / "compose.yaml").read_text())["services"]
COMMAND, VARIABLES = shlex.split(SERVICES["app"]["command"]), SERVICES["app"]["environment"]
HOSTS = "SPANPROOF_RACE_HOSTS"
# As Docker forwards a published port, it goes to the container's address, with the browser's Host.
BROWSER = """
import sys, time
from http.client import HTTPConnection
method, host, port, path = sys.argv[1:]
while True:
    connection = HTTPConnection(host, int(port))
    try:
        connection.request(method, path, headers={"Host": f"127.0.0.1:{port}"})
        break
    except ConnectionRefusedError:
        time.sleep(0.05)
print(connection.getresponse().status, end="")
"""


@pytest.fixture(scope="module")
def hosts():
    with start_hosts(SERVICES["db"]["environment"]) as started:
        yield started


def click(hosts, folder, variables):
    """Return the output of the recipe's command, in which the user redeems the card once."""

    def send(method, published, path):
        words = sys.executable, "-c", BROWSER, method, APP, published.split(":")[2], path
        return subprocess.check_output([*inside, *words], text=True, timeout=PATIENCE_S)

    shutil.copytree(EXAMPLE, folder / "app")
    inside = hosts.in_app(folder / "app")
    application, page = SERVICES["app"]["ports"]
    # The image has both programs on its path.
    words = [[sys.executable, "-m", w] if w in ("spanproof", "flask") else [w] for w in COMMAND]
    with subprocess.Popen(
        [*inside, *(word for part in words for word in part)],
        env=clean_environment() | {"XDG_STATE_HOME": str(folder), HOSTS: ""} | variables,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
    ) as dev:
        try:
            assert send("GET", application, "/") == "200"
            assert send("POST", application, "/cards/1/redeem") == "200"
            assert send("GET", page, "/") == "200"
            dev.terminate()  # as `docker compose stop` does
            return dev.communicate(timeout=PATIENCE_S)[0]
        finally:
            with suppress(ProcessLookupError):
                os.killpg(dev.pid, signal.SIGKILL)


@pytest.mark.extended
def test_the_recipe_proves_the_race_and_leaves_nothing(hosts, tmp_path):
    output = click(hosts, tmp_path, VARIABLES)
    assert "replay.guard_passed_twice: POST /cards/<int:number>/redeem twice at once" in output
    assert "on a copy of the PostgreSQL database" in output
    assert "unknown" not in output  # so the catalog was read too
    database = SERVICES["db"]["environment"]["POSTGRES_DB"]
    assert hosts.ask(database, "SELECT id, is_used FROM card") == [(1, True)]
    assert hosts.ask(database, "DELETE FROM credit RETURNING euros") == [(50,)]
    assert not hosts.list_copies()


@pytest.mark.extended
def test_the_host_is_refused_unless_it_is_allowed(hosts, tmp_path):
    output = click(hosts, tmp_path, VARIABLES | {HOSTS: ""})
    refusal = (
        "POST /cards/<int:number>/redeem was not raced: PostgreSQL at db is on another machine "
        f"(if that server is only for development, set {HOSTS}={VARIABLES[HOSTS]})"
    )
    assert f"warning: {refusal}" in output
    assert f"unknown: replay: {refusal}" in output
    assert "replay.guard_passed_twice" not in output
    hosts.ask(SERVICES["db"]["environment"]["POSTGRES_DB"], "DELETE FROM credit RETURNING id")


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "asyncpg"])
def test_what_allowing_a_host_allows(hosts, driver, tmp_path):
    shutil.copytree(PROGRAMS, tmp_path, dirs_exist_ok=True)
    variables = VARIABLES | {"DRIVER": driver, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    words = sys.executable, "-m", "pytest", "-q", "--tb=short", "on_another_host.py"
    result = subprocess.run(
        [*hosts.in_app(tmp_path), *words],
        env=os.environ | variables,
        capture_output=True,
        text=True,
        timeout=1800,
        check=False,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    assert not hosts.list_copies()


def test_the_recipe_is_native_unprivileged_and_private():
    for service in SERVICES.values():
        assert not service.keys() & {"platform", "cap_add", "privileged", "security_opt"}
        assert all(port.startswith("127.0.0.1:") for port in service.get("ports", ()))
    clone = EXAMPLE / SERVICES["app"]["build"]["additional_contexts"]["spanproof"]
    assert clone.resolve() == ROOT.resolve()


def test_the_dev_container_is_the_same_service():
    folder = EXAMPLE / ".devcontainer"
    settings = json.loads((folder / "devcontainer.json").read_text())
    assert (folder / settings["dockerComposeFile"]).samefile(EXAMPLE / "compose.yaml")
    assert SERVICES[settings["service"]]["volumes"] == [f".:{settings['workspaceFolder']}"]
    assert f"WORKDIR {settings['workspaceFolder']}\n" in (EXAMPLE / "Dockerfile").read_text()


@pytest.mark.integration
def test_the_manual_quotes_the_recipe():
    page = Path(ROOT, "docs/races-in-a-container.md").read_text()
    [quoted] = re.findall(r"(?s)```yaml\n(.*?)```", page)
    assert yaml.safe_load(quoted)["services"] == {"app": SERVICES["app"]}
