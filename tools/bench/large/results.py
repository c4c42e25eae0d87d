"""The runs of the comparison, and how they are kept."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import median

from command import MIB, BenchError

DRAWN = ("uniform", "zipf")
CONTENDERS = ("parley", "cassandra-default", "cassandra-fsync")
MAX_COMPILER_SHARE = 0.05  # of the nodes' CPU
MAX_OTHER_SHARE = 0.01  # of the machine's cores


@dataclass(frozen=True)
class Setup:
    """Rows can be compared only if all of this is equal."""

    keys: int
    memory: int
    seconds: int
    runs: int
    threads: int
    warm_up: int
    settle: int
    cores: int
    machine: str
    loop_device: bool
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
    """A row is one run. CPU seconds and bytes are sums over all nodes and requests."""

    setup: Setup
    contender: str
    work: str
    drawn: str
    run: int  # from 1
    version: str
    date: str
    answers: Answers
    busy_seconds: float  # of flushes and compactions after the last answer
    cpu: float
    compiler_cpu: float
    client_cpu: float
    other_cpu: float  # of programs that are no part of the benchmark
    read: float
    written: float
    device_written: float | None
    peak_memory: int  # of the largest node
    files: int  # of the largest node
    was_warm: bool
    became_idle: bool
    # The full compaction before a load counts for none of its runs.
    compaction_cpu: float = 0
    compaction_written: float = 0

    def figures(self) -> dict[str, float | None]:
        done, device = self.answers.done, self.device_written
        return {
            "CPU µs": self.cpu / done * 1e6,
            "requests/s": done / (self.answers.seconds + self.busy_seconds),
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
        others = self.other_cpu / self.answers.seconds / self.setup.cores
        if others > MAX_OTHER_SHARE:
            yield f"other programs took {others * 100:.0f} % of the cores"
        if not self.became_idle:
            yield "the nodes did not become idle"


Runs = Sequence[Row]  # of one load on one contender


def values_of(runs: Runs, name: str) -> list[float]:
    return [value for row in runs if (value := row.figures()[name]) is not None]


def median_of(runs: Runs, name: str) -> float | None:
    return median(values) if (values := values_of(runs, name)) else None


def totals_of(runs: Runs) -> dict[str, float]:
    """A large compaction falls into one run, so a median leaves it out, and these do not."""
    done = sum(row.answers.done for row in runs)
    seconds = sum(row.answers.seconds + row.busy_seconds for row in runs)
    return {
        "CPU µs": sum(row.cpu for row in runs) / done * 1e6,
        "requests/s": done / seconds,
        "written kB": max(sum(row.written for row in runs), 0) / done / 1e3,
    }


class Results:
    """Rows are appended to a file of JSON Lines.

    A load's first run replaces its earlier ones, and the load counts once it has all its runs.
    """

    def __init__(self, path: Path, setup: Setup) -> None:
        self.path = path
        self._complete: dict[tuple[str, str, str], Runs] = {}
        self._begun: list[Row] = []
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
        return [load for load in loads if (*load, contender) not in self._complete]

    def select(self, loads: Sequence[tuple[str, str]]) -> list[Runs]:
        keys = [(*load, contender) for load in loads for contender in CONTENDERS]
        return [self._complete[key] for key in keys if key in self._complete]

    def _remember(self, row: Row) -> None:
        self._begun = [row] if row.run == 1 else [*self._begun, row]
        if len(self._begun) == row.run == row.setup.runs:
            self._complete[row.work, row.drawn, row.contender] = self._begun
