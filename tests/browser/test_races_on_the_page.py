"""The page of `dev --races`, while it runs and as its report."""

import re
import shutil
import sys
from http.client import HTTPConnection

import pytest
from playwright.sync_api import expect
from tests.support.dev_runs import get, read_until, running
from tests.support.paths import ROOT
from tests.support.ports import reserve_port

pytestmark = pytest.mark.extended


def check_views(page, address):
    page.goto(f"{address}#/findings")
    for kind in ("race: lasting damage", "race: guard passed twice"):
        expect(page.locator("#heading")).to_contain_text(kind)
    page.goto(f"{address}#/endpoints")
    expect(page.locator("main")).to_contain_text("GET /process")
    assert "replay" not in page.locator("main").inner_text()
    page.goto(f"{address}#/services")
    service = page.get_by_role("row").filter(has_text=re.compile(r"\d findings")).first
    expect(service.get_by_role("cell", name="4", exact=True)).to_be_visible()  # with its start


def test_kinds_have_their_own_names_and_replays_are_no_requests(page, tmp_path, monkeypatch):
    shutil.copy(ROOT / "tests/probe/races/programs/served_club.py", tmp_path)
    monkeypatch.chdir(tmp_path)
    port = reserve_port()
    command = sys.executable, "served_club.py", "runserver", "--noreload", str(port)
    words = "--races", "--also", "html=report.html", "--", *command
    with running(*words, DRIVER="sqlite", XDG_STATE_HOME=str(tmp_path)) as dev:
        address = re.search(r"http://\S+", read_until(dev, "on the page at"))[0]
        get(dev, port, "/process")
        for path in ("/lockers", "/vouchers/1/redeem"):
            connection = HTTPConnection("127.0.0.1", port)
            form = {"Content-Type": "application/x-www-form-urlencoded"}
            connection.request("POST", path, "name=blue", form)
            assert connection.getresponse().read() == b""
            connection.close()
        check_views(page, address)
        page.goto("about:blank")
        dev.terminate()
        dev.communicate()
    check_views(page, (tmp_path / "report.html").as_uri())
