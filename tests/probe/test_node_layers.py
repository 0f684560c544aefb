"""Lines and requests in Node, where a library stands between them and a query."""

import shutil
from collections import Counter

import pytest
from tests.support.node_runs import NodeSpool
from tests.support.spools import CLIENT, INTERNAL, SERVER, get_place

pytestmark = [
    pytest.mark.extended,
    pytest.mark.skipif(not shutil.which("node"), reason="needs Node"),
]

ASK = """const http = require("node:http");
const ask = () => new Promise((done) => http.get("http://127.0.0.1:9").on("error", done));
const later = () => new Promise((done) => setTimeout(() => ask().then(done)));
async function listen(statusCode) {
  const server = http.createServer((_, response) => response.writeHead(statusCode).end());
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  if (statusCode) await (await fetch(`http://127.0.0.1:${server.address().port}`)).text();
}
"""


@pytest.mark.parametrize("node_probe", ["newest"], indirect=True)
@pytest.mark.parametrize("orm", ["bookshelf", "objection", "mikro-orm", "pg-promise"])
def test_a_query_that_nobody_awaits_has_its_line_and_its_request(node_probe, orm):
    node_probe.require_node_22()
    node_probe.compare("orms/layers.mjs", orm)
    paths = {span["spanId"]: span["url.path"] for span in node_probe.read_spans(SERVER)}
    made = Counter(
        (paths[span["parentSpanId"]], span["name"], get_place(span))
        for span in node_probe.read_spans(CLIENT)
        if paths.get(span["parentSpanId"], "/warm") != "/warm"
    )
    assert made == {
        (f"/{n}", name, node_probe.find_mark("orms/layers.mjs", f"{orm} {mark}")): 3
        for n in (1, 2, 3)
        for name, mark in (("SELECT", "reads"), ("UPDATE", "writes"))
    }


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("await ask(); await listen();", [True]),
        ("await listen(); await ask();", [True]),
        ("await ask();", [False]),
        ("await listen(200); await later();", [True, False]),
        ("await listen(503); await later();", [True, True]),
        ("await listen(); for /**/ (const _ of [1, 2]) await ask();", [True, False]),
    ],
)
def test_the_work_before_the_first_answer_is_the_start(tmp_path, body, expected):
    """The comment hides the last loop from the probe, so its second round is a job of its own."""
    (tmp_path / "spool").mkdir()
    spool = NodeSpool(tmp_path / "spool", tmp_path)
    main = f"async function main() {{ await null; {body} process.exit(); }}"
    (tmp_path / "main.js").write_text(f"{ASK}{main}\nmain();")
    assert spool.run("main.js") == (0, "", "")
    assert ["spanproof.start_up" in span for span in spool.read_spans(INTERNAL)] == expected
