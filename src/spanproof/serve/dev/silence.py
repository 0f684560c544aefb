"""Why no spans have arrived, and what to do about it. `dev` asks for an SDK only then."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from spanproof.serve import sdk_files
from spanproof.serve.dev.programs import COMPILED, Program
from spanproof.serve.dev.setups import go, java, rust
from spanproof.serve.dev.setups.project import Lack, ProjectFiles

_PAGE: Final = "docs/get-traces.md"
_PERIOD_S: Final = 1
_ANY_SDK: Final = "set up OpenTelemetry's SDK with an OTLP exporter"
_ADVICE: Final = {
    "Ruby": "for Ruby: add the gems opentelemetry-sdk, opentelemetry-exporter-otlp and "
    "opentelemetry-instrumentation-all, and call OpenTelemetry::SDK.configure { |c| c.use_all }",
    ".NET": "for .NET: add OpenTelemetry.Extensions.Hosting, the OTLP exporter and the "
    "instrumentations, and call AddOpenTelemetry()",
    "Bun": "for Bun and Deno, which `dev` does not trace: run the application with Node, or "
    + _ANY_SDK,
    "container": "for a container: run `spanproof serve`, and point the container's SDK at it",
    "other": _ANY_SDK,
    COMPILED: f"{_ANY_SDK} that takes its address from OTEL_EXPORTER_OTLP_ENDPOINT, and shut it "
    "down before the program ends",
}
_UNUSED: Final = Lack(
    "the application served no request and made no call that is traced",
    "use the application while it runs; docs/dev.md lists what is traced",
)
_NO_PROBE: Final = Lack(
    "no probe started",
    "run Node, or Python 3.9 or later without -I, -E and -S; keep PYTHONPATH, NODE_OPTIONS and "
    "SPANPROOF_* in its environment; `dev` does not trace Bun and Deno",
)


def explain_silence(
    program: Program,
    *,
    has_probe: bool,
    has_agent: bool = False,
    environment: Mapping[str, str] = os.environ,
) -> Lack:
    if not has_probe and sdk_files.list_diversions(program.words, environment):
        return Lack("the SDK's configuration file does not send them here", sdk_files.REMEDY)
    if not program.may_have_sdk(has_probe=has_probe):
        return _UNUSED if has_probe else _NO_PROBE
    assigned = (word.partition("=") for word in program.words)  # as after `env`
    environment = {**environment, **{name: value for name, sign, value in assigned if sign}}
    if lack := _find_switch(environment):
        return lack
    if has_agent:
        return _UNUSED
    if names := sdk_files.list_diverting(environment):
        return Lack(f"the SDK may need the file of {names[0]}, which is left out", sdk_files.REMEDY)
    if advice := _ADVICE.get(program.language):
        reason = "the command has no SDK that exports them, or served no request"
        return Lack(reason, f"{advice}; see {_PAGE}")
    files = ProjectFiles(program.project)
    if program.language == "Go":
        lack = go.find_lack(files)
    elif program.language == "Rust":
        lack = rust.find_lack(files, environment)
    else:
        lack = java.find_lack(files, program.words, program.project, environment)
    return lack._replace(remedy=f'{lack.remedy}; see "{program.language}" in {_PAGE}')


def _find_switch(environment: Mapping[str, str]) -> Lack | None:
    """Source: OpenTelemetry's specification, Environment Variable Specification."""
    if environment.get("OTEL_SDK_DISABLED", "").lower() == "true":
        return Lack("OTEL_SDK_DISABLED switches the SDK off", "unset that variable")
    if "otlp" not in (environment.get("OTEL_TRACES_EXPORTER") or "otlp").lower().split(","):
        return Lack("OTEL_TRACES_EXPORTER tells the SDK not to use OTLP", "unset that variable")
    return None


@contextmanager
def hint_at_setup(
    program: Program, is_silent: Callable[[], bool], say: Callable[[str], None]
) -> Iterator[None]:
    """Within `with`, say once what a running server lacks, if its files leave no doubt.

    Otherwise its silence may only mean that nobody has sent a request yet.
    """
    stopping = threading.Event()

    def watch() -> None:
        while not stopping.wait(_PERIOD_S) and is_silent():
            from spanproof.serve.dev.processes import list_servers  # it loads psutil

            if list_servers(os.getpid()):
                lack = explain_silence(program, has_probe=False)
                if lack.is_certain and is_silent():
                    say(f"no spans have arrived: {lack.reason}\n  help: {lack.remedy}\n")
                return

    thread = threading.Thread(target=watch, name="silence", daemon=True)
    if program.is_named or program.is_compiled:  # any other command may start a probe
        thread.start()
    try:
        yield
    finally:
        stopping.set()
        if thread.is_alive():
            thread.join()
