"""Loops in Django. `# fix: NAME` marks the place of each; it prints the queries and the answers."""

import json
import multiprocessing
import re
import sys

import django
from django.conf import settings

settings.configure(
    ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    DEFAULT_AUTO_FIELD="django.db.models.AutoField",
    INSTALLED_APPS=[__name__, *(f"django.contrib.{n}" for n in ("admin", "auth", "contenttypes"))],
    MIDDLEWARE=[f"{__name__}.log_in"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="-",
    STATIC_URL="/static/",
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}],
)
django.setup()

from asgiref.sync import sync_to_async
from django import forms
from django.apps import apps
from django.contrib import admin
from django.contrib.auth.models import User
from django.contrib.contenttypes.fields import GenericForeignKey, GenericRelation
from django.contrib.contenttypes.models import ContentType
from django.core.paginator import Paginator
from django.db import connection, models
from django.db.models import Count, Exists, OuterRef, Prefetch, Q, Subquery, Sum
from django.db.models.functions import Coalesce
from django.http import JsonResponse
from django.shortcuts import get_object_or_404, render
from django.test import Client
from django.urls import path
from django.views.generic import ListView


class Named(models.Model):
    name = models.TextField()

    class Meta:
        abstract = True

    @classmethod
    def load_all(cls):
        return list(cls.objects.order_by("id"))


class Country(Named):
    pass


class Author(Named):
    country = models.ForeignKey(Country, models.CASCADE)

    class Meta:
        ordering = ("-name",)

    def __str__(self):
        return f"{self.name} of {self.country.name}"


class Portrait(Named):
    author = models.OneToOneField(Author, models.CASCADE, related_query_name="picture")


class Prize(Named):
    author = models.ForeignKey(Author, models.CASCADE)


class Tag(Named):
    class Meta:
        ordering = ("id",)

    def list_authors(self):
        return [book.author.name for book in self.book_set.all()]


class Star(Named):
    content_type = models.ForeignKey(ContentType, models.CASCADE)
    object_id = models.IntegerField()
    item = GenericForeignKey()


class Published(models.QuerySet):
    def recent(self):
        return self.filter(year__gt=2)


class Visible(models.Manager.from_queryset(Published)):
    def get_queryset(self):
        return super().get_queryset().exclude(name="hidden")


class Book(Named):
    author = models.ForeignKey(Author, models.CASCADE)
    printed_in = models.ForeignKey(Country, models.DO_NOTHING, db_constraint=False)
    tags = models.ManyToManyField(Tag)
    stars = GenericRelation(Star)
    year = models.IntegerField()
    objects = Visible()


class Novel(Book):
    pass


urlpatterns = []


def route(view):
    urlpatterns.append(path(view.__name__, lambda _request: JsonResponse([*view()], safe=False)))


def name_authors(books):
    return [book.author.name for book in books]


def select_books():
    return Book.objects.order_by("id")


def sort_any(objects):
    return objects.order_by("name")


@route
def whole_path():
    books = Book.objects.order_by("-id")[:10]  # fix: whole_path
    return [[str(book.author), [tag.name for tag in book.tags.all()], book.tags.count()] for book in books]


@route
def branch(word="b"):
    books = select_books().filter(year__gt=0)  # fix: branch
    if word:
        books = books.filter(name__contains=word)
    return name_authors(Paginator(books, 8).page(1))


@route
def helper():
    return name_authors(select_books())  # fix: helper


@route
def any_model():
    books = sort_any(Book.objects.all())  # fix: any_model
    return [*name_authors(books), len(sort_any(Tag.objects.all()))]


@route
def own_method():
    return name_authors(Book.objects.recent())  # fix: own_method


@route
def two_lists():
    lists = {
        "old": Book.objects.filter(year__lt=6).order_by("id"),  # fix: two_lists
        "new": Book.objects.filter(year__gt=5).order_by("id"),  # fix: two_lists
    }
    return map(name_authors, lists.values())


@route
def joined():
    books = Book.objects.order_by("id").select_related("author")  # fix: joined
    return [book.author.portrait.name for book in books]


@route
def all_joins():
    return [author.portrait.name for author in Author.objects.select_related()]  # fix: all_joins


@route
def no_constraint():
    return [book.printed_in.name for book in Book.objects.all()]  # fix: no_constraint


@route
def only():
    return name_authors(Book.objects.only("author"))  # fix: only


@route
def unordered_page():
    return name_authors(Book.objects.all()[:8])  # fix: unordered_page


@route
def union():
    old = Book.objects.filter(year__lt=4)  # fix: union
    return name_authors(old.union(Book.objects.filter(year__gt=7)).order_by("id"))


@route
def streamed():
    return name_authors(Book.objects.order_by("id").iterator())  # fix: streamed


@route
def inherited():
    return name_authors(Novel.objects.order_by("id"))  # fix: inherited


@route
def inherited_child():
    return [one.novel.year for one in Novel.objects.order_by("id")]  # fix: inherited_child


