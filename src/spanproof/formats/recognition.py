"""Which format unpacked bytes are in: by content, never by name."""

from __future__ import annotations

import re
from typing import Final

from spanproof.arrays import Bytes
from spanproof.errors import EmptyFileError, NotATraceError
from spanproof.formats import answers
from spanproof.formats.otlp import frames
from spanproof.formats.source import SEGMENT_MAGIC
from spanproof.vocabulary.consensus import NAMED

_MAGIC: Final = (
    (b"\x89PNG", "a PNG image"),
    (b"\xff\xd8\xff", "a JPEG image"),
    (b"GIF8", "a GIF image"),
    (SEGMENT_MAGIC, "a server's segment, packed or piped (name the file as it was sealed)"),
    (b"%PDF", "a PDF document"),
    (b"PK\x03\x04", "a ZIP archive (unpack it first)"),
    (b"\x7fELF", "an executable"),
    (b"SQLite format 3", "an SQLite database"),
    (b"BZh", "bzip2 data (unpack it first)"),
    (b"\xfd7zXZ", "xz data (unpack it first)"),
    (b"ARROW1", "an Arrow file"),
    (b"<?xml", "an XML document"),
)
LOG: Final = "vector-clock-log"
STD: Final = "std"
_SPACE: Final = b" \t\r\n"
_HEAD: Final = 65536
_TEXT: Final = 512
_CONTROL: Final = re.compile(rb"[\x00-\x08\x0b\x0c\x0e-\x1f]")
COLOUR: Final = re.compile(rb"\x1b\[[0-9;]{0,32}m")  # as a terminal's log has it
_SOON: Final = 128
_LOG_HEAD: Final = 16384
_CLOCK: Final = re.compile(
    rb'[^\s,:\[{] \{ ?"[^"\n]+" ?: ?[0-9]|^[^{"\n][^"\n]*\(\?P?<clock>'
    rb'|(?m:^[^{"\n]+ "?\{ ?\\"[^"\n]+" ?: ?[0-9])'  # escaped, and not within JSON
)
_OF_CLOCKS: Final = (b' {"', b' { "', b"<clock>", b'{\\"', b'{ \\"')  # every match has one
_EVENT: Final = re.compile(  # of STD; only with its T may a thread's name be long
    rb'(?![\[\s]*+\{\s*+")'  # a name within JSON may look like an event
    rb"(?:[^|\n\x00-\x1f]{1,256}|T[^|\x00-\x1f]++)\|[a-z]{1,16}\([^()\n]*+\)[|\r\n]"
)
_OF_SPANS: Final = (b'"traceId"', b'"traceID"', b'"trace_id"', b'"resource', b'"processes"')
_PRINTED: Final = re.compile(  # spans in a program's output, which may hold anything else
    rb'"(?:resourceSpans|scopeSpans|SpanContext)"|"span_id": "0x|'
    rb"traceId: \S{0,8}\x27|ResourceSpans #|Trace ID {7}:|Activity\.(?:Trace)?Id: "
)
SERVER_LOGS: Final = {  # of their ordinary lines, and of their panics
    "raft-rs": (
        rb"(?:became [a-z-]{6,13} at term \d|newRaft|received votes response|cast vote for \d"
        rb"|with higher term from \d|out of range \[).{0,400}raft_id|raft::raft.{0,80}became "
        rb"|to_commit \d+ is out of range|/raft-(?:rs|\d)[\w./-]{0,60}/src/\w+\.rs"
    ),
    "raft-etcd-server": (
        rb"became (?:follower|candidate|pre-candidate|leader) at term \d|raft\.node: \w+ \w+ leader"
        rb"|cast MsgVote for \w|received MsgVoteResp from \w|message with higher term from \w"
        rb"|newRaft \w+ \[peers|(?:tocommit|applied|after)\(\d+\) is out of range"
        rb"|state\.commit \d+ is out of range|entry \d+ conflict with committed entry"
        rb"|(?:etcd|etcd\.io)/raft(?:/v3)?\.\(\*raft"
        rb"|is starting a new election|no leader at term \d|sent (?:Msg\w+|vote) request to \w"
        rb"|\] (?:cast|rejected|ignored) (?:Msg\w*Vote|vote) f|since quorum is not active"
        rb"|received Msg\w*VoteResp (?:rejection )?from|(?:etcdserver:|/health \w+;) no leader"
        rb"|RAFT NO LEADER|The swarm does not have a leader|send out heartbeat on time"
        rb"|health check for peer \w+ could not|prober detected unhealthy|slow fdatasync"
        rb"|(?:request|ignored \(|due to) ?cluster ID mismatch"
    ),
    "raft-hashicorp": (
        rb"entering (?:[Ff]ollower|[Cc]andidate|[Ll]eader) state|[Ee]lection won.{0,200}[Tt]ally"
        rb"|hashicorp/raft\.(?:\(\W?_?Raft\)|NewRaft)|panic: log not found"
        rb"|[Ee]lection timeout reached, re|[Hh]eartbeat timeout (?:from \S+ )?reached, "
        rb"|[Ff]ailed to (?:make [Rr]equestVote RPC|contact quorum of|heartbeat to)"
        rb"|[Rr]ejecting (?:pre-)?vote request|[Aa]borting election|No cluster leader"
        rb"|active cluster node not found|cluster leadership (?:acquired|lost)|New leader elected"
    ),
}
_EXCERPTS: Final = {  # without an election; these count only if no line above is found
    "raft-rs": (
        rb"report snapshot status.{0,400}region_id|\] restored snapshot \[index.{0,400}raft_id"
    ),
    "raft-etcd-server": (
        rb"(?:failed to send|sent) database snapshot.{0,200}remote-peer-id|failed to save KV snap"
        rb"|(?:failed to save incoming|received and saved) database snapshot"
        rb"|snapshot \[index: \d+, to: \w+\] |\[commit: \d+\] restored snapshot \["
    ),
    "raft-hashicorp": (
        rb"[Ff]ailed to get previous log|rejected, sending older logs|Installed remote snapshot"
        rb"|has newer term, stopping replication|new leader elected, stepping down"
        rb"|[Rr]emoved ourself, |[Ii]nstallSnapshot (?:to .{1,300} )?rejected"
        rb'|(?:raft: |"@message": ?")[Ff]ailed to (?:commit logs|create snapshot to install'
        rb"|(?:send|copy|receive whole|finalize|restore) snapshot)"
    ),
}
QUIET_LOGS: Final = {  # a rotated file may have no line on elections at all
    "raft-etcd-server": (
        rb'"(?:local-member-id|remote-peer-id|remote-member-id)": ?"[0-9a-f]+"'
        rb'|"caller": ?"(?:etcdserver|rafthttp|v3rpc|mvcc|traceutil|embed|etcdmain)/\w+\.go:'
        rb"|\d [DINWEC] \| (?:etcdserver|rafthttp|mvcc|embed|etcdmain)[\w/]{0,40}: "
        rb"|INFO: [0-9a-f]{1,16} (?:switched to configuration|has received \d)"
    ),
    "raft-hashicorp": (
        rb"\[(?:INFO|WARN|ERROR|ERR)\] {1,2}(?:\w{1,20}\.){0,3}(?:raft|raft[.-]net|snapshot): "
        rb'|"@module": ?"(?:\w{1,20}\.){0,3}(?:raft|raft[.-]net)"'
    ),
}
_DOCUMENT: Final = re.compile(rb'"(?:resource_?(?:[Ss]pans|[Ll]ogs)|spans|traceId)"\s*:')
_JOURNALS: Final = {
    "raft-etcd": (rb'"role"\s*:\s*"State[FCLP]|"tag"\s*:\s*"meta"',),
    "raft-ccf": (rb'"current_view"\s*:', rb'"my_node_id"\s*:'),
    "consensus-events": (rb'"event"\s*:\s*"(?:%s)"' % "|".join(NAMED).encode(), rb'"node"\s*:'),
    "paxos-messages": (
        rb'(?i)[\s,;|"](?:Prepare|Promise|Decide|DecideRes)[\s,;|"]{1,4}\d+[\s,;|"]{1,4}\S{1,64}:\d',
    ),
}
_EXPECTED: Final = (
    "expected OTLP, Jaeger, Zipkin or an SDK's console output; spanproof help formats lists all"
)
_NO_SPANS: Final = (
    "if this is a service's log, switch on its console exporter and instrumentation (see "
    "docs/get-traces.md); for other input, see spanproof help formats"
)
_OTLP: Final = re.compile(
    r"(resource|instrumentationLibrary)(_?)(spans|metrics|logs)$", re.IGNORECASE
)


