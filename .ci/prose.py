"""Checks the form of the manual, of the findings' pages and of the docstrings that have one.

    python .ci/prose.py    lists what is wrong, and ends with status 1 if anything is

Each rule takes a text and yields its complaints. What the pages claim is tested in tests/whole.
"""

from __future__ import annotations

import ast
import re
import runpy
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final

from spanproof.report.pages import page
from spanproof.topics.registry import BUILT_IN, CODES
from spanproof.topics.requests import codes as request_codes

ROOT: Final = Path(__file__).resolve().parents[1]
SOURCE: Final = ROOT / "src/spanproof"
GENERATED: Final = "<!-- Written by docs/generate.py"
CODE: Final = re.compile(r"^```\w*\n(.*?)^```$", re.MULTILINE | re.DOTALL)
LINK: Final = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
INDEXES: Final = (
    *("README.md", "docs/README.md"),
    *("docs/reference/findings.md", "docs/reference/python.md"),
)
HEADINGS: Final = [
    *("What it means", "Why it matters", "Before and after"),
    *("False alarms to know of", "What to do"),
]
ROWS: Final = ["Severity", "Confidence", "Check", "Soundness", "Source"]
NOTATIONS: Final = {"Events are written as": r"\|(acq|w)\(", "Spans are written as": r"@\w+ \d+-\d"}
"""How the explanation of each begins, and what shows that an example uses it."""
DTYPES: Final = {
    "u1": "uint8", "u2": "uint16", "u4": "uint32", "u8": "uint64",
    "i1": "int8", "i4": "int32", "i8": "int64", "f8": "float64", "b1": "bool",
}  # fmt: skip


@cache
def read(path: Path) -> str:
    return path.read_text("utf-8")


def name_of(path: Path) -> str:
    return path.relative_to(ROOT).as_posix()


# The manual.


def check_page(name: str, text: str) -> Iterator[str]:
    if len(re.findall(r"^# |^=+$", CODE.sub("", text), re.MULTILINE)) != 1:
        yield "it needs exactly one title, since each is an entry in the site's navigation"
    if machine := re.search(r"/(work|root|home|tmp)/|localhost|\bpypi\.org\b", text):
        yield f"it names a machine: {machine[0]}"
    if any("tests/data" in code for code in CODE.findall(text)):
        yield "an example reads tests/data, which changes with the tests; use examples/"
    if not text.startswith(GENERATED):
        yield from _check_length(name, text)
    elif re.search(r"^(\|.*)?\| *\|.*\n\| ?---", text, re.MULTILINE):
        yield "a column of a table has no header"


def _check_length(name: str, text: str) -> Iterator[str]:
    words_max = 1800
    if name == "README.md":
        words_max = 1100
    elif name.startswith(("docs/reference/", "docs/decisions.md")):
        words_max = 3000
    elif name == "CHANGELOG.md":  # only its newest part counts
        words_max, text = 1500, re.split(r"^(?=## )", text, flags=re.MULTILINE)[1]
    if (n_words := len(text.split())) > words_max:
        yield f"it has {n_words} words, and may have {words_max}; move a topic to another page"


def check_links(path: Path, text: str) -> Iterator[str]:
    for link, target, anchor in _list_links(path, text):
        if not (target.is_relative_to(ROOT) and target.exists()):
            yield f"the link {link} leads to no file of the project"
        elif anchor and anchor not in _list_anchors(target):
            yield f"the link {link} leads to no heading"


def _list_links(path: Path, text: str) -> Iterator[tuple[str, Path, str]]:
    """Each link within the project, with its file and its anchor."""
    for link in LINK.findall(CODE.sub("", text)):
        if not link.startswith(("http://", "https://")):
            file, _hash, anchor = link.partition("#")
            yield link, (path.parent / file).resolve() if file else path, anchor


@cache
def _list_anchors(path: Path) -> set[str]:
    """As GitHub makes them from the headings."""
    titles = re.findall(r"^#+ (.+)$", CODE.sub("", read(path)), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in titles}


def check_mentions(text: str) -> Iterator[str]:
    for name in re.findall(r"(?<![\w/-])docs/[\w./-]+\.md", text):
        if not (ROOT / name).is_file():
            yield f"it mentions {name}, which does not exist"


def _check_lists_of_pages(pages: list[Path]) -> Iterator[tuple[str, str]]:
    indexes = [ROOT / name for name in INDEXES]
    linked = {target for path in indexes for _, target, _ in _list_links(path, read(path))}
    for path in sorted({*pages} - linked - {ROOT / "README.md"}):
        yield name_of(path), "it needs a link in docs/README.md"

    sys.path.insert(0, str(ROOT / "docs"))
    site = runpy.run_path(str(ROOT / "docs/site/navigation.py"))
    groups = (*site["GROUPS"].values(), site["PYTHON_PAGES"], [site["INDEX"]])
    listed = [f"{name}.md" for group in groups for name in group]
    wanted = {name for name in map(name_of, pages) if not name.startswith(site["FINDINGS"])}
    wanted.add("tests/data/README.md")
    for name in sorted({*listed, *wanted}):
        if name not in wanted or listed.count(name) != 1:
            yield "docs/site/navigation.py", f"{name} must be a page, and be listed once"


