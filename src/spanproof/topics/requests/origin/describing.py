"""Words the findings about the origins of errors, from what causes.py decides."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import chain
from typing import Any, Final

from spanproof.calls.accounts import advise_by_message
from spanproof.calls.errors import name_rpc_status
from spanproof.calls.proxies import describe_flag, rank_flags
from spanproof.calls.reasons import is_address, is_cancellation, without_files
from spanproof.calls.stack_traces import find_cause, without_stack_trace
from spanproof.findings import Finding, Harm
from spanproof.findings.cases import add_cases
from spanproof.findings.credentials import hide_in_message
from spanproof.findings.durations import plural, time_of_day
from spanproof.findings.frames import CodeFrame
from spanproof.findings.lists import keep_first
from spanproof.findings.printable import abridge
from spanproof.findings.templates import CASES, Sums, Template
from spanproof.rules.tallies import join_series
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.origin.causes import (
    Advice,
    Assessment,
    Cluster,
    are_expired,
    assess,
    find_clusters,
    find_late_callee,
    identify,
    is_status_only,
    name_operations,
)
from spanproof.topics.requests.origin.impacts import measure_impact
from spanproof.topics.requests.origin.outcomes import Outcome
from spanproof.topics.requests.origin.phases import excuse_phases
from spanproof.topics.requests.origin.search import Crash, Origin, Origins
from spanproof.topics.requests.origin.sign_words import advise_on_sign, explain_sign
from spanproof.topics.requests.origin.signs import Sign
from spanproof.vocabulary.envoy import FAMILY_OF
from spanproof.vocabulary.thresholds import Thresholds

_MESSAGE_MAX: Final = 120
_SUMMARY_MAX: Final = 300
_NAMED_MAX: Final = 3
_PLACE_MAX: Final = 100  # characters of a frame's file, and of its function
_GROUPS_MAX: Final = 20  # in the evidence
_INTERFACE: Final = re.compile(r"^[\w.]+/")  # of "shop.Cart/Get"
_APPENDIX: Final = re.compile(r" (?:\[SQL: |\(Background on this error).*")  # of SQLAlchemy
_OUTCOMES: Final = {
    Outcome.OF_TEST: "It happens in a test, which decides whether the error is expected.",
    Outcome.HEALTH_CHECK: "The request is a health check.",
    Outcome.REFUSED: "The request was refused as wrong, and no server failed because of that.",
    Outcome.CANCELLED_POLL: "A long poll or a stream was cancelled, or its client left.",
    Outcome.RETRIED: "A later attempt succeeds.",
    Outcome.UNKNOWN: "The span of its request is missing, so that may have failed too.",
    Outcome.CANCELLED_WORK: "The work was cancelled, and its request succeeded.",
    Outcome.STAYS_INSIDE: "The error stays inside a request that succeeds.",
    Outcome.HANDLED: "No request fails because of it.",
    Outcome.CONSTANT: (
        "While it lasts, nearly every request of its route has it, so a fallback may hide a fault."
    ),
    Outcome.AT_START: "It happens only while the server starts, and no request has this error.",
    Outcome.AT_END: "It happens only while the server shuts down, after its last request.",
}


def list_findings(found: Mapping[str, Origins], limits: Thresholds) -> Iterator[Finding]:
    """Yield a finding for each cluster, the most frequent first."""
    for cluster in find_clusters(found["origins"].values()):
        yield _describe_cluster(excuse_phases(cluster), limits)


def _describe_cluster(cluster: Cluster, limits: Thresholds) -> Finding:
    origins = sorted(chain(*cluster.causes), key=lambda origin: origin.earliest)
    finding = _Description(origins, limits).make_finding()
    if echoed := [*chain(*cluster.echoes)]:
        # Their requests are affected too, but their spans are no further cases.
        cases = [origin.cases for origin in origins] + [echo.cases.uncounted for echo in echoed]
        impact = measure_impact(origins + echoed, limits)
        finding = replace(finding, impact=impact, cases=add_cases(cases))
    if len(cluster.causes) + len(cluster.echoes) == 1:
        return finding
    causes = [_Description(cause, limits).make_finding() for cause in cluster.causes]
    echoes = [_Description(echo, limits).make_finding() for echo in cluster.echoes]
    leads = (_name_expiry(echo) if are_expired([echo]) else "With it" for echo in cluster.echoes)
    details = [f"{lead}, {echo.message}" for lead, echo in zip(leads, echoes, strict=True)]
    return join_series(finding, causes + echoes, *details[:_NAMED_MAX])


def _name_expiry(origins: list[Origin]) -> str:
    if is_cancellation(origins[0].failure.message):
        return "Since the request has already been cancelled"
    return "Since the deadline has already passed"


class _Description:
    """The words for some origins, which are in the order in which they began."""

    def __init__(self, origins: list[Origin], limits: Thresholds) -> None:
        self.origins, self.first = origins, origins[0]
        self.assessment = assess(origins, limits)
        self.n_errors = sum(origin.n_spans for origin in origins)
        self.summary, self.sign = _summarise(origins), self.assessment.worst.clues.sign
        self.callers = [*dict.fromkeys(origin.failure.service for origin in origins)]
        operations = [*dict.fromkeys(origin.failure.operation for origin in origins)]
        self.has_several_callers = len(self.callers) > 1 or len(operations) > 1
        if self.has_several_callers:
            operations = [*dict.fromkeys(_INTERFACE.sub("", name) for name in operations)]
        self.operations = _name_some(operations)
        self.who = _join_service(_name_some(self.callers), self.operations)
        crashes = (origin.crash for origin in origins if origin.crash)
        self.crashed_routes = _name_some([*dict.fromkeys(crash.route for crash in crashes)])

    def make_finding(self) -> Finding:
        assessment, frames = self.assessment, _label_frames(self.assessment)
        callee = self._name_blamed()
        sort_key = (-self.first.earliest.start_ns,)
        names = without_files(identify(self.first.failure))
        return Finding.of(
            CODES,
            "status.origin",
            self._write_message(self.n_errors),
            (assessment.worst.worst.position,),
            self._list_evidence(),
            details=(
                *self._describe_flags(),
                *self._describe_calls(),
                *self._describe_outcome(),
                *self._describe_stack(),
            ),
            advice=_advise(assessment),
            subject=names,
            identity=names,
            headline=self._write_headline(),
            is_crash=assessment.crash is not None,
            source=frames[0].place if frames else assessment.worst.clues.source,
            frames=frames,
            template=Template(self._write_message(CASES), Sums(self.n_errors), sort_key),
            cases=add_cases(origin.cases for origin in self.origins),
            impact=assessment.impact,
            operations=frozenset(name_operations(self.origins, assessment)),
            place=f"calls to {callee}" if callee else self.callers[0],
            callee=callee,
            sequel=self._write_sequel(),
            brief=_write_brief(self.summary, self.operations, assessment),
            calls=tuple(self._list_calls()),
        )

    def _write_message(self, n: int) -> str:
        return self._state_errors(n, self.assessment.callee, self.summary)

    def _write_sequel(self) -> str:
        """Return the message to follow the name of a callee that was not reached, or ""."""
        callee = self.assessment.callee
        if not (callee and self.first.failure.reason):
            return ""
        if self.has_several_callers and not self.assessment.crash:
            return self._state_errors(self.n_errors, "it", self.summary)
        # The client's error may name it again, as in "Failed to connect to cart port 80".
        summary = self.summary.replace(f" to {callee} ", " to it ", 1)
        return self._state_errors(self.n_errors, callee, summary)

    def _state_errors(self, n: int, callee: str, summary: str) -> str:
        summary = name_rpc_status(summary)
        if self.sign is Sign.NO_STATUS:
            return f"{plural(n, 'request')} to {self.who} ended without an HTTP status"
        if crash := self.assessment.crash:
            return f"{self._state_crash(crash, n, callee)}: {summary}"
        message = f"{self._name_spans(n, callee)} {'fails' if n == 1 else 'fail'}"
        if self.first.is_timed:
            time = time_of_day(self.first.earliest.start_ns)
            message += f" at {time}" if n == 1 else f", the first at {time}"
        return f"{message}: {summary}" if summary else message

    def _state_crash(self, crash: Crash, n: int, callee: str) -> str:
        where = _join_service(self.callers[0], self.crashed_routes)
        answer = f"with status {crash.status}" if crash.status else "without a response"
        message = f"{where} crashed {answer}"
        if callee:
            return f"{message} ({plural(n, 'failed call')} to {callee})"
        return f"{message} ({n:,} times)" if n > 1 else message

    def _name_spans(self, n: int, callee: str) -> str:
        if not callee:
            return f"{plural(n, 'call' if self.first.failure.reason else 'span')} of {self.who}"
        if self.has_several_callers:
            return f"{plural(n, 'call')} to {callee}"  # a detail names them
        return f"{plural(n, 'call')} {self.who} → {callee}"

    def _write_headline(self) -> str:
        if self.assessment.crash:
            return f"{self.crashed_routes} crashes"
        if self.sign is Sign.NO_STATUS:
            return f"{self.operations} ends without a status"
        if find_late_callee(self.assessment.account):
            return f"Calls to {self.assessment.blamed} time out"
        return ""

    def _name_blamed(self) -> str:
        account, blamed = self.assessment.account, self.assessment.blamed
        if blamed and account and account.call.database and is_address(blamed):
            return f"{account.call.database} at {blamed}"
        return blamed

    def _list_calls(self) -> list[tuple[str, str]]:
        """Return the pairs of caller and callee at fault."""
        callee, blamed = self.assessment.callee, self.assessment.blamed
        if callee:
            return [(caller, callee) for caller in self.callers]
        # If the error is the late callee's own, its service is not the caller.
        return [(caller, blamed) for caller in self.callers if blamed not in ("", caller)]

    def _list_evidence(self) -> dict[str, Any]:
        evidence: dict[str, Any] = {
            "spans": self.n_errors,
            "callee": self.assessment.callee,
            "callers": self.callers,
            "unreachable": bool(self.first.failure.reason),
            "first_unix_ns": self.first.earliest.start_ns,
            "last_unix_ns": max(origin.last_ns for origin in self.origins),
            "groups": [
                {
                    "caller": origin.failure.service,
                    "operation": origin.failure.operation,
                    "message": abridge(origin.failure.message, 1000),
                    "spans": origin.n_spans,
                }
                for origin in self.origins[:_GROUPS_MAX]
            ],
        }
        if account := self.assessment.account:
            evidence["account"] = account.list_evidence()
        if frames := self.assessment.frames:
            evidence["frame"] = frames[0]._asdict()
        if flags := self.assessment.flags:
            evidence["response_flags"] = {flag: flags[flag] for flag in rank_flags(flags)}
        return evidence

    def _describe_flags(self) -> Iterator[str]:
        flags = self.assessment.flags
        for flag in rank_flags(flags):
            lead = "The cause" if flags[flag] == self.n_errors else f"In {flags[flag]:,} of them"
            yield f"{lead}: {describe_flag(flag)}."

    def _describe_calls(self) -> Iterator[str]:
        callee, crash = self.assessment.callee, self.assessment.crash
        if callee and self.has_several_callers and not crash:
            yield f"Called by {self.who}."
        if not (account := self.assessment.account):
            return
        # The message of a crash has its route, which is the whole path if the call ends there.
        is_in_message = crash and callee and len(account.call.path) <= 2
        if not is_in_message and (path := account.describe_path()):
            yield path
        yield from account.list_sentences()

    def _describe_outcome(self) -> Iterator[str]:
        if are_expired([self.origins]):
            waited = sorted({one.operation for origin in self.origins for one in origin.after})
            yield f"{_name_expiry(self.origins)} in {_name_some(waited)}, these calls fail at once."
        if self.sign is not Sign.NONE and self.assessment.harm is not Harm.MINOR:
            yield from explain_sign(self.assessment.worst.clues)
        if self.assessment.worst.worst.outcome is Outcome.IN_DOUBT:
            return
        if self.assessment.harm is not Harm.FAILURE:
            yield _OUTCOMES[self.assessment.worst.worst.outcome]
        elif n := self.assessment.n_milder:
            yield f"{n:,} of them {'are' if n > 1 else 'is'} handled or expected."

    def _describe_stack(self) -> Iterator[str]:
        stack_trace = self.assessment.worst.stack_trace
        if frames := self.assessment.frames:
            file, line, function = frames[0]
            place = f"{_cut_start(file)}:{line}"
            yield (
                f"Raised at {place} in {_cut_start(function)}" if function else f"Raised at {place}"
            )
        elif stack_trace and not self.assessment.blamed:
            yield "No line of your code was found in its stack trace."
        first_exception = find_cause(stack_trace)
        _type, _colon, text = first_exception.partition(": ")
        if text not in self.summary:  # a wrapper often quotes the exception that it wraps
            yield f"Caused by {abridge(first_exception, _SUMMARY_MAX)}"


def _write_brief(summary: str, operations: str, assessment: Assessment) -> str:
    """Return the timeout, or else the message. A mere status needs the operation that gave it."""
    brief = abridge(_APPENDIX.sub("", summary), _MESSAGE_MAX)
    account = assessment.account
    if assessment.advice is Advice.PROXY:  # the status is not the callee's
        brief = FAMILY_OF[assessment.flag].cause
    elif is_status_only(brief):
        source = account.call.path[-1].operation if account else operations
        brief = f"{name_rpc_status(brief)} from {source}" if brief else f"{source} fails"
    if not account:
        return brief
    brief = account.describe_timeout() or brief
    if account.call.attempts > 1:
        brief += f", with {account.call.attempts:,} attempts for each call"
    return brief


def _advise(assessment: Assessment) -> str:
    """Return the advice on the cause, and then that on the retries."""
    advice, account = _advise_on_cause(assessment), assessment.account
    if account and (on_attempts := account.advise_on_attempts()):
        advice = advice or f"read the logs of {account.callee} at that time"
        return f"{advice}; {on_attempts}"
    return advice


def _advise_on_cause(assessment: Assessment) -> str:
    message = assessment.worst.failure.message
    match assessment.advice:
        case Advice.PROXY:
            return FAMILY_OF[assessment.flag].advice
        case Advice.EMPTY_POOL:
            return _advise_on_pool(f"{message} {assessment.worst.stack_trace}")
        case Advice.SIGN:
            return advise_on_sign(assessment.worst.clues)
        case Advice.ACCOUNT if assessment.account:
            return assessment.account.advise_on_cause(message)
        case Advice.UNREACHED_CALLEE:
            return f"check that {assessment.callee} runs, and read its logs"
        case Advice.OWN_LINE:
            frame = assessment.frames[0]
            name = _cut_start(re.split(r"[/\\]", frame.file)[-1])
            return f"fix what causes this error, or handle it at {name}:{frame.line}"
        case Advice.MESSAGE:
            return advise_by_message(message)
        case Advice.STACK_TRACE:
            return "read that stack trace, and check what your code gave to the library"
    return ""


def _advise_on_pool(error: str) -> str:
    means = "trace each BEGIN and COMMIT"
    if "HikariPool" in error:  # its README, "Infrequently used"
        means = "set HikariCP's leakDetectionThreshold"
    return (
        "the pool is exhausted: look for connections that are held long or leaked; "
        f"this error does not record their holders, so {means}"
    )


def _label_frames(assessment: Assessment) -> tuple[CodeFrame, ...]:
    """Return the line that raised the error, and then its callers."""
    if not assessment.frames:
        return ()
    innermost, *callers = assessment.frames
    message = without_stack_trace(assessment.worst.failure.message)
    error = found[0] if (found := re.match(r"[\w.]{1,60}(?=:|$)", message)) else ""
    # In Java, a message does not begin with its class. The stack trace has both.
    before, is_quoted, _rest = assessment.worst.stack_trace.partition(f": {message}")
    if is_quoted and message and (found := re.search(r"\.([A-Z][\w$]{0,60})$", before[-99:])):
        error = found[1]
    return (
        CodeFrame(*innermost, label=f"raises {error or 'the error'}", error=error),
        *(CodeFrame(*frame, is_caller=True) for frame in callers),
    )


def _summarise(origins: list[Origin]) -> str:
    """Return the first message; or why the callee was not reached, if that is clearer."""
    message = without_stack_trace(
        hide_in_message(origins[0].failure.message or origins[0].clues.remark)
    )
    reasons = [*dict.fromkeys(origin.failure.reason for origin in origins)]
    is_long = len(message) > _MESSAGE_MAX // 2
    if reasons[0] and (is_long or len(reasons) > 1):
        return ", then ".join(reasons)
    return abridge(" ".join(message.split()), _SUMMARY_MAX)


def _join_service(service: str, operation: str) -> str:
    return f"{service} · {operation}" if service else operation


def _cut_start(name: str) -> str:
    return name if len(name) <= _PLACE_MAX else "…" + name[1 - _PLACE_MAX :]


def _name_some(names: list[str]) -> str:
    return ", ".join(keep_first(names, _NAMED_MAX, "…"))
