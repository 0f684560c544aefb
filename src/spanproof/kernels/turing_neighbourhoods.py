"""What a head can ever see around it, if the tape is known by its pieces of n cells only.

Source: The bbchallenge Collaboration 2025, Determination of the fifth Busy Beaver value (n-gram
closed position set).
Oracle: topics/machines/deciders/proofs.py, on sets of tuples.
"""

from spanproof.kernels._jit import i1, i4, i8, kernel, out, ro, u1


@kernel(i8(ro(i4), ro(u1), ro(i1), i8, i8, out(u1), out(u1), out(u1), out(i4)))
def close(follows, writes, moves, n_symbols, budget, left, right, seen, contexts):
    """How many contexts (state, symbol under the head, n cells on each side) may occur.

    A piece that the head leaves behind is remembered; a cell that comes into view may hold
    whatever makes a remembered piece. So more may occur than does, and never less.

    follows     int32[q·s]    read     next state of state·n_symbols + symbol; below 0 it halts
    writes      uint8[q·s]    read     symbol written, below n_symbols
    moves       int8[q·s]     read     1: the head moves right, −1: left
    n_symbols   size of the tape's alphabet
    budget      how many contexts are looked at, again or for the first time, at most
    left        uint8[sⁿ]     both     1: a piece that may stand left of view; on entry, at first
    right       uint8[sⁿ]     both     the same at the right
    seen        uint8[q·s²ⁿ⁺¹]  both   zeros on entry; 1: a context that may occur
    contexts    int32[k]      both     those contexts, in order of discovery; the first is given:
                                       ((state · sⁿ + left) · s + symbol) · sⁿ + right
    Returns their number; 0: one halts; −1: there are more than k, or the budget is spent.
    O(budget · n_symbols); mostly a few rounds over the contexts are enough.
    """
    n_pieces = left.size
    top = n_pieces // n_symbols  # what a piece's first cell counts; both read from left to right
    seen[contexts[0]] = 1
    n_contexts = 1
    n_looks = 0
    again = True
    while again:
        again = False
        i = 0
        while i < n_contexts:
            rest, after = divmod(int(contexts[i]), n_pieces)
            rest, symbol = divmod(rest, n_symbols)
            state, before = divmod(rest, n_pieces)
            i += 1
            n_looks += 1
            if n_looks > budget:
                return -1
            entry = state * n_symbols + symbol
            state = int(follows[entry])
            if state < 0:
                return 0
            if moves[entry] == 1:
                if left[before] == 0:
                    left[before] = 1
                    again = True
                symbol, after = divmod(after, top)
                before = before % top * n_symbols + int(writes[entry])
                after *= n_symbols
            else:
                if right[after] == 0:
                    right[after] = 1
                    again = True
                after = int(writes[entry]) * top + after // n_symbols
                before, symbol = divmod(before, n_symbols)
            for cell in range(n_symbols):  # what may come into view
                if moves[entry] == 1:
                    if right[after + cell] == 0:
                        continue
                    context = (
                        ((state * n_pieces + before) * n_symbols + symbol) * n_pieces + after + cell
                    )
                else:
                    if left[cell * top + before] == 0:
                        continue
                    seen_before = cell * top + before
                    context = (
                        (state * n_pieces + seen_before) * n_symbols + symbol
                    ) * n_pieces + after
                if seen[context] == 0:
                    if n_contexts == contexts.size:
                        return -1
                    seen[context] = 1
                    contexts[n_contexts] = context
                    n_contexts += 1
    return n_contexts
