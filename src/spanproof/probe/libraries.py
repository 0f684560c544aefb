"""Which libraries have a hook, and which libraries for databases and queues have none.

A library is hooked after the program has imported it, never before: Django, for one, would read
its settings too early.
"""

from __future__ import annotations

import os
import sys

from . import spool
from .import_hooks import ImportWatcher
from .system import Interpreter

TYPE_CHECKING = False  # importing `typing` would slow down the start of every process
if TYPE_CHECKING:
    from collections.abc import Mapping
    from types import ModuleType

# Where a server or a test client has its application. A row names the protocol, and then either an
# attribute with the functions that call it, or a function that gets it as its first argument.
GATEWAYS = {
    "cheroot.wsgi": "WSGI Server.wsgi_app respond",
    "daphne.server": "ASGI Server.application create_application",
    "eventlet.wsgi": "WSGI HttpProtocol.application handle_one_response",
    "gevent.pywsgi": "WSGI WSGIHandler.application run_application",
    "granian.asgi": "ASGI _callback_wrapper",
    "granian.wsgi": "WSGI _callback_wrapper",
    "gunicorn.asgi.protocol": "ASGI ASGIProtocol.app _handle_http_request _handle_http2_request",
    "gunicorn.workers.base": "WSGI Worker.wsgi handle_request handle_http2_request",
    "httpx._transports.asgi": "ASGI ASGITransport.app handle_async_request",
    "httpx._transports.wsgi": "WSGI WSGITransport.app handle_request",
    "httpx2._transports.asgi": "ASGI ASGITransport.app handle_async_request",
    "httpx2._transports.wsgi": "WSGI WSGITransport.app handle_request",
    "hypercorn.app_wrappers": "ASGI ASGIWrapper.app __call__; WSGI WSGIWrapper.app run_app",
    "starlette.testclient": "ASGI _TestClientTransport.app handle_request run_app",
    "tornado.wsgi": "WSGI WSGIContainer.wsgi_application __call__ handle_request",
    "uvicorn.protocols.http.h11_impl": "ASGI RequestResponseCycle.run_asgi",
    "uvicorn.protocols.http.httptools_impl": "ASGI RequestResponseCycle.run_asgi",
    "uvicorn.protocols.http.zttp_h2_impl": "ASGI RequestResponseCycle.run_asgi",
    "uvicorn.protocols.http.zttp_impl": "ASGI RequestResponseCycle.run_asgi",
    "waitress.server": "WSGI BaseWSGIServer.application execute",
    "webtest.app": "WSGI TestApp.app do_request",
    "werkzeug.serving": "WSGI BaseWSGIServer.app run_wsgi",
    "werkzeug.test": "WSGI Client.application run_wsgi_app",
    "wsgiref.handlers": "WSGI BaseHandler.run",
}
TEST_CLIENTS = ("httpx", "starlette", "webtest", "werkzeug.test")
HOOKS = {  # a module: the file in hooks/ and its function
    **dict.fromkeys(GATEWAYS, "servers.trace_requests"),
    "aiohttp.client": "aiohttp.trace_calls",
    "aiohttp.web": "aiohttp.trace_requests",
    "aiosqlite": "aiosqlite.trace_queries",
    "apscheduler.executors.base": "apscheduler.trace_jobs",
    "apscheduler.executors.base_py3": "apscheduler.trace_jobs",
    "asyncpg.connection": "asyncpg.trace_queries",
    "asyncpg.pool": "pools.follow_asyncpg",
    "bottle": "frameworks.trace_bottle",
    "celery.app.base": "celery.trace_sending",
    "celery.app.trace": "celery.trace_tasks",
    "django.contrib.admin.options": "django_querysets.follow_admins",
    "django.contrib.admin.views.main": "django_querysets.follow_admin_lists",
    "django.core.handlers.base": "django.trace_requests",
    "django.core.handlers.exception": "django.trace_errors",
    "django.db.backends.base.base": "django_orm.trace_queries",
    "django.db.backends.sqlite3.base": "django_orm.count_sqlite_rows",
    "django.db.models.fields.related_descriptors": "django_objects.follow_objects",
    "django.db.models.options": "models.follow_django",
    "django.forms.boundfield": "django_querysets.follow_forms",
    "django.http.response": "django.follow_streams",
    "django.template.base": "django.find_template_lines",
    "dramatiq.actor": "dramatiq.trace_actors",
    "dramatiq.brokers.rabbitmq": "dramatiq.trace_sending",
    "dramatiq.brokers.redis": "dramatiq.trace_sending",
    "dramatiq.brokers.stub": "dramatiq.trace_sending",
    "dramatiq.worker": "dramatiq.follow_messages",
    "falcon.app": "frameworks.trace_falcon",
    "falcon.asgi.app": "frameworks.trace_async_falcon",
    "fastapi.routing": "starlette.find_included_routes",
    "flask.app": "flask.trace_requests",
    "graphql.execution": "graphql.follow_operations",
    "http.client": "http_client.trace_calls",
    "httpx": "httpx.trace_calls",
    "httpx2": "httpx.trace_calls",
    "litestar.app": "frameworks.trace_litestar",
    "psycopg": "psycopg.trace_queries",
    "psycopg2": "psycopg2.trace_queries",
    "psycopg_pool": "pools.follow_psycopg",
    "pymysql": "pymysql.trace_queries",
    "pyramid.router": "frameworks.trace_pyramid",
    "pyramid.urldispatch": "frameworks.find_pyramid_routes",
    "quart.app": "flask.trace_quart",
    "redis.asyncio.client": "redis.trace_commands",
    "redis.asyncio.cluster": "redis.trace_commands",
    "redis.client": "redis.trace_commands",
    "redis.cluster": "redis.trace_commands",
    "rq.job": "rq.trace_jobs",
    "rq.queue": "rq.trace_sending",
    "sqlalchemy.engine.base": "sqlalchemy.trace_queries",
    "sqlalchemy.orm": "sqlalchemy_objects.follow_objects",
    "sqlalchemy.orm.mapper": "models.follow_sqlalchemy",
    "sqlalchemy.pool.impl": "pools.follow_sqlalchemy",
    "sqlite3": "sqlite3.trace_queries",
    "starlette.applications": "starlette.trace_requests",
    "starlette.routing": "starlette.find_routes",
    "starlette.websockets": "starlette.separate_messages",
    "tornado.routing": "tornado.find_routes",
    "tornado.web": "tornado.trace_requests",
}
SDK_HOOKS = {  # the pytest plugin has its own way to the program's spans
    "opentelemetry.exporter.otlp.proto.grpc._log_exporter": "opentelemetry.skip_copied_records",
    "opentelemetry.exporter.otlp.proto.grpc.trace_exporter": "opentelemetry.silence_exporter",
    "opentelemetry.exporter.otlp.proto.http._log_exporter": "opentelemetry.skip_copied_records",
    "opentelemetry.exporter.otlp.proto.http.trace_exporter": "opentelemetry.silence_exporter",
    "opentelemetry.instrumentation.auto_instrumentation": "opentelemetry.stay_first",
    "opentelemetry.instrumentation.logging.handler": "opentelemetry.copy_records",
    "opentelemetry.sdk._logs": "opentelemetry.copy_records",
    "opentelemetry.sdk.trace": "opentelemetry.copy_spans",
}
_CONTEXT_HOOKS = {  # these wait for the first other hook, since nearly every program imports one
    "_pytest.runner": "runners.follow_pytest",
    "anyio.to_thread": "threads.follow_anyio",
    "asgiref.sync": "threads.follow_asgiref",
    "asyncio": "threads.follow_tasks",
    "concurrent.futures.thread": "threads.follow_jobs",
    "gevent": "threads.follow_greenlets",
    "threading": "threads.follow_threads",
    "unittest.result": "runners.follow_unittest",
}
_LOG_HOOKS = {"logging": "logging.copy_records"}  # these wait too, and only `dev` has them
# Likewise, for `dev --races`. It must come before a test replaces `os`.
_FIRST_RACE_HOOK = {"os": "races.watch_statements"}
_RACE_HOOKS = {  # these do not wait, or they could meet a module in the middle of its import
    "aiohttp.client": "race_calls.watch_aiohttp",
    "celery.app.base": "race_jobs.watch_celery",
    "django.core.cache.backends.locmem": "races.watch_local_cache",
    "django.db.backends.sqlite3.base": "races.watch_django_sqlite",
    "django.test.client": "races.watch_test_client",
    "dramatiq.actor": "race_jobs.watch_actors",
    "dramatiq.brokers.rabbitmq": "race_jobs.watch_brokers",
    "dramatiq.brokers.redis": "race_jobs.watch_brokers",
    "dramatiq.brokers.stub": "race_jobs.watch_brokers",
    "dramatiq.message": "race_jobs.watch_messages",
    "http.client": "race_calls.watch_http_client",
    "httpcore": "race_calls.watch_httpcore",
    "httpcore2": "race_calls.watch_httpcore",
    "httpx": "race_calls.watch_httpx",
    "httpx2": "race_calls.watch_httpx",
    "kombu.messaging": "race_jobs.watch_kombu",
    "rq.queue": "race_jobs.watch_rq",
    "sqlalchemy.dialects.sqlite.base": "races.watch_sqlalchemy_sqlite",
    "urllib3.connection": "race_calls.watch_urllib3",
}
UNHOOKED = {  # a module: its `db.system.name`, or "sql"
    "aiomysql": "sql",
    "aiopg": "sql",
    "apsw": "sql",
    "asyncmy": "sql",
    "cassandra": "cassandra",
    "clickhouse_driver": "sql",
    "cx_Oracle": "sql",
    "duckdb": "sql",
    "mariadb": "sql",
    "mysql.connector": "sql",
    "MySQLdb": "sql",
    "neo4j": "neo4j",
    "oracledb": "sql",
    "pg8000": "sql",
    "psqlpy": "sql",
    "pymongo": "mongodb",
    "pymssql": "sql",
    "pyodbc": "sql",
    "pysqlite3": "sql",
    "snowflake.connector": "sql",
    "valkey": "valkey",
}
UNHOOKED_QUEUES = {  # a module: its name for people
    "apscheduler._schedulers": "APScheduler 4",
    "arq": "arq",
    "background_task": "django-background-tasks",
    "django.tasks": "django.tasks",  # of Django 6, which does not import it by itself
    "django_q": "django-q",
    "django_tasks": "django-tasks",
    "huey": "huey",
    "pgqueuer": "pgqueuer",
    "procrastinate": "procrastinate",
    "saq": "saq",
    "taskiq": "taskiq",
    "tasktiger": "tasktiger",
}
_ORMS = ("django.db.backends.", "sqlalchemy.dialects.")

