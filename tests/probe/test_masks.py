"""Reports and both probes hide the same credentials, and `dev` stores no random key."""

import json
import random
import re
import shutil
import subprocess
import sys

import pytest
from tests.support.dev_runs import DEV
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.paths import ROOT
from tests.support.planted_keys import Keys
from tests.support.properties import draw_seeds
from tests.support.request_worlds import Script
from tests.support.server import PATIENCE_S, clean_environment
from tests.support.transcript import Folder

import spanproof
from spanproof.findings.credentials import hide_credentials
from spanproof.probe.masks import mask_attribute, mask_message, mask_own_query, mask_query
from spanproof.serve.masking import mask_request

URL = "https://db/a.json?auth={0}&author=ann&JWT={0}&x-auth={0}&user_jwt={0}&authuser=1"
SHOWN, HIDDEN = URL.format("ab.cd"), URL.format("REDACTED")
PROGRAMS = ROOT / "tests/probe/programs"
PLACES = "own path", "own query", "path", "query", "header", "statement", "message", "log"
needs_node = pytest.mark.skipif(not shutil.which("node"), reason="needs Node")


@pytest.mark.parametrize("hide", [hide_credentials, mask_message, mask_query])
def test_python(hide):
    assert hide(SHOWN) == HIDDEN


def test_a_url_within_a_parameter():
    assert hide_credentials("/?to=a%3Fjwt%3Dab.cd%26n%3D1") == "/?to=a%3Fjwt%3DREDACTED%26n%3D1"


def draw_texts(seed):
    """Keys, parts of keys and their look-alikes, between the signs that decide on them."""
    chance, keys = random.Random(seed), Keys(seed)
    signs = (
        *("/", "/", "?a=", "&b=", "#", " ", " ", ".", "'", '"', '= "', "%2F", "+", ":", "-- ", "."),
        *("https://a.example/", "file:///", "GET ", "POST api /", "/tmp/", "/api/v1/", "trace_id="),
        *(".py:3", ".json", "SELECT a FROM t ", "?key=AIza", "/bot12:", "?secret_key=", "REDACTED"),
        *("123e4567-e89b-42d3-a456-426614174000", "AbstractAutowireCapableBeanFactory", "eyJ"),
    )
    for nth in range(400):
        parts = (chance.choice([*signs, *[keys[nth], keys[-nth][:20]] * 6]) for _ in range(6))
        yield "".join(parts)


@pytest.mark.extended
@needs_node
@pytest.mark.parametrize("seed", draw_seeds(3))
def test_node_masks_as_python_does(seed):
    texts = [SHOWN, *draw_texts(seed)]
    names = "url.full", "url.query", "db.statement", "exception.message", "a", "code.file.path"
    script = """
        const masks = require(process.argv[1]), [texts, keys] = JSON.parse(fs.readFileSync(0));
        const mask = (text) => keys.map((key) => masks.maskAttribute(key, text));
        JSON.stringify([texts.map(mask), masks.maskText(texts[0])]);
    """
    command = ["node", "-p", script, ROOT / "src/spanproof/probe/node/masks.cjs"]
    answer = subprocess.check_output(command, input=json.dumps([texts, names]), text=True)
    masked = [[mask_attribute(name, text) for name in names] for text in texts]
    assert json.loads(answer) == [masked, HIDDEN]
    assert sum(one[0] != one[4] for one in masked) > 20


def test_a_mask_keeps_equal_keys_equal_and_others_apart():
    keys = Keys(0)
    one, other = (mask_attribute("url.path", f"/a/{keys[n]}") for n in range(2))
    assert re.fullmatch(r"/a/REDACTED\d{8}", one)
    assert one != other
    assert mask_attribute("url.full", f"http://b/a/{keys[0]}") == f"http://b{one}"
    assert mask_attribute("url.path", one) == one


def test_a_query_is_masked_before_it_is_cut():
    assert re.fullmatch(r"q=Oslo&state=REDACTED\d{8}", mask_own_query(f"q=Oslo&state={Keys(0)[0]}"))


@pytest.mark.parametrize(
    ("statement", "is_masked"),
    [
        ("SELECT 1 /* {} */", True),
        ('SELECT 1 FROM t WHERE a = "{}"', True),
        ("GET session:{}", True),
        ('SELECT "a" AS "{0}" FROM "{0}" WHERE b = "{0}"."c"', False),
    ],
)
def test_the_values_of_a_statement_are_masked_and_its_names_stay(statement, is_masked):
    text = statement.format(Keys(0)[0])
    assert (mask_attribute("db.query.text", text) != text) == is_masked


@pytest.mark.integration
def test_masked_spans_give_the_same_findings_and_identities(tmp_path):
    chance, world, web = random.Random(0), Script(), host("web")
    request = world.add(web, "GET /", SERVER, 0, 300, None, {"http.route": "/"})
    for nth in range(12):
        url = f"http://blobs/{chance.randbytes(20).hex()}?access_token={Keys(0)[0]}"
        asked = {"http.request.method": "GET", "url.full": url}
        world.add(web, "GET", CLIENT, 20 * nth, 19, request, asked)
    whole = b"".join(span.encoded() for span in world.spans)
    masked = mask_request("traces", whole)
    assert masked != whole
    found = [
        [(one.code, one.identity) for one in spanproof.check(data).findings]
        for data in (whole, masked)
    ]
    assert found[0] == found[1]
    assert {"pattern.n_plus_one", "convention.credentials"} <= {code for code, _ in found[0]}


@pytest.mark.integration
@pytest.mark.parametrize(
    "command",
    [
        (sys.executable, "with_keys.py", "probe"),
        (sys.executable, "with_keys.py", "sdk"),
        (sys.executable, "with_keys.py", "otlp"),
        pytest.param(("node", "with_keys.cjs"), marks=needs_node),
    ],
)
@pytest.mark.parametrize("seed", draw_seeds(1))
def test_no_key_is_in_what_a_probe_writes_or_dev_stores(command, seed, tmp_path):
    keys = Keys(seed)
    shutil.copy(PROGRAMS / command[1], tmp_path)
    done = subprocess.run(
        [*DEV, "--http", "127.0.0.1:0", "--data", "kept", "--all", "--", *command],
        cwd=tmp_path,
        env=clean_environment() | {"KEYS": json.dumps({place: keys[place] for place in PLACES})},
        capture_output=True,
        text=True,
        check=False,
        timeout=PATIENCE_S,
    )
    stored = Folder(tmp_path).run("spanproof convert kept - --format otlp-jsonl").out
    assert "pattern.n_plus_one" in done.stdout, done.stderr
    assert re.search(r"appid=REDACTED\d{8}&q=Oslo", stored)
    assert re.search(r"Invalid key REDACTED\d{8}", stored)
    assert keys.find_leaks(stored + done.stdout + done.stderr) == {}
    assert keys.find_leaks((tmp_path / "spooled").read_text()) == {}
