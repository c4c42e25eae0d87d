import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execFile } from "node:child_process";
import { getEventListeners, once } from "node:events";
import { Socket } from "node:net";
import { test } from "node:test";
import { inspect, promisify } from "node:util";
import { InvalidArgument, Parley } from "@parley.example/client";
import { connect, errorOf, eventually, fakeNode, found, inTurn } from "./fake-node.mjs";
import { ok, PASSWORD, refused, replies, silent, TIMEOUT_MS } from "./fake-node.mjs";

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
    { endpoint: "127.0.0.1" },
    { discover: "false" },
    { tls: { ca: "" }, password: PASSWORD },
    { tls: () => ({}) },
    { password: "secret" },
    { serverName: "db.test" },
    { password: PASSWORD, caFile: "no such file" },
    { password: PASSWORD, caFile: import.meta.filename },
  ]) {
    const make = () => new Parley({ endpoints: "127.0.0.1", ...options });
    assert.throws(make, InvalidArgument, inspect(options));
  }
  for (const wrong of ["127.0.0.1", ["127.0.0.1"], null]) {
    assert.throws(() => new Parley(wrong), InvalidArgument);
  }
});

test("client: it does not show its password (it is logged)", () => {
  const db = new Parley({ endpoints: "127.0.0.1", password: PASSWORD });
  assert.doesNotMatch(
    inspect([db, db.json()], { depth: null, showHidden: true }) + JSON.stringify(db),
    /plk_/,
  );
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
    () => db.put("k", "v", { ttlMs: 60_000 }),
    () => db.put("k", "v", { absent: true }),
    () => db.put("k", "v", { replace: "false" }),
    () => db.get("k", { session: "a token" }),
    () => db.add("k", 1, { expiry: 60_000 }),
    () => db.changeFields("k", { set: { a: "1" }, delete: ["b"] }),
    () => db.putMany([{ key: "k", value: "v" }], { session: db.session() }),
    () => db.putMany([{ key: "k", value: "v", keyspace: "other" }]),
    () => db.batch([{ key: "k", value: "v", ttlMs: 60_000 }]),
    () => db.batch([{ key: "k", value: "v", touch: true, expiry: 60_000 }]),
    () => db.deleteRange("a/", { limit: 1 }),
    () => db.scanPage("", { wants: "value" }),
  ]) {
    await assert.rejects(call, InvalidArgument, String(call));
  }
  assert.deepEqual(requests, []);
});

test("client: each call refuses an unknown option, and options that are no object", async (t) => {
  const { db, requests } = await connect(t, ok());
  const argumentsOfCalls = [
    ["keyspaces", []],
    ["get delete total members fields lock watch createKeyspace dropKeyspace", ["k"]],
    ["scan scanPage range rangePage deleteRange deleteIf", ["k"]],
    ["put putIf", ["k", "v"]],
    ["increment add expire", ["k", 1]],
    ["addMembers removeMembers removeFields", ["k", ["a"]]],
    ["apply query", ["k", [["GET"]]]],
    ["getMany putMany batch", [[]]],
    ["update", ["k", () => "v"]],
    ["ids", [1, "k"]],
    ["setFields", ["k", { a: "1" }]],
    ["addToField", ["k", "a", 1]],
    ["changeFields", ["k", { remove: ["a"] }]],
  ];
  for (const [names, given] of argumentsOfCalls) {
    for (const name of names.split(" ")) {
      for (const options of [{ to: "x" }, 60_000, "all", new Date(), null]) {
        const call = db[name](...given, options);
        const refusal = { name: "InvalidArgument", message: new RegExp(`^${name} .* options are`) };
        await assert.rejects(call.next?.() ?? call, refusal, `${name} ${inspect(options)}`);
      }
    }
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

test("client: thousands of callers are all served, on few connections", async (t) => {
  const { db, requests } = await connect(t, found("v"), { timeoutMs: 600_000 });
  await Promise.all(Array.from({ length: 4000 }, () => db.get("k")));
  assert.equal(requests.length, 4000);
  assert.ok(new Set(requests.map((one) => one.socket)).size <= 64 + 1);
});

test("client: a connection that no call has used is closed before a node expels it", async (t) => {
  const { db, node, requests } = await connect(t, silent, { timeoutMs: 600_000 });
  const timeouts = t.mock.method(Socket.prototype, "setTimeout");
  void errorOf(db.get("k"));
  await eventually(() => requests.length === 1);
  const [controller, accepted] = [new AbortController(), once(node.server, "connection")];
  void errorOf(db.get("k", { signal: controller.signal }));
  controller.abort();
  const closed = once((await accepted)[0], "close");
  const sockets = new Set(timeouts.mock.calls.map((call) => call.this));
  const timed = [...sockets].filter((one) => !one.server && one.timeout);
  assert.equal(timed.length, 1);
  assert.ok(timed[0].timeout < 10_000);
  timed[0].emit("timeout");
  await closed;
});

test("client: it calls, times out and closes under fake timers", async (t) => {
  const { db, requests } = await connect(t, inTurn(found(), found(), silent));
  t.mock.timers.enable();
  t.mock.method(performance, "now", () => 0);
  await db.get("k");
  await db.get("k");
  assert.equal(requests[0].socket, requests[1].socket);
  await assert.rejects(db.get("k", { timeoutMs: 20 }), { name: "Unavailable" });
  await db.close();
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
