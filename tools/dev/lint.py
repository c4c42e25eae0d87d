"""lint.py BUILD JOBS [COMMIT]: clang-tidy over the C++ files that changed since COMMIT, or all.

It fails if it finds anything in these files, and says each finding once. With a commit, only the
lines that changed count, apart from what has become unused, and it leaves out each file that has
been clean with the same content, in any clone. BUILD has to hold the generated headers.

Most of the time for one source goes into the headers that it includes. So if there are many, those
that the build compiles as one are linted as one, after precompiled headers of the libraries.
"""

import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Container
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass, replace
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import Self

CLANG_TIDY, CLANG = "clang-tidy-22", "clang++-22"
ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "parley/lint"
MAX_UNUSED_SECONDS = 30 * 24 * 3600

# Up to so many sources are linted one by one, which also finds a missing #include.
MAX_SINGLE_SOURCES = 10

LIBRARY_HEADERS = """
    algorithm array atomic bit charconv chrono condition_variable deque filesystem fstream
    functional future list map memory mutex numeric optional set span sstream string thread tuple
    unordered_map variant vector fmt/format.h nlohmann/json.hpp capnp/rpc-twoparty.h
    capnp/serialize.h kj/compat/http.h
"""
COMMON_FLAGS = [
    "-std=c++23",
    "-DFMT_SHARED",
    f"-I{ROOT}",
    "-Wno-unknown-warning-option",
    "-Wreserved-identifier",
]
PLACE = re.compile(r"^(/[^:\n]+):(\d+)(?=:\d+: )", re.MULTILINE)
MARGIN = re.compile(r"^ *\d+ \|", re.MULTILINE)
FINDING = re.compile(r"^(?=(?:/[^:\n]+:\d+:\d+: )?(?:warning|error): )", re.MULTILINE)


type Lines = dict[str, Container[int]]  # by file


@dataclass
class Unit:
    """Sources that compile as one, each with the text that the compiler gets for it."""

    texts: dict[str, str]
    flags: list[str]

    def only(self, sources: set[str]) -> Self:
        texts = {name: text for name, text in self.texts.items() if name in sources}
        return replace(self, texts=texts)


def say(text: str) -> None:
    print(f"\033[1m==>\033[0m {text}", file=sys.stderr, flush=True)


def output_of(*command: str) -> str:
    return subprocess.check_output(command, text=True, stdin=subprocess.DEVNULL)


def relative(path: str) -> str:
    return os.path.realpath(path).removeprefix(f"{ROOT}/")


@cache
def text_of(name: str) -> str:
    return Path(name).read_text()


def listed_files(*options: str) -> set[str]:
    names = output_of(
        "git", "ls-files", "--others", "--exclude-standard", *options, "*.h", "*.cpp"
    )
    return {name for name in names.splitlines() if Path(name).exists()}


def all_lines(files: set[str]) -> Lines:
    return {name: range(sys.maxsize) for name in files}


def changed_lines(commit: str) -> Lines:
    """A file that was moved, or whose includes followed a move, has no new code."""
    options = "--find-renames --diff-filter=AMR --unified=0 --no-prefix --no-ext-diff --no-color"
    diff = output_of("git", "diff", *options.split(), commit, "--", "*.h", "*.cpp")
    changed: dict[str, set[int]] = {}
    name, hunk = "", range(0)
    for line in diff.splitlines():
        if line.startswith("+++ "):
            name = line[4:]
        elif head := re.match(r"@@ \S+ \+(\d+)(?:,(\d+))?", line):
            hunk = range(int(head[1]), int(head[1]) + int(head[2] or 1))
        elif re.match(r'(?!--- |.#include ")[-+]', line):
            changed.setdefault(name, set()).update(hunk)
    return {**changed, **all_lines(listed_files())}


@cache
def included_by(name: str) -> set[str]:
    named = re.findall(r'^#include "(.*)"', text_of(name), re.MULTILINE)
    return {header for header in named if Path(header).exists()}


@cache
def headers_of(name: str) -> set[str]:
    """The headers of the tree that a file includes, perhaps through others."""
    found: set[str] = set()
    pending = [name]
    while pending:
        new = included_by(pending.pop()) - found
        found |= new
        pending += new
    return found


