"""What a replay does to a real PostgreSQL server, and to the application's sessions there."""

import os
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import psycopg
import pytest

from spanproof.probe.races.copies import postgres_locks
from spanproof.probe.races.copies.postgres import PostgresCopy
from spanproof.probe.races.copies.postgres_clients import connect
from spanproof.probe.races.copies.postgres_server import Original
from spanproof.probe.races.copies.snapshots import ask_nobody
from spanproof.probe.races.model import POSTGRESQL, Store

pytestmark = pytest.mark.integration


@pytest.fixture
def admin(postgres):
    login = {"host": postgres["PGHOST"], "user": "test", "dbname": postgres["PGDATABASE"]}
    with psycopg.connect(**login, autocommit=True) as connection:
        yield connection


@pytest.fixture
def login(postgres):
    names = {"host": "PGHOST", "user": "PGUSER", "dbname": "PGDATABASE"}
    return {key: postgres[name] for key, name in names.items()}


@pytest.fixture
def grant(admin, postgres, monkeypatch):
    def grant(rights):
        admin.execute(f"ALTER ROLE {postgres['PGUSER']} {rights}")
        monkeypatch.setenv("RIGHTS", rights)
        monkeypatch.setenv("ADMIN", "test")

    return grant


@pytest.mark.extended
@pytest.mark.parametrize(
    ("rights", "driver"),
    [("SUPERUSER", "psycopg"), ("CREATEROLE", "psycopg2"), ("CREATEDB", "psycopg2")],
)
def test_a_replay_cannot_change_the_server(run_suite, grant, rights, driver):
    grant(rights)
    run_suite("beside_others.py", driver)


@pytest.mark.extended
def test_a_superuser_whose_server_refuses_new_roles(run_suite, grant, admin, monkeypatch):
    """So it is with the method `peer`."""
    grant("SUPERUSER")
    monkeypatch.setenv("RIGHTS", "SUPERUSER, but no login for the temporary role")
    rules = Path(admin.execute("SELECT current_setting('hba_file')::bytea").fetchone()[0].decode())
    before = rules.read_text()
    try:
        rules.write_text(f"local all test,{admin.info.dbname} trust\n")
        admin.execute("SELECT pg_reload_conf()")
        run_suite("beside_others.py", "psycopg", "-k", "function or trigger or view or logged_in")
    finally:
        rules.write_text(before)
        admin.execute("SELECT pg_reload_conf()")


@pytest.mark.extended
@pytest.mark.parametrize("rights", ["CREATEDB", "CREATEROLE NOINHERIT"])
def test_odd_objects(run_suite, grant, rights):
    grant(rights)
    run_suite("with_odd_objects.py", "psycopg", "-k", "" if rights == "CREATEDB" else "catalogue")


@pytest.mark.extended
@pytest.mark.parametrize(
    ("locale", "version"), [("icu ICU_LOCALE 'en'", 15), ("builtin BUILTIN_LOCALE 'C.UTF-8'", 17)]
)
def test_a_copy_has_the_provider_of_the_locale(run_suite, postgres, monkeypatch, locale, version):
    """With LC_CTYPE 'C', only the provider knows the upper case of é."""
    name, login = postgres["PGDATABASE"], {"host": postgres["PGHOST"], "user": "test"}
    with psycopg.connect(**login, dbname="postgres", autocommit=True) as server:
        if server.info.server_version < 10_000 * version:
            pytest.skip(f"it needs PostgreSQL {version}")
        server.execute(f"DROP DATABASE {name}")
        server.execute(
            f"CREATE DATABASE {name} OWNER {name} TEMPLATE template0 ENCODING UTF8 LOCALE 'C' "
            f"LOCALE_PROVIDER {locale}"
        )
    monkeypatch.setenv("ADMIN", "test")
    monkeypatch.setenv("UPPER", "É")
    run_suite("with_odd_objects.py", "psycopg", "-k", "locale and catalogue")


@pytest.mark.extended
def test_the_temporary_role_copies_every_kind_of_schema(run_suite, grant):
    grant("SUPERUSER")
    run_suite("with_schemas.py", "psycopg2")


