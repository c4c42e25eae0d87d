"""The requests that both clients have to get through each failure of their node."""

import uuid
from collections import namedtuple
from functools import partial
from itertools import product

import parley
from cpp_client import CppClient
from harness import eventually, new_key, router_of

CLIENTS = {"Python": parley.Client, "C++": CppClient}

# Each request finds the value 1, and has to leave these values.
REQUESTS = {
    "get": (lambda db, key, seen: db.get(key), [b"1"]),
    "put": (lambda db, key, seen: db.put(key, "2", context=seen.context), [b"2"]),
    "delete": (lambda db, key, seen: db.delete(key, context=seen.context), []),
    "update": (lambda db, key, seen: db.update(key, lambda old: old[0] + b"2"), [b"12"]),
    "put_many": (
        lambda db, key, seen: db.put_many(
            [
                parley.Put(key, "2", context=seen.context),
                parley.Put(key + "2", "2", context=b""),
                parley.Put(key, "3", context=seen.context),
                parley.Put(key + "2", "3", context=b""),
            ]
        ),
        [b"2", b"3"],
    ),
    "put_if": (lambda db, key, seen: db.put_if(key, "2", version=seen.version), [b"2"]),
    "increment": (lambda db, key, seen: db.increment(key), [b"2"]),
    "batch": (lambda db, key, seen: db.batch({key: "2", new_key(): "2"}), [b"2"]),
    "batch at the key's leader": (
        lambda db, key, seen: db.batch({key: "2"}, op_id=uuid.UUID(bytes=key.encode())),
        [b"2"],
    ),
}


Case = namedtuple("Case", "language request key send")


def key_led_by(node, db):
    def is_led(key):
        db.get(key)
        return [n.host for n in router_of(db).replicas("default", key.encode())[:1]] == [node]

    return eventually(lambda: next(filter(is_led, (new_key() for _ in range(9))), None))


def prepare_cases(stack, cluster, victim, timeouts):
    """Gives each request a key that the victim leads, and a client that was given only it."""
    cases, db = [], stack.enter_context(cluster.client())
    for language, request in product(CLIENTS, REQUESTS):
        client = stack.enter_context(CLIENTS[language]([victim], timeout=timeouts[language]))
        key = key_led_by(victim, client if language == "Python" else db)
        client.get(key)
        send = partial(REQUESTS[request][0], client, key, client.put(key, "1", level="all"))
        cases.append(Case(language, request, key, send))
    return cases
