"""Writes through redis-py in both modes; see ../redis_failover.py."""

import itertools
import os
import threading
import time

from redis import RedisCluster, Sentinel
from redis.backoff import ConstantBackoff, NoBackoff
from redis.cluster import ClusterNode
from redis.retry import Retry


def write(name, set_key):
    for n in itertools.count():
        try:
            outcome = set_key(f"{name}:{n}", n) and "OK"
        except Exception as error:
            outcome = repr(error)
        os.write(1, f"{name} {n} {outcome}\n".encode())
        time.sleep(0.2)


nodes = [(host, int(port)) for host, port in (n.split(":") for n in os.environ["NODES"].split(","))]
# ioredis speaks RESP3, so this client covers RESP2.
options = {"socket_timeout": 3, "socket_connect_timeout": 3, "protocol": 2}
if "PASSWORD" in os.environ:
    options |= {"password": os.environ["PASSWORD"], "ssl": True, "ssl_ca_certs": os.environ["CA"]}
retry = Retry(ConstantBackoff(0.5), 10)

cluster = RedisCluster(startup_nodes=[ClusterNode(*node) for node in nodes], retry=retry, **options)
threading.Thread(target=write, args=("redis-py-cluster", cluster.set)).start()

# The library's own retries stay with the old master, and only a new call asks the sentinels.
options["retry"] = Retry(NoBackoff(), 0)
master = Sentinel(nodes, sentinel_kwargs=options, **options).master_for("parley")
write(
    "redis-py-sentinel",
    lambda *pair: retry.call_with_retry(lambda: master.set(*pair), lambda _: None),
)
