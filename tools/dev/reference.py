#!/usr/bin/env python3
"""reference.py PROGRAMS FOLDER: writes the pages of docs/reference into FOLDER.

The pages are what the programs in the folder PROGRAMS say of themselves: their help, and the
metrics and commands of running nodes. Three lists that no program prints come from the sources.
"""

import json
import re
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, BinaryIO

SOURCE = Path(__file__).resolve().parents[2]
TIMEOUT = 90  # seconds, for each program and request
NOTICE = "<!-- `./dev reference` writes this page from the code. Do not edit it. -->"
COMMON_OPTIONS = (
    "storage.memory_bytes",
    "storage.index_memory_bytes",
    "storage.min_free_bytes",
    "storage.compaction_threads",
    "storage.scrub_interval",
    "serve.max_connections",
    "serve.max_api_connections",
    "serve.max_client_bytes",
    "serve.max_followers",
    "serve.drain",
    "replication.max_key_bytes",
    "replication.max_value_bytes",
    "replication.max_hint_bytes",
    "replication.max_hint_age",
    "repair.min_copy_rate",
    "repair.max_wan_rate",
    "purge.after",
    "membership.trash_time",
    "membership.takeover_timeout",
    "membership.max_clock_offset",
)


def output_of(*words: str | Path) -> str:
    done = subprocess.run(
        words, capture_output=True, text=True, timeout=TIMEOUT, check=False
    )
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, words))} has failed:\n{done.stderr}")
    return done.stdout


def found(pattern: str, text: str) -> list[Any]:
    """All matches. If there is none, the text has changed its form, and a list would be empty."""
    matches = re.findall(pattern, text, re.DOTALL)
    if not matches:
        sys.exit(f"reference.py finds no {pattern} in:\n{text[:1000]}")
    return matches


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [
        "| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |"
        for row in rows
    ]
    return "\n".join(
        ["| " + " | ".join(header) + " |", "|---" * len(header) + "|", *lines]
    )


def prose(text: str) -> str:
    """Keeps Markdown from taking the * of a pattern for emphasis."""
    return text.replace("*", "\\*")


@dataclass
class Help:
    """A help text, as tools/help/help_format.cpp lays it out."""

    summary: str
    usage: str
    groups: dict[str, list[tuple[str, str]]] = field(
        default_factory=dict
    )  # name and meaning
    footer: str = ""


def help_of(*words: str | Path) -> Help:
    head, *blocks = output_of(*words, "--help").rstrip("\n").split("\n\n")
    summary, usage = head.split("\nUsage: ")
    text = Help(summary, usage)
    while blocks and re.match(r"(?!Example)[^\n]+:\n  \S", blocks[0]):
        heading, entries = blocks.pop(0).split(":\n", 1)
        rows = text.groups.setdefault(heading, [])
        for entry in re.split(r"\n(?=  \S)", entries):
            # The meaning begins in column 29, on this line or the next. A long name has two lines.
            entry = re.sub(r"\n {3,28}(?=\S)", " ", entry).strip()
            name, *meaning = re.split(r"\s{2,}", entry)
            rows.append((name, " ".join(meaning)))
    text.footer = "\n\n".join(blocks)
    return text


def is_flag_group(heading: str) -> bool:
    return heading in ("Positionals", "Options")


def flag_table(text: Help) -> list[str]:
    rows = [
        (f"`{name.removesuffix(' REQUIRED').replace(',-', ', -')}`", prose(meaning))
        for heading, entries in text.groups.items()
        if is_flag_group(heading)
        for name, meaning in entries
        if name != "-h,--help"
    ]
    return [table(["argument", "meaning"], rows)] if rows else []


def verbs_of(text: Help) -> list[str]:
    return [
        name
        for heading, entries in text.groups.items()
        for name, _ in entries
        if not is_flag_group(heading) and not heading.startswith("Commands (")
    ]


def verb_sections(parley: Path, words: list[str], parent: Help) -> Iterator[str]:
    text = help_of(parley, *words)
    yield f"{'##' if len(words) == 1 else '###'} parley {' '.join(words)}"
    yield f"{text.summary}: `{text.usage}`"
    yield from flag_table(text)
    if text.footer and text.footer != parent.footer:
        yield f"```text\n{text.footer}\n```"
    for verb in verbs_of(text):
        yield from verb_sections(parley, [*words, verb], text)


