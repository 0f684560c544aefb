"""The state space of a network, each state packed into words of 62 bits.

The low bits of a state name its format: a list of components, and rules for them. The components
of all formats are one transition system in which no two share a state or a label. A rule is a
run of `parts`, the labels that must happen together. It is filed under the first of them, so a
state costs what its components offer, however many rules there are. A rule may end with a jump,
which carries the state over into another format.

The tables may have gaps: a component's state that is not expanded, a transition without a target,
a jump that was never taken. The search then stops with requests, and goes on when they are met.
Source: supercombinators (Gibson-Robinson, Armstrong, Boulgakov & Roscoe, FDR3, TACAS 2014).
Oracles: tests/oracles/refinement.py, tests/oracles/csp.py.
"""

from spanproof.kernels._jit import b1, i4, i8, inline, kernel, out, ro
from spanproof.kernels._steps import find_sorted, hash_key

WORD_BITS, FORMAT_BITS = 62, 14
FORMAT_MASK = (1 << FORMAT_BITS) - 1
FIELDS, N_FIELDS, RESHAPE, FORMAT = 0, 1, 2, 3  # where a format's fields are; its jump for NESTED
WORD, SHIFT, MASK, BASE, FIELD = 0, 1, 2, 3, 4  # where a component's state is; its state 0
ROWS, ROWS_END, LEADS, LEADS_END, SPAN = 0, 1, 2, 3, 4  # a state's transitions; those that lead
UNEXPANDED, NESTED = -1, -2  # in place of ROWS; a NESTED state needs another format
RESULT, BEGIN, END, NEXT, JUMP, RULE = 0, 1, 2, 3, 4, 5  # NEXT: in its file; JUMP: 0 if none
EXPAND, FOLLOW, TRANSFER = 0, 1, 2  # requests: a state; a row, a state; a jump, a packed state
N_STATES, N_EXPANDED, N_ROWS, N_JOBS, N_REQUESTS, N_COUNTS = 0, 1, 2, 3, 4, 5
BATCH = 64  # states that are looked up together
DONE, PAUSED, STATES_FULL, TRANSITIONS_FULL, REQUESTED = 0, 1, 2, 3, 4


@inline
def hash_of(key, at, width):
    """Of the state key[at:at + width]."""
    h = 0
    for w in range(width):
        word = int(key[at + w])
        h = ((h ^ word) & 0x7FFFFFFF) * 0x61C88647 + (word >> 31) * 0x2C1B3C6D
        h = ((h ^ h >> 29) & 0x7FFFFFFF) * 0x297A2D39
        h ^= h >> 27
    return h


@inline
def slot_of(h, key, at, width, words, slots):
    """The slot that holds such a state with the hash h, or else the empty one where it belongs."""
    while True:
        h &= slots.size - 1
        other = int(slots[h]) - 1
        if other < 0:
            return h
        w = 0
        while w < width and words[other * width + w] == key[at + w]:
            w += 1
        if w == width:
            return h
        h += 1


@inline
def add(h, key, at, width, n, words, slots, target_out, row):
    """Make such a state the target of a row. Returns how many states there are, from n before."""
    slot = slot_of(h, key, at, width, words, slots)
    if slots[slot] == 0:
        for w in range(width):
            words[n * width + w] = key[at + w]
        n += 1
        slots[slot] = n
    target_out[row] = slots[slot] - 1
    return n


@inline
def prefetch(keys, begin, end, width, words, slots, hashes):
    """Hash states begin to end of `keys`, and read what looking them up will read first.

    These reads do not wait for each other, so their cache misses overlap. The sum that is
    left in `hashes` keeps the compiler from dropping them.
    """
    total = 0
    for k in range(end - begin):
        hashes[k] = hash_of(keys, (begin + k) * width, width) & slots.size - 1
    for k in range(end - begin):
        hashes[BATCH + k] = slots[hashes[k]]
    for k in range(end - begin):
        total += int(words[max(int(hashes[BATCH + k]) - 1, 0) * width]) & 1
    hashes[BATCH] = total


@inline
def entry_of(node, value, trie):
    """Where a node's edge for a value is, or belongs, in a hash table of (key + 1, next node)."""
    key = (int(node) << 31 | int(value)) + 1
    at = 2 * hash_key(key) & trie.size - 1
    while trie[at] != 0 and trie[at] != key:
        at = at + 2 & trie.size - 1
    return at


@inline
def value_of(words, at, fields, f):
    """What field f holds in the state that begins at words[at]."""
    return int(words[at + fields[f + WORD]]) >> int(fields[f + SHIFT]) & int(fields[f + MASK])


