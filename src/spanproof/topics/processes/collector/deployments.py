"""How many replicas of a Collector run, and under which names, as far as its file says.

The operator: apis/v1beta1/common.go, internal/naming/main.go and
internal/manifests/collector/service.go in opentelemetry-operator. The chart: values.yaml and
templates/{deployment,hpa,service}.yaml of opentelemetry-collector in opentelemetry-helm-charts.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.nodes import Node, Place

_WORKLOADS: Final = ("DaemonSet", "Deployment", "StatefulSet")
_MODES: Final = ("daemonset", "sidecar", "deployment", "statefulset")
_CHART_REPLICAS_MAX: Final = 10
_RELEASE: Final = re.compile(r"(?:^|:)v?0\.(\d{2,3})\.\d+")
_COLLECTOR: Final = re.compile(r"otel|opentelemetry|collector")


class Service(NamedTuple):
    """A Kubernetes Service. A `name` that starts with * follows the name of a Helm release."""

    name: str
    namespace: str
    headless: bool

    def answers(self, labels: Sequence[str]) -> bool:
        """Whether these labels of a host name are the Service's."""
        name, namespace = [*labels, "", ""][:2]
        named = name.endswith(self.name[1:]) if self.name[0] == "*" else name == self.name
        elsewhere = self.namespace and namespace not in ("", self.namespace)
        return named and not elsewhere and tuple(labels[2:3]) in ((), ("svc",))


@dataclass(frozen=True)
class Deployment:
    """The default is that of a bare configuration: nothing is known."""

    mode: str = ""
    most: float | None = None  # replicas; infinite for one on each node or in each pod
    scales: bool = False  # whether an autoscaler decides
    place: Place | None = None  # of the setting that decides `most`
    allocator: bool = False  # whether the operator's target allocator is enabled
    release: int | None = None  # 159 for the image of v0.159.0, unless another was selected
    services: tuple[Service, ...] = ()  # those that lead to its pods

    @property
    def several(self) -> bool:
        return self.most is not None and self.most > 1

    @property
    def local(self) -> bool:
        """Whether each replica serves one node or one pod."""
        return self.mode in _MODES[:2]

    def __str__(self) -> str:
        if self.local:
            return "every node (DaemonSet)" if self.mode == "daemonset" else "every pod (sidecar)"
        if not self.several:
            return "one replica" if self.most is not None else "several replicas"
        return f"{'up to ' * self.scales}{self.most:.0f} replicas"


def resources(roots: Sequence[Node]) -> list[Node]:
    """The Kubernetes resources among the documents, also those in a List."""
    listed = (item for root in roots for item in (root, *root.at("items").entries))
    return [item for item in listed if "kind" in item.fields]


def services(around: Sequence[Node]) -> Iterator[tuple[Service, Node]]:
    """Each Service with its selector."""
    for one in around:
        if one.at("kind").word == "Service" and _name(one):
            headless = one.at("spec", "clusterIP").word == "None"
            yield Service(_name(one), _namespace(one), headless), one.at("spec", "selector")


def deployment(resource: Node, holder: Node, key: str, around: Sequence[Node]) -> Deployment:
    """Of a configuration within `resource`. `holder`, under `key`, has it as its `config`."""
    kind = resource.at("kind").word
    if kind == "OpenTelemetryCollector":
        name, namespace = f"{_name(resource)}-collector", _namespace(resource)
        own = Service(name, namespace, False), Service(f"{name}-headless", namespace, True)
        return _scaled(replace(_of_settings(holder, "deployment"), services=own), resource, around)
    if kind in _WORKLOADS:
        return _of_workload(resource, around)
    if kind in ("ConfigMap", "Secret"):
        users = [_of_workload(one, around) for one in around if _mounts(one, resource)]
        return max(users, key=lambda one: one.most or 1.5, default=Deployment())
    found = _of_settings(holder, "")
    if not found.mode:
        return found
    chart = holder.at("nameOverride").word or key or "opentelemetry-collector"
    name = holder.at("fullnameOverride").word or f"*{chart}"
    headless = holder.at("service", "clusterIP").word == "None"
    return replace(found, services=(Service(name, "", headless),))


