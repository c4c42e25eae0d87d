"""What Compose and Kubernetes make of their files, as far as a node can tell."""

import os
import re
import tempfile
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from pathlib import Path

import yaml
from container import FILES, Container, attempt, instruction, run


class Compose:
    UP = "docker compose up --wait"
    EXEC = r"docker compose exec -T (\S+) (.*?)( > \S+)"

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.file = yaml.safe_load((FILES / "compose.yaml").read_text())
        self.services = self.file["services"]
        self.nodes = [Container(name, 1 + i) for i, name in enumerate(self.services)]
        self.service_names = self.services["n1"]["networks"]["default"]["aliases"]
        self.volumes = set(self.file["volumes"])

    def handles(self, _line: str) -> bool:
        return False

    def create(self, node: Container) -> None:
        service = self.services[node.name]
        assert (
            service["read_only"]
            and service["cap_drop"] == ["ALL"]
            and "user" not in service
        )
        node.variables.update(service["environment"])
        for name, target in (volume.split(":") for volume in service["volumes"]):
            self.volumes.remove(name)  # no two nodes share one
            # A new volume gets the owner and mode of the image's folder.
            [install] = re.findall(rf"(install -d [^&]*) {target} ", instruction("RUN"))
            run(*install.split(), node.add_volume(target, 0o755))
        for target in service["tmpfs"]:
            node.add_volume(target, 0o1777)
        for name in service["secrets"]:
            source = self.folder / self.file["secrets"][name]["file"]
            node.mount(source, f"/run/secrets/{name}", "ro")

    def names(self, node: Container) -> list[str]:
        return [node.name, *self.services[node.name]["networks"]["default"]["aliases"]]

    def start(self, node: Container) -> None:
        service = self.services[node.name]
        node.start(
            service.get("entrypoint", node.entrypoint) + service.get("command", [])
        )

    def is_alive(self, node: Container) -> bool:
        return (
            attempt(
                *node.enter(), "curl", "-f", "http://127.0.0.1:7402/healthz"
            ).returncode
            == 0
        )

    def is_ready(self, node: Container) -> bool:
        form, *command = self.services[node.name]["healthcheck"]["test"]
        assert form == "CMD"
        return attempt(*node.enter(), *command).returncode == 0

    def secret_changed(self) -> None:
        """The containers have the host's very file."""


