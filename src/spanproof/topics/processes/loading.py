"""SYSTEM → a process: FILE.aut, FILE.ccs:P, FILE.csp:P, FILE.pi:P, FILE.yaml, or a term.

Each language is imported when it is met.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.errors import UsageError, suggestion
from spanproof.findings.printable import printable
from spanproof.guards.urls import Remote
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.labels import INTERNAL
from spanproof.topics.processes.lts.process import AnyProcess, Stored
from spanproof.topics.processes.lts.sources import Source, read_source

_ENDINGS: Final = {
    "aut": "aut", "aut.gz": "aut", "aut.zst": "aut", "parquet": "parquet",
    "ccs": "ccs", "cwb": "ccs", "caal": "ccs", "csp": "cspm", "cspm": "cspm", "fdr2": "cspm",
    "pi": "pi", "yaml": "collector", "yml": "collector",
}  # fmt: skip
_NAMED: Final = re.compile(
    rf"(.*?\.({'|'.join(map(re.escape, _ENDINGS))}))(?::(.*))?", re.IGNORECASE | re.DOTALL
)
_DEFINED: Final = re.compile(  # in any of the languages, well enough for a default and a hint
    r"(?m)(?:^|; *)(?:agent )?([A-Z][\w'′#-]*)(\([^()\n]*\))? *[=≝≜≙≔](?!=|\s*[{<1-9])"
)
_OF_TERMS: Final = ("ccs", "cspm", "pi")


class Address(NamedTuple):
    language: str
    path: str  # "" for a bare term
    term: str


def address(system: str, language: str | None = None) -> Address:
    """The language is that of the file's ending, else the one given. Raises UsageError."""
    if named := _NAMED.fullmatch(system):
        path = named[1]
        if isinstance(system, Remote):  # its login and its query are not in the text
            path = Remote(replace(system.url, path=path.partition(system.url.origin)[2]))
        return Address(_ENDINGS[named[2].lower()], path, (named[3] or "").strip())
    if language is None and system != "-":
        raise UsageError(
            f"cannot determine the language of {printable(system, 80)}",
            "give FILE.aut, FILE.ccs:P, FILE.csp:P or FILE.pi:P, or add --language ccs|cspm|pi",
        )
    if language not in _OF_TERMS:
        return Address(language or "aut", system, "")
    path, _, term = system.partition(":")
    if term and (path == "-" or os.path.exists(path)):  # noqa: PTH110 - a term may be too long for Path
        return Address(language, path, term)
    return Address(language, "", system)


def load(
    system: str,
    language: str | None = None,
    bounds: Bounds = DEFAULT,
    *,
    semantics: str = "early",
    internal: Collection[str] = INTERNAL,
) -> AnyProcess:
    """Load a process from a file or a term.

    For example, `load("buffers.ccs:Chain")` loads the process `Chain` from a file, and `load("a.0 |
    b.0", "ccs")` parses a term.

    - `semantics`: for the π-calculus, "early", "late" or "reduction".
    - `internal`: the labels that mean τ in .aut files.

    Raises UsageError for invalid arguments, TraceError for invalid input, and BoundError if a
    stored system exceeds `bounds`.
    """
    language, path, term = address(system, language)
    bounds.progress(f"reading {path or 'the term'}")
    if language not in _OF_TERMS:
        if term:
            raise UsageError(f"{path} contains only one system", f"leave out :{printable(term)}")
        return _whole(language, path, internal, bounds)
    source, notes = read_model(language, path) if path else (Source("term", ""), ())
    if not term.strip():
        raise _which(source)
    if language == "pi":
        from spanproof.topics.processes.pi import process

        return process.load(source if path else None, term, semantics=semantics, bounds=bounds)
    found = _ccs(source, term) if language == "ccs" else _cspm(source, term, bounds)
    found.notes += notes
    return found


def read_model(language: str, path: str) -> tuple[Source, tuple[str, ...]]:
    """The definitions in a file, and notes on what else it holds. Raises TraceError."""
    if language != "ccs":
        return read_source(path), ()
    from spanproof.topics.processes.ccs.projects import program_of

    return program_of(read_source(path))


def _whole(language: str, path: str, internal: Collection[str], bounds: Bounds) -> AnyProcess:
    if language == "aut":
        from spanproof.topics.processes.lts.aut import read_aut

        return Stored(read_aut(path, internal, bounds), Path(path).name)
    if language == "parquet":
        from spanproof.topics.processes.lts.parquet import read_parquet

        return Stored(read_parquet(path, bounds), Path(path).name)
    if language == "collector":
        from spanproof.topics.processes.collector.loading import process

        return process(path, bounds)
    hint = suggestion(language, _ENDINGS.values(), "choose ccs, cspm or pi")
    raise UsageError(f"unknown language {language!r}", hint)


def _ccs(source: Source, term: str) -> AnyProcess:
    from spanproof.topics.processes.ccs.parser import parse_program, parse_term
    from spanproof.topics.processes.ccs.process import CcsProcess

    program = parse_program(source)
    return CcsProcess(program, parse_term(Source("term", term), program))


def _cspm(source: Source, term: str, bounds: Bounds) -> AnyProcess:
    from spanproof.topics.processes.csp.process import CspProcess
    from spanproof.topics.processes.cspm.script import Script

    script = Script.of(source) if source.text else Script.for_term(term)
    process = CspProcess(script.process(term), term, bounds)
    process.notes = script.notes
    return process


def with_main(system: str, language: str | None = None) -> str:
    """A file without `:P` stands for its System or Main, or else its last plain definition."""
    language, path, term = address(system, language)
    if term or language not in _OF_TERMS or not path:
        return system
    defined = _DEFINED.findall(read_model(language, path)[0].text)
    names = [name for name, parameters in defined if not parameters]
    names.sort(key=lambda name: name.lower() in ("system", "main"))
    return f"{path}:{names[-1]}" if names else system


def _which(source: Source) -> UsageError:
    defined = printable(", ".join(dict(_DEFINED.findall(source.text)))) or "nothing"
    return UsageError(
        f"{source.path}: no process was selected",
        f"write {source.path}:NAME; the file defines {defined}",
    )
