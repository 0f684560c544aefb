"""What the attributes of spans say of generative AI, as columns: model, tool, tokens."""

from __future__ import annotations

from functools import cached_property

from spanproof.arrays import Int64, Mask
from spanproof.calls.attributes import CallAttributes
from spanproof.vocabulary import calls as names


class GenAi:
    """Columns by row of the spans; a count of tokens is −1 where a span has none."""

    def __init__(self, attributes: CallAttributes) -> None:
        self._attributes = attributes
        self.model, self.tool = attributes.texts(names.MODEL), attributes.texts(names.TOOL)

    @cached_property
    def input_tokens(self) -> Int64:
        return self._attributes.counts(names.INPUT_TOKENS)

    @cached_property
    def output_tokens(self) -> Int64:
        return self._attributes.counts(names.OUTPUT_TOKENS)

    @property
    def present(self) -> Mask:
        """bool[n]: spans with any of these attributes, or with the name of an operation."""
        keys = (*names.AI_OPERATION, *names.INPUT_TOKENS, *names.OUTPUT_TOKENS)
        return self.model.present | self.tool.present | self._attributes.has(keys)
