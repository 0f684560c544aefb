"""How STD text spells an event: RAPID's r, w, acq, rel, fork, join, and our extensions of them.

    T1|acq(l)|Main.java:7      thread | operation(operands) | place; the place may be missing

One table for the reader and the writer.
"""

from __future__ import annotations

from typing import Final

from spanproof.execution.events import Op, Operand

SPELLED: Final = {
    Op.READ: "r",
    Op.WRITE: "w",
    Op.ACQUIRE: "acq",
    Op.RELEASE: "rel",
    Op.FORK: "fork",
    Op.JOIN: "join",
    Op.ACQUIRE_SHARED: "racq",
    Op.RELEASE_SHARED: "rrel",
    Op.POST: "post",
    Op.TAKE: "take",
    Op.REQUEST: "req",
    Op.REQUEST_SHARED: "rreq",
    Op.REQUEST_JOIN: "jreq",
    Op.AWAIT: "await",
    Op.WAIT: "wait",
    Op.WAKE: "wake",
    Op.NOTIFY: "notify",
    Op.NOTIFY_ALL: "notifyall",
    Op.END: "end",
    Op.GIVE_UP: "giveup",
}
PLACE: Final = 5
TOKEN: Final = 6  # of post and take: what tells one signal from the next on the same object
SECOND: Final = {
    Op.WAIT: int(Operand.LOCK),
    Op.WAKE: int(Operand.LOCK),
    Op.POST: TOKEN,
    Op.TAKE: TOKEN,
}
