"""The probe reaches a Node process however it is started, or else that process is named."""

import json
import os
import shlex
import shutil
import socket
import subprocess
import sys
from contextlib import chdir
from pathlib import Path

import pytest
from tests.support.dev_runs import DEV
from tests.support.node_packages import write_package
from tests.support.node_runs import OFFLINE, NodeSpool
from tests.support.paths import ROOT
from tests.support.server import clean_environment

from spanproof.serve.dev import node
from spanproof.serve.dev.unprobed import describe_unprobed, names_process

NODE = shutil.which("node")
pytestmark = [pytest.mark.integration, pytest.mark.skipif(not NODE, reason="needs Node")]
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")

CHILD = """console.log(JSON.stringify({ ...process.env, title: process.title,
    isProbed: Symbol.for("spanproof.probe") in process }))"""
OWN = "NODE_OPTIONS=--title=mine"
INHERIT = "{ env, stdio: 'inherit' }"
LISTEN = "require('net').createServer().listen({}, () => console.log(1))"
ON_PORT = LISTEN.format("0, '127.0.0.1'")
WAIT = "; console.log(1); process.stdin.resume()"


@pytest.fixture
def spool(tmp_path):
    (folder := tmp_path / "a 'spool'").mkdir()
    (tmp_path / "child.js").write_text(CHILD)
    (tmp_path / "package.json").write_text(json.dumps({"scripts": {"dev": "./start.sh"}}))
    (tmp_path / "start.sh").write_text(f"#!/bin/sh\nexport {OWN}\nnode child.js")
    (tmp_path / "start.sh").chmod(0o755)
    return NodeSpool(folder, tmp_path)


@pytest.fixture
def node_22(spool, monkeypatch):
    if newest := os.environ.get("SPANPROOF_NEWEST_NODE"):
        monkeypatch.setenv("PATH", newest, prepend=os.pathsep)
    spool.require_node_22()


def start(spool, *words):
    """Return what the child has seen, with the environment that `dev` gives this command."""
    environment = spool.make_environment()
    with chdir(spool.project):
        environment |= node.install_shim(environment, words)
        return json.loads(subprocess.check_output(words, env=environment, timeout=120))


@pytest.mark.extended
@pytest.mark.parametrize(
    "call",
    [
        f"spawn(process.execPath, ['child.js'], {INHERIT})",
        f"spawnSync(process.execPath, ['child.js'], {INHERIT})",
        f"execFileSync('node', ['child.js'], {INHERIT})",
        f"execSync('node child.js', {INHERIT})",
        "fork('child.js', { env, execArgv: [] })",
        "exec('node child.js', { env }).stdout.pipe(process.stdout)",
    ],
)
def test_a_child_with_its_own_environment_keeps_that_and_gets_the_probe(spool, call):
    env = {"PATH": os.environ["PATH"], "NODE_OPTIONS": "--title=mine", "OWN": "1"}
    script = f"const env = Object.freeze({json.dumps(env)}); require('child_process').{call}"
    seen = start(spool, "node", "-e", script)
    assert (seen["isProbed"], seen["SPANPROOF_SPOOL"]) == (True, str(spool.folder))
    assert (seen["title"], seen["OWN"], seen["PATH"]) == ("mine", "1", env["PATH"])
    assert spool.read_unseen() == []


@pytest.mark.extended
@pytest.mark.parametrize(
    "words",
    [
        ["./start.sh"],
        ["sh", "-c", f"{OWN} node child.js"],
        ["env", OWN, "node", "child.js"],
        ["npm", "run", "--silent", "dev"],
        ["node", "-e", f"child_process.execSync('{OWN} node child.js', {{ stdio: 'inherit' }})"],
        ["node", "--no-warnings", "-e", "child_process.fork('child.js', { execArgv: [] })"],
    ],
    ids=" ".join,
)
def test_a_script_may_replace_the_options(spool, words):
    seen = start(spool, *words)
    assert seen["isProbed"]
    assert seen["NODE_OPTIONS"].count("register.cjs") == 1
    assert (seen["title"] == "mine") == ("--no-warnings" not in words)
    assert str(spool.folder) not in seen["PATH"]


@pytest.mark.extended
def test_a_thread_with_its_own_environment_gets_the_probe(spool):
    seen = start(spool, "node", "-e", "new worker_threads.Worker('./child.js', { env: { A: 1 } })")
    assert (seen["isProbed"], seen["A"], "PATH" in seen) == (True, "1", False)


@pytest.mark.usefixtures("node_22")
def test_node_may_run_the_script_itself(spool):
    assert start(spool, "node", "--run", "dev")["isProbed"]


@pytest.mark.skipif(not Path("/bin/bash").exists(), reason="needs bash, since dash drops it")
def test_a_variable_with_an_odd_name_survives(spool):
    assert start(spool, "env", OWN, "a.b=1", "node", "child.js")["a.b"] == "1"


def test_the_probe_needs_only_its_option_and_no_file_of_the_run(spool):
    options = {"NODE_OPTIONS": spool.make_environment()["NODE_OPTIONS"]}
    command = [NODE, spool.project / "child.js"]
    assert json.loads(subprocess.check_output(command, env=options))["isProbed"]
    assert spool.read_notices() == [{"started": "Node"}]
    shutil.rmtree(spool.folder)  # as for a daemon that outlives `dev`
    assert subprocess.check_output(command, env=options)


