"""Refuses code that is too dense to check in one reading, unless it is older than this rule.

    python .ci/readability.py            lists what is wrong, and ends with status 1 if anything is
    python .ci/readability.py --prune    first removes from the list what has been put right

`dense-code.txt` lists the older places, each with a hash of its code. So a change to one of them
counts as new code, and the list can only shrink. Texts and comments are not part of the hash.
"""

from __future__ import annotations

import ast
import json
import re
import subprocess
import sys
import zlib
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final, NamedTuple

SOURCE: Final = Path("src")
KERNELS: Final = SOURCE / "spanproof/kernels"  # compiled loops, which are checked against a twin
LIST: Final = Path(".ci/dense-code.txt")
CONDITIONS_MAX: Final = 15
RUFF_RULES: Final = ("C901", "PLR0912")  # McCabe's measure over 10, and over 12 branches
ADVICE: Final = {
    "conditions": f"it has over {CONDITIONS_MAX} conditions; give each part a function and a name",
    "product": "a condition is used as a number or an index; write `a if condition else b`",
    "C901": "it has over 10 paths (ruff's C901); give each part a function and a name",
    "PLR0912": "it has over 12 branches (ruff's PLR0912); give each part a function and a name",
}
_PREDICATE: Final = re.compile(r"_?(?:is|are|was|has|have|does|can|may|should|needs|lacks)_\w+")
_PREDICATE_CALLS: Final = ("bool", "any", "all", "isinstance", "startswith", "endswith")

_ARRAYS: Final = r"import numpy|from spanproof\.arrays"

Function = ast.FunctionDef | ast.AsyncFunctionDef
_ARITHMETIC = ast.BinOp | ast.AugAssign | ast.Subscript
_WITHOUT_OWN_PARTS = Function | ast.Name | ast.Constant


class Offence(NamedTuple):
    path: str
    line: int
    function: str
    rule: str
    digest: str

    @property
    def entry(self) -> str:
        """Its line in the list. It has no line number, since edits elsewhere move lines."""
        return f"{self.path} {self.function} {self.rule} {self.digest}"


def count_conditions(nodes: Iterable[ast.AST]) -> int:
    """Count those of statements, and also those within expressions, which ruff does not see."""
    n_conditions = 0
    for node in nodes:
        match node:
            case ast.BoolOp(values=values):
                n_conditions += len(values) - 1
            case ast.comprehension(ifs=filters):
                n_conditions += len(filters)
            case ast.If() | ast.IfExp() | ast.While() | ast.ExceptHandler() | ast.match_case():
                n_conditions += 1
    return n_conditions


def is_product(node: ast.AST, *, has_arrays: bool) -> bool:
    """Return whether arithmetic stands for an `if`, as in `text * bool(x)` or `(a, b)[n > 1]`."""
    match node:
        case ast.BinOp(left, ast.Mult(), right) | ast.AugAssign(left, ast.Mult(), right):
            return _selects(left, right, has_arrays) or _selects(right, left, has_arrays)
        case ast.Subscript(ast.Tuple() | ast.List(), index):
            return _is_condition(index)
    return False


def _selects(factor: ast.expr, value: ast.expr, has_arrays: bool) -> bool:
    """Return whether this factor only keeps or drops the value."""
    if _has_words(value):  # nobody repeats words
        return True
    if not _is_condition(factor):
        return False
    # `lengths * (codes >= 0)` is the usual way to mask an array.
    return not has_arrays or _is_scalar(factor) or _is_sequence(value)


def _has_words(node: ast.expr) -> bool:
    parts = node.values if isinstance(node, ast.JoinedStr) else [node]
    texts = (part.value for part in parts if isinstance(part, ast.Constant))
    return any(isinstance(text, str) and re.search("[A-Za-z]{2}", text) for text in texts)


def _is_scalar(condition: ast.expr) -> bool:
    match condition:
        case ast.BoolOp() | ast.UnaryOp() | ast.Call(func=ast.Name("bool" | "any" | "all")):
            return True
        case ast.Compare(ops=[ast.Is() | ast.IsNot() | ast.In() | ast.NotIn()]):
            return True
    return False


def _is_condition(node: ast.expr) -> bool:
    match node:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()):
            return True
        case ast.BoolOp(values=values):
            return _is_condition(values[-1])  # `n or 1` is a number
        case ast.Call(func=ast.Name(name) | ast.Attribute(attr=name)):
            return name in _PREDICATE_CALLS or bool(_PREDICATE.fullmatch(name))
        case ast.Name(name) | ast.Attribute(attr=name):
            return bool(_PREDICATE.fullmatch(name))
    return False


def _is_sequence(node: ast.expr) -> bool:
    match node:
        case ast.JoinedStr() | ast.List() | ast.Tuple() | ast.ListComp() | ast.Constant(str()):
            return True
        case ast.Call(func=ast.Name("str" | "list" | "tuple") | ast.Attribute(attr="join")):
            return True
    return False