@route
def raw_condition():
    return name_authors(Book.objects.extra(where=["id > 2"]))  # fix: raw_condition


@route
def generic_key():
    return [star.item.name for star in Star.objects.all()]  # fix: generic_key


@route
def generic_relation():
    return [len(book.stars.all()) for book in Book.objects.order_by("id")]  # fix: generic_relation


@route
def prefetched():
    tags = Tag.objects.prefetch_related("book_set")  # fix: prefetched
    return [tag.list_authors() for tag in tags]


@route
def own_prefetch():
    books = Book.objects.order_by("id")  # fix: own_prefetch
    return [tag.list_authors() for tag in Tag.objects.prefetch_related(Prefetch("book_set", books))]


@route
def one_owner():
    tag = Tag.objects.get(pk=1)
    return name_authors(tag.book_set.all())  # fix: one_owner


@route
def in_model():
    return Tag.objects.get(pk=1).list_authors()  # fix: in_model


def template(request):
    tag = get_object_or_404(Tag, pk=1)  # fix: template
    return render(request, "books.html", {"object_list": tag.book_set.all})


async def awaited(request):
    books = [book async for book in Book.objects.order_by("id")]  # fix: awaited
    return JsonResponse(await sync_to_async(name_authors)(books), safe=False)


async def awaited_one(request):
    tag = await Tag.objects.aget(pk=1)  # fix: awaited_one
    return JsonResponse(await sync_to_async(tag.list_authors)(), safe=False)


class ByModel(ListView):  # fix: by_model
    model, ordering, template_name = Book, "id", "books.html"


class Declared(ListView):
    queryset = Book.objects.order_by("id")  # fix: declared
    template_name = "books.html"


class Sorting:
    def get_queryset(self):
        return super().get_queryset().order_by("id")


class Overridden(Sorting, ListView):
    model, template_name = Book, "books.html"

    def get_queryset(self):
        return super().get_queryset().filter(year__gt=0)  # fix: overridden


class Listing(admin.ModelAdmin):  # fix: admin/__main__/book/
    list_display, list_select_related = ("name", "author", "printed_in"), ("author", "printed_in")


class AsList:
    def get_queryset(self):
        return list(super().get_queryset())


class Evaluated(AsList, ListView):  # fix: evaluated
    model, template_name = Book, "books.html"


def load_shared():
    return list(Book.objects.order_by("id"))  # fix: shared


@route
def shared():
    return [str(book.author) for book in load_shared()]


@route
def shared_too():
    return [len(book.tags.all()) for book in load_shared()]


@route
def shared_without_loop():
    return [book.name for book in load_shared()]


def choose(is_book):
    if is_book:
        return Book.objects.all()  # fix: one_of_two
    return Tag.objects.all()


@route
def one_of_two():
    return name_authors(choose(is_book=True).order_by("id"))


@route
def streamed_owner():
    tag, *_others = Tag.objects.all()
    books = tag.book_set.iterator(chunk_size=100)  # fix: streamed_owner
    return name_authors(books)


@route
def in_chunks():
    return [len(book.tags.all()) for book in Book.objects.iterator(chunk_size=2000)]  # fix: in_chunks


# These get no diff.


def select_slim():
    return [Book.objects.order_by("id")]  # fix: deferred_elsewhere


@route
def deferred_elsewhere():
    return name_authors(*select_slim())


@route
def deferring():
    return [book.name for book in select_slim()[0].only("name")]


def load_winners():
    return list(Author.objects.all())  # fix: stale_elsewhere


@route
def stale_elsewhere():
    return [len(author.prize_set.all()) for author in load_winners()]


@route
def awarding():
    author = load_winners()[0]
    Prize.objects.create(author=author)
    return [author.prize_set.count()]


def select_tagged():
    return [Book.objects.all()]  # fix: prefetched_elsewhere


@route
def prefetched_elsewhere():
    return [len(book.tags.all()) for book in select_tagged()[0]]


@route
def prefetching():
    return [len(select_tagged()[0].prefetch_related(Prefetch("tags", Tag.objects.all())))]


@route
def refreshed():
    return [book.refresh_from_db() or book.author.name for book in Book.objects.all()]  # fix: refreshed


@route
def one_of_two_returns(is_staff=True):
    books = Book.objects.order_by("id")  # fix: one_of_two_returns
    if is_staff:
        return [book.author.name for book in books.filter(year__gt=0)]
    return [book.author.name for book in books.filter(year=0)]


@route
def after_early_return(word=""):
    books = Book.objects.order_by("id")
    if word:
        return [books.count()]
    return [book.author.name for book in books.filter(year__gt=0)]  # fix: after_early_return


def list_for(is_staff):
    if is_staff:
        return Book.objects.order_by("id")  # fix: twin_returns
    return Book.objects.filter(year=0)


@route
def twin_returns():
    return [book.author.name for book in list_for(True)]


@route
def prefetch_is_there():
    books = Book.objects.prefetch_related("tags")  # fix: prefetch_is_there
    return [[*one.tags.values_list("id", flat=True)] for one in books]


