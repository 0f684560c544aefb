"""A no-break space is named at its line, and only where YAML needs a space."""

import pytest
import yaml

from spanproof.guards.yaml_events import parse_events

TEXT = """\
a:
  b: 1
  c: [x, y]
  d:
    - 'e': {f: g}
h:
  i: j
"""


@pytest.mark.parametrize("at", [at for at, character in enumerate(TEXT) if character == " "])
def test_each_space_that_is_replaced_is_named_at_its_line(at):
    with pytest.raises(yaml.MarkedYAMLError, match="no-break space") as caught:
        list(parse_events(f"{TEXT[:at]}\u00a0{TEXT[at + 1 :]}"))
    assert caught.value.problem_mark.line == TEXT.count("\n", 0, at)


@pytest.mark.parametrize(
    "text", ["a: 'b:\u00a0c'", "a: 10\u00a0km", "a: b # c:\u00a0d", "a: |\n  b:\u00a0c"]
)
def test_it_is_text_elsewhere(text):
    assert len(list(parse_events(text))) == len(list(parse_events("a: b")))


def test_another_mistake_keeps_its_message():
    with pytest.raises(yaml.MarkedYAMLError) as caught:
        list(parse_events("a: 'b:\u00a0c' # d:\u00a0e\nf: [g"))
    assert "no-break" not in caught.value.problem
