"""What `dev` makes of edits, of changed data and of mutes. Each request has a new process.

These tests are of the way from the probe to the terminal. `edits/` has those of the decisions.
"""

import json
import re
import shutil

import pytest
from tests.support.helpdesk import running_helpdesk
from tests.support.paths import ROOT

pytestmark = pytest.mark.integration

JOIN = "manage.py", "Ticket.objects.all()", 'Ticket.objects.select_related("author")'
LOAD_ALL = "manage.py", ".filter(", '.select_related().prefetch_related("notes").filter('
UNRELATED = "manage.py", "warmed = []", "\nwarmed = []"
COMMENT = "  # spanproof: ignore[pattern.n_plus_one]"


@pytest.fixture
def dev(tmp_path):
    with running_helpdesk(tmp_path) as session:
        yield session


@pytest.mark.extended
def test_fewer_rows_are_no_fix(dev):
    assert dev.visit("/board").startswith("200 26 queries N+1")
    for n_rows, remark in ((8, "still N+1"), (1, "list is shorter"), (0, "fix not confirmed")):
        dev.keep_tickets(n_rows)
        dev.edit(*UNRELATED)
        assert remark in dev.visit("/board")
    assert [card["state"] for card in dev.list_cards()] == ["open"]
    assert "1 finding to fix: N+1\n" in dev.finish()


@pytest.mark.extended
def test_a_restart_is_no_edit_and_repeats_are_folded(dev):
    dev.visit("/board")
    dev.send("/board", "/a.css", "/missing")
    dev.read_line("/missing")
    assert "GET /board 1 more time" in dev.text
    assert "1 static file (1 not found)" in dev.text
    assert "unchanged" not in dev.text


@pytest.mark.extended
def test_a_template_makes_it_worse_and_then_fixes_it(dev):
    dev.visit("/board")
    dev.edit("templates/board.html", "</li>", "{{ ticket.queue.name }}</li>")
    assert "worse: 26 → 51 queries" in dev.visit("/board")
    dev.edit("templates/board.html", "{{ ticket.author.name }}{{ ticket.queue.name }}", "")
    assert dev.visit("/board") == "200 1 query fixed: 26 → 1 query"
    dev.edit("templates/board.html", "<li>", "<li>{{ ticket.author.name }}")
    assert "back: 1 → 26 queries" in dev.visit("/board")
    assert [card["state"] for card in dev.list_cards()] == ["regressed"]


@pytest.mark.extended
def test_each_line_of_a_loop_has_its_count_and_one_less_is_better(dev):
    more = "[\n        Note.objects.filter(id=one[0]).count()\n        and cursor"
    dev.edit("manage.py", "[cursor", more)
    dev.visit("/names")
    dev.read_until(
        "a loop makes 50 queries in one request(?s:.*?)\n(.*: 25 queries\n(    .*\n)+){2}"
    )
    dev.edit("manage.py", more, "[cursor")
    assert "better: 51 → 26 queries; one loop is left, at manage.py:" in dev.visit("/names")


@pytest.mark.extended
def test_a_finding_follows_its_line_when_other_edits_move_it(dev):
    line = int(dev.visit("/export").rpartition(":")[2])
    dev.edit(*UNRELATED)
    dev.visit("/missing")
    assert dev.list_cards()[0]["location"].endswith(f"manage.py:{line + 1}")
    assert f'{line + 1} | return {{"csv"' in dev.finish()


@pytest.mark.extended
def test_a_mute_hides_no_other_query_with_the_same_loop(dev):
    other = "other = Ticket.objects.all()\n    [one.author for one in other]"
    dev.edit("manage.py", "return render(", f"{other}\n    return render(")
    assert "and 1 more finding" in dev.visit("/board")
    dev.set_state(dev.list_cards()[0], "muted")
    assert [card["state"] for card in dev.list_cards()] == ["open", "muted"]


@pytest.mark.extended
def test_a_renamed_query_is_neither_fixed_nor_listed_twice(dev):
    dev.visit("/board")
    for _ in range(2):
        dev.edit("manage.py", "show_board", "draw_board")
    assert "unchanged: still N+1" in dev.visit("/board")
    assert len(dev.list_cards()) == 1
    assert "1 finding to fix: N+1\n" in dev.finish()


@pytest.mark.extended
def test_a_fix_names_the_routes_that_were_not_requested_again(dev):
    dev.send("/archive")
    dev.visit("/tickets")
    dev.edit(*LOAD_ALL)
    assert "fixed: 76 → 2 queries" in dev.visit("/tickets")
    assert "in GET /tickets; not requested again: GET /archive [" in dev.finish()


def test_a_crash_is_fixed_only_by_the_request_that_crashed(dev):
    assert re.fullmatch(r"500 0 queries crash: KeyError at manage.py:\d+", dev.visit("/export"))
    dev.read_until("^failure: GET /export crashed with status 500: KeyError: 'pdf'")
    dev.read_until(r"in choose_writer: raises KeyError\n.*\[name\]\n    called from .* in export")
    dev.edit("manage.py", "}[name]", "}.get(name)")
    assert "not confirmed: repeat GET /export" in dev.visit("/export?format=csv")
    assert dev.visit("/export") == "200 0 queries fixed: status 500 → 200"


