"""Holds the table in docs/concepts/availability.md to real nodes with logins.

One node is cut off, and all cells are tried side by side at four moments. The cut freezes the two
others. Unlike an injected fault, that hides them from clients too, and outlasts a restart of the
lone node. The command line stands for the C++ library, on which it is built.
"""

import re
from base64 import urlsafe_b64encode
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass

import pytest

from availability_ports import Answer, Caller
from availability_probes import KEYSPACES, LWW, ONE, PROBES, QUORUM, Probe, plain
from harness import ROOT, TIMEOUT, Cluster, eventually, new_key, run

PORTS = ["cli", "library", "http", "redis"]
UNAWARE = ["right after the cut", "right after a restart"]
AWARE = ["long after the cut", "long after a restart"]
FLAGS = [
    *("--redis-port", "7403", "--redis-compat"),
    # The node suspects the others for long enough that a busy machine can try all cells meanwhile.
    *("--set", "membership.suspicion_factor=10", "--set", "membership.max_suspicion_factor=1"),
]
# After such an answer, which a busy machine can cause, a cell gets one more try with other keys.
TOO_BUSY = re.compile("overloaded|no answer within|left no time|in time|deadline|not end", re.I)
OWN_WORDS = {"a CRDT counter": "ADD", "a CRDT set": "ADDMEMBER"}


