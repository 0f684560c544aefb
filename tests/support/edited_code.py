"""Requests, cases and findings before and after an edit, as the values of `serve/edits/`.

The fixture `project` has one file, which was written at some time between the versions `EDITED`
and `UNEDITED`. It has the text of `KEPT_LINE`, but not that of `REWRITTEN_LINE`.
"""

from zlib import crc32

from spanproof.findings.faults import NamedFinding
from spanproof.serve.edits.records import Call, Case, CodeLine, Request
from spanproof.topics.registry import BUILT_IN

MS = 10**6
EDITED, UNEDITED = 10**18 + 1, 9 * 10**18 + 1  # of code whose file has changed since, or has not
SOURCE = "def list_books():\n    names = [book.author for book in books]\n"
KEPT_LINE = CodeLine("views.py", 2, crc32(b"names = [book.author for book in books]"))
REWRITTEN_LINE = CodeLine("views.py", 2, crc32(b"names = load_one_by_one(books)"))
ROUTE = "web · GET /books"

N_PLUS_ONE, CRASH, SLOW_CODE = "pattern.n_plus_one", "status.origin", "pattern.gap"
DUPLICATE, MISSING_INDEX = "pattern.duplicate_query", "pattern.missing_index"

BOOKS = Call(1, ("book",), "views.py list_books", "")
AUTHOR = Call(2, ("author",), "views.py list_books", "")  # the usual loop
COVER = Call(3, ("cover",), "views.py list_books", "")  # a second loop
JOIN = Call(4, ("book", "author"), "views.py list_books", "")
ALL_AUTHORS = Call(5, ("author",), "views.py list_books", "")
HTTP = Call(6, (), "views.py list_books", "")


def make_request(calls=None, rows=None, *, name="GET /books", status=200, ms=100, **more):
    """`rows` is the length of its list of books, or else all its lists by model."""
    calls = calls or {}
    usual = {
        "route": ROUTE,
        "has_failed": status >= 500,
        "n_queries": sum(n for call, n in calls.items() if call.tables),
        "version": EDITED,
    }
    lists = {"Book": [rows]} if isinstance(rows, int) else rows or {}
    return Request(
        name=name, status=status, duration_ns=ms * MS, calls=calls, rows=lists, **usual | more
    )


def make_case(request, *loops, line=KEPT_LINE, **more):
    usual = {"files": ["views.py"], "signature": frozenset(loop.statement for loop in loops)}
    return Case(request, dict.fromkeys(loops, line), **usual | more)


def make_finding(code=N_PLUS_ONE, **more):
    about = BUILT_IN.about(code)
    usual = {"message": "", "trace_id": "", "spans": (), "evidence": {}, "about": about}
    return NamedFinding(code=code, severity=about.severity, **usual | more)
