"""A club in Django with a race of each rank. `DRIVER` chooses its database.

Each `# fix:` has the text that replaces its line.
"""

import os
import socket
import sys
import time
from types import SimpleNamespace

import django
from django.conf import settings

SQLITE = {"ENGINE": "django.db.backends.sqlite3", "NAME": "club.db"}
POSTGRES = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ.get("PGDATABASE")}
CACHE = {
    "BACKEND": "django.core.cache.backends.redis.RedisCache",
    "LOCATION": f"redis://127.0.0.1:{os.environ.get('REDIS')}",
}
settings.configure(
    DATABASES={"default": SQLITE if os.environ["DRIVER"] == "sqlite" else POSTGRES},
    CACHES={"default": CACHE},
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    SECRET_KEY="none",
)
django.setup()

from django.core.asgi import get_asgi_application  # noqa: F401 - for uvicorn
from django.core.cache import cache
from django.core.management import execute_from_command_line
from django.db import connection, models, transaction
from django.db.models import F
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import path
from django.utils import timezone


class Model(models.Model):
    class Meta:
        abstract, app_label = True, "club"


class Member(Model):
    name = models.TextField(default="first")
    fee = models.IntegerField(default=30)
    visits = models.IntegerField(default=3)
    password = models.TextField(default="the old secret")
    last_seen = models.DateTimeField(null=True)

    def save(self, update_fields=None):
        super().save(update_fields=update_fields)


class Voucher(Model):
    is_used = models.BooleanField(default=False)


class Seat(Model):
    guest = models.TextField(default="")


class Locker(Model):
    name = models.TextField()


class Tag(Model):
    name = models.TextField(unique=True)


class AuditLog(Model):
    pass


def make_tables():
    with connection.schema_editor() as editor:
        for model in (Member, Voucher, Seat, Locker, Tag, AuditLog):
            editor.create_model(model)


def make_rows():
    Member.objects.bulk_create([Member(pk=1), Member(pk=2)])
    Voucher.objects.bulk_create([Voucher(pk=1), Voucher(pk=2)])


def answer(status=200):
    return HttpResponse(status=status)


def redeem(request, pk):
    voucher = Voucher.objects.get(pk=pk)
    if voucher.is_used:
        return answer(409)
    found = Voucher.objects.filter(pk=pk)  # fix: found = Voucher.objects.filter(pk=pk, is_used=0)
    n = found.update(is_used=True)
    if n:
        Member.objects.filter(pk=2).update(fee=F("fee") - 5)
    return answer(200 if n else 409)


def book(request):
    if Seat.objects.count() >= 4:
        return answer(409)
    Seat.objects.create()
    return answer(201)


def invite(request):
    """A guest can come only once, so no single request reaches the limit."""
    guests = Seat.objects.exclude(guest="")
    if guests.count() >= 5:
        return answer(409)
    if not guests.filter(guest=request.POST["guest"]).update(guest=request.POST["guest"]):
        Seat.objects.create(guest=request.POST["guest"])
    return answer()


def rename(request, pk):
    member = Member.objects.get(pk=pk)
    member.name = request.POST["name"]
    member.save()  # fix: member.save(update_fields=["name"])
    return answer()


def set_password(request, pk):
    Member.objects.filter(pk=pk).update(password=request.POST["password"])
    return answer()


def visit(request, pk):
    member = Member.objects.get(pk=pk)
    member.visits += 1  # fix: member.visits = F("visits") + 1
    member.save(update_fields=["visits"])
    return answer()


def show_home(request, pk):
    member = Member.objects.get(pk=pk)
    member.last_seen = timezone.now()
    member.save(update_fields=["last_seen"])
    return answer()


def rent(request):
    Locker.objects.get_or_create(name=request.POST["name"])
    return answer()


def add_tag(request):
    if Tag.objects.filter(name="jazz").exists():
        return answer(409)
    Tag.objects.create(name="jazz")
    return answer(201)


def withdraw(request, pk):
    get_object_or_404(Voucher, pk=pk).delete()
    AuditLog.objects.create()
    return answer(204)


@transaction.atomic
def charge(request):
    for pk in request.POST.getlist("member"):
        Member.objects.filter(pk=pk).update(fee=F("fee") + 1)
    return answer()


def discount(request):
    """It needs what Redis had before it."""
    if cache.get("open") != "yes":
        return answer(403)
    member = Member.objects.get(pk=2)
    member.fee -= 1
    member.save(update_fields=["fee"])
    return answer()


def open_discounts(request):
    cache.set("open", "yes")
    return answer()


def announce(request):
    Seat.objects.create()
    socket.create_connection(("127.0.0.1", int(request.get_port()))).close()
    return answer()


def write_directly(request):
    import sqlite3

    with sqlite3.connect("other.db") as other:
        other.execute("CREATE TABLE IF NOT EXISTS t (n)")
        other.execute("INSERT INTO t VALUES (1)")
    return answer()


def count_children(request):
    Seat.objects.create()
    try:
        return HttpResponse(repr(os.waitpid(-1, os.WNOHANG)))
    except ChildProcessError:
        return HttpResponse("no child")


def rename_locker(request, pk):
    Locker.objects.filter(pk=pk).update(name=request.POST["name"])
    return answer()


_remembered = {"calls": 0, "vouchers": {}}


def visit_often(request, pk):
    """A limit in memory, which one run of a replay does not reach."""
    _remembered["calls"] += 1
    return answer(429) if _remembered["calls"] > 2 else visit(request, pk)


def redeem_once(request, pk):
    """What it remembers would be untrue after the data are restored."""
    if pk not in _remembered["vouchers"]:
        _remembered["vouchers"][pk] = redeem(request, pk)
        return _remembered["vouchers"][pk]
    return answer(409)


def redeem_in_time(request, pk):
    """Its link lives for a minute."""
    if time.time() > float(request.POST["sent"]) + 60:
        return answer(410)
    return redeem(request, pk)


def let_an_hour_pass_in_forks():
    """As if each fork had waited so long for its turn."""
    from _spanproof_probe.races.hooks.clocks import shift_clock

    shift_clock(clock := SimpleNamespace(shift_ns=0))
    os.register_at_fork(after_in_child=lambda: setattr(clock, "shift_ns", 3600 * 10**9))


urlpatterns = [
    path("members/<int:pk>/often", visit_often),
    path("vouchers/<int:pk>/once", redeem_once),
    path("vouchers/<int:pk>/soon", redeem_in_time),
    path("vouchers/<int:pk>/redeem", redeem),
    path("vouchers/<int:pk>", withdraw),
    path("seats", book),
    path("guests", invite),
    path("members/<int:pk>/name", rename),
    path("members/<int:pk>/password", set_password),
    path("members/<int:pk>/visits", visit),
    path("members/<int:pk>", show_home),
    path("lockers", rent),
    path("lockers/<int:pk>/name", rename_locker),
    path("tags", add_tag),
    path("charges", charge),
    path("discounts", discount),
    path("discounts/open", open_discounts),
    path("announcements", announce),
    path("directly", write_directly),
    path("children", count_children),
    path("process", lambda _request: HttpResponse(str(os.getpid()))),
]

if __name__ == "__main__":
    if not connection.introspection.table_names():
        make_tables()
        make_rows()
    connection.close()
    if os.environ.get("SLOW_FORKS"):
        let_an_hour_pass_in_forks()
    execute_from_command_line(sys.argv)
