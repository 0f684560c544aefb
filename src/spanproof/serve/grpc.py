"""The gRPC door: grpcio's threads, with handlers on raw bytes.

`Export` is served as a stream from the client, which is the same on the wire as a unary call.
The message is then read only after the token was checked, and under a deadline.

grpcio unpacks gzip and deflate within the limit on size. It has neither zstd nor snappy, and ends
such a call with INTERNAL as it parses the headers, before the message can be read.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from typing import Final

from spanproof.errors import UsageError
from spanproof.serve.access import Access, Address, Tls, join_host_port
from spanproof.serve.limits import Limits
from spanproof.serve.listening import listen
from spanproof.serve.protocol import Receiver, Reply
from spanproof.serve.replies import PROTOBUF, Reason, RefusalError
from spanproof.serve.wrong_paths import explain_grpc_method, is_grpc_export


@contextmanager
def _quiet_environment() -> Iterator[None]:
    """The library reads these once. Programs that the server starts must not inherit them."""
    settings = {"GRPC_VERBOSITY": "NONE", "GRPC_ENABLE_FORK_SUPPORT": "0"}
    added = {name: value for name, value in settings.items() if name not in os.environ}
    os.environ.update(added)
    try:
        yield
    finally:
        for name in added:
            del os.environ[name]


with _quiet_environment():
    import grpc

_SIGNALS: Final = {
    "/opentelemetry.proto.collector.trace.v1.TraceService/Export": "traces",
    "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export": "metrics",
    "/opentelemetry.proto.collector.logs.v1.LogsService/Export": "logs",
}
_CODES: Final = {code.value[0]: code for code in grpc.StatusCode}
_THREADS: Final = 16  # each may hold a message that is still arriving, outside the memory budget
_CALLS_MAX: Final = 128  # running or waiting; grpcio buffers a few MiB of each that waits
_STOP_SECONDS: Final = 5
_NO_MESSAGE: Final = (
    "no complete message arrived over gRPC: the sender gave up, the message is too large, or it is "
    "compressed with zstd or snappy, which only HTTP takes; use gzip with gRPC"
)


class GrpcDoor:
    """OTLP/gRPC. Binds at once, and raises UsageError if it cannot or must not."""

    def __init__(self, address: Address, receiver: Receiver, access: Access) -> None:
        access.check_address(address)
        self._service = _Service(receiver, access)
        self._threads = ThreadPoolExecutor(_THREADS, "grpc")
        self._watchdog = threading.Thread(target=self._service.watch, name="grpc", daemon=True)
        with _quiet_environment():
            credentials = _load_credentials(access.tls) if access.tls else None
            self._server = grpc.server(
                self._threads, [self._service], options=_list_options(receiver.limits)
            )
        # grpcio takes no sockets, and does not say why it cannot bind. So take the address first.
        listeners = listen(address)
        self.port: int = listeners[0].getsockname()[1]
        targets = [join_host_port(*listener.getsockname()[:2]) for listener in listeners]
        for listener in listeners:
            listener.close()
        try:
            for target in targets:
                if credentials:
                    self._server.add_secure_port(target, credentials)
                else:
                    self._server.add_insecure_port(target)
        except RuntimeError:
            self.stop()
            raise UsageError(
                f"cannot listen on {target} for gRPC", "choose another address with --grpc"
            ) from None

    def start(self) -> None:
        """Serve in threads; clients may connect from now on."""
        self._server.start()
        self._watchdog.start()

    def stop(self) -> None:
        """Give the calls under way a few seconds to finish, and free the port."""
        if self._watchdog.ident is None:
            self.start()  # grpcio frees only the ports of a server that has started
        self._server.stop(_STOP_SECONDS).wait()
        self._service.stopped.set()
        self._watchdog.join()
        self._threads.shutdown(wait=False)
        self._service.refusing_thread.shutdown(wait=False)


def _list_options(limits: Limits) -> list[tuple[str, int]]:
    """Source: include/grpc/impl/channel_arg_names.h of gRPC."""
    return [
        ("grpc.so_reuseport", 0),  # or a second server would silently share the port
        ("grpc.max_receive_message_length", min(limits.max_request_bytes, 2**31 - 1)),
        ("grpc.max_allowed_incoming_connections", limits.max_connections),
        ("grpc.max_concurrent_streams", 100),
        ("grpc.server_handshake_timeout_ms", round(limits.header_seconds * 1000)),
        ("grpc.max_connection_idle_ms", round(limits.idle_seconds * 1000)),
        ("grpc.keepalive_time_ms", round(limits.idle_seconds * 1000)),
    ]


def _load_credentials(tls: Tls) -> grpc.ServerCredentials:
    tls.create_context()  # grpcio does not say what is wrong with a file
    return grpc.ssl_server_credentials(
        [(tls.key.read_bytes(), tls.cert.read_bytes())],
        tls.client_ca.read_bytes() if tls.client_ca else None,
        require_client_auth=tls.client_ca is not None,
    )


class _Service(grpc.GenericRpcHandler):
    """Admits or refuses each call, and cancels those whose message does not arrive."""

    def __init__(self, receiver: Receiver, access: Access) -> None:
        self.stopped = threading.Event()
        self.refusing_thread = ThreadPoolExecutor(1, "grpc-refusal")
        self._receiver, self._access = receiver, access
        self._free_calls = threading.Semaphore(_CALLS_MAX)
        self._deadlines: dict[grpc.ServicerContext, float] = {}

    def service(
        self, handler_call_details: grpc.HandlerCallDetails
    ) -> grpc.RpcMethodHandler[bytes, bytes] | None:
        signal = _SIGNALS.get(method := handler_call_details.method)
        if signal is None and not is_grpc_export(method):
            return None
        metadata = dict(handler_call_details.invocation_metadata)
        if not self._access.accepts_authorization(str(metadata.get("authorization", ""))):
            return self._refuse(Reason.UNAUTHENTICATED, "the bearer token is missing or wrong")
        if "origin" in metadata and not self._access.shares_with(str(metadata["origin"])):
            return self._refuse(Reason.FORBIDDEN, "this Origin is not allowed; see --allow-origin")
        if signal is None:
            return self._refuse(*explain_grpc_method(method, _SIGNALS))
        # grpcio's own limit on calls answers RESOURCE_EXHAUSTED, which senders do not retry.
        if not self._free_calls.acquire(blocking=False):
            return self._refuse(Reason.OVERLOADED, "too many calls are under way")
        return grpc.stream_unary_rpc_method_handler(partial(self._export, signal))

    def _refuse(
        self, reason: Reason, message: str, signal: str = ""
    ) -> grpc.RpcMethodHandler[bytes, bytes]:
        refusal = self._receiver.refuse(reason, message, signal)

        def answer(_messages: Iterator[bytes], context: grpc.ServicerContext) -> bytes:
            return _answer(refusal, context)

        vars(answer)["experimental_thread_pool"] = self.refusing_thread  # not behind the others
        return grpc.stream_unary_rpc_method_handler(answer)

    def _export(
        self, signal: str, messages: Iterator[bytes], context: grpc.ServicerContext
    ) -> bytes:
        try:
            body = self._read_message(messages, context)
            with self._receiver.reserve() as reservation:
                reservation.grow(len(body))
                reply = self._receiver.receive(signal, body, reservation)
                return _answer(reply.result(), context)
        except RefusalError as error:
            return _answer(self._receiver.refuse(error.reason, error.message), context)
        finally:
            self._free_calls.release()

    def _read_message(self, messages: Iterator[bytes], context: grpc.ServicerContext) -> bytes:
        deadline = time.monotonic() + self._receiver.limits.body_seconds
        self._deadlines[context] = deadline
        try:
            return next(messages)
        except (StopIteration, grpc.RpcError):
            if time.monotonic() >= deadline:
                raise RefusalError(Reason.TOO_SLOW, "no complete message arrived") from None
            raise RefusalError(Reason.INCOMPLETE, _NO_MESSAGE) from None  # grpcio does not say why
        finally:
            del self._deadlines[context]

    def watch(self) -> None:
        """Cancel the calls that are over their deadline, until the door stops."""
        while not self.stopped.wait(self._receiver.limits.body_seconds / 10):
            for context, deadline in self._deadlines.copy().items():
                if time.monotonic() >= deadline:
                    context.cancel()


def _answer(reply: Reply, context: grpc.ServicerContext) -> bytes:
    if not isinstance(reply, RefusalError):
        return reply.encode(PROTOBUF)
    context.set_code(_CODES[reply.reason.grpc_code])
    context.set_details(reply.message)
    context.set_trailing_metadata((("grpc-status-details-bin", reply.encode(PROTOBUF)),))
    return b""
