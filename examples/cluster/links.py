"""The proxies of torture.sh, one from each node to each other.

It prints the nodes' addresses and each node's --peers, and then obeys "cut A B" and "heal".
"""

import asyncio
import os
import socket
import sys
from contextlib import suppress
from itertools import count, islice, permutations

from spanproof.runtime.nodes.addresses import LOOPBACK, Address
from spanproof.runtime.nodes.proxy import Proxy


def free_addresses():
    """Below the ports that the system hands out, so that a killed node finds its own again."""
    for port in count(20_000 + os.getpid() % 3000 * 3):
        with socket.socket() as probe, suppress(OSError):
            probe.bind((LOOPBACK, port))
            yield Address(LOOPBACK, port)


async def main():
    nodes = dict(enumerate(islice(free_addresses(), 3), 1))
    links = {(a, b): Proxy(nodes[b]) for a, b in permutations(nodes, 2)}
    ways = {pair: await link.listen() for pair, link in links.items()}
    peers = [",".join(str(ways.get((a, b), nodes[a])) for b in nodes) for a in nodes]
    print(",".join(map(str, nodes.values())), *peers, flush=True)
    while words := (await asyncio.to_thread(sys.stdin.readline)).split():
        for pair, link in links.items():
            if words[0] == "heal":
                link.set("open")
            elif set(pair) == set(map(int, words[1:])):
                link.set("cut")


asyncio.run(main())
