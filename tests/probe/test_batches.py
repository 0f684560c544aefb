"""The advice for loops without lazy loads is applied: in asynchronous SQLAlchemy, and the admin."""

import re
import shutil

import pytest
from tests.support.fixes import Project
from tests.support.spools import PROGRAMS

pytestmark = pytest.mark.extended

# By route without a diff: words of its advice, its queries afterwards, and old and new code.
REWRITES = {
    "by_text": (
        "select(Country.name, …).where(Country.name.in_(keys))", 1,
        "return [await db.scalar(select(Country.id).where(Country.name == n)) for n in names]",
        ("found = select(Country.name, Country.id).where(Country.name.in_(names)); "
         "return [*map(dict((await db.execute(found)).all()).get, names)]"),
    ),
    "latest": (
        "func.row_number().over(partition_by=Book.author_id, order_by=…)", 1,
        "async def latest(db):",
        ("async def latest(db):\n"
         "    rank = func.row_number().over(partition_by=Book.author_id, order_by=-Book.year)\n"
         "    rows = select(Book.author_id, Book.name, rank.label('n')).subquery()\n"
         "    return [row.name for row in await db.execute(select(rows).where(rows.c.n == 1))]"),
    ),
    "nested": (
        "select(Shelf.number, …).where(Shelf.number.in_(keys))", 1,
        "    for pair in",
        ("    query = select(Shelf.number, Shelf.name).where(Shelf.number.in_(range(7)))\n"
         "    found = dict((await db.execute(query)).all())\n"
         "    return [found.get(n + k) for n in range(6) for k in (0, 1)]\n"
         "    for pair in"),
    ),
    "refresh": (
        "select(Author).where(Author.id.in_(keys)).execution_options(populate_existing=True)", 4,
        "[await db.refresh(author) for author in authors]",
        "keys = [one.id for one in authors]; (await db.execute(WORDS)).all()",
    ),
    "refresh_relation": (
        ".options(selectinload(Book.author))", 3,
        'year == 1))).scalars().all()\n    [await db.refresh(book, ["author"]) for book in books]',
        "year == 1)WORDS)).scalars().all()",
    ),
}  # fmt: skip
CHOICES = """
    def formfield_for_foreignkey(self, *arguments, **options):
        field = super().formfield_for_foreignkey(*arguments, **options)
        {}
        return field
"""


def record(program, tmp_path_factory):
    folder = shutil.copytree(PROGRAMS / "fixes", tmp_path_factory.mktemp("fixes") / "shelf")
    return Project(folder / program)


@pytest.fixture(scope="module")
def shelf(tmp_path_factory):
    return record("async_shelf.py", tmp_path_factory)


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    return record("admin_shelf.py", tmp_path_factory)


def list_by_route(project):
    return {one["evidence"]["operation"].removeprefix("GET /"): one for one in project.loops}


def test_each_loop_has_one_finding_which_leads_with_the_programs_statement(shelf):
    lines = enumerate(shelf.source.splitlines(), 1)
    marks = {mark[1]: n for n, line in lines if (mark := re.search(r"# fix: (\S+)$", line))}
    findings = list_by_route(shelf)
    assert {route: one["location"]["line"] for route, one in findings.items()} == marks
    assert len(shelf.loops) == len(marks)
    for route in ("get_with_eager_mapping", "refresh"):
        assert findings[route]["message"].endswith("FROM author WHERE author.id = ?")
        assert "selectinload" not in findings[route]["help"]


def test_each_diff_saves_the_expected_queries_and_keeps_the_answer(shelf):
    fixes = {route: one.get("fix", {}) for route, one in list_by_route(shelf).items()}
    assert {route for route, fix in fixes.items() if "diff" not in fix} == {*REWRITES}
    for route in fixes.keys() - REWRITES.keys():
        shelf.apply_diff(fixes[route]["diff"])
        n_before, answer = shelf.before[route]
        assert shelf.run(route)[route] == [fixes[route]["expected_queries"], answer], route
        assert fixes[route]["expected_queries"] <= 3 < n_before


def test_each_other_advice_saves_queries_and_keeps_the_answer(shelf):
    source = f"from sqlalchemy.orm import selectinload\n{shelf.source}"
    for route, (words, _n, old, new) in REWRITES.items():
        assert words in list_by_route(shelf)[route]["help"]
        assert source.count(old) == 1
        source = source.replace(old, new.replace("WORDS", words))
    shelf.file.write_text(source, "utf-8")
    after = shelf.run(*REWRITES)
    assert after == {route: [n, shelf.before[route][1]] for route, (_, n, *_) in REWRITES.items()}


def list_by_class(admin):
    """Each finding must be at the line of a class."""
    found = {}
    for finding in admin.loops:
        line = admin.source.splitlines()[finding["location"]["line"] - 1]
        found.setdefault(re.match(r"class (\w+)", line)[1], []).append(finding["help"])
    return {name: sorted(helps) for name, helps in found.items()}


def test_the_choices_of_a_row_are_computed_once_in_its_class(admin):
    helps = list_by_class(admin)
    assert helps.keys() == {"Boxes", "Labels", "Listing"}
    source = admin.source
    for name in ("Boxes", "Listing"):
        assert all(f" of {name}, set " in one for one in helps[name])
        steps = (re.search(r"set (field.*?) on the field", one)[1] for one in helps[name][::-1])
        head = re.search(rf"class {name}.*\n", source)[0]
        source = source.replace(head, head + CHOICES.format("; ".join(steps)))
    admin.file.write_text(source, "utf-8")
    after = admin.run()
    for route in ("shelf/1/change/", "book/"):
        assert after[route][1] == admin.before[route][1]
        assert 2 * after[route][0] < admin.before[route][0]


def test_a_widget_that_shows_one_object_is_not_told_to_keep_its_choices(admin):
    (advice,) = list_by_class(admin)["Labels"]
    assert 'the chosen object of "shelf"' in advice
    edited = admin.source.replace("extra, raw_id_fields", "extra, readonly_fields").replace(
        '0, ("shelf",)\n',
        '0, ("shelf",)\n    get_queryset = lambda *_: Book.objects.select_related("shelf")\n',
    )
    admin.file.write_text(edited, "utf-8")
    assert admin.run()["country/1/change/"][0] == admin.before["country/1/change/"][0] - 12
