"""The other end of ycsb/Generator.java."""

import json
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from command import BenchError, say
from jvm import jdk_program, libraries
from results import Answers, Setup
from server import Server, end_of
from workloads import Table, Workload

FILL_STEP = 250_000  # keys between two lines of progress


@dataclass
class Generator:
    process: subprocess.Popen[bytes]
    log: Path
    setup: Setup
    records: dict[Table, int] = field(default_factory=dict)  # which inserts raise

    def fill(self, table: Table) -> None:
        keys = self.setup.keys
        for first in range(0, keys, FILL_STEP):
            step = min(FILL_STEP, keys - first)
            self._ask(table, insertstart=first, insertcount=step)
            say(f"{first + step:,} of {keys:,} keys are written")

    def run(self, work: Workload, drawn: str, seconds: int) -> Answers:
        return self._ask(
            work.table,
            **work.properties(),
            requestdistribution="zipfian" if drawn == "zipf" else drawn,
            maxexecutiontime=seconds,
        )

    def _ask(self, table: Table, **load: object) -> Answers:
        assert self.process.stdin and self.process.stdout
        load.update(
            table.properties(self.setup.keys),
            recordcount=self.records.get(table, self.setup.keys),
            threadcount=self.setup.threads,
        )
        line = " ".join(f"{name}={value}" for name, value in load.items())
        with suppress(BrokenPipeError):
            self.process.stdin.write(f"{line}\n".encode())
        for reply in self.process.stdout:
            if reply.startswith(b"{"):  # the JVM prints its warnings here too
                fields = json.loads(reply)
                self.records[table] = fields.pop("records")
                answers = Answers(**fields)
                if not answers.done:
                    raise BenchError(f"no request succeeded. {end_of(self.log)}")
                return answers
        raise BenchError(f"the load generator has ended. {end_of(self.log)}")


@contextmanager
def run_generator(
    store: str, nodes: Sequence[Server], setup: Setup, log: Path
) -> Iterator[Generator]:
    jars = libraries("ycsb")
    # The young generation is small, since its collections add to the latency.
    words = [str(jdk_program("java")), "-XX:+UseSerialGC", "-Xms512m", "-Xmn128m"]
    words += ["-cp", f"{jars}:{jars}/*", "Generator", store]
    words.append(",".join(node.address for node in nodes))
    pipe = subprocess.PIPE
    with (
        log.open("wb") as errors,
        subprocess.Popen(
            words, bufsize=0, stdin=pipe, stdout=pipe, stderr=errors
        ) as process,
    ):
        try:
            yield Generator(process, log, setup)
        finally:
            process.kill()
