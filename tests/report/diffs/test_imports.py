"""How a diff names and imports what it needs. «Marks» enclose what it inserts."""

import pytest
from tests.support.marked_sources import OPTION, assert_inserts

BOOK, LOADER = ("shop.models", "Book"), ("sqlalchemy.orm", "selectinload")
NEEDS_BOOK = OPTION._replace(imports=(BOOK,))
IMPORT = "from shop.models import Book"


def write_query(model="Book", loader="selectinload"):
    return f"q.all()«.options({loader}({model}.a))»"


QUERY = write_query()


@pytest.mark.parametrize(
    ("head", "name"),
    [
        (IMPORT, "Book"),
        ("from .models import Tag, Book as Volume", "Volume"),
        ("from shop import Book", "Book"),
        ("from . import Book", "Book"),
        ("from . import models", "models.Book"),
        ("from shop import models as m", "m.Book"),
        ("import os, shop.models", "shop.models.Book"),
        ("import shop\nbooks = shop.Book()", "shop.Book"),
    ],
)
def test_a_model_that_is_imported_is_named_as_its_file_does(head, name, tmp_path):
    assert_inserts(tmp_path, f"{head}\ndef view():\n {write_query(name)}\n", NEEDS_BOOK)


@pytest.mark.parametrize(
    "marked",
    [
        f"from shop.models import Tag\n«{IMPORT}\n»import os\ndef view():\n {QUERY}\n",
        f"from shop.models import (\n Tag,\n)\n«{IMPORT}\n»books = {QUERY}\n",
        # At the top, a further module of the application could close a cycle of imports.
        f"import os\ndef view():\n« {IMPORT}\n» n = 1\n {QUERY}\n",
        f"async def view():\n« {IMPORT}\n» {QUERY}\n n = 1\n",
        f'def view():\n "Text."\n« {IMPORT}\n» {QUERY}\n',
        f"def view():\n« {IMPORT}\n» @cache\n def inner():\n  {QUERY}\n",
        f"def other():\n {IMPORT}\ndef view():\n« {IMPORT}\n» {QUERY}\n",
        f"import shop\ndef view():\n« {IMPORT}\n» {QUERY}\n",  # it may not export the model
        f"import forms\nforms.Book\ndef view():\n« {IMPORT}\n» {QUERY}\n",
        f"if TYPE_CHECKING:\n {IMPORT}\ndef view():\n« {IMPORT}\n» {QUERY}\n",
        f"def view():\n« {IMPORT}\n» {QUERY}\n{IMPORT}\n",
        f"def view():\n {IMPORT}\n {QUERY}\n",
        # An import further down makes the name local to the whole function.
        f"{IMPORT}\ndef view():\n« {IMPORT}\n» {QUERY}\n {IMPORT}\n",
        "import os\nbooks = q.all()\n",
        "def view(\n request): return q.all()\n",  # a line above the body would not parse
        "def view(\n books=q.all()): ...\n",
    ],
)
def test_a_model_is_imported_at_the_top_only_if_its_module_is(marked, tmp_path):
    assert_inserts(tmp_path, marked, NEEDS_BOOK)


@pytest.mark.parametrize("head", ["from .schemas import Book", "class Book: pass", "Book = 1"])
def test_a_model_whose_name_is_taken_gets_another(head, tmp_path):
    marked = f"{head}\ndef view():\n« {IMPORT} as BookModel\n» {write_query('BookModel')}\n"
    assert_inserts(tmp_path, marked, NEEDS_BOOK)


@pytest.mark.parametrize(
    ("path", "home"),
    [
        ("shop/models.py", "shop.models"),
        ("shop/models/__init__.py", "shop.models"),
        ("src/shop/models.py", "shop.models"),
        ("models.py", "shop.models"),
        ("app.py", "__main__"),
    ],
)
def test_a_file_never_imports_from_itself(path, home, tmp_path):
    edit = OPTION._replace(imports=((home, "Book"),))
    assert_inserts(tmp_path, f"class Book: pass\ndef view():\n {QUERY}\n", edit, path=path)
    nested = "def make():\n class Book: pass\ndef view():\n q.all()\n"
    assert_inserts(tmp_path, nested, edit, path=path)


def test_the_models_of_another_app_are_another_module(tmp_path):
    marked = f"def view():\n« {IMPORT}\n» {QUERY}\n"
    assert_inserts(tmp_path, marked, NEEDS_BOOK, path="workshop/models.py")


@pytest.mark.parametrize("other", [("", "Tag"), ("bank.models", "Book")])
def test_there_is_no_diff_with_a_model_that_its_name_cannot_import(other, tmp_path):
    source = f"{IMPORT}\nfrom . import Tag\ndef view():\n q.all()\n"
    assert_inserts(tmp_path, source, OPTION._replace(imports=(BOOK, other)))


@pytest.mark.parametrize(
    "head",
    [
        "import os\nimport sqlalchemy\n«{}\n»import yaml\ndef view():\n",
        "from sqlalchemy import select\n«{}\n»from yaml import load\ndef view():\n",
        "import os\nimport yaml\n«{}\n»def view():\n",
        "def view():\n« {}\n»",
    ],
)
def test_a_loader_is_imported_beside_sqlalchemy(head, tmp_path):
    marked = head.format("from sqlalchemy.orm import selectinload") + f" {QUERY}\n"
    assert_inserts(tmp_path, marked, OPTION._replace(imports=(LOADER,)))


def test_the_setup_is_imported_and_spelled_like_the_loader(tmp_path):
    imports = BOOK, ("sqlalchemy.orm", "configure_mappers"), LOADER
    edit = OPTION._replace(imports=imports, setup="configure_mappers()")
    marked = (
        "import sqlalchemy\n«from sqlalchemy.orm import configure_mappers, selectinload\n»"
        f"def view():\n« {IMPORT}\n configure_mappers()\n» {QUERY}\n"
    )
    assert_inserts(tmp_path, marked, edit)
    query = write_query(loader="orm.selectinload")
    marked = f"from sqlalchemy import orm\n{IMPORT}\ndef f():\n« orm.configure_mappers()\n» {query}"
    assert_inserts(tmp_path, marked, edit)


def test_nothing_is_imported_for_a_call_that_cannot_be_edited(tmp_path):
    edit = NEEDS_BOOK._replace(position="before")
    assert_inserts(tmp_path, "def view():\n super().all()\n", edit)
