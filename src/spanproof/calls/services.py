"""The names of services, qualified where two of them share one.

`service.name` is unique only within a namespace (semantic conventions 1.44, service resource), and
staging and production use the same names. Such services become `shop/api` or `api (staging)`.
"""

from __future__ import annotations

from collections import Counter
from operator import or_
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.table import views
from spanproof.table.identity import Identity
from spanproof.table.indexing import mask_of, take
from spanproof.table.part import Survey
from spanproof.table.table import Table
from spanproof.table.texts import Texts
from spanproof.vocabulary.attributes import ENVIRONMENT, SERVICE_NAME, SERVICE_NAMESPACE


class Service(NamedTuple):
    name: str
    namespace: str
    environment: str


def name_services(identity: Identity, services: frozenset[Service]) -> Texts:
    """Return the name of each span's service. Every row has a code, even if its name is ""."""
    names = _qualify(services)
    own, numbers = identity.table.remember(_read_services)
    codes: dict[str, int] = {}
    of_service = [codes.setdefault(names.get(one, one.name), len(codes)) for one in own]
    of_resource = np.array(of_service, np.int32)[numbers]
    return Texts(take(of_resource, identity.resource), views.strings(codes))


def _qualify(services: frozenset[Service]) -> dict[Service, str]:
    n_namespaces = Counter(name for name, _ in {service[:2] for service in services})
    n_environments = Counter(service[:2] for service in services)

    def qualify(service: Service) -> str:
        name, namespace, environment = service
        if namespace and n_namespaces[name] > 1:
            name = f"{namespace}/{name}"
        is_ambiguous = environment and n_environments[service[:2]] > 1
        return f"{name} ({environment})" if is_ambiguous else name

    return {service: qualify(service) for service in sorted(services)}


class StableNames:
    """Makes identities independent of the other services that an input happens to have.

    The service that an identity begins with always has its namespace, since that is other code.
    It never has its environment, since one fix serves them all.
    """

    def __init__(self, services: frozenset[Service]) -> None:
        names = sorted(_qualify(services).items(), key=lambda item: -len(item[1]))
        self._names = [(f"{name} ", service) for service, name in names]

    def rewrite(self, identity: str) -> str:
        text = f"{identity} "
        namespace = next((one.namespace for name, one in self._names if text.startswith(name)), "")
        for name, service in self._names:
            text = text.replace(name, f"{service.name} ")
        return (f"{namespace}/{text}" if namespace else text)[:-1]


def _read_services(table: Table) -> tuple[list[Service], Int32]:
    """Return the distinct services, and for each resource the index of its service."""
    keys = SERVICE_NAME, SERVICE_NAMESPACE, *ENVIRONMENT
    distinct: dict[tuple[object, ...], int] = {}
    rows = zip(*(table.attribute("resources", key) for key in keys), strict=True)
    numbers = [distinct.setdefault(values, len(distinct)) for values in rows]
    services = [
        Service("" if name is None else str(name), str(namespace or ""), str(new or old or ""))
        for name, namespace, new, old in distinct
    ]
    return services, np.array(numbers, np.int32)


def _list_services(identity: Identity) -> frozenset[Service]:
    services, numbers = identity.table.remember(_read_services)
    has_spans = mask_of(identity.resource, numbers.size)
    return frozenset(services[nth] for nth in np.flatnonzero(np.bincount(numbers[has_spans])))


SERVICES: Final = Survey("services with spans", _list_services, or_)
