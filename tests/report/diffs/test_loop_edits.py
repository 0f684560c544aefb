"""When the queries of a loop can be sent before it. tests/probe/test_batches.py runs such diffs."""

import pytest
from tests.support.marked_sources import make_fix

from spanproof.findings.fixes import Batch, Edit
from spanproof.report.sarif import _fix

GET = "await db.get(Rack, one.rack_id)"
NAME = "await db.scalar(select(Rack.name).where(Rack.id == one.rack_id))"
LOOP = "for one in rows:"


def edit(folder, *lines, head="from sqlalchemy import select", **fields):
    """Return the fix for a function with these lines. The first with `for` is the loop."""
    every = [head, "async def view(db, rows: list[Row], other):", *(f"    {one}" for one in lines)]
    loop, line = (
        next(n for n, one in enumerate(every, 1) if any(map(one.__contains__, words)))
        for words in (["for "], ["db.get(", "db.scalar(", "db.execute("])
    )
    method = "get" if "db.get(" in every[line - 1] else "select"
    batch = Batch(line, method, "Rack", "id", True, True, False)._replace(**fields)
    change = Edit("loop", "", (0, 0), (), batches=(batch,))
    return make_fix(folder, "\n".join(every) + "\n", change, line=loop)


@pytest.mark.parametrize("query", [GET, NAME])
@pytest.mark.parametrize(
    ("lines", "has_diff"),
    [
        ([LOOP, " print(Q)"], True),
        ([LOOP, " if one.rack_id:", "  print(Q)"], True),
        ([LOOP, " if one.has_rack:", "  print(Q)"], False),
        ([LOOP, " if (Q) is None:", "  raise KeyError"], True),
        ([LOOP, " if not one.rack_id:", "  continue", " print(Q)"], True),
        ([LOOP, " if not one:", "  continue", " print(Q)"], False),
        ([LOOP, " print(one and Q)"], False),
        ([LOOP, " try:", "  print(Q)", " except AttributeError:", "  pass"], False),
        ([LOOP, " one = one.parent", " print(Q)"], False),
        ([LOOP, " one.rack_id = 1", " print(Q)"], False),
        ([LOOP, " print(Q)", " rows.append(other)"], False),
        ([LOOP, " print(Q)", " if other:", "  await db.commit()"], False),
        ([LOOP, " db = one.session", " print(Q)"], False),
        ([LOOP, " print(Q)", " break"], True),
        (["for one in other:", " print(Q)"], True),
        (["for one in other:", " print(Q)", " break"], False),  # an iterator may be endless
        (["for one in read_pages():", " print(Q)"], False),
        (["async for one in rows:", " print(Q)"], False),
        (["return [Q for one in rows]"], True),
        (["return [Q for one in rows if one]"], False),
        (["return other and [Q for one in rows]"], False),
        (["if other: return [Q for one in rows]"], False),
    ],
)
def test_the_keys_must_be_known_before_the_loop(query, lines, has_diff, tmp_path):
    assert bool(edit(tmp_path, *(line.replace("Q", query) for line in lines)).diff) == has_diff


@pytest.mark.parametrize(
    ("old", "new", "has_diff"),
    [
        ("rack_id))", "rack_id, Rack.kind == other))", True),
        ("rack_id))", "rack_id, Rack.kind == one.kind))", False),
        ("rack_id))", "rack_id).limit(1))", False),
        ("rack_id))", "rack_id).with_for_update())", False),
        ("one.rack_id", "int(one.rack_id)", False),
        ("one.rack_id", "one.shelf.rack_id", True),
        ("one.rack_id", "one.find().rack_id", False),
        ("==", ">=", False),
        ("Rack.name", "Rack", True),
        ("Rack.name", "other", False),
        ("Rack.name", "func.max(Rack.size)", True),
        ("Rack.name", "func.count(Rack.size) + func.abs(1)", False),
        ("await", "helper(db), await", False),  # it may write
    ],
)
def test_only_the_key_of_a_statement_may_vary(old, new, has_diff, tmp_path):
    assert bool(edit(tmp_path, LOOP, f" print({NAME.replace(old, new)})").diff) == has_diff


def test_a_dictionary_needs_one_row_for_a_key_that_python_compares_alike(tmp_path):
    lines = LOOP, f" print({NAME.replace('rack_id', 'id')})"
    assert edit(tmp_path, *lines).diff
    assert not edit(tmp_path, *lines, is_exact=False).diff
    assert not edit(tmp_path, *lines, is_primary=False).diff


def test_a_key_that_may_be_none_is_not_counted(tmp_path):
    count = NAME.replace("Rack.name", "func.count()")
    assert not edit(tmp_path, LOOP, f" print({count})", is_primary=False).diff
    assert edit(tmp_path, LOOP, f" print({count.replace('rack_id', 'id')})", is_primary=False).diff


@pytest.mark.parametrize(
    ("later", "has_diff"),
    [([], True), (["print(result)"], False), (["result = 1", "print(result)"], True)],
)
def test_a_variable_goes_only_if_nothing_else_reads_it(later, has_diff, tmp_path):
    lines = LOOP, f" result = {NAME.replace('scalar', 'execute')}", " print(result.scalar())"
    assert bool(edit(tmp_path, *lines, *later).diff) == has_diff


@pytest.mark.parametrize(
    ("head", "is_imported"),
    [("from sqlmodel import select", False), ("from sqlalchemy import func", True)],
)
def test_select_is_imported_if_the_file_has_none(head, is_imported, tmp_path):
    diff = edit(tmp_path, LOOP, f" print({GET})", head=head).diff
    assert "select(Rack).where(Rack.id.in_(rack_ids))" in diff
    assert ("+from sqlalchemy import select" in diff) == is_imported


def test_sarif_has_the_regions_that_are_removed(tmp_path):
    lines = LOOP, f" result = {NAME.replace('scalar', 'execute')}", " print(result.scalar())"
    (change,) = _fix(edit(tmp_path, *lines), None)["artifactChanges"]
    assert [one["deletedRegion"] for one in change["replacements"]] == [
        {"startLine": 3, "startColumn": 1, "endColumn": 1},
        {"startLine": 4, "startColumn": 1, "endLine": 5, "endColumn": 1},
        {"startLine": 5, "startColumn": 12, "endColumn": 27},
    ]
