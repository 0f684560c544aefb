"""Each diff and each other kind of advice is applied to its example in programs/fixes/.

The queries must fall to the expected number, and the answer must stay the same.
"""

import json
import re
import shutil
import subprocess
import sys
from collections import Counter

import pytest
from tests.support.fixes import Project
from tests.support.spools import PROGRAMS, list_pythons

pytestmark = pytest.mark.integration

# By route: words of its advice, its queries afterwards if the finding predicts none, and pairs of
# old and new code for its marked line. FIX is the finding's own code, whose … the last pair fills.
DJANGO = {
    "admin/__main__/author/": (
        "a ModelAdmin of its own", None,
        ("Author)", "Author, get_queryset=lambda *a: admin.ModelAdmin.get_queryset(*a).FIX)"),
    ),
    "admin/__main__/prize/": (
        'give the filter "author" a RelatedFieldListFilter whose field_choices()', None,
        ("):", ("):\n    class Own(admin.RelatedFieldListFilter):\n"
                "        field_choices = lambda *_: [(a.pk, str(a)) for a in Author.objects.FIX]\n"
                '    get_list_filter = lambda self, _request: [("author", self.Own)]')),
    ),
    "form": (
        'set self.fields["author"].queryset = self.fields["author"].queryset.select_related', None,
        ("):", ("):\n    def __init__(self):\n        super().__init__()\n"
               '        self.fields["author"].queryset = self.fields["author"].queryset.FIX')),
    ),
    "base_class": ("build the query here", None, ("load_all()", 'objects.order_by("id").FIX')),
    "streamed_collection": ("a chunk_size", None, ("iterator()", "FIX.iterator(chunk_size=100)")),
    "count": (
        "with n_prize", None, ("prize_set.filter(id__gt=2).count()", "n_prize"),
        ("all()", "FIX"), ("…", "id__gt=2"),
    ),
    "count_after_join": ("Subquery", None, ("tags.count()", "n_tags"), ("all()", "FIX")),
    "two_counts": (
        "with n_tags", None, ("tags.count()", "n_tags"), ("stars.count()", "n_stars"),
        ("all()", "FIX"),
    ),
    "exists": (
        "with has_tags", None, ("tags.filter(id=2).exists()", "has_tags"), ("all()", "FIX"),
        ("…", "id=2"),
    ),
    "aggregate": (
        "with total_book", None, ('book_set.aggregate(n=Sum("year"))["n"]', "total_book"),
        ("all()", "FIX"), ("…", 'Sum("year")'),
    ),
    "first": (
        "with the list chosen_book", None, ("all()", "FIX"),
        ('book_set.order_by("-year").first()', "chosen_book[0]"), ("…", '"-year"'),
    ),
    "values": (
        "use tags.all() at", None, ("all()", "FIX"),
        ('*one.tags.values_list("id", flat=True)', "tag.id for tag in one.tags.all()"),
    ),
    "prefetch_is_there": (
        "ignores the prefetch", None,
        ('("tags")', '("tags"); return [[tag.id for tag in one.tags.all()] for one in books]'),
    ),
    "column": ('add "year" to only()', None, ('"name"', '"name", "year"')),
    "lookup": (
        "in_bulk", 1, ("Author.objects.get(pk=n)", "found[n]"),
        ("return", "found = Author.objects.in_bulk(range(1, 7)); return"),
    ),
    "same_values": (
        "run it once", 1, ('Tag.objects.get(name="t1")', "tag"),
        ("return", 'tag = Tag.objects.get(name="t1"); return'),
    ),
    "own_count": (
        "values(…).annotate(Count(…))", 1, ("Book.objects.filter(author=n).count()", "ns[n]"),
        ("return", 'ns = dict(Book.objects.values_list("author").annotate(Count("id"))); return'),
    ),
    "other_loop": (
        "load the rows of all items before the loop", 2,
        ("len(tag.book_set.filter(year=n))", "years.count(n)"),
        ("return", "years = [book.year for book in tag.book_set.all()]; return"),
    ),
    "save": (
        "bulk_update() after the loop; this skips save()", 2,
        ("[one.save() for one in countries]", 'Country.objects.bulk_update(countries, ["name"])'),
    ),
    "create": (
        "bulk_create()", 2, ("[Country.objects.create(", "Country.objects.bulk_create([Country("),
        ('"]', '"])'),
    ),
    "delete": (
        "delete() on a queryset", 2,
        ("[Star(n).delete() for n in range(1, 7)]", "Star.objects.filter(id__lt=7).delete()"),
    ),
}  # fmt: skip
SQLALCHEMY = {
    "base_class": ("build the query here", None, ("load_all()", "query.order_by(Book.id).FIX")),
    "column": ("undefer(Author.life)", None, ("all()", "FIX")),
    "expired": ("expire_on_commit=False", None, ("books =", "session().FIX; books =")),
    "own_count": (
        "func.count() and group_by()", 1, ("Book.query.filter_by(author_id=n).count()", "found[n]"),
        ("return", ("key = Book.author_id; "
                   "found = dict(session.query(key, func.count()).group_by(key).all()); return")),
    ),
    "flush": ("flush or commit once", 2, (", session.flush())", ")")),
}  # fmt: skip
REWRITES = {"django_shelf.py": DJANGO, "sqlalchemy_shelf.py": SQLALCHEMY, "rest_shelf.py": {}}
LIBRARIES = {"sqlalchemy_shelf.py": "sqlalchemy", "rest_shelf.py": "rest_framework"}
WITHOUT_FIX = {"alias", "evaluated", "generated", "refreshed", "writing"}
WITHOUT_FIX |= {"deferred_elsewhere", "prefetched_elsewhere", "stale_elsewhere"}
WITHOUT_FIX |= {"backref_at_import", "backref_of_alias", "backref_prebuilt"}  # tested below
only_sqlalchemy = pytest.mark.parametrize("program", ["sqlalchemy_shelf.py"], indirect=True)
only_django = pytest.mark.parametrize("program", ["django_shelf.py"], indirect=True)


