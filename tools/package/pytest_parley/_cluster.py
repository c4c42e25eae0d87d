"""Real nodes on this machine, and the faults that a test gives them."""

import itertools
import json
import time
from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, Self

from ._commands import ClusterError, Commands

if TYPE_CHECKING:
    import parley

Nodes = int | str | Iterable[int | str]  # numbers from 1 on, or names of data centres
_TIMEOUT = 60  # seconds, for a step on a busy machine


class Cluster:
    """A new cluster, whose nodes run inside a `with` block. `flags` go to every parleyd."""

    def __init__(
        self, nodes: int | None = None, dcs: str | None = None, flags: Sequence[str] = ()
    ) -> None:
        if isinstance(flags, str):
            raise TypeError(f"flags is a list of arguments, such as {flags.split()}")
        size = [] if nodes is None and dcs else ["--nodes", str(3 if nodes is None else nodes)]
        self._shape = [*size, *(["--dcs", dcs] if dcs else []), "--", *flags]
        self._opened: Commands | None = None
        self._nodes: dict[int, dict[str, Any]] = {}  # as `parley cluster up` describes them
        self._cut_links: set[tuple[int, int]] = set()  # in both directions
        self._cleanup = ExitStack()

    def __enter__(self) -> Self:
        if self._opened:
            raise ClusterError("this cluster runs already")
        with ExitStack() as cleanup:
            cleanup.callback(setattr, self, "_opened", None)
            self._opened = Commands()
            cleanup.callback(self._opened.close)
            up = json.loads(self.cli("cluster", "up", "-o", "json", "--allow-faults", *self._shape))
            self._opened.environment["PARLEY_ENDPOINTS"] = up["endpoints"]
            self._nodes, self._cut_links = dict(enumerate(up["nodes"], 1)), set()
            self._cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._cleanup.close()

    @property
    def endpoints(self) -> list[str]:
        """HOST:PORT of each node for clients, beginning with that of node 1."""
        return self._commands.environment["PARLEY_ENDPOINTS"].split(",")

    def client(self, *nodes: Nodes, **options: Any) -> parley.Client:
        """Returns a client that is closed with the cluster. With `nodes`, it talks only to them."""
        try:
            import parley  # Here, since pytest loads this plugin for other tests too.
        except ImportError as error:
            raise ClusterError("there is no client: install the wheel parley-client") from error
        endpoints = self.endpoints
        if nodes:
            endpoints = [endpoints[node - 1] for node in self._numbers(*nodes)]
            options.setdefault("learn_ring", False)
        client = parley.Client(endpoints, **options)
        self._cleanup.callback(client.close)
        return client

    def cli(self, *words: str) -> str:
        """Runs `parley` on this cluster, and returns its standard output."""
        return self._commands.run(*words)

    def logs(self) -> dict[int, str]:
        """Returns what each node has logged."""
        folder = self._commands.directory
        return {
            number: (folder / f"{node['name']}.log").read_text("utf-8", "replace")
            for number, node in self._nodes.items()
        }

    def kill(self, *nodes: Nodes) -> None:
        """Ends nodes with SIGKILL. Their data stays."""
        self.cli("cluster", "kill", *map(str, self._numbers(*nodes)))

    def freeze(self, *nodes: Nodes) -> None:
        """Stops nodes with SIGSTOP, so that their connections stay open and silent."""
        self._require_alive(self._numbers(*nodes), "freeze")
        self.cli("cluster", "pause", *map(str, self._numbers(*nodes)))

    def resume(self, *nodes: Nodes) -> None:
        """Lets frozen nodes go on."""
        self._require_alive(self._numbers(*nodes), "resume")
        self.cli("cluster", "resume", *map(str, self._numbers(*nodes)))

    def restart(self, *nodes: Nodes) -> None:
        """Starts nodes again, one after the other, and waits until they are ready. Cuts stay."""
        for node in self._numbers(*nodes):
            # A node forgets its faults, so the other ends have to keep the cut meanwhile.
            beyond = sorted(other for one, other in self._cut_links if one == node)
            self._require_running(beyond, f"restart node {node} behind its cut")
            self.cli("cluster", "restart", str(node))
            if beyond:
                self.cut(node, beyond)

    def cut(self, *sides: Nodes) -> None:
        """Cuts all links between the sides. A single side is cut off from all other nodes."""
        groups = [self._numbers(side) for side in sides] or [self._numbers()]
        if len(groups) == 1:
            groups.append([node for node in self._nodes if node not in groups[0]])
        named = list(itertools.chain(*groups))
        if not all(groups) or len(named) != len(set(named)):
            raise ClusterError("a cut needs two sides with different nodes, as in cut(1, [2, 3])")
        self._require_running(named, "cut")
        self._ask(named, "fault", "partition", " / ".join(map(self._addresses, groups)))
        for one, other in itertools.permutations(groups, 2):
            self._cut_links.update(itertools.product(one, other))

    def heal(self) -> None:
        """Ends all faults, brings back all nodes, and waits until the replicas are equal."""
        if frozen := self._in_state("paused"):
            self.resume(frozen)
        if running := self._in_state("running"):
            self._ask(running, "fault", "heal", self._addresses(running))
        self._cut_links.clear()
        self.cli("cluster", "up")
        deadline = time.monotonic() + _TIMEOUT
        while reason := self._why_unequal():
            if time.monotonic() > deadline:
                raise ClusterError(f"the replicas differ after {_TIMEOUT} s: {reason}")
            time.sleep(0.1)

    def _why_unequal(self) -> str:
        try:
            hints = json.loads(self._ask(self._nodes, "hints", "-o", "json"))
            if hints["total"] or hints["no_answer"]:
                return f"hints may be waiting: {hints}"
            self._ask(self._nodes, "repair", "--wait")
        except ClusterError as error:
            return str(error)
        return ""

    @property
    def _commands(self) -> Commands:
        if not self._opened:
            raise ClusterError("the cluster runs only inside its `with` block, or its test")
        return self._opened

    def _ask(self, nodes: Iterable[int], *words: str) -> str:
        endpoints = ",".join(self.endpoints[node - 1] for node in nodes)
        return self.cli("-e", endpoints, "--timeout", f"{_TIMEOUT}s", *words)

    def _addresses(self, nodes: Iterable[int]) -> str:
        return ",".join(self._nodes[node]["address"] for node in nodes)

    def _numbers(self, *nodes: Nodes) -> list[int]:
        count, numbers = len(self.endpoints), []
        for one in itertools.chain(*([n] if isinstance(n, int | str) else n for n in nodes)):
            found = [n for n, node in self._nodes.items() if one in (n, node.get("dc", n))]
            if not found:
                raise ClusterError(
                    f"there is no node or centre {one!r}: the nodes are 1 to {count}"
                )
            numbers += found
        if not numbers:
            raise ClusterError(f"no node is named: the nodes are 1 to {count}")
        return list(dict.fromkeys(numbers))

    def _in_state(self, state: str) -> list[int]:
        # The timeout is for what the nodes think of each other, which is not needed.
        rows = json.loads(self.cli("cluster", "status", "-o", "json", "--timeout", "1ms"))["nodes"]
        return [number for number, row in enumerate(rows, 1) if row["state"] == state]

    def _require_alive(self, nodes: list[int], step: str) -> None:
        if dead := [node for node in self._in_state("dead") if node in nodes]:
            raise ClusterError(
                f"cannot {step}: node {dead[0]} is dead, so restart() or heal() first"
            )

    def _require_running(self, nodes: list[int], step: str) -> None:
        running = self._in_state("running")
        if absent := [node for node in nodes if node not in running]:
            raise ClusterError(
                f"cannot {step}: node {absent[0]} is dead or frozen, and a cut needs both ends. "
                "Change the order of the steps, or heal() first"
            )
