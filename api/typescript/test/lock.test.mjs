import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { ConditionFailed, LockLost } from "@parley.example/client";
import { commandsOf, connect, errorOf, eventually, inTurn, refused } from "./fake-node.mjs";
import { replies, silent, TIMEOUT_MS } from "./fake-node.mjs";

const taken = refused(412, "condition_failed");
const namesOf = (requests) => requests.map((request) => commandsOf(request)[0][0]);

test("lock: it waits for the holder, and is released after the work", async (t) => {
  const { db, requests } = await connect(t, inTurn(taken, taken, replies(7)));
  assert.equal(await db.withLock("name", {}, (lock) => lock.token), 7n);
  assert.deepEqual(namesOf(requests), ["LOCK", "LOCK", "LOCK", "UNLOCK"]);
});

test("lock: the error of the work comes first (the release fails too)", async (t) => {
  const { db, requests } = await connect(t, inTurn(replies(7), taken));
  const thrown = new Error("mine");
  assert.equal(await errorOf(db.withLock("name", {}, () => Promise.reject(thrown))), thrown);
  assert.deepEqual(namesOf(requests), ["LOCK", "UNLOCK"]);
});

test("lock: withLock throws LockLost (the release finds another holder)", async (t) => {
  const { db } = await connect(t, inTurn(replies(7), taken));
  assert.ok((await errorOf(db.withLock("name", {}, () => {}))) instanceof LockLost);
});

test("lock: its signal aborts (a renewal finds another holder)", async (t) => {
  const { db } = await connect(t, inTurn(replies(7), taken));
  const lock = await db.lock("name", { ttlMs: 600_000 });
  await assert.rejects(lock.renew(), ConditionFailed);
  await eventually(() => lock.signal.aborted);
  assert.deepEqual([lock.isHeld, lock.signal.reason.name], [false, "LockLost"]);
});

test("lock: it is lost when its lease ends (no renewal is answered)", async (t) => {
  const { db } = await connect(t, (one) => (one.body.includes("RENEW") ? silent() : replies(7)));
  const lock = await db.lock("name", { ttlMs: 300 });
  await eventually(() => lock.signal.aborted);
  assert.equal(lock.isHeld, false);
});

test("lock: what was taken is freed before the client closes (it was cancelled)", async (t) => {
  const controller = new AbortController();
  const { db, requests } = await connect(t, () => controller.abort() ?? replies(7));
  const { code, outcome } = await errorOf(db.lock("name", { signal: controller.signal }));
  assert.deepEqual([code, outcome], ["cancelled", "unknown"]);
  await db.close();
  assert.deepEqual(commandsOf(requests.at(-1)), [["UNLOCK", "7"]]);
});

test("lock: closing waits for a release that the program has not awaited", async (t) => {
  const { db, requests } = await connect(t, replies(7));
  const released = (await db.lock("name")).release();
  await db.close();
  assert.deepEqual(namesOf(requests), ["LOCK", "UNLOCK"]);
  await released;
});

test("lock: it is freed (the work ends because the client closes)", async (t) => {
  const { db, requests } = await connect(t, replies(7));
  const work = (lock) => Promise.all([once(lock.signal, "abort"), void db.close()]);
  await assert.rejects(db.withLock("name", {}, work), LockLost);
  await db.close();
  assert.deepEqual(namesOf(requests), ["LOCK", "UNLOCK"]);
});

test("lock: it stays held (the wall clock steps forward)", async (t) => {
  const { db } = await connect(t, replies(7));
  const lock = await db.lock("name", { ttlMs: 600_000 });
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 3_600_000 });
  assert.equal(lock.isHeld, true);
});

test("lock: it is renewed and released (the client is at its limit of calls)", async (t) => {
  const answer = (request) => (request.method === "GET" ? silent() : replies(7));
  const { db } = await connect(t, answer, { maxInFlight: 1 });
  const lock = await db.lock("name", { ttlMs: 600_000 });
  void errorOf(db.get("k", { timeoutMs: 600_000 }));
  assert.equal((await errorOf(db.get("k"))).name, "Overloaded");
  await lock.renew();
  await lock.release();
});

test(
  "lock: closing gives up on freeing it (its node is silent)",
  { timeout: TIMEOUT_MS },
  async (t) => {
    const { db, requests } = await connect(t, silent, { timeoutMs: 50 });
    const taking = errorOf(db.lock("name", { timeoutMs: 600_000 }));
    await eventually(() => requests.length > 0);
    await db.close();
    assert.equal((await taking).outcome, "unknown");
    await eventually(() => requests.every((one) => one.socket.destroyed));
  },
);
