"""The widgets in the rows of Django's admin. It prints as django_shelf.py does."""

import json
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

from django.apps import apps
from django.contrib import admin
from django.contrib.auth.models import User
from django.db import connection, models
from django.test import Client
from django.urls import path


def log_in(respond):
    def middleware(request):
        request.user = User(pk=1, is_staff=True, is_superuser=True)
        return respond(request)

    return middleware


class Country(models.Model):
    pass


class Author(models.Model):
    country = models.ForeignKey(Country, models.CASCADE)

    def __str__(self):
        return f"{self.pk} of {self.country}"


class Shelf(models.Model):
    pass


class Book(models.Model):
    shelf = models.ForeignKey(Shelf, models.CASCADE)
    author = models.ForeignKey(Author, models.CASCADE)
    country = models.ForeignKey(Country, models.CASCADE)


class Boxes(admin.TabularInline):
    model, fields, extra = Book, ("author",), 0


class Labels(admin.TabularInline):
    model, fields, extra, raw_id_fields = Book, ("shelf",), 0, ("shelf",)


class Listing(admin.ModelAdmin):
    list_display, list_editable = ("id", "shelf"), ("shelf",)


class Shelves(admin.ModelAdmin):
    inlines = (Boxes,)


class Countries(admin.ModelAdmin):
    inlines = (Labels,)


def visit(name):
    sent = []
    with connection.execute_wrapper(lambda run, sql, *rest: sent.append(sql) or run(sql, *rest)):
        response = Client().get(f"/admin/__main__/{name}")
    assert response.status_code == 200, name
    return len(sent) - sent.count("BEGIN"), re.sub(r"\w{64}", "", response.content.decode())


for model, own in ((Shelf, Shelves), (Country, Countries), (Book, Listing)):
    admin.site.register(model, own)
urlpatterns = [path("admin/", admin.site.urls)]
with connection.schema_editor() as editor:
    for model in apps.get_models():
        editor.create_model(model)
shelves = [Shelf.objects.create() for _ in range(12)]
countries = [Country.objects.create() for _ in range(3)]
authors = [Author.objects.create(country=country) for country in countries]
for shelf in shelves:
    Book.objects.create(shelf=shelves[0], author=authors[0], country=countries[1])
    Book.objects.create(shelf=shelf, author=authors[0], country=countries[0])
json.dump({name: visit(name) for name in ("shelf/1/change/", "country/1/change/", "book/")}, sys.stdout)
