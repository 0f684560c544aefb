"""The shop's routes under `dev`, started in five ways that share out the versions and tools.

An ordinary CI run has time only for `first_run`.
"""

import json
import re
import zipfile
from collections import Counter
from pathlib import Path
from typing import NamedTuple

import pytest
from tests.java.runs import Run, read_place, read_statement
from tests.java.shops import Shop, fetch_artifact, run_tool
from tests.languages.programs import LOOP, TIMED

pytestmark = pytest.mark.extended

JAR = "-jar", "web/target/shop.jar"
MAVEN_RUN = "-B", "-q", "compile", "spring-boot:run"


class Loop(NamedTuple):
    """Comments that end with its route mark its lines.

    `load` makes the queries, `query` selects their owners, and `fix` is the finding's place. If
    only Jackson or Thymeleaf touches a relation, all three are the line of the selecting query.
    """

    relation: str | None = None
    fetch: str | None = None
    library: str = "hibernate"


LOOPS = {
    "lazy-collection": Loop("Customer.purchases", "lazy collection"),
    "lazy-object": Loop("Purchase.customer", "lazy object"),
    "eager-object": Loop("Review.product", "eager object"),
    "eager-collection": Loop("Bundle.products", "eager collection"),
    "one-to-one": Loop("Account.profile", "by key"),
    "jackson": Loop("Brand.products", "lazy collection"),
    "thymeleaf": Loop("Customer.purchases", "lazy collection"),
    "find-by-id": Loop(),
    "jdbc": Loop(library="jdbc"),
}
WITH_TWINS = [*LOOPS, "call-in-transaction"]
URLS = [
    *(f"{prefix}/{route}" for prefix in ("/fixed", "") for route in WITH_TWINS),
    *("/requires-new", "/rollback", "/headers"),
]


def first_run(folder, _get):
    """Spring Boot 3.5, Java 17, Maven, and an empty cache."""
    run = Run(Shop(folder, 3), folder, folder / "cache")
    return run.visit(URLS, "--install", "--", "mvn", *MAVEN_RUN)


def gradle_wrapper(folder, _get):
    """Spring Boot 4, Java 25, and an empty cache."""
    (shop := Shop(folder, 4)).add_gradle_wrapper()
    run = Run(shop, folder, folder / "cache", java=25)
    return run.visit(URLS, "--install", "--", "./gradlew", "--console=plain", "bootRun")


def jar(folder, get):
    """Spring Boot 4, Java 17, a pool without auto-commit, and an extension of the user's."""
    extension = str(build_own_extension(folder))
    run = Run(get("packaged")(4), folder, get("full_cache"), OTEL_JAVAAGENT_EXTENSIONS=extension)
    return run.visit(URLS, "--", "java", *JAR, "--spring.datasource.hikari.auto-commit=false")


def agent_in_command(folder, get):
    """Spring Boot 3.5, Java 25, an older agent, and no consent to a download."""
    run = Run(get("packaged")(3), folder, folder / "cache", java=25)
    return run.visit(URLS, "--", "java", f"-javaagent:{get('older_agent')}", *JAR)


def agent_in_pom(folder, get):
    """Spring Boot 4, Java 25, Maven's wrapper, and an older agent although the cache has ours."""
    (shop := Shop(folder, 4)).add_maven_wrapper()
    shop.add_agent_to_pom(get("older_agent"))
    return Run(shop, folder, get("full_cache"), java=25).visit(URLS, "--", "./mvnw", *MAVEN_RUN)


STARTS = {
    first_run: ("2.34.0", ["maven"]),
    gradle_wrapper: ("2.34.0", ["gradle"]),
    jar: ("2.34.0", []),
    agent_in_command: ("2.25.0", []),
    agent_in_pom: ("2.25.0", ["maven"]),
}
"""Each way to start, the version of the agent that must run, and the build tool."""


def build_own_extension(folder):
    api = fetch_artifact(
        "io.opentelemetry:opentelemetry-sdk-extension-autoconfigure-spi:1.49.0", folder
    )
    run_tool(folder, "javac", "-cp", api, "-d", ".", Path(__file__).with_name("OwnExtension.java"))
    service = "io.opentelemetry.sdk.autoconfigure.spi.AutoConfigurationCustomizerProvider"
    with zipfile.ZipFile(folder / "own.jar", "w") as archive:
        archive.write(folder / "OwnExtension.class", "OwnExtension.class")
        archive.writestr(f"META-INF/services/{service}", "OwnExtension")
    return folder / "own.jar"


@pytest.fixture(scope="module", params=STARTS)
def start(request):
    return request.param


@pytest.fixture(scope="module")
def run(start, request, tmp_path_factory):
    return start(tmp_path_factory.mktemp(start.__name__), request.getfixturevalue)


def list_repeated(run, route):
    queries = [span for span in run.read_trace(f"/{route}") if read_statement(span)]
    ((statement, _count),) = Counter(map(read_statement, queries)).most_common(1)
    return [query for query in queries if read_statement(query) == statement]


