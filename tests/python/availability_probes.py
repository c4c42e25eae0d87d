"""One request for each cell of the table in docs/concepts/availability.md.

Each probe has keys of its own. In its requests, NAME stands for a fresh name, KEY for the key
NAME/a, SPACE for the keyspace, DIR for a folder, and NODE for the node that is cut off.
CONTEXT stands for the bytes that `prepare` has returned. A list is a sequence of requests.
"""

from collections.abc import Callable
from dataclasses import dataclass

import parley

# The Redis port reaches a keyspace by the number in its name.
KEYSPACES = {
    "db1": "--read one --write one --separator / --feed 1MiB",
    "db2": "--read one --write one --conflicts lww --ttl 1d",
    "db3": "--read quorum --write quorum --separator /",
    "db4": "--read one --write one --ttl 1d",
}
ONE, LWW, QUORUM, WITH_TTL = KEYSPACES
UNUSED = "db5"


def plain(db, name):
    db.put(f"{name}/a", "stored", expiry=3600, context=b"")


def siblings(db, name):
    for value in "stored", "other":
        db.put(f"{name}/a", value, context=b"")


def command(*words):
    return lambda db, name: db.apply(f"{name}/a", words)


def keyspace(db, name):
    db.create_keyspace(name, read_level="one", write_level="one", ttl=24 * 3600)


@dataclass
class Probe:
    cli: str | list[str] | None = None
    library: Callable | None = None  # It takes a client, KEY and NAME.
    http: str | list[str] | None = None  # the method, the path, and perhaps a body
    redis: str | list[str] | None = None
    keyspace: str = ONE
    prepare: Callable | str | None = plain  # a call or command line that runs before the cut
    shows: str = ""  # a pattern that a successful answer has to contain
    writes: bool = False
    is_admin: bool = False
    refusal_timeout: int = 5  # A refusal takes so long while node or client wait for the others.
    exit_code: int = 0  # of a command line that has done its job


def commands(words, **more):
    """The same command on one key, on every port."""
    verb, *arguments = words.split()
    listed = ",".join(f'"{word}"' for word in words.split())
    is_own = verb in ("ADD", "ADDMEMBER", "REMOVEMEMBER", "MEMBERS") or verb.endswith("FIELD")
    ports = {
        "cli": f"apply KEY {words}",
        "library": lambda db, key, _: db.apply(key, words.split()).replies,
        "http": f'POST SPACE/KEY {{"commands":[[{listed}]]}}',
        "redis": " ".join([f"PARLEY.{verb}" if is_own else verb, "KEY", *arguments]),
    }
    return Probe(**ports | {"prepare": None, "writes": True} | more)


def get(**more):
    return Probe(
        "get KEY", lambda db, key, _: db.get(key).value, "GET SPACE/KEY", "GET KEY", **more
    )


def put(**more):
    return Probe(
        "put KEY new",
        lambda db, key, _: db.put(key, "new"),
        "PUT SPACE/KEY new",
        "SET KEY new",
        writes=True,
        **more,
    )


def expire(seconds, **more):
    return Probe(
        f"expire KEY {seconds}s",
        lambda db, key, _: db.expire(key, seconds),
        f"PATCH SPACE/KEY?ttl={seconds}s",
        [f"EXPIRE KEY {seconds}", f"GETEX KEY EX {seconds + 60}"],
        writes=True,
        **more,
    )


def scan(**more):
    return Probe(
        "scan --prefix NAME/",
        lambda db, _, name: [row.key for row in db.scan(f"{name}/", wants="keys")],
        "GET SPACE?prefix=NAME/",
        "SCAN 0 MATCH NAME/*",
        shows="NAME/a",
        **more,
    )


def count_keys(db, _, name):
    total, cursor = 0, b""
    while cursor is not None:
        page = db.scan_page(f"{name}/", cursor=cursor, wants="count")
        total, cursor = total + page.count, page.cursor
    return total


def lock(db, _, name):
    db.lock(name, auto_renew=False).acquire(wait=0)


def watch(db, _, name):
    with db.watch(f"{name}/", position="start") as events:
        return next(event for event in events if event.kind == "put")


def hear(db, _, name):
    with db.subscribe(name) as messages:
        db.publish(name, "news")
        return next(messages)


