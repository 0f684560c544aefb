"""Keys among the attributes of one owner: those that stand twice, and those that are wanted.

Oracle: tests/recording/test_rules.py, tests/calls/test_attributes.py.
"""

from numpy import uint64

from spanproof.kernels._jit import i4, i8, kernel, out, ro, u1


@kernel(i8(ro(i4), ro(i4), out(i4), out(u1)))
def repeated_keys(owner, key, last, twice):
    """Mark the owners that have a key more than once.

    owner  int32[a]  read     ascending
    key    int32[a]  read     below k
    last   int32[k]  scratch  −1 on entry; who had each key last
    twice  uint8[n]  written  zeros on entry
    Returns how many attributes repeat a key. O(a).
    """
    count = 0
    for i in range(owner.size):
        if last[key[i]] == owner[i]:
            twice[owner[i]] = 1
            count += 1
        last[key[i]] = owner[i]
    return count


@kernel(i8(ro(i4), ro(i4), ro(u1), out(i4)))
def find_attribute(owner, key, rank, place):
    """For each owner, its attribute whose key ranks highest; of equal ones the last.

    owner  int32[a]  read
    key    int32[a]  read     below k
    rank   uint8[k]  read     0: not wanted
    place  int32[n]  written  −1 on entry; the attribute's row
    Returns how many attributes have a wanted key. O(a).
    """
    count = 0
    for i in range(key.size):
        mine = rank[uint64(key[i])]
        if mine:
            before = place[owner[i]]
            if before < 0 or rank[key[before]] <= mine:
                place[owner[i]] = i
            count += 1
    return count


@kernel(i8(ro(i4), ro(u1), i8, ro(i4), i8, out(i4)))
def text_codes(place, types, text_type, code, empty, found):
    """The code of the text at each place; −1 for no place, another type, or the empty text.

    place  int32[n]  read     a row of the attributes, or −1
    types  uint8[a]  read     `text_type` where the value is a text
    code   int32[a]  read     of that text; `empty` is that of ""
    found  int32[n]  written
    Returns −1. O(n).
    """
    for i in range(place.size):
        at = int(place[i])
        found[i] = code[at] if at >= 0 and types[at] == text_type and code[at] != empty else -1
    return -1
