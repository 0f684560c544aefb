"""A monitor of your own: an order is shipped after it is paid, and every paid order is."""

from spanproof import Monitor, Violation


def step(state: str, line: dict[str, str]) -> str | Violation:
    if line["what"] == "shipped" and state != "paid":
        return Violation("shipped_unpaid", f"it was {state}")
    return line["what"]


ORDERS = Monitor(
    name="orders",
    pattern=r"(?P<time>\S+) order (?P<key>\d+) (?P<what>paid|shipped)",
    init=lambda _key: "new",
    step=step,
    finish=lambda state: Violation("never_shipped") if state == "paid" else None,
)
