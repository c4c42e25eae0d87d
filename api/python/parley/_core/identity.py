"""Whether a node belongs to the cluster that the given endpoints lead to.

An address in a topology may lead elsewhere from where the client is, as behind a forwarded port.
"""

from .ring import Topology


def is_same_cluster(one: Topology, other: Topology) -> bool:
    if _ids(one) & _ids(other):
        return True
    # Nodes before version 0.5 tell only the addresses of other centres.
    lacks_ids = one.dc != other.dc and not one.remote_ids and not other.remote_ids
    return lacks_ids and _lists_as_remote(one, other) and _lists_as_remote(other, one)


def _ids(topology: Topology) -> set[bytes]:
    return {*(node.id for node in topology.nodes), *topology.remote_ids}


def _lists_as_remote(one: Topology, other: Topology) -> bool:
    remote = dict(one.remote_nodes)
    return any(node.endpoint in remote for node in other.nodes)
