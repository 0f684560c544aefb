"""Which edits change code, and where."""

import os
from itertools import count

import pytest
from msgspec.structs import replace
from tests.support.edited_code import make_case, make_request

from spanproof.serve.edits import history
from spanproof.serve.edits.history import Edit, History
from spanproof.serve.edits.meaning import hash_code

VIEW = 'def view(a):\n    if a:\n        go(a, "#1")\n    return a\n'
HANDLER = 'app.get("/a", (req) => go(req, /\\/\\//, "//x", [1, 2]));\n'
METHOD = 'class A { int f(int n) { return g("/*", n + +1) / n; } }\n'


@pytest.mark.parametrize(
    ("path", "source", "old", "new", "is_same"),
    [
        ("a.py", VIEW, "return a", "return a  # why\n\n", True),
        ("a.py", VIEW, "):\n", '):\n    """Docs."""\n', True),
        ("a.py", VIEW, 'go(a, "#1")', "go(\n            (a),\n            '#1',\n        )", True),
        ("a.py", VIEW, "\n", "\r\n", True),
        ("a.py", VIEW, "#1", "#2", False),
        ("a.py", VIEW, "    return", "        return", False),
        ("a.py", VIEW, "return a", "# return a", False),
        ("a.py", f"{VIEW}$ newer syntax\n", "return a", "return a  # why\n    # more", True),
        ("a.py", f"{VIEW}$ newer syntax\n", "    return", "        return", False),
        ("a.ts", HANDLER, "app", "/** Docs. */\n// it's so\napp", True),
        ("a.ts", HANDLER, '"/a", (req) =>', "\n  '/a',\n  req =>", True),
        ("a.ts", HANDLER, "2]));", "2,\n]))", True),
        ("a.ts", HANDLER, "[1, 2]", "[1, 3]", False),
        ("a.ts", HANDLER, "//x", "//y", False),
        ("A.java", METHOD, "{ return", "{\n  /* it's \"so */\n  return", True),
        ("A.java", METHOD, "/ n", "* n", False),
        ("A.java", METHOD, "n + +1", "n++ +1", False),
        ("a.html", "<p>It's {{ a }}</p>", "<p>", "{# it's #}<!-- so -->\n<p>", True),
        ("a.html", "<p>It's {{ a }}</p>", "{{ a", "{{ b", False),
        ("a.yaml", "a:\n  b: 1\n", "1", "1 # why\n  # more", True),
        ("a.yaml", "a:\n  b: 1\n", "  b", "b", False),
        ("a.sql", "SELECT '--' FROM a", "FROM", "-- why\nFROM", True),
        ("a.sql", "SELECT '--' FROM a", "FROM a", "FROM b", False),
    ],
)
def test_only_code_changes_the_hash(path, source, old, new, is_same):
    assert old in source
    before, after = (hash_code(path, text.encode()) for text in (source, source.replace(old, new)))
    assert (before == after) == is_same


class Project:
    """Its clock goes on by 1 with each edit and each request."""

    def __init__(self, folder):
        self.folder, self._clock, self.version = folder, count(1), 0

    def write(self, name, text):
        (file := self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        self.version = next(self._clock)
        os.utime(file, ns=(self.version, self.version))

    def request(self, kept):
        kept.note_version(self.version)
        return make_request(version=self.version, start_ns=next(self._clock))

    def crash(self, kept, files=("views.py",)):
        case = make_case(self.request(kept), files=[*files])
        return replace(case, code=kept.hash_files(files, case.request))


@pytest.fixture
def shop(tmp_path, monkeypatch):
    monkeypatch.setattr(history, "read_change_time", lambda status: status.st_mtime_ns)
    project = Project(tmp_path / "shop")
    project.write("views.py", VIEW)
    project.write("prices.py", "TAX = 0\n")
    return project


@pytest.mark.parametrize(
    ("edits", "expected"),
    [
        ([], Edit.UNSEEN),
        ([("notes.md", "words")], Edit.UNSEEN),
        ([("views.py", VIEW)], Edit.COSMETIC),
        ([("views.py", f"# why\n{VIEW}"), ("prices.py", "TAX = 0  # why")], Edit.COSMETIC),
        ([("views.py", "other = 1"), ("views.py", VIEW)], Edit.COSMETIC),
        ([("new.py", "# nothing yet"), ("new.js", "// nothing yet")], Edit.COSMETIC),
        ([("new.py", "other = 1")], Edit.ELSEWHERE),
        ([("prices.py", "TAX = 1"), ("views.py", VIEW)], Edit.ELSEWHERE),
        ([("prices.py", "TAX = 1"), ("views.py", "other = 1")], Edit.AT_FAULT),
    ],
)
def test_an_edit_is_all_that_differs_from_the_code_of_the_case(shop, edits, expected):
    kept = History(shop.folder)
    case = shop.crash(kept)
    for edit in edits:
        shop.write(*edit)
        shop.request(kept)
    assert kept.find_edit(case, shop.request(kept)) is expected


def test_a_case_has_the_code_that_ran_although_its_file_was_edited_before_the_check(shop):
    kept, version = History(shop.folder), shop.version
    shop.write("views.py", "other = 1")
    now, shop.version = shop.request(kept), version
    assert kept.find_edit(shop.crash(kept), now) is Edit.AT_FAULT


def test_settings_that_are_younger_than_the_version_are_no_edit(shop):
    version = shop.version
    shop.write("compose.yaml", "a: 1")
    kept, shop.version = History(shop.folder), version
    case = shop.crash(kept)
    shop.write("views.py", VIEW)
    assert kept.find_edit(case, shop.request(kept)) is Edit.COSMETIC


@pytest.mark.parametrize(("more", "expected"), [("# why", Edit.COSMETIC), ("a = 1", Edit.AT_FAULT)])
def test_a_later_run_knows_the_files_of_a_stored_case(shop, more, expected):
    case = shop.crash(History(shop.folder))
    shop.write("views.py", VIEW + more)
    later = History(shop.folder)
    assert later.find_edit(case, shop.request(later)) is expected


def test_any_code_is_at_fault_if_the_finding_names_no_file(shop):
    kept = History(shop.folder)
    case = shop.crash(kept, files=())
    shop.write("prices.py", "TAX = 1")
    assert kept.find_edit(case, shop.request(kept)) is Edit.AT_FAULT


def test_an_installed_package_is_watched_once_a_finding_names_it(shop):
    for name in ("views", "prices"):
        shop.write(f"site-packages/desk/{name}.py", VIEW)
    kept = History(shop.folder)
    case = shop.crash(kept, files=["site-packages/desk/views.py"])
    shop.write("site-packages/desk/prices.py", "TAX = 1")
    assert kept.find_edit(case, shop.request(kept)) is Edit.ELSEWHERE
