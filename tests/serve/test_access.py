"""Who gets in: addresses, the guards against web pages, tokens and certificates."""

import shutil
import ssl
import subprocess
import sys

import grpc
import pytest
from tests.support.doors import head, make_body, open_doors, read_answer, read_to_end
from tests.support.paths import ROOT

from spanproof.errors import UsageError
from spanproof.serve.access import LOOPBACK, Access, Address, Tls, parse_address

pytestmark = pytest.mark.integration

BODY = make_body()
FOREIGN, FRIEND = "elsewhere.example", "http://friend.example:3000"  # only ever a header's text
Code = grpc.StatusCode


@pytest.mark.parametrize(
    ("text", "hosts"),
    [
        ("4318", LOOPBACK),
        (":4318", LOOPBACK),
        ("LocalHost:4318", LOOPBACK),
        ("127.0.0.2:4318", ("127.0.0.2",)),
        ("[::1]:4318", ("::1",)),
    ],
)
def test_addresses(text, hosts):
    assert parse_address(text) == Address(hosts, 4318)
    Access().check_address(parse_address(text))


@pytest.mark.parametrize(
    "text", ["", "localhost", ":", "65536", "-1", "::1", "::1:80", "name:80", "127.1:80", "1\n"]
)
def test_what_is_no_address(text):
    with pytest.raises(UsageError, match="not an address"):
        parse_address(text)


@pytest.mark.parametrize(
    "options",
    [
        {"token": ""},
        {"token": "secret\n"},
        {"allowed_hosts": ["http://name"]},
        {"allowed_origins": ["*"]},
        {"allowed_origins": ["null"]},
        {"allowed_origins": ["http://name/path"]},
    ],
)
def test_options_that_cannot_work_are_refused(options):
    with pytest.raises(UsageError) as raised:
        Access(**options)
    assert "secret" not in str(raised.value)


@pytest.fixture(scope="module")
def doors():
    access = Access(allowed_hosts=["Named.example"], allowed_origins=[FRIEND + "/"])
    with open_doors(access) as opened:
        yield opened


@pytest.mark.parametrize(
    "host", ["localhost", "LOCALHOST:1", "10.0.0.1", "[::1]:1", "named.example"]
)
def test_own_hosts_and_their_origins_are_accepted(doors, host):
    answer = doors.ask("GET", "/", Host=host, Origin=f"http://{host}")
    assert (answer.status, answer.getheader("access-control-allow-origin")) == (200, None)
    assert answer.getheader("x-content-type-options") == "nosniff"
    policy = set(answer.getheader("content-security-policy").split("; "))
    assert policy >= {"default-src 'none'", "style-src 'self'", "frame-ancestors 'none'"}


@pytest.mark.parametrize(
    "host", [FOREIGN, f"localhost.{FOREIGN}", f"127.0.0.1.{FOREIGN}", "localhost:1@x", "[::1", ""]
)
def test_a_foreign_host_may_only_export_and_only_without_an_origin(doors, host):
    assert doors.ask("GET", "/", Host=host).status == 403
    assert doors.ask("GET", "/", Host=host, Origin=FRIEND).status == 403
    assert doors.post(BODY, Host=host, Origin=f"http://{host}").status == 403
    assert doors.post(BODY, Host=host).status == 200


@pytest.mark.parametrize(
    "origin", [f"http://{FOREIGN}", "http://127.0.0.1:1", "null", FRIEND + "0"]
)
def test_a_foreign_origin_is_refused(doors, origin):
    for method, path in (("GET", "/"), ("POST", "/v1/traces"), ("OPTIONS", "/v1/traces")):
        answer = doors.ask(method, path, Origin=origin)
        assert (answer.status, answer.getheader("access-control-allow-origin")) == (403, None)
    assert doors.call(BODY, metadata=[("origin", origin)]).code() is Code.PERMISSION_DENIED


