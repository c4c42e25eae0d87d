"""A server on the loopback, under a memory limit that includes its cached files."""

import fcntl
import os
import shutil
import socket
import subprocess
import time
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from command import BenchError
from usage import Usage, drop_cached, parse_counters, usage_of

TIMEOUT = 900  # seconds
NO_LIMIT = "a memory limit needs systemd with cgroup v2, or root with cgroup v1"


def parse_cgroup(text: str) -> Path:
    """The text is /proc/PID/cgroup, and the result is the file with its memory limit."""
    paths = dict(line.split(":", 2)[1:] for line in text.splitlines())
    if "memory" in paths:
        return Path(f"/sys/fs/cgroup/memory{paths['memory']}/memory.limit_in_bytes")
    return Path(f"/sys/fs/cgroup{paths.get('', '')}/memory.max")


def limit_file(pid: int) -> Path:
    return parse_cgroup(Path(f"/proc/{pid}/cgroup").read_text())


@contextmanager
def memory_limit(name: str, limit: int) -> Iterator[list[str]]:
    """The result goes before a command, which keeps the pid."""
    own = limit_file(os.getpid())
    if own.name == "memory.max" and shutil.which("systemd-run"):
        # Version 2 allows no limits below a group that has processes, as ours has.
        manager = "--user" if os.geteuid() else "--system"
        limits = ["-p", f"MemoryMax={limit}", "-p", "MemorySwapMax=0"]
        yield ["systemd-run", manager, "--scope", "--quiet", *limits]
        return
    if own.name == "memory.max" or not os.access(own.parent, os.W_OK):
        raise BenchError(NO_LIMIT)
    group = own.parent / f"parley-bench-{os.getpid()}-{name}"
    group.mkdir()
    try:
        (group / own.name).write_text(str(limit))
        (group / "memory.swappiness").write_text("0")
        yield ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', str(group)]
    finally:
        group.rmdir()


@contextmanager
def work_folder(folder: Path) -> Iterator[None]:
    folder.mkdir(parents=True, exist_ok=True)
    kind = subprocess.check_output(["stat", "-fc", "%T", folder], text=True).strip()
    if kind in ("tmpfs", "ramfs"):
        raise BenchError(f"{folder} is in memory: let --dir name a folder on a disk")
    with (folder / "bench.lock").open("a") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise BenchError(f"another benchmark is using {folder}") from None
        yield


def remove_cluster(folder: Path) -> None:
    """The log that run_server() leaves beside the folder shows that a benchmark made it."""
    logs = {log.name for log in folder.parent.glob("*.log")}
    for entry in folder.glob("*"):
        if f"{folder.name}-{entry.name}.log" in logs:
            shutil.rmtree(folder, ignore_errors=True)
            return
    if any(folder.glob("*")):
        raise BenchError(f"no benchmark has made {folder}: move it, or change --dir")


def check_space(folder: Path, needed: float) -> None:
    if (free := shutil.disk_usage(folder).free) < needed:
        raise BenchError(
            f"{folder} has {free / 1e9:.1f} GB free and needs {needed / 1e9:.1f}: "
            "choose another --dir, or fewer --keys"
        )


def addresses(folder: Path, nodes: int, ports: Sequence[int]) -> list[str]:
    """A folder always gets the same addresses, since its data may be used again."""
    number = zlib.crc32(bytes(folder))
    prefix = f"127.{100 + number % 100}.{number >> 24}"
    hosts = [f"{prefix}.{i + 1}" for i in range(nodes)]
    for host in hosts:
        for port in ports:  # the load must never reach somebody else's server
            socket.create_server((host, port)).close()
    return hosts


def clean_environment() -> dict[str, str]:
    return {k: v for k, v in os.environ.items() if not k.startswith("PARLEY")}


def end_of(log: Path) -> str:
    lines = log.read_text(errors="replace").splitlines()[-8:]
    return "\n  ".join([f"{log} ends with:", *lines])


@dataclass
class Server:
    address: str
    folder: Path
    log: Path
    memory: int
    process: subprocess.Popen[bytes]

    def check_alive(self) -> None:
        if (code := self.process.poll()) is not None:
            how = (
                "was killed: try more --memory" if code == -9 else f"ended with {code}"
            )
            raise BenchError(f"the node {self.address} {how}. {end_of(self.log)}")

    def usage(self) -> Usage:
        self.check_alive()
        return usage_of(self.process.pid)

    def cached_bytes(self) -> int:
        path = limit_file(self.process.pid).with_name("memory.stat")
        stat = parse_counters(path.read_text())
        return stat["active_file"] + stat["inactive_file"]

    def wait_until(self, what: str, is_done: Callable[[], object]) -> None:
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            self.check_alive()
            with suppress(ConnectionError, TimeoutError):
                if is_done():
                    return
            time.sleep(0.25)
        raise BenchError(f"{what} took over {TIMEOUT} s. {end_of(self.log)}")

    def wait_until_ready(self, is_ready: Callable[["Server"], bool]) -> None:
        self.wait_until("a start", lambda: is_ready(self))
        # systemd ignores the limit of a user to whom it has not delegated memory.
        limit = limit_file(self.process.pid)
        if not limit.exists() or limit.read_text().strip() != str(self.memory):
            raise BenchError(f"{limit} does not hold the node's limit: {NO_LIMIT}")


def total_usage(servers: Iterable[Server]) -> Usage:
    return sum((server.usage() for server in servers), Usage())


@contextmanager
def run_server(
    words: Sequence[str | Path], address: str, folder: Path, memory: int
) -> Iterator[Server]:
    """The server is killed at the end. Its log lies beside the folder of its cluster."""
    folder.mkdir(parents=True, exist_ok=True)
    drop_cached(folder)  # pages that an earlier process has cached escape the limit
    log = Path(f"{folder.parent}-{folder.name}.log")
    with memory_limit(address, memory) as prefix, log.open("wb") as output:
        process = subprocess.Popen(
            [*prefix, *words],
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            env=clean_environment(),
        )
        server = Server(address, folder, log, memory, process)
        try:
            yield server
        except (BenchError, OSError):
            with suppress(subprocess.TimeoutExpired):
                process.wait(1)
            server.check_alive()  # its end explains more than a broken connection
            raise
        finally:
            process.kill()
            process.wait()
