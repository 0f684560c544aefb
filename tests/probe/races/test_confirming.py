"""What `dev --races` says after an edit. `read_until` fails unless its line comes."""

from pathlib import Path

import pytest
from tests.support.dev_runs import read_until
from tests.support.race_sessions import CLUB, apply_fixes

pytestmark = pytest.mark.integration

INDEX = "CREATE UNIQUE INDEX u ON club_locker (name)"
COLUMN = "ALTER TABLE club_seat ADD COLUMN price integer"


def add_migration(source, *statements):
    lines = (f"    connection.cursor().execute({one!r})\n" for one in statements)
    return source.replace("    connection.close()\n", "".join(lines))


@pytest.mark.extended
def test_an_edit_is_tried_on_the_data_of_the_proof(dev):
    with dev(*CLUB) as session:
        session.send("/vouchers/1/redeem")
        read_until(session.process, "replay.guard_passed_twice")
        session.send("/members/1/name", name="second")
        session.send("/members/1/password", password="new")
        read_until(session.process, "replay.overwritten_column")
        session.edit(lambda source: f"# another first line\n{source}")
        assert session.send("/vouchers/1/redeem") == 409  # it is used up, and writes nothing
        read_until(session.process, "unchanged: replay.guard_passed_twice")
        session.edit(apply_fixes)
        assert session.send("/vouchers/1/redeem") == 409
        read_until(session.process, "fixed: replay.guard_passed_twice.*no longer race")
        session.send("/members/1/name", name="third")
        read_until(session.process, "fixed: replay.overwritten_column")
        session.end()
    assert "nothing left to fix; 2 fixed" in session.out


def test_an_edit_that_drops_a_write_is_no_fix(dev):
    with dev(*CLUB) as session:
        session.send("/members/1/name", name="second")
        session.send("/members/1/password", password="new")
        read_until(session.process, "to confirm the fix of a race")
        session.edit(
            lambda source: apply_fixes(source).replace('fields=["name"]', 'fields=["fee"]')
        )
        session.send("/members/1/name", name="third")
        read_until(session.process, "fix not confirmed: .*/name no longer changes club_member.name")
        session.edit(lambda source: source.replace('fields=["fee"]', 'fields=["name"]', 1))
        session.send("/members/1/name", name="third")
        read_until(session.process, "fixed: replay.overwritten_column at served_club.py")
        session.end()
    assert "passed: nothing left to fix; 1 fixed" in session.out


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["sqlite", "psycopg"])
@pytest.mark.parametrize("do_rows_fit", [True, False])
def test_a_new_constraint_is_tried_on_the_rows_of_the_proof(dev, driver, do_rows_fit):
    stricter = "DELETE FROM club_member WHERE id = 2", "CREATE UNIQUE INDEX n ON club_member (name)"
    with dev(*CLUB, driver=driver) as session:
        session.send("/lockers", name="blue")
        read_until(session.process, "replay.lasting_damage")
        session.edit(lambda source: add_migration(source, INDEX, *() if do_rows_fit else stricter))
        session.send("/lockers", name="blue" if do_rows_fit else "green")  # blue writes nothing
        assert "fixed: " in read_until(session.process, "^spanproof: fix.*lasting_damage")
        session.end()


@pytest.mark.extended
def test_any_request_confirms_a_get_that_writes_only_once(dev):
    file = Path("served_club.py")
    file.write_text(
        file.read_text().replace('create(name=request.POST["name"])', 'create(name="a")')
    )
    with dev(*CLUB) as session:
        session.send("/lockers", "GET")
        read_until(session.process, "replay.lasting_damage")
        session.edit(lambda source: add_migration(source, INDEX))
        session.send("/members/1/password", password="new")
        read_until(session.process, "fixed: replay.lasting_damage")
        session.end()
    assert "fixed: replay.lasting_damage" in session.out


@pytest.mark.extended
def test_a_new_column_is_tried_on_the_new_data(dev):
    with dev(*CLUB) as session:
        session.send("/lockers", name="blue")
        read_until(session.process, "replay.lasting_damage")
        session.edit(lambda source: add_migration(source, INDEX, COLUMN))
        session.send("/lockers", name="blue")
        read_until(session.process, "fix not confirmed: replay.lasting_damage")
        session.send("/lockers", name="green")
        read_until(session.process, "fixed: replay.lasting_damage")
        session.end()
    assert "fixed: replay.lasting_damage" in session.out  # the closing report lists it too
