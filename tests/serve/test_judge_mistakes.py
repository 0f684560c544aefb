"""The judge knows which checks a mistake has stopped, also after a restart."""

import msgspec

from spanproof.serve.judge.state import State

MISTAKE = "stopped by a mistake in the check: KeyError"


def restore(**stored):
    return msgspec.msgpack.decode(msgspec.msgpack.encode(stored), type=State)


def test_the_words_of_a_reason_do_not_decide():
    gaps = {"traces": [("mine", "it broke", 1), ("other", MISTAKE, 1)]}
    state = restore(open_unchecked=gaps, open_mistakes={"traces": [("mine", "it broke")]})
    assert list(state.list_mistakes()) == [("mine", "it broke")]


def test_those_of_a_closed_window_are_past():
    assert list(restore(open_mistakes={"traces": [("mine", "it broke")]}).list_mistakes()) == []
