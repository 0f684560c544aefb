"""The channel between a worker and its supervisor."""

from contextlib import closing

import pytest

from spanproof.probe.races.processes import Channel


def test_an_unread_message_is_not_taken_for_the_end_of_a_worker():
    ours, theirs = Channel.make_pair()
    with closing(ours):
        with closing(theirs):
            theirs.send("connected")
        ours.wait_until_closed(30)
        with pytest.raises(EOFError):
            ours.receive()
