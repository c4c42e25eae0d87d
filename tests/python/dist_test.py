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
from pathlib import Path

import pytest

from harness import ROOT, TIMEOUT, eventually, free_addresses, manual_tests, run

DIST = Path(shutil.which("parleyd")).parents[1] / "dist"
NOBODY = 65534
AS_NOBODY = {"user": NOBODY, "group": NOBODY, "extra_groups": []}
CHROOT = shutil.which("chroot", path="/usr/sbin:/usr/bin")


@pytest.fixture(scope="module")
def home():
    """pytest's own folders are closed to other users."""
    with tempfile.TemporaryDirectory() as folder:
        os.chown(folder, NOBODY, NOBODY)
        yield Path(folder)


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
        yield call


def test_checksums_cover_both_files():
    checked = run("sha256sum", "--check", "SHA256SUMS", cwd=DIST, env={"LC_ALL": "C"})
    assert re.fullmatch(r"parley-\S+\.tar\.gz: OK\nparley_server-\S+\.whl: OK\n", checked)


def test_notices_name_each_library_and_are_in_the_wheel_too(root):
    needed = (ROOT / "tools/dev/packages.sh").read_text().split("core_packages")[0]
    libraries = {*re.findall(r'"(\S+-dev):', needed), "libc6-dev", "libgoogle-perftools-dev"}
    assert len(libraries) > 10
    for library in libraries:
        assert "copyright" in (root / f"notices/{library}.txt").read_text().lower()
    assert {"Apache-2.0", "LGPL-2.1"} <= set(os.listdir(root / "notices/common-licenses"))
    with zipfile.ZipFile(*DIST.glob("parley_server-*.whl")) as wheel:
        packed = {Path(name).name for name in wheel.namelist() if "/notices/" in name}
    assert packed == {path.name for path in (root / "notices").rglob("*") if path.is_file()}


def test_programs_for_debian_stay_dynamic(root):
    for program in ("parleyd", "parley"):
        assert "libcrypto.so" in run("objdump", "-p", shutil.which(program))
        assert "NEEDED" not in run("objdump", "-p", root / program)


def test_login_trusts_the_roots_of_the_system_where_red_hat_has_them(root, parley):
    (root / "password").write_text(parley("user", "add", "app", "--write", "default"))
    login = ("--password-file", "/password")
    with pytest.raises(ChildProcessError, match="certificate"):
        parley("put", "a", "1", login=login)
    (root / "etc/pki/tls/certs").mkdir(parents=True)
    (root / "etc/pki/tls/certs/ca-bundle.crt").write_text(parley("ca"))
    eventually(lambda: parley("put", "a", "1", "-c", "all", login=login))
    assert parley("get", "a", login=login).strip() == "1"


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"])
def test_import_reads_wide_text(root, parley, encoding):
    # Each length of UTF-8 is at its bounds, and the pieces of the file end inside characters.
    value = "a\x7f\x80\u07ff\u0800\ud7ff\ue000\uffff\U00010000\U0010ffff!" * 20_000
    (root / "rows.csv").write_bytes(f"\ufeffkey,value\n{encoding},{value}\n".encode(encoding))
    parley("import", "/rows.csv")
    is_equal = parley("get", encoding).rstrip("\n") == value  # pytest's diff would take minutes
    assert is_equal


@pytest.mark.parametrize(
    ("encoding", "end"),
    [
        ("utf-16-le", b"\x00\xd8a\0"),
        ("utf-16-le", b"\x00\xdca\0"),
        ("utf-16-le", b"\x00\xd8"),
        ("utf-16-le", b"a"),
        ("utf-32-le", b"\0\0\x11\0"),
        ("utf-32-le", b"\0\xd8\0\0\0\xdc\0\0"),
    ],
)
def test_import_refuses_a_broken_character(root, parley, encoding, end):
    (root / "rows.csv").write_bytes("\ufeffkey,value\nbroken,".encode(encoding) + end)
    with pytest.raises(ChildProcessError, match="with a broken character"):
        parley("import", "/rows.csv")


@pytest.fixture(scope="module")
def venv(home):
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
    env = {"PATH": os.environ["PATH"], "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": f"{home}/wheels"}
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
    forks = HANGS.replace("    pathlib", "    os.fork() or signal.pause()\n    pathlib")
    with project.start({"test_it.py": forks}) as process:
        eventually((project.folder / "pid").exists)
        process.kill()
    eventually(lambda: project.leftovers() == ["pytest"])
