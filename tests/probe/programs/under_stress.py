"""A busy application, with frequent collections and thread switches: under_stress.py QUERIES

It prints its statements, results and exceptions, and whatever another thread did to it.
"""

import asyncio
import copy
import gc
import json
import sqlite3
import sys
import threading
import weakref
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import django
from django.conf import settings

settings.configure(
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    INSTALLED_APPS=[__name__],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    DEFAULT_AUTO_FIELD="django.db.models.AutoField",
    SECRET_KEY="-",
)
django.setup()

from django.db import connection, models
from django.http import HttpResponse, StreamingHttpResponse
from django.test import AsyncClient, Client
from django.urls import path

N_THREADS, N_SHELVES = 2, 50
statements, results, intrusions, runners = [], [], set(), set()
own_threads, is_collector_on = {threading.get_native_id()}, True


class Reader(models.Model):
    pass


class Shelf(models.Model):
    owner = models.ForeignKey(Reader, models.CASCADE, related_name="owned")
    readers = models.ManyToManyField(Reader, through="Loan")


class Loan(models.Model):
    shelf = models.ForeignKey(Shelf, models.CASCADE)
    reader = models.ForeignKey(Reader, models.CASCADE)


def note_thread(what):
    runners.add((what, threading.get_native_id()))


class Garbage:
    """Only the collector frees it. Closing its database lets other threads run."""

    def __init__(self):
        self.itself, self.database = self, sqlite3.connect(":memory:", check_same_thread=False)
        weakref.finalize(self, note_thread, "a weak reference's callback")

    def __del__(self):
        note_thread("a finalizer")
        self.database.close()


class Local:
    """It is freed when its function returns, unless another thread holds that frame."""

    def __init__(self):
        self.thread = threading.get_ident()

    def __del__(self):
        if self.thread != threading.get_ident():
            intrusions.add("a local variable was freed on another thread")


def compute():
    local = Local()
    Garbage()
    copy.deepcopy([[[[[[{"a": [1]}]]]]]])
    if gc.isenabled() != is_collector_on:
        intrusions.add("the collector was switched")
    return weakref.ref(local)


def record(execute, sql, *rest):
    statements.append(sql)
    return execute(sql, *rest)


READS = {
    "loans": lambda shelf: shelf.loan_set.count(),
    "readers": lambda shelf: len(shelf.readers.all()),
    "owner": lambda shelf: shelf.owner.pk,
    "missing": lambda shelf: shelf.loan_set.get(pk=0),
}


def read_shelves():
    with connection.execute_wrapper(record):
        for shelf in Shelf.objects.all():
            for name, read in READS.items():
                try:
                    results.append(f"{name}: {read(shelf)}")
                except Exception as error:  # noqa: BLE001 - they are compared
                    results.append(f"{name}: {error!r}")
            results.append(f"freed at once: {compute()() is None}")
            yield "."


async def wait_and_compute(request):
    for _ in range(200):
        results.append(f"freed at once: {compute()() is None}")
        await asyncio.sleep(0)
    return HttpResponse()


urlpatterns = [
    path("whole", lambda request: HttpResponse(read_shelves())),
    path("streamed", lambda request: StreamingHttpResponse(read_shelves())),
    path("async", wait_and_compute),
]


def serve(n_requests):
    """Each thread has a database of its own."""
    with connection.schema_editor() as editor:
        for model in (Reader, Shelf, Loan):
            editor.create_model(model)
    reader = Reader.objects.create()
    for _ in range(N_SHELVES):
        shelf = Shelf.objects.create(owner=reader)
        Loan.objects.bulk_create([Loan(shelf=shelf, reader=reader) for _ in range(2)])
    urls = ["/whole" if nth % 4 else "/streamed" for nth in range(n_requests)]
    results.extend([Client().get(url).getvalue().decode() for url in urls])


def note_own_thread(*_event):
    own_threads.add(threading.get_native_id())
    sys.setprofile(None)


threading.setprofile(note_own_thread)
gc.callbacks.append(lambda *_: note_thread("a collection"))
gc.set_threshold(10, 10, 1000)
sys.setswitchinterval(1e-5)
with ThreadPoolExecutor(N_THREADS) as pool:
    list(pool.map(serve, [int(sys.argv[1]) // (N_THREADS * N_SHELVES * len(READS))] * N_THREADS))
for is_collector_on in (False, True) * 5:
    (gc.enable if is_collector_on else gc.disable)()
    results.append(f"status {asyncio.run(AsyncClient().get('/async')).status_code}")
gc.collect()
gc.callbacks.clear()
intrusions |= {f"{what} on a foreign thread" for what, thread in runners if thread not in own_threads}
print(json.dumps({"statements": Counter(statements), "results": Counter(results), "intrusions": sorted(intrusions)}))
