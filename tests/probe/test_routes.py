"""Requests are named after their endpoints, also where one route hides several."""

import json
import subprocess

import pytest
from tests.support.node_runs import needs_node, send
from tests.support.paths import ROOT
from tests.support.spools import SERVER, flatten

from spanproof.probe import routes

pytestmark = pytest.mark.integration

JSON, HTML = "application/json", "text/html; charset=utf-8"
# The route with {} for its catch-all, that one's name, the path, the answer, and the name if any.
CASES = [
    ("/api/{}", "rest", "/api/sign-in/email", 200, JSON, "/api/sign-in/email"),
    ("/api/{}", "rest", "/api/v2/books/7/", 200, JSON, "/api/v2/books/{id}"),
    ("/api/{}", "rest", "/api/users/a@b.org/%C3%A9", 200, JSON, "/api/users/{id}/{id}"),
    ("/api/{}", "path", "/base/api/books.list", 500, HTML, "/api/books.list"),
    ("/api/{}", "rest", "/api/count", 200, HTML, "/api/count"),
    ("/auth/{}", "nextauth", "/auth/session", 302, "", "/auth/session"),
    ("/{}", "full_path", "/orders", 200, JSON, "/orders"),
    ("/api/{}", "rest", "/api/a/b/c/d/e/f", 200, JSON, "/api/a/b/c/d/e/f"),
    ("/api/{}", "rest", "/api/a/b/c/d/e/f/g", 200, JSON, None),
    ("/api/{}", "rest", "/api/", 200, JSON, None),
    ("/api/{}", "rest", "/api/nothing", 404, JSON, None),
    ("/{}", "path", "/about", 200, HTML, None),
    ("/{}", "path", "/build/app.js", 200, "text/javascript", None),
    ("/api/files/{}", "path", "/api/files/readme", 200, JSON, None),
    ("/wiki/{}", "rest", "/wiki/Main_Page", 500, HTML, None),
    ("/api/{}", "page", "/api/Main_Page", 200, JSON, None),
    ("/admin/tag/{}", "object_id", "/admin/tag/red", 302, "", None),
]
PYTHON = "<path:{}>", "<path:{}>/", "<{}:path>", "{{{}:path}}", "{{{}:.*}}", "*{}"
NODE = "*{}", "{{*{}}}", "[...{}]", "[[...{}]]", ":{}*", ":{}(.*)"


def list_cases(forms):
    for route, parameter, path, status, content_type, name in CASES:
        for form in forms:
            whole = route.format(form.format(parameter))
            yield (whole, path, status, content_type), name or whole


def run_node(function, calls):
    file = ROOT / "src/spanproof/probe/node/routes.cjs"
    program = f"""const routes = require({json.dumps(str(file))});
        console.log(JSON.stringify({json.dumps(calls)}.map({function})));"""
    return json.loads(subprocess.check_output(["node", "-e", program], text=True))


def expand_in_node(calls):
    is_html = "() => type.startsWith('text/html')"
    return run_node(f"([r, p, s, type]) => routes.expandCatchAll(r, p, s, {is_html})", calls)


def expand_in_python(calls):
    routes._names.clear()
    return [routes.expand_catch_all(*call) for call in calls]


LANGUAGES = [(expand_in_python, PYTHON), pytest.param(expand_in_node, NODE, marks=needs_node)]


@pytest.mark.parametrize(("expand", "forms"), LANGUAGES)
def test_the_path_below_a_catch_all_names_endpoints_but_not_content(expand, forms):
    calls, names = zip(*list_cases(forms), strict=True)
    assert dict(zip(calls, expand(calls), strict=True)) == dict(zip(calls, names, strict=True))


@pytest.mark.parametrize(("expand", "forms"), LANGUAGES)
def test_a_route_has_at_most_fifty_names_and_keeps_them(expand, forms):
    route = f"/api/{forms[0].format('rest')}"
    paths = [f"/api/{'a' * n}" for n in (*range(1, 52), 1)]
    assert expand([(route, path, 200, JSON) for path in paths]) == [*paths[:50], route, "/api/a"]


@needs_node
def test_the_procedures_of_a_batch_are_named_in_one_order():
    names = {
        (None, "/trpc/b,a.x,b", "b,a.x,b"): "/trpc/a.x,b",
        (None, "/7/trpc/b%2Ca", "b,a"): "/{id}/trpc/a,b",
        ("/:shop/rpc/:name", "/north/rpc/a", "a"): "/:shop/rpc/a",
        ("/screens/:screen", "/screens/1", "a"): None,
    }
    assert run_node("(call) => routes.nameProcedures(...call)", [*names]) == [*names.values()]


