"""There is a diff only if every way to the edited expression selects the same entity."""

import pytest
from tests.support.marked_sources import JOIN, OPTION, make_fix

# Each has two ways to `.all()`. One selects Book, and the other what is put in.
SHAPES = {
    "branch": "def f(x):\n q = select(Book)\n if x:\n  q = {}\n q.all()",
    "else": "def f(x):\n if x:\n  q = {}\n else:\n  q = select(Book)\n q.where(x).all()",
    "expression": "def f(x):\n ({} if x else select(Book)).all()",
    "or": "def f():\n q = {} or select(Book)\n q.all()",
    "walrus": "def f(x):\n q = select(Book)\n if x and (q := {}):\n  pass\n q.all()",
    "except": "def f():\n try:\n  q = select(Book)\n except E:\n  q = {}\n q.all()",
    "next round": "def f(x):\n q = select(Book)\n for _ in x:\n  q.all()\n  q = {}",
    "loop": "def f():\n for q in (select(Book), {}):\n  q.all()",
    "table": "QS = {{1: select(Book), 2: {}}}\ndef f(x):\n QS[x].all()",
    "returns": "def g(x):\n if x:\n  return {}\n return select(Book)\ndef f(x):\n g(x).all()",
    "through": "def g(q):\n return q.where(1)\ndef f(x):\n g({} if x else select(Book)).all()",
    "keyword": "def g(x, q):\n return q if x else {}\ndef f(x):\n g(q=select(Book), x=x).all()",
    "library": "def g(x):\n return {} if x else select(Book)\ndef f(x):\n sort(x, g(x)).all()",
    "default": "def f(q=select(Book)):\n q.all()\nf()\nf({})",
    "unused default": "def g(q={}):\n return q\ndef f(x):\n (g() or select(Book)).all()",
    "await": "async def g():\n return {} or select(Book)\nasync def f():\n (await g()).all()",
    "recursion": "def g(x):\n return g(0) if x else {}\ndef f(x):\n (g(x) or select(Book)).all()",
    "closure": "def f(x):\n q = select(Book)\n def g():\n  q.all()\n q = {}",
    "member": (
        "class A:\n q = select(Book)\n def g(self):\n  self.q = {}\n def f(self):\n  self.q.all()"
    ),
    "override": (
        "class A:\n def g(self):\n  return select(Book)\n def f(self):\n  self.g().all()\n"
        "class B(A):\n def g(self):\n  return {}"
    ),
    "super": (
        "class A:\n def g(self):\n  return {} if self.x else select(Book)\n"
        "class B(A):\n def g(self):\n  return super().g().all()"
    ),
    "property": (
        "class A:\n @property\n def base(self):\n  return {} if self.x else select(Book)\n"
        "def f(a):\n a.base.all()"
    ),
}
SAME = ["select(Book).where(1)", "session.query(models.Book)", "Book.query.join(Tag)", "None"]
OTHER = [
    "select(aliased(Book, sub))",
    "select(Tag)",
    "select(Book.id)",
    "select(Book, Tag)",
    "select(Book).with_only_columns(Book.id)",
    "select(Book).union(other)",
    "select(with_polymorphic(Book, '*'))",
    "unknown.thing",
]


def decide(folder, source, edit=OPTION, **place):
    fix = make_fix(folder, f"{source}\n", edit, **place)
    assert bool(fix.diff) != bool(fix.condition)
    return fix.condition


@pytest.mark.parametrize("shape", SHAPES)
def test_each_way_must_select_the_same(shape, tmp_path):
    assert not decide(tmp_path, SHAPES[shape].format(SAME[0]))
    assert "may begin at views.py:" in decide(tmp_path, SHAPES[shape].format(OTHER[0]))


@pytest.mark.parametrize("query", [*SAME, *OTHER])
def test_what_selects_the_same(query, tmp_path):
    condition = decide(tmp_path, SHAPES["branch"].format(query))
    assert ("may begin at views.py:" in condition) if query in OTHER else not condition


@pytest.mark.parametrize(
    "source",
    [
        "def f():\n q = select(Tag)\n run(q)\n q = select(Book)\n q.all()",
        "def f(x):\n q = select(Book)\n if x:\n  q = select(Tag)\n  return q\n q.all()",
        "def f(x):\n if x:\n  q = select(Tag)\n else:\n  q = select(Book)\n  q.all()",
        "def f():\n q = select(Book)\n q.all()\n q = select(Tag)",
        "def f(x):\n for _ in x:\n  q = select(Book)\n  q.all()\n  q = select(Tag)",
        "def g():\n q = select(Tag)\ndef f():\n q = select(Book)\n q.all()",
        "def f():\n select(Book).join(aliased(Tag)).where(Book.id.in_(select(Tag.id))).all()",
        "def g(x):\n if x:\n  return\n return select(Book)\ng(1).all()",
        "def g():\n def h():\n  return select(Tag)\n return select(Book)\ng().all()",
        "def g(q):\n return q\ndef f():\n g(select(Tag))\n g(select(Book)).all()",
        "def g(model):\n return select(model)\ndef f():\n g(Tag)\n g(Book).all()",
        "def f():\n book = aliased(Book)\n run(select(book))\n select(Book).all()",
        (
            "class A:\n def g(s):\n  return select(Tag)\nclass B:\n def g(s):\n"
            "  return select(Book)\n def f(self):\n  self.g().all()"
        ),
    ],
)
def test_another_query_is_no_way(source, tmp_path):
    assert not decide(tmp_path, source)