def _of_settings(settings: Node, default_mode: str) -> Deployment:
    """The spec of the operator's resource, or Helm values."""
    mode, image = settings.at("mode"), settings.at("image")
    written = mode.word.lower() or default_mode
    found = Deployment(
        mode=written if written in _MODES else "",
        allocator=settings.at("targetAllocator", "enabled").is_true,
        release=_release(image.word or image.at("tag").word),
    )
    if found.local:
        return replace(found, most=math.inf, place=mode.place)
    if (autoscaling := settings.at("autoscaling")).at("enabled").is_true:
        return _counted(found, autoscaling.at("maxReplicas"), _CHART_REPLICAS_MAX, scales=True)
    for limit in (settings.at("autoscaler", "maxReplicas"), settings.at("maxReplicas")):
        if limit.word:
            return _counted(found, limit, None, scales=True)
    count = settings.at("replicaCount" if "replicaCount" in settings.fields else "replicas")
    return _counted(found, count, 1 if found.mode else None)


def _of_workload(workload: Node, around: Sequence[Node]) -> Deployment:
    kind, pod = workload.at("kind"), workload.at("spec", "template")
    images = [one.at("image").word for one in pod.at("spec", "containers").entries]
    own = [image for image in images if _COLLECTOR.search(image)]
    labels = {key: value.word for key, value in pod.at("metadata", "labels").fields.items()}
    found = Deployment(
        mode=kind.word.lower(),
        release=_release(own[0]) if own else None,
        services=tuple(
            service
            for service, selector in services(around)
            if selector.fields and all(labels.get(k) == v.word for k, v in selector.fields.items())
        ),
    )
    if found.local:
        return replace(found, most=math.inf, place=kind.place)
    if own and own[0] != images[0]:
        found = replace(found, mode="sidecar")
    return _scaled(_counted(found, workload.at("spec", "replicas"), 1), workload, around)


def _scaled(found: Deployment, workload: Node, around: Sequence[Node]) -> Deployment:
    """With the limit of a HorizontalPodAutoscaler, or of KEDA's ScaledObject."""
    for one in around:
        spec = one.at("spec")
        target = spec.at("scaleTargetRef")
        kind = target.at("kind").word or "Deployment"
        same = (kind, target.at("name").word) == (workload.at("kind").word, _name(workload))
        if same and _together(one, workload):
            limit = spec.at("maxReplicas" if "maxReplicas" in spec.fields else "maxReplicaCount")
            return _counted(found, limit, None, scales=True)
    return found


def _counted(
    found: Deployment, count: Node, default: int | None, *, scales: bool = False
) -> Deployment:
    """A template or a variable leaves the number unknown."""
    most = int(count.word) if re.fullmatch(r"[0-9]{1,9}", count.word) else None
    most = default if count.value is None else most
    return replace(found, most=most, scales=scales, place=count.place)


def _mounts(workload: Node, source: Node) -> bool:
    if workload.at("kind").word not in _WORKLOADS or not _together(workload, source):
        return False
    volumes = workload.at("spec", "template", "spec", "volumes").entries
    volumes = volumes + [one for v in volumes for one in v.at("projected", "sources").entries]
    kind = "configMap" if source.at("kind").word == "ConfigMap" else "secret"
    names = {volume.at(kind, key).word for volume in volumes for key in ("name", "secretName")}
    return _name(source) in names - {""}


def _together(one: Node, other: Node) -> bool:
    return len({_namespace(one), _namespace(other)} - {""}) < 2


def _release(image: str) -> int | None:
    found = _RELEASE.search(image)
    return int(found[1]) if found else None


def _name(resource: Node) -> str:
    return resource.at("metadata", "name").word


def _namespace(resource: Node) -> str:
    return resource.at("metadata", "namespace").word
