import assert from "node:assert/strict";
import dns from "node:dns";
import { test } from "node:test";
import { broken, clientOf, connect, errorOf, eventually, fakeNode, found } from "./fake-node.mjs";
import { inTurn, itemsOf, listed, ok, refused, replies, silent, unknown } from "./fake-node.mjs";

const fromProxy = { status: 503, body: "<h1>Service Unavailable</h1>" };
const unreadable = { status: 200, body: "{" };
const unavailable = refused(503, "unavailable");

// The columns are the case, the answers of two nodes, and the result or the class of the error.
for (const [name, first, second, expected] of [
  ["a refusal, then success", unavailable, replies(1), 1n],
  ["two refusals", unavailable, unavailable, "Unavailable"],
  ["a final refusal", refused(400, "invalid_argument"), replies(1), "InvalidArgument"],
  ["a late request, then a refusal", refused(408, "expired"), unavailable, "Unavailable"],
  ["another node, then a refusal", refused(421, "wrong_node"), unavailable, "Unavailable"],
  ["a broken connection, then success", broken, replies(1), 1n],
  ["a broken connection, then a refusal", broken, unavailable, "OutcomeUnknown"],
  ["a proxy's 503, then a refusal", fromProxy, unavailable, "OutcomeUnknown"],
  ["an unreadable 200, then a refusal", unreadable, unavailable, "OutcomeUnknown"],
  ["unknown, then a final refusal", unknown(), refused(403, "refused"), "OutcomeUnknown"],
  ["unknown, then 412", unknown(), refused(412, "condition_failed"), "ConditionFailed"],
  ["unknown, then decided", unknown(), refused(409, "conflict", { decided: true }), "Conflict"],
]) {
  test(`attempts: an increment ends as ${expected} (${name})`, async (t) => {
    const db = clientOf(t, [await fakeNode(t, first), await fakeNode(t, second)]);
    assert.equal(await db.increment("k").catch((error) => error.name), expected);
  });
}

test("attempts: a read is never unknown (its answer is lost)", async (t) => {
  const { db } = await connect(t, broken);
  const { name, outcome } = await errorOf(db.get("k"));
  assert.deepEqual([name, outcome], ["Unavailable", "not_written"]);
});

test("attempts: nothing is written, and the node is named (it is down)", async (t) => {
  const { db, node } = await connect(t, ok());
  node.stop();
  const error = await errorOf(db.add("k"));
  assert.deepEqual([error.name, error.code], ["Unavailable", "unreachable"]);
  assert.match(error.message, new RegExp(`${node.endpoint}.*written=no`));
});

test("attempts: each has all the time that is left", async (t) => {
  const nodes = [await fakeNode(t, unavailable), await fakeNode(t, found())];
  await clientOf(t, nodes, { timeoutMs: 400_000 }).get("k");
  for (const { requests } of nodes) {
    const ms = parseInt(requests[0].query.get("timeout"));
    assert.ok(ms > 300_000 && ms < 400_000, String(ms));
  }
});

test("attempts: a command is dated by the cluster's time, and anew after a refusal", async (t) => {
  const skewed = refused(503, "clock_skew", { first_sent: 1_600_000_000_000 });
  const { db, node, requests } = await connect(t, inTurn(skewed, replies(1)));
  await db.increment("k");
  const [first, second] = requests.map((one) => one.headers);
  assert.ok(Math.abs(first["parley-first-sent"] - node.timeMs) < 60_000);
  assert.equal(second["parley-first-sent"], "1600000000000");
  assert.notEqual(first["parley-op-id"], second["parley-op-id"]);
});

test("attempts: the repetition of a plain put is plain and marked (unknown before)", async (t) => {
  let answer = broken;
  const { db, requests } = await connect(t, (one) =>
    one.method === "GET" ? found() : answer(one),
  );
  const { opId, context, retryAgeMs } = await errorOf(db.put("k", "v"));
  assert.ok(retryAgeMs > 0);
  answer = () => ok();
  await db.put("k", "v", { opId, context });
  assert.equal(requests.filter((one) => one.method === "GET").length, 1);
  const { headers, query } = requests.at(-1);
  assert.deepEqual([headers["parley-op-id"], headers["parley-context"]], [opId, "c2Vlbg"]);
  assert.ok(Number(headers["parley-retry-age"]) >= Math.floor(retryAgeMs));
  assert.deepEqual([query.has("plain"), query.has("marks_retries")], [true, false]);
});

test("attempts: a batch keeps its op-id, and tells that it will finish", async (t) => {
  const { db, requests } = await connect(t, inTurn(unknown({ will_finish: true }), unknown()));
  const error = await errorOf(db.batch([{ key: "k", value: "v" }]));
  assert.equal(error.willFinish, true);
  assert.ok(requests.length > 1);
  for (const { headers } of requests) assert.equal(headers["parley-op-id"], error.opId);
});

test("attempts: a silent node is left, and then asked last", async (t) => {
  const nodes = [await fakeNode(t, silent), await fakeNode(t, found("v"))];
  const db = clientOf(t, nodes, { timeoutMs: 4000 });
  await db.get("k");
  await db.get("k");
  assert.deepEqual([nodes[0].requests.length, nodes[1].requests.length], [1, 2]);
});