class Filtering(admin.ModelAdmin):  # fix: admin/__main__/prize/
    list_filter = ("author",)


class BookForm(forms.ModelForm):  # fix: form
    class Meta:
        model, fields = Book, ("author",)


@route
def form():
    return [BookForm().as_p()]


@route
def base_class():
    return name_authors(Book.load_all())  # fix: base_class


@route
def streamed_collection():
    return [len(book.tags.all()) for book in Book.objects.all().iterator()]  # fix: streamed_collection


@route
def count():
    return [(one.name, one.prize_set.filter(id__gt=2).count()) for one in Author.objects.all()]  # fix: count


@route
def count_after_join():
    return [one.tags.count() for one in Book.objects.filter(tags=1).all()]  # fix: count_after_join


@route
def two_counts():
    return [(one.tags.count(), one.stars.count()) for one in Book.objects.order_by("id").all()]  # fix: two_counts


@route
def count_below():
    return [one.author.book_set.count() for one in Portrait.objects.all()]  # fix: count_below


@route
def exists():
    return [one.tags.filter(id=2).exists() for one in Book.objects.all()]  # fix: exists


@route
def aggregate():
    return [one.book_set.aggregate(n=Sum("year"))["n"] for one in Author.objects.all()]  # fix: aggregate


@route
def first():
    return [one.book_set.order_by("-year").first().name for one in Author.objects.all()]  # fix: first


@route
def values():
    return [[*one.tags.values_list("id", flat=True)] for one in Book.objects.all()]  # fix: values


@route
def column():
    return [one.year for one in Book.objects.only("name")]  # fix: column


@route
def lookup():
    return [Author.objects.get(pk=n).name for n in range(1, 7)]  # fix: lookup


@route
def same_values():
    return [Tag.objects.get(name="t1").id + n for n in range(6)]  # fix: same_values


@route
def own_count():
    return [Book.objects.filter(author=n).count() for n in range(1, 7)]  # fix: own_count


@route
def other_loop():
    tag = Tag.objects.get(pk=1)
    return [len(tag.book_set.filter(year=n)) for n in range(6)]  # fix: other_loop


@route
def writing():
    for book in Book.objects.order_by("id"):  # fix: writing
        yield book.author.name
        if book.id == 4:
            Author.objects.update(name="changed")


@route
def save():
    countries = [Country(n, "changed") for n in range(1, 7)]
    [one.save() for one in countries]  # fix: save
    return Country.objects.values_list()


@route
def create():
    [Country.objects.create(name=n) for n in "abcdef"]  # fix: create
    return Country.objects.values_list()


@route
def delete():
    [Star(n).delete() for n in range(1, 7)]  # fix: delete
    return Star.objects.values_list("id")


def log_in(respond):
    def middleware(request):
        request.user = User(pk=1, is_staff=True, is_superuser=True)
        return respond(request)

    return middleware


def fill():
    with connection.schema_editor() as editor:
        [*map(editor.create_model, apps.get_models())]
    tags = [Tag.objects.create(name=f"t{n}") for n in range(3)]
    for n in range(6):
        country = Country.objects.create(name=f"c{n}")
        author = Author.objects.create(name=f"a{n}", country=country)
        Star.objects.create(item=Portrait.objects.create(name=f"p{n}", author=author))
        Prize.objects.create(author=author)
        for year in (2 * n, 2 * n + 1):
            book = Novel.objects.create(name=f"b{year}", author=author, printed_in=country, year=year)
            book.tags.set(tags[: 1 + year % 3])
            Star.objects.create(item=book.book_ptr)


def visit(name):
    """The wrapper also stands between each lazy load and its query."""
    sent = []
    with connection.execute_wrapper(lambda run, sql, *rest: sent.append(sql) or run(sql, *rest)):
        response = Client().get(f"/{name}")
    assert response.status_code == 200, name
    return len(sent) - sent.count("BEGIN"), re.sub(r"\w{64}", "", response.content.decode())


def visit_all(names):
    """If routes are named, each is the first request of a process, which is forked to save time."""
    if not sys.argv[1:]:
        return {name: visit(name) for name in names}
    answers = {}
    for name in sys.argv[1:]:
        with multiprocessing.get_context("fork").Pool(1) as pool:
            answers[name] = pool.apply(visit, [name])
    return answers


admin.site.register(Book, Listing)
admin.site.register(Prize, Filtering)
admin.site.register(Author)  # fix: admin/__main__/author/
urlpatterns[:0] = [
    *(path(view.__name__, view) for view in (template, awaited, awaited_one)),
    path("by_model", ByModel.as_view()),
    path("evaluated", Evaluated.as_view()),
    path("declared", Declared.as_view()),
    path("overridden", Overridden.as_view()),
]
names = ["admin/__main__/book/", "admin/__main__/author/", "admin/__main__/prize/", *(str(one.pattern) for one in urlpatterns)]
urlpatterns.append(path("admin/", admin.site.urls))
if __name__ == "__main__":
    fill()
    json.dump(visit_all(names), sys.stdout)