def read_table():
    """Returns the cells by request and port, each with what is available instead."""
    page = (ROOT / "docs/concepts/availability.md").read_text()
    text = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", page).replace("`", "")
    head, _, *rows = (
        [cell.strip() for cell in line.split("|")[1:-1]]
        for line in text.splitlines()
        if line.startswith("|")
    )
    assert head[1:] == ["parley", "libraries", "HTTP", "Redis", "available instead"]
    assert len({row[0] for row in rows}) == len(rows)
    return {
        (request, port): (cell, instead)
        for request, *cells, instead in rows
        for port, cell in zip(PORTS, cells, strict=True)
        if cell != "-" and not request.startswith("**")
    }


TABLE = read_table()
PROBED = {(row, port) for row, probe in PROBES.items() for port in PORTS if getattr(probe, port)}
CELLS = [cell for cell in TABLE if cell in PROBED]


@dataclass
class Trial:
    """One request. `before` and `after` are what the whole cluster holds under its name."""

    cell: tuple[str, str]
    moment: str
    caller: Caller
    answer: Answer | None = None
    counts: bool = True
    before: list[str] | None = None
    after: list[str] | None = None

    @property
    def probe(self) -> Probe:
        return PROBES[self.cell[0]]

    def send(self):
        port = self.cell[1]
        self.answer = getattr(self.caller, port)(getattr(self.probe, port))

    def check_answer(self):
        cell, instead = TABLE[self.cell]
        answer = self.answer
        if cell == "yes" or (cell == "at first" and self.moment in UNAWARE and answer.is_ok):
            assert answer.is_ok
            assert re.search(self.caller.fill(self.probe.shows), answer.text)
        elif cell == "this side":
            assert answer.written == "maybe"
            assert re.search("not on a majority|may still work at", answer.text)
        else:
            assert cell in ("no", "at first")
            assert not answer.is_ok
            if instead or cell == "no":
                self.check_refusal(instead)

    def check_refusal(self, instead):
        text, is_redis = self.answer.text, self.cell[1] == "redis"
        assert "majority" in text
        # Lines of progress may come before the line of the error.
        line = [line for line in text.splitlines() if "majority" in line][-1]
        [named] = re.findall("available instead: ([^;]*)", line)
        assert instead
        assert instead in named
        if command := OWN_WORDS.get(instead):
            assert (f"(PARLEY.{command})" if is_redis else f"(the command {command})") in named
        if instead == "the level one":
            assert ("PARLEY.LEVEL" in named) == is_redis
        if self.probe.writes:
            assert self.answer.written in (["no"] if self.moment in AWARE else ["no", "maybe"])

    def check_effect(self):
        is_done = self.answer.is_ok or TABLE[self.cell][0] == "this side"
        if self.probe.writes and is_done:
            assert self.after != self.before
        elif self.answer.written != "maybe":
            assert self.after == self.before


class Site:
    def __init__(self, cluster, stack):
        self.cluster, self.lone = cluster, cluster.nodes[0]
        for name, settings in KEYSPACES.items():
            eventually(lambda n=name, s=settings: cluster.cli("keyspace", "create", n, *s.split()))
        self.ca = cluster.folder / "ca.pem"
        self.ca.write_text(cluster.cli("ca"))
        self.user = self.add_user("app", "--write", ",".join(KEYSPACES), "--observe")
        self.admin = self.add_user("boss", "--admin")
        login = {"password": self.admin, "ca_file": self.ca}
        self.clients = {
            name: stack.enter_context(
                cluster.client(keyspace=name, read_level="all", write_level="all", **login)
            )
            for name in KEYSPACES
        }
        for db in self.clients.values():
            eventually(lambda db=db: db.put("known", "to all nodes", replace=True))
        self.clients[ONE].batch({"the first batch": "creates", "the log": "of batches"})

    def add_user(self, *words):
        return re.search(r"plk_\w+", self.cluster.cli("user", "add", *words))[0]

    def caller(self, probe, timeout, is_admin=False):
        password = self.admin if is_admin or probe.is_admin else self.user
        where = probe.keyspace, f"n{new_key()}", self.cluster.folder
        return Caller(self.lone, self.ca, password, *where, timeout, probe.exit_code)

    def prepare(self, cell, moment):
        probe = PROBES[cell[0]]
        caller = self.caller(probe, TIMEOUT)
        if isinstance(probe.prepare, str):
            answer = caller.cli(probe.prepare)
            assert answer.is_ok, answer.text
        elif probe.prepare:
            made = probe.prepare(self.clients[probe.keyspace], caller.name)
            if isinstance(made, bytes):
                caller.context = urlsafe_b64encode(made).decode().rstrip("=")
        caller.timeout = 8 if TABLE[cell][0] == "yes" else probe.refusal_timeout
        return Trial(cell, moment, caller)

    def contents(self):
        """Returns a line for each key, keyspace and user."""
        lines = [
            repr((row.key, [(value.data, value.expires) for value in row.values]))
            for db in self.clients.values()
            for row in db.scan()
        ]
        for verb in ("keyspace", "user"):
            lines += [
                " ".join(line.split()) for line in self.cluster.cli(verb, "list").splitlines()
            ]
        return sorted(lines)

    def ask(self, port, request):
        with suppress(OSError):
            return getattr(self.caller(Probe(), 2, is_admin=True), port)(request)
        return Answer(False, "no connection")

    def is_aware(self):
        return self.ask("cli", "status").text.count("\nDN ") == 2

    def await_awareness(self):
        """Waits until the node has given the others up, and its clock counts as unconfirmed."""
        eventually(self.is_aware)
        shorter = iter(range(3000, 0, -2))
        eventually(lambda: not self.ask("http", f"PATCH {ONE}/clock/a?ttl={next(shorter)}s").is_ok)

    def restart(self):
        self.cluster.processes[self.lone].kill()
        self.cluster.processes[self.lone].wait()
        self.cluster.start(self.lone)
        eventually(lambda: self.ask("http", "GET /readyz").is_ok)


def try_cell(site, first, spare):
    first.send()
    try:
        first.check_answer()
    except AssertionError, ValueError:
        if TOO_BUSY.search(first.answer.text):
            spare.send()
            # A request that waits for the others would succeed once the node has given them up.
            must_be_unaware = first.moment in UNAWARE and TABLE[first.cell][0] == "yes"
            spare.counts = not (must_be_unaware and site.is_aware())


@pytest.fixture(scope="module")
def trials(tmp_path_factory):
    """Returns the trials that were sent by cell and moment, and those that were repeated."""
    folder = tmp_path_factory.mktemp("nodes")
    (folder / "secret").write_text(run("parley", "secret", "new"))
    with ExitStack() as stack:
        cluster = stack.enter_context(Cluster(folder, flags=FLAGS, secret=folder / "secret"))
        site = Site(cluster, stack)
        plain(site.clients[ONE], "clock")
        wanted = [(cell, moment) for cell in CELLS for moment in UNAWARE + AWARE]
        with ThreadPoolExecutor(4) as pool:
            pairs = pool.map(lambda one: (site.prepare(*one), site.prepare(*one)), wanted)
            pairs = dict(zip(wanted, pairs, strict=True))
        before = site.contents()

        def try_all(moment):
            with ThreadPoolExecutor(len(CELLS)) as pool:
                list(pool.map(lambda cell: try_cell(site, *pairs[cell, moment]), CELLS))

        with cluster.failing("freeze", *cluster.nodes[1:]):
            try_all("right after the cut")
            site.await_awareness()
            try_all("long after the cut")
            site.restart()
            try_all("right after a restart")
            site.await_awareness()
            try_all("long after a restart")
        after = eventually(site.contents)
    for pair in pairs.values():
        for trial in pair:
            trial.before = [line for line in before if trial.caller.name in line]
            trial.after = [line for line in after if trial.caller.name in line]
    return {key: [trial for trial in pair if trial.answer] for key, pair in pairs.items()}


def test_every_cell_has_a_probe_and_every_probe_a_cell():
    assert set(TABLE) == PROBED
    assert {row for row, _ in TABLE} == set(PROBES)


@pytest.mark.parametrize("moment", UNAWARE + AWARE)
@pytest.mark.parametrize("cell", CELLS, ids=", ".join)
def test_cell_is_true(trials, cell, moment):
    sent = trials[cell, moment]
    print(*(trial.answer for trial in sent), sep="\n")
    [trial for trial in sent if trial.counts][-1].check_answer()
    for trial in sent:
        trial.check_effect()


@pytest.mark.parametrize("moment", AWARE)
def test_doctor_names_the_cut_and_only_the_keyspaces_that_fail(trials, moment):
    text = trials[("ask the doctor", "cli"), moment][-1].answer.text
    assert "critical majority_down: the node asked sees only 1 of 3 members up" in text
    assert "this one may be cut off" in text
    [failing] = re.findall("keys_unavailable: .*", text)
    assert QUORUM in failing
    assert ONE not in failing
    assert LWW not in failing
