"""The universal machine: an ordinary transition table, written down state by state.

Its tape holds, from left to right, what the simulated machine M has on the left of its head, M's
table, and what M has on the right:

    … 0 1 1 0 | # 0 1 : 1 1 : 1 0  # …  | 0 1 0 …

Both sides are stacks of symbols in binary whose tops are at the outer ends, so they grow into the
blank and nothing is ever moved. M's head stands on the top of the side that M moved to last. Each
rule is `#`, its state and symbol, `:`, the direction (1: right) and what is written, `:`, and what
follows: 1 and a state, or 0 and how M ends. The rule that was applied last has `*` for its first
colon. `x` is the `#` of a rule that does not apply; `o` and `i` are bits 0 and 1 that were used.

A step of M: every bit of the next state, then every bit of the symbol under M's head, goes once
along the table and strikes out the rules that begin with another bit. The one that is left writes
and moves. Source of the idea: Turing 1936, §7; the layout and this table are our own.
"""

from __future__ import annotations

from typing import Final

from spanproof.topics.machines.turing.machine import Machine
from spanproof.topics.machines.universal.assembler import assemble

SYMBOLS: Final = "_01oi#x*:|"
FETCH: Final = "fetch"
"""M's configuration stands on the tape, with no marks, whenever the machine enters this state."""

_NEXT_STATE: Final = """
begin          -  | R fetch
fetch          -  # R applied
applied        R  * R follows
follows        R  : R goes_on
goes_on        -  1/i R state_bit;  0 R ends
ends           -  1 R accept;  0 R reject;  #| R halt
state_bit      -  m R;  b/m L carry{b};  #x| L symbol
"""
_STRIKING_OUT: Final = """
carry{b}       L  | R strike{b}
strike{b}      R  # R key{b};  | L again
key{b}         -  m R;  {b}/{m} R strike{b};  {c} L out{b};  :* L out{b}
out{b}         L  #/x R strike{b}
again          L  * R more
more           R  : R state_bit
"""
_SYMBOL: Final = """
symbol         L  | R left
left           R  # R whole;  | !
whole          -  m R;  b L pop;  :* L found
pop            L  | R pop_at
pop_at         R  * R pop_from
pop_from       -  0 L left_end;  1 R right_end
left_end       L  _ R left_top
left_top       -  m R;  b/m R from_left{b};  | R strike0
from_left{b}   R  | R strike{b}
right_end      R  _ L right_top
right_top      -  m L;  b/m L from_right{b};  | L carry0
from_right{b}  L  | L carry{b}
"""
_APPLYING: Final = """
found          L  | R wipe
wipe           R  * R wipe_from
wipe_from      -  0 L wipe_left;  1 R wipe_right
wipe_left      L  _ R wiped_left
wiped_left     R  m/_ R;  | R restore
wipe_right     R  _ L wiped_right
wiped_right    L  m/_ L;  | L inside
inside         L  | R restore
restore        R  m/b R;  # R chosen;  x/# R passed;  | L write
chosen         R  m/b R;  :*/* R restore
passed         R  m/b R;  :*/: R restore
"""
_WRITING: Final = """
write          L  * R side
side           -  0 R to_right;  1 R to_left
to_right       -  m R;  b/m R push_right{b};  : L unmark
push_right{b}  R  _/{b} L back_left
back_left      L  | L write
to_left        -  m R;  b/m L push_left{b};  : L unmark
push_left{b}   L  _/{b} R back_right
back_right     R  | R seek
seek           R  * R side
unmark         L  m/b L;  * L home
home           L  | R fetch
"""

UNIVERSAL: Final[Machine] = assemble(
    _NEXT_STATE + _STRIKING_OUT + _SYMBOL + _APPLYING + _WRITING, SYMBOLS, "begin", "01#*:|"
)
"""The universal Turing machine. It is an ordinary `Machine`."""
