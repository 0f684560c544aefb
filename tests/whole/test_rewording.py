"""With other words in every message, the verdicts, ranks and states stay the same."""

import ast
import json
import os
import re
import shutil
import subprocess
import sys

import pytest
from tests.support.dev_runs import find_port, get, read_until, running
from tests.support.helpdesk import running_helpdesk
from tests.support.paths import ROOT
from tests.support.race_sessions import CLUB, PROGRAMS, Session, apply_fixes
from tests.support.rewording import decide_transcripts, reword, write_reworded_copy


@pytest.mark.every_case
@pytest.mark.parametrize(
    "test",
    [
        'message.endswith(" crashes in a loop")',
        '"in a loop" in message',
        'message == "GET / crashes in a loop"',
        "message.endswith(ENDING)",
        're.search(r"crashes\\s+in", message)',
    ],
)
def test_code_that_reads_a_message_notices_the_rewording(test):
    source = (
        "import re\nENDING = ' crashes in a loop'\n"
        f"message = f'{{\"GET /\"}} crashes in a loop'\nis_found = bool({test})"
    )
    reword(reworded := ast.parse(source))
    for tree, is_found in ((ast.parse(source), True), (reworded, False)):
        exec(compile(tree, "", "exec"), names := {})
        assert names["is_found"] is is_found


@pytest.fixture(scope="module")
def copy(tmp_path_factory):
    folder = tmp_path_factory.mktemp("reworded")
    assert write_reworded_copy(folder) > 10_000
    return str(folder)


@pytest.mark.thorough
def test_each_finding_code_keeps_its_verdict_and_its_rank(copy, tmp_path):
    command = sys.executable, "-m", "tests.support.rewording", tmp_path / "reworded"
    printed = subprocess.check_output(command, cwd=ROOT, env=os.environ | {"PYTHONPATH": copy})
    reworded, decided = json.loads(printed), decide_transcripts(tmp_path / "plain")
    assert sum(len(decisions) > 1 for decisions in decided.values()) > 150
    assert reworded == decided


@pytest.mark.thorough
def test_edits_give_the_same_states(copy, tmp_path, monkeypatch):
    def visit(url, *edit):
        """Return the state and the harm of each finding, and what the edit did to it."""
        if edit:
            dev.edit(*edit)
        dev.send(url)
        dev.read_until(f"^GET {re.escape(url)} ")
        cards = (card for card in dev.list_cards() if card["operation"].endswith(url.split("?")[0]))
        return [(card["state"], card["harm"], card["change"]) for card in cards]

    monkeypatch.setenv("PYTHONPATH", copy)
    template, author = "templates/board.html", "{{ ticket.author.name }}"
    with running_helpdesk(tmp_path) as dev:
        states = [
            visit("/board"),
            visit("/board", template, "</li>", "{{ ticket.queue.name }}</li>"),
            visit("/board", template, author + "{{ ticket.queue.name }}", ""),
            visit("/board", template, "<li>", f"<li>{author}"),
            visit("/export"),
            visit("/export?format=csv", "manage.py", "}[name]", "}.get(name)"),
            visit("/export"),
            visit("/warm"),
        ]
        assert "in one request" not in dev.finish()
    assert states == [
        [("open", "time_lost", "")],
        [("open", "time_lost", "worse")],
        [("not_seen", "time_lost", "fixed")],
        [("regressed", "time_lost", "back")],
        [("open", "failure", "")],
        [("open", "failure", "unconfirmed")],
        [("not_seen", "failure", "fixed")],
        [("open", "minor", "")],
    ]


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can confine a replay")
def test_races_get_the_same_ranks_and_their_fixes_are_confirmed(copy, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(PROGRAMS, tmp_path / "app"))
    variables = {"PYTHONPATH": copy, "DRIVER": "sqlite", "XDG_STATE_HOME": str(tmp_path)}
    port = find_port()
    words = "--races", "--also", "json=report.json", "--", *CLUB, str(port)
    with running(*words, **variables, PYTEST_CURRENT_TEST="") as process:
        get(process, port, "/process")
        session = Session(process, port)
        session.send("/members/1/visits")
        read_until(process, "replay.wrong_rows")
        session.send("/vouchers/1/redeem")
        read_until(process, "replay.guard_passed_twice")
        session.edit(lambda source: f"# another first line\n{source}")
        session.send("/vouchers/1/redeem")
        read_until(process, "unchanged: replay.guard_passed_twice")
        session.edit(apply_fixes)
        session.send("/vouchers/1/redeem")
        read_until(process, "fixed: replay.guard_passed_twice")
        session.send("/lockers", name="blue")
        for path in ("/tags", "/announcements"):
            session.send(path)
        session.send("/vouchers/2", "DELETE")
        found = session.end()
    ranks = "lasting_damage", "guard_passed_twice", "wrong_rows", "server_error", "harmless"
    assert tuple(code for code, _route in found) == ranks
    assert "POST /announcements" in session.out  # it cannot be raced
    assert "was not raced" not in session.out