@pytest.fixture(scope="module", params=REWRITES)
def program(request):
    return request.param


@pytest.fixture(scope="module", params=list_pythons("oldest", "newest"))
def python(request):
    return request.param


@pytest.fixture(scope="module")
def projects():
    return {}


@pytest.fixture
def project(program, python, projects, tmp_path_factory):
    """Each program is recorded once, and its source is restored after each test."""
    if (program, python) not in projects:
        library = LIBRARIES.get(program, "django")
        if subprocess.run([python, "-c", f"import {library}"], check=False).returncode:
            pytest.skip(f"this Python has no {library}")
        folder = shutil.copytree(PROGRAMS / "fixes", tmp_path_factory.mktemp("fixes") / "shelf")
        projects[program, python] = Project(folder / program, python)
    yield (own := projects[program, python])
    own.file.write_text(own.source, "utf-8")


def name_route(finding):
    return finding["evidence"]["operation"].removeprefix("GET /")


def find(project, route):
    (finding,) = (one for one in project.loops if name_route(one) == route)
    return finding


def rewrite(project, changes):
    lines = project.source.splitlines(keepends=True)
    for route, pairs in changes.items():
        finding = find(project, route)
        at = finding["location"]["line"] - 1
        for old, new in pairs:
            assert old in lines[at]
            lines[at] = lines[at].replace(
                old, new.replace("FIX", finding["evidence"].get("fix", ""))
            )
    project.file.write_text("".join(lines), "utf-8")
    return project.run()


@pytest.mark.extended
def test_each_loop_has_one_finding_at_the_place_of_its_fix(project):
    marks = [
        (mark[1], number)
        for number, line in enumerate(project.source.splitlines(), 1)
        if (mark := re.search(r"# fix: (\S+)$", line))
    ]
    found = [(name_route(one), one["location"]["line"]) for one in project.loops]
    assert sorted(found) == sorted(marks)
    assert len({one["identity"] for one in project.loops}) == len(marks)
    assert project.run() == project.before, "the probe has changed an answer"


def test_each_diff_saves_the_expected_queries_and_keeps_the_answer(project):
    patched = [one for one in project.loops if "diff" in one.get("fix", ())]
    others = {name_route(one) for one in project.loops if one not in patched}
    others -= {"count_below"}  # which has a test of its own
    assert others == {*REWRITES[project.file.name], *WITHOUT_FIX.intersection(project.before)}
    saved, changes = Counter(), project.list_sarif_changes()
    for finding, change in zip(patched, changes, strict=True):
        route, fix = name_route(finding), finding["fix"]
        assert finding["evidence"]["queries"] == project.before[route][0]
        saved[route] += project.before[route][0] - fix["expected_queries"]
        assert project.apply_diff(fix["diff"]) == project.apply_sarif([change])
    project.apply_sarif(changes)
    after = project.run()
    assert {route: project.before[route][0] - after[route][0] for route in saved} == +saved
    assert [body for _n, body in after.values()] == [body for _n, body in project.before.values()]
    assert not any("diff" in one.get("fix", ()) for one in project.list_loops()), "applied twice"


