"""`/api/view/metrics` and `/api/view/metric`, and the bounded reading of the points they need.

Points usually arrive soon after their time, so the requests that arrived around the period are read
first, newest first. Those that arrived later follow, since they may have been imported.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import partial
from itertools import compress
from typing import Final

import numpy as np
from starlette.requests import Request
from starlette.responses import Response

from spanproof.errors import UsageError
from spanproof.findings.credentials import HIDDEN
from spanproof.findings.durations import moment
from spanproof.findings.printable import printable
from spanproof.guards.stopwatch import read_own_clock
from spanproof.page.documents.metrics import MetricChart, MetricList
from spanproof.page.metrics.chart import STEPS_DEFAULT, Choices, draw_chart
from spanproof.page.metrics.listing import list_metrics
from spanproof.serve.api import parameters
from spanproof.serve.api.budget import Deadline
from spanproof.serve.api.schemas import INTEGER, PERIOD, TEXT, list_of
from spanproof.serve.query.language import find_field, parse_query
from spanproof.serve.query.signals import ALL_TIME, SignalReader, read_metrics
from spanproof.serve.query.terms import match_points, match_service
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.web import json_response
from spanproof.table import views
from spanproof.table.metrics import POINTS, Metrics
from spanproof.vocabulary.attributes import SERVICE_NAME

LIST_SECONDS: Final = 0.1
CHART_SECONDS: Final = 0.3
POINTS_MAX: Final = 100_000
STEPS_MAX: Final = 120
KEYS_MAX: Final = 10
_MARGIN_NS: Final = 5 * 60 * 10**9  # for late requests, and for the point before a period's first
_LATER_NOT_READ: Final = (
    "not read, to answer in time: points that were imported, or arrived over 5 minutes late"
)
_SERVICE: Final = Parameter("service", TEXT, "The service's whole name.")


class MetricRoutes:
    """Thread-safe."""

    def __init__(self, signals: SignalReader, clock: Callable[[], float] = read_own_clock) -> None:
        self._signals, self._clock = signals, clock

    def list_routes(self) -> list[Route]:
        steps = INTEGER | {"minimum": 1, "maximum": STEPS_MAX, "default": STEPS_DEFAULT}
        keys = list_of(TEXT) | {"maxItems": KEYS_MAX}
        grouping = "A line for each value of these attributes, not for each series; one if empty."
        listing = Route(
            "/api/view/metrics",
            self._list,
            "The metrics that have points in a period",
            Answer("The metrics.", MetricList),
            parameters=[*PERIOD, _SERVICE],
            errors=describe_errors(400, 500),
            pool="search",
        )
        chart = Route(
            "/api/view/metric",
            self._draw,
            "One metric over time",
            Answer("It has no lines if no point was found.", MetricChart),
            parameters=[
                Parameter("name", TEXT, "The metric's name.", is_required=True),
                *PERIOD,
                _SERVICE,
                Parameter("q", TEXT, "Words and comparisons, for the attributes of the series."),
                Parameter("by", keys, grouping),
                Parameter("steps", steps, "The most steps."),
            ],
            errors=describe_errors(400, 500),
            pool="search",
        )
        return [listing, chart]

    def _list(self, request: Request) -> Response:
        parameters.refuse_repeats(request.query_params)
        period = parameters.read_period(request.query_params)
        service = parameters.read_text(request.query_params, "service")
        metrics, notes = self._read(period, 0, "", service, LIST_SECONDS)
        return json_response(list_metrics(metrics, notes))

    def _draw(self, request: Request) -> Response:
        given = request.query_params
        parameters.refuse_repeats(given, "by")
        if not (name := parameters.read_text(given, "name")):
            raise UsageError("the parameter name is required")
        if len(given.getlist("by")) > KEYS_MAX:
            raise UsageError(f"give the parameter by at most {KEYS_MAX} times")
        keys = [SERVICE_NAME if find_field(key, "metrics") else key for key in given.getlist("by")]
        choices = Choices(
            parameters.read_period(given),
            partial(match_points, parse_query(parameters.read_text(given, "q"), "metrics")),
            [key for key in keys if key] if "by" in given else None,
            parameters.read_count(given, "steps", STEPS_DEFAULT, range(1, STEPS_MAX + 1)),
        )
        service = parameters.read_text(given, "service")
        metrics, notes = self._read(choices.period, _MARGIN_NS, name, service, CHART_SECONDS)
        return json_response(draw_chart(printable(name), metrics, choices, notes))

    def _read(
        self, period: tuple[int, int], lead_ns: int, name: str, service: str, seconds: float
    ) -> tuple[Metrics, list[str]]:
        """The points from `lead_ns` before a period to its end, and notes on what is missing."""
        deadline, tables, n_points = Deadline(seconds, self._clock), list[Metrics](), 0
        since, until, late = period[0] - lead_ns, period[1], period[1] + _MARGIN_NS
        notes = self._signals.describe_losses(period[0])
        required = re.split(rf"[\\…]|{HIDDEN}", name)[0].encode()  # what `printable` keeps
        has_later = self._signals.has_arrivals(late)
        for arrivals in ((0, late), (late, ALL_TIME[1]))[: 1 + has_later]:
            arrival = ALL_TIME[1]
            for records, rest in self._signals.read_newest("metrics", arrivals=arrivals):
                n_before, arrival = n_points, records[0].arrival if records else arrival
                if named := [record for record in records if required in record.data]:
                    tables.append(_select(read_metrics(named), since, until, name, service))
                    n_points += tables[-1].n_points
                # Go on while there are points of the period: a sender's clock may be ahead.
                if rest is None or (arrival < since - _MARGIN_NS and n_points == n_before):
                    break
                if n_points >= POINTS_MAX or deadline.has_passed():
                    if arrivals[0]:
                        notes.append(_LATER_NOT_READ)
                    elif arrival >= period[0]:
                        before = f"before {moment(arrival)}" if records else "earlier"
                        notes.append(f"not read, to answer in time: points that arrived {before}")
                    break
        return Metrics.concat([table for table in tables[::-1] if len(table)]), notes


def _select(metrics: Metrics, since: int, until: int, name: str, service: str) -> Metrics:
    chosen = match_service(service, metrics)
    if name:
        codes, texts = metrics.codes("metrics", "name")
        used = np.unique(codes).tolist()
        names = views.taken(texts, np.array(used, np.int64)).to_pylist()
        chosen &= np.isin(
            codes, [*compress(used, (name in (one, printable(one)) for one in names))]
        )
    masks = {"metrics": np.zeros_like(chosen)}
    for batch in POINTS:
        times, parents = (metrics.numbers(batch, own) for own in ("time_unix_nano", "parent_id"))
        masks[batch] = chosen[parents] & (times >= since) & (times < until)
        masks["metrics"][parents[masks[batch]]] = True
    return metrics.keep_rows(masks, emptied=False)