def test_the_next_run_removes_the_copy_and_the_role_of_a_killed_one(grant, admin, login):
    def leave_copy():
        original = Original(Store(POSTGRESQL, "psycopg", login))
        original.create_copy(original.begin_snapshot(ask_nobody)()).client.close()
        return original

    def list_copies():
        query = """SELECT datname::bytea FROM pg_database JOIN pg_roles ON rolname = datname
            UNION ALL SELECT rolname::bytea FROM pg_roles"""
        return [name.decode() for (name,) in admin.execute(query) if name.startswith(b"spanproof")]

    grant("CREATEROLE")
    killed = leave_copy()
    ending = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity"
    admin.execute(f"{ending} WHERE application_name = '{killed.copy_name}'")
    assert list_copies() == [killed.copy_name] * 2
    running = leave_copy()
    assert list_copies() == [running.copy_name] * 2
    running.drop_copy()
    assert list_copies() == []
    killed.close()
    running.close()


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["psycopg", "asyncpg"])
def test_the_password_of_the_role_works_and_is_not_logged(grant, admin, login, driver):
    grant("CREATEROLE")
    admin.execute(f"ALTER ROLE {login['user']} SET log_statement = 'all'")
    rules = Path(admin.execute("SELECT current_setting('hba_file')::bytea").fetchone()[0].decode())
    before = rules.read_text()
    try:
        rules.write_text(f"local all test,{login['user']} trust\nlocal all all scram-sha-256\n")
        admin.execute("SELECT pg_reload_conf()")
        parameters = {"host": login["host"], "user": login["user"]}
        parameters["database" if driver == "asyncpg" else "dbname"] = login["dbname"]
        with closing(Original(Store(POSTGRESQL, driver, parameters))) as original:
            copy = original.create_copy(original.begin_snapshot(ask_nobody)())
            copy.client.close()
            original.drop_copy()
    finally:
        rules.write_text(before)
        admin.execute("SELECT pg_reload_conf()")
    log = Path(login["host"], "log").read_text()
    assert f"CREATE ROLE {copy.login.user}" in log
    assert copy.login.password not in log


def test_a_copy_is_dropped_although_its_session_has_ended(grant, admin, login):
    """The fixture `postgres` checks the databases and the roles."""
    grant("CREATEROLE")
    admin.execute(f"ALTER ROLE {login['user']} SET idle_session_timeout = '1h'")
    with closing(Original(Store(POSTGRESQL, "psycopg", login))) as original:
        with closing(original.create_copy(original.begin_snapshot(ask_nobody)()).client) as client:
            assert client.fetch("SELECT current_setting('idle_session_timeout') v") == ["0"]
        ending = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity"
        admin.execute(f"{ending} WHERE application_name = '{original.copy_name}'")
        original.drop_copy()


@pytest.fixture
def application(login):
    with psycopg.connect(**login) as connection:
        connection.execute("CREATE TABLE a AS SELECT 1 n; CREATE TABLE b AS SELECT 2 n")
        connection.commit()
        yield connection


@pytest.mark.parametrize("held", ["a", "b"])
def test_reading_holds_no_lock_while_it_waits(login, application, held, monkeypatch):
    """So the request can take a second lock, and no deadlock can choose it as the victim."""

    def go_on(*_pause):
        application.execute("LOCK a, b NOWAIT")
        application.commit()

    monkeypatch.setattr(postgres_locks, "wait_for_input", go_on)
    application.execute(f"LOCK {held}")
    original = Original(Store(POSTGRESQL, "psycopg", login))
    assert original.begin_snapshot(ask_nobody)().rows == [['["1"]'], ['["2"]']]
    original.close()


def test_a_truncate_after_the_snapshot_began_does_not_empty_it(login, application):
    original = Original(Store(POSTGRESQL, "psycopg", login))
    read = original.begin_snapshot(ask_nobody)
    with pytest.raises(psycopg.errors.LockNotAvailable):
        application.execute("LOCK b NOWAIT")
    application.rollback()
    with ThreadPoolExecutor() as thread:
        request = thread.submit(application.execute, "TRUNCATE b; TRUNCATE a; COMMIT")
        assert read().rows == [['["1"]'], ['["2"]']]
        request.result()
    original.close()


