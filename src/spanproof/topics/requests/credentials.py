"""Credentials in spans: a password, a token or a key that everyone with access to traces can read.

    CLIENT GET    url.full = https://api.example/items?access_token=…

A finding names the attribute and the parameter. `findings/credentials.py` knows what looks like a
credential, and hides such values in all output.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.operation import Operation
from spanproof.findings import Finding
from spanproof.findings.credentials import STEMS, is_secret_header, name_credential, shows_header
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, add_tallies, tally
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.texts import Texts, combine_texts, encode_texts
from spanproof.topics.requests.codes import CODES

_HEADER: Final = "header"
_STOP_CAPTURING: Final = {
    "python": "set OTEL_INSTRUMENTATION_HTTP_CAPTURE_HEADERS_SANITIZE_FIELDS={}",
    "nodejs": "take {} out of headersToSpanAttributes",
}


def tally_credentials(part: Recording) -> Tally:
    """By service, and by header or parameter. A case is a span."""
    requests = part.requests

    def tally_key(key: str, rows: Int32, name: Texts) -> Tally:
        def describe(case: int) -> Example:
            span, own = Operation(requests, rows[case]), name.at(case)
            facts = {
                "service": span.service,
                "operation": span.label,
                "attribute": key,
                "name": own,
            }
            return Example((span.service, key if own == _HEADER else own), [span.row], facts)

        return tally(requests, rows, (requests.service.codes[rows], name.codes), describe)

    return add_tallies(tally_key(*found) for found in _find_credentials(requests.attributes))


def _find_credentials(attributes: CallAttributes) -> Iterator[tuple[str, Int32, Texts]]:
    """(an attribute, the spans with a credential in it, its name). A span's URL counts once."""
    for key in attributes.find_keys(is_secret_header):
        rows = rows_where(attributes.texts_or_lists((key,)).matches(shows_header))
        yield key, rows, encode_texts([_HEADER]).take(np.zeros(rows.size, np.int32))
    is_new = ~attributes.own
    for key, texts in attributes.list_addresses():
        rows = rows_where(texts.may_contain(STEMS) & is_new)
        if rows.size:
            name = combine_texts(partial(name_credential, key), texts.take(rows))
            is_new &= ~mask_of(rows[name.present], is_new.size)
            yield key, rows[name.present], name.take(rows_where(name.present))


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    name, attribute = facts["name"], facts["attribute"]
    what = attribute if name == _HEADER else f"{name} in {attribute}"
    message = (
        f"{plural(n, 'span')} of {facts['service'] or 'a service'} hold{'s' * (n == 1)} a "
        f"credential: {what}"
    )
    cure = "send it in a header that is not recorded, or redact it before the span is exported"
    if name == _HEADER:
        header = attribute.rpartition(".")[2].replace("_", "-")
        cure = _STOP_CAPTURING.get(total.language, "stop recording the header {}").format(header)
    return total.finding(
        CODES,
        "convention.credentials",
        message,
        {"spans": n},
        details=(f"{'One of them' if n > 1 else 'The span'} is {facts['operation']}.",),
        advice=f"{cure}; then replace the credential, since stored traces have it",
    )


RULE: Final = Rule({"spans": tally_credentials}, describe_each(_describe))
