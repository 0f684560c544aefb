"""Edit, reload, see: in a terminal and on the page, against applications that reload."""

import sys

import pytest
from playwright.sync_api import expect
from tests.support.browser import settle
from tests.support.dev_runs import get
from tests.support.helpdesk import running_helpdesk
from tests.support.ports import reserve_port
from tests.support.viewer import follow

pytestmark = pytest.mark.extended

STACKS = {
    "Django": (
        "manage.py runserver 127.0.0.1:{}",
        "Quit the server",
        "manage.py",
        ['select_related("author")', 'prefetch_related("notes")', 'select_related("queue")'],
    ),
    "FastAPI": (
        "-m uvicorn main:app --reload --port {}",
        "startup complete",
        "main.py",
        [
            "options(orm.joinedload(Ticket.author))",
            "options(orm.selectinload(Ticket.notes))",
            "options(orm.joinedload(Ticket.queue))",
        ],
    ),
}


@pytest.mark.parametrize("stack", STACKS)
def test_three_loops_are_fixed_one_at_a_time(stack, page, tmp_path):
    (words, ready, file, calls), port = STACKS[stack], reserve_port()
    command = [sys.executable, *words.format(port).split()]
    with running_helpdesk(tmp_path, command=command) as dev:

        def visit(url="/tickets"):
            get(dev.process, port, url)
            return dev.read_line(url)

        def add(call):
            dev.edit(file, ".filter(", f".{call}.filter(")
            dev.read_until(ready, (dev.folder / file).touch)  # if the reloader was not ready

        dev.read_until(ready)
        assert visit().startswith(f"200 76 queries N+1: fix at {file}:")
        dev.read_until(
            r'--> serializers.py:7: 25 queries for Ticket.author\n +7 \| "author": ticket'
        )
        page.goto(f"http://127.0.0.1:{dev.port}")
        follow(page, "N+1 query in GET /tickets")
        advice, progress = page.locator(".advice"), page.locator("#progress")
        expect(advice).to_contain_text("author")
        expect(page.locator(".at-fault")).to_have_count(3)

        add(calls[0])
        assert visit().startswith("200 51 queries better: 76 → 51 queries; still open: N+1")
        expect(progress).to_contain_text("Better: 76 → 51 queries")
        assert "author" not in advice.inner_text() + dev.read_until("help: .*\n")[0]

        add(calls[1])
        assert visit() == (
            "200 27 queries better: 51 → 27 queries; one loop is left, at serializers.py:8"
        )
        expect(page.locator(".at-fault")).to_have_text(['"queue": ticket.queue.name,'])
        expect(page.locator("article")).to_contain_text("27 queries, of which 25")

        add(calls[2])
        assert "fix not confirmed: this request has too few rows" in visit("/tickets?last=0")
        assert visit() == "200 2 queries fixed: 76 → 2 queries"
        expect(progress).to_contain_text("Fixed: 76 → 2 queries in GET /tickets.")
        expect(advice).to_have_count(0)
        page.goto("about:blank")
        report = dev.finish()
    assert "passed: nothing left to fix; 1 fixed\n" in report
    assert report.count("pattern.n_plus_one") == 1
    assert ": 76 → 2 queries in GET /tickets" in report


def test_the_page_serves_one_application(page, tmp_path):
    with running_helpdesk(tmp_path) as dev:
        dev.send("/tickets?last=9&token=abcd1234efgh", "/tickets?last=1", "/missing", "/export")
        dev.read_line("/export")
        page.goto(address := f"http://127.0.0.1:{dev.port}")
        expect(page.locator(".finding-row .rate")).to_contain_text(["1 of 4", "1 of 4"])
        expect(page.get_by_role("link", name="Metrics")).to_be_hidden()
        assert "helpdesk" not in page.locator("main").inner_text()

        follow(page, "GET /export crashes")
        expect(page.get_by_role("heading", name="Cases over time")).to_be_hidden()
        expect(page.locator(".excerpt").last).to_contain_text("in export")
        follow(page, "Show the request")
        expect(page.locator(".stack")).to_contain_text('return {"csv": "a writer"}[name]')
        assert page.locator("main").inner_text().count("'pdf'") == 1

        def search(text, *rows):
            page.goto(f"{address}/#/requests?q={text}")
            settle(page)
            expect(page.locator(".virtual [role=row]")).to_have_count(len(rows))
            expect(page.locator(".virtual [role=row]")).to_contain_text([*rows])

        search("", "500", "GET /missing404", "GET /tickets?last=12004", "token=REDACTED")
        for text in ("queries>20", "N%2B1", "token"):
            search(text, "GET /tickets?last=9&token=REDACTEDN+120028")
        follow(page, "GET /tickets")
        page.get_by_role("treeitem", name="SELECT … FROM ticket WHERE").click()
        page.get_by_text("The whole statement").click()
        assert '"queue_id"\nFROM "ticket"\nWHERE' in page.locator(".statement pre").inner_text()
        page.goto("about:blank")
