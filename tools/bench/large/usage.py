"""What processes and their files use, as the kernel counts it."""

import os
import subprocess
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from dataclasses import astuple, dataclass, replace
from pathlib import Path

MAX_SETTLE_SECONDS = 1800
IDLE_CPU, IDLE_BYTES = 0.1, 128 << 10  # of one node in a second
PF_KTHREAD = 0x200000  # the flag of the kernel's threads in /proc/PID/stat


@dataclass(frozen=True)
class Usage:
    cpu: float = 0  # seconds
    compiler_cpu: float = 0  # a part of them
    read: float = 0  # bytes from the disk
    written: float = 0  # bytes of files that became dirty, in whole folios
    passed: float = 0  # bytes passed to write(), which leaves out mapped files

    def __add__(self, other: "Usage") -> "Usage":
        return Usage(*(a + b for a, b in zip(astuple(self), astuple(other))))

    def __sub__(self, other: "Usage") -> "Usage":
        return Usage(*(a - b for a, b in zip(astuple(self), astuple(other))))


@dataclass(frozen=True)
class Settled:
    usage: Usage  # when the work ended
    became_idle: bool
    busy_seconds: float


def parse_counters(text: str) -> dict[str, int]:
    lines = (line.split() for line in text.splitlines())
    return {w[0].rstrip(":"): int(w[1]) for w in lines if w[1:] and w[1].isdigit()}


def parse_cpu(stat: str) -> float:
    user, system = stat.rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def parse_program_cpu(stat: str) -> float:
    """The CPU includes children that have ended, and is 0 for a thread of the kernel."""
    fields = stat.rpartition(")")[2].split()
    ticks = 0 if int(fields[6]) & PF_KTHREAD else sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def cpu_of_others(pids: Collection[int]) -> float:
    seconds = 0.0
    for process in Path("/proc").glob("[0-9]*"):
        if int(process.name) not in pids:
            with suppress(FileNotFoundError, ProcessLookupError, PermissionError):
                stat = (process / "stat").read_text(errors="replace")
                seconds += parse_program_cpu(stat)
    return seconds


def usage_of(pid: int) -> Usage:
    io = parse_counters(Path(f"/proc/{pid}/io").read_text())
    return Usage(
        cpu=parse_cpu(Path(f"/proc/{pid}/stat").read_text()),
        compiler_cpu=compiler_cpu(pid),
        read=io["read_bytes"],
        written=io["write_bytes"] - io["cancelled_write_bytes"],
        passed=io["wchar"],
    )


def compiler_cpu(pid: int) -> float:
    """The result is the CPU of a JVM's compiler threads, and 0 for other programs."""
    seconds = 0.0
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):
            if " CompilerThre" in (stat := (thread / "stat").read_text()):
                seconds += parse_cpu(stat)
    return seconds


def reset_peak_memory(pid: int) -> None:
    Path(f"/proc/{pid}/clear_refs").write_text("5")


def peak_memory(pid: int) -> int:
    return parse_counters(Path(f"/proc/{pid}/status").read_text())["VmHWM"] * 1024


def each_second(
    sample: Callable[[], Usage], seconds: int = MAX_SETTLE_SECONDS
) -> Iterator[Usage]:
    yield sample()
    for _ in range(seconds):
        time.sleep(1)
        yield sample()


def until_idle(
    samples: Iterable[Usage], quiet: int, nodes: int = 1, with_reads: bool = False
) -> Settled:
    """Work has ended after `quiet` idle samples in a row.

    Their bytes count, but not their CPU, of which an idle JVM takes more than an idle parleyd.
    """
    rest = iter(samples)
    last = next(rest)
    streak, busy, busy_seconds = 0, last, 0
    for sample in rest:
        step, last = sample - last, sample
        moved = abs(step.written) + (step.read if with_reads else 0)
        if step.cpu > nodes * IDLE_CPU or moved > nodes * IDLE_BYTES:
            streak, busy, busy_seconds = 0, last, busy_seconds + 1
        else:
            streak += 1
        if streak == quiet:
            break
    used = replace(last, cpu=busy.cpu, compiler_cpu=busy.compiler_cpu)
    return Settled(used, streak == quiet, busy_seconds)


def files_in(folder: Path) -> Iterator[Path]:
    for parent, _, names in os.walk(folder):
        yield from (Path(parent, name) for name in names)


def file_bytes(folder: Path) -> int:
    total = 0
    for path in files_in(folder):
        with suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def drop_cached(folder: Path) -> None:
    for path in filter(Path.is_file, files_in(folder)):
        with suppress(FileNotFoundError), path.open("rb") as file:
            os.fdatasync(file)  # dirty pages would stay
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def device_file(folder: Path, name: str) -> str | None:
    """The file is one in sysfs, of the folder's partition or else of its disk."""
    number = folder.stat().st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}")
    for path in (device / name, device / ".." / name):
        if path.exists():
            return path.read_text().strip()
    return None


def device_written(folder: Path) -> int | None:
    """The bytes are those of all programs. Some file systems have no device."""
    subprocess.run(["sync", "--file-system", folder], check=True)
    stat = device_file(folder, "stat")
    return int(stat.split()[6]) * 512 if stat else None
