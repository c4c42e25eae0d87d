"""Asks the HTTP API as a client does that follows docs/use/http-rules.md."""

import json
import ssl
from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPConnection, HTTPSConnection
from typing import Any

from harness import TIMEOUT, eventually


class Api:
    """Sends each request on a new connection, with a login if it has a password."""

    def __init__(self, password: str = "", ca: str = "") -> None:
        self.password = password
        self.tls = ssl.create_default_context(cadata=ca) if ca else None

    def ask(
        self, address: str, line: str, headers: Mapping[str, str] | None = None, body: str = ""
    ) -> tuple[int, Any]:
        address = address if ":" in address else f"{address}:7404"
        sent = {"Parley-Needs": "0.6", "Accept": "application/json", **(headers or {})}
        link = HTTPConnection(address, timeout=TIMEOUT)
        if self.tls:
            link = HTTPSConnection(address, timeout=TIMEOUT, context=self.tls)
            sent["Authorization"] = f"Bearer {self.password}"
        with closing(link):
            method, path = line.split()
            link.request(method, path, body or None, sent)
            answer = link.getresponse()
            assert answer.getheader("Parley-Time")
            return answer.status, json.loads(answer.read())

    def nodes(self, address: str, query: str = "") -> dict[str, str]:
        """Returns the ids by host. It is empty while the node does not answer."""
        try:
            answer = self.ask(address, f"GET /v1/default:nodes?{query}")[1]
        except ConnectionError:
            return {}
        return {node["host"]: node["id"] for node in answer.get("nodes", ())}

    def wait_for(self, address: str, hosts: list[str], query: str = "") -> dict[str, str]:
        eventually(lambda: set(self.nodes(address, query)) == set(hosts))
        return self.nodes(address, query)
