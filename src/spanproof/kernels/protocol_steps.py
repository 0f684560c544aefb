"""The successors of a protocol's global states, from a memo of what its nodes do.

A state is a row of numbers: the memory, each node's local state, the crashes and the stops that
are left, and the messages in flight in ascending order. A message is the number of its move, above
AGE_BITS bits for the ticks that it has left.

The nodes are Python, so a kernel that misses an answer in the memo lists the question, looks for
more questions in the states that follow, and is called again once they are answered.

    question   of                  answer
    STEP       local, move         where its first outcome is in `facts`, or NOTHING
    REMEMBER   memory, outcome     the next memory
    AGE        local               the local state a tick later, or NOTHING if a timer is due
    IS_DEAD    local, move         whether the message has no effect, now or later
    DISTURBS   local, other local  whether the other node may yet send a message that has an effect

Oracle: tests/oracles/exploration.py.
"""

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro
from spanproof.kernels._steps import hash_key

STEP, REMEMBER, AGE, IS_DEAD, DISTURBS = 0, 1, 2, 3, 4
NOTHING, UNKNOWN, FULL = -1, -2, -3
MESSAGE, REQUEST, TIMER, CRASH, STOP, N_KINDS = 0, 1, 2, 3, 4, 8  # a move: place · N_KINDS + kind
NEXT, MOVE, LOCAL, HAS_OUTPUT, IS_VISIBLE, N_SENT, SENT = 0, 1, 2, 3, 4, 5, 6  # an outcome
IS_FAR, N_TIMERS, TIMERS = 0, 1, 2  # a local state; far: beyond the bound on terms
N_NODES, DUPLICATING, ROOM, AGE_BITS, LIFETIME, DROPS, POSTPONES = 0, 1, 2, 3, 4, 5, 6  # rules
N_DONE, N_ROWS, N_QUESTIONS, MISSED, N_COUNTS = 0, 1, 2, 3, 4
KNOWN_ONLY, POSTPONED = 1, 2  # as in `protocol_rows`
N_SCRATCH = 5  # arrays


@inline
def slot_of(key, memo):
    """Where the key is in the memo, or else the empty place where it belongs."""
    slot = 2 * hash_key(key) & memo.size - 1
    while memo[slot] != 0 and memo[slot] != key:
        slot = slot + 2 & memo.size - 1
    return slot


@inline
def recall(question, a, b, memo, questions, counts):
    """The answer, or UNKNOWN. A new question is listed if there is room."""
    key = (question + 1) << 60 | int(a) << 30 | int(b)
    slot = slot_of(key, memo)
    if memo[slot] != 0 and memo[slot + 1] != UNKNOWN:
        return int(memo[slot + 1])
    if counts[MISSED] == 0:
        counts[MISSED] = key
    if memo[slot] == 0 and counts[N_QUESTIONS] < questions.size:
        memo[slot], memo[slot + 1] = key, UNKNOWN
        questions[counts[N_QUESTIONS]] = slot
        counts[N_QUESTIONS] += 1
    return UNKNOWN


@inline
def list_moves(state, rules, local_at, facts, enabled, position):
    """List the moves to try, and where each message is. Returns how many, or FULL.

    Of equal messages the oldest is delivered, since a younger one can do all that it could.
    Moves 0 to n − 1 are the nodes' crashes, and the next n their stops.
    """
    n_nodes, bits, n = int(rules[N_NODES]), int(rules[AGE_BITS]), 0
    most = state.size + 2 * n_nodes
    for place in range(n_nodes):
        most += int(facts[local_at[state[1 + place]] + N_TIMERS])
    if most > enabled.size:
        return FULL
    for k in range(n_nodes + 3, state.size):
        if n == 0 or int(state[k]) >> bits != enabled[n - 1]:
            enabled[n], position[n] = int(state[k]) >> bits, k - n_nodes - 3
            n += 1
    for place in range(n_nodes):
        at = int(local_at[state[1 + place]])
        for k in range(facts[at + N_TIMERS]):
            enabled[n], position[n] = facts[at + TIMERS + k], -1
            n += 1
    for fault in range(2):
        for place in range(n_nodes if state[1 + n_nodes + fault] > 0 else 0):
            enabled[n], position[n] = fault * n_nodes + place, -1
            n += 1
    return n


