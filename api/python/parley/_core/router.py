"""Which nodes to ask for a key, and in what order.

Reads take the replicas in turn. Writes take the first one, so that few nodes make versions of one
key. Nodes that have failed lately come last, and when their penalty is over, one request at a time
tries them again. Given endpoints of other data centres come last, but one of them precedes the
nodes that have failed. The ports of machines follow the replicas, since a firewall may let only
those through.

The event loops of several threads may share a router. So its tables are replaced whole, or changed
and read in single steps.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from .dc_choice import DcChoice
from .identity import is_same_cluster
from .laggards import Laggards
from .ring import Endpoint, Ring, Topology, machine_endpoints, token_of

MIN_PENALTY, MAX_PENALTY = 1.0, 8.0
TOPOLOGY_AGE, LEARN_PAUSE = 5.0, 1.0
MAX_KEYSPACES, USUAL_FACTOR = 256, 3


class Route(NamedTuple):
    keyspace: str
    key: bytes | int  # or a token
    is_write: bool = False
    to_leader: bool = False  # Other replicas would forward it to the first.
    is_timed: bool = False  # Its duration tells how quick the node is.


class Router:
    def __init__(self, given: Sequence[Endpoint], learns: bool, dc: str = "") -> None:
        self.given, self._learns, self._given_dc = given, learns, dc
        self.dc = DcChoice(given, dc)
        self.generation = 0  # It rises when the given endpoints lead to another cluster.
        self._forget_cluster()

    def _forget_cluster(self) -> None:
        self.endpoints = list(self.given)
        self._known: Topology | None = None
        self.machines: dict[Endpoint, Endpoint] = {}  # by node
        self._ring = Ring([])
        self._digest: int | None = None
        self._up: dict[bytes, Endpoint] = {}
        self._keyspaces: dict[str, tuple[int, bytes]] = {}  # factor and separator
        self._asked_at: dict[str, float] = {}
        self._is_in_doubt = True
        self._penalties: dict[Endpoint, tuple[float, float]] = {}  # length and end
        self._slow_readers, self._slow_writers = Laggards(), Laggards()
        self._turn = 0

    def replicas(self, keyspace: str, key: bytes | int) -> list[Endpoint]:
        """Returns those that are up, in preference order."""
        factor, separator = self._keyspaces.get(keyspace, (USUAL_FACTOR, b""))
        token = key if isinstance(key, int) else token_of(key, separator)
        nodes = self._ring.replicas(token, factor)
        return list(filter(None, map(self._up.get, nodes)))

    def up_nodes(self) -> list[Endpoint]:
        """Returns the given endpoints too, since they may be the only way to a node."""
        return list(dict.fromkeys([*self._up.values(), *self.given]))

    def is_own(self, topology: Topology) -> bool:
        known = self._known
        return known is not None and is_same_cluster(known, topology)

    def homes(self, keyspace: str, keys: Iterable[bytes]) -> Iterator[Endpoint | None]:
        """Yields each key's first healthy replica. Keys with the same home can share a message."""
        factor, separator = self._keyspaces.get(keyspace, (USUAL_FACTOR, b""))
        for key in keys:
            for replica in self._ring.replicas(token_of(key, separator), factor):
                if (node := self._up.get(replica)) and node not in self._penalties:
                    yield node
                    break
            else:
                yield None

    def order(self, route: Route, now: float) -> list[Endpoint]:
        """Returns every endpoint once, and the best first."""
        replicas = self.replicas(route.keyspace, route.key)
        if replicas and not route.to_leader:
            if not route.is_write:
                self._turn += 1
                shift = self._turn % len(replicas)
                replicas = replicas[shift:] + replicas[:shift]
                replicas = self._slow_writers.put_last(replicas, now, may_probe=False)
            replicas = self._laggards(route).put_last(replicas, now, may_probe=route.is_timed)
        if self.machines:
            replicas += list(filter(None, map(self.machines.get, replicas)))
        wanted = dict.fromkeys(replicas + self.endpoints)
        if not self.dc.name:
            return self._healthy_first(wanted, now)
        order = self._healthy_first(sorted(wanted, key=self.dc.is_remote), now)
        last = [node for node in order if self.dc.is_remote(node)][1:]
        return sorted(order, key=last.__contains__)

    def _healthy_first(self, wanted: Iterable[Endpoint], now: float) -> list[Endpoint]:
        if not self._penalties:
            return list(wanted)
        healthy: list[Endpoint] = []
        penalised = []
        for node in wanted:
            if penalty := self._penalties.get(node):
                length, end = penalty
                if healthy or now < end:
                    penalised.append(node)
                    continue
                self._penalties[node] = length, now + length
            healthy.append(node)
        return healthy + penalised

    def should_learn(self, keyspace: str, now: float, is_urgent: bool = False) -> bool:
        pause = 0 if is_urgent else LEARN_PAUSE if self._is_in_doubt else TOPOLOGY_AGE
        if not self._learns or now < self._asked_at.get(keyspace, -math.inf) + pause:
            return False
        if keyspace not in self._asked_at and len(self._asked_at) >= MAX_KEYSPACES:
            self._asked_at.clear()
            self._keyspaces.clear()
        self._asked_at[keyspace] = now
        return True

    def learned(self, keyspace: str, topology: Topology, now: float, is_given: bool = True) -> None:
        """Only a given endpoint can lead the client into another cluster."""
        is_member = topology.factor > 0 and any(node.slots for node in topology.nodes)
        if self._known and not self.is_own(topology):
            if not is_given or not is_member:
                return
            self._forget_cluster()
            self.generation += 1
            # The client keeps to its centre if the other cluster has one of that name.
            if not self.dc.fits(topology):
                self.dc = DcChoice(self.given, self._given_dc)
        if is_member or topology.remote_nodes:
            self._known = topology
        is_local = self.dc.learned(topology)
        if not self._learns:
            return
        if not is_local:
            self.endpoints = [*self.dc.members(), *self.given]
            return
        if not is_member:
            return
        if topology.digest != self._digest:
            self._ring, self._digest = Ring(topology.nodes), topology.digest
        self._keyspaces[keyspace] = topology.factor, topology.separator
        self._up = {node.id: node.endpoint for node in topology.nodes if node.is_up}
        down = [node.endpoint for node in topology.nodes if not node.is_up]
        machines = self.machines = machine_endpoints(topology.nodes)
        endpoints: list[Endpoint] = []
        for nodes in (list(self._up.values()), down):
            endpoints += dict.fromkeys(machines[n] for n in nodes if n in machines)
            endpoints += nodes
        self.endpoints = [*endpoints, *self.given]
        self._penalties = {n: one for n in self.endpoints if (one := self._penalties.get(n))}
        self._slow_readers.forget_old(now)
        self._slow_writers.forget_old(now)
        self._is_in_doubt = False

    def answered(self, node: Endpoint) -> None:
        self._penalties.pop(node, None)

    def waited(self, node: Endpoint, route: Route, took: float, now: float) -> None:
        if route.is_timed:
            self._laggards(route).answered(node, took, now)

    def failed(self, node: Endpoint, now: float) -> None:
        self._is_in_doubt = True
        length, end = self._penalties.get(node, (0.0, now))
        if now >= end:  # Many requests fail of one cause, which counts once.
            length = min(max(2 * length, MIN_PENALTY), MAX_PENALTY)
            self._penalties[node] = length, now + length

    def has_failed(self, node: Endpoint) -> bool:
        return node in self._penalties

    def _laggards(self, route: Route) -> Laggards:
        return self._slow_writers if route.is_write else self._slow_readers
