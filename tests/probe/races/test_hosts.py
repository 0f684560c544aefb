"""Which hosts a replay may copy from. No host is contacted, and no name server is asked."""

import _socket

import pytest

from spanproof.probe.races.copies import hosts
from spanproof.probe.races.copies.hosts import VARIABLE, check_host, list_hosts
from spanproof.probe.races.copies.postgres_clients import aim
from spanproof.probe.races.copies.snapshots import identify_store
from spanproof.probe.races.model import CACHE, POSTGRESQL, NotReplayedError, Store

NAMES = {  # RFC 5737 and RFC 3849
    "db": ["203.0.113.7", "2001:db8::7"],
    "alias": ["203.0.113.7"],
    "other": ["203.0.113.8"],
    "localhost": ["127.0.0.1", "::1"],
    "mixed": ["127.0.0.1", "203.0.113.8"],
}


@pytest.fixture(autouse=True)
def names(monkeypatch):
    resolve = hosts._resolve

    def look_up(host, flags=0):
        addresses = [host] if flags else NAMES.get(host.lower().removesuffix("."), [host])
        return [one for text in addresses for one in resolve(text, _socket.AI_NUMERICHOST)]

    monkeypatch.setattr(hosts, "_resolve", look_up)
    for name in (VARIABLE, "PGHOST", "PGHOSTADDR", "PGSERVICE", "PGPORT"):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.integration
@pytest.mark.parametrize("host", ["", "/run/postgresql", "@name", "localhost", "127.0.0.2", "::1"])
def test_this_machine_needs_no_permission(host):
    check_host(POSTGRESQL, host)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("allowed", "host"),
    [
        ("db", "db"),
        ("cache, DB.", "Db"),
        ("db", "203.0.113.7"),
        ("db", "2001:0db8::7"),
        ("[2001:db8::9]", "2001:db8::9"),
    ],
)
def test_an_allowed_host_and_its_addresses(allowed, host, monkeypatch):
    monkeypatch.setenv(VARIABLE, allowed)
    check_host(POSTGRESQL, host)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("allowed", "host"),
    [
        *(("db", host) for host in ("other", "alias", "db2", "d", "db.test", "203.0.113.8")),
        *(("", host) for host in ("db", "mixed", "203.0.113.7", "unknown")),
        ("*", "db"),
        ("db:5432", "db"),
    ],
)
def test_any_other_is_refused_with_a_remedy_that_works(allowed, host, monkeypatch):
    monkeypatch.setenv(VARIABLE, allowed)
    with pytest.raises(NotReplayedError, match=f"Redis at {host} is on another machine") as raised:
        check_host("Redis", host)
    monkeypatch.setenv(*raised.value.hint.split()[-1].split("="))
    for own in (host, allowed):
        check_host("Redis", own)


@pytest.mark.parametrize(
    ("parameters", "expected"),
    [
        ({}, [""]),
        ({"host": "db,other"}, ["db", "other"]),
        ({"host": ["db", "other"], "dsn": "postgresql://third/shop"}, ["db", "other"]),
        ({"dsn": "postgresql://me:word@db:5432,[::1]:5433/shop"}, ["db", "[::1]"]),
        ({"dsn": "postgresql:///shop?host=db"}, ["db"]),
        ({"dsn": "postgresql://me@%2Frun/shop"}, ["/run"]),
    ],
)
def test_the_hosts_of_a_connection(parameters, expected):
    assert list_hosts(parameters) == expected


def test_a_worker_gets_one_address():
    address = {"hostaddr": "203.0.113.7", "port": 5432}
    for given, host in (("db", "db"), ("other,db", "203.0.113.7"), ("", "203.0.113.7")):
        parameters = {"host": given, "hostaddr": "203.0.113.8"}
        assert aim("psycopg", parameters, ("203.0.113.7", 5432)) == {"host": host, **address}


@pytest.mark.integration
@pytest.mark.parametrize("system", [POSTGRESQL, CACHE])
def test_stores_on_two_machines_are_two(system):
    def identify(host):
        return identify_store(Store(system, "", {"host": host, "dbname": "shop", "db": 0}))

    assert identify("localhost") == identify("127.0.0.1")
    assert identify("db") == identify("DB")
    assert len({*map(identify, ("localhost", "db", "other"))}) == 3


@pytest.mark.integration
def test_a_list_of_hosts_means_the_one_that_the_application_has_reached():
    def identify(known=(), **parameters):
        return identify_store(Store(POSTGRESQL, "", {"dbname": "shop", **parameters}), known)

    reached = identify(host="db")
    assert identify([reached], host="other,db") == identify([reached], service="shop") == reached
    assert reached not in (identify([reached], host="other"), identify([reached]))
