"""A finding in a large module costs only the code around it, and no file is searched in part."""

import ast
from pathlib import Path

import pytest
from tests.support.marked_sources import JOIN, OPTION, assert_inserts, make_fix

from spanproof.report.diffs.modules import BYTES_MAX

LOADING = OPTION._replace(imports=(("sqlalchemy.orm", "selectinload"),))


def write_views(n):
    return "".join(f"def view{i}():\n    return len(Book.objects.all())\n" for i in range(n))


@pytest.mark.parametrize("n_between", [0, 3, 4, 5, 18, 19, 20, 21, 100])
def test_the_hunks_of_distant_edits_have_the_lines_of_the_whole_file(n_between, tmp_path):
    between = "".join(f"x{i} = {i}\n" for i in range(n_between))
    imports = "import sqlalchemy«\nfrom sqlalchemy.orm import selectinload»\n"
    query = "books = Book.query.all()«.options(selectinload(Book.a))»\n"
    assert_inserts(tmp_path, imports + between + query + between, LOADING)


@pytest.mark.parametrize("edit", [JOIN, LOADING])
def test_a_further_finding_walks_and_parses_no_more_in_a_larger_module(edit, tmp_path, monkeypatch):
    walk, parse, work = ast.walk, ast.parse, []

    def measure(n_views):
        source = "import sqlalchemy\n" + write_views(n_views)
        assert make_fix(tmp_path, source, edit, line=3).diff
        work.clear()
        assert make_fix(tmp_path, source, edit, line=5).diff
        return sum(work)

    monkeypatch.setattr(ast, "walk", lambda node: (work.append(1) or one for one in walk(node)))
    monkeypatch.setattr(ast, "parse", lambda text: work.append(len(text)) or parse(text))
    assert measure(3) == measure(60) > 0


@pytest.mark.parametrize("is_used", [False, True])
def test_a_caller_at_the_end_of_a_huge_file_withholds_the_diff(is_used, tmp_path):
    caller = "from views import find\nfind().only('b')\n" if is_used else ""
    (tmp_path / "data.py").write_text("#" * BYTES_MAX + "\n" + caller)
    assert bool(make_fix(tmp_path, "def find():\n return Book.objects.all()").diff) is not is_used


def test_a_file_that_cannot_be_read_withholds_the_diff(tmp_path, monkeypatch):
    (tmp_path / "closed.py").write_text("")
    read = Path.read_bytes

    def refuse(path):  # the superuser may read any file
        if path.name == "closed.py":
            raise PermissionError
        return read(path)

    monkeypatch.setattr(Path, "read_bytes", refuse)
    fix = make_fix(tmp_path, "def find():\n return Book.objects.all()")
    assert (fix.diff, "could not be followed" in fix.condition) == ("", True)