def read_groups(folder: Path, files: list[str]) -> dict[str, str]:
    """The text of each group of tests. Ninja would write it only after building the libraries."""
    targets = [os.path.relpath(os.path.realpath(file), folder) for file in files]
    ask = ["ninja", "-C", str(folder), "-t", "commands", "-s"]
    texts = {}
    for command in output_of(*ask, *targets).splitlines() if targets else []:
        words = shlex.split(command)
        out, *arguments = words[words.index("-v") + 1 :]
        text = output_of("awk", "-v", "out=/dev/stdout", *arguments)
        texts[out.removeprefix("out=")] = text
    return texts


def read_unit(file: str, command: str, groups: dict[str, str]) -> Unit:
    words = shlex.split(command)
    flags = []
    for word, following in pairwise(words):
        if word in ("-isystem", "-include"):
            flags += [word, following]
        elif word.startswith(("-D", "-I", "-W")) and word != "-Werror":
            flags.append(word)
    if file in groups:
        _, *parts = re.split(r'^#line 1 "(.*)"\n', groups[file], flags=re.MULTILINE)
        return Unit(dict(zip(parts[::2], parts[1::2])), flags)
    paths = (
        re.findall('#include "(.*)"', text_of(file)) if "/Unity/" in file else [file]
    )
    # Generated sources are not linted, and may not be there yet.
    names = [relative(path) for path in paths if Path(path).exists()]
    return Unit({name: text_of(name) for name in names}, flags)


def read_units(
    folder: Path, entries: list[dict[str, str]], files: set[str]
) -> list[Unit]:
    """Each of these files that the build compiles is in one of the units."""
    compiled = [entry["file"] for entry in entries]
    groups = read_groups(
        folder, [file for file in compiled if re.search(r"_group\d+\.cpp$", file)]
    )
    units, unplaced = [], set(files)
    for entry in entries:
        units.append(read_unit(entry["file"], entry["command"], groups).only(unplaced))
        unplaced -= units[-1].texts.keys()
    return units


def sources_for(files: set[str], sources: set[str]) -> set[str]:
    """A header is linted with a source that includes it, if possible with its own."""
    chosen = files & sources
    covered = set[str]().union(*map(headers_of, chosen))
    for header in sorted(files - sources):
        if header in covered:
            continue
        candidates = [header.removesuffix(".h") + ".cpp", *sorted(sources)]
        for source in candidates:
            if source in sources and header in headers_of(source):
                chosen.add(source)
                covered |= headers_of(source)
                break
    return chosen


@cache
def checker() -> str:
    version = re.findall(".*version.*", output_of(CLANG_TIDY, "--version"))
    return f"{version}{text_of('.clang-tidy')}{text_of(__file__)}"


def clean_mark(name: str) -> Path:
    """An empty file whose existence says that this content was clean."""
    content = f"{checker()}{name}{text_of(name)}"
    return CACHE / hashlib.sha256(content.encode()).hexdigest()


def library_flags(compiler: str) -> list[str]:
    """Makes clang read the C++ library of the build's compiler."""
    command = [compiler, "-E", "-v", "-xc++", os.devnull]
    told = subprocess.run(command, capture_output=True, text=True, check=True).stderr
    folders = re.findall(r"^ (/\S*/c\+\+\S*)$", told, re.MULTILINE)
    return ["-nostdinc++", *(f"-isystem{folder}" for folder in folders)]


class Linter:
    def __init__(self, scratch: Path, compiler: str) -> None:
        scratch.mkdir(exist_ok=True)
        self.scratch = scratch
        self.flags = [*COMMON_FLAGS, *library_flags(compiler)]

    def precompile(self, kind: str) -> None:
        headers = ["runtime/kj_string_equality.h", *LIBRARY_HEADERS.split()]
        if kind == "tests":
            headers.append("tests/precompiled.h")
        file = self.scratch / f"{kind}.h"
        file.write_text("".join(f"#include <{header}>\n" for header in headers))
        options = ["-fpch-instantiate-templates", "-xc++-header", "-w"]
        output_of(CLANG, *self.flags, *options, str(file), "-o", f"{file}.pch")

    def run(self, file: Path, flags: list[str]) -> list[str]:
        command = [CLANG_TIDY, "--quiet", "--config-file=.clang-tidy", str(file), "--"]
        ran = subprocess.run(
            [*command, *self.flags, *flags], capture_output=True, text=True, check=False
        )
        findings = FINDING.split(ran.stdout)[1:]
        if ran.returncode != 0 and not findings:
            return [
                f"error: clang-tidy failed on {file} [clang-diagnostic-error]\n{ran.stderr}"
            ]
        return findings

    def lint_singly(self, unit: Unit) -> list[str]:
        return [
            found for name in unit.texts for found in self.run(ROOT / name, unit.flags)
        ]

    def lint_joined(self, unit: Unit) -> list[str]:
        """The texts are copied into one file, since some checks leave out what is included."""
        places, lines = [], []
        for name, text in unit.texts.items():
            for number, line in enumerate(text.split("\n"), 1):
                places.append(f"{ROOT / name}:{number}")
                lines.append(line)
        file = self.scratch / min(unit.texts).replace("/", "-")
        file.write_text("\n".join(lines))
        headers = self.scratch / f"{kind_of(unit)}.h.pch"
        findings = self.run(file, ["-include-pch", str(headers), *unit.flags])
        # The names of the precompiled headers may be in the way.
        if is_broken(findings):
            say(
                f"linting {' '.join(unit.texts)} one by one, after: {findings[0].splitlines()[0]}"
            )
            return self.lint_singly(unit)

        def original(place: re.Match[str]) -> str:
            return places[int(place[2]) - 1] if place[1] == str(file) else place[0]

        return [PLACE.sub(original, MARGIN.sub("      |", found)) for found in findings]


