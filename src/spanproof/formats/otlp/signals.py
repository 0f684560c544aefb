"""Which signal each protobuf request carries: the three kinds share their outer messages.

A request is one of metrics or logs only where its first records can be nothing else: by a field
whose wire type no other record has there, or by data points, which have a time of their own, in one
of a Metric's fields 5, 7, 9, 10, 11; or by a body of text and no ids. Everything else is read as
traces; so is a span with a field of the wrong wire type, whose other fields show what it is.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.formats.otlp.wire import Wire

SIGNALS: Final = ("traces", "metrics", "logs")  # as the kernel numbers them


def apart(wire: Wire) -> dict[str, Wire]:
    """The messages of each signal, traces first and always; `numbers` says which they were."""
    from spanproof.kernels.otlp_frames import find_signals

    signals = np.zeros(wire.starts.size, np.uint8)
    find_signals(wire.data, wire.starts, wire.ends, signals)
    found = {}
    for number, signal in enumerate(SIGNALS):
        mine = np.flatnonzero(signals == number)
        if mine.size or signal == "traces":
            found[signal] = replace(
                wire,
                starts=wire.starts[mine],
                ends=wire.ends[mine],
                numbers=mine if mine.size < signals.size else None,
                notes=wire.notes if signal == "traces" else Counter(),
                left_out=wire.left_out if signal == "traces" else [],
            )
    return found