class Kubernetes:
    UP = "kubectl apply -f kubernetes.yaml"
    EXEC = r"kubectl exec (\S+) -- (.*?)( > \S+)"
    NAMESPACE = "shop"
    ZONE = "topology.kubernetes.io/zone"

    def __init__(self, folder: Path, manifest: str) -> None:
        self.folder = folder
        self.load(manifest)
        self.nodes = [
            Container(f"parley-{i}", 1 + i) for i in range(self.set["replicas"])
        ]
        self.service_names = ["parley"] + [
            f"parley.{self.NAMESPACE}{domain}"
            for domain in ("", ".svc", ".svc.cluster.local")
        ]
        self.secrets: dict[str, Path] = {}
        self.projections: dict[Path, tuple[Path, int]] = {}
        self.volumes: dict[tuple[str, str], Path] = {}

    def load(self, manifest: str) -> None:
        specs = {
            (each["kind"], each["metadata"]["name"]): each["spec"]
            for each in yaml.safe_load_all(manifest)
        }
        self.manifest = manifest
        self.set = specs["StatefulSet", "parley"]
        self.budget = specs["PodDisruptionBudget", "parley"]
        self.pod = self.set["template"]["spec"]
        [self.container] = self.pod["containers"]
        self.ports = {
            port["name"]: port["containerPort"] for port in self.container["ports"]
        }

        # What the stand-in takes for granted.
        peers = specs["Service", self.set["serviceName"]]
        assert peers["clusterIP"] == "None" and peers["publishNotReadyAddresses"]
        assert self.set["podManagementPolicy"] == "Parallel"
        assert self.container["securityContext"]["readOnlyRootFilesystem"]
        assert self.budget["maxUnavailable"] == 1
        for spec in specs.values():
            selector = spec["selector"].get("matchLabels", spec["selector"])
            assert selector == self.set["template"]["metadata"]["labels"]
            assert all(
                port["port"] == self.ports[port["name"]]
                for port in spec.get("ports", [])
            )
        assert {7400, 7403, 7404} <= {
            port["port"] for port in specs["Service", "parley"]["ports"]
        }

    def handles(self, line: str) -> bool:
        if match := re.fullmatch(
            r"kubectl create secret generic (\S+) --from-file=(\S+)", line
        ):
            self.secrets[match[1]] = self.folder / match[2]
        return bool(match) or line == "kubectl rollout status statefulset/parley"

    def create(self, node: Container) -> None:
        context = self.pod["securityContext"]
        node.user, node.group = context["runAsUser"], context["runAsGroup"]
        node.groups = [context["fsGroup"]]
        for mount in self.container["volumeMounts"]:
            assert "subPath" not in mount
            self.volumes[node.name, mount["name"]] = node.add_volume(
                mount["mountPath"], 0o755
            )
        (self.claim(node) / "lost+found").mkdir(0o700)

    def claim(self, node: Container) -> Path:
        [template] = self.set["volumeClaimTemplates"]
        return self.volumes[node.name, template["metadata"]["name"]]

    def names(self, node: Container) -> list[str]:
        return [f"{node.name}.{self.set['serviceName']}", *self.service_names]

    def start(self, node: Container) -> None:
        node.start(self.prepare(node))

    def prepare(self, node: Container, zone: str = "") -> list[str]:
        """Sets up the volumes and variables of a new pod, and returns its command."""
        for entry in self.pod["volumes"]:
            volume = self.volumes[node.name, entry["name"]]
            if secret := entry.get("secret"):
                self.projections[volume] = (
                    self.secrets[secret["secretName"]],
                    secret["defaultMode"],
                )
                self.project(volume)
            else:
                volume.chmod(0o777)
        # The worst case: a driver that applies fsGroup at each start, whatever the policy says.
        claim = self.claim(node)
        for path in [claim, *claim.rglob("*")]:
            os.chown(path, -1, node.groups[0])
            path.chmod(path.stat().st_mode | (0o2770 if path.is_dir() else 0o660))
        fields = {
            "metadata.namespace": self.NAMESPACE,
            "status.podIP": node.address,
            "metadata.name": node.name,
            f"metadata.labels['{self.ZONE}']": zone,
        }
        for entry in self.container["env"]:
            text = (
                entry.get("value")
                or fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
            )
            node.variables[entry["name"]] = re.sub(
                r"\$\((\w+)\)", lambda name: node.variables[name[1]], text
            )
        return self.container.get("command", node.entrypoint) + self.container.get(
            "args", []
        )

    def passes(self, node: Container, probe: str) -> bool:
        get = self.container[probe]["httpGet"]
        assert "scheme" not in get
        timeout = self.container[probe]["timeoutSeconds"]
        try:
            with closing(
                HTTPConnection(node.address, self.ports[get["port"]], timeout)
            ) as link:
                link.request("GET", get["path"])
                return 200 <= link.getresponse().status < 400
        except (OSError, HTTPException):
            return False

    def is_alive(self, node: Container) -> bool:
        return self.passes(node, "startupProbe") and self.passes(node, "livenessProbe")

    def is_ready(self, node: Container) -> bool:
        return self.passes(node, "readinessProbe")

    def secret_changed(self) -> None:
        for volume in self.projections:
            self.project(volume)

    def project(self, volume: Path) -> None:
        """The kubelet writes a new folder, and turns a link to it."""
        source, mode = self.projections[volume]
        version = Path(tempfile.mkdtemp(prefix="..", dir=volume))
        version.chmod(0o755)
        group = self.pod["securityContext"]["fsGroup"]
        run("install", "-g", group, "-m", f"{mode:o}", source, version)
        (volume / "..next").symlink_to(version.name)
        (volume / "..next").rename(volume / "..data")
        if not (volume / source.name).is_symlink():
            (volume / source.name).symlink_to(f"..data/{source.name}")