BUILT_IN = "suppress_redundant_updates_trigger()"


@pytest.mark.parametrize(
    ("definition", "keys"),
    [
        ("SELECT 1", {("s.line", "cart")}),
        ("CREATE VIEW lines AS SELECT * FROM s.line", None),
        (f"CREATE TRIGGER t BEFORE UPDATE ON cart FOR EACH ROW EXECUTE FUNCTION {BUILT_IN}", None),
    ],
)
def test_a_copy_has_foreign_keys_only_if_nothing_else_links_its_tables(
    login, application, definition, keys
):
    application.execute(
        "CREATE TABLE cart (id int PRIMARY KEY); CREATE SCHEMA s;"
        f"CREATE TABLE s.line (cart int REFERENCES cart); {definition}"
    )
    application.commit()
    with closing(Original(Store(POSTGRESQL, "psycopg", login))) as original:
        snapshot = original.begin_snapshot(ask_nobody)()
        copy = PostgresCopy(original, original.create_copy(snapshot), snapshot)
        copy.leave()
        original.drop_copy()
    assert copy.route.foreign_keys == keys
    assert copy.route.tables >= {"s.line", "cart"}


@pytest.fixture
def pooler(login):
    """The folder of a PgBouncer that gives all clients of a database one connection in turn."""
    if not (program := shutil.which("pgbouncer", path=f"{os.defpath}:/usr/sbin")):
        pytest.skip("no PgBouncer on this machine")
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        Path(folder).chmod(0o777)
        Path(folder, "users").write_text(f'"{login["user"]}" ""\n')
        Path(folder, "ini").write_text(
            f"[databases]\n* = host={login['host']}\n[pgbouncer]\nlisten_port = 5432\n"
            f"unix_socket_dir = {folder}\nauth_type = trust\nauth_file = {folder}/users\n"
            "pool_mode = transaction\ndefault_pool_size = 1\n"
        )
        user = "postgres" if os.getuid() == 0 else None  # it refuses to run as root
        with subprocess.Popen([program, f"{folder}/ini"], stderr=subprocess.PIPE, user=user) as own:
            try:
                assert any(b"process up" in line for line in own.stderr)
                yield folder
            finally:
                own.kill()


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "asyncpg"])
def test_nothing_stays_on_a_pooled_connection(login, application, pooler, driver):
    def read_session():
        with psycopg.connect(**login | {"host": pooler}, autocommit=True) as connection:
            return connection.execute(
                """SELECT pg_backend_pid(), (SELECT count(*) FROM pg_prepared_statements),
                ARRAY(SELECT name || setting FROM pg_settings WHERE name <> 'application_name')"""
            ).fetchone()

    before = read_session()
    parameters = {"host": pooler, "user": login["user"]}
    parameters["database" if driver == "asyncpg" else "dbname"] = login["dbname"]
    original = Original(Store(POSTGRESQL, driver, parameters))
    original.create_copy(original.begin_snapshot(ask_nobody)()).client.close()
    original.drop_copy()
    original.close()
    assert read_session() == before


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "asyncpg"])
@pytest.mark.parametrize("is_pooled", [False, True])
def test_a_statement_is_prepared_once_unless_others_get_the_session(
    login, request, driver, is_pooled
):
    host = request.getfixturevalue("pooler") if is_pooled else login["host"]
    parameters = {"host": host, "user": login["user"]}
    with closing(connect(driver, parameters, "test", login["dbname"])) as client:
        client.execute("CREATE TABLE seat (v int)", "INSERT INTO seat VALUES (1)")
        client.begin_preparing()
        assert client.fetch("SELECT v FROM seat") == [1]
        client.execute("ALTER TABLE seat ALTER v TYPE text", "INSERT INTO seat VALUES ('b')")
        assert client.fetch("SELECT v FROM seat") == ["1", "b"]
        assert client.fetch(f"SELECT length('{'x' * 10**5}') v FROM seat") == [10**5] * 2
        prepared = client.fetch("SELECT statement v FROM pg_prepared_statements")
        assert sum("FROM seat" in statement for statement in prepared) == (0 if is_pooled else 1)
