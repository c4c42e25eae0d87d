"""The requests that every library has to get through each failure of its node."""

import uuid
from collections import namedtuple
from functools import partial
from itertools import product

from adapters import together
from harness import eventually, new_key, router_of

# Each request finds the value 1, and has to leave these values.
REQUESTS = {
    "get": (lambda db, key, seen: db.get(key), [b"1"]),
    "put": (lambda db, key, seen: db.put(key, "2", context=seen.context), [b"2"]),
    "delete": (lambda db, key, seen: db.delete(key, context=seen.context), []),
    "update": (lambda db, key, seen: db.update(key, "2"), [b"12"]),
    "put_many": (
        lambda db, key, seen: db.put_many(
            items=[
                {"key": key, "value": "2", "context": seen.context},
                {"key": key + "2", "value": "2", "context": ""},
                {"key": key, "value": "3", "context": seen.context},
                {"key": key + "2", "value": "3", "context": ""},
            ]
        ),
        [b"2", b"3"],
    ),
    "put_if": (lambda db, key, seen: db.put_if(key, "2", version=seen.version), [b"2"]),
    "increment": (lambda db, key, seen: db.increment(key, by=1), [b"2"]),
    "batch": (
        lambda db, key, seen: db.batch(items=[{"key": k, "value": "2"} for k in (key, new_key())]),
        [b"2"],
    ),
    "batch at the key's leader": (
        lambda db, key, seen: db.batch(
            items=[{"key": key, "value": "2"}], op_id=uuid.UUID(bytes=key.encode())
        ),
        [b"2"],
    ),
}

Case = namedtuple("Case", "library request keys sends")


def key_led_by(node, db):
    def is_led(key):
        return [n.host for n in router_of(db).replicas("default", key.encode())[:1]] == [node]

    def find():
        db.get(new_key())  # The client learns the ring.
        return next(filter(is_led, (new_key() for _ in range(30))), None)

    return eventually(find)


def prepare_cases(stack, cluster, victim, libraries, timeout):
    """Gives each request keys that the victim leads, and a client that was given only the victim.

    A library on HTTP takes the nodes in turn, so it gets a key for each, and one meets the victim.
    """
    cases, db = [], stack.enter_context(cluster.client())
    for library, request in product(libraries, REQUESTS):
        count = len(cluster.nodes) if library.is_http else 1
        cases.append(Case(library, request, [key_led_by(victim, db) for _ in range(count)], []))

    def prepare(case):
        client = stack.enter_context(case.library.client([victim], timeout))
        for key in case.keys:
            client.get(key)
            seen = client.put(key, "1", context="", level="all")
            case.sends.append(partial(REQUESTS[case.request][0], client, key, seen))

    together((case[:2], partial(prepare, case)) for case in cases)
    return cases
