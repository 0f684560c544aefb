"""FLP's configuration graph by the definition: copy the nodes, take a step, compare everything."""

from collections import Counter
from copy import deepcopy
from itertools import product

from spanproof.protocols import Settings, Use


class Machine:
    """A configuration, and the effects of its nodes. An event is (node, source, what)."""

    now = 0

    def __init__(self, protocol, n, inputs):
        binary, ids = protocol.binary, protocol.ids(n)
        defaults = {name: values[0] for name, values in protocol.settings.items()}
        settings = Settings(**{**defaults, **binary.settings})
        self.nodes = {i: (binary.node or protocol.node)(i, ids, settings) for i in ids}
        given = zip(binary.proposers(ids), inputs, strict=True)
        self.events = [(i, "input", ("propose", value)) for i, value in given]

    def take(self, event, coin):
        self.events.remove(next(e for e in self.events if repr(e) == repr(event)))
        (self.at, source, what), self.coin, self.own = event, coin, []
        node = self.nodes[self.at]
        if source in ("input", "timer"):
            (node.on_request if source == "input" else node.on_timer)(self, what)
        else:
            node.on_message(self, source, what)
        while self.own:
            node.on_message(self, self.at, self.own.pop(0))

    def random(self, n):
        return self.coin if n == 2 else 0

    def send(self, to, message):
        if to == self.at:
            self.own.append(message)
        else:
            self.events.append((to, self.at, message))

    def set_timer(self, name, _delay):
        self.cancel_timer(name)
        self.events.append((self.at, "timer", name))

    def cancel_timer(self, name):
        self.events = [e for e in self.events if e != (self.at, "timer", name)]

    def note(self, *_columns, **_named):
        pass

    attest = persist = note


def use(binary, machine, event):
    node, source, what = event
    return Use.NOW if isinstance(source, str) else binary.use(machine.nodes[node], what)


def snapshot(value, fields, number, name=""):
    if name in fields and value:
        return number(value)
    if hasattr(value, "_fields") or hasattr(value, "__dict__"):
        items = value._asdict() if hasattr(value, "_fields") else vars(value)
        kept = ((k, v) for k, v in items.items() if k not in ("settings", "cluster"))
        return (type(value).__name__, *(snapshot(v, fields, number, k) for k, v in kept))
    if isinstance(value, dict):
        return frozenset(snapshot(pair, fields, number) for pair in value.items())
    if isinstance(value, list | tuple):
        return tuple(snapshot(each, fields, number) for each in value)
    return frozenset(value) if isinstance(value, set) else value


def key(binary, machine, window):
    """None outside the window."""
    rounds = [binary.round(node) for node in machine.nodes.values()]
    low, numbers = min(rounds), set()
    if max(rounds) > max(low, 1) + window:
        return None
    snapshot([machine.nodes, machine.events], binary.fields, numbers.add)

    def number(n):
        base = low * binary.stride
        return ("current", n - base) if n >= base else ("past", sorted(numbers).index(n))

    nodes, events = snapshot([machine.nodes, machine.events], binary.fields, number)
    return low > 0, low % binary.period(len(rounds)), nodes, frozenset(Counter(events).items())


def valences(protocol, n, window):
    """How many configurations have each set of reachable decisions."""
    binary = protocol.binary
    all_inputs = product((0, 1), repeat=len(binary.proposers(protocol.ids(n))))
    todo = [(key(binary, m := Machine(protocol, n, inputs), window), m) for inputs in all_inputs]
    before, reached = {here: set() for here, _ in todo}, {0: set(), 1: set()}
    while todo:
        here, machine = todo.pop()
        for node in machine.nodes.values():
            reached.get(binary.decision(node), set()).add(here)
        coins = (0, 1) if protocol.name == "ben-or" else (0,)
        for event, coin in product(machine.events, coins):
            if use(binary, machine, event) is not Use.NOW:
                continue
            after = deepcopy(machine)
            after.take(event, coin)
            after.events = [e for e in after.events if use(binary, after, e) is not Use.NEVER]
            if (there := key(binary, after, window)) is not None:
                if there not in before:
                    todo.append((there, after))
                before.setdefault(there, set()).add(here)
    for found in reached.values():
        todo = list(found)
        while todo:
            new = before[todo.pop()] - found
            found.update(new)
            todo += new
    return Counter(frozenset(v for v in reached if here in reached[v]) for here in before)
