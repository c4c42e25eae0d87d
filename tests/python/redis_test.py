"""Two stock Redis clients on a secured cluster, in cluster mode and in Sentinel mode."""

import pytest
import redis

from harness import TIMEOUT, run
from redis_failover import QUICK_PROGRAMS, check_failover, redis_nodes


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with redis_nodes(tmp_path_factory.mktemp("nodes"), is_secured=True) as one:
        yield one


@pytest.mark.parametrize("protocol", [2, 3])
def test_cluster_mode_routes_all_kinds_of_command_and_counts_keys_once(cluster, protocol):
    node = cluster.nodes[1]
    with redis.RedisCluster(node, cluster.ports[node], protocol=protocol, **cluster.options) as db:
        db.flushdb()
        assert db.pipeline().set("a", 1).incr("b").execute() == [True, 1]
        assert db.dbsize(target_nodes=db.PRIMARIES) == 2
        assert sorted(db.scan_iter()) == [b"a", b"b"]
        script = db.script_load("return redis.call('GET', KEYS[1])")
        assert db.evalsha(script, 1, "a") == db.evalsha_ro(script, 1, "b") == b"1"
        for key in ("a", "x{tag}y", "{}{a}", "{{a}}", "}{", "é"):
            assert db.cluster_keyslot(key) == db.keyslot(key)
        assert len(db.cluster_nodes()) == 3
        with (
            cluster.redis(cluster.nodes[2], protocol=protocol) as other,
            other.pubsub() as listener,
        ):
            channel = f"news{protocol}"
            listener.ssubscribe(channel)
            assert listener.get_message(timeout=TIMEOUT)["type"] == "ssubscribe"
            db.publish(channel, "plain")
            db.spublish(channel, "sharded")
            assert listener.get_message(timeout=TIMEOUT)["data"] == "sharded"


def test_tools_of_redis_take_the_cluster_through_any_node(cluster):
    login = ["--tls", "--cacert", cluster.env["CA"], "-a", cluster.env["PASSWORD"]]
    load = ["--cluster", "-t", "set,get", "-n", "100", "-c", "4", "--csv"]
    for node, port in cluster.ports.items():
        assert '"GET",' in run("redis-benchmark", *login, "-h", node, "-p", str(port), *load)
        report = run("redis-cli", *login, "--cluster", "check", f"{node}:{port}")
        for words in ("2 slaves", "keys in 1 masters", "All nodes agree", "16384 slots covered"):
            assert words in report


def test_transaction_writes_thousands_of_keys_or_none(cluster):
    keys = [f"product:{n}" for n in range(5001)]
    with cluster.redis(cluster.nodes[0]) as db:
        pipeline = db.pipeline().mset(dict.fromkeys(keys[1:], "v" * 400))
        for key in keys[1:]:
            pipeline.expire(key, 3600)
        assert all(pipeline.execute())
        with pytest.raises(redis.ResponseError, match=r"TOOLARGE written=no.*5000 keys"):
            db.pipeline().mset(dict.fromkeys(keys, "new")).execute()
        assert db.mget(keys) == [None] + ["v" * 400] * 5000
        assert db.ttl(keys[-1]) > 0


@pytest.mark.parametrize("protocol", [2, 3])
def test_killed_master_is_not_named_again_when_it_returns(cluster, protocol):
    master = cluster.master()
    node = min(set(cluster.nodes) - {master})
    with cluster.redis(node, protocol=protocol) as other, other.pubsub() as listener:
        listener.subscribe("+switch-master")
        assert listener.get_message(timeout=TIMEOUT)["type"] == "subscribe"
        with cluster.failing("kill", master):
            _, old, _, new, _ = listener.get_message(timeout=TIMEOUT)["data"].split()
        assert (old, new) == (master, cluster.master())
        listener.ping()
        assert listener.get_message(timeout=TIMEOUT)["type"] == "pong"


def test_clients_fail_over(cluster):
    check_failover(cluster, QUICK_PROGRAMS)
