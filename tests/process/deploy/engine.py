"""engine.py BASE PACKAGES: podman builds the image, and runs the nodes of compose.yaml.

BASE is the folder of a Debian. The script makes the network itself, and keeps all that podman
stores in memory, about 3 GB, so that nothing outlasts its namespaces.
"""

import json
import os
import re
import select
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml
from container import FILES, attempt, run, wait_until
from scenario import commands_under

COMPOSE = yaml.safe_load((FILES / "compose.yaml").read_text())
SERVICES: dict[str, dict[str, Any]] = COMPOSE["services"]
ADDRESSES = {name: f"10.74.0.{i}" for i, name in enumerate([*SERVICES, "client"], 1)}
KEYS = {f"Tür {i}": f"grün {i}" for i in range(200)}

# crun fails where cgroups 1 and 2 are mixed, and overlays need a file system that suits them.
PODMAN = ["podman", "--runtime=runc", "--storage-driver=vfs"]
PODMAN += ["--cgroup-manager=cgroupfs", "--events-backend=none"]
# Without these, podman would raise the limits beyond what some hosts allow.
LIMITS = ["--ulimit=nofile=4096:4096", "--ulimit=nproc=4096:4096"]
# A container's cgroup lies below that of this script, and goes away with the container.
CGROUPS = ["--cgroups=no-conmon", "--cgroup-parent=."]


def podman(*words: object) -> str:
    return run(*PODMAN, *words)


def prepare_host() -> None:
    assert os.getpid() == 1, "this needs namespaces of its own, as ./dev makes them"
    for folder in ("/run", "/dev/shm", "/var/lib/containers"):
        run("mount", "--mkdir", "-t", "tmpfs", "none", folder)
    os.umask(0o022)
    os.mkdir("/run/home")  # It is the operator's folder.
    os.chdir("/run/home")
    run("ip", "link", "add", "switch", "up", "type", "bridge")
    for name, address in ADDRESSES.items():
        run("ip", "netns", "add", name)
        peer = f"peer name eth0 netns {name}"
        run(*f"ip link add {name} up master switch type veth {peer}".split())
        run("ip", "-n", name, "address", "add", f"{address}/24", "dev", "eth0")
        for link in ("lo", "eth0"):
            run("ip", "-n", name, "link", "set", link, "up")


def build_image(base: Path, packages: Path) -> None:
    def slow(*words: object) -> None:
        subprocess.run([str(word) for word in words], check=True, timeout=900)

    slow("tar", "-cf", "/run/base.tar", "-C", base, ".")
    slow(*PODMAN, "import", "--quiet", "/run/base.tar", "localhost/base")
    options = ["--network=none", "--pull-never", "--layers=false", *LIMITS]
    options += ["--build-arg=BASE=localhost/base", "-f", str(FILES / "Containerfile")]
    slow(*PODMAN, "build", *options, "-t", "parley", packages)


def network_of(name: str) -> list[str]:
    """The names that Compose's name server would know are in /etc/hosts."""
    return [f"--network=ns:/run/netns/{name}"] + [
        f"--add-host={host}:{ADDRESSES[node]}"
        for node, service in SERVICES.items()
        for host in (node, *service["networks"]["default"]["aliases"])
    ]


def options_of(name: str, setting: str, value: Any) -> list[str]:
    match setting:
        case "image":
            return []
        case "networks":
            return network_of(name)
        case "environment":
            return [f"--env={key}={text}" for key, text in value.items()]
        case "secrets":
            files = {one: Path(COMPOSE["secrets"][one]["file"]) for one in value}
            return [
                f"--volume={file.absolute()}:/run/secrets/{one}:ro"
                for one, file in files.items()
            ]
        case "healthcheck":
            form, *command = value["test"]
            assert form == "CMD"
            # `wait_for_cluster` runs the checks, for which podman would need systemd.
            return [
                f"--health-cmd={json.dumps(command)}",
                f"--health-timeout={value['timeout']}",
                "--health-interval=disable",
            ]
        case "stop_grace_period":
            return [f"--stop-timeout={value.removesuffix('s')}"]
        case "read_only":
            # Docker adds no writable folders of its own.
            return [f"--read-only={value}", "--read-only-tmpfs=false"]
        case "pull_policy":
            return [f"--pull={value}"]
        case "restart":
            return [f"--restart={value}"]
        case "volumes":
            return [f"--volume={one}" for one in value]
        case "tmpfs" | "cap_drop" | "security_opt":
            return [f"--{setting.replace('_', '-')}={one}" for one in value]
    raise AssertionError(f"compose.yaml has a setting that is unknown here: {setting}")


