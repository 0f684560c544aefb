"""Each process plays a host of its own. This is that host's clock."""

import os
import time

from examples.shop.faults import ON, struck, true_time_ns

offset_ns = 0


def move(fault: str, seconds: float) -> None:
    global offset_ns
    offset_ns += round(seconds * 1e9)
    struck(fault, f"clock moved by {seconds:+g} s")


def install() -> None:
    time.time_ns = lambda: true_time_ns() + offset_ns
    time.time = lambda: time.time_ns() / 1e9
    match os.environ["SHOP_HOST"]:
        case "cart-1" if "clock" in ON:
            move("clock", -ON["clock"])
        case "checkout-1" if "time-zone" in ON:
            move("time-zone", 3600)
        case "catalogue-2":
            move("replicas", -ON["replicas"])
