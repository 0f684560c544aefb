import os
from unittest import mock

from asgiref.sync import sync_to_async
from django.db import IntegrityError
from django.template.loader import render_to_string
from django.test import TestCase
from opentelemetry.sdk.trace import TracerProvider
from shop import views
from shop.models import Author, Book, Series


class Filled(TestCase):
    n_rows = 2

    def setUp(self):
        for n in range(self.n_rows):
            author = Author.objects.create(name=str(n))
            Book.objects.create(author=author, editor=author)


class OneBug(Filled):
    def test_function(self):
        assert views.list_authors() == ["0", "1"]

    def test_request(self):
        assert self.client.get("/authors").json() == {"names": ["0", "1"]}

    async def test_other_thread(self):
        assert (await self.async_client.get("/authors")).status_code == 200

    def submit(self):
        return views.Form().save()

    def test_helper(self):
        assert self.submit()

    async def test_own_thread(self):
        assert await sync_to_async(lambda: len(views.list_authors()))() == 2

    def test_without_variables(self):
        with mock.patch.dict(os.environ, clear=True):
            assert views.list_authors()


class OtherBugs(Filled):
    def test_collections(self):
        assert views.count_all_books() == [1, 1]
        assert views.list_authors()

    def test_method(self):
        author = Author.objects.first()
        Book.objects.update(author=author)
        assert author.list_editors() == ["0", "1"]

    def test_roles(self):
        assert views.list_roles() == [("0", "0"), ("1", "1")]

    def test_template(self):
        assert render_to_string("books.html", {"books": views.select_books()}) == "01\n"


class NoLoops(Filled):
    def test_twins(self):
        assert views.list_joined() == views.name_ends() == [*views.name_two_queries()]
        assert views.ask_one_row_twice() == [0, 0]
        assert views.count_twice() == (1, 1)
        assert views.name_both_roles() == ("0", "0")

    def test_constant_number(self):
        assert len(views.look_up_once_each()) == 5
        assert views.prefetch_one_table() == "new"

    def make_series(self):
        return Series.objects.create()

    def test_own_factory(self):
        assert self.make_series().id

    def test_own_query(self):
        assert views.name_authors(Book.objects.all()) == ["0", "1"]


class OwnLoads(Filled):
    n_rows = 6

    def check_names(self, books):
        for book in books:
            assert book.editor.name == str(book)

    def test_assertions(self):
        books = list(views.select_books())
        assert books[0].author.name == "0"
        assert books[1].author.name == "1"
        assert books[2].author.name == "2"
        assert books[3].author.name == "3"
        assert books[4].author.name == "4"

    def test_loops(self):
        assert [book.author.name for book in views.select_books()] == [*"012345"]
        assert [str(book) for book in views.select_books()] == [*"012345"]
        self.assertQuerySetEqual(views.select_books(), [*"012345"], str)
        self.check_names(views.select_books())

    async def test_own_loop_on_a_thread(self):
        assert await sync_to_async(lambda: [book.author for book in views.select_books()])()

    def test_own_span(self):
        with TracerProvider().get_tracer("tests").start_as_current_span("check"):
            assert all(book.author.name for book in views.select_books())

    def test_own_error(self):
        with self.assertRaises(IntegrityError):  # noqa: PT027 - Django's runner has it too
            Book.objects.create()
