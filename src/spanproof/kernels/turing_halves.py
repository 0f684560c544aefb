"""Halves of the tape sorted into classes by an automaton, so that no halt can be reached.

With its left half known by class only, a Turing machine is a pushdown automaton whose stack is
the right half; which stacks lead to a halt is decided by saturation (Bouajjani, Esparza and
Maler 1997, Reachability analysis of pushdown automata). The automaton is searched, smaller ones
first, class by class. Source: bbchallenge, Correctness of bbchallenge's deciders, §6 (finite
automata reduction). Oracle: topics/machines/deciders/proofs.py, on every small automaton.
"""

from spanproof.kernels._jit import i1, i4, i8, inline, kernel, out, ro, u1


@inline
def _saturate(follows, writes, moves, side, n_symbols, n_classes, n_known, classes, ways, base):
    """Let `ways` grow until no step adds to it: the places that may halt on blanks, and the effort.

    A place is class · states + state, the last one is the halt; ways[base + place · symbols +
    symbol] holds a bit for each place where the head may stand once that symbol is consumed.
    """
    n_states = follows.size // n_symbols
    n_places = n_classes * n_states
    halt = 1 << n_places
    n_looks = 0
    again = True
    while again:
        again = False
        n_looks += n_known * follows.size
        for known in range(n_known):
            from_class = known // n_symbols
            symbol = known % n_symbols
            to_class = int(classes[known])
            for entry in range(follows.size):
                state = int(follows[entry])
                if state < 0:
                    continue
                if moves[entry] == side:
                    # Class i writes the symbol behind itself and is the class to_class.
                    if writes[entry] != symbol:
                        continue
                    place = from_class * n_states + entry // n_symbols
                    more = 1 << (to_class * n_states + state)
                else:
                    # The head goes back onto `symbol`, the last one of a tape of to_class.
                    place = to_class * n_states + entry // n_symbols
                    between = ways[base + (from_class * n_states + state) * n_symbols + symbol]
                    more = between & halt
                    for middle in range(n_places):
                        if (between >> middle) & 1 == 1:
                            more |= ways[base + middle * n_symbols + int(writes[entry])]
                at = base + place * n_symbols + entry % n_symbols
                if ways[at] | more != ways[at]:
                    ways[at] |= more
                    again = True
    halting = halt
    again = True
    while again:
        again = False
        for place in range(n_places):
            if (halting >> place) & 1 == 0 and ways[base + place * n_symbols] & halting != 0:
                halting |= 1 << place
                again = True
    return halting, n_looks


@inline
def _halts(
    state, behind, ahead, n_symbols, n_places, n_states, n_known, classes, ways, base, halting
):
    """Whether the machine may halt on its first tape, as far as the automaton is known."""
    half = 0
    for symbol in behind:
        known = half * n_symbols + int(symbol)
        if known >= n_known:
            return False
        half = int(classes[known])
    reached = 1 << (half * n_states + state)
    for symbol in ahead:
        further = reached & (1 << n_places)
        for place in range(n_places):
            if (reached >> place) & 1 == 1:
                further |= ways[base + place * n_symbols + int(symbol)]
        reached = further
    return reached & halting != 0


@kernel(i8(ro(i4), ro(u1), ro(i1), i8, i8, ro(u1), ro(u1), i8, i8, i8, out(i4), out(i8)))
def sort_halves(
    follows, writes, moves, n_symbols, state, behind, ahead, side, n_classes, budget, classes, ways
):
    """The first automaton with at most n_classes classes that keeps the machine from halting.

    follows    int32[q·s]  read     next state of state·n_symbols + symbol; below 0 it halts
    writes     uint8[q·s]  read     symbol written, below n_symbols
    moves      int8[q·s]   read     1: the head moves right, −1: left
    n_symbols  size of the tape's alphabet
    state      in which the machine begins
    behind     uint8[]     read     the half of its tape that is sorted, towards the head
    ahead      uint8[]     read     the other one, from the head on
    side       1: the left half is sorted, up to the head; −1: the right one
    n_classes  at most; n_classes · q ≤ 62
    budget     how many steps of the machine on classes are looked at, about
    classes    int32[n_classes·s]  written  class of a half with a symbol more, by class and symbol
    ways       int64[(n_classes·s+1)·n_classes·q·s]  scratch  ways of each part of the automaton
    Returns the number of classes, 0: there is no such automaton, −1: the budget is spent.
    O(budget · n_classes · q).
    """
    n_states = follows.size // n_symbols
    width = n_classes * n_states * n_symbols
    halt = 1 << (n_classes * n_states)
    for at in range(width):
        ways[at] = halt if follows[at % follows.size] < 0 else 0
    classes[0] = 0  # blanks without end are blanks without end
    depth = 0
    n_looks = 0
    while depth >= 0:
        if n_looks > budget:
            return -1
        base = (depth + 1) * width
        for at in range(width):
            ways[base + at] = ways[base - width + at]
        halting, n = _saturate(
            follows, writes, moves, side, n_symbols, n_classes, depth + 1, classes, ways, base
        )
        n_looks += n + behind.size + ahead.size
        if not _halts(
            state, behind, ahead, n_symbols, n_classes * n_states, n_states, depth + 1, classes,
            ways, base, halting,
        ):  # fmt: skip
            n_used = 1
            for known in range(depth + 1):
                n_used = max(n_used, int(classes[known]) + 1)
            if depth + 1 == n_used * n_symbols:
                return n_used
            depth += 1
            classes[depth] = 0
            continue
        while depth >= 0:  # the next automaton: its last choice raised, new classes in order
            n_used = 1
            for known in range(depth):
                n_used = max(n_used, int(classes[known]) + 1)
            if depth > 0 and classes[depth] < min(n_used, n_classes - 1):
                classes[depth] += 1
                break
            depth -= 1
    return 0
