"""Which nodes hold a key, by the steps that Topology in parley.capnp describes."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

import xxhash


class Endpoint(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class Node(NamedTuple):
    id: bytes
    endpoint: Endpoint
    is_up: bool
    slots: Sequence[int]
    rack: str
    machine: int = 0
    machine_port: int = 0


def machine_endpoints(nodes: Sequence[Node]) -> dict[Endpoint, Endpoint]:
    """Returns, by node, the port that it shares with the other nodes of its machine."""
    return {n.endpoint: Endpoint(n.endpoint.host, n.machine_port) for n in nodes if n.machine_port}


class Topology(NamedTuple):
    digest: int
    factor: int
    nodes: Sequence[Node]
    separator: bytes = b""
    dc: str = ""
    remote_nodes: Sequence[tuple[Endpoint, str]] = ()  # each with its centre
    remote_ids: Sequence[bytes] = ()


def token_of(key: bytes, separator: bytes = b"") -> int:
    return xxhash.xxh3_64_intdigest(key.partition(separator)[0] if separator else key)


class Ring:
    def __init__(self, nodes: Sequence[Node]) -> None:
        owners = {slot: node.id for node in sorted(nodes, reverse=True) for slot in node.slots}
        self._slots = sorted(owners)
        self._owners = [owners[slot] for slot in self._slots]
        self._racks = {node.id: node.rack for node in nodes if node.slots}
        self._machines = {node.id: node.machine or node.id for node in nodes}
        self._rack_count = len(set(self._racks.values()))
        self._replicas: dict[tuple[int, int], list[bytes]] = {}

    def replicas(self, token: int, factor: int) -> list[bytes]:
        """Returns their ids, in preference order."""
        place = bisect_left(self._slots, token >> 48), factor
        if place not in self._replicas:
            self._replicas[place] = self._walk(*place)
        return self._replicas[place]

    def _walk(self, first: int, factor: int) -> list[bytes]:
        ranks: dict[bytes, int] = {}
        met: Counter[str] = Counter()
        machines: set[int | bytes] = set()
        for step in range(len(self._owners)):
            node = self._owners[(first + step) % len(self._owners)]
            if self._machines[node] in machines:
                continue
            machines.add(self._machines[node])
            ranks[node] = met[self._racks[node]]
            met[self._racks[node]] += 1
            lowest_to_come = min(met.values()) if len(met) == self._rack_count else 0
            if sum(min(count, lowest_to_come + 1) for count in met.values()) >= factor:
                break
        return sorted(ranks, key=ranks.__getitem__)[:factor]
