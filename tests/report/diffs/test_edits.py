"""Where the calls of an edit go. «Marks» enclose what is inserted; without any, nothing is."""

import pytest
from tests.support.marked_sources import JOIN, OPTION, assert_inserts

from spanproof.findings.fixes import Call

ADDED = '«.select_related("a")»'
LOADED = "«.options(selectinload(Book.a))»"


@pytest.mark.parametrize(
    ("marked", "line", "end"),
    [
        (f"B.all(){ADDED}.first()", 1, (1, 7)),
        (f"B.all()\nC.all(){ADDED}\nD.all()", 2, (0, 0)),
        (f"B.filter(\n x=1\n).all(){ADDED}", 2, (3, 7)),
        (f"B.all(){ADDED}\nC.prefetch_related(b)", 1, (1, 7)),
        (f"B.all(), C.all(){ADDED}", 1, (1, 16)),
        ("B.all(), C.all()", 1, (0, 0)),  # Python before 3.11 does not say which
        ("\nB.all()", 1, (1, 7)),  # moved
        ("Books.all()", 1, (1, 7)),  # changed
        ("B.one()", 1, (1, 7)),
        ('B.all().select_related("a")', 1, (1, 7)),  # fixed already
    ],
)
def test_only_the_call_that_the_request_made_is_edited(marked, line, end, tmp_path):
    assert_inserts(tmp_path, marked, JOIN._replace(end=end), line=line)


def test_a_query_that_a_property_makes_is_edited(tmp_path):
    edit = OPTION._replace(name="__get__")
    assert_inserts(tmp_path, f"books = Book.query{LOADED}", edit, line=1)
    assert_inserts(tmp_path, "books = Book.query", edit._replace(position="before"), line=1)


@pytest.mark.parametrize(
    "marked",
    [
        'B.select_related("x"«, "a", "b"»)',
        "B.select_related('a'«, 'b'»)",
        'B.select_related(\n    "x"«,\n    "a",\n    "b"»,\n)',
        'B.select_related("b", "a")',
        'B.select_related(None)«.select_related("a", "b")»',  # None clears the earlier ones
        'B.select_related()«.select_related("a", "b")»',
    ],
)
def test_a_call_of_the_same_method_gets_the_arguments_that_it_lacks(marked, tmp_path):
    edit = JOIN._replace(name="select_related", calls=(Call("select_related", ('"a"', '"b"')),))
    assert_inserts(tmp_path, marked, edit)


def test_a_call_of_another_method_is_appended(tmp_path):
    calls = *JOIN.calls, Call("prefetch_related", ('"b"',))
    marked = 'B.select_related("x"«, "a"»)«.prefetch_related("b")»'
    assert_inserts(tmp_path, marked, JOIN._replace(name="select_related", calls=calls))


@pytest.mark.parametrize(
    ("arguments", "indent", "layout"),
    [
        (("a" * 30, "b" * 29), "  ", "{}, {}"),  # the call has 80 characters
        (("a" * 30, "b" * 30), "  ", "\n      {},\n      {},\n  "),
        (("a" * 30, "b" * 30), "\t", "\n\t\t{},\n\t\t{},\n\t"),
        (("a" * 90,), "  ", "{}"),
    ],
)
def test_a_long_call_has_a_line_for_each_argument(arguments, indent, layout, tmp_path):
    marked = f"def f():\n{indent}B.all()«.prefetch_related({layout.format(*arguments)})»\n"
    assert_inserts(tmp_path, marked, JOIN._replace(calls=(Call("prefetch_related", arguments),)))


@pytest.mark.parametrize(
    "marked",
    [
        f"books{ADDED}.get(pk=1)",
        f"Book.objects{ADDED}.get(pk=1)",
        f"Book.objects.filter(x=1){ADDED}.get(Q(y=1), Q(z=1))",
        'Book.objects.select_related("x").get(pk=1)',  # changed since the request
        "super().get(pk=1)",
        "(books or others).get(pk=1)",
        "get(pk=1)",
    ],
)
def test_a_join_goes_before_the_call_that_runs_the_query(marked, tmp_path):
    assert_inserts(tmp_path, marked, JOIN._replace(position="before", name="get"))


