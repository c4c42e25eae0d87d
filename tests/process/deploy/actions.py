"""actions.py ACTION,... PROGRAMS SCRATCH: what Kubernetes and its operators do to a loaded cluster.

No acknowledged write may be lost, and no request at quorum may fail while the budget is kept.
The action `upgrade` begins with the programs in $PARLEY_RELEASED, and their manifest.
"""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

from container import FILES, SOURCE, prepare_host, run, wait_until
from controller import Controller
from load import Load
from platforms import Kubernetes
from scenario import members

MANIFEST = (FILES / "kubernetes.yaml").read_text()


class Cluster(Controller):
    def __init__(self, manifest: str, image: str) -> None:
        super().__init__(Kubernetes(Path(), manifest), image)
        self.load: Load | None = None
        self.add_secret("parley", run("bin/parley", "secret", "new"))
        self.wait("the first pods are ready", self.is_rolled_out)
        password = self.parley("user", "add", "app", "--write", "default").strip()
        self.wait("the Service has them", lambda: len(self.endpoints) == self.replicas)
        self.load = Load(self, self.parley("ca"), password)
        self.load.start()
        self.serve(30)

    def step(self) -> None:
        super().step()
        if self.load:
            assert self.load.is_alive() and not self.load.violations, (
                self.load.violations
            )

    def add_secret(self, name: str, text: str) -> None:
        Path(name).mkdir()
        self.platform.secrets[name] = Path(name, "parley.secret")
        self.platform.secrets[name].write_text(text)

    def use_secret(self, name: str) -> None:
        assert MANIFEST.count("secretName: parley,") == 1
        self.apply(MANIFEST.replace("secretName: parley,", f"secretName: {name},"))

    def parley(self, *words: str) -> str:
        """`kubectl exec parley-0 -- parley ...`, while the controller goes on."""
        with open("output", "w") as output:
            command = [*self.pods[0].node.enter(), "parley", "--timeout", "20s", *words]
            process = subprocess.Popen(command, stdout=output)
        self.wait(f"parley {words[0]} ends", lambda: process.poll() is not None)
        assert process.returncode == 0, words
        return Path("output").read_text()

    def serve(self, writes: int = 10) -> None:
        wanted = len(self.load.acknowledged) + writes
        self.wait(
            "writes are acknowledged", lambda: len(self.load.acknowledged) >= wanted
        )

    def wait_gone(self, ordinal: int) -> None:
        self.wait(f"pod {ordinal} is gone", lambda: ordinal not in self.pods)

    def end_outage(self) -> None:
        self.wait(
            "the budget is kept again",
            lambda: self.keeps_budget() and bool(self.endpoints),
        )
        self.load.may_fail = False

    def check(self) -> None:
        """The members are the pods, each in the rack of its zone, and they have all writes."""
        self.wait("all pods are ready", self.is_rolled_out)
        self.serve()
        pods = sorted(
            ("UN", pod.node.name, pod.node.address, self.zones[ordinal])
            for ordinal, pod in self.pods.items()
        )
        self.wait(
            f"the members are {pods}",
            lambda: (
                pods
                == sorted(
                    (row["status"], row.get("name", ""), row["address"], row["rack"])
                    for row in members(self.pods[0].node)
                )
            ),
        )
        assert not any(pod.restarts for pod in self.pods.values())
        acknowledged = list(self.load.acknowledged)
        rows = map(json.loads, self.parley("export", "-", "-c", "quorum").splitlines())
        values = {row["key"]: row.get("value") for row in rows}
        lost = [key for key in acknowledged if values.get(key) != key]
        assert not lost, lost


def lose_volumes(cluster: Cluster) -> None:
    """Each goes as soon as the budget allows, so the first writes outlive all their disks."""
    cluster.crash(0)
    cluster.delete_volume(0)
    for ordinal in (1, 2):
        cluster.evict(cluster.pods[ordinal])
        cluster.wait_gone(ordinal)
        cluster.delete_volume(ordinal)


