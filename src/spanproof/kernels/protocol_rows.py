"""A hash set of rows of integers, which numbers them in the order of their arrival.

Row i is words[starts[i]:starts[i + 1]]. A slot holds 31 bits of a row's hash above its number
plus 1, so that few rows are compared in vain and the table grows without reading any.
Oracle: tests/oracles/exploration.py.
"""

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro

KNOWN_ONLY, POSTPONED = 1, 2  # flags of a row
ABSENT, SKIPPED = -1, -2  # in place of its number


@inline
def hash_row(row):
    """31 bits of a row whose words are not negative."""
    h = 0
    for k in range(row.size):
        h = ((h ^ h >> 29 ^ int(row[k])) & 0xFFFFFFFF) * 0x61C88647 + 1
    return ((h ^ h >> 29) & 0xFFFFFFFF) * 0x297A2D39 >> 24 & 0x7FFFFFFF


@inline
def is_same(row, other):
    """Whether two rows are equal."""
    k = 0
    while k < row.size == other.size and row[k] == other[k]:
        k += 1
    return k == row.size == other.size


@kernel(i8(ro(i4), ro(i8), ro(i4), ro(i4), i8, out(i4), out(i8), out(i8), out(i4)))
def enter(rows, row_starts, source, flags, n, words, starts, slots, number):
    """Number the rows, and add the new ones to a set of n rows.

    rows, row_starts  int32, int64[r+1]  read
    source  int32[r]  read     the state that each row is a successor of
    flags   int32[r]  read     KNOWN_ONLY: if new, it is ABSENT. POSTPONED: it is SKIPPED if an
                               earlier row of its source, not postponed, is numbered above it
    words, starts  int32, int64  both  the set
    slots   int64[2^k]  both   its hash table
    number  int32[r]  written
    Returns the size of the set, or −1 if it may lack room. O(words of the rows), expected.
    """
    size = number.size
    if starts.size <= n + size or slots.size <= n + size:
        return -1
    if words.size < starts[n] + row_starts[size] - row_starts[0]:
        return -1
    mask, served = slots.size - 1, -1
    for j in range(size):
        number[j] = hash_row(rows[row_starts[j] : row_starts[j + 1]])
    for j in range(size):
        if flags[j] & POSTPONED and source[j] == served:
            number[j] = SKIPPED
            continue
        row, h = rows[row_starts[j] : row_starts[j + 1]], int(number[j])
        slot, found = h & mask, ABSENT
        while slots[slot] != 0:
            if slots[slot] >> 32 == h:
                other = (int(slots[slot]) & 0xFFFFFFFF) - 1
                if is_same(row, words[starts[other] : starts[other + 1]]):
                    found = other
                    break
            slot = slot + 1 & mask
        if found == ABSENT and not flags[j] & KNOWN_ONLY:
            free = words[starts[n] :]
            for k in range(row.size):
                free[k] = row[k]
            found, n = n, n + 1
            starts[n], slots[slot] = starts[found] + row.size, h << 32 | n
        if found > source[j] and not flags[j] & POSTPONED:
            served = int(source[j])
        number[j] = found
    return n


@kernel(i8(ro(i8), out(i8)))
def move_slots(old, slots):
    """Fill a larger hash table from the old one.

    old    int64       read
    slots  int64[2^k]  both  zeros at first
    Returns 0, or −1 if it is not larger. O(size of old), expected.
    """
    if slots.size <= old.size:
        return -1
    for k in range(old.size):
        if old[k] != 0:
            slot = int(old[k]) >> 32 & slots.size - 1
            while slots[slot] != 0:
                slot = slot + 1 & slots.size - 1
            slots[slot] = old[k]
    return 0
