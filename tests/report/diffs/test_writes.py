"""There is no diff if a request may write to a loaded model and then use the objects."""

import pytest
from tests.support.marked_sources import PREFETCH, make_fix

EDIT = PREFETCH._replace(targets=("Review",))
HELPERS = "def rate(pk):\n store(pk)\ndef store(pk):\n Review.objects.create(book_id=pk)\n"
SOURCES = {  # each ends in a function that has selected a book
    "helper": "def find():\n return Book.objects.all().first()\ndef post(x):\n book = find()\n",
    "view": (
        "class V:\n queryset = Book.objects.all()\n def post(s, x):\n  book = s.get_object()\n"
    ),
}


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize(
    ("lines", "is_stale"),
    [
        ("Review.objects.create(book=book); return show(book)", True),
        ("Review.objects.filter(book=book).delete(); return book.a", True),
        ("rate(book.pk); return book", True),
        ("form = ReviewForm(x); form.save(); return show(book)", True),
        ("if x:;  rate(1); return show(book)", True),
        ("if x:;  rate(1);  return redirect(); return show(book)", False),
        ("shown = show(book); rate(book.pk); return shown", False),
        ("Log.objects.create(book=book); return show(book)", False),
        ("db.add(Review(book_id=1)); return show(book)", True),
        ("old = Review.objects.get(); Log.objects.create(of=old); return show(book)", False),
        ("Review.objects.count(); return show(book)", False),
        ("book.save(); return show(book)", False),
    ],
)
def test_only_a_write_between_two_uses_makes_rows_stale(source, lines, is_stale, tmp_path):
    indent = "  " if source == "view" else " "
    body = "".join(f"{indent}{line}\n" for line in lines.split("; "))
    fix = make_fix(tmp_path, HELPERS + SOURCES[source] + body, EDIT)
    assert (bool(fix.diff), "go stale by the write at" in fix.condition) == (not is_stale, is_stale)
