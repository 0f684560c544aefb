"""There is no diff if the objects can reach code that would send the loaded rows too."""

import pytest
from tests.support.marked_sources import JOIN, OPTION, PREFETCH, make_fix

from spanproof.findings.fixes import Call

HELPER = "def list_books():\n return session.query(Book).all()\n"
HEAD = "import fastapi\nfrom views import list_books\n"
RAW, WHOLE = "returns the objects as they are", "takes all that an object has loaded"


def decide(folder, other, edit=OPTION, source=HELPER, path="routes.py"):
    (folder / path).write_text(f"{other}\n")
    fix = make_fix(folder, source, edit)
    assert bool(fix.diff) != bool(fix.condition)
    return fix.condition


@pytest.mark.parametrize(
    ("body", "twin"),
    [
        ("return list_books()", "return len(list_books())"),
        ("return list_books()[0]", "return list_books()[0].title"),
        ("return {'a': list_books()}", "return {'a': [one.title for one in list_books()]}"),
        ("return [one for one in list_books() if one.a]", "return [one.a for one in list_books()]"),
        ("return sorted(list_books())", "return render_template('a', rows=list_books())"),
        ("return x or list_books()", "return 1 if list_books() else 2"),
        ("a = list_books()\n if x:\n  return a", "a = list_books()\n a = 1\n return a"),
        ("a, *b = list_books()\n return b", "a, *b = list_books()\n return x"),
        (
            "a = []\n for one in list_books():\n  a.append(one)\n return a",
            "a = []\n for one in list_books():\n  a.append(one.id)\n return a",
        ),
        (
            "a = {}\n for one in list_books():\n  a.setdefault(one.id, []).append(one)\n return a",
            "a = {}\n for one in list_books():\n  a.setdefault(one.id, []).append(1)\n return a",
        ),
        (
            "x[1].append(list_books())\n return [v for k, v in x.items()]",
            "x[1].append(list_books())\n return {k: len(v) for k, v in x.items()}",
        ),
        ("a = list_books()\n return db.get(Book, 1)", "a = list_books()\n return db.get(Tag, 1)"),
        ("a = list_books()\n return find()", "a = list_books()\n return find().title"),
        ("x['a'] = list_books()\n return x", "y['a'] = list_books()\n return x"),
        ("x.own = list_books()\n return x.own", "x.own = list_books()\n return x.other"),
        ("return Page(own=list_books()).own", "return Page(own=list_books()).total"),
        ("return wrap(list_books())", "wrap(list_books())\n return wrap(x)"),
        ("return wrap(wrap(list_books()))", "return count(list_books())"),
        ("return run_in_threadpool(list_books)", "return Out.model_validate(list_books()[0])"),
        ("yield list_books()", "yield 1"),
    ],
)
def test_a_route_that_returns_the_objects_rules_out_the_diff(body, twin, tmp_path):
    helpers = "def wrap(rows):\n return {'a': rows}\ndef count(rows):\n return len(rows)\n"
    helpers += "def find():\n return db.scalar(select(Book))\n"
    route = f"{HEAD}{helpers}@app.get('/a')\ndef route(x):\n "
    assert RAW in decide(tmp_path, route + body)
    assert not decide(tmp_path, route + twin)


@pytest.mark.parametrize(
    ("options", "annotation", "is_raw"),
    [
        ("", "", True),
        ("", "-> Any", True),
        ("", "-> list", True),
        ("", "-> typing.Dict[str, Any]", True),
        ("", "-> Response", True),
        ("response_model=None", "-> list[Book]", True),
        ("response_model=List", "", True),
        ("", "-> list[schemas.BookOut]", False),
        ("", "-> 'Optional[BookOut]'", False),
        ("response_model=Page[BookOut]", "-> Any", False),
    ],
)
@pytest.mark.parametrize(
    "form", ["@router.post('/a', {0})\n{1}", "{1}\napp.add_api_route('/a', route, {0})"]
)
def test_a_response_model_keeps_the_diff(form, options, annotation, is_raw, tmp_path):
    function = f"async def route() {annotation}:\n return list_books()"
    assert (RAW in decide(tmp_path, HEAD + form.format(options, function))) == is_raw