def list_findings(run, route):
    trace = run.read_trace(f"/{route}")[0]["traceId"]
    return [
        one for one in run.findings if one.get("trace_id") == trace and one["code"] not in TIMED
    ]


def list_steps(run, url):
    """Return each statement's first word, and its connection, numbered by first use."""
    spans = [span for span in run.read_trace(url) if "spanproof.db.connection" in span]
    connections = [*dict.fromkeys(span["spanproof.db.connection"] for span in spans)]
    return [
        (span["name"].split()[0].upper(), connections.index(span["spanproof.db.connection"]))
        for span in spans
    ]


@pytest.mark.parametrize("route", LOOPS)
def test_each_query_of_a_loop_has_its_line_its_relation_and_its_selection(run, route):
    loop, queries = LOOPS[route], list_repeated(run, route)
    place = run.shop.find(f"load: {route}")
    selection = "{}:{}".format(*run.shop.find(f"query: {route}")) if loop.relation else ""
    assert [
        (
            read_place(query),
            query.get("spanproof.orm.name", "").lower(),
            query.get("spanproof.orm.relation"),
            query.get("spanproof.orm.fetch"),
            query.get("spanproof.orm.selected_at", "").partition(" ")[0],
        )
        for query in queries
    ] == [(place, loop.library, loop.relation, loop.fetch, selection)] * 20


def test_the_callers_of_a_query_are_the_applications_in_both_modules(run):
    query = list_repeated(run, "lazy-collection")[0]
    caller = "{}:{} example.Loops.countPurchases".format(*run.shop.find("route: lazy-collection"))
    assert query["code.function.name"] == "example.stock.Lists.countPurchases"
    assert query["spanproof.code.callers"] == caller


@pytest.mark.parametrize("route", LOOPS)
def test_a_loop_is_reported_with_its_source_line_and_its_relation(run, route):
    (finding,) = list_findings(run, route)
    assert (finding["code"], finding["evidence"]["calls"]) == (LOOP, 20)
    place = finding.get("location", {})
    assert (place.get("path"), place.get("line")) == run.shop.find(f"fix: {route}")
    paragraph = run.find_paragraph(f"/{route}")
    assert f": {route}\n" in paragraph  # the comment on that line
    assert (LOOPS[route].relation or "") in paragraph
    assert "N+1" in run.find_line(f"/{route}")


@pytest.mark.parametrize("route", WITH_TWINS)
def test_a_twin_gives_the_same_answer_with_one_query_and_no_finding(run, route):
    assert run.answers[f"/fixed/{route}"] == run.answers[f"/{route}"]
    assert run.find_line(f"/fixed/{route}").startswith("200 1 query")
    assert list_findings(run, f"fixed/{route}") == []


def test_nothing_else_is_called_a_loop(run):
    assert [finding["code"] for finding in run.findings].count(LOOP) == len(LOOPS)


def test_a_call_in_a_transaction_is_reported_at_its_line(run):
    (finding,) = list_findings(run, "call-in-transaction")
    assert finding["code"] == "pattern.call_in_transaction"
    assert (finding["location"]["path"], finding["location"]["line"]) == run.shop.find("load: call")


def test_each_transaction_has_its_connection_and_its_end(run):
    assert list_steps(run, "/rollback") == [("BEGIN", 0), ("UPDATE", 0), ("ROLLBACK", 0)]
    assert list_steps(run, "/requires-new") == [
        *(("BEGIN", 0), ("UPDATE", 0)),
        *(("BEGIN", 1), ("UPDATE", 1), ("COMMIT", 1)),
        ("COMMIT", 0),
    ]


def test_an_outgoing_call_gains_only_the_agents_header(run):
    of_client = {"accept", "accept-encoding", "connection", "content-length", "host", "user-agent"}
    of_client |= {"http2-settings", "transfer-encoding", "upgrade"}
    assert {*json.loads(run.answers["/headers"][1].lower())} - of_client == {"traceparent"}


def test_only_the_application_has_an_agent_and_it_keeps_its_own(run, start):
    version, tools = STARTS[start]
    assert run.list_jvms() == [*tools, "shop agent extension"]
    assert {span["telemetry.distro.version"] for span in run.spans} == {version}
    assert ("the user's own extension is loaded" in run.text) == (start is jar)


def test_only_consent_fills_an_empty_cache(run, start):
    has_consent = start in (first_run, gradle_wrapper)
    assert ("will fetch OpenTelemetry's Java agent" in run.text) == has_consent
    assert any(run.folder.glob("cache/spanproof/java/opentelemetry-*.jar")) == has_consent


def test_ctrl_c_ends_it_well_and_leaves_no_process_and_no_change(run):
    assert (run.status, run.left_running, run.changed) == (0, [], []), run.text


def test_a_slow_build_causes_no_warning(run):
    assert re.findall(r"spanproof: (?:warning|no spans).*", run.text) == []
