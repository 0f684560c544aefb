"""Which program a command starts, and what `dev` says that it lacks if no spans arrive."""

import shutil
import zipfile
from pathlib import Path

import pytest

from spanproof.serve.dev.environment import add_probe
from spanproof.serve.dev.programs import identify_program
from spanproof.serve.dev.silence import explain_silence

SENT_NONE = "the application's SDK sent none"


@pytest.fixture(autouse=True)
def _isolate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copy(shutil.which("true"), "shop")
    Path("start.sh").write_text("#!/bin/sh\n")
    Path("start.sh").chmod(0o700)


def identify(command, files=()):
    for name, text in dict(files).items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)
    return identify_program(command.split(), Path.cwd())


def explain(command, files=(), *, has_probe=False, **environment):
    return explain_silence(identify(command, files), has_probe=has_probe, environment=environment)


@pytest.mark.parametrize(
    ("command", "files", "language", "is_named"),
    [
        ("go run .", ["package.json"], "Go", True),
        ("env PORT=1 cargo run", [], "Rust", False),
        ("./gradlew bootRun", [], "Java", True),
        ("./shop", [], "compiled", False),
        ("./shop", ["go.mod", "package.json"], "Go", False),
        ("./start.sh", ["Cargo.toml"], "Rust", False),
        ("./start.sh", ["Cargo.toml", "pyproject.toml"], "Rust", False),
        ("true", ["manage.py"], "compiled", False),
        ("sh start.sh", [], "", False),
        ("python3.12 -I app.py", ["go.mod"], "", False),
        ("npm start", ["go.mod"], "", False),
    ],
)
def test_a_service_is_named_if_the_command_is_a_launcher(command, files, language, is_named):
    assert identify(command, dict.fromkeys(files, "")).language == language
    name = add_probe({}, command.split(), Path("spool"), []).get("OTEL_SERVICE_NAME")
    assert name == (Path.cwd().name if is_named else None)


@pytest.mark.parametrize(
    ("command", "has_probe", "statuses"),
    [
        ("go run .", False, [1, 130]),
        ("go run . check", True, [1, 130]),
        ("./start.sh", False, [1, 130]),
        ("mvn -DskipTests spring-boot:run", False, [1, 130]),
        ("gradle :web:bootRun", False, [1, 130]),
        ("cargo run", False, [130]),
        ("./shop", False, [130]),
        ("./start.sh", True, []),
        ("go test ./...", False, []),
        ("gradle :web:integrationTest", False, []),
        ("python app.py", True, []),
    ],
)
def test_only_the_usual_end_after_ctrl_c_is_no_failure(command, has_probe, statuses):
    program = identify(command, {"go.mod": ""})
    assert [
        one for one in (1, 2, 130, 137) if program.ends_so(one, has_probe=has_probe)
    ] == statuses


def test_only_python_and_node_are_told_about_the_probe():
    assert "run Node, or Python" in explain("sh start.sh").remedy
    assert "OTLP exporter" in explain("./shop").remedy
    assert "made no call that is traced" in explain("./shop", has_probe=True).reason
    assert "OTEL_SDK_DISABLED" in explain("./shop", OTEL_SDK_DISABLED="true").reason
    assert "OTEL_TRACES_EXPORTER" in explain("env OTEL_TRACES_EXPORTER=none go run .").reason
    assert "SDK that exports" in explain("go run .", OTEL_TRACES_EXPORTER="console,otlp").reason


GO_SDK = "require go.opentelemetry.io/otel/sdk v1.48.0\n"
GO_OTLP = f"{GO_SDK}require go.opentelemetry.io/otel/exporters/otlp/otlptrace v1.48.0\n"
GO_PROVIDER = "tp := sdk.NewTracerProvider(sdk.WithBatcher(exporter))\n"
GO_SET_UP = f"{GO_PROVIDER}otel.SetTracerProvider(tp)\nserver.Shutdown(ctx)\n"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("module", "source", "reason", "is_certain"),
    [
        ("module shop", "", "go.mod has no OpenTelemetry SDK", True),
        (GO_SDK, GO_SET_UP, "no OTLP exporter", True),
        (GO_OTLP, f'"exporters/stdout/stdouttrace"\n{GO_SET_UP}', "only the exporter stdout", True),
        (GO_OTLP, GO_PROVIDER, "provider is not used", False),
        (GO_OTLP, GO_SET_UP, "never shuts its tracer provider down", False),
        (GO_OTLP, f"{GO_SET_UP}return tp.Shutdown", SENT_NONE, False),
        (GO_OTLP, GO_SET_UP.replace("WithBatcher", "WithSyncer"), SENT_NONE, False),
        (GO_OTLP, "telemetry.Start()", SENT_NONE, False),
    ],
)
def test_what_a_go_module_lacks(module, source, reason, is_certain):
    files = {"go.mod": module, "cmd/main.go": source, "vendor/sdk/a.go": "tp.Shutdown(ctx)"}
    lack = explain("go run ./cmd", files)
    assert (reason in lack.reason, lack.is_certain) == (True, is_certain)
    assert lack.remedy.endswith('see "Go" in docs/get-traces.md')


OTLP = 'opentelemetry-otlp = "0.32"\n'
FILTER = 'EnvFilter::try_from_default_env().unwrap_or("info".into());'