@pytest.mark.parametrize(
    "code",
    [
        "@app.get('/a')\ndef route(rows=Depends(list_books)):\n return rows",
        "@app.get('/a')\ndef route(*, rows: Annotated[list, Depends(list_books)]):\n return rows",
        "A = Annotated[list, Depends(list_books)]\n@app.get('/a')\ndef route(a: A):\n return a",
        "def f(r):\n r.state.a = list_books()\n@app.get('/a')\ndef route(q):\n return q.state.a",
        "import views\n@app.get('/a')\ndef route():\n return views.list_books()",
        "from views import list_books as own\n@app.get('/a')\ndef route():\n return own()",
        "class A:\n def get(s):\n  return list_books()\n@app.get('/a')\ndef f(a):\n return a.get()",
        (
            "class A:\n def __init__(self):\n  self.own = list_books()\n def find(self):\n"
            "  return self.own\n@app.get('/a')\ndef route():\n return A().find()"
        ),
    ],
)
def test_the_objects_are_followed_into_the_route(code, tmp_path):
    line = f"{HEAD}{code}".count("\n") + 1
    assert f"route at routes.py:{line} " in decide(tmp_path, HEAD + code)
    assert not decide(tmp_path, HEAD + code.replace("'/a'", "'/a', response_model=Out"))


def test_another_branch_of_the_route_that_loops_is_another_request(tmp_path):
    route = "import fastapi\n@app.get('/a')\ndef route(x):\n rows = session.query(Book).all()\n"
    loop = " return [one.a.name for one in rows]\n"
    assert not decide(tmp_path, "", source=route + loop)
    assert RAW in decide(tmp_path, "", source=f"{route} if x:\n  return rows\n{loop}")


def test_a_related_object_changes_only_if_the_edit_loads_below_it(tmp_path):
    route = f"{HEAD}@app.get('/a')\ndef route():\n return [one.a for one in list_books()]"
    deep = OPTION._replace(calls=(Call("options", ("selectinload(Book.a).selectinload(A.b)",)),))
    assert not decide(tmp_path, route)
    assert RAW in decide(tmp_path, route, deep)


@pytest.mark.parametrize(
    ("code", "takes_all"),
    [
        ("jsonable_encoder(list_books())", True),
        ("[vars(one) for one in list_books()]", True),
        ("map(vars, list_books())", True),
        ("map(lambda one: one.__dict__, list_books())", True),
        ("json.dumps(list_books(), default=lambda one: one.__dict__)", True),
        ("map(as_dict, list_books())", True),
        ("map(as_dict, other), map(str, list_books())", False),
        ("Base().one(list_books()[0])", True),
        ("Out(**list_books()[0].__dict__)", True),
        ("list_books()[0].to_dict()", True),
        ("inspect(list_books()[0]).unloaded", True),
        ("jsonable_encoder(other)", False),
        ("jsonable_encoder([one.id for one in list_books()])", False),
        ("list_books()[0].__dict__['id']", False),
        ("vars(list_books()[0]).get('id')", False),
        ("list_books()[0].describe()", False),
        ("json.dumps(list_books(), default=str)", False),
    ],
)
def test_code_that_takes_all_attributes_rules_it_out(code, takes_all, tmp_path):
    base = (
        "from views import list_books\nclass Base:\n def describe(self):\n  return self.id\n"
        " def one(self, book):\n  return vars(book)\n"
        " def to_dict(self):\n  return dict(self.__dict__.items())\n"
        "def as_dict(one):\n return vars(one)\n"
    )
    (tmp_path / "main.py").write_text("import fastapi\n")
    assert (WHOLE in decide(tmp_path, f"{base}def f():\n {code}")) == takes_all


@pytest.mark.parametrize("result", ["list_books()", "jsonify(list_books())"])
@pytest.mark.parametrize(("encoded", "has_diff"), [("o.__dict__", False), ("o.to_json()", True)])
def test_flask_sends_them_only_through_an_encoder(result, encoded, has_diff, tmp_path):
    encoder = f"class Provider:\n def default(self, o):\n  return {encoded}\n"
    route = f"from views import list_books\n@app.route('/a')\ndef route():\n return {result}"
    assert (not decide(tmp_path, encoder + route)) == has_diff


def test_in_django_only_a_prefetch_shows(tmp_path):
    source = "def list_books():\n return Book.objects.all()\n"
    code = f"{HEAD}[{{k: v for k, v in vars(one).items() if TEST}} for one in list_books()]"
    assert WHOLE in decide(tmp_path, code.replace("TEST", "k != '_state'"), PREFETCH, source)
    assert not decide(tmp_path, code.replace("TEST", "k != '_state'"), JOIN, source)
    assert not decide(tmp_path, code.replace("TEST", "k[0] != '_'"), PREFETCH, source)


def test_a_function_in_a_variable_may_do_anything_with_them(tmp_path):
    decorator = f"{HEAD}def give(view):\n return lambda: view({{}})"
    assert "could not be followed" in decide(tmp_path, decorator.format("list_books()"))
    assert not decide(tmp_path, decorator.format("len(list_books())"))


def test_a_test_is_no_request(tmp_path):
    assert not decide(tmp_path, f"{HEAD}vars(list_books()[0])", path="test_books.py")
    assert WHOLE in decide(tmp_path, f"{HEAD}vars(list_books()[0])", path="books.py")
