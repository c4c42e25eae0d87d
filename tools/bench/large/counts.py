"""The counts of one node beyond memory, their targets, and the report."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import Enum

from command import describe_data, figure, table

MIN_MULTIPLE = 5
SCALED_SLACK = 4 / 3


class Count(Enum):
    GET = "pages read by a get", None
    COLD_GET = "pages read by a cold get", 1.5
    OVERWRITE_READ = "pages read by an overwrite", None
    INSERT = "bytes written for a new key / its own", 9
    OVERWRITE = "bytes written for an overwrite / its own", 9
    IDLE_START = "read by a start after idling, % of the data", 1
    BUSY_START = "read by a start after writes, less the journal, %", 1
    AFTER_START = "read after that start until the node is idle, %", None
    EXPIRY = "read by the first expiry, %", 1
    PURGE = "read by the first purge, %", 1
    IDLE_FILES = "files of an idle node / data", 2
    BUSY_FILES = "peak of the files under overwrites / data", 3

    def __init__(self, label: str, target: float | None) -> None:
        self.label, self.target = label, target


@dataclass
class Counts:
    keys: int
    values: dict[Count, float] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)


def is_missed(count: Count, runs: Sequence[Counts]) -> bool:
    return count.target is not None and any(
        run.values[count] > count.target * (SCALED_SLACK if i else 1)
        for i, run in enumerate(runs)
    )


def report(runs: Sequence[Counts], memory: int) -> str:
    head = ["count", *(f"{run.keys:,} keys" for run in runs)]
    head += ["growth"] * (len(runs) - 1)
    lines = []
    for count in Count:
        first, *scaled = (run.values[count] for run in runs)
        growth = [value / first if first else None for value in scaled]
        verdict = [str(count.target), "MISSED" if is_missed(count, runs) else "met"]
        lines.append(
            [count.label, *map(figure, [first, *scaled, *growth])]
            + (verdict if count.target else ["", ""])
        )
    parts = [
        describe_data(runs[0].keys, memory, MIN_MULTIPLE),
        table([*head, "target", ""], lines, 1),
        "\n".join(
            f"- **{run.keys:,} keys: {text}.**" for run in runs for text in run.warnings
        ),
    ]
    return "\n\n".join(filter(None, parts))
