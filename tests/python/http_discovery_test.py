"""The list of nodes over HTTP where only real processes show it: TLS, addresses, shared ports."""

import json
import re
import subprocess
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

import pytest

from harness import TIMEOUT, Cluster, eventually, free_addresses, run
from http_api import Api


def secured(folder: Path, count: int) -> Cluster:
    folder.mkdir()
    (folder / "secret").write_text(run("parley", "secret", "new"))
    return Cluster(folder, count, secret=folder / "secret")


def test_login_of_an_application_finds_the_nodes_and_no_foreign_one_serves_it(
    tmp_path: Path,
) -> None:
    with secured(tmp_path / "own", 3) as cluster, secured(tmp_path / "other", 1) as other:
        api = Api(cluster.add_user("app", "--write"), cluster.cli("ca") + other.cli("ca"))
        first, *_, last = cluster.nodes
        ids = api.wait_for(first, cluster.nodes)
        assert api.ask(first, "GET /v1/status")[0] == 403
        for host, node in ids.items():
            api.wait_for(host, cluster.nodes)
            assert api.ask(host, "PUT /v1/default/k", {"Parley-Node": node}, "v")[0] == 200
        assert api.ask(other.nodes[0], "PUT /v1/default/k", body="v")[0] == 401
        status, answer = api.ask(other.nodes[0], "PUT /v1/default/k", {"Parley-Node": ids[last]})
        assert (status, answer["outcome"]) == (421, "not_written")
        with cluster.failing("kill", last):
            api.wait_for(first, cluster.nodes[:-1])
        assert api.wait_for(first, cluster.nodes) == ids


def test_advertised_address_is_listed_and_the_other_cluster_there_refuses(tmp_path: Path) -> None:
    api = Api()
    with (
        Cluster(tmp_path, 1) as other,
        Cluster(tmp_path, 1, ["--advertise", *other.nodes, "--peer-port", "7411"]) as named,
    ):
        [(learned, node)] = api.wait_for(named.nodes[0], other.nodes).items()
        assert api.ask(learned, "PUT /v1/default/k", {"Parley-Node": node}, "v")[0] == 421
        assert api.ask(learned, "GET /v1/default/k")[0] == 404
        assert api.ask(named.nodes[0], "PUT /v1/default/k", {"Parley-Node": node}, "v")[0] == 200


def test_list_keeps_to_a_centre_also_while_its_node_is_down(tmp_path: Path) -> None:
    api = Api()
    with Cluster(tmp_path, 2) as cluster:
        east, west = list(cluster.nodes), free_addresses(2)
        assert api.ask(east[0], "GET /v1/default:nodes")[1]["dc"] is None
        cluster.add_west(west)
        api.wait_for(east[0], east)
        api.wait_for(west[0], west)
        api.wait_for(east[0], west, "dc=west")
        settings = {"factors": {"east": 1, "west": 2}, "homes": ["west"]}
        made = eventually(
            lambda: api.ask(west[0], "PUT /v1/both:keyspace", body=json.dumps(settings))[1].get(
                "id"
            )
        )
        shown = api.ask(east[0], "GET /v1/both:keyspace")[1]
        assert shown.items() >= (settings | {"id": made}).items()
        cluster.processes[west[0]].terminate()
        api.wait_for(east[0], west[1:], f"near={west[0]}:7404")


class Machine(Cluster):
    def settle(self) -> None:
        def count_up() -> int:
            rows = json.loads(self.cli("status", "-o", "json"))["nodes"]
            return [row["status"] for row in rows].count("UN")

        eventually(lambda: count_up() == 2)


def test_all_nodes_of_a_machine_answer_to_its_one_id(tmp_path: Path) -> None:
    api = Api()
    with Machine(tmp_path, 1, ["--nodes", "2"]) as machine:
        [(host, node)] = api.wait_for(machine.nodes[0], machine.nodes).items()

        def have_both_served() -> bool:
            assert api.ask(host, "GET /v1/default/k", {"Parley-Node": node})[0] != 421
            with closing(HTTPConnection(host, 7402, timeout=TIMEOUT)) as link:
                link.request("GET", "/metrics")
                metrics = link.getresponse().read().decode()
            return len(re.findall(r'api_requests_total{process="\d".*"404"', metrics)) == 2

        eventually(have_both_served)


WILDCARD = """
ip link set lo up
parleyd --insecure --listen 0.0.0.0 --advertise 127.0.0.5 --api-port 8404 --data-dir "$0" >&2 &
trap 'kill $!; wait' EXIT
until curl -sf http://127.0.0.9:8404/v1/default:nodes | grep host; do kill -0 $!; sleep 0.1; done
"""


def test_node_at_a_wildcard_address_lists_the_advertised_one(tmp_path: Path) -> None:
    isolated = ["unshare", "--net", "--map-root-user", "sh", "-ec"]
    if subprocess.run([*isolated, "ip link; curl -V"], capture_output=True, check=False).returncode:
        pytest.skip("it needs a network namespace, ip and curl")
    [node] = json.loads(run(*isolated, WILDCARD, tmp_path))["nodes"]
    assert (node["address"], node["port"]) == ("127.0.0.5:8404", 8404)
