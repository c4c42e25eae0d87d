"""What `./dev dist` has written, as an ordinary user has it: in an empty root, and from pip."""

import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import zipfile
from contextlib import ExitStack, suppress
from datetime import datetime
from pathlib import Path

import pytest

from harness import ROOT, TIMEOUT, Cluster, eventually, free_addresses, manual_tests, run
from terminal import shell_of

DIST = Path(shutil.which("parleyd")).parents[1] / "dist"
NOBODY = 65534
AS_NOBODY = {"user": NOBODY, "group": NOBODY, "extra_groups": []}
CHROOT = shutil.which("chroot", path="/usr/sbin:/usr/bin")


@pytest.fixture(scope="module")
def home():
    """pytest's own folders are closed to other users."""
    with tempfile.TemporaryDirectory(prefix="Büro und Café ") as folder:
        os.chown(folder, NOBODY, NOBODY)
        yield Path(folder)


@pytest.fixture(scope="module")
def awkward(home):
    """An environment with no language, a time zone 14 hours from UTC, and a read-only home."""
    (home / "read only").mkdir(0o555)
    return {"HOME": str(home / "read only"), "TZ": "<+14>-14"}


@pytest.fixture(scope="module")
def root(home):
    """The tar file's content is all that this root directory has, not even /proc or /dev."""
    [archive] = DIST.glob("*.tar.gz")
    (home / "root/etc").mkdir(parents=True)
    run("tar", "-xf", archive, "-C", home / "root", "--strip-components=1")
    os.chown(home / "root", NOBODY, NOBODY)
    return home / "root"


def inside(root, *words):
    return ["env", "-i", CHROOT, f"--userspec={NOBODY}:{NOBODY}", root, *words]


