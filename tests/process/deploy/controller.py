"""Plays the StatefulSet's controller, the scheduler, the kubelets and the Services.

Where Kubernetes has a choice, this takes the harder one. It probes readiness all the time, goes on
without minReadySeconds, and gives each new pod another address. Names and endpoints lag behind.
"""

import signal
import subprocess
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from container import Container, run
from platforms import Kubernetes

NAME_LAG, ENDPOINT_LAG, RESTART_DELAY = 3, 1, 2  # seconds
ZONES = {
    f"{zone}{i}": f"zone-{zone}" for i in (1, 2, 3) for zone in "abc"
}  # by machine
MUTABLE = {
    "replicas",
    "template",
    "minReadySeconds",
    "persistentVolumeClaimRetentionPolicy",
}


@dataclass
class Pod:
    node: Container
    machine: str
    revision: tuple[str, dict[str, Any]]  # the image and the pod's spec
    command: list[str]
    is_ready: bool = False
    failed_probes: int = 0
    has_started: bool = False
    alive_at: float = 0
    restarts: int = 0
    kill_at: float | None = None  # it is being deleted
    hook: subprocess.Popen[bytes] | None = None

    def runs(self) -> bool:
        return self.node.process.poll() is None


class Delayed:
    """Tells what a value was some seconds ago."""

    def __init__(self, lag: float) -> None:
        self.lag = lag
        self.history: deque[tuple[float, list[str]]] = deque([(0, [])])

    def update(self, value: list[str]) -> list[str]:
        now = time.monotonic()
        self.history.append((now, value))
        while self.history[1][0] <= now - self.lag:
            self.history.popleft()
        return self.history[0][1]