APPLICATIONS = {
    "flask": """import flask
app = flask.Flask("shop")
app.route("/shops/<shop>/<path:rest>")(lambda shop, rest: "<p>" if rest == "help" else {})
get = app.test_client().get""",
    "starlette": """from starlette import applications, responses, routing, testclient
def answer(request):
    return responses.HTMLResponse() if "help" in request.url.path else responses.JSONResponse({})
routes = [routing.Route("/shops/{shop}/{rest:path}", answer)]
get = testclient.TestClient(applications.Starlette(routes=routes)).get""",
    "django": """import django, django.conf, django.http as http, django.test, django.urls
django.conf.settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="a")
django.setup()
def answer(request, shop, rest):
    return http.HttpResponse() if rest == "help" else http.JsonResponse({})
urlpatterns = [django.urls.re_path(r"^shops/(?P<shop>\\w+)/(?P<rest>.*)$", answer)]
get = django.test.Client().get""",
}


@pytest.mark.extended
@pytest.mark.parametrize(
    ("framework", "prefix", "rest"),
    [
        ("flask", "<shop>", "<path:rest>"),
        ("starlette", "{shop}", "{rest:path}"),
        ("django", "<shop>", "<rest>"),
    ],
)
def test_a_framework_of_python_has_the_names_below_its_catch_all(probe, framework, prefix, rest):
    pytest.importorskip(framework)
    program = f"{APPLICATIONS[framework]}\nget('/shops/north/books/7'); get('/shops/north/help')"
    assert probe.run("-Wignore", "-c", program) == (0, "", "")
    route = f"GET /shops/{prefix}/{rest}"
    names = [span["name"] for span in probe.read_spans(SERVER)]
    assert names == [f"GET /shops/{prefix}/books/{{id}}", route]


@pytest.mark.extended
@needs_node
def test_routers_within_express_name_their_requests_and_their_exceptions(node_probe):
    program, rest = "servers/routers.mjs", "*" if node_probe.is_oldest else "*rest"
    expected = {
        "/rpc/count": ("GET /rpc/count", 200, None),
        "/rpc/count,book.title,count?batch=1&input={}": (
            "GET /rpc/book.title,count",
            207,
            "TypeError",
        ),
        "/rpc/book.title": ("GET /rpc/book.title", 500, "TypeError"),
        "/rpc/sold,missing,count?batch=1&input={}": ("GET /rpc/count,missing,sold", 207, None),
        "/api/books/7": ("GET /api/books/{id}", 200, None),
        "/help/returns": (f"GET /help/{rest}", 200, None),
        "/raw-help/returns": (f"GET /raw-help/{rest}", 200, None),
        "/shelves/top/books/emma": ("GET /shelves/:shelf/books/:book", 200, None),
    }
    with node_probe.serve("node", program) as (_, port):
        statuses = [send(port, path)[0] for path in expected]
    spans = node_probe.read_spans(SERVER)
    pairs = zip(spans, statuses, strict=True)
    assert [(s["name"], status, s.get("error.type")) for s, status in pairs] == [*expected.values()]
    assert node_probe.read_unseen() == []
    file, line = node_probe.find_mark(program, "throws")
    assert f"{file}:{line}:" in flatten(spans[1]["events"][0]["attributes"])["exception.stacktrace"]


SVELTEKIT = {
    "vite.config.mjs": """import { sveltekit } from "@sveltejs/kit/vite";
        export default { plugins: [sveltekit()], logLevel: "silent" };""",
    "src/app.html": "<head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body>",
    "src/routes/(shop)/shelves/[shelf]/+server.js": "export const GET = (e) => e.fetch('/api/a');",
    "src/routes/api/[...rest]/+server.js": "export const GET = () => Response.json(1);",
    "serve.mjs": """import { createServer } from "vite";
        const vite = await createServer({ server: { host: "127.0.0.1", port: 0 } });
        const server = vite.httpServer;
        server.listen(0, "127.0.0.1", () => console.log(server.address().port));""",
}


@needs_node
@pytest.mark.parametrize("node_probe", ["newest"], indirect=True)
def test_sveltekit_has_its_routes(node_probe):
    node_probe.require_node_22()
    for name, text in SVELTEKIT.items():
        (file := node_probe.project / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    with node_probe.serve("node", "serve.mjs") as (_, port):
        assert [send(port, path) for path in ("/shelves/top", "/api/count")] == [(200, b"1")] * 2
    names = [span["name"] for span in node_probe.read_spans(SERVER)]
    assert names == ["GET /shelves/[shelf]", "GET /api/count"]