def recognise(data: Bytes) -> str:
    """The format's name: "otlp-json" (one document or lines), "jaeger-json", "zipkin-v2",
    "parquet", "vector-clock-log", "std", that of a consensus protocol's log, or one of the framings
    of frames.py. Raises TraceError for anything else."""
    head = data[:_HEAD].tobytes()
    if not data.size:
        raise EmptyFileError("empty file", "byte 0", _EXPECTED)
    if head.startswith(b"PAR1"):
        return "parquet"
    if other := next((name for magic, name in _MAGIC if head.startswith(magic)), ""):
        raise NotATraceError(f"not a trace: {other}", "byte 0", _EXPECTED)
    text = head.lstrip(_SPACE)
    if not text and not data[_HEAD:].size:
        raise EmptyFileError("empty file: nothing but white space", "byte 0", _EXPECTED)
    answers.refuse_page(text)
    if b"SpanId" in text and (table := _clickhouse(text)):  # or a name within a message
        binary = _CONTROL.search(COLOUR.sub(b"", head), 0, _SOON)
        return (frames.recognise(data) if binary else None) or table
    if _EVENT.match(text + b"\n"):
        return STD
    plain = _plain_log(text)
    if journal := _journal(plain):
        return journal
    if _may_be_log(text):
        from spanproof.formats.clock_logs import reader as clock_log

        if clock_log.looks_like(text):
            return LOG
    return server_log(plain) or _recognise_json_or_protobuf(data, head, text)


