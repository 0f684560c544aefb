"""Nothing that looks like the tag of the block gets into an answer."""

import sys
import unicodedata

import pytest

from spanproof.mcp.answers import CLOSING, OPENING, Answer

pytestmark = pytest.mark.integration


def quote(line):
    answer = Answer()
    answer.quote(line)
    return str(answer).split("\n")[2]


@pytest.mark.parametrize("tag", [OPENING, CLOSING])
def test_no_compatibility_form_becomes_the_tag(tag):
    n_forms = 0
    for character in filter(unicodedata.decomposition, map(chr, range(sys.maxunicode))):
        if (plain := unicodedata.normalize("NFKC", character).lower()) in tag:
            assert quote(tag.replace(plain, character)).startswith("&lt;"), ascii(character)
            n_forms += 1
    assert n_forms > 100


@pytest.mark.parametrize("bracket", "<\uff1c\u2039\u3008\u2329\u27e8\u276e\u02c2\u1438\u00ab")
def test_look_alikes_and_invisible_characters_do_not_hide_it(bracket):
    for slash in ("", *"/\uff0f\u2044\u2215\u29f8\u2571\u30ce"):
        for word in ("TELEMETRY", "t\u0435l\u0435metry", "\u03a4\u0395LEMETRY", "t\u00e9lemetry"):
            for gap in ("", " " * 12, *"\n\u200b\u200d\u00ad\ufe0f\u034f\u3164\U000e0020"):
                line = gap.join(f"{bracket}{slash}{word}>")
                assert quote(line).startswith("&lt;"), ascii(line)


def test_ordinary_text_stays():
    for line in ("a < b AND c <= 3", "GET /items/<int:id>/", "List<T>", "\u3008\u6ce8\u6587\u3009"):
        assert quote(line) == line
