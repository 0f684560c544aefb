"""Which files get a diff, and what a diff may show. The folder `diffs/` tests the edits."""

import os
import subprocess

import pytest
from tests.support.marked_sources import JOIN, SUMMARY, assert_inserts, make_fix

from spanproof.findings.fixes import LINE_MAX, Fix, Insertion, list_changes
from spanproof.findings.spans import SourceLine
from spanproof.report.diffs import add_diff
from spanproof.report.diffs.sources import Sources

PLAIN = "books = Book.objects.all()\n"
ADDED = '.select_related("a")'
SECRET = "# postgres://me:hunter2hunter2@db/x\n"


def test_a_fix_gets_a_diff_and_its_place_in_the_project(tmp_path):
    fix = make_fix(tmp_path, f"a\nb\nc\n{PLAIN}d\ne\nf\n", path="shop/views.py")
    assert fix == Fix(
        SourceLine("shop/views.py", 4),
        SUMMARY,
        1,
        JOIN,
        (Insertion(4, PLAIN.rstrip(), ADDED),),
        "--- a/shop/views.py\n+++ b/shop/views.py\n@@ -2,5 +2,5 @@\n"
        f" b\n c\n-{PLAIN}+{PLAIN.rstrip()}{ADDED}\n d\n e\n",
    )
    assert [*list_changes(fix.diff)] == [
        "- books = Book.objects.all()",
        '+ books = Book.objects.all().select_related("a")',
    ]


def test_advice_without_an_edit_gets_only_its_place(tmp_path):
    (file := tmp_path / "views.py").write_text(PLAIN)
    advice = Fix(SourceLine(str(file), 1), SUMMARY, 1)
    assert add_diff(advice, Sources(tmp_path)) == advice._replace(place=SourceLine("views.py", 1))


@pytest.mark.parametrize(
    "marked",
    [
        'größe = B.all()«.select_related("a")»[:3]',
        '\ufeffx = 1\r\n\x0c\r\n\r\nb = B.all()«.select_related("a")»\r\n',
        "b = B.filter('x').all()«.select_related('a')»\n",
        'b = B.filter(\'x\').exclude("y").all()«.select_related("a")»\n',
        'b = (\n\tB\n\t.all()«\n\t.select_related("a")»\n)\n',
        'b = B \\\r\n  .all()« \\\r\n  .select_related("a")»\r\n',
        'pattern = "\\d"\nb = B.all()«.select_related("a")»\n',  # Python warns of this escape
    ],
)
def test_a_diff_keeps_the_style_of_its_file(marked, tmp_path):
    assert_inserts(tmp_path, marked)


@pytest.mark.integration
def test_git_applies_a_diff_whatever_the_line_endings(tmp_path):
    source = "\ufeffx = 1\r\n\x0c\r\n\r\ngröße = B.all()"
    diff = make_fix(tmp_path, source).diff
    subprocess.run(["git", "apply"], input=diff.encode(), cwd=tmp_path, check=True)
    assert (tmp_path / "views.py").read_bytes().decode() == source + ADDED


@pytest.mark.parametrize(
    ("source", "has_diff"),
    [
        pytest.param(f"b = B.all()  {SECRET}", False, id="credential in the line"),
        pytest.param(f"{SECRET}{PLAIN}", False, id="credential next to it"),
        pytest.param(f"{SECRET}\n{PLAIN}", True, id="credential outside a shorter context"),
        pytest.param("b = B.all()  # \x1b[2J\n", False, id="escape sequence"),
        pytest.param("\ufeffb = B.all()\n", False, id="byte order mark"),
        pytest.param("#" * (LINE_MAX - 2) + f"\n{PLAIN}", True, id="longest row"),
        pytest.param("#" * (LINE_MAX - 1) + f"\n{PLAIN}", False, id="longer row"),
    ],
)
def test_there_is_no_diff_that_cannot_be_shown_as_it_is(source, has_diff, tmp_path):
    fix = make_fix(tmp_path, source)
    assert (bool(fix.diff), bool(fix.insertions)) == (has_diff, has_diff)
    assert "hunter2" not in str(fix.insertions) + fix.diff


def test_only_a_file_that_python_can_parse_is_edited(tmp_path):
    assert make_fix(tmp_path, f"{PLAIN}print(") == Fix(SourceLine("views.py", 1), SUMMARY, 1, JOIN)


@pytest.mark.integration
@pytest.mark.parametrize(("n_bytes", "has_diff"), [(2**21 - 1, True), (2**21, False)])
def test_only_a_file_below_two_megabytes_is_edited(n_bytes, has_diff, tmp_path):
    source = f"{PLAIN}\n\n".ljust(n_bytes, "#")
    assert bool(make_fix(tmp_path, source, line=1).diff) == has_diff


def test_only_python_files_of_the_project_are_read(tmp_path):
    project = tmp_path / "project"
    others = ["../other.py", "views.js", ".env", ".hidden/views.py", "site-packages/library.py"]
    for name in ("views.py", *others):
        (project / name).parent.resolve().mkdir(exist_ok=True)
        (project / name).write_text(PLAIN)
    (project / "link.py").symlink_to(project / "views.py")
    (project / "out.py").symlink_to(tmp_path / "other.py")
    (project / "env.py").symlink_to(project / ".env")
    (project / "latin.py").write_bytes(PLAIN.encode() + b"# \xe4")
    os.mkfifo(project / "pipe.py")
    others += ["out.py", "env.py", "latin.py", "pipe.py", "no.py", "\0.py"]

    def has_diff(path):
        return bool(add_diff(Fix(SourceLine(str(path), 1), "", 1, JOIN), Sources(project)).diff)

    for name in ("views.py", "link.py", *others):
        assert has_diff(name) == has_diff(project / name) == (name not in others), name