@pytest.mark.extended
def test_each_diff_works_as_the_first_request_of_a_process(project):
    """SQLAlchemy's are applied one at a time, so that none can rely on the imports of another."""
    diffs = {
        name_route(one): one["fix"]["diff"] for one in project.loops if "diff" in one.get("fix", ())
    }
    if "sqlalchemy" in project.file.name:
        before, after = project.before, {}
        for route, diff in diffs.items():
            project.apply_diff(diff)
            after |= project.run(route)
    else:
        before = project.run(*diffs)
        project.apply_sarif(project.list_sarif_changes())
        after = project.run(*diffs)
    for route in diffs:
        assert after[route][1] == before[route][1], route
        assert after[route][0] < before[route][0], route


@pytest.mark.extended
@only_sqlalchemy
def test_mappers_are_configured_only_for_a_backref_that_may_not_exist_yet(project):
    with_call = {"backref", "backref_with_options", "backref_below", "backref_awaited"}
    diffs = {name_route(one): one.get("fix", {}).get("diff", "") for one in project.loops}
    assert {route for route, diff in diffs.items() if "configure_mappers" in diff} == with_call
    advised = {name_route(one) for one in project.loops if "configure_mappers()" in one["help"]}
    assert advised == with_call | {"backref_at_import", "backref_of_alias", "backref_prebuilt"}
    rewrite(project, {"backref": [("select(Author)", "select(Author).FIX")]})
    with pytest.raises(AssertionError, match="has no attribute 'books'"):
        project.run("backref")


@pytest.mark.extended
@only_sqlalchemy
@pytest.mark.parametrize(
    ("route", "words", "old", "new"),
    [
        (
            "backref_at_import",
            "build the query in the request",
            "(AUTHORS)",
            "(select(Author).FIX)",
        ),
        ("backref_prebuilt", "build the query in the request", "(BOOKS)", "(select(Book).FIX)"),
        ("backref_of_alias", "before the query is built", "select(one)", "select(Author).FIX"),
    ],
)
def test_the_words_for_a_backref_work_as_the_first_request(project, route, words, old, new):
    finding = find(project, route)
    assert words in finding["help"]
    start, call = f"def {route}():\n", "    sys.modules['sqlalchemy.orm'].configure_mappers()\n"
    source = project.source.replace(old, new.replace("FIX", finding["evidence"]["fix"]))
    project.file.write_text(source.replace(start, start + call), "utf-8")
    assert project.run(route) == {route: [2, project.before[route][1]]}


@pytest.mark.extended
@only_sqlalchemy
def test_in_a_recording_without_declarations_any_relationship_may_be_a_backref(project):
    recorded = project.spans.read_text()
    old = re.sub(r',\\"declaration\\":\\"\w+\\"|\.declaration', "", recorded)
    project.spans.write_text(old)
    try:
        loops = {name_route(one): one for one in project.list_loops()}
    finally:
        project.spans.write_text(recorded)
    for route in ("backref", "backref_of_alias"):
        assert "if Author.books is a backref, call configure_mappers()" in loops[route]["help"]
    assert "diff" not in loops["backref_at_import"]["fix"]
    assert "configure_mappers" not in json.dumps(loops["legacy"])
    project.apply_diff(loops["backref"]["fix"]["diff"])
    assert project.run("backref") == {"backref": [2, project.before["backref"][1]]}


@pytest.mark.extended
@pytest.mark.parametrize("program", ["django_shelf.py", "sqlalchemy_shelf.py"], indirect=True)
def test_each_other_advice_saves_the_expected_queries_and_keeps_the_answer(project):
    rewrites = REWRITES[project.file.name]
    after = rewrite(project, {route: pairs for route, (_words, _n, *pairs) in rewrites.items()})
    for route, (words, n_queries, *_pairs) in rewrites.items():
        finding = find(project, route)
        assert words in finding["help"]
        expected = n_queries or finding["fix"]["expected_queries"]
        assert after[route] == [expected, project.before[route][1]], route
        assert expected < project.before[route][0]


@pytest.mark.extended
@only_django
def test_a_loop_that_writes_has_no_diff_since_that_would_change_its_answer(project):
    assert "goes stale" in find(project, "writing")["help"]
    assert "diff" not in find(project, "writing")["fix"]
    after = rewrite(project, {"writing": [('"id")', '"id").FIX')]})
    assert after["writing"][1] != project.before["writing"][1]


