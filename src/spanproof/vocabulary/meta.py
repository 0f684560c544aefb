"""The names under which a tracer's own operations are recorded, each as a span of another trace.

Decides the spelling, once, for who writes it (`runtime.meta`) and who rebuilds a trace from it. A
span has the operation's name; what it was called with follows under `spanproof.meta.`.
"""

from __future__ import annotations

from typing import Final

LEVEL: Final = "spanproof.meta.level"
SEQ: Final = "spanproof.meta.seq"
TRACE_ID: Final = "spanproof.meta.trace_id"
SPAN_ID: Final = "spanproof.meta.span_id"
PARENT: Final = "spanproof.meta.parent"
NAME: Final = "spanproof.meta.name"
KIND: Final = "spanproof.meta.kind"
TIME: Final = "spanproof.meta.time"
STATUS: Final = "spanproof.meta.status"
TEXT: Final = "spanproof.meta.text"
LINK: Final = "spanproof.meta.link"
ATTRIBUTES: Final = "spanproof.meta.attributes."
LEFT_OUT: Final = "spanproof.meta.left_out"
SPENT: Final = "spanproof.meta.spent"

START_SPAN: Final = "start_span"
SET_ATTRIBUTE: Final = "set_attribute"
SET_ATTRIBUTES: Final = "set_attributes"
ADD_EVENT: Final = "add_event"
ADD_LINK: Final = "add_link"
SET_STATUS: Final = "set_status"
UPDATE_NAME: Final = "update_name"
RECORD_EXCEPTION: Final = "record_exception"
END_SPAN: Final = "end_span"

OPERATIONS: Final = {  # operation: what it was called with
    START_SPAN: (PARENT, NAME, KIND, TIME, ATTRIBUTES),
    SET_ATTRIBUTE: (ATTRIBUTES,),
    SET_ATTRIBUTES: (ATTRIBUTES,),
    ADD_EVENT: (NAME, TIME, ATTRIBUTES),
    ADD_LINK: (LINK, ATTRIBUTES),
    SET_STATUS: (STATUS, TEXT),
    UPDATE_NAME: (NAME,),
    RECORD_EXCEPTION: (TIME, ATTRIBUTES),
    END_SPAN: (TIME,),
}

MEANINGS: Final = {  # attribute: (type, what it says, example)
    LEVEL: (
        "int",
        (
            "1 for operations on the program's spans, 2 for operations on the spans of "
            "level 1, and so on"
        ),
        "1",
    ),
    SEQ: ("int", "the operation's number at its level, from 1, in the order of the calls", "7"),
    TRACE_ID: ("string", "the trace of the span that was written to", "5b8aa5a2…"),
    SPAN_ID: ("string", "the span that was written to", "051581bf3cb55c13"),
    PARENT: (
        "string",
        "the parent, as a traceparent header; `;remote` follows if it is in another process",
        "00-5b8aa5a2…-051581bf3cb55c13-03",
    ),
    NAME: ("string", "the name that was given", "GET /orders"),
    KIND: ("string", "the span's kind", "SERVER"),
    TIME: ("int", "the timestamp that was passed, or else the current time", "1767225600000000000"),
    STATUS: ("string", "the status that was set", "ERROR"),
    TEXT: ("string", "the description of that status", "out of stock"),
    LINK: (
        "string",
        "the span that was linked to, as a traceparent header",
        "00-5b8aa5a2…-051581bf3cb55c13-03",
    ),
    ATTRIBUTES: (
        "any",
        ("an attribute that was passed; its key follows the last dot of this prefix"),
        "42",
    ),
    LEFT_OUT: ("int", "the number of attributes that were dropped", "3"),
    SPENT: ("boolean", "marks the last span before the budget ran out", "true"),
}
