"""Two secured data centres, each in a network namespace, behind a router that drops packets.

Clients run inside their centre, so the cut hits them too. No node allows injected faults.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

from container import attempt, prepare_host, run, wait_until

NOT_FOUND, UNAVAILABLE = 1, 4


class Centre:
    def __init__(self, name: str, number: int) -> None:
        self.name = name
        self.addresses = [f"10.75.{number}.{host}" for host in (1, 2, 3)]
        self.nodes: list[subprocess.Popen[bytes]] = []
        self.enter = ["nsenter", f"--net=/run/netns/{name}"]
        router = f"10.75.{number}.254"
        for command in (
            f"netns add {name}",
            f"link add {name} up type veth peer name eth0 netns {name}",
            f"address add {router}/24 dev {name}",
            f"-n {name} link set lo up",
            f"-n {name} link set eth0 up",
            *(f"-n {name} address add {one}/24 dev eth0" for one in self.addresses),
            f"-n {name} route add default via {router}",
        ):
            run("ip", *command.split())

    def start(self) -> None:
        self.nodes = []
        for number, address in enumerate(self.addresses):
            flags = (
                f"--listen {address} --dc {self.name} --name parley-{number} "
                f"--data-dir {address} --seed 10.75.1.1 --secret-file secret "
                "--set purge.after=1s"
            )
            with Path(f"{address}.log").open("a") as log:
                words = [*self.enter, "bin/parleyd", *flags.split()]
                self.nodes.append(subprocess.Popen(words, stdout=log, stderr=log))
        wait_until(f"{self.name} is ready", self.is_ready)

    def crash(self) -> None:
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.wait()

    def words(self, command: str) -> list[str]:
        words = f"bin/parley --secret-file secret --timeout 50s {command}".split()
        endpoints = "PARLEY_ENDPOINTS=" + ",".join(self.addresses)
        return [*self.enter, "env", endpoints, *words]

    def ok(self, command: str) -> str:
        return run(*self.words(command)).strip()

    def prints(self, command: str, text: str) -> None:
        out = self.ok(command)
        assert out == text, (self.name, command, out)

    def fails(self, command: str, code: int) -> None:
        result = attempt(*self.words(command))
        assert result.returncode == code, result

    def ask(self, command: str) -> dict:
        return json.loads(attempt(*self.words(f"{command} -o json")).stdout)

    def is_ready(self) -> bool:
        assert all(node.poll() is None for node in self.nodes), "a node has ended"
        return all(
            self.ask(f"info -e {one}").get("ready") == "ready"
            and self.seen_by(one) >= set(self.addresses)
            for one in self.addresses
        )

    def seen_by(self, address: str) -> set[str]:
        rows = self.ask(f"status -e {address}")["nodes"]
        return {row["address"] for row in rows if row["status"] == "UN"}

    def wait_sees(self, addresses: list[str]) -> None:
        wait_until(
            f"{self.name} sees {addresses}",
            lambda: all(self.seen_by(one) == set(addresses) for one in self.addresses),
        )

    def rows(self) -> dict[str, str]:
        lines = self.ok("range -k shop row/").splitlines()
        return dict(line.split("\t") for line in lines)

    def watch(self) -> None:
        with Path(f"{self.name}.events").open("w") as events:
            subprocess.Popen(
                self.words("watch -k shop row/ --from start"), stdout=events
            )

    def watched_rows(self) -> dict[str, str]:
        rows = {}
        for line in Path(f"{self.name}.events").read_text().split("\n")[:-1]:
            match line.split("\t"):
                case ["put", key, value]:
                    rows[key] = value
                case ["delete", key]:
                    rows.pop(key, None)
                case ["reset"]:
                    rows.clear()
        return rows

    def check_rows(self, names: set[str]) -> None:
        """A range has exactly these at once, and the watch soon."""
        wanted = {f"row/{name}": name for name in names}
        assert self.rows() == wanted, (self.name, self.rows(), wanted)
        wait_until(
            f"the watch in {self.name} has {wanted}",
            lambda: self.watched_rows() == wanted,
        )


def set_router(forwards: bool) -> None:
    Path("/proc/sys/net/ipv4/ip_forward").write_text(str(int(forwards)))


def set_up(east: Centre, west: Centre) -> set[str]:
    """Fills the second centre from the first, and returns the rows."""
    Path("secret").touch(0o600)
    Path("secret").write_text(run("bin/parley", "secret", "new"))
    east.start()
    east.ok("keyspace create shop --separator / --feed 16MiB")
    names = {"kept", f"deleted-in-{east.name}", f"deleted-in-{west.name}"}
    for name in names:
        east.ok(f"put -k shop row/{name} {name}")
    east.ok("put -k shop cart empty")
    east.ok(f"crdt-set add -k shop tags old-{east.name} old-{west.name}")
    east.prints("incr -k shop invoice", "1")
    east.ok(f"dc add {west.name} --first {east.name}")
    west.start()
    west.ok(
        f"keyspace alter shop --rf {east.name}=3,{west.name}=3 "
        "--read local_quorum --write local_quorum"
    )
    for centre in (east, west):
        centre.wait_sees(east.addresses + west.addresses)
        centre.watch()
        centre.check_rows(names)
    return names


def work_alone(centre: Centre, step: int, names: set[str]) -> None:
    """Each request has to succeed at its first attempt."""
    name = f"{centre.name}-{step}"
    centre.ok(f"put -k shop row/{name} {name} --ttl 1h")
    names.add(name)
    for level in ("one", "2", "local_quorum"):
        centre.ok(f"put -k shop level-{level}-{name} {name} -c {level}")
        centre.prints(f"get -k shop level-{level}-{name} -c 3", name)
    centre.ok(f"put -k shop cart {name}")
    centre.prints("get -k shop cart", name)
    centre.ok("counter add -k shop visits 1")
    centre.prints("counter get -k shop visits", str(step))
    centre.ok(f"crdt-set add -k shop tags {centre.name}")
    brief = f"brief/{name}"
    centre.ok(f"put -k shop {brief} v --ttl 500ms")
    wait_until(f"{brief} expires", lambda: not centre.ok("range -k shop brief/"))
    centre.fails(f"get -k shop {brief}", NOT_FOUND)
    centre.check_rows(names)


def cut(east: Centre, west: Centre, names: set[str]) -> set[str]:
    """Returns the rows that have to remain."""
    set_router(forwards=False)
    own = {centre: names - {f"deleted-in-{centre.name}"} for centre in (west, east)}
    for centre, rows in own.items():
        centre.ok(f"del -k shop row/deleted-in-{centre.name}")
        centre.ok(f"crdt-set remove -k shop tags old-{centre.name}")
        work_alone(centre, 1, rows)
    for centre, rows in own.items():
        centre.wait_sees(centre.addresses)
        centre.fails("put -k shop row/refused v --blind -c each_quorum", UNAVAILABLE)
        centre.fails("purge", UNAVAILABLE)
        work_alone(centre, 2, rows)
    for centre, rows in own.items():
        centre.crash()
        centre.start()
        work_alone(centre, 3, rows)
        centre.wait_sees(centre.addresses)
    east.prints("incr -k shop invoice", "2")
    west.fails("incr -k shop invoice", UNAVAILABLE)
    return {name for name in own[east] | own[west] if not name.startswith("deleted")}


def check_merged(centre: Centre, both: list[str], names: set[str]) -> None:
    centre.check_rows(names)
    carts = {one["value"] for one in centre.ask("get -k shop cart")["values"]}
    assert carts == {f"{name}-3" for name in both}, carts
    centre.prints("counter get -k shop visits", "6")
    centre.prints("crdt-set get -k shop tags", "\n".join(sorted(both)))
    centre.prints("get -k shop invoice", "2")


def heal(east: Centre, west: Centre, names: set[str]) -> None:
    set_router(forwards=True)
    both = [east.name, west.name]
    deleted = [f"row/deleted-in-{name}" for name in both]
    keys = [*(f"row/{name}" for name in names), "cart", "visits", "tags", "invoice"]
    for centre in (east, west):
        centre.wait_sees(east.addresses + west.addresses)

    # Unlike a read, inspect repairs nothing.
    def has_converged() -> bool:
        answers = (east.ask(f"inspect -k shop {key}") for key in keys + deleted)
        return not any(answer["diverged"] for answer in answers)

    wait_until("all replicas are equal", has_converged)
    for centre in (east, west):
        check_merged(centre, both, names)
    east.ok("purge --wait")
    west.ok("repair --wait")
    for key in deleted:
        replicas = west.ask(f"inspect -k shop {key}")["replicas"]
        assert len(replicas) == 6, replicas
        assert not any(one["tombstone"] for one in replicas), replicas
        west.fails(f"get -k shop {key} -c all", NOT_FOUND)
    for centre in (east, west):
        check_merged(centre, both, names)
    west.prints("incr -k shop invoice", "3")


def main(centres: str, programs: str, scratch: str) -> None:
    os.chdir(scratch)
    prepare_host(programs)
    first, second = centres.split(",")
    east, west = Centre(first, 1), Centre(second, 2)
    set_router(forwards=True)
    try:
        heal(east, west, cut(east, west, set_up(east, west)))
    except Exception:
        for file in sorted([*Path().glob("*.log"), *Path().glob("*.events")]):
            print(file, *file.read_text().splitlines()[-20:], sep="\n")
        raise


if __name__ == "__main__":
    main(*sys.argv[1:])
