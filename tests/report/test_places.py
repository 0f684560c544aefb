"""The place of a finding in Java, Go and Rust, with the project's files and without them."""

import json

import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, World, host
from tests.support.fixes import plan_for_dev

import spanproof
from spanproof.findings.spans import SourceLine
from spanproof.page.stacks import describe_stack
from spanproof.recording import Recording
from spanproof.report import sarif
from spanproof.report.project.excerpts import clean_line
from spanproof.report.run import follow_plan
from spanproof.report.source_lines import OwnFiles, make_relative

pytestmark = pytest.mark.integration

INTERNAL = 1
LATER = 4 * 10**18  # than the files of a test were written
CRATE = "/home/u/.cargo/registry/src/index.crates.io-1949cf8c6b5b557f/sqlx-0.8.0/src/lib.rs"
QUERY = {"db.system": "sqlite", "db.query.text": "SELECT a FROM b WHERE id = ?"}
BOOKS = "api/src/main/java/org/apache/shop/Books.java"
STACK = """java.lang.IllegalStateException: no title
\tat dev.unknown.Books.check(Books.java:1)
\tat org.apache.shop.Books.list(Books.java:2)
\tat org.apache.catalina.core.StandardWrapperValve.invoke(StandardWrapperValve.java:167)
"""
FILES = {
    "go.mod": "// the shop\nmodule example.com/shop\n",
    "tools/go.mod": 'module "example.com/shop/extra"\n',
    "rust/Cargo.toml": "[workspace]\n",
    "rust/web/Cargo.toml": "[package]\n",
    "api/src/main/kotlin/db/Tags.kt": "package shop.db\n",
    **dict.fromkeys(
        (
            *("db/books.go", "tools/run.go", "extra/run.go", "vendor/a.io/b/c.go", "../out.go"),
            *("rust/web/src/main.rs", BOOKS),
            *("api/src/main/java/a/Util.java", "web/src/main/java/b/Util.java"),
        ),
        "first\nthe_content\n",
    ),
}