def cli_page(parley: Path) -> list[str]:
    top = help_of(parley)
    index = [
        (heading, ", ".join(f"[{name}](#parley-{name})" for name, _ in entries))
        for heading, entries in top.groups.items()
        if not is_flag_group(heading)
    ]
    return [
        "# Verbs and flags of parley",
        "[The command line](../use/cli.md) introduces them. Defaults are in brackets.",
        table(["group", "verbs"], index),
        "Every verb takes these options:",
        *flag_table(top),
        *(
            part
            for verb in verbs_of(top)
            for part in verb_sections(parley, [verb], top)
        ),
    ]


def exit_codes_page(parley: Path) -> list[str]:
    listed = " ".join(found(r"the exit codes:(.*)", help_of(parley).footer)[0].split())
    daemon = (SOURCE / "tools/daemon/exit_code.h").read_text()
    return [
        "# Exit codes",
        "## parley",
        (
            "[Outcomes and retries](../concepts/outcomes.md) tells what to do after each. Code 1 "
            "also stands for other negative answers, such as a change that was aborted."
        ),
        table(["code", "meaning"], found(r"(\d+) (.+?)(?:, (?=\d)|\.$)", listed)),
        "## parleyd",
        (
            "[Troubleshoot](../operate/troubleshooting.md#when-a-node-ends-by-itself) explains "
            "the reasons that it prints."
        ),
        table(["code", "meaning"], found(r"= (\d+); +// ([^\n]+)", daemon)),
    ]


def size_text(size: int) -> str:
    """In the largest unit that divides it, so that parleyd reads the same number."""
    for unit, shift in (("TiB", 40), ("GiB", 30), ("MiB", 20), ("KiB", 10)):
        if size and size % (1 << shift) == 0:
            return f"{size >> shift}{unit}"
    return str(size)


def readable(name: str, meaning: str, value: str) -> str:
    """A default or a bound, in a form that the option accepts."""
    if "bytes" in name or "many bytes" in meaning:  # as in base/option.cpp
        return size_text(int(value))
    hours = re.fullmatch(r"(\d+)h", value)
    return f"{int(hours[1]) // 24}d" if hours and int(hours[1]) % 24 == 0 else value


def tuning_tables(parleyd: Path) -> tuple[str, str]:
    """Returns the common options, and all others."""
    rows = {}
    for line in output_of(parleyd, "--print-options").splitlines()[2:]:
        quoted, default, bounds, meaning = map(str.strip, line.split("|")[1:5])
        name = quoted.strip("`")
        ends = (readable(name, meaning, bound) for bound in bounds.split(" to "))
        rows[name] = (
            quoted,
            readable(name, meaning, default),
            " to ".join(ends),
            meaning,
        )
    header = ["option", "default", "bounds", "what it does"]
    common = [rows.pop(name) for name in COMMON_OPTIONS]
    return table(header, common), table(header, rows.values())


def options_page(parleyd: Path) -> list[str]:
    reload = (SOURCE / "tools/daemon/reload.cpp").read_text()
    live = found(r'"([^"]+)"', found(r"kLive = \{(.*?)\}", reload)[0])
    common, others = tuning_tables(parleyd)
    return [
        "# Options of parleyd",
        (
            "[Configure a node](../operate/options.md) tells how to give them as flags, as "
            "variables or in a file. Addresses, names and secrets are [settings](#settings)."
        ),
        "## Tuning options",
        (
            "These are the ones that operators usually set. With less than 8 GiB of memory, "
            "[some limits of bytes](../operate/sizing.md#memory) have lower defaults."
        ),
        common,
        "## Settings",
        "Defaults are in brackets.",
        *flag_table(help_of(parleyd)),
        "## Advanced tuning options",
        "Change these only if a measurement or a page of this manual gives you a reason.",
        others,
        "## Options that change without a restart",
        "\n".join(f"- `{name}`" for name in live),
    ]


def type_of(schema: dict[str, Any]) -> str:
    """Describes a JSON schema in a few words, with links to the named ones."""
    if "$ref" in schema:
        name, *inside = schema["$ref"].split("/")[3:]
        link = f"[{name}](#{name.lower()})"
        return f"as `{inside[-1]}` of {link}" if inside else link
    if "allOf" in schema:
        parts = [*map(type_of, schema["allOf"])]
        return " and ".join(parts + ["further fields"] * ("properties" in schema))
    if "anyOf" in schema:
        return " or ".join(map(type_of, schema["anyOf"]))
    if "enum" in schema:
        return ", ".join(f"`{value}`" for value in schema["enum"])
    if "items" in schema:
        item = type_of(schema["items"])
        return f"list of ({item})" if " or " in item else f"list of {item}"
    kind = schema.get("format", schema["type"])
    return kind if isinstance(kind, str) else " or ".join(kind)


