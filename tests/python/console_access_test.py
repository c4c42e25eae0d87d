"""The console over https, behind nginx, and under host names."""

import os
import re
import ssl
from contextlib import ExitStack, chdir, closing
from http.client import HTTPSConnection

import pytest
import pytest_parley

from console_page import PROXY, TOKEN, Nodes, disc, find
from harness import TIMEOUT, certify, eventually, run
from webshop_site import running

NGINX_CONF = """
daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http {
  access_log off; client_body_temp_path body; proxy_temp_path proxy;
  fastcgi_temp_path fastcgi; scgi_temp_path scgi; uwsgi_temp_path uwsgi;
  server {
    listen PROXY:8443 ssl; ssl_certificate console.test.pem; ssl_certificate_key console.test.key;
    proxy_set_header Host $http_host; proxy_ssl_protocols TLSv1.3;
    location /parley/ { proxy_pass UPSTREAM/; }
  }
}"""
BEHIND_NGINX = "https://console.test:8443/parley/"


@pytest.fixture
def nginx(tmp_path):
    """Returns a function that starts it before a node, with TLS and below a path."""

    def start(upstream):
        certify(tmp_path, "console.test")
        config = NGINX_CONF.replace("PROXY", PROXY).replace("UPSTREAM", upstream)
        (tmp_path / "nginx.conf").write_text(config)
        words = ["nginx", "-p", tmp_path, "-c", "nginx.conf"]
        stack.enter_context(running(words, tmp_path / "nginx.log"))
        eventually((tmp_path / "nginx.pid").exists)

    with ExitStack() as stack:
        yield start


class Secured(pytest_parley.Cluster):
    """`parley cluster` starts it, and gets the secret's file by a relative path."""

    def __init__(self, folder):
        super().__init__(3, flags=["--secret-file", "secret"])
        self.secret = folder / "secret"
        self.secret.write_text(run("parley", "secret", "new"))

    def operator(self, *words):
        return self.cli("--secret-file", str(self.secret), "--timeout", f"{TIMEOUT}s", *words)

    def add_user(self, name, *rights):
        password = re.search(r"plk_\w+", self.operator("user", "add", name, *rights))[0]
        for endpoint in self.endpoints:
            eventually(lambda at=endpoint: name in self.operator("-e", at, "user", "list"))
        return password

    def address(self, place):
        return self.endpoints[place].split(":")[0]

    def console(self, place):
        return f"https://{self.address(place)}:7402/console"

    def get(self, place, path, headers):
        tls = ssl.create_default_context(cadata=self.operator("ca"))
        with closing(HTTPSConnection(self.address(place), 7402, context=tls)) as link:
            link.request("GET", path, headers=headers)
            reply = link.getresponse()
            return reply.status, reply.read().decode()

    def denials(self, place, password):
        _, metrics = self.get(place, "/metrics", {"Authorization": f"Bearer {password}"})
        return float(re.search(r"^parley_clients_denied_total (\S+)", metrics, re.MULTILINE)[1])


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    folder = tmp_path_factory.mktemp("secured")
    with chdir(folder), Secured(folder) as cluster, chdir("/"):
        cluster.observer = cluster.add_user("watcher", "--observe")
        cluster.admin = cluster.add_user("boss", "--admin")
        yield cluster


def log_in(page, url, password):
    page.passwords.append(password)
    page.open(url)
    page.counts(".node.up", 3)


def test_parley_cluster_looks_after_secured_nodes(secured):
    def readiness():
        return re.findall(r"running +(\w+)", secured.cli("cluster", "status"))

    secured.restart(3)
    eventually(lambda: readiness() == ["yes"] * 3)
    os.rename(secured.secret, away := secured.secret.with_name("away"))
    try:
        assert readiness() == ["no"] * 3
    finally:
        os.rename(away, secured.secret)


def test_parley_cluster_asks_for_a_secret_that_only_the_nodes_know(tmp_path):
    (tmp_path / "secret").write_text(run("parley", "secret", "new"))
    (tmp_path / "node.toml").write_text(f'secret_file = "{tmp_path}/secret"\n')
    with pytest.raises(pytest_parley.ClusterError, match=r"with 2: .* -- --secret-file FILE"):
        pytest_parley.Cluster(1, flags=["--config", str(tmp_path / "node.toml")]).__enter__()


def test_right_login_is_no_refusal_and_links_keep_to_https(page, secured):
    before = secured.denials(0, secured.observer)
    log_in(page, secured.console(0) + "/", secured.observer)
    assert secured.denials(0, secured.observer) == before
    page.click(disc(1))
    page.passwords.append(secured.observer)
    page.click("#own-console")
    page.shows("#foot", f"Served by {secured.address(1)}")
    assert page.evaluate("location.href") == secured.console(1)


