"""A copy of spanproof in which every message has other words, and what a copy decides.

    python -m tests.support.rewording FOLDER    prints the decisions in all transcripts of findings

Each word of a message gets one more letter, which depends on its line. So code that tests, searches
or edits a message no longer finds it. The texts that code looks *for* stay as they are, since most
of them are other programs' words: patterns, keys, and what it compares or splits.
"""

from __future__ import annotations

import ast
import json
import re
import shutil
import string
import sys
from pathlib import Path

from tests.support.paths import ROOT
from tests.support.transcript import TRANSCRIPT, Folder

# A list of names, such as "term voter", has none of these words, and no space at either end.
_SMALL_WORDS = """a an the it its is are was were has have does did not no and or but of to in on
    at by for with without than that this only so"""
_PROSE = re.compile(
    rf"(?i)(?:^| )(?:{'|'.join(_SMALL_WORDS.split())}) [a-z]|[a-z][,:;] [a-z]"
    r"|^[,:;.]? [a-z]+\b|\b[a-z]{2,}[,:]? $"
)
_NOT_PROSE = re.compile(
    r"[\\|]|\(\?|\b(?:SELECT|FROM|JOIN|WHERE|BY|NULL|CREATE|UPDATE|INSERT|PRAGMA|AS)\b|<\w"
)
_WORD = re.compile(r"(?<![^ (])[A-Za-z]?[a-z]+(?![^ ,:;)])")
_READING = {
    *("startswith", "endswith", "removeprefix", "removesuffix", "replace", "find", "index"),
    *("partition", "rpartition", "split", "rsplit", "count", "compile", "search", "match"),
    *("fullmatch", "findall", "finditer", "sub", "NamedTuple", "namedtuple", "execute"),
}
_LEFT_ALONE = (
    "kernels/",  # their machine code is known by their source
    "formats/journals/phrases.py",  # the words of other programs
    "vocabulary/items.py",  # the format of recordings
)


def write_reworded_copy(folder: Path) -> int:
    """Make `folder/spanproof`. Return how many texts were changed."""
    package, n_texts = folder / "spanproof", 0
    shutil.copytree(ROOT / "src/spanproof", package, ignore=shutil.ignore_patterns("__pycache__"))
    for path in sorted(package.rglob("*.py")):
        if not path.relative_to(package).as_posix().startswith(_LEFT_ALONE):
            tree = ast.parse(path.read_bytes())
            if n_changed := reword(tree):
                path.write_text(ast.unparse(tree), "utf-8")
                n_texts += n_changed
    return n_texts


def reword(tree: ast.Module) -> int:
    """Change its messages in place, and return their number."""
    nodes = list(ast.walk(tree))
    kept = {inner for node in nodes for part in _list_kept(node) for inner in _list_literals(part)}
    tables = (node for node in nodes if isinstance(node, ast.Dict))
    keys = {key.value for table in tables for key in table.keys if isinstance(key, ast.Constant)}
    texts = [
        node
        for node in nodes
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in kept
        if node.value not in keys  # the name of a kind, such as "out of date"
        if _PROSE.search(node.value) and not _NOT_PROSE.search(node.value)
    ]
    for text in texts:
        text.value = _WORD.sub(rf"\g<0>{string.ascii_lowercase[text.lineno % 26]}", text.value)
    return len(texts)


def _list_kept(node: ast.AST) -> list[ast.expr]:
    match node:
        case ast.Compare(left, _, others):
            return [left, *others]
        case ast.Call(ast.Attribute(value, name), arguments) if name in _READING:
            return [value, *arguments[:1]]
        case ast.Expr(value) | ast.MatchValue(value) | ast.Subscript(slice=value):
            return [value]
    return []


def _list_literals(node: ast.AST) -> list[ast.AST]:
    match node:
        case ast.Tuple(parts) | ast.List(parts) | ast.Set(parts) | ast.JoinedStr(parts):
            return [literal for part in parts for literal in _list_literals(part)]
    return [node]


def read_decisions(report: dict) -> dict:
    """Return the verdicts of a report, and its findings in their order, without any message."""
    fields = "code", "severity", "harm", "trace_id", "span_ids", "location"
    return {
        "verdict": report["verdict"],
        "checks": {check["check"]: check["verdict"] for check in report["checks"]},
        "findings": [[finding.get(field) for field in fields] for finding in report["findings"]],
    }


def decide_transcripts(folder: Path) -> dict[str, list[object]]:
    """Return the exit status of each command, and the decisions of each report."""
    decisions: dict[str, list[object]] = {}
    for path in sorted((ROOT / "tests/transcripts").glob("code-*.txt")):
        place, report = Folder(folder / path.stem), folder / path.stem / "decided.json"
        for step in TRANSCRIPT.finditer(path.read_text("utf-8")):
            command = step["command"].replace(
                "spanproof check", f"spanproof check --also json={report.name}"
            )
            decisions[f"{path.stem}: {step['command']}"] = found = [place.run(command).status]
            if report.exists():
                found.append(read_decisions(json.loads(report.read_text("utf-8"))))
                report.unlink()
    return decisions


if __name__ == "__main__":
    print(json.dumps(decide_transcripts(Path(sys.argv[1]).resolve())))