@pytest.mark.extended
@only_django
def test_a_count_below_a_relation_is_annotated_in_its_prefetch(project):
    finding = find(project, "count_below")
    code = re.search(r"^add (\S.*), as the only eager load", finding["help"])[1]
    after = rewrite(project, {"count_below": [("book_set.count()", "n_book"), (".all()", code)]})
    assert after["count_below"] == [2, project.before["count_below"][1]]
    assert (finding["fix"]["expected_queries"], "diff" in finding["fix"]) == (2, False)


@only_django
def test_each_return_that_begins_the_same_query_is_edited(project):
    finding = find(project, "twin_returns")
    assert finding["help"].endswith("and to those that other branches return for Book itself")
    assert 'filter(year=0).select_related("author")' in finding["fix"]["diff"]
    assert "other branches" not in find(project, "one_of_two")["help"]
    assert "Tag.objects.all().select" not in find(project, "one_of_two")["fix"]["diff"]


@only_django
def test_routes_share_the_finding_of_their_origin(project):
    finding = find(project, "shared")
    assert (
        finding["evidence"]["fix"] == 'select_related("author__country").prefetch_related("tags")'
    )
    assert finding["details"][1] == "The same fix serves GET /shared_too."
    assert finding["help"].endswith("and would load more too: GET /shared_without_loop")


@pytest.mark.extended
@only_django
def test_a_fetch_mode_is_offered_only_where_it_works(project):
    has_modes = subprocess.run(
        [project.python, "-c", "from django.db.models import FETCH_PEERS"], check=False
    )
    is_offered = "FETCH_PEERS" in json.dumps(find(project, "column"))
    assert is_offered == (has_modes.returncode == 0)
    assert "FETCH_PEERS" not in json.dumps(find(project, "form"))
    if is_offered:
        after = rewrite(project, {"column": [('")', '").fetch_mode(models.FETCH_PEERS)')]})
        assert after["column"] == [2, project.before["column"][1]]


@pytest.mark.extended
@only_django
@pytest.mark.parametrize("python", [sys.executable], ids=["locked"], indirect=True)
def test_an_origin_keeps_its_identity_after_a_partial_fix(project, tmp_path):
    folder = shutil.copytree(PROGRAMS / "fixes", tmp_path / "shelf")
    edited = project.source.replace(
        'order_by("-id")[:10]', 'select_related("author").order_by("id")'
    )
    (folder / project.file.name).write_text(f"\n\n{edited}", "utf-8")
    later = Project(folder / project.file.name)
    assert {one["identity"] for one in later.loops} == {one["identity"] for one in project.loops}


LOOKING_AT_OBJECTS = """
import copy, gc, json, pickle, weakref
from django_shelf import Book, fill

fill()
gc.disable()
seen = []
Book.__eq__ = Book.__bool__ = lambda *_: seen.append("compared") or True
books = Book.objects.select_related("author").order_by("id")
seen += [str(book.author) for book in books] + [len(books[0].tags.all())]
seen += [[*vars(one)] for one in (books, books[0], books[0]._state, copy.deepcopy(books[0]))]
seen += [pickle.dumps(books[0]).hex(), len(pickle.dumps(books))]
gone = [weakref.ref(one) for one in (books, books[1], books[1].author, books[1].author.country)]
del books
print(json.dumps([*seen, [one() is None for one in gone]]))
"""


@pytest.mark.extended
def test_objects_are_stored_copied_and_freed_as_without_the_probe(python, probe, tmp_path):
    shutil.copy(PROGRAMS / "fixes/django_shelf.py", tmp_path)
    (tmp_path / "main.py").write_text(LOOKING_AT_OBJECTS)
    alone = probe.run("main.py", python=python, is_probed=False)
    assert json.loads(alone[1])[-1] == [True] * 4
    assert probe.run("main.py", python=python) == alone
    assert any("spanproof.orm.origin" in span for span in probe.read_spans())


SWEEPING = """
from django_shelf import Book, Tag, fill
from _spanproof_probe.hooks import django_objects

fill()
kept = list(Book.objects.all())
Tag.objects.bulk_create(Tag() for _ in range(21_000))
list(Tag.objects.all())
Tag.objects.first()
assert len(django_objects._nodes) < 100
kept[0].author
"""


@pytest.mark.extended
def test_freed_objects_are_forgotten_and_the_others_keep_their_origin(probe, tmp_path):
    shutil.copy(PROGRAMS / "fixes/django_shelf.py", tmp_path)
    (tmp_path / "main.py").write_text(SWEEPING)
    assert probe.run("main.py") == (0, "", "")
    assert json.loads(probe.read_spans()[-1]["spanproof.orm.origin"])["model"] == "Book"
