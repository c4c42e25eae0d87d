// The calls and options that the conformance suite does not drive, on the nodes in PARLEY_ENDPOINTS.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { newBatchId, Parley, Typed } from "@parley.example/client";
import { eventually, TIMEOUT_MS } from "./fake-node.mjs";

/** Runs a test with a client and a fresh key. */
function onNodes(name, body) {
  test(name, async (t) => {
    const db = new Parley({ timeoutMs: TIMEOUT_MS });
    t.after(() => db.close());
    await body(db, randomUUID());
  });
}

const stored = async (db, key) => (await db.get(key)).values[0];
const minutesLeft = async (db, key) => Math.round((await stored(db, key)).ttlMs / 60_000);

onNodes("keyspaces: all settings arrive, and a write can do without the TTL", async (db, name) => {
  const settings = {
    rf: 2,
    conflicts: "lww",
    separator: "/",
    ttlMs: 600_000,
    feedBytes: 1 << 20,
    readLevel: 1,
    writeLevel: "all",
  };
  const made = await db.createKeyspace(name, settings);
  assert.deepEqual(made, { ...settings, name, id: made.id });
  const view = db.keyspace(name);
  await view.put("a/1", "v");
  await view.put("a/2", "v", { expiry: "never" });
  await view.putIf("a/3", "v", { absent: true, expiry: "never" });
  const { rows } = await view.rangePage("a/", { level: "all" });
  const expiring = rows.map((row) => "expiresAt" in row.values[0]);
  assert.deepEqual(expiring, [true, false, false]);
  assert.equal((await view.rangePage("a/", { wants: "count", level: "all" })).count, 3);
  await db.dropKeyspace(name);
});

onNodes("expiry: it may be a duration, a time or never", async (db, key) => {
  assert.equal((await db.expire(key, 60_000)).found, false);
  await db.put(key, "v", { expiry: new Date(Date.now() + 600_000) });
  assert.equal(await minutesLeft(db, key), 10);
  await db.batch([{ key, touch: true, expiry: 1_200_000 }], { opId: newBatchId() });
  assert.equal(await minutesLeft(db, key), 20);
  await db.expire(key, "never");
  assert.equal((await stored(db, key)).expiresAt, undefined);
  await db.increment(`n${key}`, 1, { expiry: 600_000 });
  await db.increment(`n${key}`, 1, { expiry: 1_200_000 });
  assert.equal(await minutesLeft(db, `n${key}`), 10);
});

for (const command of [
  ["HSET", "a", Buffer.of(255), "b", "c"],
  ["SADD", "x", "y"],
  ["ADD", 2n ** 60n],
  ["ADDMEMBER", "x", "y"],
  ["SETFIELD", "a", "1", "b", "2"],
]) {
  onNodes(`Typed: each kind of write makes a copy (of ${command[0]})`, async (db, key) => {
    await db.apply(key, [command]);
    const original = await stored(db, key);
    const value = new Typed(original);
    await db.put(`${key}1`, value);
    await db.putMany([{ key: `${key}2`, value }]);
    await db.batch([{ key: `${key}3`, value }]);
    await db.putIf(`${key}4`, value, { absent: true });
    for (const end of "1234") {
      const { type, data } = await stored(db, key + end);
      assert.deepEqual([type, data], [original.type, original.data], end);
    }
  });
}

onNodes("maps: each call reports its count or total", async (db, key) => {
  assert.equal((await db.setFields(key, { a: "1", b: 2 })).value, 2);
  assert.equal((await db.addToField(key, "n", 5)).value, 5n);
  assert.equal((await db.removeFields(key, ["a", "absent"])).value, 1);
  const { value } = await db.changeFields(key, { set: { c: "3" }, add: { n: 1, m: 2 } });
  assert.deepEqual(Object.fromEntries(value), { n: 6n, m: 2n });
});

onNodes("types: a refusal names the key's type, and the call that reads it", async (db, key) => {
  await db.increment(key);
  await assert.rejects(db.total(key, { level: "all" }), /plain value.*with get.*written=no/);
  await db.addMembers(`set${key}`, ["a"], { level: "all" });
  await assert.rejects(db.add(`set${key}`), /set that merges.*with members.*written=no/);
});

onNodes("delete: it takes a context that no header has room for", async (db, key) => {
  await db.changeFields(key, { add: Array.from({ length: 200 }, (_, n) => [`field ${n}`, 1]) });
  const { context } = await db.get(key);
  assert.ok(context.length > 3072);
  await db.delete(key, { context });
  assert.equal((await db.fields(key)).value.size, 0);
});

onNodes("options: nodes take atLeast, trace, durability and background", async (db, key) => {
  const { context } = await db.put(key, "v", { level: 1, durability: "memory", background: true });
  const read = await db.get(key, { level: "one", atLeast: context, trace: true });
  assert.deepEqual([read.found, read.trace.length > 0], [true, true]);
  assert.ok((await db.getMany([key], { level: "one", atLeast: [[key, context]] }))[0].found);
  assert.deepEqual((await db.query(key, [["GET"]], { atLeast: context })).replies, ["v"]);
});

onNodes("increment: it counts once under the caller's op-id and time", async (db, key) => {
  const once = { opId: randomUUID(), firstSentMs: Date.now() };
  assert.deepEqual([await db.increment(key, 1, once), await db.increment(key, 1, once)], [1n, 1n]);
});

onNodes("scan: it lists only the keys that match", async (db, key) => {
  await db.putMany([..."123"].map((end) => ({ key: key + end, value: "v" })));
  const rows = [];
  for await (const row of db.scan(key, { pattern: "*[12]", wants: "keys", level: "all" })) {
    rows.push(`${row.key} ${row.values.length}`);
  }
  assert.deepEqual(rows.sort(), [`${key}1 0`, `${key}2 0`]);
});

onNodes("lock: a refusal names the holder", async (db, key) => {
  await db.withLock(key, { holder: "ann", ttlMs: 600_000, autoRenew: false }, async (lock) => {
    await lock.renew();
    await assert.rejects(db.lock(key, { waitMs: 0 }), /held by ann/);
  });
});

onNodes("watch: a poll gets the write that follows an empty one", async (db, key) => {
  const watch = await db.watch(key);
  assert.deepEqual(await watch.poll(1), []);
  await db.put(key, "v");
  await eventually(async () => (await watch.poll()).some((event) => event.key === key));
});
