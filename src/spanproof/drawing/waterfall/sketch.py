"""How many spans of a finding's example a drawing must keep."""

from typing import Final

LINES_MAX: Final = 5
