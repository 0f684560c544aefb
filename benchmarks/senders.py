"""Load for an OTLP server on loopback: recorded spans, 512 a request, over eight connections."""

from __future__ import annotations

import http.client
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

import numpy as np
import real_spans
import shop_spans

from spanproof.formats.otlp.outline import read_outline, select_items

HOST = "127.0.0.1"
SPANS_PER_REQUEST = 512
N_CONNECTIONS = 8
TIMEOUT_S = 120
_EXPORT = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"


class Spans:
    """Spans without end, of which no id comes twice. They come in pieces, each a request."""

    def __init__(self, pieces: Iterator[bytes]) -> None:
        self.n_spans = 0
        self.trace_ids: list[str] = []  # one of each piece
        self._pieces = pieces

    def make_requests(self, n_spans: int) -> Iterator[bytes]:
        """The fewest further pieces that hold `n_spans`. Only the last request is smaller."""
        rest, n_left, n_wanted = b"", 0, self.n_spans + n_spans
        while self.n_spans < n_wanted:
            rest += next(self._pieces)
            outline = read_outline("traces", rest)
            n_new = outline.count - n_left
            self.n_spans += n_new
            row = -1 - len(self.trace_ids) % n_new
            self.trace_ids.append(outline.trace_ids[[row]].tobytes().hex())
            n_full, n_left = divmod(outline.count, SPANS_PER_REQUEST)
            request = np.arange(outline.count) // SPANS_PER_REQUEST
            for number in range(n_full):
                yield select_items(rest, outline, request == number)
            if n_full:
                rest = select_items(rest, outline, request == n_full)
        if rest:
            yield rest


class Shop(Spans):
    """One long run of the shop, in pieces that have only whole traces."""

    def __init__(self, recorded: Path = shop_spans.RECORDED) -> None:
        rounds = shop_spans.rounds(recorded=recorded)
        super().__init__(_join_frames(frames.tobytes()) for frames in rounds)


class RealSpans(Spans):
    """The real recordings of ../shared, timed so that the first `n_spans` end about now."""

    def __init__(self, n_spans: int) -> None:
        super().__init__(batch.data for batch in real_spans.play_until_now(n_spans))


def _join_frames(frames: bytes) -> bytes:
    """Requests put end to end are one request."""
    requests, end = [], 0
    while end < len(frames):
        start = end + 4
        end = start + int.from_bytes(frames[end:start])
        requests.append(frames[start:end])
    return b"".join(requests)


@contextmanager
def _connect_http(port: int) -> Iterator[Callable[[bytes], bytes]]:
    def export(request: bytes) -> bytes:
        connection.request("POST", "/v1/traces", request, headers)
        response = connection.getresponse()
        answer = response.read()
        assert response.status == 200, (response.status, answer)
        return answer

    headers = {"Content-Type": "application/x-protobuf"}
    with closing(http.client.HTTPConnection(HOST, port, TIMEOUT_S)) as connection:
        connection.connect()
        yield export


@contextmanager
def connect_grpc(port: int, method: str = _EXPORT) -> Iterator[Callable[[bytes], bytes]]:
    import grpc

    options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
    with grpc.insecure_channel(f"{HOST}:{port}", options) as channel:
        export = channel.unary_unary(method)
        yield lambda request: export(request, timeout=TIMEOUT_S)


_CONNECT = {"HTTP": _connect_http, "gRPC": connect_grpc}


def send(protocol: str, port: int, requests: Iterable[bytes], rate: float = 0) -> list[float]:
    """Send at that many requests a second, or else at once. Returns the seconds to each answer.

    With a rate, they count from when a request was due. A stall then shows in every request that
    it delayed (Tene, "How NOT to Measure Latency", 2013).
    """
    numbered, lock, begun = enumerate(requests), threading.Lock(), time.perf_counter()

    def take() -> tuple[int, bytes] | None:
        with lock:
            return next(numbered, None)

    def send_some() -> list[float]:
        delays = []
        with _CONNECT[protocol](port) as export:
            for number, request in iter(take, None):
                due = begun + number / rate if rate else time.perf_counter()
                time.sleep(max(due - time.perf_counter(), 0))
                answer = export(request)
                delays.append(time.perf_counter() - due)
                assert not answer, f"spans were rejected: {answer!r}"
        return delays

    with ThreadPoolExecutor(N_CONNECTIONS) as threads:
        senders = [threads.submit(send_some) for _ in range(N_CONNECTIONS)]
    return [delay for sender in senders for delay in sender.result()]
