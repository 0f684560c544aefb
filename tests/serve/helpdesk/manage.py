"""Tickets in Django. With URLs as its arguments, it requests them itself."""

import sys
import time
from pathlib import Path

import django
from django.conf import settings
from django.core.management import execute_from_command_line
from django.db import connection, models
from django.http import JsonResponse
from django.shortcuts import render
from django.test import Client
from django.urls import path
from serializers import describe

from data import FILE

settings.configure(
    ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": FILE}},
    DEFAULT_AUTO_FIELD="django.db.models.AutoField",
    INSTALLED_APPS=[__name__],
    ROOT_URLCONF=__name__,
    SECRET_KEY="only for a test",
    TEMPLATES=[
        {
            "BACKEND": "django.template.backends.django.DjangoTemplates",
            "DIRS": [Path(__file__).with_name("templates")],
        }
    ],
)
django.setup()
warmed = []


class Author(models.Model):
    name = models.TextField()

    class Meta:
        db_table = "author"


class Queue(models.Model):
    name = models.TextField()

    class Meta:
        db_table = "queue"


class Ticket(models.Model):
    author = models.ForeignKey(Author, models.CASCADE)
    queue = models.ForeignKey(Queue, models.CASCADE)

    class Meta:
        db_table = "ticket"


class Note(models.Model):
    name = models.TextField()
    ticket = models.ForeignKey(Ticket, models.CASCADE, related_name="notes")

    class Meta:
        db_table = "note"


def list_tickets(request):
    tickets = Ticket.objects.filter(id__lte=request.GET.get("last", 25))
    return JsonResponse({"tickets": [describe(ticket) for ticket in tickets]})


def show_board(request):
    return render(request, "board.html", {"tickets": Ticket.objects.all()})


def list_names(_request):
    cursor = connection.cursor()
    ids = cursor.execute("SELECT author_id FROM ticket").fetchall()
    rows = [cursor.execute("SELECT name FROM author WHERE id = %s", one).fetchone() for one in ids]
    return JsonResponse({"names": rows})


def choose_writer(name):
    return {"csv": "a writer"}[name]


def export(request):
    return JsonResponse({"writer": choose_writer(request.GET.get("format", "pdf"))})


def warm_up(_request):
    warmed[:] = warmed or [time.sleep(0.7)]
    return JsonResponse({})


urlpatterns = [
    path("tickets", list_tickets),
    path("archive", list_tickets),
    path("board", show_board),
    path("names", list_names),
    path("export", export),
    path("warm", warm_up),
]

if sys.argv[1].startswith("/"):
    for url in sys.argv[1:]:
        Client(raise_request_exception=False).get(url)
else:
    execute_from_command_line(sys.argv)
