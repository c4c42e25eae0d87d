"""As much of a container engine as the files need, made of namespaces and bind mounts."""

import json
import os
import re
import shlex
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[3]
FILES = SOURCE / "tools/package/containers"


def attempt(*command: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [str(word) for word in command],
        stdin=subprocess.DEVNULL,
        text=True,
        capture_output=True,
        timeout=60,
        check=False,
    )


def run(*command: object) -> str:
    result = attempt(*command)
    assert result.returncode == 0, result
    return result.stdout


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.1)


def instruction(name: str) -> str:
    text = (FILES / "Containerfile").read_text().replace("\\\n", " ")
    [arguments] = re.findall(rf"^{name} (.*)", text, re.MULTILINE)
    return arguments


def prepare_host(programs: str, released: str = "") -> None:
    """Makes the network and the files that all containers share, in the working directory."""
    assert os.getpid() == 1, "this needs namespaces of its own, as deploy.h makes them"
    run("mount", "-t", "tmpfs", "none", "/run")
    run("ip", "link", "add", "switch", "up", "type", "bridge")
    run("ip", "address", "add", "10.74.0.254/24", "dev", "switch")
    for folder, source in (("bin", programs), ("released", released or programs)):
        Path(folder).mkdir()
        run("mount", "--bind", "-o", "ro", source, folder)
    # The compiler's libraries may lie where a container does not look.
    Path("libraries").mkdir()
    for library in re.findall(
        r"=> (/(?!lib|usr/lib).*) \(", run("ldd", f"{programs}/parleyd")
    ):
        shutil.copy(library, "libraries")
    Path("etc").mkdir()
    Path("etc/nsswitch.conf").write_text("hosts: files\n")
    Path("etc/host.conf").write_text("multi on\n")


class Container:
    """It begins as the Containerfile says. The libraries are those of this machine."""

    def __init__(self, name: str, host: int) -> None:
        self.name = name
        self.user, self.group = map(int, instruction("USER").split(":"))
        self.groups: list[int] = []
        self.entrypoint: list[str] = json.loads(instruction("ENTRYPOINT"))
        self.variables = dict(
            word.split("=", 1) for word in shlex.split(instruction("ENV"))
        )
        self.log = Path(f"{name}.log").absolute()
        self.root = Path(f"{name}.root").absolute()
        self.root.mkdir()
        run("mount", "-t", "tmpfs", "-o", "mode=755", "none", self.root)
        for path in map(Path, ["/usr", "/bin", "/lib", "/lib64", "/proc", "/dev/null"]):
            if path.exists():
                self.mount(path, str(path), "ro")
        self.mount(Path("bin"), "/programs", "ro")
        self.mount(Path("released"), "/released", "ro")
        self.mount(Path("libraries"), "/libraries", "ro")
        self.mount(Path("etc"), "/etc", "ro")
        run("ip", "netns", "add", name)
        run(
            "ip",
            "link",
            "add",
            name,
            "up",
            "master",
            "switch",
            "type",
            "veth",
            "peer",
            "name",
            "eth0",
            "netns",
            name,
        )
        for link in ("lo", "eth0"):
            run("ip", "-n", name, "link", "set", link, "up")
        self.move(host)

    def unplug(self) -> None:
        run("ip", "-n", self.name, "-4", "address", "flush", "dev", "eth0")

    def move(self, host: int) -> None:
        self.address = f"10.74.0.{host}"
        self.unplug()
        run("ip", "neighbour", "flush", "to", self.address)
        run(
            "ip", "-n", self.name, "address", "add", f"{self.address}/24", "dev", "eth0"
        )

    def path(self, inside: str) -> Path:
        return self.root / inside.lstrip("/")

    def mount(self, source: Path, inside: str, access: str = "rw") -> None:
        target = self.path(inside)
        target.parent.mkdir(parents=True, exist_ok=True)
        if source.is_dir():
            target.mkdir()
        else:
            target.touch()
        run("mount", "--bind", "-o", access, source, target)

    def add_volume(self, inside: str, mode: int) -> Path:
        volume = Path(self.name + inside.replace("/", "-")).absolute()
        volume.mkdir()
        volume.chmod(mode)
        self.mount(volume, inside)
        return volume

    def enter(self) -> list[str]:
        """The words in front of a command that is to run inside."""
        assert self.user != 0
        sanitizers = {
            name: text for name, text in os.environ.items() if "SAN_OPTIONS" in name
        }
        paths = {"PATH": "/programs:/usr/bin", "LD_LIBRARY_PATH": "/libraries"}
        variables = paths | sanitizers | self.variables
        return [
            "nsenter",
            f"--net=/run/netns/{self.name}",
            "chroot",
            str(self.root),
            "setpriv",
            f"--reuid={self.user}",
            f"--regid={self.group}",
            "--groups=" + ",".join(map(str, [self.group, *self.groups])),
            "--no-new-privs",
            "--bounding-set=-all",
            "env",
            "-i",
            *(f"{name}={text}" for name, text in variables.items()),
        ]

    def start(self, command: list[str]) -> None:
        run("mount", "-o", "remount,ro", self.root)
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                [
                    "unshare",
                    "--pid",
                    "--fork",
                    f"--mount-proc={self.root}/proc",
                    "--uts",
                    "sh",
                    "-c",
                    'hostname "$0" && exec "$@"',
                    self.name,
                    *self.enter(),
                    *command,
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def signal(self, number: int) -> None:
        parent = self.process.pid
        os.kill(int(Path(f"/proc/{parent}/task/{parent}/children").read_text()), number)
