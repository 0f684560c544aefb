"""Keeps an SDK's configuration file from sending the spans to another server.

With such a file, an SDK ignores every variable that the file does not refer to. Source:
OpenTelemetry's specification, "Environment Variable Specification", "Declarative configuration".
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

_VARIABLES: Final = ("OTEL_CONFIG_FILE", "OTEL_EXPERIMENTAL_CONFIG_FILE")
# The same in a command, and as properties of Java.
_SETTING: Final = rf"({'|'.join(_VARIABLES)}|otel\.(?:experimental\.)?config\.file)=[\"']?"
_REFERENCE: Final = rb"(?m)^[^#\n]*\$\{(?:env:)?OTEL_EXPORTER_OTLP_ENDPOINT\b"
REMEDY: Final = "give the file's exporter `endpoint: ${OTEL_EXPORTER_OTLP_ENDPOINT}/v1/traces`"


def list_diverting(environment: Mapping[str, str]) -> list[str]:
    """Return the variables that name a file with an address of its own. A command gets none."""
    return [name for name in _VARIABLES if _diverts(environment.get(name, ""))]


def describe_dropped(name: str) -> str:
    return f"{name} is left out, since its file does not send spans here; to use it, {REMEDY}"


def list_diversions(words: Sequence[str], environment: Mapping[str, str]) -> list[str]:
    """Return a sentence for each such file that the command names itself."""
    texts = *words, environment.get("JAVA_TOOL_OPTIONS", "")
    names = (
        found[1]
        for text in texts
        for found in re.finditer(rf"{_SETTING}(?P<file>[^\s\"']*)(?P<rest>.*)", text)
        # The path has spaces if it is the rest of a word, and not a part of a shell's line.
        if _diverts(found["file"]) and _diverts(found["file"] + found["rest"])
    )
    return [f"the file of {name} does not send spans here; {REMEDY}" for name in names]


def _diverts(file: str) -> bool:
    try:
        return bool(file) and not re.search(_REFERENCE, Path(file).read_bytes())
    except OSError:
        return True
