"""Which source a report may show, what it hides of it, and the comments that accept a finding."""

import json
import os
import sys

import pytest
from tests.support.fixes import plan_for_dev

import spanproof
from spanproof.findings.fixes import Fix
from spanproof.findings.frames import CodeFrame
from spanproof.findings.spans import SourceLine
from spanproof.recording import Recording
from spanproof.report.diffs import add_diff
from spanproof.report.diffs.sources import Sources
from spanproof.report.project.excerpts import clean_line, read_frame
from spanproof.report.run import follow_plan

IGNORE = "spanproof: ignore[pattern.n_plus_one]"
LATER_NS = 4 * 10**18
INSTALLED = (
    "venv/site-packages/x.py",
    ".venv/site-packages/shop/views.py",
    "../elsewhere/dist-packages/shop/templates/mail.txt",
    "node_modules/.pnpm/cms@1/node_modules/@team/cms/list.js",
)
NOT_SHOWN = (
    "venv/site-packages/django/db/utils.py",
    "venv/site-packages/shop/.secret.py",
    "venv/site-packages/shop/keys.json",
    "node_modules/.cache/list.js",
)


def write_loop(file, path, line):
    """A request with a loop at that line."""

    def span(n, parent, kind, length, **attributes):
        pairs = [{"key": k, "value": {"stringValue": str(v)}} for k, v in attributes.items()]
        ids = {"traceId": "1" * 32, "spanId": f"{n:016x}", "parentSpanId": parent}
        start = LATER_NS + n * 1001
        times = {"startTimeUnixNano": start, "endTimeUnixNano": start + length}
        return ids | times | {"name": "GET /", "kind": kind, "attributes": pairs}

    query = {"db.system": "sqlite", "db.query.text": "SELECT a FROM b WHERE id = ?"}
    query |= {"code.file.path": path, "code.line.number": line}
    spans = [span(1, "", 2, 10**6), *(span(n, f"{1:016x}", 3, 9, **query) for n in range(2, 14))]
    file.write_text(json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}))
    return file


def check(project, path, line=1):
    spans = write_loop(project.parent / "spans.json", path, line)
    return follow_plan(plan_for_dev(project, only="pattern", fail_on="bug"), Recording(spans))


@pytest.fixture
def project(tmp_path):
    folder = tmp_path / "app"
    names = "views.py .env .env.py .git/hook.py data.json notes.txt templates/mail.txt ../other.py"
    for name in (*names.split(), "../app2/views.py", *INSTALLED, *NOT_SHOWN):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text("the_content\n")
    links = {
        "in.py": "views.py",
        "out.py": "../other.py",
        "env.py": ".env",
        "up": "..",
        "o.py": "o.py",
        "venv/site-packages/out.py": "../../../other.py",
    }
    for name, target in links.items():
        (folder / name).symlink_to(target)
    os.mkfifo(folder / "pipe.py")
    return folder


@pytest.mark.extended
@pytest.mark.parametrize("is_absolute", [False, True])
def test_only_the_source_of_the_project_and_of_installed_applications_is_shown(
    project, is_absolute
):
    own = ["views.py", "in.py", "templates/mail.txt", "up/app/views.py", *INSTALLED]
    others = ".env .env.py env.py .git/hook.py data.json notes.txt ../other.py out.py up/other.py"
    others += " ../app2/views.py pipe.py o.py missing.py a\0.py templates venv/site-packages/out.py"
    others += " venv/site-packages/../../../other.py venv/site-packages/no.py"
    for name in (*own, *others.split(), *NOT_SHOWN):
        report = check(project, f"{project}/{name}" if is_absolute else name)
        assert report.counts == {"pattern.n_plus_one": 1}
        assert ("1 | the_content" in report.text()) == (name in own), name
        assert bool(report.findings[0].excerpts) == (name in own), name


@pytest.mark.parametrize("name", INSTALLED)
def test_a_fix_in_an_installed_application_has_the_path_of_its_excerpt(project, name):
    place = SourceLine(str((project / name).resolve()), 1)
    fix = add_diff(Fix(place, "", 0), Sources(project))
    frame = read_frame(CodeFrame(*place), project, 0)
    assert fix.place == frame.place
    assert (fix.place.path == name) != name.startswith("..")


@pytest.mark.integration
def test_check_reads_no_source(project, monkeypatch):
    monkeypatch.chdir(project)
    (project / "views.py").write_text(f"the_content  # {IGNORE}\n")
    report = spanproof.check(write_loop(project / "spans.json", "views.py", 1))
    assert "pattern.n_plus_one" in report.counts
    assert "the_content" not in report.text() + report.html()


def test_a_file_that_was_edited_after_the_request_has_no_lines(project):
    assert read_frame(CodeFrame("views.py", 1), project, sys.maxsize).text == "the_content"
    assert read_frame(CodeFrame("views.py", 1), project, 1) == CodeFrame("views.py", 1)
    assert read_frame(CodeFrame("views.py", 2), project, sys.maxsize).text == ""


@pytest.mark.parametrize(
    "text",
    [
        'SECRET_KEY = "hunter"',
        'DB_PASSWORD_PROD = "hunter"',
        'API_KEYS = ["hunter"]',
        'if form.get("password") == "hunter":',
        'STRIPE_KEY: str = "hunter"',
        'key = os.environ.get("DB_PASSWORD", "hunter")',
        "get(url, auth=('me', 'hunter'))",
        "const options = { apiKey: `hunter` };",
        'config["token"] = "hunter"',
        'connect("postgres://me:hunter@db/x")',
        'Client("sk_live_hunter4eC39HqLyjWDarjtT1")',
        'SECRET_KEY = (\n    "hunter"',
    ],
)
def test_credentials_in_a_line_are_hidden(text):
    before, _newline, line = text.rpartition("\n")
    assert "hunter" not in clean_line(line, before)


def test_other_code_stays_and_controls_become_text():
    for line in ('Token.objects.select_related("user")', 'sorted(a, key=get("author"))'):
        assert clean_line(line) == line
    assert clean_line("\ta\x1b[2J") == "    a\\x1b[2J"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "source", "is_accepted"),
    [
        ("a.py", f"\nload()  # {IGNORE}", True),
        ("a.py", f"# {IGNORE} it has few rows\nload()", True),
        ("a.py", f"x = (\nload()\n)  # noqa: E1  # {IGNORE}", True),
        ("a.py", "\nload()  # spanproof: ignore[status.origin, pattern]", True),
        ("a.py", f"other()  # {IGNORE}\nload()", False),
        ("a.py", f"x = [\nload(),\nother(),  # {IGNORE}\n]", False),
        ("a.py", f'\nload("# {IGNORE}")', False),
        ("a.py", "\nload()  # spanproof: ignore[pattern.gap]", False),
        ("a.html", f"{{# {IGNORE} #}}\n{{{{ a.b }}}}", True),
        ("a.js", f"\nload(); // {IGNORE}", True),
        ("a.js", f"other(); // {IGNORE}\nload();", False),
    ],
)
def test_a_comment_accepts_only_its_own_line_and_code(project, name, source, is_accepted):
    (project / name).write_text(source)
    report = check(project, name, 2)
    assert report.verdict.word == ("passed" if is_accepted else "failed")
    assert report.ignored == ({"pattern.n_plus_one": 1} if is_accepted else {})