def test_an_allowed_origin_needs_the_token_except_for_its_preflight():
    with open_doors(Access(token="secret", allowed_origins=[FRIEND])) as doors:
        asked = "authorization,content-type"
        preflight = {
            "Access_Control_Request_Method": "POST",
            "Access_Control_Request_Headers": asked,
        }
        answers = [
            doors.ask("OPTIONS", "/v1/traces", Origin=FRIEND, **preflight),
            doors.post(BODY, Origin=FRIEND),
            doors.post(BODY, Origin=FRIEND, Authorization="Bearer secret"),
        ]
    assert [answer.status for answer in answers] == [200, 401, 200]
    assert {answer.getheader("access-control-allow-origin") for answer in answers} == {FRIEND}
    assert answers[0].getheader("access-control-allow-headers") == asked
    assert answers[1].getheader("access-control-expose-headers") == "Retry-After"
    assert all("Origin" in answer.getheader("vary") for answer in answers)


def test_a_foreign_preflight_of_an_export_is_reported():
    with open_doors(Access(allowed_origins=[FRIEND])) as doors:
        asked = {"Origin": f"http://{FOREIGN}", "Access_Control_Request_Method": "POST"}
        assert doors.ask("OPTIONS", "/v1/traces", **asked).status == 403
        assert ["--allow-origin" in line for line in doors.lines] == [True]


@pytest.mark.parametrize(("second", "status"), [("Accept: */*", 200), ("Origin: null", 403)])
def test_a_guard_judges_all_of_a_repeated_header(doors, second, status):
    with doors.connect() as connection:
        connection.sendall(head(len(BODY), f"Origin: {FRIEND}", second) + BODY)
        assert read_answer(connection).status == status


def test_a_token_is_needed_for_everything_but_the_probes():
    access = Access(token="secret")
    assert "secret" not in repr(access)
    with open_doors(access) as doors:
        for wrong in ("", "secret", "Bearer", "Bearer secre", "Bearer secrets", "Basic secret"):
            for path in ("/", "/metrics", "/healthz/../", "/v1/traces"):
                answer = doors.ask("GET", path, Authorization=wrong)
                assert (answer.status, answer.headers["www-authenticate"]) == (401, "Bearer")
            error = doors.call(BODY, metadata=[("authorization", wrong)])
            assert error.code() is Code.UNAUTHENTICATED
        assert doors.post(BODY, Authorization="Bearer ü").status == 401
        assert (doors.post(BODY).status, doors.call(BODY).code()) == (401, Code.UNAUTHENTICATED)
        assert doors.store.records == []
        assert [doors.ask("GET", path).status for path in ("/healthz", "/readyz")] == [200, 200]
        assert doors.post(BODY, Authorization="bearer secret").status == 200
        assert doors.call(BODY, metadata=[("authorization", "Bearer secret")]) == b""


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    """Three certificates, each signed by itself."""
    if not shutil.which("openssl"):
        pytest.skip("needs openssl")
    folder = tmp_path_factory.mktemp("keys")
    for name in ("server", "client", "stranger"):
        command = (
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 "
            f"-subj /CN={name} -addext subjectAltName=IP:127.0.0.1 -keyout {name}.key -out {name}"
        )
        subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
    return folder


def deliver(doors, keys, name=None):
    """Whether HTTP and gRPC succeed over TLS, with that client's certificate."""
    context = ssl.create_default_context(cafile=keys / "server")
    files = [keys / "server"]
    if name:
        context.load_cert_chain(keys / name, keys / f"{name}.key")
        files += [keys / f"{name}.key", keys / name]
    credentials = grpc.ssl_channel_credentials(*(file.read_bytes() for file in files))
    try:
        by_http = doors.post(BODY, tls=context).status == 200
    except OSError:
        by_http = False
    return by_http, doors.call(BODY, credentials=credentials) == b""


