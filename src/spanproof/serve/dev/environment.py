"""The environment that starts the Python probe, and what other languages need instead."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Final

_STARTUP: Final = Path(__file__).parents[2] / "probe" / "startup"
_EXPORT_MS: Final = "500"  # SDKs export every 5 s
_ADVICE: Final = {  # by the programs that start it
    "java mvn mvnw gradle gradlew": "Java: add OpenTelemetry's agent, with "
    "JAVA_TOOL_OPTIONS=-javaagent:opentelemetry-javaagent.jar",
    "ruby bundle rails rake rspec puma": "Ruby: add the gems opentelemetry-sdk, "
    "opentelemetry-exporter-otlp and opentelemetry-instrumentation-all, and call "
    "OpenTelemetry::SDK.configure { |c| c.use_all }",
    "dotnet": ".NET: add OpenTelemetry.Extensions.Hosting, the OTLP exporter and the "
    "instrumentations, and call AddOpenTelemetry()",
    "go air": "Go: set up the SDK with the exporter otlptracehttp, and wrap your handlers with "
    "otelhttp",
    "bun bunx deno": "Bun and Deno, which `dev` does not trace: run the application with Node, or "
    "set up OpenTelemetry's SDK with an OTLP exporter",
    "php composer symfony cargo mix iex": "this language: set up OpenTelemetry's SDK with an OTLP "
    "exporter",
    "docker docker-compose podman": "a container: run `spanproof serve`, and point the "
    "container's SDK at it",
}


def add_probe(
    environment: Mapping[str, str], words: Sequence[str], spool: Path, ports: Iterable[int]
) -> dict[str, str]:
    """`ports` are the server's: a program's own SDK need not send there what the probe copies."""
    changed = {"OTEL_BSP_SCHEDULE_DELAY": _EXPORT_MS, **environment}
    path = (str(_STARTUP), environment.get("PYTHONPATH"))
    changed["PYTHONPATH"] = os.pathsep.join(filter(None, path))
    changed["SPANPROOF_SPOOL"] = str(spool)
    changed.pop("SPANPROOF_RACES", None)  # of another `dev` around this one
    changed["SPANPROOF_PORTS"] = ",".join(map(str, ports))
    if advise_language(words) and "service.name" not in changed.get("OTEL_RESOURCE_ATTRIBUTES", ""):
        changed.setdefault("OTEL_SERVICE_NAME", Path.cwd().name)  # a probe does this by itself
    return changed


def advise_language(words: Sequence[str]) -> str:
    """Return what to add to a program that has no probe, or "" if it may have one."""
    program = Path(words[0]).stem.lower()
    return next((f"for {text}" for names, text in _ADVICE.items() if program in names.split()), "")