def serve_names(server, addresses):
    """Answers DNS queries for these names, until an empty one comes."""
    while (query := server.recvfrom(512))[0]:
        data, client = query
        end = data.index(0, 12)
        name = re.sub(rb"[\x00-\x1f]", b".", data[13:end]).decode()
        has_answer = name in addresses and data[end + 1 : end + 3] == b"\0\1"
        reply = data[:2] + struct.pack(">5H", 0x8180, 1, has_answer, 0, 0) + data[12 : end + 5]
        if has_answer:
            reply += struct.pack(">3HIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(addresses[name])
        server.sendto(reply, client)


@pytest.fixture(scope="module")
def parley(root):
    """Runs `parley` in the root, on a secured cluster whose seeds are in DNS and in /etc/hosts."""
    *nodes, dns = free_addresses(4)
    (root / "etc/hosts").write_text(f"{nodes[1]} db2\n")
    (root / "etc/resolv.conf").write_text(f"nameserver {dns}\n")
    (root / "etc/nsswitch.conf").write_text("hosts: resolve\n")  # a module, which must not count
    (root / "secret").write_text(run(*inside(root, "/parley", "secret", "new")))
    (root / "node.toml").write_text('seeds = ["db1.test", "db2"]\nsecret_file = "/secret"\n')
    os.chown(root / "secret", NOBODY, NOBODY)
    (root / "secret").chmod(0o600)

    def call(*words, login=("--secret-file", "/secret")):
        options = ["-e", "db1.test", "--timeout", f"{TIMEOUT}s", *login]
        return run(*inside(root, "/parley", *options, *words))

    with ExitStack() as cleanup:
        server = cleanup.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        server.bind((dns, 53))
        names = threading.Thread(target=serve_names, args=(server, {"db1.test": nodes[0]}))
        names.start()
        cleanup.callback(names.join)
        cleanup.callback(server.sendto, b"", (dns, 53))
        for node in nodes:
            flags = ["--config", "/node.toml", "--listen", node, "--data-dir", f"/{node}"]
            process = subprocess.Popen(inside(root, "/parleyd", *flags))
            cleanup.callback(process.wait)
            cleanup.callback(process.kill)
        eventually(lambda: call("status").count("\nUN ") == 3 and call("incr", "up", "-c", "all"))
        call.shell = inside(root, "/parley", "-e", "db1.test", "--secret-file", "/secret", "shell")
        yield call


def test_checksums_cover_both_files():
    checked = run("sha256sum", "--check", "SHA256SUMS", cwd=DIST, env={"LC_ALL": "C"})
    assert re.fullmatch(r"parley-\S+\.tar\.gz: OK\nparley_server-\S+\.whl: OK\n", checked)


def test_notices_name_each_library_and_are_in_the_wheel_too(root):
    needed = (ROOT / "tools/dev/packages.sh").read_text().split("core_packages")[0]
    libraries = {*re.findall(r'"(\S+-dev):', needed), "gcc-runtime", "libgoogle-perftools-dev"}
    assert len(libraries) > 10
    for library in libraries:
        assert "copyright" in (root / f"notices/{library}.txt").read_text().lower()
    assert {"Apache-2.0", "GPL-3", "LGPL-2.1"} <= set(os.listdir(root / "notices/common-licenses"))
    with zipfile.ZipFile(*DIST.glob("parley_server-*.whl")) as wheel:
        packed = {Path(name).name for name in wheel.namelist() if "/notices/" in name}
    assert packed == {path.name for path in (root / "notices").rglob("*") if path.is_file()}


def test_programs_for_debian_stay_dynamic(root):
    for program in ("parleyd", "parley"):
        assert "libcrypto.so" in run("objdump", "-p", shutil.which(program))
        assert "NEEDED" not in run("objdump", "-p", root / program)


def libraries_of(process):
    maps = Path(f"/proc/{process.pid}/maps").read_text()
    return set(re.findall(r"\S+\.so[.\d]*$", maps, re.MULTILINE))


PROVIDERS = """
config_diagnostics = 1
openssl_conf = top
[top]
providers = list
[list]
{}
[on]
activate = 1
"""


@pytest.mark.parametrize("providers", ["default = on\nlegacy = on", "absent = on"])
def test_programs_load_no_provider_that_openssl_cnf_names(root, tmp_path, monkeypatch, providers):
    (tmp_path / "openssl.cnf").write_text(PROVIDERS.format(providers))
    monkeypatch.setenv("OPENSSL_CONF", str(tmp_path / "openssl.cnf"))
    monkeypatch.setenv("PATH", str(root), prepend=os.pathsep)
    (tmp_path / "secret").write_text(run("parley", "secret", "new"))
    with Cluster(tmp_path, 1, secret=tmp_path / "secret") as cluster:
        assert libraries_of(*cluster.processes.values()) == set()
        env = os.environ | cluster.env | {"XDG_STATE_HOME": str(tmp_path)}
        with shell_of(["parley", *cluster.login, "shell"], env=env) as shell:
            assert libraries_of(shell.process) == set()


def test_shell_loads_no_converter_for_the_locale(root, tmp_path):
    letters = "".join(f"<U{code:04X}> \\x{code:02x}\n" for code in range(256))
    (tmp_path / "map").write_text(f"<code_set_name> ISO-8859-1\nCHARMAP\n{letters}END CHARMAP\n")
    (tmp_path / "source").write_text("LC_CTYPE\nprint <U0020>..<U007E>;<U00FC>\nEND LC_CTYPE\n")
    # It fails, since the source lacks the other categories, but writes this one.
    subprocess.run(["localedef", "-c", "-f", "./map", "-i", "./source", "./latin"], cwd=tmp_path)
    env = {"LOCPATH": str(tmp_path), "LC_CTYPE": "latin", "XDG_STATE_HOME": str(tmp_path)}
    with Cluster(tmp_path, 1) as cluster, cluster.client() as db:
        with shell_of([shutil.which("parley"), "shell"], env=env | cluster.env) as shell:
            assert "\nok" in shell.enter(b"put k B\xfcro")
            assert any("gconv" in path for path in libraries_of(shell.process))
        with shell_of([root / "parley", "shell"], env=env | cluster.env) as shell:
            assert "the line was not run" in shell.enter(b"put k T\xfcr")
            assert libraries_of(shell.process) == set()
        assert db.get("k").value == b"B\xfcro"


def test_shell_refuses_accents_where_no_locale_is_installed(parley):
    with shell_of(parley.shell) as shell:
        assert "\nok" in shell.enter(b"put room Halle")
        assert "the line was not run" in shell.enter("put room Büro".encode())
    assert parley("get", "room").strip() == "Halle"


def test_login_trusts_the_roots_of_the_system_where_red_hat_has_them(root, parley):
    (root / "password").write_text(parley("user", "add", "app", "--write", "default"))
    login = ("--password-file", "/password")
    with pytest.raises(ChildProcessError, match="certificate"):
        parley("put", "a", "1", login=login)
    (root / "etc/pki/tls/certs").mkdir(parents=True)
    (root / "etc/pki/tls/certs/ca-bundle.crt").write_text(parley("ca"))
    eventually(lambda: parley("put", "a", "1", "-c", "all", login=login))
    assert parley("get", "a", login=login).strip() == "1"


def test_import_says_that_other_encodings_are_missing(root, parley):
    (root / "rows.csv").write_bytes("key,value\nwide,1\n".encode("utf-16"))
    with pytest.raises(ChildProcessError, match="the static programs have none"):
        parley("import", "/rows.csv", "--encoding", "UTF-16")


@pytest.fixture(scope="module")
def venv(home, awkward):
    """A new environment with what the manual's commands build and install."""
    page = (ROOT / "docs/use/testing.md").read_text()
    build, install = re.findall("^pip .*", page, re.MULTILINE)
    clone = home / "clone"
    shutil.copytree(ROOT / "api", clone / "api", symlinks=True)
    shutil.copytree(DIST, clone / "build/dist", ignore=shutil.ignore_patterns("parley_client*"))
    shutil.copytree(f"{sys.prefix}/wheels", home / "wheels")
    run("chown", "-R", str(NOBODY), clone)
    # The tests' own Python may be in a folder that only root can read.
    python = "python{}.{}".format(*sys.version_info)
    script = f"{python} -m venv ../venv && . ../venv/bin/activate && {build} && {install}"
    env = awkward | {"PATH": os.environ["PATH"], "PIP_NO_INDEX": "1"}
    env["PIP_FIND_LINKS"] = (home / "wheels").as_uri()
    words = ["sh", "-c", f"{script} pytest-xdist"]
    subprocess.run(words, cwd=clone, env=env, check=True, **AS_NOBODY)
    shutil.rmtree(clone)
    return home / "venv"


class Project:
    """A user's tests, whose environment is not activated."""

    def __init__(self, venv):
        self.venv, self.folder = venv, Path(tempfile.mkdtemp(dir=venv.parent))
        self.tmp = self.folder / "tmp"
        self.tmp.mkdir()
        run("chown", "-R", str(NOBODY), self.folder)

    def start(self, files, *options):
        for name, text in files.items():
            (self.folder / name).write_text(text)
        return subprocess.Popen(
            [self.venv / "bin/pytest", "--strict-markers", *options],
            cwd=self.folder,
            env={"PATH": os.defpath, "TMPDIR": str(self.tmp)},
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
            **AS_NOBODY,
        )

    def processes(self):
        """Returns the names of those that have inherited the environment, by pid."""
        found = {}
        for process in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if f"TMPDIR={self.tmp}\0".encode() in (process / "environ").read_bytes():
                    found[int(process.name)] = (process / "comm").read_text().strip()
        return found

    def nodes(self):
        return list(self.processes().values()).count("parleyd")

    def leftovers(self):
        return [*self.processes().values(), *self.tmp.glob("parley-*")]


@pytest.fixture
def project(venv):
    one = Project(venv)
    yield one
    for pid in one.processes():
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def test_manual_runs_under_xdist_and_leaves_nothing(project):
    output = project.start(manual_tests(), "-n", "3").communicate(timeout=240)[0]
    assert "1 failed, 2 passed" in output, output
    assert "FAILED test_forgetful.py" in output
    assert "tea' == b'chair lamp tea'" in output
    assert project.leftovers() == []


CLIENT = f"""
import parley
with parley.Client(timeout={TIMEOUT}) as db:
    assert db.get("Schlüssel", keyspace="gestern").value == "größer".encode()
    assert db.get("Tür", keyspace="gestern").value == "grün".encode()
"""


def time_in(output):
    return datetime.fromisoformat(re.search(r"[-\d]+T[:.\d]+Z", output)[0]).timestamp()


def test_cluster_shell_import_and_backup_work_in_an_awkward_place(project, awkward, request):
    folder, programs, nodes = project.folder, project.venv / "bin", free_addresses(3)
    env = awkward | {"PATH": os.defpath, "PARLEY_ENDPOINTS": ",".join(nodes)}
    options = {"cwd": folder, "env": env, **AS_NOBODY}
    program = [programs / "parley", "--timeout", f"{TIMEOUT}s"]

    def call(*words):
        ran = subprocess.run(words, capture_output=True, timeout=240, encoding="utf-8", **options)
        if ran.returncode != 0:
            raise ChildProcessError(ran.stderr)
        return ran.stdout

    def parley(*words):
        return call(*program, *words)

    def save(name, text):
        (folder / name).write_text(text, "utf-8")
        (folder / name).chmod(0o600)
        os.chown(folder / name, NOBODY, NOBODY)
        return str(folder / name)

    secret = env["PARLEY_SECRET_FILE"] = save("für alle.secret", parley("secret", "new"))
    for node in nodes:
        flags = ["--listen", node, "--seed", nodes[0], "--secret-file", secret]
        flags += ["--data-dir", folder / f"Données de {node}"]
        process = subprocess.Popen([programs / "parleyd", *flags], **options)
        request.addfinalizer(process.wait)
        request.addfinalizer(process.kill)
    eventually(lambda: parley("status").count("\nUN ") == 3 and parley("incr", "up", "-c", "all"))

    begun = time.time()
    with shell_of([*program, "shell"], **options) as shell:
        assert "\nok" in shell.enter("put Schlüssel größer --ttl 1h".encode())
    parley("import", save("alle Türen.csv", "key,value\nTür,grün\n"))
    backup = folder / "Sicherung à la carte"
    parley("backup", backup)
    parley("backup", "verify", backup)
    assert begun - 1 < time_in(parley("backup", "list", backup)) < time.time()
    parley("restore", backup, "-k", "default", "--as", "gestern")
    expiry = time_in(parley("get", "Schlüssel", "-k", "gestern", "-o", "json"))
    assert begun - 1 < expiry - 3600 < time.time()

    env["PARLEY_CA_FILE"] = save("Prüfung.pem", parley("ca"))
    env["PARLEY_PASSWORD_FILE"] = save("Lösung", parley("user", "add", "app", "--read-all"))
    del env["PARLEY_SECRET_FILE"]
    eventually(lambda: call(programs / "python", save("Prüfung.py", CLIENT)) == "")


HANGS = """
import os, pathlib, signal
def test(parley_cluster):
    parley_cluster.cut(1)
    parley_cluster.freeze(2)
    pathlib.Path("pid.new").write_text(str(os.getpid()))
    os.rename("pid.new", "pid")
    signal.pause()
"""


@pytest.mark.parametrize(
    ("victim", "number", "options"),
    [
        ("pytest", signal.SIGKILL, []),
        ("pytest", signal.SIGTERM, []),
        ("group", signal.SIGKILL, []),
        ("group", signal.SIGINT, []),
        ("pytest", signal.SIGKILL, ["-n", "1"]),
        ("worker", signal.SIGKILL, ["-n", "1"]),
    ],
)
def test_killed_pytest_leaves_nothing(project, victim, number, options):
    with project.start({"test_it.py": HANGS}, *options) as process:
        eventually((project.folder / "pid").exists)
        assert project.nodes() == 3
        worker = int((project.folder / "pid").read_text())
        os.kill({"pytest": process.pid, "group": -process.pid, "worker": worker}[victim], number)
    eventually(lambda: project.leftovers() == [])


def test_pytest_that_is_killed_while_nodes_start_leaves_nothing(project):
    with project.start({"test_it.py": HANGS}) as process:
        deadline = time.monotonic() + TIMEOUT
        while not list(project.tmp.glob("parley-*/cluster")):
            assert time.monotonic() < deadline
            time.sleep(0.002)
        process.kill()
    eventually(lambda: project.leftovers() == [])


def test_forked_child_of_a_killed_pytest_keeps_no_nodes_alive(project):
    forks = HANGS.replace("os.getpid()", "os.fork() or signal.pause()")
    with project.start({"test_it.py": forks}) as process:
        eventually((project.folder / "pid").exists)
        process.kill()
    child = int((project.folder / "pid").read_text())
    eventually(lambda: project.leftovers() == [project.processes()[child]])
