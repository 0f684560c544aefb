"""Both doors take their ports, hold them alone, and free them."""

import os
import socket
import subprocess
import sys
from contextlib import ExitStack

import pytest
from tests.support.doors import (
    HOME,
    ListStore,
    echo,
    make_body,
    open_doors,
    raw_call,
    read_to_end,
)
from tests.support.paths import ROOT

from spanproof.errors import UsageError
from spanproof.serve import protocol
from spanproof.serve.access import Access, parse_address
from spanproof.serve.grpc import GrpcDoor
from spanproof.serve.http import HttpDoor

pytestmark = pytest.mark.integration

BODY = make_body()


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


needs_ipv6 = pytest.mark.skipif(not has_ipv6(), reason="this machine has no ::1")


def create_door(kind, address):
    receiver = protocol.Receiver(ListStore().append, protocol.Limits())
    site = [echo] if kind is HttpDoor else []
    return kind(parse_address(address), receiver, *site, Access())


@needs_ipv6
def test_the_default_is_both_loopback_addresses():
    with open_doors(address="0") as doors:
        assert [doors.post(BODY, host=host).status for host in (HOME, "::1")] == [200, 200]
        assert [doors.call(BODY, host=host) for host in (HOME, "[::1]")] == [b"", b""]


@pytest.mark.parametrize("kind", [HttpDoor, GrpcDoor])
@pytest.mark.parametrize("host", [HOME, pytest.param("::1", marks=needs_ipv6)])
def test_a_port_that_is_taken_in_either_family_is_an_error(kind, host):
    family = socket.AF_INET if host == HOME else socket.AF_INET6
    taken = socket.create_server((host, 0), family=family, reuse_port=True)
    with taken, pytest.raises(UsageError, match="is already in use") as raised:
        create_door(kind, str(taken.getsockname()[1]))
    assert "another port" in raised.value.hint


@pytest.mark.parametrize("kind", [HttpDoor, GrpcDoor])
def test_a_door_holds_its_port_alone_until_it_stops(kind):
    door = create_door(kind, "0")
    with pytest.raises(OSError, match="in use"):
        socket.create_server((HOME, door.port), reuse_port=True)
    door.stop()
    create_door(kind, str(door.port)).stop()


SERVER = """
import os, sys
from spanproof.serve.grpc import GrpcDoor
from spanproof.serve.http import HttpDoor
from spanproof.serve.access import Access, parse_address
from spanproof.serve.protocol import Limits, Receiver
receiver, address = Receiver(None, Limits()), parse_address("0")
doors = HttpDoor(address, receiver, None, Access()), GrpcDoor(address, receiver, Access())
for door in doors:
    door.start()
assert not any(name.startswith("GRPC_") for name in os.environ)
print(*(door.port for door in doors), flush=True)
sys.stdin.read()
"""


@pytest.mark.extended
def test_the_libraries_print_nothing_and_the_ports_are_free_after_a_kill():
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    env = {name: value for name, value in os.environ.items() if not name.startswith("GRPC_")}
    with subprocess.Popen([sys.executable, "-c", SERVER], cwd=ROOT, env=env, **pipes) as server:
        ports = [int(port) for port in server.stdout.readline().split()]
        with ExitStack() as stack:
            for port in ports:
                for sent in (b"nonsense, and more of it than a preface has", raw_call(BODY, "x")):
                    connection = stack.enter_context(socket.create_connection((HOME, port)))
                    connection.sendall(sent)
                    if sent.startswith(b"nonsense"):
                        read_to_end(connection)
                    else:
                        assert connection.recv(1)
            server.kill()
            assert server.communicate() == (b"", b"")
            for kind, port in zip((HttpDoor, GrpcDoor), ports, strict=True):
                create_door(kind, str(port)).stop()