def _recognise_json_or_protobuf(data: Bytes, head: bytes, text: bytes) -> str:
    """`text` is the head without its leading white space."""
    if text[:1] in (b"{", b"["):
        # A message may begin so as well: "\n{" is 123 bytes of resource_spans, "{" a length.
        # It soon holds what no JSON text does.
        framing = frames.recognise(data) if _CONTROL.search(head[:_SOON]) else None
        return framing or _json(text)
    framing = frames.recognise(data)
    if framing and not (framing == frames.SINGLE and _is_text(head[:_TEXT])):
        return framing
    _refuse_history(text)
    if _is_text(COLOUR.sub(b"", text)[:_TEXT]):
        found = f"not a trace: plain text that begins {answers.quoted(text)}"
        raise NotATraceError(found, "byte 0", _NO_SPANS)
    raise NotATraceError(
        f"not a trace: it begins with {head[:8].hex(' ')}, which is neither JSON nor OTLP protobuf",
        "byte 0",
        _EXPECTED,
    )


def may_be_text(data: Bytes) -> bool:
    """Whether it begins without the small bytes that lengths and tags of a message are."""
    return data.size > 0 and not (data[:_TEXT] < ord("\a")).any()


def is_unknown_binary(head: bytes) -> bool:
    """Whether it is neither text nor a kind of file that its first bytes name."""
    is_named = head.startswith(tuple(magic for magic, _name in _MAGIC))
    return not (is_named or _is_text(COLOUR.sub(b"", head[:_HEAD])[:_TEXT]))


def _clickhouse(text: bytes) -> str:
    """The format of an export of `otel_traces`, by the names of its columns; else ""."""
    from spanproof.formats.clickhouse import layout as clickhouse

    if text[:1] not in (b"{", b"["):
        return clickhouse.CSV if clickhouse.header_of(text) else ""
    outer = next((keys for keys in _keys(text) if keys), set())
    return clickhouse.JSON if clickhouse.looks_like(outer) or clickhouse.names_columns(text) else ""


def _plain_log(text: bytes) -> bytes:
    """The text without colours; empty if it is binary or holds spans."""
    if any(mark in text for mark in _OF_SPANS) or _PRINTED.search(text):
        return b""
    return b"" if _CONTROL.search(text := COLOUR.sub(b"", text), 0, _TEXT) else text


def _journal(text: bytes) -> str:
    """The format of a consensus protocol's log, by the marks in its first lines; else ""."""
    if not text:
        return ""
    marked = (name for name, marks in _JOURNALS.items() if all(re.search(m, text) for m in marks))
    return next(marked, "")


def server_log(text: bytes) -> str:
    """The format of a server's ordinary log, by a line of its Raft library; else ""."""
    if not text or _DOCUMENT.search(text, 0, _HEAD):  # a broken trace may quote such a line
        return ""
    formats = (*SERVER_LOGS.items(), *_EXCERPTS.items(), *QUIET_LOGS.items())
    return next((name for name, marks in formats if re.search(marks, text)), "")


