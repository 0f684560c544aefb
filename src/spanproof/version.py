"""The version of spanproof."""

from typing import Final

VERSION: Final = "0.3.0"
