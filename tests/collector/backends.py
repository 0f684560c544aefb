"""Backends on 127.0.0.1 that count the copies of each unit, and fail as a scenario says."""

import asyncio
from collections import Counter
from contextlib import asynccontextmanager

import grpc
from aiohttp import web
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse
from tests.collector import units

_N_LATE_ANSWERS = 2
_MAX_REQUEST_BYTES = {"grpc": 4 << 20, "http": 20 << 20}  # as in a Collector
_CODES = {503: grpc.StatusCode.UNAVAILABLE, 400: grpc.StatusCode.INVALID_ARGUMENT}


class Backend:
    """An outage lasts until `is_down` is reset. Its other faults hit some calls or some units."""

    def __init__(self, faults):
        self.faults, self.is_down = faults, "outage" in faults
        self.copies, self.refusals = Counter(), Counter()  # by unit
        self.unanswered = set()  # the units of the calls that it answered too late
        self.rejected = set()
        self.n_answered = 0  # calls outside the outage
        self.port = 0

    async def answer(self, body):
        """Return a status of HTTP, and the response."""
        numbers, response = units.read_numbers(body), ExportTraceServiceResponse()
        if self.is_down:
            self.refusals.update(numbers)
            return 503, b""
        self.n_answered += 1
        if "rejection" in self.faults and self.n_answered % 3 == 1:
            self.rejected.update(numbers)
            return 400, b""
        kept = [n for n in numbers if "partial" not in self.faults or n % 3 != 1]
        self.copies.update(kept)
        if len(kept) < len(numbers):
            response.partial_success.rejected_spans = len(numbers) - len(kept)
            response.partial_success.error_message = "too old"
        if "late" in self.faults and self.n_answered <= _N_LATE_ANSWERS:
            self.unanswered.update(numbers)
            await asyncio.Future()  # until the exporter gives up, which cancels this call
        return 200, response.SerializeToString()


@asynccontextmanager
async def serve_grpc(backend):
    async def export(body, context):
        status, response = await backend.answer(body)
        if status != 200:
            await context.abort(_CODES[status], "injected")
        return response

    limit = ("grpc.max_receive_message_length", _MAX_REQUEST_BYTES["grpc"])
    server = grpc.aio.server(options=[limit, ("grpc.so_reuseport", 0)])
    methods = {"Export": grpc.unary_unary_rpc_method_handler(export)}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(units.SERVICE, methods)])
    backend.port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    try:
        yield backend
    finally:
        await server.stop(None)


@asynccontextmanager
async def serve_http(backend):
    async def export(request):
        status, response = await backend.answer(await request.read())
        return web.Response(status=status, body=response, content_type="application/x-protobuf")

    application = web.Application(client_max_size=_MAX_REQUEST_BYTES["http"])
    application.router.add_post("/v1/traces", export)
    runner = web.AppRunner(application, handler_cancellation=True, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        backend.port = runner.addresses[0][1]
        yield backend
    finally:
        await runner.cleanup()


SERVERS = {"otlp_grpc": serve_grpc, "otlp_http": serve_http}  # by the type of the exporter