def move_all(cluster: Cluster) -> None:
    """All pods stop and get new addresses. Then they crash, and get each other's."""
    cluster.load.may_fail = True
    replicas, cluster.replicas = cluster.replicas, 0
    cluster.wait(
        "all pods are gone", lambda: not cluster.pods and not cluster.endpoints
    )
    cluster.replicas = replicas
    cluster.end_outage()
    cluster.check()

    cluster.load.may_fail = True
    for ordinal in (0, 2, 1):
        cluster.free_hosts.appendleft(
            int(cluster.pods[ordinal].node.address.split(".")[-1])
        )
        cluster.crash(ordinal)
    # A connection to a crashed pod would fail at its successor.
    wait_until("the client has no connection left", lambda: not cluster.load.links)
    cluster.end_outage()


def update(cluster: Cluster) -> None:
    """The new Secret is the first step of a rotation."""
    present = cluster.platform.secrets["parley"].read_text()
    cluster.add_secret("good", present + run("bin/parley", "secret", "new"))
    cluster.use_secret("good")


def update_wrongly(cluster: Cluster) -> None:
    """The rollout stops at its first pod, until it is undone."""
    before = cluster.platform.manifest
    cluster.add_secret("wrong", run("bin/parley", "secret", "new"))
    cluster.use_secret("wrong")
    cluster.wait_gone(2)
    # The writes take longer than a node remembers one refusal.
    wanted = len(cluster.load.acknowledged) + 140

    def stays_stuck() -> bool:
        ready = [cluster.pods[ordinal].is_ready for ordinal in range(3)]
        assert ready == [True, True, False] and not cluster.keeps_budget(1), ready
        return len(cluster.load.acknowledged) >= wanted

    cluster.wait("the others serve on", stays_stuck)
    assert cluster.platform.is_alive(cluster.pods[2].node)
    assert "another secret" in run(*cluster.pods[2].node.enter(), "parley", "info")
    cluster.apply(before)


def scale(cluster: Cluster) -> None:
    cluster.replicas = 5
    cluster.check()
    # A pod that goes without a decommission stays a member, and can come back.
    cluster.replicas = 4
    cluster.wait_gone(4)
    cluster.serve()
    cluster.replicas = 5
    cluster.check()
    for ordinal in (4, 3):
        pod = cluster.pods[ordinal]
        cluster.ending.add(pod.node.address)
        cluster.parley("decommission", pod.node.name, "--yes")
        cluster.wait(
            "its container ends again",
            lambda pod=pod: pod.restarts > 0 and not pod.runs(),
        )
        cluster.replicas = ordinal
        cluster.wait_gone(ordinal)
        cluster.delete_volume(ordinal)
        cluster.check()
    cluster.replicas = 4  # the name is free again


def drain(cluster: Cluster) -> None:
    """Two machines are drained at once, so only the budget keeps their pods apart."""
    pods = [cluster.pods[0], cluster.pods[1]]
    cluster.cordoned |= {pod.machine for pod in pods}
    for pod in pods:
        cluster.evict(pod)


def upgrade(cluster: Cluster) -> None:
    """The pods of the last release take this image and manifest, and one then loses its disk."""
    cluster.image = "/programs"
    cluster.apply(MANIFEST)
    cluster.wait("all pods are upgraded", cluster.is_rolled_out)
    cluster.serve()
    cluster.check()
    cluster.crash(1)
    cluster.delete_volume(1)


ACTIONS = (lose_volumes, move_all, update, update_wrongly, scale, drain, upgrade)


def main(names: str, programs: str, scratch: str) -> None:
    os.chdir(scratch)
    os.umask(0o022)
    released = os.environ["PARLEY_RELEASED"] if names == "upgrade" else ""
    prepare_host(programs, released)
    files = Path(released).parents[1] / FILES.relative_to(SOURCE) if released else FILES
    try:
        cluster = Cluster(
            (files / "kubernetes.yaml").read_text(),
            "/released" if released else "/programs",
        )
        for name in names.split(","):
            print(time.strftime("%T"), name, flush=True)
            [action] = [each for each in ACTIONS if each.__name__ == name]
            action(cluster)
            cluster.check()
        print(
            time.strftime("%T"),
            len(cluster.load.acknowledged),
            "writes were acknowledged",
        )
    except BaseException:
        for log in sorted(Path().glob("*.log")):
            print(f"--- {log}", *log.read_text().splitlines()[-100:], sep="\n")
        raise


if __name__ == "__main__":
    main(*sys.argv[1:])
