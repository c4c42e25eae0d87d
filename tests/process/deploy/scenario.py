"""scenario.py HEADING PROGRAMS SCRATCH: follows that section of docs/operate/containers.md."""

import json
import os
import re
import shlex
import signal
import sys
from pathlib import Path
from typing import Any

from container import FILES, SOURCE, Container, attempt, prepare_host, run, wait_until
from platforms import Compose, Kubernetes

Platform = Compose | Kubernetes
OPERATOR = 1234  # the user of the host who types the commands


def commands_under(heading: str) -> list[str]:
    section = (
        (SOURCE / "docs/operate/containers.md")
        .read_text()
        .split(f"\n## {heading}\n")[1]
    )
    return section.split("```sh\n")[1].split("```")[0].splitlines()


def publish_names(platform: Platform) -> None:
    Path("etc/hosts").write_text(
        "".join(
            f"{node.address} {name}\n"
            for node in platform.nodes
            for name in platform.names(node)
        )
    )


def members(node: Container) -> list[dict[str, Any]]:
    """The rows of its status; none if it does not answer."""
    answer = attempt(*node.enter(), "parley", "status", "-o", "json").stdout
    return json.loads(answer or "{}").get("nodes", [])


def wait_for_cluster(platform: Platform) -> None:
    def serves(node: Container) -> bool:
        assert node.process.poll() is None, f"{node.name} has ended"
        if not platform.is_ready(node):
            return False
        up = [row["address"] for row in members(node) if row["status"] == "UN"]
        return sorted(up) == [each.address for each in platform.nodes]

    for node in platform.nodes:
        wait_until(
            f"{node.name} is ready and sees all nodes", lambda node=node: serves(node)
        )
        assert platform.is_alive(node)
        assert (
            node.path(node.variables["PARLEYD_DATA_DIR"]).stat().st_mode & 0o777
            == 0o700
        )
        assert "store.open_to_others" not in node.log.read_text()


def bring_up(platform: Platform) -> None:
    for node in platform.nodes:
        platform.create(node)
    publish_names(platform)
    first, second, third = platform.nodes
    platform.start(first)
    wait_until(
        "a node is alive",
        lambda: first.process.poll() is not None or platform.is_alive(first),
    )
    assert not platform.is_ready(first)
    platform.start(second)
    platform.start(third)
    wait_for_cluster(platform)
    names = {node.name for node in platform.nodes}
    wait_until(
        "all have their names",
        lambda: {row.get("name") for row in members(first)} == names,
    )
    assert len({row["rack"] for row in members(first)}) == len(names)


def follow(platform: Platform, operator: Container, line: str) -> None:
    if line == platform.UP:
        bring_up(platform)
    elif match := re.fullmatch(platform.EXEC, line):
        [node] = [node for node in platform.nodes if node.name == match[1]]
        output = run(*node.enter(), *shlex.split(match[2]))
        shell(operator, f"printf %s {shlex.quote(output)}{match[3]}")
    elif not platform.handles(line):
        assert not line.startswith(("docker", "kubectl")), (
            f"nothing stands in for: {line}"
        )
        shell(operator, line)


def shell(container: Container, line: str) -> str:
    return run(*container.enter(), "sh", "-c", f"cd /home && {line}").strip()


def check_clients(client: Container, name: str, lines: list[str]) -> None:
    for line in lines:
        line, count = re.subn(r"(-e |-h |//)parley\b", rf"\g<1>{name}", line)
        assert count == 1, line
        answer = shell(client, line.replace("greeting", f"greeting-{name}"))
        assert " put " in line or answer == "hello", (line, answer)
    stranger = "curl --cacert ca.pem -o /dev/null -w '%{http_code}'"
    assert shell(client, f"{stranger} https://{name}:7404/v1/default/greeting") == "401"


def rotate_secret(platform: Platform, operator: Container) -> None:
    def loads() -> list[int]:
        return [node.log.read_text().count("security.keys") for node in platform.nodes]

    shell(operator, "cp secrets/parley.secret old && parley secret new > new")
    for files in ("old new", "new old", "new"):
        expected = [count + 1 for count in loads()]
        shell(operator, f"cat {files} > secrets/parley.secret")
        platform.secret_changed()
        wait_until(f"all nodes have read: {files}", lambda n=expected: loads() == n)
    shell(operator, "parley ca --secret-file new > ca.pem")
    wait_for_cluster(platform)


def restart(platform: Platform) -> None:
    first = platform.nodes[0]
    first.signal(signal.SIGKILL)
    first.process.wait(30)
    platform.start(first)
    wait_for_cluster(platform)
    for node in platform.nodes:
        node.signal(signal.SIGTERM)
    for i, node in enumerate(platform.nodes):
        assert node.process.wait(30) == 0
        node.move(11 + i)
    publish_names(platform)
    for node in platform.nodes:
        platform.start(node)
    wait_for_cluster(platform)


def main(heading: str, programs: str, scratch: str) -> None:
    os.chdir(scratch)
    os.umask(0o022)
    prepare_host(programs)
    operator, client = Container("operator", 100), Container("client", 101)
    operator.user = operator.group = OPERATOR
    folder = operator.add_volume("/home", 0o777)
    manifest = (FILES / "kubernetes.yaml").read_text()
    platform = (
        Kubernetes(folder, manifest) if heading == "Kubernetes" else Compose(folder)
    )
    try:
        for line in commands_under(heading):
            follow(platform, operator, line)
        client.mount(folder / "ca.pem", "/home/ca.pem", "ro")
        client.mount(folder / "secrets/app.password", "/home/app.password", "ro")
        put, *gets = commands_under("Clients")
        for name in platform.service_names:
            check_clients(client, name, [put, *gets])
        rotate_secret(platform, operator)
        check_clients(client, "parley", gets)
        restart(platform)
        check_clients(client, "parley", gets)
    finally:
        for log in sorted(Path().glob("*.log")):
            print(f"--- {log}\n{log.read_text()}")


if __name__ == "__main__":
    main(*sys.argv[1:])
