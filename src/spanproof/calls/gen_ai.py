"""What the attributes of spans say of generative AI, as columns: model, tool, tokens."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.query_attributes import HIDDEN_VALUE
from spanproof.calls.requests import Requests
from spanproof.guards.repeats import repeat_possessively
from spanproof.table.grouping import number_keys, rows_where
from spanproof.table.texts import Texts, combine_texts
from spanproof.vocabulary import calls as names

# OpenAI's and Anthropic's ids are long and have a digit or a capital, unlike call_center or call_1.
_CALL_ID: Final = (
    r"\b(?:call|toolu)_(?=[a-z_]*+[\dA-Z])\w{6,}+|(?i:tool_?(?:call|use)_?id)\W{1,8}[\w-]++"
    r"|\bid\W{1,8}call_\w++"
)
_MODEL_OPERATIONS: Final = ("chat", "text_completion", "generate_content", "embeddings")
_UUID: Final = r"[\da-f]{8}-[\da-f-]{27}"
# Traceloop adds the step's number.
_LANGCHAIN_INPUT: Final = r'\{"input_str": ("' + repeat_possessively(r'[^"\\]++|\\.') + '")'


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


def find_model_calls(attributes: CallAttributes) -> Mask:
    """bool[n]: the spans, of any kind, that each stand for one call of a model."""
    is_call = attributes.texts(names.AI_OPERATION).matches(_MODEL_OPERATIONS.__contains__)
    return is_call | attributes.texts(names.OPENINFERENCE_KIND).matches("LLM".__eq__)


class ToolCalls(NamedTuple):
    """By place. Equal arguments and equal results have equal numbers; a missing result has −1."""

    rows: Int32
    name: Texts
    arguments: Int64
    result: Int64


def find_tool_calls(requests: Requests, n_min: int) -> ToolCalls:
    """Return the calls with arguments, of tools that a request calls at least `n_min` times."""
    attributes = requests.attributes
    is_tool = attributes.texts(names.TRACELOOP_KIND).matches("tool".__eq__)
    name = attributes.texts(names.TOOL_NAME)
    name = name.otherwise(attributes.texts(names.TRACELOOP_NAME).only(is_tool))
    is_tool |= attributes.texts(names.OPENINFERENCE_KIND).matches("TOOL".__eq__)
    rows = rows_where((name.present | is_tool) & requests.ordinary)
    if rows.size < n_min:
        return ToolCalls(rows[:0], name.take(rows[:0]), *np.zeros((2, 0), np.int64))
    name = combine_texts(lambda own, span: own or span, name.take(rows), attributes.name.take(rows))
    number = number_keys(requests.entry[rows], name.codes)
    places = rows_where(np.bincount(number)[number] >= n_min)
    rows, name = rows[places], name.take(places)
    arguments = _number_values(attributes, names.TOOL_ARGUMENTS, rows, _simplify_arguments)
    result = _number_values(attributes, names.TOOL_RESULT, rows, _simplify_result)
    places = rows_where(arguments >= 0)
    return ToolCalls(rows[places], name.take(places), arguments[places], result[places])


def _number_values(
    attributes: CallAttributes, keys: tuple[str, ...], rows: Int32, simplify: Callable[[str], str]
) -> Int64:
    """The conventions allow a structured value in place of JSON."""
    texts = attributes.texts(keys).take(rows)
    numbers = combine_texts(simplify, texts).codes.astype(np.int64)
    numbers[~texts.present] = attributes.hash_values(keys, rows[~texts.present])
    return numbers


def _simplify_arguments(text: str) -> str:
    """Mask the id of the call, but no other id, which may be an argument. A hidden value is ""."""
    if wrapped := re.match(_LANGCHAIN_INPUT, text):
        text = wrapped[1]
    return "" if HIDDEN_VALUE.fullmatch(text) else re.sub(_CALL_ID, "#", text)


def _simplify_result(text: str) -> str:
    """Mask the ids of the call and of the message that holds the result. A hidden value is ""."""
    return (
        ""
        if HIDDEN_VALUE.fullmatch(text)
        else re.sub(rf"{_CALL_ID}|\bcall_\d++|{_UUID}", "#", text)
    )