def _list_own_nodes(scope: ast.AST) -> list[ast.AST]:
    """List what is inside it. Of a function that it defines, only the definition counts."""
    nodes = list(ast.iter_child_nodes(scope))
    for node in nodes:  # the list grows meanwhile
        if not isinstance(node, _WITHOUT_OWN_PARTS):
            nodes += ast.iter_child_nodes(node)
    return nodes


def _hash_code(node: ast.AST) -> str:
    """Hash its statements, operators, names and numbers, which every Python parses alike."""
    words = []
    for part in _list_own_nodes(node):
        match part:
            case ast.Name(name) | ast.Attribute(attr=name):
                words.append(name)
            case ast.Constant(int(number)):
                words.append(str(number))
            case ast.Expr():  # such as a docstring
                pass
            case ast.stmt() | ast.operator() | ast.boolop() | ast.cmpop() | ast.unaryop():
                words.append(type(part).__name__)
    return f"{zlib.crc32(' '.join(words).encode()):08x}"


def list_offences(path: str, source: str, by_ruff: set[tuple[int, str]]) -> Iterator[Offence]:
    """`by_ruff` has the lines of the functions that ruff has refused, each with the rule."""
    has_arrays = bool(re.search(_ARRAYS, source))
    scopes: list[ast.AST] = [ast.parse(source)]
    for scope in scopes:  # the list grows meanwhile
        nodes, name = _list_own_nodes(scope), getattr(scope, "name", "-")
        scopes += (node for node in nodes if isinstance(node, Function))
        for node in nodes:
            if isinstance(node, _ARITHMETIC) and is_product(node, has_arrays=has_arrays):
                yield Offence(path, node.lineno, name, "product", _hash_code(node))
        if isinstance(scope, Function):
            rules = [rule for rule in RUFF_RULES if (scope.lineno, rule) in by_ruff]
            if count_conditions(nodes) > CONDITIONS_MAX:
                rules.append("conditions")
            if rules:  # one is enough, since they have the same cure
                yield Offence(path, scope.lineno, name, rules[0], _hash_code(scope))


def find_offences() -> list[Offence]:
    options = f"--select={','.join(RUFF_RULES)}", "--output-format=json", "--ignore-noqa"
    report = _run(sys.executable, "-m", "ruff", "check", "--exit-zero", *options, str(SOURCE))
    by_ruff: dict[Path, set[tuple[int, str]]] = {}
    for result in json.loads(report):
        place = result["location"]["row"], result["code"]
        by_ruff.setdefault(Path(result["filename"]).resolve(), set()).add(place)
    return [
        offence
        for path in sorted(SOURCE.rglob("*.py"))
        if KERNELS not in path.parents
        for offence in list_offences(
            path.as_posix(), path.read_text("utf-8"), by_ruff.get(path.resolve(), set())
        )
    ]


def list_complaints(found: list[Offence], listed: list[str], earlier: list[str]) -> Iterator[str]:
    """`earlier` is the list as it was first committed, or empty if that is not known."""
    allowed = Counter(listed)
    for offence in found:
        if allowed[offence.entry]:
            allowed[offence.entry] -= 1
        else:
            yield f"{offence.path}:{offence.line}: {offence.function}: {ADVICE[offence.rule]}"
    for entry in allowed.elements():
        yield f"{LIST}: {entry} is gone or has changed; run python .ci/readability.py --prune"
    if earlier:
        for place in _count_places(listed) - _count_places(earlier):
            yield f"{LIST}: {place} was added, but this list may only shrink"


def _count_places(entries: Iterable[str]) -> Counter[str]:
    """Count them without their paths, so that a function may move to another file."""
    return Counter(entry.partition(" ")[2] for entry in entries)


def _read_earlier_list() -> list[str]:
    try:
        commit = _run("git", "log", "-1", "--format=%H", "--diff-filter=A", "--", str(LIST)).strip()
        return _run("git", "show", f"{commit}:{LIST.as_posix()}").splitlines()
    except (OSError, subprocess.CalledProcessError):  # as in an archive of the source
        return []


def _run(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout  # noqa: S603 - our own words


def main(arguments: list[str]) -> int:
    if arguments not in ([], ["--prune"]):
        print(__doc__, file=sys.stderr)
        return 2
    found, listed = find_offences(), LIST.read_text("utf-8").splitlines()
    if arguments:
        remaining = Counter(listed) & Counter(offence.entry for offence in found)
        listed = sorted(remaining.elements())
        LIST.write_text("".join(f"{entry}\n" for entry in listed), "utf-8")
    complaints = list(list_complaints(found, listed, _read_earlier_list()))
    for complaint in complaints:
        print(complaint)
    return 1 if complaints else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
