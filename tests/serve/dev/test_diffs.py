"""The terminal, the page, MCP and JSON offer the same diffs, and none changes another answer."""

import ast
import json
import shutil
import subprocess
import sys

import pytest
from tests.support.helpdesk import running_in_terminal
from tests.support.paths import ROOT

from spanproof.findings.fixes import list_changes

pytestmark = pytest.mark.integration

pytest.importorskip("fastapi")
pytest.importorskip("sqlalchemy")
ROUTES = "/stories", "/credits", "/search", "/search?after=9", "/newest", "/count"


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(ROOT / "tests/serve/newsroom", tmp_path / "newsroom"))
    return tmp_path / "newsroom"


@pytest.fixture
def dev(folder):
    variables = {"COLUMNS": "1000", "TERM": "xterm", "XDG_STATE_HOME": str(folder.parent / "state")}
    words = ["--also", "json=report.json", "--", "sh"]
    with running_in_terminal(folder, words, variables) as session:
        session.script = "newsroom.py"
        yield session


def list_offers(dev):
    """End it, and return the diff and the advice of each route, on which all outputs agree."""
    pytest.importorskip("mcp")
    from tests.support.assistant import open_tools

    live, cards = dev.text, dev.list_cards()
    listed = open_tools(dev.folder, f"http://127.0.0.1:{dev.port}").ask("check")
    closing = dev.finish()
    findings = json.loads((dev.folder / "report.json").read_text())["findings"]
    offers = {f["evidence"]["operation"]: (f["fix"].get("diff", ""), f["help"]) for f in findings}
    assert {card["operation"]: (card.get("diff", ""), card["advice"]) for card in cards} == offers
    added = [one for diff, _advice in offers.values() for one in list_changes(diff)]
    for text in (live, listed, closing):
        assert all(f"help: {advice}\n" in text for _diff, advice in offers.values()), text
        assert all(one in text for one in added)
    assert listed.count("  - ") == closing.count("  - ") == sum(one[0] == "-" for one in added)
    return offers


def ask(*routes):
    lines = subprocess.check_output([sys.executable, "newsroom.py", *routes], text=True)
    return [ast.literal_eval(line.partition(" ")[2]) for line in lines.splitlines()]


def visit(dev, *routes):
    for route in routes:
        dev.send(route)
        dev.read_until(r"^  help: .*\n")


def test_no_diff_changes_a_request_that_was_not_made(dev):
    before = ask(*ROUTES)
    visit(dev, "/credits", "/search", "/newest", "/count")
    assert "new advice at newsroom.py:46: " in dev.text
    offers = list_offers(dev)
    assert (
        "only in the route that loops, or once the route at newsroom.py:63"
        in offers["GET /credits"][1]
    )
    assert "may begin at newsroom.py:50 or newsroom.py:52" in offers["GET /search"][1]
    assert offers["GET /newest"][1].endswith("would load more too: GET /count")
    assert [route for route, (diff, _advice) in offers.items() if diff] == ["GET /newest"]
    subprocess.run(["git", "apply"], input=offers["GET /newest"][0], text=True, check=True)
    assert ask(*ROUTES) == before


@pytest.mark.extended
def test_with_a_response_model_the_diff_is_safe(dev):
    dev.edit("newsroom.py", '"/stories"', '"/stories", response_model=list[Numbered]')
    before = ask(*ROUTES)
    visit(dev, "/credits")
    ((diff, _advice),) = list_offers(dev).values()
    subprocess.run(["git", "apply"], input=diff, text=True, check=True)
    assert ask(*ROUTES) == before


@pytest.mark.extended
def test_the_terminal_withdraws_a_diff_that_a_later_request_rules_out(dev):
    visit(dev, "/newest", "/rename")
    assert "selectinload(Story.writer))).all()" in dev.text.partition("diff withdrawn at")[0]
    assert "diff withdrawn" in dev.text
    ((diff, advice),) = list_offers(dev).values()
    assert (diff, "reads these relations after a write" in advice) == ("", True)