PROBES = {
    "read a key": get(shows="stored"),
    "write a key": put(),
    "delete a key": Probe(
        "del KEY", lambda db, key, _: db.delete(key), "DELETE SPACE/KEY", "DEL KEY", writes=True
    ),
    "resolve siblings": Probe(
        "put KEY merged --replace",
        lambda db, key, _: db.update(key, b"".join),
        "PUT SPACE/KEY?replace merged",
        "PARLEY.SET KEY merged REPLACE",
        prepare=siblings,
        writes=True,
    ),
    "write where the last writer wins": put(keyspace=LWW),
    "write at any": Probe(
        "put KEY new -c any",
        lambda db, key, _: db.put(key, "new", level="any"),
        "PUT SPACE/KEY?level=any new",
        ["PARLEY.LEVEL WRITE any", "SET KEY new"],
        keyspace=QUORUM,
        writes=True,
    ),
    "read at quorum": get(keyspace=QUORUM),
    "read at quorum, falling back to one": Probe(
        "get KEY --or one",
        lambda db, key, _: db.get(key, or_level="one").value,
        "GET SPACE/KEY?or=one",
        keyspace=QUORUM,
        shows="stored",
    ),
    "write at quorum": put(keyspace=QUORUM),
    "read in a session whose state this side has": Probe(
        "get KEY --at-least CONTEXT",
        lambda db, key, _: db.get(key, at_least=[db.get(key).context]).value,
        'POST SPACE {"requests":[{"key":"KEY","at_least":["CONTEXT"]}]}',
        prepare=lambda db, name: db.put(f"{name}/a", "stored", context=b"").context,
        shows="stored",
    ),
    "read many keys": Probe(
        library=lambda db, key, name: [read.value for read in db.get_many([key, name])],
        http='POST SPACE {"requests":[{"method":"GET","key":"KEY"},{"method":"GET","key":"NAME"}]}',
        redis="MGET KEY NAME",
        shows="stored",
    ),
    "write many keys, each by itself": Probe(
        library=lambda db, key, name: db.put_many({key: "1", name: "2"}),
        http='POST SPACE {"requests":[{"key":"KEY","value":"1"},{"key":"NAME","value":"2"}]}',
        redis="MSET KEY 1 NAME 2",
        writes=True,
    ),
    "count a write's copies with WAIT": Probe(
        redis=["SET KEY new", "WAIT 1 100"], shows=r"\n:0\n", writes=True
    ),
    "write an atomic batch": Probe(
        'batch - < {"key":"KEY","value":"1"}\n{"key":"NAME","value":"2"}',
        lambda db, key, name: db.batch({key: "1", name: "2"}),
        'POST SPACE:batch {"key":"KEY","value":"1"}\n{"key":"NAME","value":"2"}',
        ["MULTI", "SET KEY 1", "SET NAME 2", "EXEC"],
        writes=True,
    ),
    "write with a TTL": Probe(
        "put KEY new --ttl 1h",
        lambda db, key, _: db.put(key, "new", expiry=3600),
        "PUT SPACE/KEY?ttl=1h new",
        "SETEX KEY 3600 new",
        writes=True,
    ),
    "read a TTL": Probe(
        "ttl KEY -o json",
        lambda db, key, _: db.get(key).values[0].ttl,
        "GET SPACE/KEY?format=json",
        "TTL KEY",
        shows=r"\b3[0-5]\d\d(\d\d\d)?\b",
    ),
    "lengthen a TTL": expire(7200),
    "remove a TTL": Probe(
        "expire KEY never",
        lambda db, key, _: db.expire(key, parley.NEVER),
        "PATCH SPACE/KEY?ttl=never",
        "PERSIST KEY",
        writes=True,
    ),
    "shorten a TTL": expire(1800),
    "give a TTL to a value that has none": expire(
        1800, prepare=lambda db, name: db.put(f"{name}/a", "stored", context=b"")
    ),
    "add to a CRDT counter": commands(
        "ADD 5", cli="counter add KEY 5", prepare=command("ADD", 4700), shows="4705"
    ),
    "create a CRDT in a keyspace with a TTL": commands(
        "ADD 5", cli="counter add KEY 5", keyspace=WITH_TTL
    ),
    "add to a CRDT set": commands("ADDMEMBER lamp", cli="crdt-set add KEY lamp"),
    "remove from a CRDT set": commands(
        "REMOVEMEMBER lamp", cli="crdt-set remove KEY lamp", prepare=command("ADDMEMBER", "lamp")
    ),
    "set a field of a CRDT map": commands("SETFIELD name Ann", cli="crdt-map set KEY name Ann"),
    "add to a field of a CRDT map": commands(
        "ADDTOFIELD n 5",
        cli="crdt-map add KEY n 5",
        prepare=command("ADDTOFIELD", "n", 4700),
        shows="4705",
    ),
    "remove a field of a CRDT map": commands(
        "REMOVEFIELD n", cli="crdt-map remove KEY n", prepare=command("SETFIELD", "n", 1)
    ),
    "delete a CRDT": Probe(
        "del KEY",
        lambda db, key, _: db.delete(key),
        "DELETE SPACE/KEY",
        "DEL KEY",
        prepare=command("ADD", 100),
        writes=True,
    ),
    "read a CRDT": commands(
        "MEMBERS",
        cli="crdt-set get KEY",
        library=lambda db, key, _: db.members(key),
        prepare=command("ADDMEMBER", "lamp"),
        shows="lamp",
        writes=False,
    ),
    "update a CRDT at quorum": commands("ADD 5", cli="counter add KEY 5", keyspace=QUORUM),
    "read a range": Probe(
        "range NAME/",
        lambda db, _, name: [row.value for row in db.range(f"{name}/")],
        "GET SPACE:range?prefix=NAME/",
        "PARLEY.RANGE NAME/",
        shows="stored",
    ),
    "delete a range": Probe(
        "range NAME/ --delete --yes",
        lambda db, _, name: db.delete_range(f"{name}/"),
        "DELETE SPACE:range?prefix=NAME/",
        "PARLEY.DELRANGE NAME/",
        writes=True,
    ),
    "list keys": scan(),
    "list keys with their values": Probe(
        library=lambda db, _, name: [row.value for row in db.scan(f"{name}/")],
        http="GET SPACE?values&prefix=NAME/",
        shows="stored",
    ),
    "count keys": Probe(
        "count --prefix NAME/",
        count_keys,
        "GET SPACE?count&prefix=NAME/",
        ["DBSIZE", "PARLEY.COUNT 0 MATCH NAME/*"],
        keyspace=LWW,
        shows=r"\b1\b",
    ),
    "list keys at quorum": scan(keyspace=QUORUM),
    "write under a condition": Probe(
        "put KEY new --if-absent",
        lambda db, key, _: db.put_if(key, "new", absent=True),
        'POST SPACE/KEY {"commands":[["IFABSENT"],["PUT","new"]]}',
        "SET KEY new NX",
        prepare=None,
        writes=True,
    ),
    "begin a transaction with WATCH": Probe(redis="WATCH KEY"),
    "run several commands on one key as a whole": Probe(
        library=lambda db, key, _: db.apply(key, ["APPEND", "1"], ["APPEND", "2"]),
        http='POST SPACE/KEY {"commands":[["APPEND","1"],["APPEND","2"]]}',
        redis=["MULTI", "APPEND KEY 1", "APPEND KEY 2", "EXEC"],
        writes=True,
    ),
    "increment an exact counter": commands(
        "INCR",
        cli="incr KEY",
        library=lambda db, key, _: db.increment(key),
        http="POST SPACE/KEY?incr",
    ),
    "change an exact set": commands("SADD lamp"),
    "change a hash": commands("HSET city Oslo"),
    "run a script that writes": commands(
        "EVAL return(redis.call('SET',KEYS[1],'new'))",
        redis="EVAL return(redis.call('SET',KEYS[1],'new')) 1 KEY",
    ),
    "take a lock": Probe(
        "lock NAME -- true",
        lock,
        "POST SPACE/lock:NAME?lock=ann&ttl=1h",
        "PARLEY.LOCK lock:NAME ann 3600000",
        prepare=None,
        writes=True,
    ),
    "take unique ids": Probe(
        "id --name NAME",
        lambda db, _, name: db.ids(1, name),
        "POST SPACE/id:NAME?ids=1",
        "PARLEY.IDS id:NAME 1",
        prepare=None,
        writes=True,
    ),
    "write a serial key plainly": put(prepare=command("INCR")),
    "read a serial key, such as a hash": commands(
        "HGET city",
        library=lambda db, key, _: db.query(key, ["HGET", "city"]).replies,
        prepare=command("HSET", "city", "Oslo"),
        shows="Oslo",
        writes=False,
    ),
    "read at serial": Probe(
        "get KEY -c serial",
        lambda db, key, _: db.get(key, level="serial"),
        "GET SPACE/KEY?level=serial",
        ["PARLEY.LEVEL READ serial", "GET KEY"],
        prepare=command("INCR"),
    ),
    "watch keys": Probe(
        "watch NAME/ --from start --only put --limit 1",
        watch,
        "GET SPACE:watch?prefix=NAME/&from=start",
    ),
    "publish and subscribe": Probe(
        ["subscribe NAME --limit 1 &", "publish NAME news"],
        hear,
        redis=["HELLO 3", "SUBSCRIBE NAME", "PUBLISH NAME news"],
        prepare=None,
        shows="news",
    ),
    "import": Probe(
        'import - < {"key":"KEY","value":"new"}',
        http='POST SPACE?format=jsonl {"key":"KEY","value":"new"}',
        redis='PARLEY.IMPORT {"key":"KEY","value":"new"}',
        prepare=None,
        writes=True,
    ),
    "export": Probe(
        "export - --prefix NAME/",
        http="GET SPACE?values&format=jsonl&prefix=NAME/",
        redis="PARLEY.EXPORT 0 MATCH NAME/*",
    ),
    "export at one": Probe(
        "export - --prefix NAME/ -c one",
        http="GET SPACE?values&format=jsonl&prefix=NAME/&level=one",
        redis="PARLEY.EXPORT 0 MATCH NAME/* LEVEL one",
        shows="stored",
    ),
    "back up": Probe("backup DIR", is_admin=True),
    "restore a backup": Probe(
        "restore DIR --as NAME",
        keyspace=LWW,
        prepare="backup DIR",
        writes=True,
        is_admin=True,
    ),
    "take a snapshot": Probe("snapshot NAME", is_admin=True),
    "list keyspaces": Probe("keyspace list", lambda db, *_: db.keyspaces(), shows=LWW),
    "create a keyspace that exists": Probe(
        f"keyspace create {WITH_TTL} {KEYSPACES[WITH_TTL]}",
        lambda db, *_: keyspace(db, WITH_TTL),
        is_admin=True,
    ),
    "create a new keyspace": Probe(
        "keyspace create NAME",
        lambda db, _, name: keyspace(db, name),
        redis="SET KEY new",
        keyspace=UNUSED,
        prepare=None,
        writes=True,
        is_admin=True,
    ),
    "alter a keyspace": Probe(
        "keyspace alter NAME --ttl 1h", prepare=keyspace, writes=True, is_admin=True
    ),
    "truncate or drop a keyspace": Probe(
        "keyspace truncate SPACE --yes",
        lambda db, *_: db.drop_keyspace(WITH_TTL),
        redis="FLUSHDB",
        keyspace=WITH_TTL,
        writes=True,
        is_admin=True,
    ),
    "log in": Probe(
        "login < PASSWORD",
        lambda db, key, _: db.get(key),
        "GET SPACE/KEY",
        "AUTH PASSWORD",
    ),
    "list users": Probe("user list", shows="app", is_admin=True),
    "add a user": Probe("user add NAME --observe", writes=True, is_admin=True),
    "grant a right": Probe(
        "user grant NAME --read-all", prepare="user add NAME --observe", writes=True, is_admin=True
    ),
    "remove a user": Probe(
        "user remove NAME --yes", prepare="user add NAME --observe", writes=True, is_admin=True
    ),
    "show the status": Probe("status", http="GET status", redis=["INFO", "SENTINEL MASTERS"]),
    "ask the doctor": Probe("doctor", shows="member_silent|majority_down", exit_code=1),
    "inspect a key's replicas": Probe("inspect KEY", shows="has it", is_admin=True, exit_code=1),
    "ask whether a node can stop": Probe(
        "can-stop NODE", shows="cannot stop now", is_admin=True, exit_code=1
    ),
    "start a repair": Probe("repair", is_admin=True),
    # A node gives the vote on the ring five seconds, whatever the client's timeout.
    "change the ring": Probe("weight NODE 2 --yes", writes=True, is_admin=True, refusal_timeout=15),
    "pass the probes /healthz and /readyz": Probe(http=["GET /healthz", "GET /readyz"]),
    "pass the probe /readyz?level=quorum": Probe(http="GET /readyz?level=quorum"),
}