@pytest.mark.extended
def test_a_slow_first_request_is_reported_only_if_the_second_is_slow_too(dev):
    assert (
        dev.visit("/warm")
        == "200 0 queries slow, probably because the application has just started"
    )
    assert [card["harm"] for card in dev.list_cards()] == ["minor"]
    dev.edit("manage.py", "warmed or ", "")
    dev.send("/warm", "/warm")
    dev.read_until("^slow code: GET /warm spends .* mostly in warm_up")


@pytest.mark.extended
def test_the_report_has_what_is_left_in_the_newest_code(tmp_path):
    with running_helpdesk(tmp_path, "--also", "json=run.json") as dev:
        dev.send("/board")
        dev.visit("/tickets")
        dev.edit(*JOIN)
        dev.edit("manage.py", ".filter(", ".select_related().filter(")
        dev.send("/board")
        dev.visit("/tickets")
        report = dev.finish().partition("failed: 1 finding to fix: N+1; 1 other fixed\n")[2]
    assert "GET /tickets: 26 queries" in report
    assert 'help: add .prefetch_related("notes") to' in report
    assert "passed" not in report
    assert dev.process.returncode == 1
    counts = json.loads((dev.folder / "run.json").read_text())["counts"]
    assert counts == {"pattern.n_plus_one": 1, "pattern.missing_index": 1}  # on note.ticket_id


@pytest.mark.extended
def test_a_comment_accepts_a_finding_for_the_gate_too(tmp_path):
    with running_helpdesk(tmp_path) as dev:
        dev.visit("/board")
        dev.edit(*UNRELATED)
        dev.edit("manage.py", "    return render(", f"  {COMMENT}\n    return render(")
        assert "ignored: by the comment at manage.py:" in dev.visit("/board")
        assert [card["state"] for card in dev.list_cards()] == ["muted"]
        assert "ignored: 1 pattern.n_plus_one" in dev.finish()
    assert dev.process.returncode == 0


@pytest.mark.extended
def test_a_mute_lasts_until_it_is_undone_and_stays_out_of_the_project(tmp_path):
    lines = []
    for state in ("muted", "open", "open"):
        with running_helpdesk(tmp_path) as dev:
            lines.append(dev.visit("/board"))
            files, [card] = {*dev.folder.rglob("*")}, dev.list_cards()
            dev.set_state(card, state)
            text = dev.finish()  # a note on a busy machine may stand between these lines
            for line in ("failed: 1 muted finding\n", "\nmuted: ", "only hides it"):
                assert (line in text) == (state == "muted")
            assert dev.process.returncode == 1
            assert {*dev.folder.rglob("*")} == files
            dev.edit(*UNRELATED)
    assert ["N+1" in line for line in lines] == [True, False, True]


@pytest.mark.extended
def test_without_request_lines_a_change_has_its_own_and_all_fit_the_terminal(tmp_path):
    with running_helpdesk(tmp_path, "--no-requests", columns=60) as dev:
        dev.send("/board")
        dev.read_until("help:")
        dev.edit(*JOIN)
        dev.send("/board")
        dev.read_until("^fixed: N\\+1 at manage.py")
        dev.finish()
    assert "/board 200" not in dev.text
    assert max(map(len, dev.text.splitlines())) <= 60
    assert b"\x1b[1;32mfixed" in dev.screen


def test_other_lines_may_still_run_the_statement_of_a_fixed_loop(dev):
    find = "def find(pk):\n    return Author.objects.get(id=pk).name\n\n\ndef show_board"
    loop = "[find(one.author_id) for one in Ticket.objects.all()]"
    lines = f"find(1), find(2), find(3)\n    find(4)\n    names = {loop}\n    return JsonResponse"
    dev.edit("manage.py", "def show_board", find)
    dev.edit("manage.py", 'return JsonResponse({"writer"', f'{lines}({{"writer"')
    assert dev.visit("/export?format=csv").startswith("200 30 queries N+1")
    dev.edit("manage.py", loop, "list_all()")
    dev.edit(
        "manage.py", "def show_board", f"def list_all():\n    return {loop}\n\n\ndef show_board"
    )
    assert "unchanged: still N+1" in dev.visit("/export?format=csv")
    dev.edit("manage.py", loop, 'list(Ticket.objects.values("author__name"))')
    assert dev.visit("/export?format=csv") == "200 5 queries fixed: 30 → 5 queries"


@pytest.mark.extended
def test_a_fix_in_an_installed_application_is_confirmed(tmp_path):
    script = "site-packages/desk/manage.py"
    shutil.copytree(ROOT / "tests/serve/helpdesk", (tmp_path / script).parent)
    (tmp_path / "helpdesk").mkdir()
    with running_helpdesk(tmp_path) as dev:
        dev.script = str(tmp_path / script)
        assert dev.visit("/names").startswith("200 26 queries N+1")
        dev.read_until(r"\d+ \| rows = \[cursor")
        dev.edit(dev.script, *UNRELATED[1:])
        assert "unchanged: still N+1" in dev.visit("/names")
        dev.edit(dev.script, "for one in ids]", "for one in ()] or list(Author.objects.values())")
        assert dev.visit("/names") == "200 2 queries fixed: 26 → 2 queries"
