"""The user's line under test runners, compilers and bundlers for Node."""

import json
import re
import shutil
import signal
from collections import Counter

import pytest
from tests.support.dev_runs import get, read_until, running
from tests.support.node_packages import write_package
from tests.support.node_runs import OFFLINE, needs_node, serve_registry
from tests.support.paths import ROOT
from tests.support.ports import reserve_port
from tests.support.spools import CLIENT, INTERNAL, flatten, get_place

from spanproof import cli

pytestmark = [pytest.mark.integration, needs_node]
CALL = 'import("./%s").then((typed) => (typed.listRows ?? typed.default.listRows)())'
IN_VITE = """import { createServer } from "vite";
const server = await createServer({ server: { middlewareMode: true, ws: false, watch: null } });
await (await server.ssrLoadModule("./typed.ts")).listRows();
await server.close();"""
BUNDLE = "typed.ts", "--bundle", "--platform=node", "--minify", "--sourcemap"


@pytest.mark.extended
@pytest.mark.parametrize(
    "command", ["node --test", "jest --no-watchman --detectOpenHandles", "vitest run --globals"]
)
def test_each_call_of_a_function_by_a_test_is_a_trace(node_probe, command):
    program, *words = command.split()
    status, *output = node_probe.run(*words, "runners/shop.test.js", program=program)
    assert (status, node_probe.read_unseen()) == (0, []), output
    calls = node_probe.read_spans(CLIENT)
    n_calls = Counter(call["parentSpanId"] for call in calls)
    assert Counter(
        (job["name"], n_calls[job["spanId"]]) for job in node_probe.read_spans(INTERNAL)
    ) == {
        ("findBook", 1): 6,
        ("findLater", 1): 12,
        ("listBooks", 7): 2,
        ("listAtOnce", 6): 1,
        ("listInTurn", 6): 1,
    }
    assert {*map(get_place, calls)} == {
        node_probe.find_mark("runners/shop.cjs", mark) for mark in ("book", "shelf", "turn")
    }


@pytest.mark.extended
@pytest.mark.parametrize("tool", ["tsx", "vitest", "vite", "cjs", "esm"])
def test_typescript_has_its_own_lines_also_in_a_minified_bundle(node_probe, tool):
    folder, command = node_probe.project / "runners", ["node", "main.test.mjs"]
    if tool in ("cjs", "esm"):
        name = "out.cjs" if tool == "cjs" else "out.mjs"
        words = *BUNDLE, f"--format={tool}", f"--outfile={name}"
        assert node_probe.run(*words, program="esbuild", cwd=folder, is_probed=False)[0] == 0
        source = CALL % name
    elif tool == "vitest":
        source = f"test('rows', () => {CALL % 'typed.ts'}, 60_000)"
        command[:1] = "vitest", "run", "--globals"
    elif tool == "tsx":
        source, command[0] = CALL % "typed.ts", tool
    else:
        source = IN_VITE
    (folder / command[-1]).write_text(source)
    status, *output = node_probe.run(*command[1:], program=command[0], cwd=folder)
    assert status == 0, output
    assert len({call["traceId"] for call in node_probe.check_calls("runners/typed.ts")}) == 1


@pytest.mark.parametrize(
    "bundler", ["--turbopack", pytest.param("--webpack", marks=pytest.mark.extended)]
)
def test_next_has_lines_and_routes_and_follows_an_edit(node_probe, bundler, monkeypatch, tmp_path):
    monkeypatch.chdir(node_probe.project / "next")
    page = node_probe.project / "next/app/shelves/[shelf]/page.js"
    flags = [] if node_probe.is_oldest and bundler == "--webpack" else [bundler]
    command = "--data", tmp_path / "data", "--", "next", "dev", "-H", "127.0.0.1", *flags
    with serve_registry() as registry:
        port = reserve_port()
        variables = OFFLINE | node_probe.variables | registry
        variables |= {"PORT": str(port), "PAY_URL": registry["npm_config_registry"]}
        if node_probe.is_oldest:  # as a package, so that it is not the application's code
            source = (node_probe.project / "next/offline.cjs").read_text()
            variables["NODE_OPTIONS"] = f'--import "{write_package(tmp_path, "offline", source)}"'
        with running(*command, **variables) as process:
            for path in ("/api/pay", "/late", "/api/old/1"):
                get(process, port, path)
            assert "20 found" in get(process, port, "/shelves/1")
            live = read_until(process, "help: load the relation")
            assert "GET /shelves/[shelf]: one line makes 20 queries" in live
            assert "--> app/shelves/[shelf]/page.js:4: 20 queries" in live
            page.write_text(
                "\n" + page.read_text().replace("await find(row)", "row").replace("found", "kept")
            )
            while "20 kept" not in get(process, port, "/shelves/1"):
                pass  # until Next.js has seen the edit
            read_until(process, "fixed.*21 → 1 query")
            process.send_signal(signal.SIGINT)
            report = process.communicate()[0]
    assert "crashed with status 500: not paid" in report
    assert "--> app/api/pay/route.js:5" in report
    assert "--> app/late/page.js:2" in report  # although its status is 200
    assert "GET /api/old/[id] crashed" in report
    assert "checked" not in report
    assert cli.main(["convert", str(tmp_path / "data"), str(tmp_path / "spans.json")]) == 0
    resources = json.loads((tmp_path / "spans.json").read_text())["resourceSpans"]
    spans = [span for one in resources for scope in one["scopeSpans"] for span in scope["spans"]]
    places = {get_place(flatten(span["attributes"])) for span in spans if span["kind"] == CLIENT}
    pay = node_probe.find_mark("next/app/api/pay/route.js", "pay")
    assert places == {pay, *((str(page), line) for line in (4, 8, 9))}


@pytest.mark.extended
@pytest.mark.parametrize("node_probe", ["newest"], indirect=True)
def test_the_example_shows_its_loop_and_then_its_fix(node_probe, monkeypatch, tmp_path):
    node_probe.require_node_22()
    monkeypatch.chdir(shutil.copytree(ROOT / "examples/node", tmp_path / "books"))
    port, server = reserve_port(), tmp_path / "books/server.mjs"
    command = "--", "node", "--watch", server.name
    with running(*command, PORT=str(port), **node_probe.variables) as process:
        get(process, port, "/books")
        assert "--> server.mjs:16: 20 queries" in read_until(process, r"one JOIN or IN \(…\)$")
        joined = server.read_text().replace(
            "* FROM book", "* FROM book JOIN author ON id = author_id"
        )
        server.write_text(re.sub(r"book\.name = .*", "", joined))
        assert any("Restarting" in line for line in process.stdout)
        while '"id"' not in get(process, port, "/books"):
            pass  # until the new process answers
        read_until(process, "fixed.*21 → 1 query")
