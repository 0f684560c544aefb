"""A gym in Django, for the tests in `with_django.py`."""

import os
from contextlib import nullcontext
from datetime import UTC, datetime
from unittest import mock

import django
from common import IS_SQLITE
from django.conf import settings

SQLITE = {"ENGINE": "django.db.backends.sqlite3", "NAME": "file:gym?mode=memory&cache=shared"}
POSTGRES = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ.get("PGDATABASE")}
settings.configure(
    DATABASES={"default": SQLITE if IS_SQLITE else POSTGRES | {"OPTIONS": {"pool": True}}},
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    SECRET_KEY="none",
    MEDIA_ROOT="media",
    TIME_ZONE="UTC",
    EMAIL_BACKEND="django.core.mail.backends.locmem.EmailBackend",
)
django.setup()

from django.core.mail import send_mail
from django.db import connection, models
from django.db.models import F
from django.db.models.functions import Lower
from django.http import HttpResponse
from django.urls import path


class Model(models.Model):
    class Meta:
        abstract, app_label = True, "gym"


class Member(Model):
    name = models.TextField(default="first")
    visits = models.IntegerField(default=3)
    is_welcomed = models.BooleanField(default=False)
    password = models.TextField(default="old secret")
    paid_until = models.DateTimeField(default=datetime(2040, 1, 1, tzinfo=UTC))
    history = models.JSONField(default=list)

    def save(self, **options):
        super().save(**options)


class Locker(Model):
    member = models.ForeignKey(Member, models.CASCADE)
    note = models.TextField(default="")
    made = models.DateTimeField(auto_now_add=True)


class Badge(Model):
    member = models.OneToOneField(Member, models.CASCADE)


class Course(Model):
    note = models.TextField()

    class Meta(Model.Meta):
        constraints = (models.UniqueConstraint(Lower("note"), name="one_course"),)


with connection.schema_editor() as editor:
    for model in (Member, Locker, Badge, Course):
        editor.create_model(model)


def visit(members=Member.objects):
    member = members.get(pk=1)
    member.visits += 1
    member.save(update_fields=["visits"])


def visit_safely(pk=1):
    member = Member.objects.get(pk=pk)
    member.visits = F("visits") + 1
    member.save(update_fields=["visits"])


def check_in(request):
    visit()
    return HttpResponse()


async def check_in_later(request):
    member = await Member.objects.aget(pk=1)
    await Member.objects.filter(pk=1).aupdate(visits=member.visits + 1)
    return HttpResponse()


def welcome(greet):
    if not Member.objects.get(pk=1).is_welcomed:
        Member.objects.filter(pk=1).update(is_welcomed=True)
        greet()


def greet_by_mail():
    send_mail("Welcome", "", "gym@example.org", ["member@example.org"])


def locking():
    """The setting that the advice for SQLite needs."""
    options = connection.settings_dict["OPTIONS"]
    return mock.patch.dict(options, transaction_mode="IMMEDIATE") if IS_SQLITE else nullcontext()


def set_visits(request):
    Member.objects.filter(pk=1).update(visits=request.POST["visits"])
    return HttpResponse()


urlpatterns = [
    path("form", lambda _: HttpResponse(Member.objects.count())),
    path("set", set_visits),
    path("in", check_in),
    path("later", check_in_later),
]
