"""Creates and drops a copy on the application's server, and the role that replays log in with.

That role owns all in the copy, and has no other right. So the server itself refuses whatever a
statement, a function or a trigger tries beyond it. The database stays the application's, which
needs the right CREATEDB for it, and CREATEROLE for the role.

`CREATE DATABASE … TEMPLATE` fails while the program is connected, and would lack uncommitted rows.
"""

from __future__ import annotations

import hashlib
import hmac
import os
from base64 import b64encode
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from typing import Any, Final, NamedTuple

from ...system import make_id
from ..model import POSTGRESQL, NotReplayedError, Store
from .base import Login
from .postgres_clients import TLS_KEYS, Client, ServerError, aim, connect, quote
from .postgres_locks import lock_tables, repeat_while_locked
from .postgres_schema import RELATIONS, SCHEMAS, DumpError, dump_schema, leave_out_keys
from .postgres_snapshot import SETTINGS, Snapshot, begin_reading
from .shelf import Shelf

_PREFIX: Final = "spanproof_race_"
_SCRAM_ROUNDS: Final = 4096  # PostgreSQL's default
# The owner of a copy keeps a session open under the copy's name, from before it creates the copy.
_IS_ABANDONED: Final = f"""v ~ '^{_PREFIX}[0-9a-f]{{{{16}}}}$' AND {{}}
    AND v NOT IN (SELECT application_name FROM pg_stat_activity WHERE application_name <> '')"""
_ABANDONED_COPIES: Final = "SELECT v FROM pg_database, CAST(datname AS text) v WHERE " + (
    _IS_ABANDONED.format("pg_get_userbyid(datdba) = current_user")
)
_ABANDONED_ROLES: Final = "SELECT v FROM pg_roles, CAST(rolname AS text) v WHERE " + (
    _IS_ABANDONED.format("pg_has_role(oid, 'MEMBER')")
)
_WRITERS: Final = """SELECT pid v FROM pg_stat_activity
    WHERE datname = current_database() AND backend_xid IS NOT NULL"""
# Of two settings of one name, the later one holds. Source: PostgreSQL, "ALTER ROLE".
_ORIGINAL: Final = """SELECT to_jsonb(d) || jsonb_build_object(
        'encoding', pg_encoding_to_char(encoding), 'user', session_user,
        'started', extract(epoch FROM pg_postmaster_start_time()),
        'version', current_setting('server_version_num')::int,
        'may_create', rolcreatedb OR rolsuper,
        'may_create_role', (rolcreaterole OR rolsuper) AND rolname = session_user,
        'settings', ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting
                WHERE setdatabase IN (0, d.oid)
                AND (setrole = 0 OR pg_get_userbyid(setrole) = session_user)
                ORDER BY setrole, setdatabase)
            || ('search_path=' || replace(
                current_setting('search_path'), '"$user"', quote_ident(current_user)))) v
    FROM pg_database d, pg_roles WHERE datname = current_database() AND rolname = current_user"""
_SESSION_SETTINGS: Final = (
    "SET statement_timeout = '300s'",
    "SET lock_timeout = 0",
    "SET idle_in_transaction_session_timeout = 0",
    # PostgreSQL 14 and 17 have added these two.
    """SELECT set_config(name, '0', false) FROM pg_settings
        WHERE name IN ('idle_session_timeout', 'transaction_timeout')""",
    "SET default_transaction_read_only = off",
    "SET jit = off",
    "SET plan_cache_mode = force_generic_plan",  # for the checks of foreign keys
)
# The application may switch to another role. Only the owners can connect in the first place.
_EXTENSION_GRANTS: Final = f"""
    SELECT format('GRANT ALL ON SCHEMA %s TO PUBLIC', oid::regnamespace) v FROM ({SCHEMAS}) s
    UNION ALL SELECT format('GRANT ALL ON %s TO PUBLIC', oid::regclass) FROM pg_class
    WHERE relnamespace IN ({SCHEMAS}) AND relkind IN ('r', 'S')
        AND pg_has_role(relowner, 'USAGE')"""
_GRANTS: Final = f"""SELECT format('GRANT ALL ON %s TO PUBLIC', oid::regclass) v
    FROM {RELATIONS} c WHERE relkind IN ('r', 'p', 'v', 'm', 'S')"""
