"""The client with the nodes of a release, and under the programs that were written for it."""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from itertools import product
from pathlib import Path
from unittest.mock import patch
from uuid import UUID, uuid4

import pytest
from pytest import raises

import parley
from adapters import Library
from harness import ROOT, TIMEOUT, Cluster, check_page, eventually, new_key, run, values
from http_api import Api
from parley import Client, Delete, Put
from parley._arguments import plain_op

PROGRAMS = os.environ["RELEASED_PROGRAMS"]
RELEASED_TREE = Path(PROGRAMS).parents[1]


class Released(Cluster):
    """Each node runs the release until it is listed in `upgraded`."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.upgraded: set[str] = set()

    def start(self, node: str) -> None:
        with patch.dict(os.environ, {} if node in self.upgraded else {"PATH": PROGRAMS}):
            super().start(node)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Released]:
    with Released(tmp_path_factory.mktemp("nodes")) as one:
        yield one


def check_values(db: Client, key: str) -> None:
    db.put(key, "old")
    db.put(key, "a")
    db.put(key, "b", context=b"")
    with raises(parley.Conflict):
        db.put(key, "c")
    db.update(key, lambda siblings: b"".join(sorted(siblings)))
    assert values(db.get(key)) == [b"ab"]
    db.delete(key)
    assert not db.get(key)
    keys = [f"{key}:{n}" for n in range(20)]
    db.put_many(dict.fromkeys(keys, "old"))
    db.put_many([*(Put(one, "new") for one in keys), Delete(keys[0])])
    assert [read.value for read in db.get_many(keys)] == [None] + [b"new"] * 19


def check_scan(db: Client, key: str) -> None:
    db.put_many({f"{key}:{n}": str(n) for n in range(5)})
    assert sorted(int(row.value) for row in db.scan(key)) == [0, 1, 2, 3, 4]


def check_expiry(db: Client, key: str) -> None:
    db.put(key, "v", expiry=3600)
    assert db.get(key).values[0].ttl > 0


def check_conditions(db: Client, key: str) -> None:
    db.put_if(key, "1", absent=True)
    with db.lock(key), raises(parley.ConditionFailed):
        db.put_if(key, "7", absent=True)
    assert db.increment(key) == 2


def check_batch(db: Client, key: str) -> None:
    db.batch({key: "a", key + "2": "b"})
    assert [read.value for read in db.get_many([key, key + "2"])] == [b"a", b"b"]


def check_streams(db: Client, key: str) -> None:
    with db.watch(key) as watch, db.subscribe(key) as messages:
        db.put(key, "v")
        db.publish(key, "m")
        assert (watch.poll(TIMEOUT)[0].value, messages.poll(TIMEOUT)[0].payload) == (b"v", b"m")


def check_keyspaces(db: Client, name: str) -> None:
    db.create_keyspace(name)
    db.put("k", "v", keyspace=name)
    assert name in [one.name for one in db.keyspaces()]
    db.drop_keyspace(name)
    eventually(lambda: name not in [one.name for one in db.keyspaces()])


def check_partitions(db: Client, name: str) -> None:
    db.create_keyspace(name, separator="/")
    db.put_many({"a/2": "2", "b/1": "3", "a/1": "1"}, keyspace=name)
    assert [row.value for row in db.range("a/", keyspace=name)] == [b"1", b"2"]


def check_sessions(db: Client, key: str) -> None:
    session = db.session()
    session.put(key, "v", context=b"")
    assert session.get(key, level="one").value == b"v"
    assert [read.value for read in session.get_many([key, key + "2"])] == [b"v", None]
    session.delete(key)
    assert not session.get(key, level="one")


def check_maps(db: Client, key: str) -> None:
    db.set_fields(key, {"f": "v"})
    assert [row.decoded for row in db.scan(key)] == [{b"f": b"v"}]


@pytest.mark.parametrize(
    "check",
    [
        check_values,
        check_scan,
        check_expiry,
        check_conditions,
        check_batch,
        check_streams,
        check_keyspaces,
        check_partitions,
        check_sessions,
        check_maps,
    ],
)
def test_feature_works_on_released_nodes(
    db: Client, key: str, check: Callable[[Client, str], None]
) -> None:
    check(db, key)


def test_library_on_http_works_on_released_nodes(
    cluster: Released, db: Client, http_library: Library, key: str
) -> None:
    with http_library.client(cluster.nodes) as client:
        client.put(key, "v")
    assert db.get(key).value == b"v"


def test_http_lists_old_and_new_nodes_and_writes_reach_both(tmp_path: Path) -> None:
    api = Api()
    with Released(tmp_path) as cluster:
        old, new, _ = cluster.nodes
        with cluster.failing("kill", new):
            cluster.upgraded.add(new)
        named = {"Parley-Node": api.wait_for(new, cluster.nodes)[new]}
        for value in "first", "second":
            seen = api.ask(new, "GET /v1/default/k?before_write=put", named)[1]["context"]
            put = named | {"Parley-Context": seen or "none", "Parley-Op-Id": str(uuid4())}
            for headers in put, put | {"Parley-Retry-Age": "500"}:
                line = "PUT /v1/default/k?plain&marks_retries&level=all"
                assert api.ask(new, line, headers, value)[0] == 200
            assert cluster.cli("-e", old, "get", "k", "-c", "all") == value
        with cluster.failing("kill", old):  # It has stored a record with the offer.
            pass
        api.wait_for(old, cluster.nodes)


def test_default_levels_reach_released_nodes(cluster: Released, key: str) -> None:
    with cluster.client(read_level="one", write_level="all") as db:
        assert (db.put(key, "v").required, db.get(key).required) == (3, 1)


def test_client_with_one_endpoint_serves_through_an_upgrade(tmp_path: Path) -> None:
    with Released(tmp_path) as cluster, Client(cluster.nodes[0], timeout=TIMEOUT) as db:
        check_values(db, new_key())
        for node in cluster.nodes:
            with cluster.failing("kill", node):
                cluster.upgraded.add(node)
                db.put(node, "down")
                check_values(db, new_key())
            check_values(db, new_key())
        assert [read.value for read in db.get_many(cluster.nodes)] == [b"down"] * 3


def check_everyday_writes(first: Client, second: Client) -> None:
    clicked, chained, repeated, op_id = new_key(), new_key(), new_key(), uuid4()
    first.put(clicked, "on")
    second.put(clicked, "on", context=b"", op_id=UUID(bytes=plain_op(b"on", op_id.bytes)))
    seen = second.get(clicked)
    assert values(seen) == [b"on"]
    first.put_if(clicked, "off", version=",".join(one.version for one in seen.values))

    mixed = new_key()
    for value in b"x", b"w", b"x":
        first.put(mixed, value, context=b"", op_id=UUID(bytes=plain_op(value, uuid4().bytes)))
    tag = ",".join(one.version for one in second.get(mixed).values)
    first.apply(mixed, ["IFMATCH", tag], ["PUT", "merged"])

    first.put(chained, "foreign")
    receipt = first.put(chained, "1", context=b"")
    second.put(chained, "2", context=receipt.context)
    assert {b"foreign", b"2"} <= set(values(first.get(chained)))

    first.put(repeated, "v", context=b"", op_id=op_id)
    first.delete(repeated)
    second.put(repeated, "v", context=b"", op_id=op_id)
    assert not first.get(repeated)


def test_old_and_new_nodes_take_each_others_contexts_versions_and_op_ids(tmp_path: Path) -> None:
    with Released(tmp_path) as cluster, ExitStack() as stack:
        with cluster.failing("kill", cluster.nodes[1]):
            cluster.upgraded.add(cluster.nodes[1])
        old, new = (
            stack.enter_context(Client(node, timeout=TIMEOUT, learn_ring=False, write_level="all"))
            for node in cluster.nodes[:2]
        )
        for first, second, _ in product((old, new), (old, new), range(8)):  # keys of each leader
            check_everyday_writes(first, second)


@pytest.mark.parametrize("new", ["nodes", "both", "library"])
def test_programs_of_a_release_run_unchanged(tmp_path: Path, new: str) -> None:
    with (Released if new == "library" else Cluster)(tmp_path) as cluster:
        env = cluster.env | {
            "PYTHONPATH": f"{RELEASED_TREE if new == 'nodes' else ROOT}/api/python"
        }
        check_page(RELEASED_TREE / "README.md", env)
        check_page(RELEASED_TREE / "docs/use/python.md", env)
        cluster.cli("range", "-k", "chat", "ann/", "--delete")  # Both pages write there.
        check_page(RELEASED_TREE / "docs/use/modelling.md", env)
        shop = sys.executable, RELEASED_TREE / "examples/shop.py"
        steps = ["stock tea 1", "add ann tea", "buy ann"]
        printed = [run(*shop, *step.split(), env=env, is_quiet=True) for step in steps]
        assert printed == ["1\n", "", "ordered tea\n"]
