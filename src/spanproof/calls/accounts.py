"""One account of calls that fail alike: what happens, and what to do about it.

`check`, `why` and the server all use these words. An account is about the calls of a sample that
have its most frequent callee and outcome, and its times are their medians.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Hashable, Iterable
from itertools import pairwise
from operator import attrgetter
from statistics import median_high
from typing import Any, Final, NamedTuple

from spanproof.calls.failing import KEEPS_UP, OUTLASTS, PAUSE_MIN_NS, SAMPLE_MAX, FailingCall
from spanproof.calls.query_attributes import lacks_plans
from spanproof.findings.durations import roughly

ON_EXPIRED: Final = "stop retrying once the deadline has passed, or give each attempt its own"
_GROWTH_MIN: Final = 1.5  # of the last pause to the first
_NEAR: Final = 2  # times the limit, up to which raising it comes first
_EVEN: Final = 20  # waits are even if they differ by one part in so many
_EVEN_CALLS_MIN, _EVEN_SHARE = 3, 0.8
_STEPS_MAX: Final = 5
_CONNECTING: Final = re.compile(r"(?i)connect[ _]?(?:e|ion to \S+ )?timed? ?out|dial tcp")
_FOR_POOL: Final = re.compile(
    r"(?i)pool[ ._]?(?:timeout|connect|get)|acquir|queuepool|from (?:the )?pool"
)
_REACH: Final = "check that the other end runs, its address, and any proxy or firewall on the way"
_UNREACHED: Final = (
    r"refused|unreachable|connect call failed|connection attempts failed|cannot connect"
)
_CUT_OFF: Final = r"reset|aborted|hang up|broken pipe|closed|unavailable"
_BY_MESSAGE: Final = (
    (r"certificate|x509|\b(?:ssl|tls)", "check its certificates: their dates, names and issuer"),
    (
        r"resolv|getaddrinfo|ENOTFOUND|no such host|name or service|\bdns",
        "check the host's name in its settings, and DNS",
    ),
    # urllib3 begins every message with `HTTPConnectionPool(host=…)`.
    (
        r"too many (?:conn|clients|open files)|pool(?!\(host)|EMFILE",
        "look for connections or files that are not released, and at their limit",
    ),
    (
        r"deadlock|lock wait|lock timeout|(?<!de)serializ",
        "shorten the transactions, and lock rows in one order",
    ),
    (
        r"no space|disk|read-?only|is full",
        "check the disk of the store, and whether it accepts writes",
    ),
    (
        r"(?:no such|unknown|undefined) ?(?:column|table)|does(?:n't| not) exist",
        "check that the schema and the code are of the same release",
    ),
    (
        r"\b40[13]\b|denied|unauth|forbidden|password",
        "check the credentials of these calls: a key or secret may have changed",
    ),
    (r"\b429\b|exhausted|rate limit|quota", "check the rate limit or quota, and what uses it up"),
    (r"\b503\b", "check why the callee sheds load: its limits, its readiness and its dependencies"),
    (_UNREACHED, _REACH),
    (r"time(?:d)? ?out|deadline", "compare the timeout with the time that these calls need"),
    (_CUT_OFF, _REACH),
)


def advise_by_message(message: str) -> str:
    """What the text of an error alone suggests, or ""."""
    return dict(_BY_MESSAGE).get(_find_sign(message), "")


def _find_sign(message: str) -> str:
    """Return the first pattern of `_BY_MESSAGE` that the text of an error matches, or ""."""
    fitting = (sign for sign, _advice in _BY_MESSAGE if re.search(f"(?i){sign}", message[:1000]))
    return next(fitting, "")


def describe_expired(n_attempts: int) -> str:
    """A clause about so many attempts, which start after their deadline."""
    verb = "fails" if n_attempts == 1 else "fail"
    return f"{n_attempts:,} of them {verb} at once, because the same deadline has already passed"


def merge_samples(calls: Iterable[FailingCall]) -> tuple[FailingCall, ...]:
    return tuple(sorted(calls, key=attrgetter("rank", "path", "waited_ns"))[:SAMPLE_MAX])


def _keep_usual(calls: list[FailingCall], key: Callable[..., Hashable]) -> list[FailingCall]:
    usual = Counter(map(key, calls)).most_common(1)[0][0]
    return [call for call in calls if key(call) == usual]


class Account(NamedTuple):
    """`call` is a typical one. With `has_other_paths`, some of the sample came another way."""

    call: FailingCall
    has_other_paths: bool

    @staticmethod
    def of(calls: Iterable[FailingCall]) -> Account | None:
        """None unless at least half of the failed spans have a call."""
        every = merge_samples(calls)
        if 2 * len(sample := [one for one in every if one.path]) < max(len(every), 1):
            return None
        alike = _keep_usual(sample, lambda one: (one.gave_up, one.callee_ns >= 0))
        alike = _keep_usual(alike, lambda one: (one.caller, one.path[-1]))
        slow = _keep_usual(alike, attrgetter("slowest"))
        tried = _keep_usual(alike, attrgetter("retrier", "attempts", "recovers"))
        first, last = map(median_high, zip(*(one.pauses_ns for one in tried), strict=True))
        waited = median_high(one.waited_ns for one in alike)
        # Calls that are all cancelled after the same time have met a limit, whatever they say.
        n_even = sum(one.gave_up and _EVEN * abs(one.waited_ns - waited) <= waited for one in alike)
        is_even = n_even >= max(_EVEN_CALLS_MIN, _EVEN_SHARE * len(alike))
        typical = tried[0]._replace(
            path=_keep_usual(alike, attrgetter("path"))[0].path,
            timed_out=is_even or median_high(one.timed_out for one in alike),
            waited_ns=waited,
            callee_ns=median_high(one.callee_ns for one in alike),
            callee_failed=median_high(one.callee_failed for one in alike),
            slowest=slow[0].slowest,
            slowest_ns=median_high(one.slowest_ns for one in slow),
            pauses_ns=(first, last),
            counted=max(one.counted for one in alike),
        )
        return Account(typical, any(one.path != typical.path for one in sample))

    @property
    def callee(self) -> str:
        return self.call.callee or "the callee"

    @property
    def is_outlasted(self) -> bool:
        return self.call.callee_ns >= OUTLASTS * self.call.waited_ns

    @property
    def is_delayed(self) -> bool:
        """Whether the callee's span is too short to explain the wait."""
        return 0 <= self.call.callee_ns < KEEPS_UP * self.call.waited_ns

    def describe_timeout(self) -> str:
        """A clause with the caller's limit and the callee's time, or "" if it is no timeout."""
        call = self.call
        if not call.timed_out:
            return ""
        limit = f"{call.caller or 'the caller'} hits a timeout after {roughly(call.waited_ns)}"
        if call.callee_ns < 0:
            return f"{limit} in {call.path[-1].operation}"
        if self.is_outlasted:
            return f"{limit}, but {call.path[-1]} takes {roughly(call.callee_ns)}"
        if self.is_delayed:
            return f"{limit}, although {call.path[-1]} takes only {roughly(call.callee_ns)}"
        return f"{limit}, while {call.path[-1]} is still working"

    def describe_attempts(self) -> str:
        """A clause with the attempts and their pauses, or "" if there is only one."""
        call, (first, last) = self.call, self.call.pauses_ns
        who = call.retrier or "the caller"
        if call.attempts == 1:
            return f"{who} retries, and counts up to attempt {call.counted:,}" * (call.counted > 1)
        pauses = f"about {roughly((first + last) // 2)} apart"
        if max(first, last) < PAUSE_MIN_NS:
            pauses = "without a pause"
        elif last >= _GROWTH_MIN * first:
            pauses = f"with pauses that grow from {roughly(first)} to {roughly(last)}"
        outcome = "the last succeeds" if call.recovers else "none succeeds"
        if call.n_expired:
            outcome = describe_expired(call.n_expired)
        return f"{who} makes {call.attempts:,} attempts {pauses}, and {outcome}"

    def describe_path(self) -> str:
        """A line from the user's request to the callee, or "" if there is only the call."""
        path = self.call.path
        steps = [str(path[0])]
        steps += (b.operation if a.service == b.service else str(b) for a, b in pairwise(path))
        if len(steps) > _STEPS_MAX:
            steps[1 : 2 - _STEPS_MAX] = ["…"]
        lead = "The most frequent path" if self.has_other_paths else "The path"
        return f"{lead}: {' → '.join(steps)}" * (len(steps) > 1)

    def list_sentences(self) -> list[str]:
        call, sentences = self.call, []
        if timeout := self.describe_timeout():
            if call.callee_ns < 0 and not call.database:
                timeout += f"; no span of {self.callee} shows how long it needs"
            elif call.slowest and not self.is_delayed:
                timeout += f"; its slowest step is {roughly(call.slowest_ns)} in {call.slowest}"
            sentences.append(f"The limit: {timeout}.")
        if attempts := self.describe_attempts():
            sentences.append(f"The retries: {attempts}.")
        return sentences

    def list_evidence(self) -> dict[str, Any]:
        call = self.call
        evidence: dict[str, Any] = {"path": [*map(str, call.path)], "attempts": call.attempts}
        if call.timed_out:
            evidence["timeout_ns"] = call.waited_ns
        if call.callee_ns >= 0:
            evidence["callee_ns"] = call.callee_ns
        if call.attempts > 1:
            evidence["first_pause_ns"], evidence["last_pause_ns"] = call.pauses_ns
        if call.n_expired:
            evidence["expired_attempts"] = call.n_expired
        return evidence

    def advise_on_cause(self, message: str) -> str:
        """What the spans suggest beyond the error's text, or against it; else ""."""
        call = self.call
        if call.timed_out:
            return self._advise_on_timeout(message[:1000])
        if call.callee_ns < 0 or _find_sign(message) not in (_UNREACHED, _CUT_OFF):
            return ""
        if call.callee_failed:
            return f"{self.callee} gets these calls and fails them, so read its logs"
        return (
            f"{self.callee} gets these calls and completes them, so look for what closes the "
            "connection before the answer arrives, such as a proxy's limit"
        )

    def advise_on_attempts(self) -> str:
        call = self.call
        if call.n_expired:
            return ON_EXPIRED
        if call.attempts > 1 and call.timed_out and self.is_outlasted and not call.recovers:
            return "do not retry this timeout, since each attempt repeats the work"
        is_hasty = call.attempts > 2 and max(call.pauses_ns) < PAUSE_MIN_NS
        return "pause between the attempts, and longer each time" * is_hasty

    def _advise_on_timeout(self, message: str) -> str:
        call, limit = self.call, roughly(self.call.waited_ns)
        if call.callee_ns < 0:
            if _FOR_POOL.search(f"{message} {call.path[-1].operation}"):
                return "the pool is exhausted: look for connections that are held long or leaked"
            if _CONNECTING.search(message):
                return _REACH
            if lacks_plans(call.database):
                return (
                    f"find out why {call.database} does not answer within {limit}: check its "
                    "health and its load, and the network on the way"
                )
            if call.database:
                return (
                    f"find out why the query needs over {limit}: read its plan, and look for locks"
                )
            return f"find out why {self.callee} needs over {limit}, or raise the timeout"
        if self.is_delayed:
            return (
                f"the time passes outside the span of {self.callee}, so look for a queue in front "
                "of it, a blocked process or a slow link before you raise the timeout"
            )
        faster = f"make {call.slowest or call.path[-1]} faster"
        longer = f"raise the timeout in {call.caller or 'the caller'}"
        if not self.is_outlasted:
            return f"{faster}, or {longer}"
        longer += f" to well over {roughly(call.callee_ns)}"
        is_near = call.callee_ns < _NEAR * call.waited_ns
        return f"{longer}, or {faster}" if is_near else f"{faster}, or {longer}"
