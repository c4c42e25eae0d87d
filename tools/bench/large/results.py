"""The rows of the comparison: how they are kept, and the report."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from command import MIB, BenchError, describe_data, figure, table
from workloads import WORKLOADS

DRAWN = ("uniform", "zipf")
CONTENDERS = ("parley", "cassandra-default", "cassandra-fsync")
MIN_SECONDS, MIN_CORES, MAX_COMPILER_SHARE, MAX_READ_AHEAD_KIB = 120, 8, 0.05, 8
RATIOS = ("CPU µs", "requests/s", "p99 ms", "written kB", "device kB", "memory MiB")


@dataclass(frozen=True)
class Setup:
    """Rows can be compared only if all of this is equal."""

    keys: int
    memory: int
    seconds: int
    threads: int
    warm_up: int
    settle: int
    cores: int
    machine: str
    read_ahead_kib: int
    settings: str  # a digest of Cassandra's settings and of the generator


@dataclass(frozen=True)
class Answers:
    done: int
    failed: int
    wrong: int
    seconds: float
    p50_ms: float
    p99_ms: float
    rows: int = 0  # that scans have returned


@dataclass(frozen=True)
class Row:
    """CPU seconds and bytes are sums over all nodes and requests."""

    setup: Setup
    contender: str
    work: str
    drawn: str
    version: str
    date: str
    answers: Answers
    cpu: float
    compiler_cpu: float
    client_cpu: float
    read: float
    written: float
    device_written: float | None
    peak_memory: int  # of the largest node
    files: int  # of the largest node
    was_warm: bool
    became_idle: bool

    def figures(self) -> dict[str, float | None]:
        done, device = self.answers.done, self.device_written
        return {
            "CPU µs": self.cpu / done * 1e6,
            "requests/s": done / self.answers.seconds,
            "p50 ms": self.answers.p50_ms,
            "p99 ms": self.answers.p99_ms,
            "written kB": max(self.written, 0) / done / 1e3,
            "device kB": None if device is None else device / done / 1e3,
            "read kB": self.read / done / 1e3,
            "memory MiB": self.peak_memory / MIB,
            "files MiB": self.files / MIB,
            "client µs": self.client_cpu / done * 1e6,
        }

    def warnings(self) -> Iterator[str]:
        if self.answers.wrong:
            yield f"{self.answers.wrong:,} WRONG ANSWERS"
        if self.answers.failed:
            yield f"{self.answers.failed:,} requests failed"
        if not self.was_warm:
            yield "the nodes were not warm"
        if self.compiler_cpu > MAX_COMPILER_SHARE * self.cpu > 0:
            yield f"Java's compiler took {self.compiler_cpu / self.cpu * 100:.0f} % of the CPU"
        if not self.became_idle:
            yield "the nodes did not become idle"


class Results:
    """Rows are appended to a file of JSON Lines, and the last of each kind applies."""

    def __init__(self, path: Path, setup: Setup) -> None:
        self.path = path
        self.rows: dict[tuple[str, str, str], Row] = {}
        lines = path.read_text().splitlines() if path.exists() else []
        for number, line in enumerate(lines, 1):
            try:
                fields = json.loads(line)
                if fields.pop("setup") == asdict(setup):
                    answers = Answers(**fields.pop("answers"))
                    self._remember(Row(setup=setup, answers=answers, **fields))
            except (ValueError, KeyError, TypeError, AttributeError):
                raise BenchError(
                    f"{path}:{number} is damaged: delete that line"
                ) from None

    def add(self, row: Row) -> None:
        with self.path.open("a") as file:
            file.write(json.dumps(asdict(row)) + "\n")
        self._remember(row)

    def to_measure(
        self, contender: str, loads: Sequence[tuple[str, str]], again: bool
    ) -> list[tuple[str, str]]:
        if again or contender == "parley":
            return list(loads)
        return [load for load in loads if (*load, contender) not in self.rows]

    def select(self, loads: Sequence[tuple[str, str]]) -> list[Row]:
        keys = [(*load, contender) for load in loads for contender in CONTENDERS]
        return [self.rows[key] for key in keys if key in self.rows]

    def _remember(self, row: Row) -> None:
        self.rows[row.work, row.drawn, row.contender] = row


def ratio_lines(rows: Sequence[Row]) -> Iterator[list[str]]:
    ours = {(r.work, r.drawn): r.figures() for r in rows if r.contender == "parley"}
    for row in rows:
        if row.contender == "parley" or (row.work, row.drawn) not in ours:
            continue
        line = [row.work, row.drawn, row.contender]
        for name in RATIOS:
            a, b = ours[row.work, row.drawn][name], row.figures()[name]
            is_noise = WORKLOADS[row.work].read_percent == 100 and name.endswith("kB")
            line.append("" if a is None or not b or is_noise else figure(a / b))
        yield line


def notes(setup: Setup, rows: Sequence[Row]) -> Iterator[str]:
    for row in rows:
        if warnings := "; ".join(row.warnings()):
            yield f"**{row.contender}, {row.work}, {row.drawn}: {warnings}.**"
    for row in rows:
        if row.answers.rows:
            yield (
                f"{row.contender}, {row.work}, {row.drawn}: a request returned "
                f"{figure(row.answers.rows / row.answers.done)} rows of "
                f"{WORKLOADS[row.work].table.value_bytes:,} B on average."
            )
    if setup.seconds < MIN_SECONDS:
        yield f"**Loads of under {MIN_SECONDS} s miss compactions.**"
    if setup.read_ahead_kib > MAX_READ_AHEAD_KIB:
        yield (
            f"The disk reads {setup.read_ahead_kib} KiB ahead, "
            f"and Cassandra asks for {MAX_READ_AHEAD_KIB} on an SSD."
        )
    if setup.cores < 3 * MIN_CORES:
        yield f"The machine is small: one node of Cassandra usually has {MIN_CORES} cores or more."
    yield "Cassandra's heap takes half of the limit, so less is left for its cached files."
    yield from dict.fromkeys(
        f"{row.contender} is {row.version}, in the run of {row.date}." for row in rows
    )


def report(setup: Setup, rows: Sequence[Row]) -> str:
    lines = [
        [row.work, row.drawn, row.contender, *map(figure, row.figures().values())]
        for row in rows
    ]
    parts = [
        f"Three nodes and {setup.threads} clients share {setup.cores} cores "
        f"({setup.machine}).\nEach load runs for {setup.seconds} s at quorum. "
        + describe_data(setup.keys, setup.memory, 2),
        table(["load", "keys", "store", *rows[0].figures()], lines, 3),
    ]
    if ratios := list(ratio_lines(rows)):
        names = [name.split()[0] for name in RATIOS]
        parts.append(table(["load", "keys", "Parley divided by", *names], ratios, 3))
    parts.append("\n".join(f"- {note}" for note in notes(setup, rows)))
    return "\n\n".join(parts)
