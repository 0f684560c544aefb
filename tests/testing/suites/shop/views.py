from django.http import JsonResponse
from django.urls import path

from shop.models import Author, Book


def list_authors():
    return [book.author.name for book in Book.objects.all()]


def count_books(author):
    return author.books.count()


def count_all_books():
    return [count_books(author) for author in Author.objects.all()]


def select_books():
    return Book.objects.order_by("id")


def name_authors(books):
    return [book.author.name for book in books]


def list_joined():
    return name_authors(Book.objects.select_related("author"))


def count_twice():
    first, *_others = Author.objects.all()
    return count_books(first), count_books(first)


def name_ends():
    first, *_others, last = Book.objects.all()
    names = [first.author.name]
    return [*names, last.author.name]


def name_two_queries():
    return str(Book.objects.first()), str(Book.objects.last())


def name_both_roles():
    book, *_others = Book.objects.all()
    return book.author.name, book.editor.name


urlpatterns = [path("authors", lambda _request: JsonResponse({"names": list_authors()}))]