@pytest.mark.parametrize(
    ("name", "marked"),
    [
        ("first", f"query{LOADED}.first()"),
        ("limit", f"query{LOADED}.limit(9)"),
        ("get", f"query{LOADED}.get(1)"),
        ("get", "session.get(Book, 1«, options=[selectinload(Book.a)]»)"),
        ("get_one", "session.get_one(Book, 1«, options=[selectinload(Book.a)]»)"),
        ("get", "session.get(Book, 1, options=others)"),
        ("get", "session.get(Book, 1, others)"),
        ("get_or_404", "db.get_or_404(Book, 1)"),
        ("paginate", "db.paginate(statement)"),
    ],
)
def test_a_loader_goes_on_a_query_or_into_the_get_of_a_session(name, marked, tmp_path):
    assert_inserts(tmp_path, marked, OPTION._replace(position="before", name=name))


@pytest.mark.parametrize("shortcut", ["get_object_or_404", "aget_list_or_404"])
@pytest.mark.parametrize(
    ("manager", "arguments"),
    [
        ("Book.objects", 'Book«.objects.select_related("a")», pk=1'),
        ("Book.sold", 'self.model«.sold.select_related("a")», pk=1'),
        ("User.objects", 'get_user_model()«.objects.select_related("a")», pk=1'),
        ("Book.objects", f"Book.objects{ADDED}, pk=1"),
        ("Book.objects", "kind, pk=1"),  # a model or a manager?
        ("Book.objects", "klass=Book, pk=1"),
        # Without a manager, the query began earlier, so the argument is a queryset.
        ("", f"books{ADDED}, pk=1"),
        ("", f"model{ADDED}, pk=1"),
        ("", "books or others, pk=1"),
    ],
)
def test_a_shortcut_of_django_gets_a_queryset(shortcut, manager, arguments, tmp_path):
    edit = JOIN._replace(position="before", name=shortcut, manager=manager)
    assert_inserts(tmp_path, f"{shortcut}({arguments})", edit)


@pytest.mark.parametrize(
    ("position", "marked"),
    [
        (
            "view",
            (
                "class Books(ListView):\n  model = Book\n«\n  def get_queryset(self):\n"
                '    return super().get_queryset().select_related("a")\n»class Tags: pass\n'
            ),
        ),
        (
            "admin",
            (
                "class Books(ModelAdmin):\n\tdef f(self):\n\t\tpass\n«\n"
                "\tdef get_queryset(self, request):\n"
                '\t\treturn super().get_queryset(request).select_related("a")\n»'
            ),
        ),
        ("view", "class Books(ListView):\n  def get_queryset(self):\n    pass\n"),
        ("view", "class Books(ListView): pass\n"),
        ("view", "\nclass Books(ListView):\n  pass\n"),  # moved
        ("view", "class Tags(ListView):\n  pass\n"),
        ("view", "class Books(ListView):\n  pass\nclass Books(ListView):\n  pass\n"),
    ],
)
def test_a_class_that_builds_no_query_gets_a_get_queryset(position, marked, tmp_path):
    edit = JOIN._replace(position=position, name="shop.views.Books")
    assert_inserts(tmp_path, marked, edit, line=1)


@pytest.mark.parametrize(
    "marked",
    [
        f"def f():\n a = 1\n« configure_mappers()\n» return (\n  q.all(){ADDED}\n )\n",
        f"async def f():\n try:\n  pass\n finally:\n«  configure_mappers()\n»  q.all(){ADDED}\n",
        f"def f():\n« configure_mappers()\n» if a:\n  pass\n elif q.all(){ADDED}:\n  pass\n",
        f"def f():\n a\n« configure_mappers()\n» if a:\n  b; return q.all(){ADDED}\n",
        f"def f():\n« configure_mappers()\n» if a: \\\n  return q.all(){ADDED}\n",
        f"def f():\n« configure_mappers()\n» @a\n def g(b=q.all(){ADDED}): pass\n",
        f"def f():\n configure_mappers()\n return q.all(){ADDED}\n",
        f"def f():\n« configure_mappers()\n» q.all(){ADDED}\n configure_mappers()\n",
        "books = q.all()\n",
        "class V:\n books = q.all()\n",
        "def f(books=q.all()):\n pass\n",
        "def f(): return q.all()\n",
    ],
)
def test_a_setup_goes_above_the_statement_and_never_into_an_import(marked, tmp_path):
    assert_inserts(tmp_path, marked, JOIN._replace(setup="configure_mappers()"))
