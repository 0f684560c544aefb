"""The decisions of `dev` about time, for an idle machine and for a busy one."""

import pytest
from msgspec.structs import replace
from tests.support.judged_store import CHECKING, MS, SECOND

from spanproof.serve.dev import versions
from spanproof.serve.dev.catalogs.attaching import choose_pause
from spanproof.serve.dev.catching_up import has_caught_up


@pytest.mark.parametrize(
    ("state", "waited_s", "expected"),
    [
        ({}, 0, True),
        ({"spans_waiting": 1}, 2, False),
        ({"spans_waiting": 1}, 2.1, True),
        ({"spans_waiting": 1, "lag_seconds": 0.1}, 19, False),
        ({"spans_waiting": 1, "spans_checked": 0}, 19, False),
    ],
)
def test_catching_up(state, waited_s, expected):
    assert has_caught_up(replace(CHECKING, **state), waited_s) is expected


@pytest.mark.parametrize(
    ("work_ms", "taken_ms", "n_failures", "pause_ms"),
    [
        pytest.param(5, 20, 0, 500, id="quick"),
        pytest.param(100, 120, 0, 2000, id="a large catalog"),
        pytest.param(100, 2000, 0, 4000, id="the same on a busy machine"),
        pytest.param(5, 20, 3, 4000, id="refused"),
        pytest.param(5, 30_000, 1, 600_000, id="no answer"),
    ],
)
def test_how_long_a_catalog_holds(work_ms, taken_ms, n_failures, pause_ms):
    assert choose_pause(work_ms * MS, taken_ms * MS, n_failures) == pause_ms * MS


@pytest.mark.parametrize(
    ("slowdown", "seconds", "is_certain"),
    [(1, 1.9, False), (1, 2.1, True), (16, 4.9, False), (16, 5.1, True)],
)
def test_a_starved_process_gets_longer_to_notice_a_template(
    tmp_path, monkeypatch, slowdown, seconds, is_certain
):
    monkeypatch.setattr(versions, "measure_slowdown", lambda _pid: slowdown)
    (template := tmp_path / "page.html").touch()
    code = versions.CodeVersions(tmp_path)
    code.note_process("1-a")
    edited_ns = template.stat().st_mtime_ns + 60 * SECOND
    monkeypatch.setattr(versions, "read_change_time", lambda _status: edited_ns)
    version = code.find_version("1-a", edited_ns + int(seconds * SECOND))
    assert versions.is_certain(version) is is_certain
