"""Dictionary encoding: slices of bytes → codes in order of first appearance.

Open addressing with linear probing over a seeded hash; a hit is decided by comparing
bytes, so the hash only buys speed. The seed is random per process, against inputs made to
collide; codes do not depend on it. Source: Knuth, TAOCP vol. 3, §6.4. Oracle: a dict.
"""

from numpy import uint64

from spanproof.kernels._jit import b1, i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import byte, utf8_fault

STATE_COUNT, STATE_BYTES, STATE_ROW, STATE_TOUCHED = 0, 1, 2, 3
_AHEAD = 64  # rows that are hashed before any is looked up
_NEAR = 4096  # entries of a dictionary that stays in the processor's cache
DONE, FULL = -1, -2


@inline
def word_at(data, k):
    """Four bytes, little-endian. The index is unsigned so that no wrap-around is tested for."""
    i = uint64(k)
    return (
        int(data[i])
        | int(data[i + uint64(1)]) << 8
        | int(data[i + uint64(2)]) << 16
        | int(data[i + uint64(3)]) << 24
    )


@inline
def long_word_at(data, k):
    """Eight bytes, only to be compared: the sign differs between the modes of running."""
    return word_at(data, k) | word_at(data, k + 4) << 32


@inline
def same_bytes(a, at, b, where, size):
    """The last word is read whatever is left of it."""
    if size >= 8:
        differences = long_word_at(a, at + size - 8) ^ long_word_at(b, where + size - 8)
        k = 0
        while k + 8 < size and differences == 0:
            differences = long_word_at(a, at + k) ^ long_word_at(b, where + k)
            k += 8
        return differences == 0
    return short_word_at(a, at, size) == short_word_at(b, where, size)


@inline
def short_word_at(data, at, size):
    """A number that differs for different bytes of this size, which is below 8."""
    word = 0
    if size >= 4:
        word |= word_at(data, at) << 24 ^ word_at(data, at + size - 4) >> 8
    elif size > 0:
        word |= byte(data, at) << 16 | byte(data, at + (size >> 1)) << 8 | byte(data, at + size - 1)
    return word


@inline
def hash_of(data, at, size, seed):
    """31 bits. A step adds up four words times factors of 28 bits, so no sum reaches 2**63.

    The products do not wait for each other, and the factors depend on the seed (Carter and Wegman,
    1979).
    """
    k0 = (seed * 0x2C1B3C6D >> 9) & 0x7FFFFFF | 0x8000001
    k1 = (seed * 0x297A2D39 + 0x3C6EF372FE >> 11) & 0x7FFFFFF | 0x8000001
    k2 = (seed * 0x1B873593 + 0xA54FF53A5F >> 13) & 0x7FFFFFF | 0x8000001
    k3 = (seed * 0x27D4EB2F + 0x510E527FAD >> 7) & 0x7FFFFFF | 0x8000001
    end, h = at + size, seed ^ size & 0x7FFFFFFF
    if size >= 8:
        while at + 16 < end:
            h = h * 0xC1B3C6D + word_at(data, at) * k0 + word_at(data, at + 4) * k1
            h += word_at(data, at + 8) * k2 + word_at(data, at + 12) * k3
            h = (h ^ h >> 30) & 0xFFFFFFFF
            at += 16
        at = min(at, end - 8)
        h = h * 0xC1B3C6D + word_at(data, at) * k0 + word_at(data, at + 4) * k1
        h += word_at(data, end - 8) * k2 + word_at(data, end - 4) * k3
    else:
        word = short_word_at(data, at, size)
        h = h * 0xC1B3C6D + (word & 0xFFFFFFFF) * k0 + (word >> 32) * k1
    h = ((h ^ h >> 30) & 0xFFFFFFFF) * 0x2C1B3C6D
    return (h ^ h >> 29) & 0x7FFFFFFF


@inline
def touch(wanted, slots, hashes, ends):
    """Read what these hashes will need, all at once, so that the misses of the cache overlap."""
    total = 0
    for k in range(wanted.size):
        total += int(slots[wanted[k] & (slots.size - 1)])
    for k in range(wanted.size):
        entry = max(int(slots[wanted[k] & (slots.size - 1)]), 0)
        total += int(hashes[entry]) + int(ends[entry])
    return total


@kernel(i8(ro(u1), ro(i4), ro(i4), b1, i8, out(i4), out(i4), out(i8), out(u1), out(i8), out(i4)))
def intern(data, at, size, text, seed, slots, hashes, ends, blob, state, codes):
    """Give every slice the code of its bytes, adding those not met before.

    data    uint8[b]    read     the bytes
    at      int32[n]    read     where each slice begins
    size    int32[n]    read     its length; a row with a negative one gets code 0
    text    boolean              new entries must be UTF-8
    seed    int64                31 bits
    slots   int32[2^k]  written  hash table of codes, −1 where empty
    hashes  int32[m]    written  hash of each entry
    ends    int64[m+1]  written  where each entry ends in `blob`, [0] = 0
    blob    uint8[t]    written  the entries' bytes, one behind the other
    state   int64[4]    written  entries, bytes of blob, rows done; a sum that says nothing
    codes   int32[n]    written
    Returns −1 when all rows are done; −2 when a table is full (grow it, call again); else
    the offset in `data` of what is no UTF-8. O(bytes) expected.
    """
    mask = slots.size - 1
    hashed = 0
    for i in range(state[STATE_ROW], at.size):
        if i >= hashed:
            hashed = min(i + _AHEAD, at.size)
            for k in range(i, hashed):
                row = uint64(k)
                codes[row] = hash_of(data, int(at[row]), int(size[row]), seed)
            if state[STATE_COUNT] > _NEAR:
                state[STATE_TOUCHED] = touch(codes[i:hashed], slots, hashes, ends)
        row = uint64(i)
        begin = int(at[row])
        length = int(size[row])
        h = int(codes[row])
        slot = h & mask
        code = -1 if length >= 0 else 0
        while code < 0 and slots[uint64(slot)] >= 0:
            entry = uint64(slots[uint64(slot)])
            where = int(ends[entry])
            if hashes[entry] == h and ends[entry + uint64(1)] - where == length:
                if same_bytes(data, begin, blob, where, length):
                    code = int(slots[uint64(slot)])
                    break
            slot = (slot + 1) & mask
        if code < 0:
            code = state[STATE_COUNT]
            used = state[STATE_BYTES]
            if 2 * (code + 1) > slots.size or code >= hashes.size or used + length > blob.size:
                state[STATE_ROW] = i
                return FULL
            if text:
                fault = utf8_fault(data, begin, begin + length)
                if fault >= 0:
                    state[STATE_ROW] = i
                    return fault
            for k in range(length):
                blob[uint64(used + k)] = data[uint64(begin + k)]
            slots[slot] = code
            hashes[code] = h
            ends[code + 1] = used + length
            state[STATE_COUNT] = code + 1
            state[STATE_BYTES] = used + length
        codes[row] = code
    state[STATE_ROW] = at.size
    return DONE


@kernel(i8(ro(i4), i8, out(i4)))
def rehash(hashes, count, slots):
    """Fill a new, empty hash table with the first `count` entries.

    hashes  int32[m]    read
    count   int64                at most half of the slots
    slots   int32[2^k]  written  all −1 on entry
    Returns −1. O(count) expected.
    """
    mask = slots.size - 1
    for code in range(count):
        slot = int(hashes[code]) & mask
        while slots[slot] >= 0:
            slot = (slot + 1) & mask
        slots[slot] = code
    return DONE