@pytest.fixture
def project(tmp_path):
    for name, text in FILES.items():
        (file := tmp_path / "app" / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    (tmp_path / "app/link.go").symlink_to("../out.go")
    return tmp_path / "app"


def at(path, line=2):
    return {"code.file.path": path, "code.line.number": line}


def make_loop(own, *above, start=T0):
    """A request with a loop. `above` has the attributes of the spans around it, outermost first."""
    world, web = World(), host("web")
    parent = world.span(web, "GET /", SERVER, start, start + 200 * MS)
    for more in above:
        parent = world.span(web, "work", INTERNAL, start, start + 199 * MS, parent, attributes=more)
    for begin in range(start + MS, start + 150 * MS, 10 * MS):
        world.span(web, "SELECT", CLIENT, begin, begin + 9 * MS, parent, attributes=QUERY | own)
    return world.table


def make_error(message, stack_trace=""):
    world, events = World(), ({"exception.stacktrace": stack_trace},) * bool(stack_trace)
    world.span(host("web"), "GET /", SERVER, LATER, LATER + MS, error=message, exceptions=events)
    return world.table


def find(table):
    (finding,) = spanproof.check(table, only="pattern,status").findings
    return finding


def check_in(project, table):
    return follow_plan(plan_for_dev(project, only="pattern,status"), Recording(table))


def test_a_library_s_line_gives_way_to_the_nearest_of_the_application():
    above = at("src/main.rs", 5), at("src/books.rs", 9), at(CRATE)
    finding, alone = find(make_loop(at(CRATE), *above)), find(make_loop(at(CRATE)))
    assert (finding.source, alone.source) == (("src/books.rs", 9), None)
    assert finding.key == alone.key == find(make_loop({})).key


def test_a_failed_call_has_the_line_of_the_span_above():
    world, web = World(), host("web")
    work = world.span(web, "work", SERVER, T0, T0 + 9 * MS, attributes=at("src/main.rs"))
    world.span(web, "GET", CLIENT, T0, T0 + MS, work, error="refused", attributes=at(CRATE))
    assert find(world.table).source == ("src/main.rs", 2)


def test_a_library_s_line_gives_way_to_its_caller():
    callers = {"spanproof.code.callers": "a.io/b@v1.0.0/c.go:4 b.C\nshop/db.go:7 main.list"}
    assert find(make_loop(at("gorm.io/gorm@v1.31.2/scan.go") | callers)).source == ("shop/db.go", 7)


@pytest.mark.parametrize(
    ("inner", "method"),
    [
        ({"code.namespace": "shop.Payments", "code.function": "send"}, "Payments.send"),
        ({"code.function.name": "shop.Jobs$$Lambda$12.run"}, "Jobs.run"),
        ({"code.function.name": "com.zaxxer.hikari.HikariDataSource.getConnection"}, "Web.list"),
        ({"code.function.name": "sqlx::fetch"} | at(CRATE), "Web.list"),
        (at("Payments.java"), ""),
    ],
)
def test_without_a_line_the_nearest_method_of_the_application_is_named(inner, method):
    world, web = World(), host("web")
    outer = {"code.function.name": "shop.Web.list"}
    span = world.span(web, "GET /", SERVER, T0, T0 + 9 * MS, attributes=outer)
    span = world.span(web, "work", INTERNAL, T0, T0 + 8 * MS, span, attributes=inner)
    world.span(web, "POST", CLIENT, T0, T0 + MS, span, error="no price")
    places = [one for one in find(world.table).details if one.startswith("It happens")]
    assert places == [f"It happens in {method}."] * bool(method)


def test_a_method_is_not_named_twice():
    world, method = World(), {"code.function.name": "shop.Web.list"}
    world.span(host("web"), "Web.list", SERVER, T0, T0 + MS, error="no", attributes=method)
    finding = find(world.table)
    assert "Web.list" in finding.message
    assert not finding.details


def test_callers_are_named_once_with_or_without_the_files(project):
    own = at("example.com/shop/db/books.go")
    own["spanproof.code.callers"] = "example.com/shop/extra/run.go:1 main.all"
    assert find(make_loop(own)).details[-1] == "Called from run.go:1."
    text = check_in(project, make_loop(own, start=LATER)).text()
    assert "--> db/books.go:2" in text
    assert "2 | the_content" in text
    assert "called from tools/run.go:1 in main.all" in text
    assert "Called from" not in text


@pytest.mark.parametrize(
    ("path", "function", "found"),
    [
        ("example.com/shop/db/books.go", "", "db/books.go"),
        ("example.com/shop/extra/run.go", "", "tools/run.go"),
        ("example.com/shop/extra@v0.0.0/run.go", "", "tools/run.go"),
        ("example.com/shop/extra@v1.2.0/run.go", "", None),
        ("example.com/other/db/books.go", "", None),
        ("example.com/shop/../out.go", "", None),
        ("example.com/shop/link.go", "", None),
        ("vendor/a.io/b/c.go", "", None),
        ("web/src/main.rs", "", "rust/web/src/main.rs"),
        ("src/main.rs", "", None),  # a member of a workspace would have written its folder
        ("Books.java", "org.apache.shop.Books$1.run", BOOKS),
        ("Books.java", "dev.unknown.Books.run", None),
        ("Books.java", "", BOOKS),
        ("Util.java", "", None),
        ("Util.java", "b.Util.run", "web/src/main/java/b/Util.java"),
        (BOOKS.removeprefix("api/"), "", BOOKS),
        ("Tags.kt", "shop.db.TagsKt.load", "api/src/main/kotlin/db/Tags.kt"),
        ("Tags.kt", "other.db.TagsKt.load", None),
    ],
)
def test_a_compiled_program_s_path_is_found_in_the_project(project, path, function, found):
    assert make_relative(SourceLine(path, 2), project, function) == (found and (found, 2))


def test_the_project_may_be_a_folder_of_its_module(project):
    assert OwnFiles(project / "db")("example.com/shop/db/books.go", "") == "books.go"
    assert OwnFiles(project / "rust/web")("web/src/main.rs", "") == "src/main.rs"
    assert not OwnFiles(project / "db")("example.com/shop/extra/run.go", "")


def test_the_project_s_files_decide_which_frame_is_the_application_s(project):
    table = make_error("no title", STACK)
    report, without = check_in(project, table), find(table)
    assert (report.findings[0].source, without.source) == ((BOOKS, 2), ("Books.java", 1))
    assert report.findings[0].key == without.key
    assert "2 | the_content" in report.text()
    frames = describe_stack(0, STACK, OwnFiles(project)).frames
    assert [(one.is_library, one.is_innermost) for one in frames] == [
        (True, False), (False, True), (True, False),
    ]  # fmt: skip


def test_the_stack_of_another_project_is_decided_by_its_packages(project):
    report = check_in(project, make_error("no", STACK.replace("apache.shop", "apache.other")))
    assert report.findings[0].source == ("Books.java", 1)
    assert not report.findings[0].excerpts


@pytest.mark.parametrize(
    ("message", "stack_trace", "path"),
    [
        ("no", "Error\n\tat b.Util.run(Util.java:2)", "web/src/main/java/b/Util.java"),
        ("no", "main.list()\n\texample.com/shop/db/books.go:2 +0x1\n", "db/books.go"),
        ("panicked at web/src/main.rs:2:5:\nno", "", "rust/web/src/main.rs"),
    ],
)
def test_sarif_points_to_the_file(project, message, stack_trace, path):
    report = spanproof.check(make_error(message, stack_trace), only="status")
    (result,) = json.loads(sarif.render(report, source_root=project))["runs"][0]["results"]
    assert result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] == path


@pytest.mark.parametrize(
    "line",
    [
        'var password string = "hunter2"',
        'var jwtKey = []byte("hunter2")',
        'db, err := sql.Open("mysql", "root:hunter2@tcp(db:3306)/shop")',
        'gorm.Open(postgres.Open("host=db user=shop password=hunter2"))',
        'const API_KEY: &\'static str = "hunter2";',
        'config.setPassword("hunter2");',
        'private val signingKey: String = "hunter2"',
    ],
)
def test_credentials_are_masked_in_these_languages_too(line):
    assert "hunter2" not in clean_line(line)