for (const [name, options, headers, age, marksRetries] of [
  ["it talks to nodes", { discover: true }, {}, undefined, true],
  ["it has no discovery", { discover: false }, {}, "0", false],
  ["a proxy has answered", { discover: true }, { Server: "nginx" }, "0", true],
]) {
  test(`proxies: the first attempt of a put has the age ${age} (${name})`, async (t) => {
    const { db, node, requests } = await connect(t, inTurn(ok(), ok(), listed(ok())), options);
    node.headers = headers;
    await db.put("k", "v", { context: "" });
    await db.delete("k", { context: "" });
    await db.putMany([{ key: "k", value: "v", context: "" }]);
    for (const one of requests) assert.equal(one.headers["parley-retry-age"], age);
    const said = requests.slice(0, 2).map((one) => one.query.has("marks_retries"));
    assert.deepEqual([...said, itemsOf(requests[2])[0].marks_retries], Array(3).fill(marksRetries));
  });
}

test("proxies: a refusal proves nothing of what a proxy may have repeated", async (t) => {
  const { db, node } = await connect(t, unavailable);
  const namesOf = async () => {
    const calls = [db.put("k", "v", { context: "" }), db.deleteRange("a/"), db.increment("k")];
    return (await Promise.all(calls.map(errorOf))).map((error) => error.name);
  };
  assert.deepEqual(await namesOf(), ["Unavailable", "Unavailable", "Unavailable"]);
  node.headers = { Server: "nginx" };
  assert.deepEqual(await namesOf(), ["OutcomeUnknown", "OutcomeUnknown", "Unavailable"]);
});

/** Returns the endpoint of a name that has the addresses of these nodes. */
function nameOf(t, ...nodes) {
  const addresses = nodes.map(({ entry }) => ({ address: entry.host, family: 4 }));
  t.mock.method(dns, "lookup", (name, options, done) => setImmediate(done, null, addresses));
  return { endpoint: `db.example.test:${nodes[0].entry.port}` };
}

test("router: Host has the address, and without discovery the name", async (t) => {
  const node = await fakeNode(t, found());
  const name = nameOf(t, node);
  for (const discover of [true, false]) await clientOf(t, [name], { discover }).get("k");
  const hosts = node.requests.map((one) => one.headers.host);
  assert.deepEqual(hosts, [node.endpoint, name.endpoint]);
});

for (const isFrozen of [true, false]) {
  const state = isFrozen ? "frozen" : "not ready";
  test(`router: a name's further address serves (the first is ${state})`, async (t) => {
    const first = await fakeNode(t, refused(503, "not_ready"));
    const second = await fakeNode(t, replies(1), { host: "127.0.0.2", port: first.entry.port });
    first.isFrozen = isFrozen;
    const db = clientOf(t, [nameOf(t, first, second)], { discover: true });
    assert.equal((await db.add("k")).value, 1n);
  });
}

test("router: another centre is asked only while no local node answers", async (t) => {
  const saying = (message) => ({ status: 503, body: { error: { code: "unavailable", message } } });
  const [west, east] = [
    await fakeNode(t, saying("cut off")),
    await fakeNode(t, saying("ask west")),
  ];
  west.list = { dc: "west", self: west.entry.id, nodes: [west.entry] };
  east.list = { ...west.list, self: east.entry.id };
  const db = clientOf(t, [west, east], { dc: "west" });
  await assert.rejects(db.increment("k"), /cut off/);
  assert.equal(east.requests.length, 0);
  west.stop();
  await assert.rejects(db.get("k"), /ask west/);
});

test("router: a frozen node is left (each caller gives up before its attempt ends)", async (t) => {
  const nodes = [await fakeNode(t, found()), await fakeNode(t, found())];
  const db = clientOf(t, nodes, { timeoutMs: 600_000 });
  await db.get("k");
  nodes[0].isFrozen = true;
  await eventually(() => db.get("k", { signal: AbortSignal.timeout(100) }).catch(() => false));
});

test("router: listed nodes take turns, and learned ones are asked by their id", async (t) => {
  const [given, learned] = [await fakeNode(t, found()), await fakeNode(t, found())];
  given.list = learned.list = { dc: null, nodes: [given.entry, learned.entry] };
  const db = clientOf(t, [given], { discover: true });
  await eventually(async () => (await db.get("k")) && given.requests[1] && learned.requests[1]);
  assert.equal(given.requests[0].headers["parley-node"], undefined);
  assert.equal(learned.requests[0].headers["parley-node"], learned.entry.id);
});

test("router: calls succeed (nodes cannot parse the first endpoint)", async (t) => {
  const { db, node } = await connect(t, found());
  const { listNodes } = node;
  node.listNodes = ({ query }) =>
    query.has("near") ? refused(400, "invalid_argument") : listNodes();
  assert.equal((await db.get("k")).found, false);
});

test("router: a server that is no node gets no write", async (t) => {
  const { db, node, requests } = await connect(t, ok());
  node.list = "<h1>Welcome</h1>";
  await assert.rejects(db.put("k", "v", { context: "" }), /no HTTP port of Parley.*written=no/);
  assert.deepEqual(requests, []);
});