def field_rows(schema: dict[str, Any], path: str = "") -> Iterator[Sequence[str]]:
    if "items" in schema:
        yield from field_rows(schema["items"], f"{path}[]")
    for choice in schema.get("anyOf", []):
        yield from field_rows(choice, path)
    for name, inner in schema.get("properties", {}).items():
        below = f"{path}.{name}" if path else name
        yield f"`{below}`", type_of(inner), prose(inner.get("description", ""))
        yield from field_rows(inner, below)


def fields_table(schema: dict[str, Any]) -> list[str]:
    rows = list(field_rows(schema))
    return [table(["field", "type", "meaning"], rows)] if rows else []


def bodies_of(request: dict[str, Any], responses: dict[str, Any]) -> list[str]:
    """Describes what a request sends, and the answers that it can get."""

    def forms(message: dict[str, Any]) -> str:
        return "; ".join(
            type_of(one["schema"])
            + ("" if kind == "application/json" else f" as `{kind}`")
            for kind, one in message.get("content", {}).items()
        )

    def fields(message: dict[str, Any], title: str) -> list[str]:
        as_json = message.get("content", {}).get("application/json", {})
        found = fields_table(as_json.get("schema", {}))
        return [title, *found] if found else []

    parts = []
    if body := request.get("requestBody"):
        parts += [
            f"Its body: {forms(body)}.",
            *fields(body, "In JSON, that has these fields:"),
        ]
    answers: list[tuple[list[str], dict[str, Any]]] = []
    for status, answer in request["responses"].items():
        if "$ref" in answer:
            answer = responses[answer["$ref"].split("/")[-1]]
        if same := [statuses for statuses, one in answers if one == answer]:
            same[0].append(status)
        else:
            answers.append(([status], answer))
    rows = [(", ".join(s), prose(one["description"]), forms(one)) for s, one in answers]
    parts.append(table(["status", "meaning", "body"], rows))
    for statuses, answer in answers:
        parts += fields(answer, f"The fields of the answer with {', '.join(statuses)}:")
    return parts


SHARED_HEADERS = ("Parley-Node", "Parley-Needs")


def http_page() -> list[str]:
    api = json.loads((SOURCE / "docs/openapi.json").read_text())

    def row(parameter: dict[str, Any]) -> tuple[str, str, str, str]:
        if "$ref" in parameter:
            parameter = api["components"]["parameters"][
                parameter["$ref"].split("/")[-1]
            ]
        schema = parameter["schema"]
        values = ", ".join(
            f"`{value}`" for value in schema.get("enum", schema.get("examples", []))
        )
        return (
            f"`{parameter['name']}`",
            parameter["in"],
            values,
            prose(parameter["description"]),
        )

    parts = [
        "# HTTP requests",
        (
            "[HTTP and JSON](../use/http-api.md) introduces them, and [openapi.json]"
            "(../openapi.json) describes them to tools. `HEAD` works wherever `GET` reads keys."
        ),
    ]
    shared = [api["components"]["parameters"][name] for name in SHARED_HEADERS]
    parts += [
        "## Headers of every request",
        table(["parameter", "in", "examples", "meaning"], map(row, shared)),
    ]
    for path, methods in api["paths"].items():
        for method, request in methods.items():
            if method not in ("parameters", "head"):
                rows = map(row, request["parameters"])
                parts += [
                    f"## {method.upper()} {path}",
                    request["description"],
                    table(["parameter", "in", "examples", "meaning"], rows),
                    *bodies_of(request, api["components"]["responses"]),
                ]
    headers = [
        (f"`{name}`", header["description"])
        for name, header in api["components"]["headers"].items()
    ]
    parts += [
        "## Headers of answers",
        table(["header", "meaning"], headers),
        "## Bodies",
    ]
    for name, schema in api["components"]["schemas"].items():
        text = f"{prose(schema.get('description', ''))} Its type: {type_of(schema)}."
        parts += [f"### {name}", text.strip(), *fields_table(schema)]
    return parts


def read_reply(stream: BinaryIO) -> Any:
    """One reply of the Redis protocol. An error is returned as its text."""
    line = stream.readline().decode().rstrip("\r\n")
    if line[0] == "*":
        return [read_reply(stream) for _ in range(int(line[1:]))]
    return stream.read(int(line[1:]) + 2)[:-2].decode() if line[0] == "$" else line[1:]