_started: set[int] = set()  # the ids of tables of hooks


def start() -> None:
    """Begin to trace this process for `spanproof dev`."""
    spool.folder = os.environ["SPANPROOF_SPOOL"]
    if Interpreter.is_main:
        spool.races = os.environ.get("SPANPROOF_RACES", "")
        spool.notify("started", "Python")
    if spool.races:
        from .races.starting import can_confine

        spool.races = spool.races if can_confine() else ""
    Interpreter.watch_audit_hooks()
    ImportWatcher(("_interpreters", "_xxsubinterpreters"), _watch_interpreters).start()
    install_hooks()
    if spool.races:
        _watch(_RACE_HOOKS)
    _watch(SDK_HOOKS)
    ImportWatcher(UNHOOKED_QUEUES, _report_queue).start()
    ImportWatcher(("subprocess",), _watch_children).start()


def _watch_children(_name: str, module: ModuleType) -> None:
    from .children import watch_children

    watch_children(module)


def _report_queue(name: str, _module: ModuleType) -> None:
    """A process that only sends jobs can pass. `jobs` notices a worker, which cannot."""
    spool.notify("remark", f"{UNHOOKED_QUEUES[name]} is loaded, but its jobs are not traced")


def _watch_interpreters(_name: str, module: ModuleType) -> None:
    Interpreter.forbid_sampling_before(module, "create")


