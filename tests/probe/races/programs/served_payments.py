"""Routes that pay an order twice, each through another client."""

import asyncio
import ctypes.util
import http.client
import json
import os
import platform
import ssl
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress
from importlib import import_module

import flask
from fastapi import FastAPI, Request, Response
from sqlalchemy import Column, Integer, String, create_engine
from sqlalchemy.orm import Session, declarative_base

PLAIN, SECURE, CLOSED = (os.environ[name] for name in ("PLAIN", "SECURE", "CLOSED"))
TRUST = ssl.create_default_context(cafile=os.environ["CERTIFICATE"])
HEADERS = {"Authorization": f"Bearer {os.environ['TOKEN']}", "Content-Type": "application/json"}
BODY = json.dumps({"card": os.environ["TOKEN"]}).encode()
QUERY = f"?api_key={os.environ['TOKEN']}"
Base = declarative_base()
app, pools, orders = flask.Flask(__name__), {}, {}

is_sqlite = "sqlite" in os.environ["DRIVER"]
engine = create_engine("sqlite:///orders.db" if is_sqlite else "postgresql+psycopg2://")


def make_orders(name):
    """Races on one column would be one finding, so each route has a table."""
    columns = {"id": Column(Integer, primary_key=True), "receipt": Column(String)}
    orders[name] = model = type(name, (Base,), {"__tablename__": name, **columns})
    Base.metadata.create_all(engine)
    with Session(engine) as session, session.begin():
        session.add(model(id=1))
    return model


def route(charge):
    model = make_orders(name := charge.__name__)

    def view(number):
        with Session(engine) as session:
            order = session.get(model, number)
            if order.receipt:
                return "paid", 409
            order.receipt = receipt = charge(number)
            session.commit()
        return receipt

    app.add_url_rule(f"/{name}/<int:number>", name, view, methods=["POST"])
    app.add_url_rule(f"/{name}", f"open_{name}", lambda: charge(0))  # opens its connections


def keep(name, make):
    """Its connection is open when the next request is forked."""
    return pools[name] if name in pools else pools.setdefault(name, make())


@route
def by_http_client(_number):
    connection = keep("http", lambda: http.client.HTTPConnection(PLAIN.removeprefix("http://")))
    connection.request("POST", f"/v1/http/chunked{QUERY}", BODY, HEADERS)
    with suppress(TypeError):
        connection.getresponse(buffering=True)  # as urllib3 1.26 does
    return json.load(connection.getresponse())["id"]


@route
def by_urllib(_number):
    with suppress(urllib.error.URLError):
        urllib.request.urlopen(f"{CLOSED}/v1/news", BODY)
    request = urllib.request.Request(f"{SECURE}/v1/urllib/closing{QUERY}", BODY, HEADERS)
    with suppress(urllib.error.HTTPError):
        urllib.request.urlopen(f"{PLAIN}/v1/missing")
        flask.abort(500)
    with urllib.request.urlopen(request, context=TRUST) as response:
        return json.load(response)["id"]


@route
def by_requests(_number):
    import requests

    session, options = keep("requests", requests.Session), {"verify": os.environ["CERTIFICATE"]}
    with suppress(requests.ConnectionError):
        session.post(f"{CLOSED.replace('http', 'https')}/v1/news")
    with suppress(requests.ReadTimeout):
        session.get(f"{PLAIN}/v1/silent", timeout=(None, 0.05))
    session.get(f"{PLAIN}/v1/large", stream=True).close()
    assert session.get(f"{SECURE}/v1/moved/{uuid.uuid4()}", **options).history
    url = f"{SECURE}/v1/requests/gzip{QUERY}"
    return session.post(url, BODY, headers=HEADERS, **options).json()["id"]


@route
def by_proxy(_number):
    import requests

    options = {"proxies": {"http": PLAIN, "https": PLAIN}, "verify": os.environ["CERTIFICATE"]}
    requests.get("http://rates.invalid/v1/rates", **options).json()
    with ThreadPoolExecutor() as threads:
        url = "https://provider.invalid/v1/proxy"
        return threads.submit(requests.post, url, BODY, **options).result().json()["id"]


@route
def by_botocore(_number):
    import botocore.session

    login = {"aws_access_key_id": "test", "aws_secret_access_key": os.environ["TOKEN"]}
    create = botocore.session.get_session().create_client
    client = keep("s3", lambda: create("s3", "us-east-1", endpoint_url=PLAIN, **login))
    body = BODY + uuid.uuid4().bytes  # the same twice would be one effect
    return client.put_object(Bucket="bucket", Key="botocore", Body=body)["ETag"]


def call_by_httpx(library):
    client = keep(library.__name__, lambda: library.Client(verify=TRUST, follow_redirects=True))
    with suppress(library.ConnectError):
        client.post(f"{CLOSED}/v1/news")
    with suppress(library.ReadTimeout):
        client.get(f"{PLAIN}/v1/silent", timeout=library.Timeout(None, read=0.05))
    with client.stream("GET", f"{PLAIN}/v1/large") as response:
        assert next(response.iter_bytes())
    assert client.get(f"{SECURE}/v1/moved/{uuid.uuid4()}").history
    url = f"{SECURE}/v1/{library.__name__}/gzip/chunked{QUERY}"
    return client.post(url, content=BODY, headers=HEADERS).json()["id"]