def ask_redis(host: str, command: str) -> Any:
    with socket.create_connection((host, 7403), TIMEOUT) as connection:
        connection.sendall(command.encode() + b"\r\n")
        with connection.makefile("rb") as stream:
            return read_reply(stream)


def ask_http(host: str, port: int, path: str) -> str:
    with closing(HTTPConnection(host, port, timeout=TIMEOUT)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


def commands_page(parley: Path, host: str) -> list[str]:
    parts = [
        "# Commands",
        "## Commands on one key",
        (
            "[Commands on one key](../use/commands.md) tells how they run. They are written here "
            "without the key, as `parley apply`, HTTP and the C++ library take them."
        ),
    ]
    for heading, entries in help_of(parley, "apply").groups.items():
        if heading.startswith("Commands ("):
            rows = [(f"`{usage}`", prose(meaning)) for usage, meaning in entries]
            parts += [f"### {heading[10:-1]}", table(["command", "effect"], rows)]
    docs = ask_redis(
        host, "COMMAND DOCS"
    )  # name, ["summary", text, "group", text], name, ...
    served = sorted(
        (group, f"`{name.upper()}`", prose(summary))
        for name, (_, summary, _, group) in zip(docs[::2], docs[1::2], strict=True)
    )
    return [
        *parts,
        "## The Redis port",
        "[Programs that speak to Redis](../use/redis.md) tells how these differ from Redis.",
        table(["group", "command", "effect"], served),
    ]


def metrics_page(parley: Path, hosts: list[str]) -> list[str]:
    # A metric with labels may appear only with its first event, so each such event happens here.
    with socket.socket(type=socket.SOCK_DGRAM) as sender:
        sender.sendto(b"PLYS, but not sealed", (hosts[0], 7401))
    output_of(parley, "-e", hosts[0], "put", "k", "v")
    output_of(parley, "-e", hosts[0], "dc", "add", "west", "--first", "east")
    ask_http(hosts[0], 7404, "/v1/status")
    ask_http(hosts[0], 7402, "/healthz")
    ask_redis(hosts[0], "LPOP k")
    metrics: dict[str, tuple[str, str, set[str]]] = {}
    for host in hosts:
        for name, meaning, kind, samples in found(
            r"# HELP (\w+) ([^\n]*)\n# TYPE \w+ (\w+)\n((?:\w[^\n]*\n)*)",
            ask_http(host, 7402, "/metrics"),
        ):
            labels = metrics.setdefault(name, (kind, meaning, set()))[2]
            labels.update(set(re.findall(r"[{,](\w+)=", samples)) - {"le"})
    rows = [
        (
            f"`{name}`",
            kind,
            ", ".join(f"`{label}`" for label in sorted(labels)),
            meaning,
        )
        for name, (kind, meaning, labels) in sorted(metrics.items())
    ]
    return [
        "# Metrics",
        (
            "[Monitor a cluster](../monitoring/README.md) tells how to scrape and read them. "
            "Those of the Redis port, of security, of faults and of data centres exist "
            "only where these are on."
        ),
        table(["metric", "type", "labels", "meaning"], rows),
    ]


@contextmanager
def running_nodes(parley: Path) -> Iterator[list[str]]:
    """The addresses of two nodes on loopback, with everything switched on that has metrics."""
    with tempfile.TemporaryDirectory(prefix="parley-reference-") as scratch:
        secret = Path(scratch, "secret")
        secret.write_text(output_of(parley, "secret", "new"))
        cluster: list[str | Path] = [
            parley,
            "cluster",
            "--dir",
            Path(scratch, "cluster"),
        ]
        try:
            output_of(
                *cluster,
                "up",
                "--nodes",
                "2",
                "--allow-faults",
                "--redis-compat",
                "--",
                "--secret-file",
                secret,
                "--insecure",
                "--api-port",
                "7404",
            )
            yield found(r"([\d.]+):7400", output_of(*cluster, "env"))
        finally:
            output_of(*cluster, "down")


def main(programs: Path, folder: Path) -> None:
    parley = programs / "parley"
    pages = {
        "cli": cli_page(parley),
        "exit-codes": exit_codes_page(parley),
        "options": options_page(programs / "parleyd"),
        "http": http_page(),
    }
    with running_nodes(parley) as hosts:
        pages["commands"] = commands_page(parley, hosts[0])
        pages["metrics"] = metrics_page(parley, hosts)
    folder.mkdir(exist_ok=True)
    for name, (title, *parts) in pages.items():
        (folder / f"{name}.md").write_text("\n\n".join([title, NOTICE, *parts]) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]))
