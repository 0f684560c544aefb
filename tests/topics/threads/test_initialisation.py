"""Which accesses to one variable are a double-checked initialisation."""

from __future__ import annotations

import pytest

from spanproof.topics.threads.race.initialisation import Access, Content, find_initialisations

CONTENTS = {"-": Content.UNSET, "+": Content.SET, "?": Content.UNKNOWN, "k": Content.NEW_KEY}


def parse(text: str) -> list[Access]:
    """In "Ar2-L1", thread A reads an unset value at line 2, in section 1 of the lock L.

    A final "!" marks a line that only returns the value.
    """
    return [
        Access(
            event,
            thread=ord(word[0]),
            place=int(word[2]),
            writes=word[1] == "w",
            content=CONTENTS[word[3]],
            sections={ord(word[4]): int(word[5])} if word[4:] else {},
            is_returned=word.endswith("!"),
        )
        for event, word in enumerate(text.split())
    ]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("accesses", "n_found"),
    [
        ("Ar1- Ar2-L1 Aw3+L1", 1),
        ("Ar2-L1 Aw3+L1", 0),  # no first test
        ("Ar1- Aw3+L1", 0),  # no second test
        ("Ar1- Ar2-L1 Aw3+L2", 0),  # the lock was released in between
        ("Ar1- Ar2-M1 Aw3+L2", 0),
        ("Ar1- Ar2-L1 Aw3+", 0),
        ("Ar1+ Ar2+L1 Aw3+L1", 0),  # nothing shows that line 2 is a test
        ("Ar1+ Br1+ Ar2+L1 Aw3+L1 Br2+L2", 1),  # B does
        ("Ar1+ Br1+ Ar2+L1 Aw3+L1 Br2+L2 Bw3+L2", 0),
        ("Ar1+ Br1+ Ar2+L1 Aw3-L1 Br2-L2", 0),  # it is cleared
        ("Ar1? Ar2?L1 Aw3kL1", 1),
        ("Ar1? Ar2?L1 Aw2kL1", 0),
        ("Ar1? Ar2?L1 Aw3?L1", 0),
        ("Ar1- Ar2-L1 Aw3+L1 Ar4+L1", 1),  # it returns the value
        ("Ar1- Ar2-L1 Aw3+L1 Ar4+L1 Ar1+", 1),
        ("Ar1- Br1- Ar2-L1 Aw3+L1 Ar4+L1 Br2+L2 Br4+L2", 1),
        ("Ar1- Br1- Ar2-L1 Aw3+L1 Ar4+L1 Br2+L2", 0),  # only the writer runs line 4
        ("Ar1- Ar2-L1 Aw3+L1 Ar4+L1 Ar5+", 0),  # line 4 did something else with it
        ("Ar1- Ar2-L1 Aw3+L1 Ar4+L1 Ar5+L1", 0),
        ("Ar1- Br1- Ar2-L1 Aw3+L1 Ar4+L1! Br2+L2 Br3+L2!", 1),  # each has its own `return`
        ("Ar1- Ar2-L1 Aw3+L1 Ar4+L1! Ar5+", 1),
        ("Ar1- Ar2-L1 Aw3+L1 Ar4+L1 Ar5+L1!", 0),
        ("Ar1- Aw3+L1 Ar4+L1!", 0),
        ("Ar1- Ar2-L1 Aw3+L1 Mw9- Br1- Br2-L2 Bw3+L2", 2),
    ],
)
def test_the_shape_of_an_initialisation(accesses, n_found):
    assert len(find_initialisations(parse(accesses))) == n_found


def test_a_read_is_safe_at_the_first_test_or_after_it():
    (found,) = find_initialisations(parse("Dr7- Ar1- Ar2-L1 Aw3+L1 Br1+ Br4+ Cr4+ Ar4+"))
    assert found.safe_reads == {1, 4, 5, 7}
