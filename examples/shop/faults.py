"""The faults, and how a process notes that one struck. Search a fault's name to find its code."""

import json
import os
import threading
import time
from pathlib import Path
from typing import NamedTuple

true_time_ns = time.time_ns  # bound before a fault moves the clock
noting = threading.Lock()  # on Windows, threads that append at once overwrite each other


class Fault(NamedTuple):
    where: str
    what: str
    seconds: float | None = None  # its usual size, if it has one


FAULTS = {
    "n-plus-one": Fault("catalogue", "each review is read by a query of its own"),
    "lost-context": Fault("web", "a thread pool runs calls without the request's context"),
    "retry-storm": Fault("cart", "one cart is unavailable, and both web and checkout retry"),
    "abandoned": Fault("checkout", "web times out and retries, and the order is placed twice"),
    "small-pool": Fault("catalogue", "all requests share two connections to the supplier"),
    "clock": Fault("cart", "the host's clock is {} s behind", 2),
    "time-zone": Fault("checkout", "the host's clock shows local time, an hour ahead"),
    "clock-set": Fault("web", "the clock is set back by {} s during a request", 2),
    "crash": Fault("cart", "the process is killed during a request, and later calls fail"),
    "slow": Fault("catalogue", "the price service takes {} s to answer", 0.2),
    "lost": Fault("queue", "a message is accepted and never delivered"),
    "doubled": Fault("queue", "a message is delivered twice"),
    "reordered": Fault("queue", "a message is delivered after a later one"),
    "overflow": Fault("queue", "the mail worker stalls, and the full queue refuses messages"),
    "deadlock": Fault("checkout", "two orders lock their products in opposite order"),
    "race": Fault("checkout", "the revenue is updated without its lock"),
    "stale": Fault("catalogue", "stock is read from a replica that is up to {} s late", 1),
    "replicas": Fault("catalogue", "two unnamed replicas have clocks {} s apart", 0.25),
    "page-load": Fault("customers", "a page load starts before its parent, the server's span"),
    "sampling": Fault("checkout", "this service keeps half of the traces, the others keep all"),
    "twice": Fault("cart", "every span is exported twice"),
}

ON: dict[str, float] = json.loads(os.environ.get("SHOP_FAULTS", "{}"))
"""In a process of the shop: the faults that are switched on, with their sizes."""


def struck(fault: str, detail: str) -> None:
    """Note the truth. It goes beside the recording, never into it."""
    from opentelemetry import trace

    note = {"time_unix_nano": true_time_ns(), "host": os.environ["SHOP_HOST"], "detail": detail}
    context = trace.get_current_span().get_span_context()
    if context.is_valid:
        note |= {"trace_id": f"{context.trace_id:032x}", "span_id": f"{context.span_id:016x}"}
    with noting, Path(os.environ["SHOP_FOLDER"], f"{fault}.struck").open("a") as file:
        file.write(json.dumps(note) + "\n")
