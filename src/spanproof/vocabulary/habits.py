"""Habits of instrumentations and servers, which look like faults in a trace and are none."""

from __future__ import annotations

import re
from typing import Final, Literal, NamedTuple


class Habit(NamedTuple):
    """`name` is a regular expression that is searched in the name of a span.

    A span that *schedules* awaits no answer from the SERVER span below it. A *backdated* span may
    start before its parent. A *long poll* waits by design, and is often cancelled. A *keep-alive*
    is a long poll whose server may report an error when its client leaves. A *probe* is a
    health check, which is searched in paths too. A span that *connects* is no request, even if it
    is a root. A *replayed* span may run again for one message by design. A span that
    *recurs* is a library's own timer, which keeps one trace whatever the application does.
    """

    kind: Literal[
        "schedules",
        "backdated",
        "long poll",
        "keep-alive",
        "probe",
        "connects",
        "replayed",
        "recurs",
    ]
    name: str
    meaning: str
    source: str


HABITS: Final = (
    Habit(
        "schedules",
        r"^(?:Start|Signal)(?:Child|External)?(?:Workflow|Activity|NexusOperation)\w*:"
        r"|^(?:Signal|StartUpdate)WithStartWorkflow(?::|$)",
        "Temporal's SDKs start and signal workflows, activities and Nexus operations with CLIENT "
        "spans",
        "temporalio/sdk-python, temporalio/contrib/opentelemetry",
    ),
    Habit(
        "backdated",
        r"^NextNodeServer\.clientComponentLoading$",
        "Next.js starts this span at the time when a component began to load, in any request",
        "vercel/next.js, packages/next/src/server/app-render/app-render.tsx",
    ),
    Habit(
        "backdated",
        r"^invocation-start ",
        "Restate often starts this span a few milliseconds before its parent, the ingress span",
        "recordings of Restate 1.8",
    ),
    Habit(
        "long poll",
        r"/(?:GetWorkflowExecutionHistory|GetTaskQueueUserData)$",
        "Temporal's server holds these calls until the history or the data changes",
        "recordings of Temporal 1.31",
    ),
    Habit(
        "long poll",
        r"^[\w.]++/(?=\w*+$)\w*?(?:Poll|Watch|Subscribe|Stream(?:ing)?)(?![a-z])",
        "an RPC method whose name has the word Poll, Watch, Subscribe or Stream",
        "Temporal's architecture notes, Matching Service; flagd's EventStream",
    ),
    Habit(
        "long poll",
        r"(?i)(?:^|[ /_.-])(?:long-?)?poll(?:ing)?/?$"
        r"|^GET \S*[/_.-](?:watch|subscribe|stream|sse)/?$",
        "a name that ends in poll, or a GET that ends in watch, subscribe, stream or sse",
        "common names of HTTP endpoints that hold a request open",
    ),
    Habit(
        "keep-alive",
        r"^[\w.]++/(?=\w*+$)\w*?Keep[Aa]live(?![a-z])",
        "an RPC method whose name has the word KeepAlive",
        "recordings of etcd 3.6, whose LeaseKeepAlive ends with UNAVAILABLE if its client leaves",
    ),
    Habit(
        "probe",
        r"(?i)^(?:GET |HEAD )?(?:/[a-z_-]++\d?){0,3}"
        r"/(?:health(?:_?check|y|z)?|readiness|liveness|readyz|livez)"
        r"(?:/[a-z-]++)?/?$"
        r"|^(?:GET |HEAD )?(?:/(?:api|v\d|[_-]\w*+|server|status|internal|actuator|q)){0,2}"
        r"/(?:ready|live|ping|metrics|prometheus)/?$|^/?grpc\.health\.",
        "a GET of a usual path of health checks or metrics, such as /healthz or /api/ping, "
        "and gRPC's health service",
        "common paths, as in Kubernetes and Spring Boot; the service grpc.health.v1.Health",
    ),
    Habit(
        "connects",
        r"^(?:(?:tcp|tls|ipc)\.connect|dns\.lookup)$",
        "Node.js records each attempt to connect, also one outside any request",
        "recordings of opentelemetry-js-contrib's instrumentations net and dns",
    ),
    Habit(
        "replayed",
        r"^(?:RunWorkflow|HandleSignal):",
        "A Temporal worker runs a workflow's code again from its history",
        "recordings of Temporal 1.31",
    ),
    Habit(
        "recurs",
        r"^moveStalledJobsToWait\b",
        "A worker of BullMQ looks for stalled jobs every 30 s, below the span that started it",
        "taskforcesh/bullmq, `Worker.startStalledCheckTimer`",
    ),
)


def _compile(*kinds: str) -> re.Pattern[str]:
    names = (habit.name for habit in HABITS if habit.kind in kinds)
    return re.compile(
        "|".join(f"(?i:{n[4:]})" if n.startswith("(?i)") else f"(?:{n})" for n in names)
    )


SCHEDULES: Final = _compile("schedules")
BACKDATED: Final = _compile("backdated")
LONG_POLL: Final = _compile("long poll", "keep-alive")
KEEP_ALIVE: Final = _compile("keep-alive")
PROBE: Final = _compile("probe")
CONNECTS: Final = _compile("connects")
REPLAYED: Final = _compile("replayed")
RECURS: Final = _compile("recurs")
