"""Lines in the forms that Raft libraries log, and the ways in which they reach a file."""

import json

import spanproof


def tikv(message, node, region=2, **keys):
    keys = {name.replace("__", " "): value for name, value in keys.items()}
    keys |= {"raft_id": node, "region_id": region}
    pairs = (f'["{k}"={v}]' if " " in k else f"[{k}={v}]" for k, v in keys.items())
    quoted = f'"{message}"' if " " in message else message
    return f"[2026/01/05 10:00:00.000 +00:00] [INFO] [raft.rs:1] [{quoted}] {' '.join(pairs)}"


def zap(message, level="info", **keys):
    return json.dumps({"level": level, "ts": "2026-01-05T10:00:00.000Z", "msg": message} | keys)


def hclog(message, **keys):
    pairs = (f'{k}="{v}"' if " " in str(v) else f"{k}={v}" for k, v in keys.items())
    return f"2026-01-05T10:00:00.000Z [INFO]  store.raft: {message}: {' '.join(pairs)}"


def hclog_json(message, **keys):
    keys = {k: {} if "Node at" in str(v) else v for k, v in keys.items()}  # no exported field
    about = {"@level": "info", "@message": message, "@module": "store.raft"}
    return json.dumps(about | {"@timestamp": "2026-01-05T10:00:00.000000Z"} | keys)


def election(host, term, log=hclog):
    """Of hashicorp/raft."""
    return [
        log("entering candidate state", node=f"Node at {host}:7000 [Candidate]", term=term),
        log("election won", term=term, tally=2),
        log("entering leader state", leader=f"Node at {host}:7000 [Leader]"),
    ]


def old_election(host, term):
    lines = (
        f"Node at {host}:7000 [Candidate] entering Candidate state in term {term}",
        "Election won. Tally: 2",
        f"Node at {host}:7000 [Leader] entering Leader state",
    )
    return [f"2026/01/05 10:00:00 [INFO] raft: {line}" for line in lines]


def go_stack(error, *functions):
    frames = (line for name in functions for line in (f"{name}(0xc0, 0x1)", "\t/src/a.go:7 +0x1"))
    return [f"panic: {error}", "", "goroutine 9 [running]:", *frames]


def check(lines, **options):
    return spanproof.check("".join(f"{line}\n" for line in lines).encode(), **options)


def clock(second):
    return f"{10 + second // 3600:02}:{second // 60 % 60:02}:{second % 60:02}"


def timed(messages, form="2026-01-05T{0}.000Z [INFO]  raft: {1}"):
    """`messages`: (second, message)."""
    return [form.format(clock(second), message) for second, message in messages]


def repeated(n, *messages, every=2, start=0):
    """`{t}` in a message is a term that rises."""
    return [(start + every * k, m.replace("{t}", str(5 + k))) for k in range(n) for m in messages]


CANDIDATE = 'entering candidate state: node="Node at 10.0.0.1:8300 [Candidate]" term={t}'
FOLLOWER = 'entering follower state: follower="Node at 10.0.0.1:8300 [Follower]" leader='
LEADER = 'entering leader state: leader="Node at 10.0.0.1:8300 [Leader]"'
PREFIXES = {
    "compose": "{0}-1  | {1}",
    "compose with times": "{0}_1   | 2026-01-05T10:00:00.000000001Z {1}",
    "compose in colour": "\x1b[2K\x1b[36m{0}-1  | \x1b[0m{1}",
    "swarm": "db_{0}.1.k3j2@host    | {1}",
    "kubectl": "[pod/{0}/server] {1}",
    "kubectl with times": "[pod/{0}/server] 2026-01-05T10:00:00.000000001Z {1}",
    "journalctl": "Jan 05 10:00:00 {0} store[81]: {1}",
}
IDS = {"a": "a1", "b": "b2", "c": "c3", "d": "d4", "e": "e5"}


def switch(second, node, voters):
    """etcd's list of voters; `voters` has the first letter of each."""
    numbers = " ".join(str(int(IDS[letter], 16)) for letter in voters)
    return second, f"{node} switched to configuration voters=({numbers})"


def start(second, node, term, voters):
    """Of etcd, for `timed`."""
    return [
        (second, f"{node} became follower at term {term}"),
        (second, f"newRaft {node} [peers: [], term: {term}, commit: 0, applied: 0]"),
        switch(second, node, voters),
    ]


def vote(second, node, candidate, term):
    log = "[logterm: 1, index: 3"
    return second, f"{node} {log}, vote: 0] cast MsgVote for {candidate} {log}] at term {term}"


def configure(host, servers, index=1):
    """The start of a node of hashicorp/raft."""
    return [
        f'initial configuration: index={index} servers="{servers}"',
        f'entering follower state: follower="Node at h{host}:7000 [Follower]" leader=',
    ]
