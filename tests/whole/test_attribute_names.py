"""Code that reads a deprecated attribute also reads its replacement.

The deprecations are those of the installed package opentelemetry-semantic-conventions. CI's stage
`sdk` runs this file on the newest one.
"""

import ast
import re
from importlib import import_module
from importlib.resources import files
from itertools import pairwise

import pytest
from tests.support.paths import ROOT

from spanproof.vocabulary import calls

pytestmark = pytest.mark.integration

SOURCE = ROOT / "src/spanproof"
VOCABULARY = "spanproof.vocabulary"
QUOTED = re.compile(r"""(?:["']|attr:)(\w+(?:\.\w+)+)(?=["'+])""")
WRITES = "it writes this name, which users' queries and the releases know"
# By reader and deprecated name: why it need not read the replacement.
EXCEPTIONS = {
    ("recording/names.py", "messaging.system"): "it lists what our own channels write",
    ("formats/zipkin/reader.py", "peer.service"): WRITES,
    ("probe/node/hooks/queues.cjs", "messaging.system"): WRITES,
    ("probe/queues.py", "messaging.system"): WRITES,
    ("runtime/channels/spans.py", "messaging.system"): WRITES,
    ("runtime/meta/costs.py", "http.method"): "it is a sample, to measure what a span costs",
}
# The same, for all readers.
GENERAL_EXCEPTIONS = {
    "code.namespace": "it only completes the older name of a function",
    "rpc.service": "`CallAttributes.rpc_service` takes it from the newer `rpc.method` too",
    "error.message": "the message of any error in logs and foreign spans, not of a feature flag",
}


def read_replacements():
    """By deprecated name: the attributes that its note names instead."""
    notes = {}
    for module in (files("opentelemetry.semconv._incubating") / "attributes").iterdir():
        if module.name.endswith(".py"):
            for named, note in pairwise(ast.parse(module.read_text(encoding="utf-8")).body):
                if isinstance(named, ast.AnnAssign) and isinstance(note, ast.Expr):
                    notes[named.value.value] = note.value.value.strip()
    found = {
        name: {other for other in re.findall("`([^`]+)`", note) if other in notes} - {name}
        for name, note in notes.items()
        if note.startswith("Deprecated:")
    }
    return {name: others for name, others in found.items() if others}


def list_imported(text):
    """The values that a module of Python takes from the vocabulary."""
    nodes, modules = [*ast.walk(ast.parse(text))], {}
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith(VOCABULARY):
            for one in node.names:
                if node.module == VOCABULARY:
                    modules[one.asname or one.name] = import_module(f"{VOCABULARY}.{one.name}")
                else:
                    yield getattr(import_module(node.module), one.name)
    for node in nodes:
        if isinstance(node, ast.Attribute) and getattr(node.value, "id", "") in modules:
            yield getattr(modules[node.value.id], node.attr)


def list_readers():
    """Each list of alternatives in `vocabulary/calls.py`, and each other file, with its names."""
    for name, keys in vars(calls).items():
        if name.isupper() and isinstance(keys, tuple):
            yield f"calls.{name}", set(keys)
    for path in sorted(SOURCE.rglob("*")):
        is_code = path.suffix in (".py", ".js", ".cjs", ".mjs", ".java")
        if is_code and path.parent.name != "vocabulary":
            names = set(QUOTED.findall(text := path.read_text(encoding="utf-8")))
            if path.suffix == ".py" and VOCABULARY in text:
                names.update(QUOTED.findall(repr([*list_imported(text)])))
            yield path.relative_to(SOURCE).as_posix(), names


def find_outdated(readers, replacements):
    """Of several replacements, as for a client and for a server, one is enough."""
    return {
        (reader, name): replacements[name]
        for reader, names in readers
        for name in names & replacements.keys()
        if names.isdisjoint(replacements[name])
    }


@pytest.fixture(scope="module")
def readers():
    return dict(list_readers())


@pytest.mark.extended
def test_each_reader_of_a_deprecated_name_knows_its_replacement(readers):
    outdated = find_outdated(readers.items(), read_replacements())
    assert {
        (reader, name): others
        for (reader, name), others in outdated.items()
        if (reader, name) not in EXCEPTIONS and name not in GENERAL_EXCEPTIONS
    } == {}


def test_each_exception_is_about_a_name_that_is_read(readers):
    assert [(reader, name) for reader, name in EXCEPTIONS if name not in readers[reader]] == []
    assert GENERAL_EXCEPTIONS.keys() <= set().union(*readers.values())


def test_a_renaming_is_noticed_also_through_an_imported_name(readers):
    assert read_replacements()["db.statement"] == {"db.query.text"}
    renamed = {"messaging.operation.name": {"messaging.verb"}, "http.route": {"url.route"}}
    assert {
        ("order/edges.py", "messaging.operation.name"),
        ("calls.MESSAGING_STEP", "messaging.operation.name"),
        ("calls.ROUTE", "http.route"),
    } <= find_outdated(readers.items(), renamed).keys()
