"""There is no diff that could clash with another call on the same query."""

import pytest
from tests.support.marked_sources import JOIN, OPTION, PREFETCH, make_fix

EDITS = {"join": JOIN, "prefetch": PREFETCH, "option": OPTION}  # of `a`, `a__b` and `Book.a`
HAS_DIFF, CLASHES = (True, False), (False, True)


def decide(folder, source, edit=JOIN):
    fix = make_fix(folder, source, edit)
    return bool(fix.diff), "may raise an error with it" in fix.condition


@pytest.mark.parametrize(
    ("call", "refused"),
    [
        ('q.only("b")', "join"),
        ('q.defer("b")', "join"),
        ("q.select_for_update()", "join"),
        ("q.difference(other)", "join"),
        ("q.intersection(other)", "join"),
        ("Tag.objects.union(q)", "join"),
        ('Tag.objects.only("b")', ""),  # another query
        ('q.values("a")', ""),
        ("q.first()", ""),
        ("q.iterator()", "prefetch"),
        ("q.iterator(9)", ""),
        ("q.iterator(chunk_size=9)", ""),
        ("Tag.objects.iterator()", ""),
        ('Prefetch("a", x)', "join prefetch"),
        ('Prefetch("a__b", queryset=x)', "prefetch"),
        ('Prefetch("a__b__c", x)', ""),
        ('Prefetch("ab", x)', ""),
        ('Prefetch("a", x, to_attr="some")', ""),
        ("q.options(joinedload(Book.a))", "option"),
        ("q.options(contains_eager(Book.a))", "option"),
        ("q.options(joinedload(Book.b))", ""),
        ("q.options(selectinload(Book.a))", ""),
    ],
)
def test_a_call_rules_out_only_the_edits_that_it_would_refuse(call, refused, tmp_path):
    source = f"def view():\n q = books.all()\n {call}\n"
    assert {name: decide(tmp_path, source, edit) for name, edit in EDITS.items()} == {
        name: CLASHES if name in refused.split() else HAS_DIFF for name in EDITS
    }


@pytest.mark.parametrize(
    ("source", "outcome"),
    [
        ("async def f():\n q.only()\n q.all()\n", CLASHES),
        ("def f():\n q.all()\ndef g():\n q.only()\n", HAS_DIFF),
        ("def g():\n q.only()\ndef f():\n q.all()\n", HAS_DIFF),
        ("class V:\n def f(s):\n  q.all()\n def g(s):\n  q.only()\n", HAS_DIFF),
        ("class V:\n def get_queryset(s):\n  q.all()\n def g(s):\n  q.only()\n", CLASHES),
        ("class V:\n queryset = q.all()\n def g(s):\n  q.only()\n", CLASHES),
        ("class V:\n queryset = q.all()\nclass W:\n def g(s):\n  q.only()\n", HAS_DIFF),
        ("books = q.all()\ndef g():\n books.only()\n", CLASHES),
    ],
)
def test_only_a_call_that_the_query_can_reach_clashes(source, outcome, tmp_path):
    assert decide(tmp_path, source) == outcome


@pytest.mark.parametrize(
    ("other", "edit", "outcome"),
    [
        ("list_books().only('b')", JOIN, CLASHES),
        ("list_books().filter(b=1)[:9].defer('b')", JOIN, CLASHES),
        ("Tag.objects.union(list_books())", JOIN, CLASHES),
        ("narrow(list_books())", JOIN, CLASHES),
        ("narrow(Tag.objects.all())", JOIN, HAS_DIFF),
        ("list_books().first().tags.only('b')", JOIN, HAS_DIFF),
        ("list_books().prefetch_related(Prefetch('a', x))", PREFETCH, CLASHES),
        ("list_books().filter(tag__in=tags.iterator())", PREFETCH, HAS_DIFF),
        ("list_books().options(joinedload(Book.a))", OPTION, CLASHES),
        ("list_books().options(joinedload(Book.b))", OPTION, HAS_DIFF),
    ],
)
def test_a_call_in_another_file_clashes_if_it_gets_the_query(other, edit, outcome, tmp_path):
    (tmp_path / "other.py").write_text(
        f"from views import list_books\ndef narrow(q):\n return q.only('b')\ndef f():\n {other}\n"
    )
    assert decide(tmp_path, "def list_books():\n return Book.objects.all()\n", edit) == outcome


@pytest.mark.parametrize(("call", "outcome"), [("only", CLASHES), ("order_by", HAS_DIFF)])
def test_a_call_in_a_helpers_branch_clashes(call, outcome, tmp_path):
    helper = f"def find(x):\n if x:\n  return Book.objects.{call}('b')\n return Book.objects\n"
    assert decide(tmp_path, f"{helper}def view(x):\n q = find(x).all()\n") == outcome


@pytest.mark.parametrize(
    ("head", "settings", "outcome"),
    [
        ("class V(Narrow):", "", CLASHES),
        ("class V:\n filter_backends = [Search, Narrower]", "", CLASHES),
        ("class V:", "S = {'DEFAULT_FILTER_BACKENDS': ['other.Narrow']}", CLASHES),
        ("class V:", "class W(V):\n def f(self):\n  self.get_queryset().only('b')", CLASHES),
        ("class V:\n serializer_class = Narrow", "S = ['other.Narrow']", HAS_DIFF),
        ("class V:", "class W(V):\n def f(self, tags):\n  tags.only('b')", HAS_DIFF),
    ],
)
@pytest.mark.parametrize("query", ["queryset = q.all()", "def get_queryset(s):\n  return q.all()"])
def test_a_library_hands_the_query_to_mixins_and_filters(head, settings, query, outcome, tmp_path):
    (tmp_path / "other.py").write_text(
        "class Narrow:\n def filter_queryset(self, request, queryset, view):\n"
        f"  return queryset.only('b')\nclass Narrower(Narrow):\n pass\n{settings}\n"
    )
    assert decide(tmp_path, f"{head}\n {query}\n") == outcome
