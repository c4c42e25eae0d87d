"""A client of the Service, which writes new keys and reads earlier ones at quorum."""

import itertools
import random
import ssl
import threading
import time
from http.client import HTTPException, HTTPSConnection

from controller import Controller


class Load(threading.Thread):
    """It repeats a request only if a node sheds load, or if the pod asked has ended by itself."""

    def __init__(self, controller: Controller, root: str, password: str) -> None:
        super().__init__(daemon=True)
        self.controller = controller
        self.tls = ssl.create_default_context(cadata=root)
        self.headers = {"Authorization": f"Bearer {password}"}
        self.links: dict[str, HTTPSConnection] = {}
        self.random = random.Random(1)
        self.acknowledged: list[str] = []  # each key is its own value
        self.violations: list[str] = []
        self.may_fail = False

    def run(self) -> None:
        for key in (f"key-{i}" for i in itertools.count()):
            if self.ask("PUT", key):
                self.acknowledged.append(key)
            if self.acknowledged:
                self.ask("GET", self.random.choice(self.acknowledged))
            time.sleep(0.1)

    def ask(self, method: str, key: str) -> bool:
        may_fail, address, status, body = (
            self.may_fail,
            "",
            0,
            "the Service has no endpoint",
        )
        for _ in range(10):
            endpoints = self.controller.endpoints
            for gone in set(self.links) - set(endpoints):
                self.links.pop(gone).close()
            if not endpoints:
                break
            address = self.random.choice(endpoints)
            status, body = self.send(address, method, key)
            has_ended = address in self.controller.ending and (
                status == 0 or "not_ready" in body
            )
            if not has_ended and '"overloaded"' not in body:
                break
            time.sleep(0.2)
        is_wrong = method == "GET" and status in (200, 404, 409) and body != key
        if is_wrong or not (status == 200 or may_fail or self.may_fail):
            self.violations.append(
                f"{time.strftime('%T')} {method} {key} at {address}: {status} {body}"
            )
        return status == 200

    def send(self, address: str, method: str, key: str) -> tuple[int, str]:
        if address not in self.links:
            port = self.controller.platform.ports["api"]
            self.links[address] = HTTPSConnection(
                address, port, timeout=11, context=self.tls
            )
        link = self.links[address]
        try:
            path = f"/v1/default/{key}?level=quorum&timeout=10s"
            link.request(method, path, key if method == "PUT" else None, self.headers)
            answer = link.getresponse()
            return answer.status, answer.read().decode()
        except (OSError, HTTPException) as error:
            link.close()
            return 0, repr(error)