def test_tls(keys):
    with open_doors(Access(tls=Tls(keys / "server", keys / "server.key"))) as doors:
        assert deliver(doors, keys) == (True, True)
        with pytest.raises(ConnectionError):
            doors.post(BODY)
        assert doors.call(BODY).code() is Code.UNAVAILABLE


def test_client_certificates(keys):
    with open_doors(
        Access(tls=Tls(keys / "server", keys / "server.key", keys / "client"))
    ) as doors:
        assert deliver(doors, keys) == deliver(doors, keys, "stranger") == (False, False)
        assert doors.store.records == []
        assert deliver(doors, keys, "client") == (True, True)


def test_a_tls_handshake_has_a_deadline(keys):
    access = Access(tls=Tls(keys / "server", keys / "server.key"))
    with open_doors(access, header_seconds=0.05) as doors:
        for door in (doors.http, doors.grpc):
            with doors.connect(door) as connection:
                assert read_to_end(connection) == b""


@pytest.mark.parametrize(
    "names", [("server", "client.key"), ("missing", "server.key"), ("server", "server.key", "none")]
)
def test_files_that_cannot_be_used_are_named(keys, names):
    with pytest.raises(UsageError, match=rf"cannot use .*{names[-1]} for TLS"):
        Tls(*(keys / name for name in names)).create_context()


IN_NAMESPACE = """
import sys
from pathlib import Path
import pytest
from tests.support.doors import *
from spanproof.errors import UsageError
from spanproof.serve.access import Tls

keys, own, body = Path(sys.argv[1]), "192.0.2.1", make_body()
server = keys / "server", keys / "server.key"
receiver = Receiver(None, Limits())
for text in (own + ":0", "0.0.0.0:0", "[::]:0"):
    for access in (Access(), Access(tls=Tls(*server))):
        with pytest.raises(UsageError, match="anyone who can reach"):
            HttpDoor(parse_address(text), receiver, echo, access)
        with pytest.raises(UsageError, match="anyone who can reach"):
            GrpcDoor(parse_address(text), receiver, access)
with open_doors(address="0") as doors:  # here there is no ::1
    assert (doors.post(body).status, doors.call(body)) == (200, b"")
    with pytest.raises(ConnectionRefusedError):
        doors.post(body, host=own)
    assert doors.call(body, host=own).code() is grpc.StatusCode.UNAVAILABLE
with open_doors(Access(token="t"), address="0.0.0.0:0") as doors:
    assert doors.post(body, host=own).status == 401
    assert doors.call(body, host=own).code() is grpc.StatusCode.UNAUTHENTICATED
    assert doors.post(body, host=own, Authorization="Bearer t").status == 200
    assert doors.call(body, host=own, metadata=[("authorization", "Bearer t")]) == b""
with open_doors(Access(insecure=True), address=own + ":0") as doors:
    assert (doors.post(body, host=own).status, doors.call(body, host=own)) == (200, b"")
with open_doors(Access(tls=Tls(*server, keys / "client")), address=own + ":0"):
    pass
with pytest.raises(UsageError, match="cannot listen on 192.0.2.2"):
    HttpDoor(parse_address("192.0.2.2:0"), receiver, echo, Access(insecure=True))
"""


@pytest.mark.extended
def test_other_addresses_need_credentials(keys):
    """In a network namespace that has only its own loopback device."""
    setup = "ip link set lo up && ip address add 192.0.2.1/32 dev lo && ip -6 address flush dev lo"
    command = ["unshare", "--map-root-user", "--net", "sh", "-c", f'{setup} && exec "$@"', "sh"]
    if (
        not shutil.which("unshare")
        or subprocess.run([*command, "true"], capture_output=True, check=False).returncode
    ):
        pytest.skip("needs unshare, ip and the right to create a network namespace")
    command += [sys.executable, "-c", IN_NAMESPACE, str(keys)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, check=False, timeout=120)
    assert done.returncode == 0, done.stderr.decode()
