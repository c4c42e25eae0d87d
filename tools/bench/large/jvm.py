"""The JDK, and libraries from Maven Central."""

import hashlib
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

from command import BUILD, HERE, BenchError, say

COPY_GOAL = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies"


def jdk_program(name: str) -> Path:
    homes = sorted(Path("/usr/lib/jvm").glob("*"))
    if chosen := os.environ.get("JAVA_HOME"):
        homes.insert(0, Path(chosen))
    for home in homes:
        release = home / "release"
        is_jdk = release.exists() and (home / "bin/javac").exists()
        if is_jdk and 'JAVA_VERSION="17' in release.read_text():
            return home / "bin" / name
    raise BenchError("Cassandra 5 needs a JDK 17: install one, and set JAVA_HOME")


def digest(files: Iterable[Path]) -> str:
    content = b"".join(path.read_bytes() for path in sorted(files))
    return hashlib.sha256(content).hexdigest()[:8]


def libraries(name: str) -> Path:
    """The result is a folder with the jars and classes of the subfolder `name`."""
    pom, sources = HERE / name / "pom.xml", sorted((HERE / name).glob("*.java"))
    folder = BUILD / "java" / f"{name}-{digest([pom, *sources])}"
    if (folder / "complete").exists():
        return folder
    if not shutil.which("mvn"):
        raise BenchError("there is no mvn: install Maven")
    say(f"fetching the libraries of {name} into {folder}")
    settings = ["-DincludeScope=runtime", f"-DoutputDirectory={folder}"]
    subprocess.run(
        ["mvn", "-B", "-q", "-f", pom, COPY_GOAL, *settings],
        stdout=sys.stderr,
        check=True,
    )
    if sources:
        subprocess.run(
            [jdk_program("javac"), "-cp", f"{folder}/*", "-d", folder, *sources],
            check=True,
        )
    (folder / "complete").touch()
    return folder