def _lint_manual() -> Iterator[tuple[str, str]]:
    others = ("*.md", "examples/README.md", "examples/shop/README.md")
    pages = sorted(path for pattern in ("docs/**/*.md", *others) for path in ROOT.glob(pattern))
    for path in pages:
        for complaint in (*check_page(name_of(path), read(path)), *check_links(path, read(path))):
            yield name_of(path), complaint
    yield from _check_lists_of_pages(pages)


def _lint_mentions() -> Iterator[tuple[str, str]]:
    folders = ("src", "building", "running", "benchmarks", "examples")
    texts = {".py", ".md", ".j2", ".js", ".c", ".toml", ".yaml", ".sh"}
    found = (path for folder in folders for path in (ROOT / folder).rglob("*"))
    files = [path for path in found if path.suffix in texts and "node_modules" not in path.parts]
    for path in (ROOT / "pyproject.toml", ROOT / "run", *files):
        yield from ((name_of(path), complaint) for complaint in check_mentions(read(path)))


# The pages of findings, as `spanproof explain` shows them.


def check_finding_page(code: str, text: str) -> Iterator[str]:
    title, _blank, sentence = text.split("\n")[:3]
    if title != f"# {code}" or not re.search(r"[.:]$|,", sentence):
        yield "it must begin with its code as the title, and a sentence"
    if re.findall(r"^## (.*)", text, re.MULTILINE) != HEADINGS:
        yield f"its headings must be: {'; '.join(HEADINGS)}"
    if max(map(len, text.replace("| ", "\n").split("\n"))) >= 400:
        yield "a line or a cell has 400 characters or more"
    if text.count("A *sound* check") != 1:
        yield "it must define soundness once"
    examples = "\n".join(re.findall(r"```text\n(.+?)\n```", text, re.DOTALL))
    for explanation, use in NOTATIONS.items():
        if (explanation in text) != bool(re.search(use, examples)):
            yield f'it must say "{explanation}" if and only if an example is written so'
    yield from _check_table(code, dict(re.findall(r"^\| (\w.*?) \| (.*) \|$", text, re.MULTILINE)))


def _check_table(code: str, rows: dict[str, str]) -> Iterator[str]:
    if list(rows) != ROWS:
        yield f"the rows of its table must be: {', '.join(ROWS)}"
        return
    registered = {
        "Severity": CODES[code].severity.label,
        "Check": f"`{BUILT_IN.check_of(code).name}`",
    }
    for row, value in registered.items():
        if not rows[row].startswith(value):
            yield f"its row {row} must begin with {value}"


def _lint_findings() -> Iterator[tuple[str, str]]:
    for code in CODES:
        yield from ((f"the page of {code}", each) for each in check_finding_page(code, page(code)))


# Docstrings.


def check_kernels(source: str) -> Iterator[str]:
    """A kernel's docstring is its contract (docs/extending.md)."""
    functions = (node for node in ast.parse(source).body if isinstance(node, ast.FunctionDef))
    for function in functions:
        for mark in function.decorator_list:
            if isinstance(mark, ast.Call) and ast.unparse(mark.func) == "kernel":
                names = (argument.arg for argument in function.args.args)
                types = dict(zip(names, map(ast.unparse, mark.args[0].args), strict=True))
                for lack in _list_lacks(ast.get_docstring(function) or "", types):
                    yield f"the docstring of {function.name} lacks {lack}"


def _list_lacks(contract: str, types: dict[str, str]) -> Iterator[str]:
    if not contract.split("\n", maxsplit=1)[0].endswith("."):
        yield "a first line that is a sentence"
    if "Returns" not in contract:
        yield '"Returns"'
    if not re.search(r"O\(|linear in", contract):
        yield "its cost"
    for name, kind in types.items():
        if array := re.fullmatch(r"(ro2?|out)\((\w\d)\)", kind):
            line = "".join(re.findall(rf"^(?:.*,\s*)?{name}\b.*$", contract, re.MULTILINE)[:1])
            access = "written|both|scratch" if array[1] == "out" else "read"
            if not (re.search(rf"{DTYPES[array[2]]}\b", line) and re.search(access, line)):
                yield f"a line for {name} with {DTYPES[array[2]]} and {access}"
        elif not re.search(rf"\b{name}\b", contract):
            yield f"the parameter {name}"


def check_rule(source: str) -> Iterator[str]:
    if "\n\n    " not in (ast.get_docstring(ast.parse(source), clean=False) or ""):
        yield "its docstring must have a drawing of the spans that it finds"


def _lint_docstrings() -> Iterator[tuple[str, str]]:
    for path in sorted(SOURCE.glob("kernels/[!_]*.py")):
        yield from ((name_of(path), complaint) for complaint in check_kernels(read(path)))
    for code in request_codes.CODES:
        module = SOURCE / "topics/requests" / code.partition(".")[2]
        path = module / "__init__.py" if module.is_dir() else module.with_suffix(".py")
        yield from ((name_of(path), complaint) for complaint in check_rule(read(path)))


def main() -> int:
    complaints = [*_lint_manual(), *_lint_mentions(), *_lint_findings(), *_lint_docstrings()]
    for place, complaint in complaints:
        print(f"{place}: {complaint}")
    return 1 if complaints else 0


if __name__ == "__main__":
    sys.exit(main())