@pytest.mark.parametrize(
    ("crates", "source", "rust_log", "text"),
    [
        ('axum = "0.8"', "", "", "no OpenTelemetry SDK"),
        ('opentelemetry_sdk = "0.32"', "", "", "no OTLP exporter"),
        (OTLP, "opentelemetry_stdout::SpanExporter", "", "only with opentelemetry-stdout"),
        (OTLP, "opentelemetry_stdout opentelemetry_otlp", "", "may export them with"),
        (OTLP, f"{FILTER} OtelAxumLayer", "", "add otel::tracing=trace to RUST_LOG"),
        (OTLP, f"{FILTER} OtelAxumLayer", "debug", "add otel::tracing=trace to RUST_LOG"),
        (OTLP, f"{FILTER} OtelAxumLayer", "info,otel=trace", SENT_NONE),
        (f"{OTLP}tracing_level_info", f"{FILTER} OtelAxumLayer", "", SENT_NONE),
        (OTLP, f"{FILTER} TraceLayer", "sqlx=debug", "add tower_http=debug to RUST_LOG"),
        (OTLP, f"{FILTER} TraceLayer", "tower_http::trace=DEBUG", SENT_NONE),
        (OTLP, 'EnvFilter::new("info,tower_http=debug") TraceLayer', "warn", SENT_NONE),
        (OTLP, "EnvFilter::from_default_env()", "", "add info to RUST_LOG"),
        (OTLP, FILTER, "warn", "add info to RUST_LOG"),
        (OTLP, FILTER, "", SENT_NONE),
        (OTLP, ".with_batch_exporter(exporter)", "", "never shuts"),
        (OTLP, ".with_batch_exporter(exporter) provider.shutdown()", "", SENT_NONE),
    ],
)
def test_what_a_rust_package_lacks(crates, source, rust_log, text):
    files = {"Cargo.toml": crates, "src/main.rs": source, "target/a.rs": "opentelemetry_stdout"}
    lack = explain("cargo run", files, RUST_LOG=rust_log)
    assert text in f"{lack.reason} {lack.remedy}"


def test_java_is_asked_for_the_agent_only_if_it_has_none():
    lack = explain("mvn spring-boot:run", {"pom.xml": "<project/>"})
    assert lack.is_certain
    assert "spanproof dev --install" in lack.remedy
    agent = "-javaagent:/opt/opentelemetry-javaagent.jar"
    assert explain(f"java {agent} -jar app.jar").reason == "the agent sent none"
    assert explain("mvn spring-boot:run", JAVA_TOOL_OPTIONS=agent).reason == "the agent sent none"
    assert not explain("java -javaagent:agent.jar Main").is_certain
    assert explain("mvn quarkus:dev", {"pom.xml": "quarkus-opentelemetry"}).reason == SENT_NONE


OF_3 = "management.otlp.tracing.endpoint"
OF_4 = "management.opentelemetry.tracing.export.otlp.endpoint"
ADDRESS = "${OTEL_EXPORTER_OTLP_ENDPOINT}/v1/traces"
TRACING = "micrometer-tracing-bridge-otel opentelemetry-exporter-otlp"
YAML = f"management:\n  otlp:\n    tracing:\n      endpoint: {ADDRESS}\n  tracing:\n"


@pytest.mark.parametrize(
    ("version", "settings", "reason"),
    [
        ("3.5.16", {}, f"lacks {OF_3}"),
        ("4.0.10", {"properties": f"{OF_3}={ADDRESS}"}, f"lacks {OF_4}"),
        ("${boot}", {}, f"lacks {OF_3} (in Spring Boot 4, {OF_4})"),
        ("3.5.16", {"properties": f"# {OF_3}={ADDRESS}"}, f"lacks {OF_3}"),
        ("3.5.16", {"properties": f"{OF_3}=http://collector"}, f"sends elsewhere by {OF_3}"),
        ("4.0.10", {"properties": f"{OF_4} = {ADDRESS}"}, "one request in ten"),
        ("4.1.3", {}, "one request in ten"),
        ("3.5.16", {"yml": YAML}, "one request in ten"),
        ("3.5.16", {"yml": f"{YAML}    sampling.probability: 1"}, SENT_NONE),
    ],
)
def test_what_the_tracing_of_spring_boot_lacks(version, settings, reason):
    parent = f"<artifactId>spring-boot-starter-parent</artifactId>\n<version>{version}</version>"
    files = {f"src/main/resources/application.{kind}": text for kind, text in settings.items()}
    lack = explain("mvn spring-boot:run", files | {"pom.xml": f"{parent} {TRACING}"})
    assert lack.reason.endswith(reason)


def test_gradle_and_a_jar_show_spring_boot_too():
    plugin = 'id("org.springframework.boot") version "4.0.1"\nmicrometer-tracing-bridge-otel'
    assert "no OTLP exporter" in explain("gradle bootRun", {"build.gradle.kts": plugin}).reason
    assert explain("gradle bootRun", {"build.gradle.kts": plugin + TRACING}).reason.endswith(OF_4)
    with zipfile.ZipFile("app.jar", "w") as jar:
        for name in ("spring-boot", *TRACING.split()):
            jar.writestr(f"BOOT-INF/lib/{name}-3.5.16.jar", "")
    assert explain("java -jar app.jar").reason.endswith(f"lacks {OF_3}")
    assert "in ten" in explain(f"java -jar app.jar --{OF_3}={ADDRESS}").reason
    assert explain("java -jar broken.jar", {"broken.jar": "no zip"}).reason.endswith(OF_4)