@inline
def ample_nodes(state, rules, moves, local_at, facts, enabled, outcomes, memo, questions, counts):
    """The bits of a few nodes whose steps are invisible, and which no other node can disturb.

    Returns −1, which has all bits, if there are none.
    """
    n_nodes = int(rules[N_NODES])
    if state[1 + n_nodes] > 0 or state[2 + n_nodes] > 0:
        return -1  # the nodes compete for the crashes that are left
    active = visible = 0
    for k in range(outcomes.size):
        at, bit = int(outcomes[k]), 1 << int(moves[enabled[k]]) // N_KINDS
        if at >= 0 and not facts[local_at[facts[at + LOCAL]] + IS_FAR]:
            active |= bit
            visible |= bit if facts[at + IS_VISIBLE] else 0
    best, least = -1, n_nodes
    for seed in range(n_nodes):
        chosen, closed, n_active = (active & ~visible) & 1 << seed, 0, 0
        while chosen != closed and chosen & visible == 0:
            place = 0
            while (chosen & ~closed) >> place & 1 == 0:
                place += 1
            closed |= 1 << place
            n_active += active >> place & 1
            for other in range(n_nodes):
                if chosen >> other & 1 == 0 and chosen & visible == 0:
                    a, b = state[1 + place], state[1 + other]
                    if recall(DISTURBS, a, b, memo, questions, counts) != 0:
                        chosen |= 1 << other
        if chosen != 0 and chosen & visible == 0 and active & ~chosen and n_active < least:
            best, least = chosen, n_active
    return best


@inline
def network_after(state, taken, outcome, rules, facts, flying):
    """Write the messages after an outcome, without the one at `taken`. Returns how many."""
    bits, n = int(rules[AGE_BITS]), 0
    messages = state[rules[N_NODES] + 3 :]
    for k in range(messages.size):
        if k != taken:
            flying[n] = messages[k]
            n += 1
    for k in range(facts[outcome + N_SENT]):
        word, at = int(facts[outcome + SENT + k]) << bits | int(rules[LIFETIME]), n
        while at > 0 and flying[at - 1] > word:
            flying[at] = flying[at - 1]
            at -= 1
        flying[at] = word
        n += 1
    if not rules[DUPLICATING]:
        return n
    kept, previous = 0, -1
    for k in range(n):  # of equal messages, the youngest stays
        word = int(flying[k])
        kept += word >> bits != previous
        flying[kept - 1], previous = word, word >> bits
    return kept