def create(name: str) -> None:
    service = SERVICES[name]
    options = [word for one in service.items() for word in options_of(name, *one)]
    podman("run", "-d", "--name", name, *LIMITS, *CGROUPS, *options, service["image"])


def parley(node: str, *words: str) -> str:
    return podman("exec", node, "parley", "--timeout", "30s", *words)


def wait_for_cluster() -> None:
    def serves(node: str) -> bool:
        if attempt(*PODMAN, "healthcheck", "run", node).returncode != 0:
            return False
        status = attempt(*PODMAN, "exec", node, "parley", "status", "-o", "json")
        rows = json.loads(status.stdout or "{}").get("nodes", [])
        seen = sorted((row.get("name", ""), row["status"]) for row in rows)
        return seen == [(name, "UN") for name in SERVICES]

    for node in SERVICES:
        wait_until(
            f"{node} is healthy and sees all nodes", lambda node=node: serves(node)
        )
        assert podman("inspect", "--format={{.RestartCount}}", node).strip() == "0"


def start_client() -> None:
    """Another container of the image, which has the operator's folder."""
    options = ["--name=client", "--user=0", "--volume=/run/home:/home", "-w=/home"]
    options += [*LIMITS, *CGROUPS, *network_of("client"), "--entrypoint=sleep"]
    podman("run", "-d", *options, "parley", "infinity")


def client_shell(line: str) -> str:
    return podman("exec", "client", "sh", "-c", line)


def follow_the_manual() -> None:
    for line in commands_under("Docker Compose"):
        if line == "docker compose up --wait":
            for name in SERVICES:
                create(name)
            wait_for_cluster()
        elif match := re.fullmatch(r"docker compose exec -T (.*) > (\S+)", line):
            Path(match[2]).write_text(podman("exec", *shlex.split(match[1])))
        else:
            client_shell(line)
    put, get, _needs_redis_cli = commands_under("Clients")
    client_shell(f"cp secrets/app.password . && {put}")
    assert client_shell(get) == "hello"
    stranger = "curl -s --cacert ca.pem -o /dev/null -w '%{http_code}'"
    assert client_shell(f"{stranger} https://parley:7404/v1/default/greeting") == "401"


def check_typing() -> None:
    """The image has no language set."""
    words = [*PODMAN, "exec", "-it", "n1", "parley", "shell"]
    ours, its = os.openpty()
    with subprocess.Popen(words, stdin=its, stdout=its) as shell:
        screen = b""
        while b"parley:default> " not in screen:
            assert select.select([ours], [], [], 60)[0], screen
            screen += os.read(ours, 4096)
        os.write(ours, "put Büro größer\rexit\r".encode())
        assert shell.wait(60) == 0
    assert parley("n2", "get", "Büro").strip() == "größer"


def stop(*nodes: str) -> None:
    podman("stop", *nodes)
    codes = podman("inspect", "--format={{.State.ExitCode}}", *nodes).split()
    assert codes == ["0"] * len(nodes), codes


def check_keys(node: str, level: str) -> None:
    gets = [word for key in KEYS for word in ("-x", f"get '{key}' -c {level}")]
    assert parley(node, "shell", *gets).splitlines() == list(KEYS.values())


def lose_a_volume() -> None:
    stop("n2")
    podman("rm", "n2")
    podman("volume", "rm", "n2")
    create("n2")
    wait_for_cluster()
    # Only its own copies can answer now.
    stop("n1", "n3")
    check_keys("n2", "one")
    podman("start", "n1", "n3")
    wait_for_cluster()


def main(base: Path, packages: Path) -> None:
    prepare_host()
    build_image(base, packages)
    try:
        start_client()
        follow_the_manual()
        assert podman("exec", "n1", "id", "-u").strip() == "7400"
        check_typing()
        puts = [f"put '{key}' '{value}' -c all" for key, value in KEYS.items()]
        parley("n1", "shell", *(word for put in puts for word in ("-x", put)))
        stop(*SERVICES)
        podman("start", *SERVICES)
        wait_for_cluster()
        check_keys("n3", "all")
        lose_a_volume()
        stop(*SERVICES)
    except BaseException:
        for name in SERVICES:
            log = attempt(*PODMAN, "logs", name)
            state = attempt(*PODMAN, "inspect", "--format={{json .State}}", name)
            print(f"--- {name}: {state.stdout}{log.stdout}{log.stderr}")
        raise
    finally:
        attempt(*PODMAN, "rm", "--all", "--force", "--time=0")  # with their cgroups
    print("The containers have formed a cluster, stopped cleanly, and healed.")


if __name__ == "__main__":
    main(*(Path(argument).absolute() for argument in sys.argv[1:]))
