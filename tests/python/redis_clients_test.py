"""Seven stock Redis clients fail over, with and without TLS and logins."""

import pytest

from harness import run
from redis_failover import BUILT, QUICK_PROGRAMS, SOURCES, both_modes, check_failover, redis_nodes


def trust_in_java(cluster):
    store = cluster.folder / "trust.p12"
    words = "keytool -importcert -noprompt -storepass public"
    run(*words.split(), "-file", cluster.env["CA"], "-keystore", store)
    return [f"-Djavax.net.ssl.trustStore={store}", "-Djavax.net.ssl.trustStorePassword=public"]


@pytest.mark.parametrize("is_secured", [False, True], ids=["plain", "secured"])
def test_clients_fail_over(tmp_path, is_secured):
    with redis_nodes(tmp_path, is_secured) as cluster:
        java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{BUILT}:{BUILT}/*"]
        java += trust_in_java(cluster) if is_secured else []
        more = {
            (*both_modes("jedis", "lettuce"), "lettuce-masterreplica"): [*java, "Writers"],
            both_modes("go-redis"): [BUILT / "go-redis"],
            ("predis-sentinel",): ["php", SOURCES / "predis.php"],
            ("redis-rb-sentinel", "redis-rb-replica"): ["ruby", SOURCES / "redis_rb.rb"],
        }
        check_failover(cluster, QUICK_PROGRAMS | more)