@inline
def drop_dead(head, moves, flying, n, memo, questions, counts):
    """Remove the dead ones of n messages. Returns how many are left."""
    kept = 0
    for k in range(n):
        flying[kept] = flying[k]
        local = head[1 + int(moves[flying[k]]) // N_KINDS]
        kept += recall(IS_DEAD, local, flying[k], memo, questions, counts) != 1
    return kept


@inline
def set_requests_aside(flying, n, bits, moves):
    """Move the requests behind the other messages, which stay in order. Returns how many those
    are."""
    n_sent = 0
    for k in range(n):
        if moves[int(flying[k]) >> bits] % N_KINDS != REQUEST:
            flying[n_sent], flying[k] = flying[k], flying[n_sent]
            n_sent += 1
    return n_sent


@inline
def pick_next(flying, n, picks, room):
    """Advance to the next different choice of `room` among n messages. False after the last."""
    for i in range(room - 1, -1, -1):
        j = int(picks[i]) + 1
        while j < n and flying[j] == flying[picks[i]]:
            j += 1
        if j + room - i <= n:
            for k in range(i, room):
                picks[k] = j + k - i
            return True
    return False


@inline
def write_choices(flying, n, n_sent, room, picks, n_head, rows, row_starts, row):
    """Finish the row, whose head is written, and add one for each other choice of the messages
    that are kept. Returns the next row, or FULL."""
    first, size = int(row_starts[row]), n_head + room + n - n_sent
    for k in range(room):
        picks[k] = k
    while True:
        at = int(row_starts[row])
        if row + 1 >= row_starts.size or at + size > rows.size:
            return FULL
        for k in range(n_head):
            rows[at + k] = rows[first + k]
        for k in range(size - n_head):
            word, to = flying[picks[k] if k < room else n_sent + k - room], at + n_head + k
            while to > at + n_head and rows[to - 1] > word:
                rows[to] = rows[to - 1]
                to -= 1
            rows[to] = word
        row += 1
        row_starts[row] = at + size
        if not pick_next(flying, n_sent, picks, room):
            return row


@inline
def write_successors(
    state, taken, outcome, rules, moves, facts, memo, questions, counts, rows, row_starts, row,
    flying, picks,
):  # fmt: skip
    """Write the states that an outcome leads to. Returns the next row, or FULL."""
    n_nodes, at = int(rules[N_NODES]), int(row_starts[row])
    n_head, size = n_nodes + 3, state.size + int(facts[outcome + N_SENT])
    if row + 1 >= row_starts.size or at + size > rows.size or size > flying.size:
        return FULL
    move = int(moves[facts[outcome + MOVE]])
    kind, head, tail = move % N_KINDS, rows[at:], rows[at + n_head :]
    for k in range(n_head):
        head[k] = state[k]
    head[1 + move // N_KINDS] = facts[outcome + LOCAL]
    if kind >= CRASH:
        head[1 + n_nodes + kind - CRASH] -= 1
    if facts[outcome + HAS_OUTPUT]:
        head[0] = recall(REMEMBER, state[0], outcome, memo, questions, counts)
    stays = kind == MESSAGE and rules[DUPLICATING] != 0
    n = network_after(state, -1 if stays else taken, outcome, rules, facts, flying)
    if rules[DROPS]:
        n = drop_dead(head, moves, flying, n, memo, questions, counts)
    if 0 < rules[ROOM] < n:
        n_sent = set_requests_aside(flying, n, int(rules[AGE_BITS]), moves)
        room = min(int(rules[ROOM]), n_sent)
        return write_choices(flying, n, n_sent, room, picks, n_head, rows, row_starts, row)
    for k in range(n):
        tail[k] = flying[k]
    row_starts[row + 1] = at + n_head + n
    return row + 1


@kernel(
    i8(
        ro(i4), ro(i8), i8, ro(i8), ro(i4), ro(i4), ro(i4),
        out(i8), out(i8), out(i8), out(i4), out(i8), out(i4), out(i4), out(i4), out(i4),
    )
)  # fmt: skip
def expand(
    words, starts, last, rules, moves, local_at, facts,
    memo, questions, counts, rows, row_starts, source, via, flags, scratch,
):  # fmt: skip
    """Append the successors of the states from N_DONE to `last`, as far as answers and room allow.

    words, starts     int32, int64       read     the states
    rules             int64[7]           read     ROOM: for so many messages, or 0; DROPS: dead
                                                  messages; POSTPONES: all but an ample set
    moves             int32              read
    local_at, facts   int32              read     where each local state is in `facts`
    memo              int64[2^k]         both     pairs of key and answer; never full
    questions         int64              written  N_QUESTIONS places in the memo
    counts            int64[4]           both     MISSED: the first key without an answer, or 0
    rows, row_starts  int32, int64[r+1]  both     N_ROWS successors
    source, via, flags  int32[r]         both     of each: its state, its outcome, and its flags
    scratch           int32              scratch
    Returns 0, or FULL if state N_DONE needs more room. O(size of a state) a successor.
    """
    size, n_nodes = scratch.size // N_SCRATCH, int(rules[N_NODES])
    enabled, position = scratch[:size], scratch[size : 2 * size]
    outcomes, flying = scratch[2 * size : 3 * size], scratch[3 * size : 4 * size]
    picks = scratch[4 * size :]
    counts[N_QUESTIONS] = counts[MISSED] = 0
    for number in range(counts[N_DONE], last):
        state, row = words[starts[number] : starts[number + 1]], int(counts[N_ROWS])
        n = list_moves(state, rules, local_at, facts, enabled, position)
        if n == FULL or counts[N_QUESTIONS] == questions.size:
            return FULL if counts[MISSED] == 0 else 0
        is_known, asks_more, n_far = True, rules[DROPS] != 0, 0
        for k in range(n):
            local = state[1 + int(moves[enabled[k]]) // N_KINDS]
            outcomes[k] = recall(STEP, local, enabled[k], memo, questions, counts)
            is_known &= outcomes[k] != UNKNOWN
            asks_more |= outcomes[k] >= 0 and facts[outcomes[k] + HAS_OUTPUT] != 0
        if not is_known or (counts[MISSED] != 0 and not asks_more):
            continue
        for place in range(n_nodes):
            n_far += int(facts[local_at[state[1 + place]] + IS_FAR])
        ample = -1
        if rules[POSTPONES] and n_far == 0:
            ample = ample_nodes(
                state, rules, moves, local_at, facts, enabled, outcomes[:n], memo, questions, counts
            )
        for turn in range(n if ample == -1 else 2 * n):  # the ample steps, then the others
            k = turn if turn < n else turn - n
            outcome, place = int(outcomes[k]), int(moves[enabled[k]]) // N_KINDS
            if ample != -1 and (ample >> place & 1 == 1) != (turn < n):
                continue
            n_others_far = n_far - int(facts[local_at[state[1 + place]] + IS_FAR])
            while outcome >= 0:
                end = write_successors(
                    state, int(position[k]), outcome, rules, moves, facts, memo, questions, counts,
                    rows, row_starts, row, flying, picks,
                )  # fmt: skip
                if end == FULL:
                    return FULL if counts[MISSED] == 0 else 0
                is_far = n_others_far > 0 or facts[local_at[facts[outcome + LOCAL]] + IS_FAR] != 0
                flag = KNOWN_ONLY if is_far else 0 if turn < n else POSTPONED
                for j in range(row, end):
                    source[j], via[j], flags[j] = number, outcome, flag
                row, outcome = end, int(facts[outcome + NEXT])
        if counts[MISSED] == 0:
            counts[N_DONE], counts[N_ROWS] = number + 1, row
    return 0


@kernel(
    i8(
        ro(i4), ro(i8), i8, ro(i8), ro(i4),
        out(i8), out(i8), out(i8), out(i4), out(i8), out(i4), out(i4), out(i4),
    )
)  # fmt: skip
def tick(
    words, starts, last, rules, moves, memo, questions, counts, rows, row_starts, source, via, flags
):
    """Append the states from N_DONE to `last` as they are a tick later, unless a timer is due.

    A message that has no tick left is lost. A request waits. The arrays are those of `expand`:
    words, moves              int32  read
    starts, rules             int64  read
    memo, questions, counts   int64  both
    rows, source, via, flags  int32  both  the via of a tick is NOTHING
    row_starts                int64  both
    Returns 0, or FULL if state N_DONE needs more room. O(size of a state) a state.
    """
    n_nodes, bits = int(rules[N_NODES]), int(rules[AGE_BITS])
    counts[N_QUESTIONS] = counts[MISSED] = 0
    for number in range(counts[N_DONE], last):
        state, row = words[starts[number] : starts[number + 1]], int(counts[N_ROWS])
        at, is_due = int(row_starts[row]), False
        if row + 1 >= row_starts.size or at + state.size > rows.size:
            return FULL if counts[MISSED] == 0 else 0
        for k in range(n_nodes + 3):
            rows[at + k] = state[k]
        for place in range(n_nodes):
            rows[at + 1 + place] = recall(AGE, state[1 + place], 0, memo, questions, counts)
            is_due |= rows[at + 1 + place] == NOTHING
        if counts[MISSED] != 0:
            continue
        counts[N_DONE] = number + 1
        if is_due:
            continue
        at += n_nodes + 3
        for k in range(n_nodes + 3, state.size):
            word = int(state[k])
            is_request = moves[word >> bits] % N_KINDS == REQUEST
            if is_request or word & (1 << bits) - 1 > 0:
                rows[at] = word if is_request else word - 1
                at += 1
        row_starts[row + 1], source[row], via[row], flags[row] = at, number, NOTHING, 0
        counts[N_ROWS] = row + 1
    return 0


@kernel(i8(ro(i8), out(i8)))
def move_memo(old, memo):
    """Fill a larger memo from the old one.

    old   int64       read
    memo  int64[2^k]  both  zeros at first
    Returns 0, or −1 if it is not larger. O(size of old), expected.
    """
    if memo.size <= old.size:
        return -1
    for k in range(0, old.size, 2):
        if old[k] != 0:
            slot = slot_of(int(old[k]), memo)
            memo[slot], memo[slot + 1] = old[k], old[k + 1]
    return 0