@route
def by_httpx(_number):
    return call_by_httpx(import_module("httpx"))


@route
def by_httpx_two(_number):
    return call_by_httpx(import_module("httpx2"))


async def call_by_async_httpx(client):
    url = f"{SECURE}/v1/async/closing{QUERY}"
    [response] = await asyncio.gather(client.post(url, content=BODY, headers=HEADERS))
    return response.json()["id"]


async def call_by_aiohttp(session):
    import aiohttp

    with suppress(aiohttp.ClientConnectorError):
        await session.post(f"{CLOSED}/v1/news")
    with suppress(asyncio.TimeoutError):
        await session.get(f"{PLAIN}/v1/silent", timeout=aiohttp.ClientTimeout(sock_read=0.05))
    async with session.get(f"{PLAIN}/v1/large") as response:
        assert response.status == 200
    async with session.get(f"{SECURE}/v1/moved/{uuid.uuid4()}", ssl=TRUST) as response:
        assert response.history
    async with session.get(f"{PLAIN}/v1/closing") as response:
        await response.json()
    url = f"{SECURE}/v1/aiohttp/gzip/chunked{QUERY}"
    async with session.post(url, data=BODY, headers=HEADERS, ssl=TRUST) as response:
        return (await response.json())["id"]


async def call_once(client, call):
    async with client() as opened:
        return await call(opened)


@route
def by_async_httpx(_number):
    import httpx

    return asyncio.run(call_once(lambda: httpx.AsyncClient(verify=TRUST), call_by_async_httpx))


@route
def by_aiohttp(_number):
    return asyncio.run(call_once(import_module("aiohttp").ClientSession, call_by_aiohttp))


def post(path, headers=None):
    request = urllib.request.Request(f"{PLAIN}/v1/{path}", BODY, headers or {})
    with urllib.request.urlopen(request) as response:
        return response.headers["ETag"]


@route
def with_one_key(number):
    return post("one", {"Idempotency-Key": f"order-{number}"})


@route
def with_random_key(_number):
    machine = f"{platform.platform()} {ctypes.util.find_library('m').upper()}"  # as SDKs ask
    return post("random", {"Idempotency-Key": str(uuid.uuid4()), "User-Agent": machine})


@route
def with_telemetry(number):
    from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
    from opentelemetry.sdk.metrics.export import MetricsData

    OTLPMetricExporter(f"{PLAIN}/v1/metrics").export(MetricsData([]))
    return str(number)


@route
def with_other_call(_number):
    return post("usual" if os.getpid() == SERVER else f"other/{os.environ['TOKEN']}")


@route
def with_too_much(_number):
    with urllib.request.urlopen(f"{PLAIN}/v1/large") as response:
        return str(len(response.read()))


Receipts = make_orders("receipts")


@app.post("/receipts")
def add_receipt():
    """Its finding shows the value that is lost."""
    with Session(engine) as session:
        order, receipt = session.get(Receipts, 1), post("receipts", {"Idempotency-Key": "one"})
        order.receipt = f"{order.receipt or ''} id:{receipt}"
        session.commit()
    return flask.redirect(f"/receipts/{receipt}")


@asynccontextmanager
async def lifespan(_api):
    import aiohttp
    import httpx

    async with aiohttp.ClientSession() as session, httpx.AsyncClient(verify=TRUST) as client:
        await session.get(f"{SECURE}/v1/warm", ssl=TRUST)
        await client.get(f"{SECURE}/v1/warm")
        yield {"aiohttp": session, "httpx": client}


api = FastAPI(lifespan=lifespan)


async def pay_later(model, number, charge, client):
    with Session(engine) as session:
        order = session.get(model, number)
        if order.receipt:
            return Response("paid", 409)
        order.receipt = receipt = await charge(client)
        session.commit()
    return Response(receipt)


@api.post("/by_aiohttp/{number}")
async def pay_by_aiohttp(number: int, request: Request):
    return await pay_later(orders["by_aiohttp"], number, call_by_aiohttp, request.state.aiohttp)


@api.post("/by_async_httpx/{number}")
async def pay_by_httpx(number: int, request: Request):
    return await pay_later(
        orders["by_async_httpx"], number, call_by_async_httpx, request.state.httpx
    )


@api.get("/process")
@app.get("/process")
def name_process():
    return str(SERVER)


SERVER = os.getpid()


@route
def by_mocks(_number):
    import httpx
    import requests

    with httpx.Client(transport=httpx.MockTransport(lambda _: httpx.Response(204))) as client:
        assert client.get(f"{CLOSED}/v1/rates").status_code == 204
    return requests.get(f"{CLOSED}/v1/rates").text + post("mocks")


def test_with_mocks():
    import httpx
    import responses

    with responses.RequestsMock() as mocks:
        mocks.get(f"{CLOSED}/v1/rates", body="mocked ")
        with httpx.Client(transport=httpx.WSGITransport(app)) as client:
            assert client.post("http://test/by_mocks/1").text.startswith("mocked ")
