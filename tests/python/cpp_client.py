"""The C++ client behind the calls of the Python client, so that one table can test both."""

import json
import uuid
from functools import partialmethod
from subprocess import PIPE, Popen
from types import SimpleNamespace

import parley


def to_hex(value):
    return value.hex if isinstance(value, uuid.UUID) else value.hex()


class CppClient:
    def __init__(self, endpoints, timeout=2, learn_ring=True, keyspace="default"):
        words = [",".join(endpoints), str(int(timeout * 1000)), str(int(learn_ring)), keyspace]
        self.process = Popen(["cpp_client", *words], stdin=PIPE, stdout=PIPE, text=True)
        assert json.loads(self.process.stdout.readline()) == "ready"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.communicate()
        assert self.process.returncode == 0

    def exchange(self, **fields):
        print(json.dumps(fields, default=to_hex), file=self.process.stdin, flush=True)
        result = self.last = json.loads(self.process.stdout.readline())
        if "error" in result:
            kind = parley.OutcomeUnknown if result["unknown"] else parley.NotWritten
            raise kind("C++", result["error"])
        return SimpleNamespace(**result | {"context": bytes.fromhex(result.get("context", ""))})

    def call(self, call, key, value="", **options):
        return self.exchange(call=call, key=key, value=value, **options)

    get = partialmethod(call, "get")
    put = partialmethod(call, "put")
    delete = partialmethod(call, "delete")
    put_if = partialmethod(call, "put_if")
    increment = partialmethod(call, "increment")

    def update(self, key, function):
        values = self.call("update", key).values
        return self.exchange(value=function([value.encode() for value in values]))

    def put_many(self, puts):
        items = [{"key": put.key, "value": put.value, "context": put.context} for put in puts]
        return self.exchange(call="put_many", items=items)

    def batch(self, writes, **options):
        items = [{"key": key, "value": value} for key, value in writes.items()]
        return self.exchange(call="batch", items=items, **options)
