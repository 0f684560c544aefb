"""Credentials in spans: a password, a token or a key that everyone with access to traces can read.

    CLIENT GET    url.full = https://api.example/items?access_token=…
    CLIENT UPDATE db.query.text = UPDATE users SET "api_token"='…'

A finding names the attribute and the parameter, or the column. `findings/credentials.py` knows what
looks like a credential, and hides such values in all output.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.operation import Operation
from spanproof.findings import Finding, Harm, statement_secrets
from spanproof.findings.credentials import STEMS, is_secret_header, name_credential, shows_header
from spanproof.findings.durations import plural
from spanproof.findings.harm import Impact
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, add_tallies, tally
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.texts import Style, Texts, combine_texts, encode_texts
from spanproof.topics.requests.codes import CODES

_HEADER: Final = "header"
_STOP_CAPTURING: Final = {
    "python": "set OTEL_INSTRUMENTATION_HTTP_CAPTURE_HEADERS_SANITIZE_FIELDS={}",
    "nodejs": "take {} out of headersToSpanAttributes",
}
# These two stand in for the name of an attribute. Identities contain them, so they must not change.
_IN_STATEMENT: Final = "a statement"
_IN_PARAMETERS: Final = "the parameters of a statement"
_STEMS_OF_STATEMENTS: Final = tuple(stem.encode() for stem in statement_secrets.STEMS)
# By a part of the scope's name. Each option is in that library's file of options.
_STOP_RECORDING: Final = {
    _IN_STATEMENT: {
        "gorm": "pass WithoutQueryVariables() to GORM's tracing plugin",
        "uptrace/bun": "with bunotel, leave out WithFormattedQueries(true); a query hook of your "
        "own must not record event.Query",
        "redisotel": "pass redisotel.WithDBStatement(false) to InstrumentTracing",
        "": "pass values as parameters, and set the instrumentation to record statements "
        "without them",
    },
    _IN_PARAMETERS: {
        "otelpgx": "leave out otelpgx.WithIncludeQueryParameters()",
        "": "set the instrumentation not to record the parameters of statements",
    },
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


def tally_statements(part: Recording) -> Tally:
    """By service and column. A case is a span, which counts for its first secret column."""
    requests = part.requests

    def tally_place(place: str, rows: Int32, column: Texts) -> Tally:
        def describe(case: int) -> Example:
            span, name = Operation(requests, rows[case]), column.at(case)
            facts = {
                "service": span.service,
                "operation": span.label,
                "attribute": place,
                "name": name,
                "library": requests.attributes.library.at(span.row),
            }
            return Example((span.service, name, "in", place), [span.row], facts)

        keys = requests.service.codes[rows], column.codes
        return tally(requests, rows, keys, describe)

    return add_tallies(tally_place(*found) for found in _find_in_statements(requests.attributes))


def _find_in_statements(attributes: CallAttributes) -> Iterator[tuple[str, Int32, Texts]]:
    """(where the secret is, the spans with one there, its column)."""
    forms = attributes.statement.templates(Style.SHAPE)  # far fewer than the statements
    rows = rows_where(forms.may_contain(_STEMS_OF_STATEMENTS))
    if not rows.size:
        return
    statements, forms = attributes.statement.take(rows), forms.take(rows)
    may_show = statements.only(forms.matches(statement_secrets.may_show_secret))
    unified = combine_texts(statement_secrets.unify_values, may_show)
    shown = combine_texts(statement_secrets.name_secret, unified)
    has_values = np.zeros(rows.size, np.bool_)
    for values in attributes.read_first_parameters():
        has_values |= values.take(rows).matches(statement_secrets.is_value)
    bound = combine_texts(
        statement_secrets.name_bound_secret, statements.only(has_values & ~shown.present)
    )
    for place, column in ((_IN_STATEMENT, shown), (_IN_PARAMETERS, bound)):
        if (places := rows_where(column.present)).size:
            yield place, rows[places], column.take(places)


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
    elif cures := _STOP_RECORDING.get(attribute):
        cure = next(cure for part, cure in cures.items() if part in facts["library"].lower())
    # A secret in a statement is no bug of the program: a setting of the instrumentation records it,
    # and those of a test run are made up.
    return total.finding(
        CODES,
        "convention.credentials",
        message,
        {"spans": n},
        details=(f"{'One of them' if n > 1 else 'The span'} is {facts['operation']}.",),
        advice=f"{cure}; then replace the credential, since stored traces have it",
        impact=Impact(Harm.MINOR if attribute in _STOP_RECORDING else None),
    )


RULE: Final = Rule(
    {"spans": tally_credentials, "statements": tally_statements}, describe_each(_describe)
)
