"""A protocol's states by plain breadth-first search, for nodes whose attributes are hashable.

With a `tick_ns`, time passes in ticks of that length, and a random delay takes each whole tick.
"""

from collections import Counter
from functools import cache
from itertools import combinations, product
from typing import NamedTuple

import networkx as nx


class Local(NamedTuple):
    attributes: tuple
    timers: frozenset  # (name, ticks left)
    disk: tuple


class State(NamedTuple):
    locals: tuple  # None for a node that has stopped
    flying: frozenset  # ((to, source, message, ticks left), copies); a request has no source
    crashes: int
    stops: int
    memory: object


class Effects:
    now = 0

    def __init__(self, local, tick_ns):
        self.timers, self.disk = {name: [left] for name, left in local.timers}, local.disk
        self.sent, self.outputs, self.tick_ns, self.spread_ns = [], [], tick_ns, 0

    def random(self, n):
        self.spread_ns = n - 1  # of the timer that is set next
        return 0

    def send(self, to, message):
        self.sent.append((to, message))

    def set_timer(self, name, delay_ns):
        self.timers[name] = [0]
        if tick_ns := self.tick_ns:
            self.timers[name] = range(
                delay_ns // tick_ns, (delay_ns + self.spread_ns) // tick_ns + 1
            )

    def cancel_timer(self, name):
        self.timers.pop(name, None)

    def rewrite(self, records):
        self.disk = tuple(records)

    def output(self, request, result):
        self.outputs.append((request, result))


class Search:
    """`depths`: state → its distance. `edges`: state → (move, next state, or None if it is cut)."""

    def __init__(self, setup, bounds, tick_ns=0):
        self.setup, self.space, self.bounds = setup, setup.protocol.space, bounds
        self.tick_ns, self.lifetime = tick_ns, tick_ns and bounds.timing.delay_ns // tick_ns
        self.run = cache(self.run)
        self.depths, self.edges = dict.fromkeys(self.first_states(), 0), {}
        queue = list(self.depths)
        for state in queue:
            self.edges[state] = []
            for move, after in self.successors(state):
                if after not in self.depths and not self.is_cut(after, self.depths[state] + 1):
                    self.depths[after] = self.depths[state] + 1
                    queue.append(after)
                self.edges[state].append((move, after if after in self.depths else None))

    def node(self, number, local):
        node = self.setup.maker(number, self.setup.ids, self.setup.settings)
        vars(node).update(local.attributes)
        return node

    def nodes(self, state):
        return [
            self.node(*each) for each in zip(self.setup.ids, state.locals, strict=True) if each[1]
        ]

    def run(self, number, local, handler, *arguments):
        """The local states that may follow, the messages and the outputs."""
        node, io = self.node(number, local), Effects(local, self.tick_ns)
        getattr(node, handler)(io, *arguments)
        held = tuple(item for item in vars(node).items() if item[0] not in ("cluster", "settings"))
        disk = io.disk if self.bounds.crashes and io.disk != (0,) else ()  # as a restart sees it
        afters = [
            Local(held, frozenset(zip(io.timers, left, strict=True)), disk)
            for left in product(*io.timers.values())
        ]
        return afters, [(to, number, message, self.lifetime) for to, message in io.sent], io.outputs

    def remembered(self, memory, number, outputs):
        for output in outputs if self.space.remember else ():
            memory = self.space.remember(memory, number, *output)
        return memory

    def first_states(self):
        ids, bounds, memory = self.setup.ids, self.bounds, None
        flying = [(to, None, request, 0) for to, request in self.space.requests(ids)]
        starts = [self.run(number, Local((), frozenset(), ()), "on_start") for number in ids]
        for number, (_afters, sent, outputs) in zip(ids, starts, strict=True):
            flying, memory = flying + sent, self.remembered(memory, number, outputs)
        for locals_ in product(*(start[0] for start in starts)):
            yield State(locals_, bag(flying), bounds.crashes, bounds.stops, memory)

    def successors(self, state):
        flying = list(Counter(dict(state.flying)).elements())
        for place, (number, local) in enumerate(zip(self.setup.ids, state.locals, strict=True)):
            if local is None:
                continue
            for move, before, rest, call in self.events(number, local, flying, state):
                afters, sent, outputs = (
                    self.run(number, before, *call) if call else ([None], [], [])
                )
                for after in afters:
                    if (after, sent, outputs) == (local, [], []) and move[1] != "crash":
                        continue
                    locals_ = (*state.locals[:place], after, *state.locals[place + 1 :])
                    left = (state.crashes - (move[1] == "crash"), state.stops - (move[1] == "stop"))
                    memory = self.remembered(state.memory, number, outputs)
                    for network in self.networks(rest + sent):
                        yield move, State(locals_, network, *left, memory)
        if self.tick_ns and all(left for each in state.locals if each for _, left in each.timers):
            locals_ = tuple(
                each and each._replace(timers=frozenset((k, left - 1) for k, left in each.timers))
                for each in state.locals
            )
            aged = [(*m[:3], max(m[3] - 1, 0)) for m in flying if m[3] or m[1] is None]
            yield (None, "tick"), state._replace(locals=locals_, flying=bag(aged))

    def events(self, number, local, flying, state):
        """The move, the local state that it starts from, the messages that stay, and the call."""
        for message in dict.fromkeys(each for each in flying if each[0] == number):
            _to, source, what, _left = message
            rest = list(flying)
            if source is None or self.bounds.network != "duplicating":
                rest.remove(message)
            call = ("on_request", what) if source is None else ("on_message", source, what)
            yield message, local, rest, call
        for name in [name for name, left in local.timers if not left]:
            before = local._replace(timers=local.timers - {(name, 0)})
            yield (number, name), before, flying, ("on_timer", name)
        if state.crashes:
            fresh = Local((), frozenset(), local.disk)
            yield (number, "crash"), fresh, flying, ("on_recover", local.disk)
        if state.stops:
            yield (number, "stop"), local, flying, None

    def networks(self, flying):
        if self.bounds.network == "duplicating":
            flying = list(set(flying))
        asked = [message for message in flying if message[1] is None]
        sent = [message for message in flying if message[1] is not None]
        room = min(self.bounds.messages or len(sent), len(sent))
        return {bag([*asked, *kept]) for kept in combinations(sent, room)}

    def is_cut(self, state, depth):
        if 0 < self.bounds.depth < depth:
            return True
        epochs = self.bounds.epochs
        return bool(epochs) and any(self.space.epoch(node) > epochs for node in self.nodes(state))

    def value(self, test, state):
        return test(self.nodes(state), *[state.memory] * bool(self.space.remember))

    def distance(self, test, sought):
        """To the nearest state in which the test gives this, or None."""
        return next((d for s, d in self.depths.items() if self.value(test, s) == sought), None)

    def can_avoid(self, goal):
        """Whether a fair run never reaches the goal."""
        graph, first = nx.DiGraph(), next(iter(self.depths))
        graph.add_nodes_from(state for state in self.depths if not self.value(goal, state))
        if first not in graph:
            return False
        graph.add_edges_from([(s, to) for s in graph for _, to in self.edges[s] if to in graph])
        own = {
            state: [
                (move, to) for move, to in self.edges[state] if move[1] not in ("crash", "stop")
            ]
            for state in {first, *nx.descendants(graph, first)}
        }
        for states in nx.strongly_connected_components(graph.subgraph(own)):
            owed = set.intersection(*({move for move, _ in own[state]} for state in states))
            if owed <= {move for state in states for move, to in own[state] if to in states}:
                return True
        return False


def bag(messages):
    return frozenset(Counter(messages).items())
