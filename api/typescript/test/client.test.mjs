import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execFile } from "node:child_process";
import { getEventListeners, once } from "node:events";
import { test } from "node:test";
import { inspect, promisify } from "node:util";
import { InvalidArgument, Parley } from "@parley.example/client";
import { connect, errorOf, eventually, fakeNode, found, inTurn } from "./fake-node.mjs";
import { ok, refused, replies, silent, TIMEOUT_MS } from "./fake-node.mjs";

const PASSWORD = `plk_${"7".repeat(48)}`;

test("client: malformed options are refused when it is made", () => {
  for (const options of [
    { endpoints: [] },
    { endpoints: "http://127.0.0.1:7404" },
    { endpoints: "127.0.0.1:65536" },
    { keyspace: "a/b" },
    { timeoutMs: 0 },
    { timeoutMs: "2s" },
    { maxConnections: NaN },
    { dc: "a b" },
    { password: "secret" },
    { serverName: "db.test" },
    { password: PASSWORD, caFile: "no such file" },
    { password: PASSWORD, caFile: import.meta.filename },
  ]) {
    const make = () => new Parley({ endpoints: "127.0.0.1", ...options });
    assert.throws(make, InvalidArgument, inspect(options));
  }
});

test("client: it does not show its password (it is logged)", () => {
  const db = new Parley({ endpoints: "127.0.0.1", password: PASSWORD });
  assert.doesNotMatch(inspect([db, db.json()], { depth: null }) + JSON.stringify(db), /plk_/);
});

test("client: a wrong argument rejects the call, and nothing is sent", async (t) => {
  const { db, requests } = await connect(t, ok());
  for (const call of [
    () => db.get(""),
    () => db.get(7),
    () => db.get("\ud800"),
    () => db.get("k", { timeoutMs: -1 }),
    () => db.get("k", { session: db.session(), atLeast: "abc" }),
    () => db.put("k", undefined),
    () => db.json().put("k", undefined),
    () => db.put("k", "v", { context: "a\r\nb" }),
    () => db.put("k", "v", { context: "", replace: true }),
    () => db.put("k", "v", { opId: "5d1c9e0a-7b52-4c1e-9a35-0e6f4b8d2c71" }),
    () => db.put("k", "v", { expiry: 0 }),
    () => db.put("k", "v", { expiry: new Date(NaN) }),
    () => db.putIf("k", "v", {}),
    () => db.expire("k"),
    () => db.increment("k", 0.5),
    () => db.increment("k", 2 ** 53),
    () => db.increment("k", 2n ** 63n),
    () => db.apply("k", ["GET"]),
    () => db.addMembers("k", "tea"),
    () => db.changeFields("k", {}),
    () => db.getMany("key"),
    () => db.putMany([{ key: "k" }]),
    () => db.batch([{ key: "k", value: "v", context: "" }]),
    () => db.rangePage("a/", { pageSize: 0 }),
    () => db.deleteRange("a/", { stop: "" }),
    () => db.lock("name", { ttlMs: 0 }),
    () => db.createKeyspace("a:b"),
  ]) {
    await assert.rejects(call, InvalidArgument, String(call));
  }
  assert.deepEqual(requests, []);
});

test("client: a request is not sent (no node would read it to its end)", async (t) => {
  const { db, requests } = await connect(t, ok());
  const value = Buffer.alloc(17 << 20, "x");
  for (const call of [
    () => db.add("k".repeat(200_000)),
    () => db.put("k", value, { context: "" }),
    () => db.putMany([{ key: "k", value, context: "" }]),
    () => db.batch([{ key: "k", value }]),
  ]) {
    await assert.rejects(call, { outcome: "not_written", code: "too_large" }, String(call));
  }
  assert.equal(requests.length, 0);
});

test("client: a write is not sent (its signal has aborted before)", async (t) => {
  const { db, requests } = await connect(t, ok());
  const error = await errorOf(db.increment("k", 1, { signal: AbortSignal.abort("why") }));
  assert.deepEqual([error.outcome, error.code, error.cause], ["not_written", "cancelled", "why"]);
  assert.deepEqual(requests, []);
});

test("client: only writes that were sent are unknown (all are cancelled)", async (t) => {
  const { db, requests } = await connect(t, silent, { maxConnections: 2, timeoutMs: 600_000 });
  const controller = new AbortController();
  const { signal } = controller;
  const calls = Array.from({ length: 20 }, () => errorOf(db.increment("k", 1, { signal })));
  await eventually(() => requests.length === 2);
  assert.equal(getEventListeners(signal, "abort").length, 1);
  controller.abort();
  const outcomes = (await Promise.all(calls)).map((error) => error.outcome).sort();
  assert.deepEqual(outcomes, [...Array(18).fill("not_written"), "unknown", "unknown"]);
  assert.equal(getEventListeners(signal, "abort").length, 0);
});

test("client: calls one after the other share a connection, without a leak", async (t) => {
  const { db, requests } = await connect(t, found("v"));
  const warn = t.mock.method(process, "emitWarning");
  for (let i = 0; i < 30; i++) await db.get("k");
  const sockets = new Set(requests.map((one) => one.socket));
  assert.deepEqual([sockets.size, warn.mock.callCount()], [1, 0]);
});

test("client: what is sent only once succeeds (the node has closed an idle connection)", async (t) => {
  const { db, requests } = await connect(t, replies(1));
  await db.add("k");
  await once(requests[0].socket.end(), "close");
  assert.equal((await db.add("k")).value, 1n);
});

test("client: the process ends by itself (the client is not closed)", async (t) => {
  const node = await fakeNode(t, found("v"));
  const program = `
    const { Parley } = require("@parley.example/client");
    const db = new Parley({ endpoints: "${node.endpoint}", timeoutMs: 600000 });
    db.text().get("k").then((read) => console.log(read.value));`;
  const run = promisify(execFile)(process.execPath, ["-e", program], { timeout: TIMEOUT_MS });
  assert.deepEqual(await run, { stdout: "v\n", stderr: "" });
});

test("observer: it gets each outcome in the caller's context", async (t) => {
  const [storage, seen] = [new AsyncLocalStorage(), []];
  const observer = ({ call, outcome, attempts }) =>
    seen.push([storage.getStore(), call, outcome, attempts.map((one) => one.status)]);
  const { db } = await connect(t, inTurn(found(), refused(403, "refused")), { observer });
  await storage.run("first", () => db.get("k"));
  await storage.run("second", () => errorOf(db.add("k")));
  assert.deepEqual(seen, [
    ["first", "get", "ok", [404]],
    ["second", "add", "not_written", [403]],
  ]);
});

for (const [name, observer] of [
  ["it throws", () => assert.fail("oops")],
  ["it rejects", async () => assert.fail("oops")],
]) {
  test(`observer: the call succeeds, with a warning (${name})`, async (t) => {
    const { db } = await connect(t, ok(), { observer });
    const warning = once(process, "warning");
    await db.put("k", "v", { context: "" });
    assert.match((await warning)[0].message, /observer.*oops/);
  });
}
