"""One odd object in a PostgreSQL database stops no replay that does not use it."""

import os

import psycopg
import pytest
from common import DRIVER, race, refusal
from sqlalchemy import NullPool, create_engine

from spanproof.testing import assert_no_race

NAME = os.environ["PGDATABASE"]
engine = create_engine(f"postgresql+{DRIVER}://", poolclass=NullPool)
own = psycopg.connect(autocommit=True)
admin = psycopg.connect(user=os.environ["ADMIN"], autocommit=True)


@pytest.fixture(autouse=True, params=["catalogue", "pg_dump"])
def _schema(request):
    own.execute(
        "CREATE SCHEMA extra; CREATE TABLE extra.item (id serial PRIMARY KEY, n int, name text)"
    )
    own.execute("INSERT INTO extra.item (n, name) VALUES (0, 'é'), (-1, 'old')")
    own.execute("CREATE DOMAIN extra.small AS int" * (request.param == "pg_dump"))
    yield
    admin.execute(f"DROP SCHEMA IF EXISTS extra, other, {NAME} CASCADE")
    admin.execute(f"ALTER DATABASE {NAME} RESET ALL; ALTER ROLE {NAME} RESET ALL")


def run(sql):
    with engine.begin() as connection:
        result = connection.exec_driver_sql(sql)
        return result.scalar() if result.returns_rows else None


def count_badly():
    run(
        f"UPDATE extra.item SET n = {run('SELECT n FROM extra.item WHERE id = 1') + 1} WHERE id = 1"
    )


def fails(sql):
    try:
        run(sql)
    except Exception:  # noqa: BLE001
        return True
    return False


def prove(*, refused=(), accepted=()):
    """In every run, the copy refuses and accepts these as the original does."""

    def request():
        assert all(map(fails, refused))
        assert not any(map(fails, accepted))
        count_badly()

    race(request, kind="lost update")


def test_constraints_that_are_not_valid():
    own.execute(
        """ALTER TABLE extra.item ADD CHECK (n >= 0) NOT VALID;
        CREATE TABLE extra.part (item int); INSERT INTO extra.part VALUES (9);
        ALTER TABLE extra.part ADD FOREIGN KEY (item) REFERENCES extra.item NOT VALID"""
    )
    prove(refused=["INSERT INTO extra.item (n) VALUES (-1)", "INSERT INTO extra.part VALUES (9)"])


@pytest.mark.skipif(own.info.server_version < 180000, reason="it needs PostgreSQL 18")
def test_a_not_null_that_is_not_valid():
    own.execute(
        "INSERT INTO extra.item (n) VALUES (0); ALTER TABLE extra.item ADD NOT NULL name NOT VALID"
    )
    prove(refused=["INSERT INTO extra.item (n) VALUES (0)"])


def test_checks_that_old_rows_have_come_to_break():
    own.execute(
        """CREATE FUNCTION extra.lowest() RETURNS int LANGUAGE sql AS 'SELECT -5';
        ALTER TABLE extra.item ADD CHECK (n >= extra.lowest());
        CREATE OR REPLACE FUNCTION extra.lowest() RETURNS int LANGUAGE sql AS 'SELECT 0'"""
    )
    prove(refused=["INSERT INTO extra.item (n) VALUES (-1)"])


def test_a_domain_that_is_not_valid():
    own.execute(
        """CREATE DOMAIN extra.amount AS int; ALTER TABLE extra.item ALTER n TYPE extra.amount;
        ALTER DOMAIN extra.amount ADD CHECK (VALUE >= 0) NOT VALID"""
    )
    prove(refused=["INSERT INTO extra.item (n) VALUES (-1)"])


@pytest.mark.skipif(own.info.server_version >= 170000, reason="it refuses such an index")
def test_an_index_on_a_function_that_names_no_schema():
    own.execute(
        """CREATE EXTENSION IF NOT EXISTS unaccent;
        CREATE FUNCTION extra.plain(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT unaccent($1)';
        CREATE UNIQUE INDEX ON extra.item (extra.plain(name))"""
    )
    prove(refused=["INSERT INTO extra.item (name) VALUES ('e')"])


@pytest.mark.parametrize("owner", [f"DATABASE {NAME}", f"ROLE {NAME}"])
def test_a_search_path_of_its_own(owner):
    own.execute(
        f"""ALTER {owner} SET search_path = extra;
        CREATE FUNCTION extra.lowest() RETURNS int LANGUAGE sql AS 'SELECT -5';
        CREATE FUNCTION extra.is_ok(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN $1 > lowest(); END'"""
    )
    run("ALTER TABLE item ADD CHECK (is_ok(n))")
    prove(refused=["INSERT INTO item (n) VALUES (-9)"], accepted=["SELECT is_ok(n) FROM item"])


def test_the_schema_of_the_roles_name():
    own.execute(f"CREATE SCHEMA {NAME}; CREATE TABLE {NAME}.mine (n int)")
    prove(accepted=["SELECT * FROM mine"])


def test_sequences_that_it_may_not_read():
    admin.execute(
        f"""CREATE TABLE extra.note (id serial PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY UNIQUE);
        INSERT INTO extra.note DEFAULT VALUES; INSERT INTO extra.note DEFAULT VALUES;
        GRANT ALL ON extra.note TO {NAME}; GRANT USAGE ON extra.note_id_seq TO {NAME};
        CREATE SEQUENCE extra.unused"""
    )
    prove(accepted=["INSERT INTO extra.note DEFAULT VALUES"])


def test_a_schema_that_it_may_not_read():
    admin.execute(
        """CREATE SCHEMA other;
        CREATE TABLE other.account (id serial PRIMARY KEY); INSERT INTO other.account VALUES (0), (-1);
        CREATE TABLE other.log (id serial, item int REFERENCES extra.item);
        CREATE TABLE extra.owned (account int REFERENCES other.account);
        INSERT INTO extra.owned VALUES (0); GRANT ALL ON extra.owned TO PUBLIC;
        CREATE VIEW extra.accounts AS SELECT id FROM other.account; GRANT ALL ON extra.accounts TO PUBLIC;
        CREATE FUNCTION other.note() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql
            AS 'BEGIN INSERT INTO other.log (item) VALUES (NEW.id); RETURN NEW; END';
        CREATE TRIGGER note AFTER UPDATE ON extra.item FOR EACH ROW EXECUTE FUNCTION other.note()"""
    )
    prove(accepted=["INSERT INTO extra.owned VALUES (0)"])
    message = refusal(lambda: fails("SELECT * FROM extra.accounts") or count_badly())
    assert "permission denied for table account" in message


def test_a_table_to_which_it_may_only_add():
    admin.execute(f"CREATE TABLE extra.entry (n int); GRANT INSERT ON extra.entry TO {NAME}")
    prove()
    assert "denied for table entry" in refusal(lambda: run("INSERT INTO extra.entry VALUES (1)"))


def test_an_event_trigger():
    admin.execute(
        """CREATE FUNCTION extra.watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
        CREATE EVENT TRIGGER watch ON ddl_command_end EXECUTE FUNCTION extra.watch()"""
    )
    prove()


def test_the_locale():
    [upper] = own.execute("SELECT upper(name) FROM extra.item WHERE id = 1").fetchone()
    assert upper == os.environ.get("UPPER", upper)
    prove(accepted=[f"SELECT 1 / count(*) FROM extra.item WHERE upper(name) = '{upper}'"])


def test_a_pass_needs_none_of_this():
    assert_no_race(lambda: run("UPDATE extra.item SET n = n + 1"))
