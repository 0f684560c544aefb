"""Programs for a PRAM, one for each thing that the models differ in."""

from __future__ import annotations

from typing import Final

from spanproof.topics.machines.pram.program import Program
from spanproof.topics.machines.pram.programs.lists import LIST_RANKING
from spanproof.topics.machines.pram.programs.matrices import MATRIX_PRODUCT
from spanproof.topics.machines.pram.programs.prefixes import PREFIX_SUM, PREFIX_SUM_TREE
from spanproof.topics.machines.pram.programs.sorting import ODD_EVEN_MERGE_SORT
from spanproof.topics.machines.pram.programs.together import FIRST, MAXIMUM, OR

PROGRAMS: Final[dict[str, Program]] = {
    program.name: program
    for program in (
        PREFIX_SUM, PREFIX_SUM_TREE, LIST_RANKING, MATRIX_PRODUCT, ODD_EVEN_MERGE_SORT, OR,
        MAXIMUM, FIRST,
    )
}  # fmt: skip
"""The built-in PRAM programs, by name."""
