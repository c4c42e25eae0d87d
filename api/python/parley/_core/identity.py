"""Whether a node belongs to the cluster that the given endpoints lead to.

An address in a topology may lead elsewhere from where the client is, as behind a forwarded port.
"""

from .ring import Topology


def is_same_cluster(one: Topology, other: Topology) -> bool:
    return not _ids(one).isdisjoint(_ids(other))


def _ids(topology: Topology) -> set[bytes]:
    return {*(node.id for node in topology.nodes), *topology.remote_ids}