def find_late_log(text: bytes) -> str:
    """The format of a consensus protocol's log, by any line of the whole text; else ""."""
    return server_log(text) or ("" if _DOCUMENT.search(text, 0, _HEAD) else _journal(text))


def _may_be_log(text: bytes) -> bool:
    """Whether a clock, or an expression for one, is in the first lines of a text that is no JSON.

    JSON has no `{` behind a word and a space, unless within a string, whose quotes are
    escaped there.
    """
    head = text[:_LOG_HEAD]
    clocked = any(mark in head for mark in _OF_CLOCKS) and _CLOCK.search(head) is not None
    return clocked and not _CONTROL.search(text) and not _PRINTED.search(text)


def _is_text(head: bytes) -> bool:
    """Whether this is something to read: a licence may begin with an empty line, as a message
    may with a byte 10. Messages have ids and lengths, and so bytes that no text has."""
    text = head.decode("utf-8", "ignore")
    readable = all(c.isprintable() or c in "\t\n\r" for c in text)
    return readable and len(text.encode()) > len(head) - 4  # a character may be cut at the end


def _json(text: bytes) -> str:
    """By the keys of the first object, and of the first objects within it."""
    levels = _keys(text)
    outer = next((keys for keys in levels if keys), set())
    if any(_OTLP.match(key) for key in outer) or "batches" in outer:
        return "otlp-json"
    may_be_download = b"bservation" in text or (b'"fields"' in text and b'"name"' in text)
    if may_be_download and (name := _download(text, outer, levels)):
        return name
    if "trace" in outer:
        return "otlp-json"
    answers.refuse_error(text)
    from spanproof.formats.zipkin import reader as zipkin  # not needed, and not loaded, for OTLP

    if zipkin.looks_like(outer):
        return zipkin.format_of(outer if "localEndpoint" in outer else set[str]().union(*levels))
    from spanproof.formats.jaeger import reader as jaeger

    if "data" in outer and outer & {"total", "errors"}:
        return jaeger.FORMAT  # an answer of Jaeger's API, if an empty one
    if "data" in outer or jaeger.looks_like(outer):
        spans = set[str]().union(*levels)
        known = spans & {"traceID", "traceId", "spanID", "spanId", "processID", "processes"}
        if outer == {"spans"} < spans and not spans & {"operationName", "spanID", "references"}:
            return "otlp-json"  # somebody else's spans
        if jaeger.looks_like(outer) or known:
            return jaeger.format_of(spans - {"traceId"} if "traceID" in spans else spans)
    _refuse_history(text)
    return "otlp-json"  # whose reader says what is wrong with it


def _download(text: bytes, outer: set[str], levels: list[set[str]]) -> str:
    """Langfuse's or Grafana's format, if the text is in one; else ""."""
    from spanproof.formats.grafana import reader as grafana
    from spanproof.formats.langfuse import reader as langfuse

    inner = levels[2] if "trace" in outer else levels[3] if "data" in outer else set()
    if langfuse.looks_like(outer) or langfuse.looks_like(inner):
        return langfuse.FORMAT
    framed = any("fields" in keys for keys in levels) and not outer.isdisjoint(grafana.KEYS)
    return grafana.FORMAT if framed and grafana.mentions_spans(text) else ""


def _refuse_history(text: bytes) -> None:
    """Raise NotATraceError for operations on a store, and say who reads them."""
    from spanproof.formats.histories.reading import looks_like

    if looks_like(text):
        raise NotATraceError(
            "not a trace, but a history of operations",
            "byte 0",
            "run spanproof consistency FILE, without --mapping",
        )


def _keys(text: bytes) -> list[set[str]]:
    """The keys met at each depth of the text's head, until its first value is complete."""
    levels: list[set[str]] = [set() for _ in range(12)]
    depth = 0
    for token in _TOKEN.finditer(text.decode("utf-8", "replace")):
        match token[0]:
            case "{" | "[":
                depth += 1
            case "}" | "]":
                depth -= 1
                if depth == 0:
                    break
            case _ if token["key"] is not None and depth < len(levels):
                levels[depth].add(token["key"])
            case _:
                pass
    return levels


_TOKEN: Final = re.compile(r'[{}\[\]]|"(?P<key>[^"\\]{0,64})"\s*:|"(?:[^"\\]|\\.)*"?')