def install_hooks() -> None:
    """Hook the libraries that are loaded, and those that are imported later. It may be repeated."""
    if id(HOOKS) not in _started:
        _watch(HOOKS)
        ImportWatcher(UNHOOKED, _report_unhooked).start()


def _watch(hooks: Mapping[str, str]) -> None:
    def install(name: str, module: ModuleType) -> None:
        file, function = hooks[name].split(".")
        try:
            getattr(__import__(f"hooks.{file}", globals(), None, [function], 1), function)(module)
        except Exception as error:  # noqa: BLE001 - the program runs in any case
            spool.report_failure(name, error)
        _watch(_CONTEXT_HOOKS)
        if spool.folder:
            _watch(_LOG_HOOKS)
        if spool.races:
            _watch(_FIRST_RACE_HOOK)

    if id(hooks) not in _started:
        _started.add(id(hooks))
        ImportWatcher(hooks, install).start()


def _report_unhooked(name: str, module: ModuleType) -> None:
    """Not if an ORM with a hook imports it as its driver, or if it is `pymysql` in disguise."""
    frame = sys._getframe()
    while frame.f_back and not str(frame.f_globals.get("__name__")).startswith(_ORMS):
        frame = frame.f_back
    if not frame.f_back and module.__name__ == name:
        text = f"{name} is loaded, but its queries are not traced"
        spool.notify("unseen", text, name.partition(".")[0])
