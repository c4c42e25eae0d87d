"""TLS and logins, on nodes that have a secret and also a certificate of their owner."""

import sys

import pytest
from pytest import raises

import parley
from harness import (
    ROOT,
    TIMEOUT,
    Cluster,
    Proxy,
    certify,
    eventually,
    router_of,
    run,
    run_python,
    secured_cluster,
)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with secured_cluster(tmp_path_factory.mktemp("nodes")) as one:
        yield one


def test_login_holds_at_other_nodes_and_after_a_restart(cluster, key):
    first = cluster.nodes[0]
    login = {"password": cluster.password, "ca_file": cluster.ca, "timeout": TIMEOUT}
    with (
        parley.Client(first, **login) as db,
        parley.Client(first, learn_ring=False, **login) as one,
    ):
        db.put(key, bytes(1 << 20))
        assert one.get(key).value == bytes(1 << 20)
        with cluster.failing("kill", first):
            db.put(key, "v")
        assert one.get(key).value == b"v"


def test_missing_or_wrong_login_writes_nothing(cluster, key):
    for login in ({}, {"password": "plk_" + "0" * 48, "ca_file": cluster.ca}):
        with cluster.client(**login) as db, raises(parley.AccessDenied, match="unauthenticated"):
            db.add(key)


def test_login_that_advertised_addresses_refuse_still_reaches_the_endpoint(
    cluster: Cluster, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    login = {"password": cluster.password, "ca_file": cluster.ca, "timeout": TIMEOUT}
    with Proxy(cluster.nodes[0]) as proxy, parley.Client(proxy.endpoint, **login) as db:
        db.get(key)
        eventually(lambda: router_of(db).replicas("default", 0))
        monkeypatch.setattr(db._async._source._settings, "password", "plk_" + "0" * 48)
        assert db.add(key) == 1


def test_rights_are_named_and_end_with_their_user(cluster, key):
    def is_denied():
        try:
            db.get(key)
        except parley.AccessDenied:
            return True

    with cluster.client(password=cluster.add_user("reader", "--read"), ca_file=cluster.ca) as db:
        assert not db.get(key)
        for keyspace in ("default", cluster.keyspace()):
            with raises(parley.AccessDenied, match="write " + keyspace):
                db.put(key, "v", keyspace=keyspace)
        cluster.cli("user", "remove", "reader")
        eventually(is_denied)


def test_own_certificate_needs_its_root_and_its_name(cluster, key):
    certify(cluster.folder, "other.test")
    own, other = cluster.folder / "db.test.pem", cluster.folder / "other.test.pem"
    with cluster.client(password=cluster.password, ca_file=own, server_name="db.test") as db:
        db.put(key, "v")
    for root, name, why in [
        (own, "other.test", "not for other.test or 127"),
        (other, "db.test", "not trusted"),
        (None, "db.test", "not trusted"),
    ]:
        with (
            cluster.client(password=cluster.password, ca_file=root, server_name=name) as db,
            raises(parley.Unavailable, match=why),
        ):
            db.get(key)


def test_root_of_the_cluster_is_the_only_one_that_counts(cluster, key):
    both = cluster.folder / "both.pem"
    both.write_text((cluster.folder / "db.test.pem").read_text() + cluster.ca.read_text())
    with cluster.client(password=cluster.password, ca_file=both) as db:
        assert not db.get(key)
        assert len(db._async._source._settings.tls.get_ca_certs()) == 1


def test_unusable_credentials_are_refused_at_once(cluster):
    secret, empty = cluster.folder / "secret", cluster.folder / "empty"
    empty.touch()
    files = [{"password": cluster.password, "ca_file": f} for f in (secret, empty, empty / "no")]
    for login in [
        {"password": secret.read_text()},
        {"password": ""},
        {"ca_file": cluster.ca},
        *files,
    ]:
        with raises(parley.InvalidArgument) as refused:
            cluster.client(**login)
        assert secret.read_text().strip() not in str(refused.value)


def test_password_never_goes_to_a_node_without_tls(cluster, tmp_path, key):
    with (
        Cluster(tmp_path, 1) as plain,
        plain.client(password=cluster.password, ca_file=cluster.ca) as db,
        raises(parley.Unavailable, match="TLS failed"),
    ):
        db.get(key)


def test_fork_leaves_tls_connections_working_with_a_login_from_variables(cluster):
    env = cluster.env | {"PARLEY_PASSWORD": cluster.password, "PARLEY_CA_FILE": str(cluster.ca)}
    run_python((ROOT / "tests/python/forking.py").read_text(), env)


def test_shop_logs_in_by_its_environment(cluster, key):
    env = cluster.env | {"PARLEY_PASSWORD": cluster.password, "PARLEY_CA_FILE": str(cluster.ca)}
    assert run(sys.executable, ROOT / "examples/shop.py", "stock", key, "3", env=env) == "3\n"
