"""Whose code a file holds: the user's, an installed application's, or a library's."""

from __future__ import annotations

import os
import sys
from os.path import normpath
from typing import Final

# The lowest rank makes the best place. A search for one ends at a dispatcher or a tool.
USER, APPLICATION, LIBRARY, DISPATCHER, TOOL = range(5)

_STANDARD_FOLDER: Final = os.__file__.rpartition(os.sep)[0] + os.sep
_SCRIPTS: Final = (sys.executable or "").rpartition(os.sep)[0]  # console scripts are next to it
_INSTALLED_FOLDERS: Final = ("site-packages", "dist-packages")
_SPANPROOF: Final = __file__.rsplit(os.sep, 2)[0] + os.sep
_ANY_PROBE: Final = "/spanproof/probe/".replace("/", os.sep)  # the pytest plugin has a copy

QUEUES: Final = """apscheduler arq celery django_apscheduler django_dramatiq django_q django_rq
    dramatiq flask_apscheduler huey kombu procrastinate rq rq_scheduler saq taskiq taskiq_redis"""
UNHOOKED_WORKERS: Final = """apscheduler/_schedulers/ arq/worker.py django_q/cluster.py
    django_q/monitor.py django_q/pusher.py django_q/worker.py huey/consumer.py
    procrastinate/worker.py saq/worker.py taskiq/receiver/"""

# By the start of a path within the installed packages or the standard library.
_PREFIXES: Final = {
    # These call the program's handlers. Beyond them are only middleware and the server's start.
    DISPATCHER: f"""aiohttp/web_protocol.py asgiref/current_thread_executor.py asyncio/events.py
        asyncio/runners.py celery/app/trace.py django/core/handlers/ falcon/app.py
        falcon/asgi/app.py fastapi/middleware/ fastapi/routing.py flask/app.py pyramid/router.py
        socketserver.py starlette/middleware/ starlette/routing.py twisted/internet/
        wsgiref/handlers.py apscheduler/executors/ apscheduler/schedulers/blocking.py
        dramatiq/worker.py rq/cron.py rq/scheduler.py rq/worker {UNHOOKED_WORKERS}""",
    # Their calls are not the program's work: they run tests, prepare data or connections,
    # or report.
    TOOL: """_pytest/ alembic/ celery/beat.py celery/events/ celery/worker/ coverage/sql
        django/core/management/commands/flush.py django/core/management/commands/loaddata.py
        django/core/management/commands/migrate.py django/db/backends/base/creation.py
        django/db/backends/mysql/ django/db/backends/postgresql/ django/db/backends/sqlite3/
        django/db/migrations/ factory/ IPython/core/history.py model_bakery/
        opentelemetry/exporter/ pip/ sentry_sdk/transport.py sqlalchemy/dialects/ sqlalchemy/pool/
        sqlalchemy/util/_concurrency sqlalchemy/util/concurrency.py unittest/case.py
        unittest/loader.py unittest/suite.py""",
    APPLICATION: "django/contrib/",
}
_GRAPHQL: Final = "ariadne graphene graphene_django graphql strawberry strawberry_django"
_LIBRARIES: Final = f"""aiohttp aiosqlite amqp anyio asgiref asyncpg billiard bottle.py cachalot
    cheroot click coverage daphne databases debug_toolbar django django_redis eventlet falcon
    fastapi flask flask_sqlalchemy gevent granian greenlet gunicorn httpcore httpcore2 httpx httpx2
    hypercorn jinja2 litestar marshmallow opentelemetry peewee.py playhouse pluggy psycopg
    psycopg2 psycopg_pool pydantic pymysql pyramid pytest quart redis requests rest_framework
    sentry_sdk sqlalchemy sqlmodel starlette tornado tortoise typer urllib3 uvicorn uvloop valkey
    waitress webob webtest werkzeug wrapt {_GRAPHQL} {QUEUES}"""


def find_installed(path: str) -> str:
    """Return the path within its folder of installed packages, or "" if it is in none."""
    path = path.removesuffix("\\__main__.py") if ".exe\\" in path else path  # a script on Windows
    *folders, name = path.split(os.sep)
    for depth in reversed(range(len(folders))):
        if folders[depth] in _INSTALLED_FOLDERS:
            return "/".join((*folders[depth + 1 :], name))
    is_script = not name.endswith(".py") and normpath(path) == normpath(_SCRIPTS + os.sep + name)
    return name if is_script else ""


def find_standard(path: str) -> str:
    """Return the path within the standard library, or the name of a frozen module, or ""."""
    within = path.removeprefix(_STANDARD_FOLDER).removeprefix("<frozen ")
    return "" if within == path else within.removesuffix(">").replace(os.sep, "/")


def rank_file(path: str) -> int:
    """Return USER, APPLICATION, LIBRARY, DISPATCHER or TOOL."""
    if path.startswith(("<", _SPANPROOF)) or _ANY_PROBE in path:
        return LIBRARY
    installed = find_installed(path)
    if not (within := installed or find_standard(path)):
        return USER
    for rank, prefixes in _PREFIXES.items():
        if within.startswith(tuple(prefixes.split())):
            return rank
    is_package = "." in installed and installed.partition("/")[0] not in _LIBRARIES.split()
    return APPLICATION if is_package else LIBRARY
