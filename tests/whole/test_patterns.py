"""No pattern has a possessive repeat of a group, which Python mismatches before 3.11.5.

`guards/repeats.py` says what to write instead.
"""

from __future__ import annotations

import ast
import re
import warnings
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from re import _constants, _parser

import pytest
from tests.support.paths import ROOT, list_python_files

FOLDERS = ("src", "tests", "building", "running", "benchmarks", "docs", "examples", ".ci")
POSSESSIVE = r"(?:[*+?]|\{+[\w,{}(?:)]*\})\+"  # its bounds may be placeholders
ONE_CHARACTER = (_constants.LITERAL, _constants.NOT_LITERAL, _constants.ANY, _constants.IN)
UNKNOWN = "(?:ab)"  # stands for a part that is only known at run time


def has_old_form(tree):
    """Whether a parsed pattern repeats more than one character possessively."""
    if not isinstance(tree, _parser.SubPattern | tuple | list):
        return False
    if len(tree) == 2 and tree[0] is _constants.POSSESSIVE_REPEAT:
        _least, _most, body = tree[1]
        return len(body) != 1 or body[0][0] not in ONE_CHARACTER
    return any(map(has_old_form, tree))


def is_forbidden(text, flags=re.NOFLAG):
    """Judge a pattern by Python's parser, and a piece or a template of one by its looks."""
    text = text.decode("latin-1") if isinstance(text, bytes) else text
    if not re.search(POSSESSIVE, text):
        return False
    if "\n" in text:
        flags |= re.VERBOSE
    with suppress(re.error), warnings.catch_warnings(action="ignore"):
        if has_old_form(_parser.parse(text, flags & re.VERBOSE)):
            return True
    bare = re.sub(r"\[\^?\]?[^]]*\]", "c", re.sub(r"(?s)\\.", "c", text))  # no escapes or classes
    return bool(re.search(rf"(?:\)|\{{[a-z_]*\}}|%[sb]){POSSESSIVE}", bare))


def compose(node, constants):
    """The text that an expression makes, as far as the source tells."""
    match node:
        case ast.Constant(str(text)):
            return text
        case ast.Constant(bytes(data)):
            return data.decode("latin-1")
        case ast.Name(name):
            return constants.get(name, UNKNOWN)
        case ast.FormattedValue(value):
            return compose(value, constants)
        case ast.JoinedStr(parts):
            return "".join(compose(part, constants) for part in parts)
        case ast.BinOp(left, ast.Add(), right):
            return compose(left, constants) + compose(right, constants)
    return UNKNOWN


def find_in_source(source):
    """Return the lines at which a forbidden pattern is written or put together."""
    tree, constants = ast.parse(source), {}
    for statement in tree.body:
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, value):
                constants[name] = compose(value, constants)
    texts = (n for n in ast.walk(tree) if isinstance(n, ast.Constant | ast.JoinedStr | ast.BinOp))
    return sorted({node.lineno for node in texts if is_forbidden(compose(node, constants))})


def find_in_value(value, depth=4):
    """Return the forbidden patterns in a value of a module, however they were made."""
    if isinstance(value, re.Pattern):
        return [value.pattern] if is_forbidden(value.pattern, value.flags) else []
    if isinstance(value, str | bytes):
        return [value] if is_forbidden(value) else []
    if depth and isinstance(value, dict | tuple | list | set | frozenset):
        parts = value.items() if isinstance(value, dict) else value
        return [found for part in parts for found in find_in_value(part, depth - 1)]
    return []


def read_candidates(*folders):
    """The files that have a possessive quantifier, and their sources."""
    paths = (path for folder in folders for path in list_python_files(ROOT / folder))
    sources = {path: path.read_text("utf-8") for path in paths if path != Path(__file__)}
    sign = re.compile(r"""\+(?<=[*+?}"']\+)""")
    return {path: source for path, source in sources.items() if sign.search(source)}


@pytest.mark.extended
def test_no_source_spells_a_possessive_repeat_of_a_group():
    sources = read_candidates(*FOLDERS)
    assert ROOT / "src/spanproof/findings/credentials.py" in sources
    assert [f"{path}:{n}" for path, text in sources.items() for n in find_in_source(text)] == []


@pytest.mark.integration
def test_no_module_holds_a_possessive_repeat_of_a_group():
    for path in read_candidates("src"):
        name = ".".join(path.relative_to(ROOT / "src").with_suffix("").parts)
        values = vars(import_module(name.removesuffix(".__init__")))
        assert find_in_value([v for key, v in values.items() if key != "__builtins__"]) == [], name


@pytest.mark.parametrize(
    "source",
    [
        'P = "(?:ab?c)*+"',
        'P = b"x(?=(a|(?:bc)++))"',
        'P = "(a)?+"',
        'P = "(?:ab){2,5}+"',
        "P = '''(?: a b ) *+  # verbose\n c'''",
        'P = "(?:ab" ")*" "+"',
        'END = "|b)*+"',
        'G = "(?:ab)"\nP = f"{G}*+"',
        'G = "(?:ab)*"\ndef f(): return G + "+"',
        'def f(group): return f"{group}++"',
        'def f(n): return f"(?:ab){{{n},}}+"',
        'P = "(?:ab){{{least},}}+".format(least=2)',
        'P = "{group}*+".format(group=G)',
        'P = "%s*+" % G',
    ],
)
def test_the_old_form_is_found_however_it_is_written(source):
    assert find_in_source(source)


def test_the_old_form_is_found_in_a_value_that_code_made():
    made = re.compile("".join(reversed("+*)ba:?(")))
    assert find_in_value({"rows": [("name", made)]}) == [made.pattern]


@pytest.mark.parametrize(
    "source",
    [
        'P = "(?>(?:ab?c)*)"',
        r'P = r"\w++[)*+]\)*+[^)]{2,}+.?+"',
        'C = "[ab]"\nP = f"{C}*+"',
        'P = "(?:ab)+c+"',
    ],
)
def test_other_repeats_are_allowed(source):
    assert find_in_source(source) == []
