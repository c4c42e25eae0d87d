"""The other end of ycsb/Generator.java."""

import json
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from command import BenchError, say
from jvm import jdk_program, libraries
from results import Answers, Setup
from server import Server, end_of
from workloads import Table, Workload

FILL_STEP = 250_000  # keys between two lines of progress
FILL_THREADS = 256


@dataclass
class Generator:
    process: subprocess.Popen[bytes]
    log: Path
    setup: Setup
    records: dict[Table, int] = field(default_factory=dict)  # which inserts raise

    def fill(self, table: Table, first: int, end: int) -> None:
        for start in range(first, end, FILL_STEP):
            step = min(FILL_STEP, end - start)
            self._load(
                table, insertstart=start, insertcount=step, threadcount=FILL_THREADS
            )
            say(f"{start + step:,} of {self.setup.keys:,} keys are written")

    def run(self, work: Workload, drawn: str, seconds: int) -> Answers:
        return self._load(
            work.table,
            **work.properties(),
            requestdistribution="zipfian" if drawn == "zipf" else drawn,
            maxexecutiontime=seconds,
            threadcount=self.setup.threads,
        )

    def nodetool(self, command: str) -> None:
        self._ask({"nodetool": command})

    def _load(self, table: Table, **load: object) -> Answers:
        load.update(
            table.properties(self.setup.keys),
            recordcount=self.records.get(table, self.setup.keys),
        )
        fields = self._ask(load)
        self.records[table] = fields.pop("records")
        answers = Answers(**fields)
        if not answers.done:
            raise BenchError(f"no request succeeded. {end_of(self.log)}")
        return answers

    def _ask(self, properties: dict[str, object]) -> Any:
        assert self.process.stdin and self.process.stdout
        line = " ".join(f"{name}={value}" for name, value in properties.items())
        with suppress(BrokenPipeError):
            self.process.stdin.write(f"{line}\n".encode())
        for reply in self.process.stdout:
            if reply.startswith(b"{"):  # the JVM prints its warnings here too
                return json.loads(reply)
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
    words.append(",".join(str(node.process.pid) for node in nodes))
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
