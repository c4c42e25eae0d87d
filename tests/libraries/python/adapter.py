"""The Python library behind the JSON lines of docs/develop/libraries.md."""

import asyncio
import json
import sys
from collections.abc import Awaitable, Callable
from typing import Any
from uuid import UUID

import parley

Json = dict[str, Any]
unhex = bytes.fromhex
named: Json = {}
running: dict[int, asyncio.Task[None]] = {}


def seconds(ms: int) -> float:
    return ms / 1000


# The fields that become keyword arguments, with those arguments' names and conversions.
OPTIONS: dict[str, tuple[str, Callable[[Any], Any]]] = {
    **{
        name: (name, lambda same: same)
        for name in (
            *("keyspace", "level", "or_level", "replace", "absent", "version", "position"),
            *("dc", "password", "ca_file", "server_name", "max_in_flight"),
            *("reverse", "limit", "page_size", "rf", "conflicts", "separator"),
        )
    },
    **{f"{name}_ms": (name, seconds) for name in ("timeout", "retry_age", "expiry", "ttl", "wait")},
    **{name: (name, unhex) for name in ("context", "start", "stop")},
    "discover": ("learn_ring", bool),
    "op_id": ("op_id", UUID),
    "fence": ("fence", int),
    "set": ("set", lambda pairs: {unhex(f): unhex(v) for f, v in pairs.items()}),
    "add": ("add", lambda pairs: {unhex(f): int(by) for f, by in pairs.items()}),
    "remove": ("remove", lambda fields: [unhex(one) for one in fields]),
}


def options_of(line: Json) -> Json:
    return {OPTIONS[f][0]: OPTIONS[f][1](value) for f, value in line.items() if f in OPTIONS}


def values_json(result: Any) -> Json:
    return {"values": [one.data.hex() for one in result.values]}


def reply_json(reply: Any) -> Any:
    match reply:
        case None:
            return None
        case int():
            return {"number": str(reply)}
        case bytes() | str():
            return {"bytes": (reply if isinstance(reply, bytes) else reply.encode()).hex()}
        case parley.ErrorReply():
            return {"error": reply.message}
    return [reply_json(one) for one in (reply.items() if isinstance(reply, dict) else reply)]


def result_json(result: Any) -> Json:
    out: Json = {"is_degraded": parley.is_degraded(result)}
    match result:
        case int():
            out["number"] = str(result)
        case parley.Read():
            out |= values_json(result) | {"versions": [one.version for one in result.values]}
            out |= {"context": result.context.hex(), "dc": result.dc}
        case parley.Receipt():
            out |= {"version": result.version, "context": result.context.hex(), "dc": result.dc}
            out["replicas"] = [one.state for one in result.replicas]
        case parley.Applied():
            out["replies"] = reply_json(result.replies)
        case parley.CrdtMap():
            out["fields"] = {field.hex(): value.hex() for field, value in result.items()}
        case set():
            out["members"] = [one.hex() for one in result]
    return out


def error_json(error: parley.Error) -> Json:
    out: Json = {"kind": type(error).__name__, "outcome": error.outcome, "code": error.code}
    if isinstance(error, parley.ConditionFailed):
        out |= values_json(error)
    if isinstance(error, parley.OutcomeUnknown):
        out["op_id"] = error.op_id and str(error.op_id)
        out["context"] = None if error.context is None else error.context.hex()
    return out | {"message": str(error)}


def item_of(item: Json) -> parley.Put | parley.Delete:
    if "value" in item:
        return parley.Put(unhex(item["key"]), unhex(item["value"]), **options_of(item))
    return parley.Delete(unhex(item["key"]), **options_of(item))


def arguments_of(line: Json) -> list[Any]:
    """Returns the positional arguments of the calls that need no treatment of their own."""
    out: list[Any] = [unhex(line[name]) for name in ("key", "value") if name in line]
    out += [int(line["by"])] if "by" in line else []
    out += [line["name"]] if "name" in line else []
    out += [[item_of(one) for one in line["items"]]] if "items" in line else []
    out += [unhex(one) for one in line.get("members", [])]
    return out + [[unhex(word) for word in words] for words in line.get("commands", [])]


async def run_call(line: Json) -> Json:
    on: Any = named.get(line.get("on", ""))
    call, options = line["call"], options_of(line)
    key, prefix = unhex(line.get("key", "")), unhex(line.get("prefix", ""))
    match call:
        case "open":
            named[line["as"]] = parley.AsyncClient(line["endpoints"], **options)
        case "cancel":
            running[line["target"]].cancel()
        case "session":
            named[line["as"]] = on.session(line.get("token"))
        case "token":
            return {"token": on.token(), "has_bad_token": on.has_bad_token}
        case "lock":
            named[line["as"]] = lock = on.lock(key, **options)
            return result_json(await lock.acquire())
        case "is_held":
            return {"is_held": on.is_held}
        case "watch":
            named[line["as"]] = watch = on.watch(prefix, **options)
            await watch.open()
        case "next":
            event = await anext(on)
            out = {"kind": event.kind, "key": event.key.hex(), "position": on.position}
            return out | values_json(event)
        case "update":

            def merge(seen: list[bytes]) -> Any:
                has_value = "value" in line
                return b"".join(sorted(seen)) + unhex(line["value"]) if has_value else parley.Delete

            return result_json(await on.update(key, merge, **options))
        case "ids":
            return result_json((await on.ids(line["count"], key, **options)).start)
        case "get_many":
            reads = await on.get_many([unhex(one) for one in line["keys"]], **options)
            return {"reads": [result_json(one) for one in reads]}
        case "range" | "scan":
            rows = getattr(on, call)(prefix, **options)
            return {"rows": [{"key": row.key.hex()} | values_json(row) async for row in rows]}
        case "delete_range":
            return result_json(await on.delete_range(prefix, **options))
        case "keyspaces":
            return {"names": [one.name for one in await on.keyspaces()]}
        case _:
            return result_json(await getattr(on, call)(*arguments_of(line), **options))
    return {}


async def answer(number: int, call: Awaitable[Json]) -> None:
    try:
        out = {"ok": await call}
    except parley.Error as error:
        out = {"error": error_json(error)}
    except (Exception, asyncio.CancelledError) as error:
        out = {"error": {"kind": "Other", "message": repr(error)}}
    del running[number]
    print(json.dumps({"id": number} | out), flush=True)


async def main() -> None:
    while text := await asyncio.to_thread(sys.stdin.readline):
        line = json.loads(text)
        running[line["id"]] = asyncio.create_task(answer(line["id"], run_call(line)))
    for one in named.values():
        if isinstance(one, parley.AsyncClient):
            await one.close()


if __name__ == "__main__":
    asyncio.run(main())