def test_wrong_password_in_the_dialog_is_a_refusal(page, secured):
    before = secured.denials(0, secured.observer)
    page.passwords.append(secured.observer + "x")
    log_in(page, secured.console(0), secured.observer)
    assert secured.denials(0, secured.observer) > before


@pytest.mark.parametrize("login", [{}, {"Authorization": "Bearer wrong"}])
def test_program_in_node_js_is_not_taken_for_a_browser(secured, login):
    before = secured.denials(0, secured.observer)
    assert secured.get(0, "/api/v1/cluster", {"Sec-Fetch-Mode": "cors"} | login)[0] == 401
    assert secured.denials(0, secured.observer) > before


@pytest.mark.parametrize("is_proxied", [False, True])
def test_only_an_admins_password_cuts_and_others_leave_the_page_live(
    page, secured, nginx, is_proxied
):
    if is_proxied:
        page.narrow()
        nginx(secured.console(0).removesuffix("/console"))
    log_in(page, BEHIND_NGINX if is_proxied else secured.console(0), secured.observer)
    page.click(disc(1))
    assert page.evaluate(f"{find('#own-console')}.href") == secured.console(1)
    page.click(disc(2))
    page.shows("#token-help", "the password of an admin")
    for password, refusal in (secured.admin + "x", "no user"), (secured.observer, "right 'admin'"):
        before = secured.denials(0, secured.observer)
        page.enter("#token", password)
        page.order("Cut the link", refusal)
        assert secured.denials(0, secured.observer) > before
        page.await_polls(1)
        page.shows("#live", "live")
        assert "console-token" not in page.evaluate("document.body.innerText")
    assert "cut to and from" not in secured.operator("fault", "list")
    page.enter("#token", secured.admin)
    page.order("Cut the link", "cut: ")
    assert "cut to and from" in secured.operator("fault", "list")
    page.order("Heal the link", "healed")
    page.click("#forget")
    page.shows("#token")
    logs = secured.logs()
    assert re.search("audit.admin_call.*user=boss.*/api/v1/fault", logs[1])
    for secret in secured.admin, secured.observer, secured.secret.read_text().split()[-1]:
        assert secret not in "".join(logs.values())


def test_lost_rights_end_what_they_had_shown(page, secured):
    password = secured.add_user("reader", "--observe", "--read", "default")
    secured.operator("put", "greeting", "hello", "-c", "all")
    page.open(secured.console(0).replace("//", f"//reader:{password}@"))
    page.counts(".node.up", 3)
    page.enter("#key", "greeting")
    page.shows(".verdict.good", "All replicas are equal")
    secured.operator("user", "revoke", "reader", "--read", "default")
    page.shows(".verdict.bad", "lacks the right 'read default'")
    page.enter("#key", "other")
    page.shows(".verdict.bad", "lacks the right 'read default'")
    assert page.texts("#detail-h, #detail-body td, .order") == ["Replicas of “other”"]

    secured.operator("user", "remove", "reader", "--yes")
    page.shows("#live", "refused")
    page.shows("#banner", "This node refuses you: user reader was removed")
    page.check_looks("refused")
    page.passwords.append(secured.observer)
    page.click("#log-in")
    page.shows("#live", "live")


def test_user_who_may_not_observe_is_told_so_and_can_log_in_again(page, secured):
    page.passwords.append(secured.add_user("app", "--write", "default"))
    for _ in range(2):
        page.open(secured.console(0))
        page.shows("p", "user app lacks the right 'observe'")
    page.passwords.append(secured.observer)
    page.click("a")
    page.shows("#live", "live")
    assert page.evaluate("location.href") == secured.console(0)
    page.open(secured.console(0).replace("https:", "http:"))
    page.shows("p", "needs TLS")


def test_named_nodes_without_tls_behind_nginx(page, nginx, tmp_path):
    first = ["--name", "db-frankfurt-1.production.example.com", "--allowed-hosts", "console.test"]
    second = ["--name", "db-london-1.production.example.com", "--http-port", "7409"]
    with Nodes(tmp_path, 2, [first, second]) as nodes:
        nginx(f"http://{nodes.nodes[0]}:7402")
        page.narrow()
        page.open(BEHIND_NGINX + "console/")
        page.counts(".node.up", 2)
        assert page.texts(".node .name") == ["fra", "lon"]
        page.click(disc(0))
        page.click(disc(1))
        page.shows("#token-help", "console-token")
        page.enter("#token", TOKEN)
        page.order("Cut the link", "cut: ")
        page.enter("#key", "0123456789abcdef" * 4)
        page.shows("#detail-body", "has nothing")
        page.shows("#t-nodes-note", "down")
        page.check_looks("names")
        page.order("Heal everything", "1 fault healed")

        nodes.kill(0)
        page.shows("#live", "not reachable")
        page.check_looks("names-stale")
        page.click("#banner a")
        page.shows("#foot", f"Served by {nodes.nodes[1]}")
        assert page.evaluate("location.href") == f"http://{nodes.nodes[1]}:7409/console"