@pytest.mark.parametrize(
    ("other", "is_same"),
    [
        ("q.filter(a=1)", True),
        ("Book.published.none()", True),
        ("author.books", True),
        ("author.book_set.filter(a=1)", True),
        ("self.filter_queryset(q)", True),
        ("q.visible()", True),
        ("author.tags", False),
        ("q.values('a')", False),
        ("q.as_rows()", False),
        ("Tag.objects.filter(book__in=q)", False),
    ],
)
def test_in_django_too(other, is_same, tmp_path):
    (tmp_path / "models.py").write_text(
        "class Books(QuerySet):\n def visible(self):\n  return self.filter(a=1)\n"
        " def as_rows(self):\n  return self.values_list('a')\n"
    )
    source = f"def f(self, author):\n q = Book.objects\n if author:\n  q = {other}\n q.all()"
    assert (not decide(tmp_path, source, JOIN)) == is_same


@pytest.mark.parametrize(
    ("importing", "call"),
    [
        ("from app.{}.queries import find", "find"),
        ("from app.{}.queries import find as other", "other"),
        ("from .{}.queries import find", "find"),
        ("from app.{} import find", "find"),
        ("from app.{} import queries", "queries.find"),
        ("import app.{}.queries as own", "own.find"),
    ],
)
def test_a_helper_is_that_of_its_import(importing, call, tmp_path):
    for name, entity in (("plain", "Book"), ("search", "aliased(Book)")):
        (tmp_path / "app" / name).mkdir(parents=True)
        helper = f"def find(x):\n if x:\n  return select({entity})\n return select(Book)\n"
        (tmp_path / "app" / name / "queries.py").write_text(helper)
    source = f"{importing}\ndef f(x):\n {call}(x).all()"
    assert not decide(tmp_path, source.format("plain"), path="app/views.py")
    places = "app/search/queries.py:3 or app/search/queries.py:4"
    assert places in decide(tmp_path, source.format("search"), path="app/views.py")


def test_an_edit_of_the_helper_changes_the_answer(tmp_path):
    source, helper = "from own import find\nfind().all()", tmp_path / "own.py"
    helper.write_text("def find():\n return select(Book)\n")
    assert not decide(tmp_path, source)
    helper.write_text("def find():\n return select(Book) or select(Tag)\n")
    assert decide(tmp_path, source)


@pytest.mark.parametrize(
    ("source", "helper"),
    [
        ("def f(steps):\n q = select(Book)\n for step in steps:\n  q = step(q)\n q.all()", ""),
        ("def f(x):\n STEPS[x](select(Book)).all()", ""),
        ("from own import find\nfind().all()", "def find(:"),
    ],
)
def test_a_way_that_cannot_be_followed_is_not_known_to_be_safe(source, helper, tmp_path):
    (tmp_path / "own.py").write_text(helper)
    assert "could not be followed" in decide(tmp_path, source)


@pytest.mark.parametrize(("n_callers", "is_followed"), [(249, True), (250, False)])
def test_only_so_many_files_are_parsed(n_callers, is_followed, tmp_path):
    for n in range(n_callers):
        (tmp_path / f"m{n}.py").write_text("from views import find\nfind()\n")
    source = "def find():\n return Book.objects.all()"
    assert (not decide(tmp_path, source, JOIN)) == is_followed


VIEWS = {
    "self.model": "class V:\n model = Book\n def f(self):\n  self.model.objects.all()",
    "inherited": "class V:\n model = Book\n def get_queryset(s):\n  super().get_queryset().all()",
}


@pytest.mark.parametrize("view", VIEWS)
@pytest.mark.parametrize(
    ("other", "has_diff"),
    [
        ("V.as_view(model=Tag)", False),
        ("class W(V):\n model = Tag", False),
        ("class W(V):\n pass\nviews.W.as_view(a=1, model=Tag)", False),
        ("V.as_view(model=Book)", True),
        ("V.as_view(title=Tag)", True),
        ("U.as_view(model=Tag)", True),
        ("class W(U):\n model = Tag", True),
    ],
)
def test_a_url_or_a_subclass_may_give_a_view_another_model(view, other, has_diff, tmp_path):
    (tmp_path / "urls.py").write_text(f"{other}\n")
    assert (not decide(tmp_path, VIEWS[view], JOIN)) == has_diff
    new_method = JOIN._replace(position="view", name="V")
    assert (not decide(tmp_path, "class V:\n model = Book", new_method)) == has_diff


@pytest.mark.parametrize("declaring", ["model = {}", "def __init__(self):\n  super().__init__({})"])
def test_a_base_class_selects_the_model_of_the_subclass_that_calls_it(declaring, tmp_path):
    base = "model = None" if "=" in declaring else "def __init__(self, one):\n  self.model = one"
    source = (
        f"class Base:\n {base}\n def find(self):\n  return select(self.model){{}}\n"
        f"class Tags(Base):\n {declaring.format('Tag')}\n"
        f"class Books(Base):\n {declaring.format('Book')}\n def f(self):\n  self.find(){{}}"
    )
    assert not decide(tmp_path, source.format("", ".all()"))
    assert "may begin at" in decide(tmp_path, source.format(".all()", ""))
