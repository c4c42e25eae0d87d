"""Paths and names beyond ASCII, in processes that have no language set."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from harness import ROOT, TIMEOUT, Cluster, run

LATIN_1 = os.fsdecode(b"B\xfcro")  # This is not UTF-8.
# Without a language Python uses UTF-8, unless it is told not to.
ASCII = {"LC_ALL": "C", "PYTHONUTF8": "0"}
LOCALES = pytest.mark.parametrize("locale", [{}, ASCII], ids=["unset", "ascii"])


def run_in(folder: Path, program: str, env: dict[str, str]) -> None:
    """Runs a program with copies of the client and the plugin in that folder."""
    for package in ("api/python/parley", "tools/package/pytest_parley"):
        shutil.copytree(ROOT / package, folder / Path(package).name)
    (folder / "main.py").write_text(program, "utf-8")
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(("LANG", "LC_"))}
    env = inherited | {"PYTHONPATH": str(folder)} | env
    words = [sys.executable, "main.py"]
    ran = subprocess.run(words, cwd=folder, env=env, capture_output=True, timeout=240)
    assert ran.returncode == 0, ran.stderr.decode(errors="replace")


@pytest.mark.parametrize("name", ["Büro 项目", LATIN_1], ids=["utf-8", "latin-1"])
@LOCALES
def test_package_loads_from_any_folder(tmp_path: Path, name: str, locale: dict[str, str]) -> None:
    run_in(tmp_path / name, "import parley", locale)


LOGIN = f"""
import parley
db = parley.Client(timeout={TIMEOUT})
db.put("Schlüssel", "größer", replace=True)
assert db.get("Schlüssel").value == "größer".encode()
try:
    db.get("a", keyspace="büro")
except parley.NotWritten as error:
    assert not isinstance(error, parley.Unavailable), error
else:
    raise AssertionError("there is no such keyspace")
"""


def test_login_reads_its_files_from_any_folder(tmp_path: Path) -> None:
    (tmp_path / "secret").write_text(run("parley", "secret", "new"))
    with Cluster(tmp_path, 1, secret=tmp_path / "secret") as cluster:
        password = cluster.add_user("app", "--write")
        for name, locale in (("Büro", ASCII), (LATIN_1, {})):
            files = {
                "PARLEY_PASSWORD_FILE": (tmp_path / f"{name}.txt", password),
                "PARLEY_CA_FILE": (tmp_path / f"{name}.pem", "# für uns\n" + cluster.cli("ca")),
            }
            for path, text in files.values():
                path.write_text(text, "utf-8-sig")
            paths = {variable: str(path) for variable, (path, _) in files.items()}
            run_in(tmp_path / name, LOGIN, cluster.env | paths | locale)


PLUGIN = f"""
from pytest_parley import Cluster
with Cluster(nodes=1) as cluster:
    cluster.cli("--timeout", "{TIMEOUT}s", "put", "Schlüssel", "größer")
    assert cluster.client(timeout={TIMEOUT}).get("Schlüssel").value == "größer".encode()
    assert cluster.cli("--timeout", "{TIMEOUT}s", "get", "Schlüssel").strip() == "größer"
    assert "项目" in cluster.logs()[1], ascii(cluster.logs())
"""


@LOCALES
def test_plugin_runs_its_cluster_in_any_folder(tmp_path: Path, locale: dict[str, str]) -> None:
    temporary = tmp_path / f"项目 {LATIN_1}"
    temporary.mkdir()
    run_in(tmp_path / "Büro", PLUGIN, {"TMPDIR": str(temporary)} | locale)
    assert list(temporary.iterdir()) == []