@inline
def take_jump(jump, key, at, width, fields, fields_at, jumps, trie):
    """Carry the state at key[at] over into its next format, unless that is not known yet.

    A jump lists the components that decide where it leads. Their states lead through the trie to a
    transfer: the words of the new state, and pairs of fields to copy into them.
    """
    node = int(trie[entry_of(0, jump, trie) + 1])
    for k in range(jump + 1, jump + 1 + jumps[jump]):
        if node != 0:
            value = value_of(key, at, fields, fields_at + jumps[k] * FIELD)
            node = int(trie[entry_of(node, value, trie) + 1])
    if node == 0:
        return False
    n_words, n_copies = int(jumps[node]), int(jumps[node + 1])
    for w in range(width):
        key[at + width + w] = key[at + w]
        key[at + w] = jumps[node + 2 + w] if w < n_words else 0
    for k in range(node + 2 + n_words, node + 2 + n_words + 2 * n_copies, 2):
        value, f = value_of(key, at + width, fields, jumps[k]), jumps[k + 1]
        key[at + fields[f + WORD]] |= value << int(fields[f + SHIFT])
    return True


@inline
def request(kind, subject, detail, at, size, width, requests, counts):
    """Add a request if there is room; its further arguments are detail[at:at + size]."""
    begin = int(counts[N_REQUESTS]) * (width + 2)
    if begin + width + 2 <= requests.size:
        requests[begin], requests[begin + 1] = kind, subject
        for w in range(size):
            requests[begin + 2 + w] = detail[at + w]
        counts[N_REQUESTS] += 1


