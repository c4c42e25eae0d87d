"""The manual's ways to install, and what `build` makes: in a new environment, with no compiler."""

import re
import shutil
import sys

import pytest

from harness import ROOT, Cluster, check_page, run

COMMANDS = re.findall("^pip .*", (ROOT / "docs/use/python.md").read_text(), re.MULTILINE)
assert len(COMMANDS) >= 3
BUILD = f"'{sys.executable}' -m build --no-isolation -o ../dist api/python && rm -r api"
COMMANDS += [f"{BUILD} && pip install ../dist/*.{kind}" for kind in ("tar.gz", "whl")]


@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: command.split()[-1])
def test_installed_package_runs_the_example_of_the_readme(tmp_path, monkeypatch, command):
    monkeypatch.delenv("PYTHONPATH")
    clone, venv = tmp_path / "clone", tmp_path / "venv"
    shutil.copytree(ROOT / "api", clone / "api", symlinks=True)
    shutil.copy(ROOT / ".gitignore", clone)
    commit = "git -c user.name=a -c user.email=a@example.org commit --no-gpg-sign -m a"
    run("sh", "-c", f"git init && git add . && {commit}", cwd=clone)
    run(sys.executable, "-m", "venv", venv)
    env = {"PIP_NO_INDEX": "1", "PIP_NO_CACHE_DIR": "1", "PIP_FIND_LINKS": f"{sys.prefix}/wheels"}
    run(
        "sh",
        "-c",
        f". ../venv/bin/activate && export CC=false CXX=false && {command}",
        env=env,
        cwd=clone,
    )
    shutil.rmtree(clone)
    assert list(venv.glob("lib/*/site-packages/parley/py.typed"))
    monkeypatch.chdir(tmp_path)
    with Cluster(tmp_path) as cluster:
        check_page("README.md", cluster.env, venv / "bin/python")
