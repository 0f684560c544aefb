"""Which names of the first probes' baselines a finding matches, and which it must not."""

import pytest

from spanproof.findings.spans import FormerSpan
from spanproof.report.former_names import had_same_harm, match_former_names, was_unseen

LOOP, ORIGIN = "pattern.n_plus_one", "status.origin"
MOUNTED = FormerSpan(requests=(("GET /{shop}/books", "GET /north/books"),))
HOSTED = FormerSpan(calls=(("SELECT ?", "SELECT ? db"),), is_of_node=True, is_call=True)
PLAIN = FormerSpan(operations=("GET /v1/a",), former_operations=("GET /a",))
WORDED = PLAIN._replace(error="Refused")
EXPRESS = FormerSpan(operations=("GET /v1/a",), is_of_node=True)
HONO = EXPRESS._replace(former_operations=("GET",), error="status")
QUERY = FormerSpan(operations=("SELECT",), is_of_node=True, is_call=True, is_query=True)


@pytest.mark.parametrize(
    ("code", "key", "spans", "known", "others"),
    [
        (LOOP, "SELECT ? GET /{shop}/books", [MOUNTED], "SELECT ? GET /north/books",
         "SELECT ? GET /books; SELECT ?, ? GET /north/books; SELECT ? GET /north/books/new"),
        (LOOP, "SELECT ? GET /{shop}/books", [MOUNTED, HOSTED], "SELECT ? db GET /north/books",
         "SELECT ? replica GET /north/books"),
        ("pattern.gap", "GET /{shop}/books GET /{shop}/books", [MOUNTED],
         "GET /north/books GET /north/books", "GET /south/books GET /south/books"),
        (ORIGIN, "GET /v1/a Refused: #", [PLAIN], "GET /a Refused: #",
         "GET /a Refused: by us; GET /b Refused: #; GET /a HTTP 500"),
        (ORIGIN, "GET /v1/a Refused: #", [WORDED], "GET /a Refused: by us; GET /v1/a Refused",
         "GET /a RefusedAgain: by us; GET /b Refused: by us; GET /a Other: Refused"),
        (ORIGIN, "GET /v1/a no tea", [EXPRESS],
         "request handler no tea; request handler - /a no tea; middleware - f no tea; list no tea",
         "request handler - /b no tea; request handler no milk; GET no tea; GET /v1/a HTTP 500"),
        (ORIGIN, "GET /v1/a no tea", [HONO], "GET HTTP 500",
         "POST HTTP 500; GET /b HTTP 500; GET HTTP 502"),
        (ORIGIN, "SELECT no table", [QUERY], "pg.query:SELECT shop no table",
         "pg.query:SELECT shop no column; GET /a no table"),
    ],
)  # fmt: skip
def test_a_finding_matches_only_the_names_that_it_had(code, key, spans, known, others):
    pattern = match_former_names(code, f"shop {key}", spans)
    for names in (key, *known.split("; ")):
        assert pattern.fullmatch(f"shop {names}")
        assert not pattern.fullmatch(f"bank {names}")
    assert not [names for names in others.split("; ") if pattern.fullmatch(f"shop {names}")]


def test_only_what_the_first_probes_could_not_see_is_spared():
    unseen = FormerSpan(is_unseen=True)
    in_job = unseen._replace(had_jobs=True)
    assert was_unseen(LOOP, [PLAIN, unseen])
    assert not was_unseen(LOOP, [PLAIN, in_job])
    assert was_unseen(ORIGIN, [in_job])
    assert was_unseen("pattern.duplicate_query", [QUERY])
    assert not was_unseen("pattern.duplicate_query", [PLAIN])
    assert not was_unseen(LOOP, [QUERY])
    assert not was_unseen(LOOP, [])


def test_a_minor_entry_covers_more_only_if_the_harm_could_not_be_seen():
    assert had_same_harm(LOOP, [MOUNTED, HOSTED])
    assert had_same_harm(ORIGIN, [WORDED])
    assert not had_same_harm(LOOP, [FormerSpan(had_jobs=True)])
    assert not had_same_harm(ORIGIN, [EXPRESS])
