"""Two network namespaces that are joined only to each other, as the services of a Compose file are.

One is the application's. The other is `db`, with PostgreSQL and Redis. As in Docker, a name server
on 127.0.0.11 knows the names, so a look-up is a query that the sandbox would stop. Run as a
program, this file is that server (RFC 1035, section 4.1).
"""

import os
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

APP, DB, OTHER = "192.0.2.1", "192.0.2.2", "192.0.2.3"  # RFC 5737 and RFC 3849
APP_6, DB_6 = "2001:db8::1", "2001:db8::2"
# `db` has two addresses, and `db6` only the second. `other` has the same servers under a third.
NAMES = {"db": [DB, DB_6], "db6": [DB_6], "other": [OTHER]}
NAME_SERVER = "127.0.0.11"
# Source: moby, `oci/caps/defaults.go`.
DOCKERS_CAPABILITIES = (
    "chown dac_override fsetid fowner mknod net_raw setgid setuid setfcap setpcap "
    "net_bind_service sys_chroot kill audit_write"
)
_TOOLS = ("ip", "unshare", "nsenter", "setpriv", "mount", "redis-server")


class Hosts:
    def __init__(self, app, folder, user):
        self._app, self._folder, self._user = app, folder, user

    def in_app(self, folder):
        """Return the words that run a command there, with Docker's default capabilities."""
        rights = ",".join(f"+{name}" for name in DOCKERS_CAPABILITIES.split())
        limit = "setpriv", f"--bounding-set=-all,{rights}"
        return [*_enter(self._app), *limit, "env", f"--chdir={folder}"]

    def ask(self, database, query):
        import psycopg

        login = {"host": str(self._folder), "port": 5432, "user": self._user, "dbname": database}
        with psycopg.connect(**login, autocommit=True) as session:
            cursor = session.execute(query)
            return cursor.description and cursor.fetchall()

    def list_copies(self):
        names = "SELECT datname FROM pg_database UNION SELECT rolname FROM pg_roles"
        return [name for (name,) in self.ask("postgres", names) if name.startswith("spanproof")]


@contextmanager
def start_hosts(settings):
    """`settings` are the variables of PostgreSQL's image."""
    initdb = shutil.which("initdb") or next(Path("/usr/lib/postgresql").glob("*/bin/initdb"), None)
    if os.getuid():
        pytest.skip("network namespaces with a PostgreSQL of its own user need root")
    if missing := [
        *(tool for tool in _TOOLS if not shutil.which(tool)),
        *["initdb"] * (not initdb),
    ]:
        pytest.skip(f"no {', '.join(missing)} on this machine")
    if subprocess.run(["unshare", "--net", "--mount", "true"], check=False).returncode:
        pytest.skip("this system allows no namespaces")
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp")))
        shutil.chown(folder, "postgres")
        hold = "unshare", "--net", "--mount", "sh", "-c", "echo ready; exec cat"
        app, db = (_start(stack, hold, "ready") for _ in range(2))
        _join(app, db, folder)
        _start(stack, [*_enter(app), sys.executable, __file__], "ready")
        _start_postgres(stack, db, folder, Path(initdb), settings)
        redis = "redis-server", "--save", "", "--protected-mode", "no", "--dir", folder
        _start(stack, [*_enter(db), *redis], "ready to accept")
        hosts = Hosts(app, folder, settings["POSTGRES_USER"])
        hosts.ask("postgres", f"CREATE DATABASE {settings['POSTGRES_DB']}")
        yield hosts


def _enter(process):
    return ["nsenter", f"--target={process.pid}", "--net", "--mount"]


def _start(stack, command, ready):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    process = stack.enter_context(subprocess.Popen(command, text=True, **pipes))
    stack.callback(process.terminate)
    assert any(ready in line.lower() for line in process.stdout), command
    return process


def _join(app, db, folder):
    def configure(process, *addresses):
        lines = [
            f"addr add {a}/64 dev v nodad" if ":" in a else f"addr add {a}/24 dev v"
            for a in addresses
        ]
        text = "\n".join([*lines, "link set v up", "link set lo up", ""])
        subprocess.run([*_enter(process), "ip", "-batch", "-"], input=text, text=True, check=True)

    pair = "ip", "link", "add", "v", "type", "veth", "peer", "name", "v", "netns", str(db.pid)
    subprocess.run([*_enter(app), *pair], check=True)
    configure(app, APP, APP_6)
    configure(db, DB, DB_6, OTHER)
    files = {"resolv.conf": f"nameserver {NAME_SERVER}\n", "hosts": "127.0.0.1 localhost\n"}
    for name, text in files.items():
        (folder / name).write_text(text)
        subprocess.run([*_enter(app), "mount", "--bind", folder / name, f"/etc/{name}"], check=True)


def _start_postgres(stack, db, folder, initdb, settings):
    """As its image does: the user is a superuser, and needs the password from other hosts."""
    (folder / "password").write_text(settings["POSTGRES_PASSWORD"])
    owner = [*_enter(db), "setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
    data, user = f"--pgdata={folder}/data", f"--username={settings['POSTGRES_USER']}"

    def run(program, *words):
        command = [*owner, initdb.with_name(program), *words]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    run("initdb", data, user, f"--pwfile={folder}/password", "--auth=trust", "--no-sync", "-EUTF8")
    (folder / "data/pg_hba.conf").write_text(
        "local all all trust\nhost all all all scram-sha-256\n"
    )
    options = f"--options=-c listen_addresses=* -c fsync=off -p 5432 -k {folder}"
    run("pg_ctl", data, f"--log={folder}/log", options, "start")
    stack.callback(run, "pg_ctl", data, "--mode=immediate", "stop")


def _answer(query):
    end = query.index(b"\0", 12)
    addresses = NAMES.get(query[13:end].decode().lower())  # all have one label
    (kind,) = struct.unpack_from(">H", query, end + 1)
    family = {1: socket.AF_INET, 28: socket.AF_INET6}.get(kind)
    fitting = [one for one in addresses or () if family and (":" in one) == (kind == 28)]
    packed = [socket.inet_pton(family, one) for one in fitting]
    records = [struct.pack(">HHHIH", 0xC00C, kind, 1, 0, len(one)) + one for one in packed]
    head = struct.pack(">5H", 0x8180 if addresses else 0x8183, 1, len(records), 0, 0)
    return query[:2] + head + query[12 : end + 5] + b"".join(records)


if __name__ == "__main__":
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((NAME_SERVER, 53))
        print("ready", flush=True)
        while True:
            question, sender = server.recvfrom(512)
            server.sendto(_answer(question), sender)
