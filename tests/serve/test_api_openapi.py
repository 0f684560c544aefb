"""The real server keeps to its OpenAPI document."""

import pytest
from tests.support.queries import join, list_spans, make_span, read_shop
from tests.support.server import PATIENCE_S, running_server

pytestmark = pytest.mark.extended

schemathesis = pytest.importorskip("schemathesis")
START_A_PROCESS = (
    "/api/why",
    "/api/view/why",
    "/api/view/services",
    "/api/view/endpoint",
    "/api/view/traces",
    "/api/import",
    "/api/files",
)
TAKE_A_FILE = ("/api/import", "/api/files")
TAKE_ANY_TEXT = ("/api/services/{service}/operations", "/api/files/{id}/close", *TAKE_A_FILE)
QUERIES = {
    "/api/clear": {"mode": "unhide"},
    "/api/view/metric": {"name": "depth"},
    "/api/view/endpoint": {"service": "web", "operation": "work", "lookback": "all"},
}


@pytest.fixture(
    scope="module", params=["storing", pytest.param("checking", marks=pytest.mark.extended)]
)
def server(tmp_path_factory, request):
    is_checking = request.param == "checking"
    options = ["--only", "status", "--quiet-time", "0.1"] if is_checking else ["--no-check"]
    with running_server(tmp_path_factory.mktemp("openapi") / "store", *options) as running:
        failed = make_span("web", 1, 1, status={"code": 2}, links=[{"span_id": b"odd"}])
        spans = join(*read_shop("crash")[:6], failed)
        assert running.post("/v1/traces", spans.SerializeToString())[0] == 200
        if is_checking:
            running.wait_for_line("status.origin")
        yield running


@pytest.fixture(scope="module")
def schema(server):
    return schemathesis.openapi.from_dict(server.get_json("/api/openapi.json"))


def test_the_document_is_valid_and_has_every_route(schema):
    schema.validate()
    own = {"/api/findings", "/api/status", "/metrics", "/healthz", "/readyz", "/api/openapi.json"}
    own |= {f"/api/view/{view}" for view in ("findings", "services", "search", "why")}
    own |= {"/api/files", "/api/files/sample", "/api/files/{id}/close"}
    own |= {"/api/import", "/api/view/traces/{trace_id}", "/api/view/traces/{trace_id}/otlp"}
    assert own < set(schema.raw_schema["paths"])


def list_quick_paths(schema):
    return [path for path in schema.raw_schema["paths"] if not path.startswith(START_A_PROCESS)]


def test_answers_with_data_keep_to_the_document(server, schema):
    ask_for_data(server, schema, [*list_quick_paths(schema), "/api/why"])


def test_all_answers_with_data_keep_to_the_document(server, schema):
    ask_for_data(server, schema, schema.raw_schema["paths"])


def ask_for_data(server, schema, paths):
    trace_id = list_spans(*read_shop("crash"))[0][2].trace_id.hex()
    file = {"body": make_span("web", 2, 1).SerializeToString()}
    no_file = {"body": {}, "media_type": "application/json"}
    for path in paths:
        if "{fingerprint}" in path:
            continue  # a server that only stores has no finding
        if path.endswith("/close"):
            continue  # it needs the id of an earlier answer
        case = get_operation(schema, path).Case(
            path_parameters={"trace_id": trace_id, "service": "web"},
            query={"service": "web"} if path.endswith("/operations") else QUERIES.get(path, {}),
            **(file if path in TAKE_A_FILE else {}),
            **(no_file if path in ("/api/clear", "/api/files/sample") else {}),
        )
        assert call_and_validate(server, case).status_code == 200, path


def get_operation(schema, path):
    return schema[path][max(schema.raw_schema["paths"][path])]  # POST, if it also takes GET


def call_and_validate(server, case):
    # A time range that ends before it starts is refused, which a schema cannot say.
    from schemathesis.specs.openapi.checks import positive_data_acceptance

    return case.call_and_validate(
        base_url=f"http://127.0.0.1:{server.http}",
        excluded_checks=[positive_data_acceptance],
        proxies={"http": ""},
        timeout=PATIENCE_S,  # its workers have a low priority, and wait for other tests
    )


def try_drawn_requests(server, schema, paths, n_examples):
    from hypothesis import HealthCheck, Phase, given, settings

    for path in paths:
        operation = get_operation(schema, path)
        for mode in schemathesis.GenerationMode if operation.definition.raw["parameters"] else ():
            if mode.is_negative and path in TAKE_ANY_TEXT:
                continue  # as a name or an id, so no request is invalid
            if path == "/api/clear" and not mode.is_negative:
                continue  # the other tests need the data

            @settings(
                max_examples=n_examples,
                database=None,
                deadline=None,
                phases=[Phase.generate],
                suppress_health_check=list(HealthCheck),
            )
            @given(operation.as_strategy(generation_mode=mode))
            def check(case):
                # A number that is drawn as a wrong attribute is a valid key once it is in a URL.
                if not (
                    case.meta.generation.mode.is_negative and "attribute" in (case.query or ())
                ):
                    call_and_validate(server, case)

            check()


def test_drawn_requests_are_answered_as_the_document_says(server, schema):
    try_drawn_requests(server, schema, list_quick_paths(schema), 2)


def test_many_drawn_requests_are_answered_as_the_document_says(server, schema):
    try_drawn_requests(server, schema, schema.raw_schema["paths"], 150)
