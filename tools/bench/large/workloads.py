"""The loads of the comparison, and the tables that they use."""

from dataclasses import dataclass

from command import VALUE_BYTES

PARTITION_ROWS, MAX_SCAN_ROWS = 1000, 100


@dataclass(frozen=True)
class Table:
    database: int
    value_bytes: int
    is_sorted: bool

    def properties(self, keys: int) -> dict[str, object]:
        return {
            "database": self.database,
            "fieldlength": self.value_bytes,
            "partitions": max(1, keys // PARTITION_ROWS) if self.is_sorted else 0,
        }


@dataclass(frozen=True)
class Workload:
    """A sorted table gets scans and inserts, and any other gets reads and updates."""

    table: Table
    read_percent: int

    def run_seconds(self, seconds: int) -> int:
        """A load that hardly writes has no compactions to wait for, and takes a third."""
        return seconds if self.read_percent < 95 else max(1, seconds // 3)

    def properties(self) -> dict[str, object]:
        kinds = ("scan", "insert") if self.table.is_sorted else ("read", "update")
        return {
            "readproportion": 0,
            "updateproportion": 0,
            f"{kinds[0]}proportion": self.read_percent / 100,
            f"{kinds[1]}proportion": (100 - self.read_percent) / 100,
            "maxscanlength": MAX_SCAN_ROWS,
        }


RECORDS = Table(0, VALUE_BYTES, is_sorted=False)
# The warm-up is ycsb-a, so that load needs no further full compaction if it comes first.
# Reads follow it, and so meet the files as overwrites leave them.
WORKLOADS = {
    "ycsb-a": Workload(RECORDS, 50),
    "ycsb-b": Workload(RECORDS, 95),
    "ycsb-c": Workload(RECORDS, 100),
    "put": Workload(RECORDS, 0),
    "ycsb-e": Workload(Table(1, VALUE_BYTES, is_sorted=True), 95),
    "ycsb-e-small": Workload(Table(2, VALUE_BYTES // 10, is_sorted=True), 95),
}
DEFAULT_WORKLOADS = ["ycsb-a", "ycsb-c", "put", "ycsb-e"]
