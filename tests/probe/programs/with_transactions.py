"""Django views with mistakes in their transactions, and their fixes. A comment marks each finding.

The arguments are the folder of PostgreSQL's socket, and the socket of Redis.
"""

import sys
import threading

import django
from celery import Celery
from django.conf import settings
from django.core.cache import cache
from django.db import IntegrityError, connection, models, transaction
from django.http import HttpResponse
from django.test import Client
from django.urls import path

postgres = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "test"}
redis = {"BACKEND": "django.core.cache.backends.redis.RedisCache"}
settings.configure(
    ALLOWED_HOSTS=["*"],
    SECRET_KEY="test",
    ROOT_URLCONF=__name__,
    DATABASES={"default": {**postgres, "HOST": sys.argv[1]}},
    CACHES={"default": {**redis, "LOCATION": f"unix://{sys.argv[2]}"}},
)
django.setup()
queue, both_hold_a_lock = Celery("club", broker="memory://"), threading.Barrier(2)


class Member(models.Model):
    points = models.IntegerField(default=0)

    class Meta:
        app_label = "club"


@queue.task(name="welcome")
def welcome():
    pass


@transaction.atomic
def signup(request):
    Member.objects.create()
    welcome.delay()  # finds: pattern.sent_before_commit
    return HttpResponse()


@transaction.atomic
def reset(request):
    Member.objects.update(points=0)
    cache.set("member:1", 0)  # finds: pattern.sent_before_commit
    return HttpResponse()


@transaction.atomic
def careful(request):
    Member.objects.create()
    cache.add("busy:member:1", 1)
    cache.get_or_set("member:2", 0)
    welcome.apply()
    cache.delete("busy:member:1")
    transaction.on_commit(welcome.delay)
    return HttpResponse()


def plain(request):
    try:
        with transaction.atomic():
            Member.objects.create(pk=1)
    except IntegrityError:
        Member.objects.filter(pk=1).update(points=1)
    welcome.delay()
    return HttpResponse()


@transaction.atomic
def swap(request, first):
    Member.objects.filter(pk=first).update(points=2)
    both_hold_a_lock.wait()
    Member.objects.filter(pk=3 - first).update(points=2)  # finds: pattern.database_deadlock
    return HttpResponse()


def post(url):
    Client(raise_request_exception=False).post(url)


urlpatterns = [path(view.__name__, view) for view in (signup, reset, careful, plain)]
urlpatterns.append(path("swap/<int:first>", swap))
with connection.schema_editor() as editor:
    editor.create_model(Member)
for url in ("/signup", "/careful", "/plain"):
    post(url)
with transaction.atomic():  # as in a TestCase
    for url in ("/reset", "/careful", "/plain"):
        post(url)
    transaction.set_rollback(True)
other = threading.Thread(target=post, args=["/swap/1"])
other.start()
post("/swap/2")
other.join()
with connection.schema_editor() as editor:
    editor.delete_model(Member)
cache.delete_many(["member:1", "member:2"])