@pytest.mark.usefixtures("node_22")
def test_other_programs_and_confined_children_get_nothing(spool):
    script = """for (const [file, ...words] of [["/usr/bin/env"], ["/bin/sh", "-c", "echo $PATH"],
        [process.execPath, "--permission", "--no-warnings", "-p", "process.env"]])
        console.log(`${child_process.execFileSync(file, words, { env: { PATH: "/bin" } })}`)"""
    assert "/bin" in spool.compare("-e", script)


def confine(spool, *allowed):
    """The command for child.js under the permission model."""
    is_old = spool.run("--version")[1].startswith("v20")
    model = "--experimental-permission" if is_old else "--permission"
    return ["node", "--no-warnings", model, *allowed, "child.js"]


@pytest.mark.extended
@pytest.mark.parametrize("through", [[], ["npm", "run", "--silent", "confined"]])
@pytest.mark.parametrize("may_write", [False, True])
def test_a_confined_application_starts_and_is_traced_or_named(spool, through, may_write):
    readable = "*" if may_write else f"{spool.project}/*"
    words = confine(spool, f"--allow-fs-read={readable}", *["--allow-fs-write=*"] * may_write)
    scripts = {"scripts": {"confined": shlex.join(words)}}
    (spool.project / "package.json").write_text(json.dumps(scripts))
    done = subprocess.run(
        [*DEV, "--", *(through or words)],
        cwd=spool.project,
        env=clean_environment() | OFFLINE | {"XDG_CACHE_HOME": str(spool.project / "cache")},
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
    )
    assert json.loads(done.stdout.partition("\n")[0])["isProbed"] == may_write
    assert ("permission model forbids the probe" in done.stderr) != may_write


def test_the_probe_stays_out_if_it_may_read_only_its_first_file(spool):
    first = ROOT / "src/spanproof/probe/node/register.cjs"
    allowed = (f"--allow-fs-read={path}" for path in (first, f"{spool.project}/*"))
    status, output, errors = spool.run(*confine(spool, *allowed)[1:])
    assert (status, errors, json.loads(output)["isProbed"]) == (0, "", False)


@pytest.mark.parametrize(
    ("line", "options", "is_confined"),
    [
        ("node --permission app.js", "", True),
        ("sh -c /usr/bin/node --inspect --experimental-permission app.js", "", True),
        ("npm start", "--permission", True),
        ("node app.js --permission admin", "", False),
        ("node --permission --allow-fs-read=* app.js", "", True),
        ("node --permission --allow-fs-read=* --allow-fs-write=/spool/* app.js", "", False),
        ("node --permission --allow-fs-read=* --allow-fs-write=/other app.js", "", True),
        ("node --permission app.js", "--allow-fs-read=/ --allow-fs-write=*", False),
    ],
)
def test_which_commands_may_not_use_the_probe(line, options, is_confined):
    assert node.is_confined(line.split(), options, Path("/spool/1").resolve()) == is_confined


def name_processes(spool, script, environment):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    words = [NODE, "--require", "fs", script, "secret"]
    with subprocess.Popen(words, cwd=spool.project, env=environment, **pipes) as child:
        try:
            assert child.stdout.readline()
            return [one for one in describe_unprobed(os.getpid()) if str(script) in one]
        finally:
            child.kill()


@pytest.mark.extended
@on_linux
@pytest.mark.parametrize(
    ("source", "activity"),
    [
        (ON_PORT, "listens for requests"),
        (LISTEN.format("'a.sock'"), "listens for requests"),
        (f"require('fs').openSync('shop.db', 'w'){WAIT}", "uses a database"),
        ("require('net').connect(PORT, '127.0.0.1', () => console.log(1))", "uses a database"),
        (f"require('fs').openSync('shop.log', 'w'){WAIT}", ""),
    ],
)
def test_a_process_without_the_probe_is_named_if_it_matters(spool, source, activity):
    with socket.create_server(("127.0.0.1", 0)) as database:
        port = database.getsockname()[1]
        url = {"DATABASE_URL": f"postgres://me:secret@127.0.0.1:{port}/shop"}
        (spool.project / "api.js").write_text(source.replace("PORT", str(port)))
        named = name_processes(spool, "api.js", url)
        expected = [f"the Node process of api.js {activity}"] * bool(activity)
        assert [one.partition(",")[0] for one in named] == expected
        assert all(map(names_process, named))
        (spool.project / "a.sock").unlink(missing_ok=True)
        assert name_processes(spool, "api.js", spool.make_environment(**url)) == []


@on_linux
def test_a_title_does_not_hide_the_probe(spool):
    (spool.project / "api.js").write_text(f"process.title = 'api.js'.padEnd(9999);{ON_PORT}")
    assert name_processes(spool, "api.js", spool.make_environment()) == []
    assert len(name_processes(spool, "api.js", {})) == 1


@on_linux
@pytest.mark.parametrize(("package", "n_named"), [("tsx", 0), ("n8n", 1)])
def test_a_tool_is_not_named_but_an_installed_application_is(spool, package, n_named):
    script = write_package(spool.project, package, ON_PORT)
    assert len(name_processes(spool, script, {})) == n_named