class Controller:
    def __init__(self, platform: Kubernetes, image: str) -> None:
        self.platform = platform
        self.image = image  # the folder of the programs
        self.replicas: int = platform.set["replicas"]
        self.pods: dict[int, Pod] = {}
        self.zones: dict[int, str] = {}  # of the volumes
        self.cordoned: set[str] = set()
        self.endpoints: list[str] = []
        self.ending: set[str] = set()  # addresses of pods that end without a hook
        self.free_hosts = deque(range(11, 99))
        self.late_names, self.late_endpoints = Delayed(NAME_LAG), Delayed(ENDPOINT_LAG)
        for node in platform.nodes:
            platform.create(node)

    def revision(self) -> tuple[str, dict[str, Any]]:
        return self.image, self.platform.pod

    def apply(self, manifest: str) -> None:
        before = self.platform.set
        self.platform.load(manifest)
        for field in {*before, *self.platform.set} - MUTABLE:
            assert before.get(field) == self.platform.set.get(field), (
                f"{field} is immutable"
            )
        self.replicas = self.platform.set["replicas"]

    def wait(self, what: str, holds: Callable[[], bool]) -> None:
        deadline = time.monotonic() + 120
        while True:
            self.step()
            if holds():
                return
            assert time.monotonic() < deadline, f"timed out: {what}"
            time.sleep(0.2)

    def unavailable(self) -> int:
        return self.replicas - sum(pod.is_ready for pod in self.pods.values())

    def keeps_budget(self, more: int = 0) -> bool:
        return self.unavailable() + more <= self.platform.budget["maxUnavailable"]

    def is_rolled_out(self) -> bool:
        return set(self.pods) == set(range(self.replicas)) and all(
            pod.is_ready and pod.revision == self.revision()
            for pod in self.pods.values()
        )

    def evict(self, pod: Pod) -> None:
        self.wait(
            f"the budget lets {pod.node.name} go",
            lambda: self.keeps_budget(pod.is_ready),
        )
        self.delete(pod)

    def delete(self, pod: Pod) -> None:
        if pod.kill_at:
            return
        spec = pod.revision[1]
        pod.is_ready = False
        pod.kill_at = time.monotonic() + spec["terminationGracePeriodSeconds"]
        hook = spec["containers"][0].get("lifecycle", {}).get("preStop")
        command = hook["exec"]["command"] if hook and pod.runs() else ["true"]
        pod.hook = subprocess.Popen([*pod.node.enter(), *command])

    def crash(self, ordinal: int) -> None:
        """Its machine is gone without a word, and the pod is deleted by force.

        The Service drops it at once, since a client that waited for it would not ask the others.
        """
        node = self.pods.pop(ordinal).node
        self.ending.add(node.address)
        node.unplug()
        node.signal(signal.SIGKILL)
        node.process.wait(30)
        self.endpoints = [each for each in self.endpoints if each != node.address]
        self.late_endpoints.history = deque([(0, self.endpoints)])

    def delete_volume(self, ordinal: int) -> None:
        assert ordinal not in self.pods
        run(
            "find",
            self.platform.claim(self.platform.nodes[ordinal]),
            "-mindepth",
            1,
            "-delete",
        )
        del self.zones[ordinal]

    def step(self) -> None:
        for ordinal in range(self.replicas):
            if ordinal not in self.pods:
                self.create(ordinal)
        self.roll()
        for ordinal, pod in list(self.pods.items()):
            if ordinal >= self.replicas:
                self.delete(pod)
            if pod.kill_at:
                self.terminate(ordinal, pod)
            else:
                self.probe(pod)
        self.publish()

    def roll(self) -> None:
        """Like the real one, it heeds neither the budget nor the pods that come later."""
        for ordinal in reversed(range(self.replicas)):
            pod = self.pods[ordinal]
            if pod.revision != self.revision():
                self.delete(pod)
            if not pod.is_ready:
                return

    def schedule(self, ordinal: int) -> str:
        affinity = self.platform.pod["affinity"]["podAntiAffinity"]
        [rule] = affinity["requiredDuringSchedulingIgnoredDuringExecution"]
        assert rule["topologyKey"] == "kubernetes.io/hostname"
        taken = self.cordoned | {pod.machine for pod in self.pods.values()}
        free = [
            machine
            for machine, zone in ZONES.items()
            if machine not in taken and self.zones.get(ordinal, zone) == zone
        ]
        self.zones[ordinal] = ZONES[free[0]]
        return free[0]

    def create(self, ordinal: int) -> None:
        nodes = self.platform.nodes
        if ordinal == len(nodes):
            nodes.append(Container(f"parley-{ordinal}", 1 + ordinal))
            self.platform.create(nodes[ordinal])
        node, machine = nodes[ordinal], self.schedule(ordinal)
        node.move(self.free_hosts.popleft())
        self.ending.discard(node.address)
        node.variables["PATH"] = f"{self.image}:/usr/bin"
        command = self.platform.prepare(node, ZONES[machine])
        self.pods[ordinal] = Pod(node, machine, self.revision(), command)
        self.start(self.pods[ordinal])

    def start(self, pod: Pod) -> None:
        pod.has_started, pod.alive_at = False, time.monotonic()
        pod.node.start(pod.command)

    def terminate(self, ordinal: int, pod: Pod) -> None:
        assert pod.kill_at and time.monotonic() < pod.kill_at, (
            f"{pod.node.name} would be killed"
        )
        if pod.hook and pod.hook.poll() is not None:
            assert pod.hook.returncode == 0
            pod.hook = None
            if pod.runs():
                pod.node.signal(signal.SIGTERM)
        if pod.hook or pod.runs():
            return
        pod.node.unplug()
        del self.pods[ordinal]
        policy = self.platform.set.get("persistentVolumeClaimRetentionPolicy", {})
        if ordinal >= self.replicas and policy.get("whenScaled") == "Delete":
            self.delete_volume(ordinal)

    def probe(self, pod: Pod) -> None:
        silence = time.monotonic() - pod.alive_at
        if not pod.runs():
            pod.is_ready = False
            if silence > RESTART_DELAY:
                pod.restarts += 1
                self.start(pod)
            return
        kind = "livenessProbe" if pod.has_started else "startupProbe"
        probe = self.platform.container[kind]
        if not pod.has_started or silence >= probe["periodSeconds"]:
            if self.platform.passes(pod.node, kind):
                pod.has_started, pod.alive_at = True, time.monotonic()
            assert silence < probe["periodSeconds"] * probe["failureThreshold"], (
                pod.node.name,
                kind,
            )
        if pod.has_started and self.platform.is_ready(pod.node):
            pod.is_ready, pod.failed_probes = True, 0
        else:
            pod.failed_probes += 1
            limit = self.platform.container["readinessProbe"].get("failureThreshold", 3)
            pod.is_ready &= pod.failed_probes < limit

    def publish(self) -> None:
        pods, domain = self.pods.values(), self.platform.set["serviceName"]
        self.endpoints = self.late_endpoints.update(
            [pod.node.address for pod in pods if pod.is_ready]
        )
        lines = [f"{pod.node.address} {pod.node.name}.{domain}\n" for pod in pods]
        Path("etc/next").write_text("".join(self.late_names.update(lines)))
        Path("etc/next").rename("etc/hosts")
