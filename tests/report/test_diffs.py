"""From an edit to a diff: where it goes, what it imports, and which files may be read."""

import os
import re
import subprocess

import pytest

from spanproof.findings.fixes import Call, Edit, Fix, list_changes
from spanproof.findings.spans import SourceLine
from spanproof.report.diffs import add_diff

JOIN = Edit("after", "all", (0, 0), (Call("select_related", ('"a"',)),))
OPTION = JOIN._replace(
    calls=(Call("options", ("selectinload(Book.a)",)),),
    imports=(("shop.models", "Book"), ("sqlalchemy.orm", "selectinload")),
)
PREFETCH = JOIN._replace(calls=(Call("prefetch_related", ('"a__b"',)),))
PLAIN = "books = Book.objects.all()\n"


def make_diff(folder, path, edit=JOIN, line=1):
    return add_diff(Fix(SourceLine(str(path), line), "", 1, edit), folder).diff


def apply(folder, source, edit=JOIN):
    (file := folder / "views.py").write_bytes(source.encode())
    if not (diff := make_diff(folder, file, edit, source.partition(".all(")[0].count("\n") + 1)):
        return None
    assert file.read_bytes() == source.encode()
    subprocess.run(["git", "apply"], input=diff.encode(), cwd=folder, check=True)
    return file.read_bytes().decode()


@pytest.mark.parametrize(
    ("before", "added", "after"),
    [
        ("größe = B.all()", '.select_related("a")', "[:3]"),
        ("\ufeffx = 1\r\n\x0c\r\n\r\nb = B.all()", '.select_related("a")', "\r\n"),
        ("\ufeffb = B.all()", None, "\n"),
        ("b = B.filter('x').all()", ".select_related('a')", "\n"),
        ("b = (\n\tB\n\t.all()", '\n\t.select_related("a")', "\n)\n"),
        ("b = B \\\r\n  .all()", ' \\\r\n  .select_related("a")', "\r\n"),
        ("b = B.all(), C.all()", None, "\n"),
        ('b = B.all().select_related("a")', None, "\n"),
        ("b = B.all(", None, "\n"),
        ("b = B.all()  # postgres://me:hunter2hunter2@db/x", None, "\n"),
        ("b = B.all()  # \x1b[2J", None, "\n"),
    ],
)
def test_a_diff_keeps_the_style_of_its_file_or_is_left_out(before, added, after, tmp_path):
    assert apply(tmp_path, before + after) == (added and before + added + after)


def test_a_long_call_has_a_line_for_each_argument(tmp_path):
    names = tuple(f'"{letter * 40}"' for letter in "ab")
    edited = apply(tmp_path, PLAIN, JOIN._replace(calls=(Call("prefetch_related", names),)))
    assert edited == f"{PLAIN[:-1]}.prefetch_related(\n    {names[0]},\n    {names[1]},\n)\n"


@pytest.mark.parametrize(
    ("head", "at_top", "inside", "name"),
    [
        ("from .models import Book as Volume", "", "", "Volume"),
        ("from . import models", "", "", "models.Book"),
        ("from shop.models import Tag", "from shop.models import Book\n", "", "Book"),
        ("if False:\n    from shop.models import Book", "", "from shop.models import Book", "Book"),
        ("from .schemas import Book", "", "from shop.models import Book as BookModel", "BookModel"),
    ],
)
def test_a_model_is_named_as_its_file_can(head, at_top, inside, name, tmp_path):
    source = f'import sqlalchemy\n{head}\ndef view():\n    "Text."\n    return q.all()\n'
    assert apply(tmp_path, source, OPTION) == (
        f"import sqlalchemy\nfrom sqlalchemy.orm import selectinload\n{head}\n{at_top}"
        f'def view():\n    "Text."\n    {inside}' + "\n    " * bool(inside)
        + f"return q.all().options(selectinload({name}.a))\n"
    )  # fmt: skip


@pytest.mark.parametrize(
    ("edit", "conflicting", "harmless"),
    [
        (JOIN, 'only("b")', 'values("b")'),
        (JOIN, 'filter(Prefetch("a", x))', 'filter(Tag.objects.only("b"))'),
        (OPTION, "jsonable_encoder(x)", "dumps(x)"),
        (PREFETCH, "iterator()", "iterator(chunk_size=9)"),
        (PREFETCH, 'prefetch_related(Prefetch("a", x))', 'prefetch_related(Prefetch("ab", x))'),
        (OPTION, "options(joinedload(Book.a))", "options(joinedload(Book.b))"),
    ],
)
def test_there_is_no_diff_that_another_method_would_refuse(edit, conflicting, harmless, tmp_path):
    source = "import a\nclass V:\n def get_queryset(s):\n  return q.all()\n def f(s):\n  q.{}\n"
    assert apply(tmp_path, source.format(conflicting), edit) is None
    assert "no diff" in add_diff(Fix(SourceLine("views.py", 4), "", 1, edit), tmp_path).summary
    assert apply(tmp_path, source.format(harmless), edit)


def test_a_later_import_in_the_function_does_not_hide_the_new_one(tmp_path):
    line = " from sqlalchemy.orm import selectinload\n"
    source = f"from .models import Book\ndef view():\n q.all()\n{line}"
    assert f"def view():\n{line} q.all().options(" in apply(tmp_path, source, OPTION)


@pytest.mark.parametrize(
    "marked",
    [
        "def f():\n a = 1\n¶ return (\n  q.all()\n )\n",
        "async def f():\n try:\n  pass\n finally:\n¶  for b in q.all():\n   pass\n",
        "def f():\n¶ if a:\n  pass\n elif q.all():\n  pass\n",
        "def f():\n¶ if a: return q.all()\n",
        "def f():\n¶ if a: \\\n  return q.all()\n",
        "def f():\n¶ @a\n def g(b=q.all()): pass\n",
        "def f():\n configure_mappers()\n return q.all()\n",
        "books = q.all()\n",
        "class V:\n books = q.all()\n",
        "def f(books=q.all()):\n pass\n",
        "def f(): return q.all()\n",
    ],
)
def test_a_setup_goes_above_the_statement_and_never_into_an_import(marked, tmp_path):
    head = "from sqlalchemy.orm import configure_mappers\n"
    edit = JOIN._replace(
        imports=(("sqlalchemy.orm", "configure_mappers"),), setup="configure_mappers()"
    )
    edited = re.sub(r"¶( +)", r"\1configure_mappers()\n\1", marked)
    expected = head + edited.replace("all()", 'all().select_related("a")')
    result = apply(tmp_path, head + marked.replace("¶", ""), edit)
    assert result == (expected if edit.setup in edited else None)


def test_only_python_files_of_the_project_are_read(tmp_path):
    (project := tmp_path / "project").mkdir()
    (project / "site-packages").mkdir()
    for name in ("../other.py", "views.py", ".env", "site-packages/library.py"):
        (project / name).write_text(PLAIN)
    (project / "out.py").symlink_to(tmp_path / "other.py")
    (project / "env.py").symlink_to(project / ".env")
    (project / "latin.py").write_bytes(PLAIN.encode() + b"# \xe4")
    os.mkfifo(project / "pipe.py")
    refused = "../other.py .env site-packages/library.py out.py env.py latin.py pipe.py no.py \0.py"
    for name in refused.split():
        assert make_diff(project, name) == make_diff(project, project / name) == "", name
    assert [*list_changes(make_diff(project, project / "views.py"))] == [
        "- books = Book.objects.all()",
        '+ books = Book.objects.all().select_related("a")',
    ]