@kernel(
    i8(
        ro(i4), ro(i4), ro(i4), ro(i4), ro(i4), ro(i4), ro(i4), ro(i4), ro(i4), ro(i8), ro(i8),
        ro(i8), ro(i4), i8, i8, i8, b1, out(i8), out(i4), out(i4), out(i4), out(i4), out(i4),
        out(i8), out(i8), out(i8), out(i8),
    )
)  # fmt: skip
def explore(
    spans, label, target, leading, owner, filed, rules, parts, formats, fields, jumps,
    trie, wanted, width, limit, steps, ahead, words, slots, first_out, last_out, label_out,
    target_out, found, counts, requests, scratch,
):  # fmt: skip
    """Expand wanted[N_JOBS:]; pause if more than `limit` states are known or `steps` are spent.

    spans    int32[s·SPAN]     read     the components' states
    label, target  int32       read     each state's transitions by label; target < 0 if unknown
    leading  int32             read     the transitions whose labels may have rules filed
    owner    int32[labels]     read     the component of each label, by its place in its format
    filed    int32[labels]     read     where the first rule of a label is in `rules`, or −1
    rules    int32[r·RULE]     read
    parts    int32             read     labels
    formats  int32[f·FORMAT], fields  int64[c·FIELD], jumps, trie  int64  read
    wanted   int32             read     it ends early with a state that is not known by then
    ahead    only read `words`, so that threads can share them. Then `first_out` and `last_out`
             are by job, and the targets are left in `found` for `look_up` and `enter`
    words    int64[n·width]    both     the states
    slots    int32[2n]         both     hash table of the states, each plus 1
    first_out, last_out, label_out, target_out  int32  both  N_ROWS transitions, from 1 on
    found    int64[≥ 2·width]  written
    counts   int64[N_COUNTS]   both
    requests int64[≥ width+2]  written  each is its kind and width + 1 arguments
    scratch  int64[3c]         scratch
    Returns DONE, PAUSED, REQUESTED or what to enlarge. O(c + parts of the rules tried) a state
    and O(width) a transition, expected.
    """
    local, first, chosen = scratch, scratch[scratch.size // 3 :], scratch[2 * (scratch.size // 3) :]
    n, m, at = int(counts[N_STATES]), int(counts[N_ROWS]), 0
    counts[N_REQUESTS] = 0
    for job in range(counts[N_JOBS], wanted.size):
        counts[N_JOBS] = job
        state = int(wanted[job])
        if state >= n:
            return DONE
        own = job if ahead else state
        if not ahead and first_out[state] > 0:
            continue
        if n > limit or steps < 0:
            return PAUSED
        form = (int(words[state * width]) & FORMAT_MASK) * FORMAT
        fields_at, n_components = int(formats[form + FIELDS]), int(formats[form + N_FIELDS])
        steps -= n_components
        for c in range(n_components):
            f = fields_at + c * FIELD
            local[c] = fields[f + BASE] + value_of(words, state * width, fields, f)
            if spans[local[c] * SPAN + ROWS] == UNEXPANDED:
                request(EXPAND, local[c], local, 0, 0, width, requests, counts)
        if counts[N_REQUESTS] > 0:
            return REQUESTED
        for c in range(n_components):
            for k in range(spans[local[c] * SPAN + LEADS], spans[local[c] * SPAN + LEADS_END]):
                chosen[0] = leading[k]
                rule = int(filed[label[leading[k]]])
                while rule >= 0:
                    begin = int(rules[rule + BEGIN])
                    size = int(rules[rule + END]) - begin
                    steps -= 1
                    p = 1
                    while 0 < p < size:
                        part = parts[begin + p]
                        span = local[owner[part]] * SPAN
                        low, high = spans[span + ROWS], spans[span + ROWS_END]
                        first[p] = chosen[p] = find_sorted(label, low, high, part)
                        p = p + 1 if first[p] >= 0 else 0
                    while p > 0:  # once for each way in which the partners can take part
                        if at + 2 * width > found.size or 2 * (n + 1) >= slots.size:
                            return STATES_FULL
                        if m == target_out.size:
                            return TRANSITIONS_FULL
                        for w in range(width):
                            found[at + w] = words[state * width + w]
                        jump, known = int(rules[rule + JUMP]), True
                        for q in range(size):
                            mover, after = int(owner[parts[begin + q]]), int(target[chosen[q]])
                            if after < 0:
                                request(FOLLOW, chosen[q], local, mover, 1, width, requests, counts)
                                known = False
                                continue
                            f, change = fields_at + mover * FIELD, after - int(local[mover])
                            found[at + fields[f + WORD]] += change << int(fields[f + SHIFT])
                            if jump == 0 and spans[after * SPAN + ROWS] == NESTED:
                                jump = int(formats[form + RESHAPE])
                        if known and jump > 0:
                            if not take_jump(
                                jump, found, at, width, fields, fields_at, jumps, trie
                            ):
                                request(TRANSFER, jump, found, at, width, width, requests, counts)
                        if counts[N_REQUESTS] == 0:  # else the numbers would depend on the gaps
                            if ahead:
                                at += width
                            else:
                                h = hash_of(found, 0, width)
                                n = add(h, found, 0, width, n, words, slots, target_out, m)
                                counts[N_STATES] = n
                            label_out[m] = rules[rule + RESULT]
                            m += 1
                        elif (counts[N_REQUESTS] + 1) * (width + 2) > requests.size or steps < 0:
                            return REQUESTED
                        steps -= width + size
                        p = size - 1
                        while p > 0:  # the next way, as an odometer counts
                            part = parts[begin + p]
                            chosen[p] += 1
                            if chosen[p] < spans[local[owner[part]] * SPAN + ROWS_END]:
                                if label[chosen[p]] == part:
                                    break
                            chosen[p] = first[p]
                            p -= 1
                    rule = int(rules[rule + NEXT])
        if counts[N_REQUESTS] > 0:
            return REQUESTED
        first_out[own], last_out[own], counts[N_ROWS] = counts[N_ROWS], m, m
        counts[N_EXPANDED] += 1
    counts[N_JOBS] = wanted.size
    return DONE


@kernel(i8(i8, i8, ro(i8), ro(i4), out(i8), out(i4), out(i4), out(i8)))
def look_up(n_found, width, words, slots, found, target, rows, hashes):
    """Give rows 1 to `n_found` their targets, where the states that `explore` found are known.

    words   int64[n·width]  read     as for `explore`
    slots   int32[2n]       read
    found   int64           both     the others are moved to its beginning
    target  int32           written  −1 for those
    rows    int32           written  the row of each of those
    hashes  int64[2·BATCH]  scratch
    Returns how many they are. O(width) a row, expected.
    """
    n_left = 0
    for begin in range(0, n_found, BATCH):
        end = min(begin + BATCH, n_found)
        prefetch(found, begin, end, width, words, slots, hashes)
        for k in range(begin, end):
            slot = slot_of(int(hashes[k - begin]), found, k * width, width, words, slots)
            target[k + 1] = slots[slot] - 1
            if slots[slot] == 0:
                for w in range(width):
                    found[n_left * width + w] = found[k * width + w]
                rows[n_left] = k + 1
                n_left += 1
    return n_left


@kernel(i8(ro(i8), ro(i4), i8, i8, out(i8), out(i4), out(i4), out(i8)))
def enter(found, rows, width, n, words, slots, target, hashes):
    """Add what `look_up` left to the n states, which have room for it, as `explore` would have.

    found   int64           read
    rows    int32           read     the row of each found state
    words   int64[n·width]  both     as for `explore`
    slots   int32[2n]       both
    target  int32           written  at `rows`
    hashes  int64[2·BATCH]  scratch
    Returns the number of states. O(width) a row, expected.
    """
    for begin in range(0, rows.size, BATCH):
        end = min(begin + BATCH, rows.size)
        prefetch(found, begin, end, width, words, slots, hashes)
        for k in range(begin, end):
            h = int(hashes[k - begin])
            n = add(h, found, k * width, width, n, words, slots, target, rows[k])
    return n


@kernel(i8(ro(i8), i8, i8, out(i4), out(i8)))
def index(words, width, n, slots, hashes):
    """Enter the first n states into an empty hash table.

    words   int64[n·width]  read     as for `explore`
    slots   int32[2n]       written  zeros on entry
    hashes  int64[2·BATCH]  scratch
    Returns n. O(n·width), expected.
    """
    for begin in range(0, n, BATCH):
        end = min(begin + BATCH, n)
        for state in range(begin, end):
            hashes[state - begin] = hash_of(words, state * width, width) & slots.size - 1
        for k in range(end - begin):  # as in `prefetch`
            hashes[BATCH + k] = slots[hashes[k]]
        for state in range(begin, end):
            h = int(hashes[state - begin])
            while slots[h] != 0:
                h = h + 1 & slots.size - 1
            slots[h] = state + 1
    return n
