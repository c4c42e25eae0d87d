"""Sends the probes of availability_probes.py, each from a client that has just started."""

import http.client
import os
import re
import socket
import ssl
import subprocess
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import parley
from harness import TIMEOUT

CLUSTER_VERBS = (
    *("keyspace", "user", "login", "status", "doctor", "snapshot", "weight"),
    *("can-stop", "repair"),
)
CURSOR = re.compile(r"^\*\d\n\$\d+\n(.*)", re.MULTILINE)  # the first element of a reply


@dataclass
class Answer:
    is_ok: bool
    text: str
    written: str = ""  # "no" or "maybe", if a refusal tells

    def after(self, earlier):
        """Returns this page together with the earlier ones, or else its refusal."""
        return Answer(True, earlier.text + self.text) if self.is_ok else self


@dataclass
class Caller:
    node: str
    ca: Path
    password: str
    keyspace: str
    name: str
    folder: Path
    timeout: int  # in seconds; the Redis port has its own
    exit_code: int = 0
    context: str = ""

    def fill(self, text):
        words = {
            "KEY": f"{self.name}/a",
            "NAME": self.name,
            "SPACE": self.keyspace,
            "DIR": str(self.folder / self.name),
            "NODE": self.node,
            "CONTEXT": self.context,
            "PASSWORD": self.password,
        }
        return re.sub(rf"\b({'|'.join(words)})\b", lambda found: words[found[0]], text)

    def lines(self, request):
        return [self.fill(line) for line in ([request] if isinstance(request, str) else request)]

    def start_cli(self, line):
        words = line.split(" ")
        if words[0] not in CLUSTER_VERBS:
            at = words.index("--") if "--" in words else len(words)
            words[at:at] = ["-k", self.keyspace]
        login = {"PARLEY_PASSWORD": self.password, "PARLEY_CA_FILE": str(self.ca)}
        return subprocess.Popen(
            ["parley", "-e", self.node, "--timeout", f"{self.timeout}s", *words],
            env=os.environ | login | {"XDG_CONFIG_HOME": str(self.folder / self.name)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def cli(self, request):
        """The input follows `<`. After `&`, the next line waits for the first output."""
        started, text = [], ""
        try:
            for line in self.lines(request):
                words, _, given = line.partition(" < ")
                started.append(self.start_cli(words.removesuffix(" &")))
                if words.endswith(" &"):
                    text += started[-1].stdout.readline()
            for process in reversed(started):
                text += process.communicate(given + "\n", 2 * TIMEOUT)[0]
        except subprocess.TimeoutExpired:
            text += "it did not end"
        finally:
            for process in started:
                process.kill()
                process.wait()
        code = max(abs(process.returncode) for process in started)
        # The code 4 of `parley lock` says only that its command has not run.
        written = "maybe" if code == 5 or "may be taken" in text else "no" if code == 4 else ""
        return Answer(code == self.exit_code, f"exit {code}: {text}", written)

    def library(self, call):
        login = {"password": self.password, "ca_file": self.ca}
        with parley.Client(self.node, keyspace=self.keyspace, timeout=self.timeout, **login) as db:
            try:
                return Answer(True, repr(call(db, self.fill("KEY"), self.name)))
            except parley.Error as error:
                return Answer(False, str(error), "maybe" if error.outcome == "unknown" else "no")

    def http(self, request):
        answers = [self.one_http(*line.split(" ", 2)) for line in self.lines(request)]
        return min(answers, key=lambda answer: answer.is_ok)

    def one_http(self, method, path, body=None):
        """A list of keys is followed to its end, since a busy node ends a page early."""
        answer, cursor = self.http_page(method, path, body)
        while answer.is_ok and cursor != "0":
            page, cursor = self.http_page(method, f"{path}&from={cursor}", body)
            answer = page.after(answer)
        return answer

    def http_page(self, method, path, body):
        if path.startswith("/"):
            link = http.client.HTTPConnection(self.node, 7402, timeout=TIMEOUT)
        else:
            trust = ssl.create_default_context(cafile=self.ca)
            link = http.client.HTTPSConnection(self.node, 7404, timeout=TIMEOUT, context=trust)
            if ":watch" not in path:
                path += f"{'&' if '?' in path else '?'}timeout={self.timeout}s"
            path = f"/v1/{path}"
        with closing(link):
            link.request(method, path, body, {"Authorization": f"Bearer {self.password}"})
            reply = link.getresponse()
            is_stream = reply.getheader("Content-Type", "").startswith("text/event-stream")
            text = "the events begin" if is_stream else reply.read().decode()
        # A request for many keys reports its failures inside an answer of 200.
        is_ok = reply.status == 200 and '"error"' not in text
        written = {503: "no", 504: "maybe"}.get(reply.status, "")
        return Answer(is_ok, f"{reply.status} {text}", written), reply.getheader("Parley-Next", "0")

    def redis(self, request):
        """A list of keys, which has to be the last line, is followed to its end as over HTTP."""
        lines = self.lines(request)
        answer = page = self.redis_lines(lines)
        listing = re.fullmatch(r"(SCAN|PARLEY\.COUNT) 0 (.*)", lines[-1])
        while listing and page.is_ok and (cursor := CURSOR.search(page.text)[1]) != "0":
            page = self.redis_lines([f"{listing[1]} {cursor} {listing[2]}"])
            answer = page.after(answer)
        return answer

    def redis_lines(self, lines):
        """A library would hide the first word of an error, so this speaks the protocol itself."""
        login = [f"AUTH {self.password}", f"SELECT {self.keyspace.removeprefix('db')}"]
        sent = ""
        for line in [*login, *lines, "QUIT"]:
            words = line.split(" ")
            sent += f"*{len(words)}\r\n" + "".join(f"${len(w)}\r\n{w}\r\n" for w in words)
        trust = ssl.create_default_context(cafile=self.ca)
        plain = socket.create_connection((self.node, 7403), TIMEOUT)
        with trust.wrap_socket(plain, server_hostname=self.node) as link:
            link.sendall(sent.encode())
            text = link.makefile(errors="replace").read()
        if not (error := re.search("^-[A-Z].*", text, re.MULTILINE)):
            return Answer(True, text)
        written = re.search(r"written=(\w+)", error[0])
        return Answer(False, error[0], written[1] if written else "")
