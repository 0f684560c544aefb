"""The requests of a survey, by their service and label."""

from __future__ import annotations

from collections import Counter, defaultdict

from spanproof.calls.trees import calls_of
from spanproof.calls.waits import waits_of
from spanproof.drawing.names import service_name
from spanproof.findings.durations import plural
from spanproof.kernels import span_groups as k
from spanproof.page.documents.endpoints import EndpointRow, Endpoints
from spanproof.page.endpoints import Name, describe_row, list_endpoints
from spanproof.page.services import measure_seconds, measure_traffic, write_label
from spanproof.serve.views.services.groups import Group
from spanproof.serve.views.services.labels import Labeller
from spanproof.serve.views.services.sample import SampleReader
from spanproof.serve.views.services.survey import Survey, describe_mapping
from spanproof.serve.views.services.traffic import Tally


class EndpointList:
    """`groups` has those of each endpoint."""

    def __init__(self, survey: Survey, samples: SampleReader) -> None:
        self._survey, self._operations = survey, survey.table.operations
        self.notes = describe_mapping(samples.task)
        labeller = Labeller(self._operations)
        requests = {n: one for n, one in enumerate(survey.groups) if one.flags & k.IS_REQUEST}
        examples = labeller.choose_examples([*requests.values()], of_all=True)
        labeller.learn(recording := samples.read(examples))
        is_waiting = waits_of(calls_of(recording.identity)).idle
        self.groups: dict[Name, list[Group]] = defaultdict(list)
        self._tally, self._n_waiting, n_unnamed = Tally[Name](), Counter[Name](), 0
        for number, group in requests.items():
            own = self._operations[group.operation]
            if (label := labeller.label(group.operation, group.callee, group.parent)) is None:
                n_unnamed += group.n_spans
                continue
            name = service_name(own.service), write_label(label)
            self.groups[name].append(group)
            self._tally.add(name, number, group.n_spans, failed=own.failed)
            if (row := labeller.find_row(group)) is not None and is_waiting[row]:
                self._n_waiting[name] += group.n_spans
        if n_unnamed:
            self.notes.append(
                f"Not listed: {plural(n_unnamed, 'request')} with too many different names."
            )
        self.notes += survey.list_notes(samples.store)

    def describe(self) -> Endpoints:
        rows = self.describe_rows(list(self.groups))
        return list_endpoints(rows, self._survey.period_ns, self.notes)

    def describe_rows(self, names: list[Name]) -> list[EndpointRow]:
        quantiles = self._tally.find_quantiles(self._survey.histograms, names)
        return [*map(self._describe_row, names, quantiles)]

    def _describe_row(self, name: Name, quantiles_ns: tuple[int, ...]) -> EndpointRow:
        calls, kinds = self._tally.calls[name], Counter[int]()
        for group in self.groups[name]:
            kinds[self._operations[group.operation].kind] += group.n_spans
        seconds = measure_seconds(self._survey.period_ns, self._survey.n_traces)
        traffic = measure_traffic(calls, self._tally.errors[name], quantiles_ns, seconds)
        roots = sum(one.n_spans for one in self.groups[name] if not one.flags & k.IS_ANSWER)
        n_queries = sum(group.n_queries for group in self.groups[name])
        is_waiting = 2 * self._n_waiting[name] > calls
        return describe_row(name, kinds, traffic, roots, n_queries, is_waiting=is_waiting)
