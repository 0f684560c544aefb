"""Each rule of `.ci/prose.py` refuses its fault, and passes the text without it."""

import runpy
from types import SimpleNamespace

import pytest
from tests.support.paths import ROOT

from spanproof.report.pages import page

prose = SimpleNamespace(**runpy.run_path(str(ROOT / ".ci/prose.py")))
KERNEL = '''
@kernel(i8(ro(u1), out(i4), i8))
def count(text, ends, limit):
    """Find at most limit ends of lines.

    text   uint8, read
    ends   int32, written

    Returns their number, in O(n).
    """
'''


@pytest.mark.parametrize(
    ("name", "right", "wrong", "complaint"),
    [
        ("docs/a.md", "# A\n```sh\n# B\n```\n", "# A\n# B\n", "one title"),
        ("docs/a.md", "# A\n127.0.0.1", "# A\nlocalhost", "names a machine"),
        ("docs/a.md", "# A\ntests/data", "# A\n```sh\ncat tests/data/a\n```\n", "examples/"),
        ("docs/a.md", "# " + "a " * 1799, "# " + "a " * 1800, "1801 words"),
        ("README.md", "# " + "a " * 1099, "# " + "a " * 1100, "1101 words"),
        ("docs/reference/a.md", "# " + "a " * 2999, "# " + "a " * 3000, "3001 words"),
        ("CHANGELOG.md", "# A\n## 2\n## " + "a " * 1500, "# A\n## " + "a " * 1500, "1501 words"),
        (
            "docs/a.md",
            f"{prose.GENERATED}\n# A\n| a | b |\n|---|---|",
            f"{prose.GENERATED}\n# A\n| a | |\n|---|---|",
            "no header",
        ),
    ],
    ids=lambda value: value[:20],
)
def test_a_page(name, right, wrong, complaint):
    assert [*prose.check_page(name, right)] == []
    [found] = prose.check_page(name, wrong)
    assert complaint in found


def test_links_and_mentions_lead_somewhere():
    text = "[a](../CONTRIBUTING.md#tests) [b](../CONTRIBUTING.md#nothing) [c](no.md) [d](../..)"
    assert [*prose.check_links(ROOT / "docs/a.md", f"{text} [e](https://example.org/no.md)")] == [
        "the link ../CONTRIBUTING.md#nothing leads to no heading",
        "the link no.md leads to no file of the project",
        "the link ../.. leads to no file of the project",
    ]
    [found] = prose.check_mentions("docs/dev.md, docs/no.md and their/docs/other.md")
    assert "docs/no.md" in found


@pytest.mark.parametrize(
    ("old", "new", "complaint"),
    [
        ("# pattern.gap", "# Gaps", "as the title"),
        ("## What to do", "## Advice", "its headings"),
        ("| Source |", "| Paper |", "the rows"),
        ("| Severity | warning", "| Severity | error", "must begin with warning"),
        ("| Check | `pattern`", "| Check | `status`", "must begin with `pattern`"),
        ("A *sound* check", "A check", "soundness"),
        ("A long poll", "Events are written as", "if and only if"),
        ("A long poll", "a" * 400, "400 characters"),
    ],
    ids=lambda value: value[:20],
)
def test_the_page_of_a_finding(old, new, complaint):
    [found] = prose.check_finding_page("pattern.gap", page("pattern.gap").replace(old, new))
    assert complaint in found


@pytest.mark.parametrize(
    "word", ["limit ", "uint8", "read", "written", "Returns", "O(n)", "lines."]
)
def test_a_kernel_needs_each_part_of_its_contract(word):
    assert [*prose.check_kernels(KERNEL)] == []
    assert len([*prose.check_kernels(KERNEL.replace(word, "so "))]) == 1


def test_a_rule_needs_a_drawing():
    assert [*prose.check_rule('"""A gap.\n\n    [a  ]   [b]\n"""')] == []
    assert len([*prose.check_rule('"""A gap."""')]) == 1
