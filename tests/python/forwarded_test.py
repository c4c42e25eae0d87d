"""Advertised addresses that lead into another cluster, and endpoints that come to do so."""

import shutil
from pathlib import Path

import pytest
from pytest import raises

import parley
from harness import TIMEOUT, Cluster, Proxy, eventually, new_key, router_of
from parley import _connection


def test_client_uses_only_the_cluster_that_its_endpoint_leads_to(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    dialled, dial = [], _connection.dial
    monkeypatch.setattr(
        _connection, "dial", lambda to, how: dialled.append(to.host) or dial(to, how)
    )
    monkeypatch.setattr(_connection, "MAX_BACK_OFF", 3600)
    with (
        Cluster(tmp_path, 1) as other,
        Cluster(tmp_path, 1, ["--advertise", *other.nodes, "--peer-port", "7411"]) as named,
        named.client() as db,
    ):
        keys = [new_key() for _ in range(20)]
        for key in keys:
            db.put(key, "v")
        db.create_keyspace("mine")
        with named.client(learn_ring=False) as mine, other.client() as theirs:
            assert dialled.count(other.nodes[0]) == 1
            assert all(mine.get_many(keys)) and not any(theirs.get_many(keys))
        named.processes[named.nodes[0]].kill()
        named.processes[named.nodes[0]].wait()
        with raises(parley.Unavailable, match=r"another cluster.*written=no"):
            db.put("k", "v")


def test_address_is_checked_at_each_connection_until_the_endpoint_names_its_cluster(
    tmp_path: Path,
) -> None:
    with Cluster(tmp_path, 1) as cluster, Proxy(node := cluster.nodes[0]) as kept:
        with Proxy(node) as lost:
            clients = [parley.Client(one.endpoint, timeout=TIMEOUT) for one in (lost, kept)]
            for db in clients:
                eventually(
                    lambda db=db: db.put("k", "old") and router_of(db).replicas("default", 0)
                )
                db.get("k")
        with cluster.failing("kill", node):
            cluster.processes[node].wait()
            shutil.rmtree(tmp_path / node)
        with clients[0] as db, raises(parley.Unavailable, match="another cluster"):
            db.put("k", "stray")
        with clients[1] as db:
            assert not db.get("k")
            eventually(lambda: router_of(db).generation == 1)
            kept.__exit__()
            eventually(lambda: db.put("k", "new"))
