"""Fair cycles among a protocol's states.

The transitions of state s are move[k] and target[k] for k from offsets[s] to offsets[s + 1]. A move
occurs once among them. A negative target is a state that a bound excluded.
Oracle: tests/oracles/exploration.py.
"""

from spanproof.kernels._jit import b1, i4, i8, kernel, out, ro


@kernel(i8(ro(i4), ro(i4), ro(b1), out(i4), out(i4)))
def reach(offsets, target, is_allowed, order, entry):
    """Search breadth first from state 0, through allowed states.

    offsets, target  int32     read
    is_allowed       bool[n]   read
    order            int32[n]  written  the states that are reached
    entry            int32[n]  both     −1 at first; the transition that reaches each but state 0
    Returns how many are reached. O(n + m).
    """
    if not is_allowed[0]:
        return 0
    order[0], at, n = 0, 0, 1
    while at < n:
        for k in range(offsets[order[at]], offsets[order[at] + 1]):
            to = target[k]
            if to > 0 and entry[to] < 0 and is_allowed[to]:
                order[n], entry[to] = to, k
                n += 1
        at += 1
    return n


@kernel(i8(ro(i4), ro(i4), ro(i4), i8, ro(i4), ro(i4), out(i4), out(i4)))
def first_fair(offsets, move, target, n_faults, states, component, n_possible, taken_in):
    """The first strongly connected component in which a fair run can stay, or end.

    offsets, move, target  int32  read
    n_faults    moves below this number are crashes, which a run need not take
    states      int32         read     grouped by component
    component   int32[n]      read     of each state
    n_possible  int32[moves]  scratch  zeros
    taken_in    int32[moves]  scratch  −1 at first
    Returns the component, or −1. O(n + m).
    """
    low = 0
    while low < states.size:
        label, high = component[states[low]], low
        while high < states.size and component[states[high]] == label:
            high += 1
        has_cycle = has_move = False
        for at in range(low, high):
            for k in range(offsets[states[at]], offsets[states[at] + 1]):
                if move[k] >= n_faults:
                    has_move = True
                    n_possible[move[k]] += 1
                    if target[k] >= 0 and component[target[k]] == label:
                        has_cycle, taken_in[move[k]] = True, label
        is_fair = has_cycle or not has_move
        for at in range(low, high):
            for k in range(offsets[states[at]], offsets[states[at] + 1]):
                if n_possible[move[k]] == high - low and taken_in[move[k]] != label:
                    is_fair = False
                n_possible[move[k]] = 0
        if is_fair:
            return int(label)
        low = high
    return -1
