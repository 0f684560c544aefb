"""An error is minor in a Node process that runs tests, and fails any other."""

import shutil
import subprocess

import pytest
from tests.support.dev_runs import DEV
from tests.support.server import PATIENCE_S, clean_environment

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(not shutil.which("node"), reason="needs Node"),
]

CRASH = """
const server = require("node:http").createServer((_request, response) => {
  response.writeHead(500, { connection: "close" }).end();
});
server.listen(0, "127.0.0.1", async () => {
  await fetch(`http://127.0.0.1:${server.address().port}/cart`);
  server.close();
});
"""


@pytest.mark.parametrize(
    ("words", "status"),
    [
        (["--test", "cart.cjs"], 0),
        (["cart.cjs"], 1),
        pytest.param(["cart.test.cjs"], 0, marks=pytest.mark.extended),
    ],
)
def test_a_crash_fails_only_outside_tests(tmp_path, words, status):
    (tmp_path / words[-1]).write_text(CRASH)
    done = subprocess.run(
        [*DEV, "--all", "--", "node", *words],
        cwd=tmp_path,
        env=clean_environment(),
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    assert (done.returncode, "status.origin" in done.stdout) == (status, True), done.stdout
