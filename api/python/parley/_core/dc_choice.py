"""The data centre to which a client keeps, and which endpoints are in others.

The choice is made once. It is the centre that the options name; or else that of the nodes which the
client knew before the cluster had centres; or else that of the first endpoint. Any node's topology
tells the centre of an endpoint that is down. One that it does not list is passed over.
"""

from collections.abc import Sequence

from .ring import Endpoint, Topology, machine_endpoints


class DcChoice:
    def __init__(self, given: Sequence[Endpoint], name: str) -> None:
        self.name = name  # It is empty until it is chosen.
        self._given = given
        self._greeted: dict[Endpoint, str] = {}  # given endpoints
        self._listed: dict[Endpoint, str] = {}  # all members
        # These two are from before there were centres.
        self._earlier_members: list[Endpoint] = []
        self._earlier_given: set[Endpoint] = set()

    def is_remote(self, node: Endpoint) -> bool:
        return bool(self.name) and self._dc_of(node) not in (None, self.name)

    def members(self) -> list[Endpoint]:
        return [node for node, dc in self._listed.items() if dc == self.name]

    def needs_greeting(self, node: Endpoint) -> bool:
        """Whether a request has to wait until the node has told its centre."""
        if node in self._earlier_members or node in self._earlier_given:
            return False
        return not self._dc_of(node) if self.name else not self._is_deciding(node)

    def greeted(self, node: Endpoint, dc: str) -> None:
        if self._is_deciding(node):
            self.name = dc
        if node in self._given:
            self._greeted[node] = dc

    def needs_topology(self, node: Endpoint) -> bool:
        """Whether a request has to wait for the topology of a node that has told its centre."""
        return not self.name or (not self._listed and self.is_remote(node))

    def served_without_dc(self, node: Endpoint) -> None:
        if node in self._given:
            self._earlier_given.add(node)

    def fits(self, topology: Topology) -> bool:
        """Whether the choice can hold in a cluster with this topology."""
        dcs = {topology.dc, *(dc for _, dc in topology.remote_nodes)}
        return not self.name or self.name in dcs

    def learned(self, topology: Topology) -> bool:
        """Returns False if the topology is that of another centre."""
        nodes = list(machine_endpoints(topology.nodes).values())
        nodes += [node.endpoint for node in topology.nodes]
        if not topology.dc:
            self._earlier_members = nodes or self._earlier_members
            return not self._listed  # Or else that node has not heard of the centres yet.
        self._listed = dict.fromkeys(nodes, topology.dc) | dict(topology.remote_nodes)
        dcs = map(self._dc_of, [*self._earlier_members, *self._earlier_given, *self._given])
        self.name = self.name or next(filter(None, dcs), topology.dc)
        return topology.dc == self.name

    def _is_deciding(self, node: Endpoint) -> bool:
        is_bound = self.name or self._earlier_members or self._earlier_given
        return not is_bound and node == self._given[0]

    def _dc_of(self, node: Endpoint) -> str | None:
        return self._listed.get(node) or self._greeted.get(node)