def kind_of(unit: Unit) -> str:
    has_tests = any("tests/catch.h" in headers_of(name) for name in unit.texts)
    return "tests" if has_tests else "libraries"


def is_broken(findings: list[str]) -> bool:
    return any("[clang-diagnostic-error]" in found for found in findings)


def file_of(finding: str) -> str:
    return relative(finding.partition(":")[0])


def counts(finding: str, lines: Lines) -> bool:
    head, place = finding.partition("\n")[0], PLACE.match(finding)
    if place is None or file_of(head) not in lines:
        return is_broken([finding])
    is_changed = int(place[2]) in lines[file_of(head)]
    return is_changed or "-unused-" in head or is_broken([finding])


def lint(linter: Linter, units: list[Unit], lines: Lines, jobs: int) -> bool:
    """Prints the findings in the judged files, and marks those that have none."""
    judged = set(lines)
    sources = [(name, unit) for unit in units for name in unit.texts]
    said: set[str] = set()
    seen_headers: set[str] = set()
    with ThreadPoolExecutor(jobs) as pool:
        if len(sources) <= MAX_SINGLE_SOURCES:
            check, units = (
                linter.lint_singly,
                [unit.only({name}) for name, unit in sources],
            )
        else:
            check = linter.lint_joined
            list(pool.map(linter.precompile, set(map(kind_of, units))))
        longest_first = sorted(units, key=lambda unit: -len(unit.texts))
        running = {pool.submit(check, unit): unit for unit in longest_first}
        for done in as_completed(running):
            unit, findings = running[done], done.result()
            counted = [one for one in findings if counts(one, lines)]
            new = {found.partition("\n")[0]: found for found in counted}
            new = {head: found for head, found in new.items() if head not in said}
            said.update(new)
            print(*new.values(), sep="", end="", flush=True)
            faulty = set(map(file_of, new))
            # A finding in a header counts against the first unit that has it, so it comes again.
            if faulty <= unit.texts.keys() and not is_broken(findings):
                for name in judged & unit.texts.keys() - faulty:
                    clean_mark(name).touch()
                seen_headers.update(*map(headers_of, unit.texts))
    for header in judged & seen_headers - set(map(file_of, said)):
        clean_mark(header).touch()
    return not said


def main(build: str, jobs: str, commit: str = "") -> int:
    folder = Path(build).resolve()
    os.chdir(ROOT)
    CACHE.mkdir(parents=True, exist_ok=True)
    for mark in CACHE.iterdir():
        if mark.stat().st_mtime < time.time() - MAX_UNUSED_SECONDS:
            mark.unlink(missing_ok=True)

    entries = json.loads((folder / "compile_commands.json").read_text())
    files = listed_files("--cached")
    units = read_units(folder, entries, files)
    judged, due = all_lines(files), files
    if commit:
        judged = changed_lines(commit)
        due = {name for name in judged if not clean_mark(name).exists()}
    sources = sources_for(due, {name for unit in units for name in unit.texts})
    units = [part for unit in units if (part := unit.only(sources)).texts]
    since = (
        f"what has changed since {commit[:8]} and is not known as clean"
        if commit
        else "all"
    )
    say(f"clang-tidy over {len(sources)} sources, for {since}")
    linter = Linter(folder / "lint", shlex.split(entries[0]["command"])[0])
    return 0 if lint(linter, units, judged, int(jobs)) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