# The rows could be read, so the application's role is exempt from these policies.
_EXEMPTIONS: Final = f"""SELECT format('ALTER TABLE %s NO FORCE ROW LEVEL SECURITY',
    oid::regclass) v FROM {RELATIONS} c WHERE relforcerowsecurity"""


class EmptyCopy(NamedTuple):
    """A database without rows, and the statements that have made its tables and functions.

    `client` is logged in with the temporary role, or without a `login` as the application.
    """

    client: Client
    login: Login | None
    schema: list[str]


class Offer(NamedTuple):
    """What another supervisor needs to go on with a copy. The last two are as in `EmptyCopy`."""

    name: str
    has_role: bool
    login: Login | None
    schema: list[str]


class Original:
    """A connection to the application's server, by which a copy is created and dropped.

    With the `facts` of an earlier one, it stays out of the application's database if it can. That
    may be gone by now, and a test runner cannot drop it while a session is open.
    With an `offer`, it is for that copy, whose name its session has from the start.
    The `shelf` has a note of each copy for as long as that exists.
    """

    def __init__(
        self,
        store: Store,
        facts: dict[str, Any] | None = None,
        offer: Offer | None = None,
        shelf: Shelf | None = None,
    ) -> None:
        (_, self._driver, self._parameters), self._shelf = store, shelf
        self.copy_name = offer.name if offer else _PREFIX + make_id(8)  # and that of the role
        self._log_in = partial(connect, self._driver, self._parameters, self.copy_name)
        self._open_session(stays_outside=bool(facts))
        self.address = self._client.find_address()
        self.facts = facts or self._client.fetch(_ORIGINAL)[0]
        self.name: str = self.facts["datname"]
        self._has_copy, self._has_role = bool(offer), bool(offer and offer.has_role)

    def _open_session(self, *, stays_outside: bool) -> None:
        self._is_inside = not stays_outside  # the application's database
        try:
            self._client = self._log_in("postgres" if stays_outside else "")
        except ServerError:
            if not stays_outside:
                raise
            self._client, self._is_inside = self._log_in(), True

    def close(self) -> None:
        self._client.close()

    def begin_snapshot(
        self, ask_program: Callable[..., Snapshot | None], shelf: Shelf | None = None
    ) -> Callable[[], Snapshot]:
        """Return a function that reads the data as they are now, whatever is written meanwhile.

        If a connection of the program has uncommitted writes, only that one can read them.
        """
        if self.facts["version"] < 130000:
            raise NotReplayedError("a replay needs PostgreSQL 13 or later")
        if not self.facts["may_create"]:
            raise NotReplayedError(
                f"the PostgreSQL role {self.facts['user']} may not create a database for the copy",
                f'run ALTER ROLE "{self.facts["user"]}" CREATEDB',
            )
        writers = self._client.fetch(_WRITERS)
        if writers and (snapshot := ask_program(POSTGRESQL, self.name, writers)):
            return lambda: snapshot
        self._client.execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", "SELECT 1")
        finish_reading = begin_reading(self._client, self.name, shelf)

        def read() -> Snapshot:
            try:
                return finish_reading()
            finally:
                self._client.execute("ROLLBACK")

        return read

    def create_copy(self, snapshot: Snapshot) -> EmptyCopy:
        """Some definitions need a superuser, so the last attempts do without the temporary role."""
        self._prepare_session()
        self._drop_abandoned()
        self._has_copy = True
        if self._shelf:
            self._shelf.note_copy(self.copy_name, "{} ({})".format(*self._describe_leftover()))
        readers: list[Callable[[], list[str]]] = [partial(self._dump_schema, snapshot)]
        if not snapshot.obstacle:
            readers.insert(0, lambda: snapshot.schema)
        errors: list[ServerError] = []
        for login in dict.fromkeys((self._create_role(), None)):
            for read in readers:
                try:
                    return self._create(snapshot, leave_out_keys(read(), snapshot.hidden), login)
                except ServerError as error:  # noqa: PERF203
                    errors.append(error)
        causes = snapshot.obstacle or str(errors[0]), str(errors[-1])
        cause = ", and ".join(dict.fromkeys(filter(None, causes)))
        needs_dump = isinstance(errors[-1], DumpError)
        hint = "install a pg_dump that is as new as the server" if needs_dump else ""
        reason = f"the schema of the database {self.name} cannot be copied: {cause}"
        raise NotReplayedError(reason, hint)

    def make_offer(self, copy: EmptyCopy) -> Offer | None:
        """Return None if our session would keep a test runner from dropping its database."""
        offer = Offer(self.copy_name, self._has_role, copy.login, copy.schema)
        return None if self._is_inside else offer

    def resume_copy(self, offer: Offer, snapshot: Snapshot) -> EmptyCopy:
        """Log in to a copy that another supervisor has made. It still has that one's rows."""
        self._prepare_session()
        parameters = {**self._parameters, **(offer.login._asdict() if offer.login else {})}
        client = connect(self._driver, parameters, offer.name, offer.name)
        _check_database(client, offer.name)
        client.execute(*_SESSION_SETTINGS, *_list_settings(snapshot))
        return EmptyCopy(client, offer.login, offer.schema)

    def drop_copy(self) -> None:
        """Raise NotReplayedError if it stays."""
        if not self._has_copy:
            return
        try:
            self._drop_own()
        except ServerError:  # a restart of the server or a timeout may have ended our session
            try:
                self._open_session(stays_outside=True)
                self._prepare_session()
                self._drop_own()
            except ServerError as error:
                fact, remedy = self._describe_leftover()
                raise NotReplayedError(f"{fact}: {error}", remedy) from None

    def _drop_own(self) -> None:
        self._drop_database(self.copy_name, has_role=self._has_role)
        if self._has_role:
            self._client.execute(f"DROP ROLE IF EXISTS {self.copy_name}")
        if self._shelf:
            self._shelf.forget_copy(self.copy_name)

    def _describe_leftover(self) -> tuple[str, str]:
        """Return the fact, and what to do."""
        name = self.copy_name
        return (
            f"a copy of the database {self.name} is still on its PostgreSQL server",
            f"the next replay removes it; or run DROP DATABASE {name}; DROP ROLE IF EXISTS {name}",
        )

    def _prepare_session(self) -> None:
        if not self._client.is_pooled():  # or the application would get these settings
            self._client.execute(*_SESSION_SETTINGS)

    def _drop_abandoned(self) -> None:
        """Remove what killed runs have left. Another start may be doing that too."""
        roles = self._client.fetch(_ABANDONED_ROLES)
        for name in self._client.fetch(_ABANDONED_COPIES):
            with suppress(ServerError):
                self._drop_database(name, has_role=name in roles)
                if self._shelf:
                    self._shelf.forget_copy(name)
        for name in roles:
            with suppress(ServerError):
                self._client.execute(f"DROP ROLE {name}")

    def _drop_database(self, name: str, *, has_role: bool) -> None:
        try:
            self._client.execute(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
        except ServerError:  # FORCE may not end an autovacuum worker, which a plain DROP does
            ending = f"""SELECT pg_terminate_backend(pid) FROM pg_stat_activity
                WHERE datname = '{name}' AND usename = current_user"""
            for role in ("NONE", name) if has_role else ("NONE",):
                self._client.execute(f"SET LOCAL ROLE {role}", ending)
            self._client.execute(f"DROP DATABASE IF EXISTS {name}")

    def _create_role(self) -> Login | None:
        """As its member, the application's role may end its sessions."""
        if not self.facts["may_create_role"]:
            return None
        login = Login(self.copy_name, make_id(16))
        try:
            self._client.execute(
                f"CREATE ROLE {login.user} LOGIN PASSWORD {quote(_hash_password(login.password))}",
                f"GRANT {login.user} TO CURRENT_USER",
            )
        except ServerError:  # an extension may have its own rules for roles
            return None
        self._has_role = True
        return login

    def _create(self, snapshot: Snapshot, schema: list[str], login: Login | None) -> EmptyCopy:
        try:
            client = self._create_database("template0", snapshot.extensions)
        except ServerError:
            # An extension that only a superuser may install is often in template1, for the tests.
            client = self._create_database("template1", snapshot.extensions)
        if login and (weaker := self._log_in_temporarily(login)):
            client.close()
            client = weaker
        else:
            login = None
        client.execute(*_list_settings(snapshot))
        for start in range(0, len(schema), 200):  # a transaction can hold only so many locks
            client.execute(*schema[start : start + 200])
        client.execute(*client.fetch(_GRANTS), *client.fetch(_EXEMPTIONS))
        return EmptyCopy(client, login, schema)

    def _create_database(self, template: str, extensions: list[str]) -> Client:
        """Return the application's own connection to it."""
        facts, name = self.facts, self.copy_name
        self._drop_database(name, has_role=self._has_role)
        options = f"""TEMPLATE {template} ENCODING {quote(facts["encoding"])}
            LC_COLLATE {quote(facts["datcollate"])} LC_CTYPE {quote(facts["datctype"])}"""
        if provider := {"i": "icu", "b": "builtin"}.get(facts.get("datlocprovider", "")):
            locale = facts.get("datlocale") or facts["daticulocale"]
            options += f" LOCALE_PROVIDER {provider} {provider}_LOCALE {quote(locale)}"
        self._client.execute(f"CREATE DATABASE {name} {options} ALLOW_CONNECTIONS false")
        self._client.execute(
            f"REVOKE ALL ON DATABASE {name} FROM PUBLIC",
            *[f"GRANT ALL ON DATABASE {name} TO {name}"] * self._has_role,
            f"ALTER DATABASE {name} SET synchronous_commit = off",
            f"ALTER DATABASE {name} ALLOW_CONNECTIONS true",
        )
        client = self._log_in(name)
        _check_database(client, name)
        client.execute(*_SESSION_SETTINGS)
        for key, _, value in (setting.partition("=") for setting in facts["settings"]):
            with suppress(ServerError):  # those that need a superuser, such as logging
                client.execute(
                    f"SELECT set_config({quote(key)}, {quote(value)}, true)",
                    f'ALTER DATABASE {name} SET "{key}" FROM CURRENT',
                )
        client.execute(*extensions)
        client.execute(*client.fetch(_EXTENSION_GRANTS))
        return client

    def _log_in_temporarily(self, login: Login) -> Client | None:
        """Return None if `pg_hba.conf` refuses that role, or if a pooler uses another one."""
        parameters, name = {**self._parameters, **login._asdict()}, self.copy_name
        try:
            client = connect(self._driver, parameters, name, name)
        except ServerError:
            return None
        if client.fetch("SELECT session_user || ' ' || current_database() v") != [f"{name} {name}"]:
            client.close()
            return None
        client.execute(*_SESSION_SETTINGS)
        return client

    def _dump_schema(self, snapshot: Snapshot) -> list[str]:
        """`pg_dump` waits for one lock after the other, which is safe while we hold them all."""
        aimed = aim("libpq", self._parameters, self.address)
        password = self._parameters.get("password") or os.environ.get("PGPASSWORD", "")
        keys = aimed.keys() & {"host", "hostaddr", "port", *TLS_KEYS}
        environment = {f"PG{key.upper()}": str(aimed[key]) for key in keys}
        environment |= {
            "PGDATABASE": self.name,
            "PGUSER": self.facts["user"],
            "PGPASSWORD": password,
        }

        def dump(client: Client) -> list[str]:
            client.execute("BEGIN")
            try:
                lock_tables(client)
                return dump_schema(environment, snapshot.hidden)
            finally:
                client.execute("ROLLBACK")

        with closing(self._log_in()) as client:
            return repeat_while_locked(partial(dump, client))


def _hash_password(password: str) -> str:
    """Return what the server stores of it. The server may log that, since it allows no login.

    Sources: RFC 5802, section 3; PostgreSQL, "pg_authid".
    """
    salt = os.urandom(16)
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, _SCRAM_ROUNDS)
    stored_key = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    server_key = hmac.digest(salted, b"Server Key", "sha256")
    parts = (b64encode(one).decode() for one in (salt, stored_key, server_key))
    return "SCRAM-SHA-256${}:{}${}:{}".format(_SCRAM_ROUNDS, *parts)


def _list_settings(snapshot: Snapshot) -> list[str]:
    settings = *SETTINGS, "check_function_bodies = off", f"search_path = {snapshot.path}"
    return [f"SET {setting}" for setting in settings]


def _check_database(client: Client, name: str) -> None:
    if client.fetch("SELECT current_database() v") != [name]:
        raise NotReplayedError(
            "a connection to the copy leads to another database",
            "connect to PostgreSQL itself, not through a pooler",
        )
