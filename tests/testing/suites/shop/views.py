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


def look_up_once_each():
    first, last = Author.objects.values_list("id", flat=True)
    names = [Author.objects.get(id=first).name]
    names.append(Author.objects.get(id=last).name)
    names.append(Book.objects.first().author.name)
    Author.objects.update(name="new")
    names.append(Author.objects.get(id=first).name)
    return [*names, Book.objects.last().editor.name]


def prefetch_one_table():
    paths = "books__editor__books__editor__books__editor", "edited__author__edited__author"
    return Author.objects.prefetch_related(*paths).first().name


def list_roles():
    return [(book.author.name, book.editor.name) for book in Book.objects.select_related("editor")]


def ask_one_row_twice():
    book, *_others = Book.objects.all()
    for author_id in Author.objects.values_list("id", flat=True).order_by("-id"):
        book.author_id = author_id
        author = book.author
    return [author.books.filter(id=-n).count() for n in (1, 2)]


class Form:
    def save(self):
        return list_authors()


def show_book(_request, number):
    return JsonResponse({"author": Book.objects.get(id=number).author_id})


def wait(_request):
    n_books = Book.objects.count()
    from time import sleep

    sleep(0.7)
    return JsonResponse({"books": n_books, "authors": Author.objects.count()})


urlpatterns = [
    path("authors", lambda _request: JsonResponse({"names": list_authors()})),
    path("crash", show_book, {"number": 0}),
    path("slow", wait),
]
