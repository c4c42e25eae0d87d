import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { broken, clientOf, connect, errorOf, eventually, fakeNode, found } from "./fake-node.mjs";
import { inTurn, ok, refused, replies, silent, unknown } from "./fake-node.mjs";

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

test("attempts: the first has a quarter of the timeout, and the last the rest", async (t) => {
  const nodes = [await fakeNode(t, unavailable), await fakeNode(t, found())];
  await clientOf(t, nodes, { timeoutMs: 400_000 }).get("k");
  const [first, last] = nodes.map((node) => parseInt(node.requests[0].query.get("timeout")));
  assert.equal(first, 99_900);
  assert.ok(last > 300_000 && last < 400_000);
});

test("attempts: the only node gets the rest of the time (a quarter was too little)", async (t) => {
  const late = ({ query }) => sleep(parseInt(query.get("timeout")), unavailable);
  const { db } = await connect(t, inTurn(late, found("v")), { timeoutMs: 4000 });
  assert.equal((await db.text().get("k")).value, "v");
});

test("attempts: a frozen node does not get the rest of the time (it is next)", async (t) => {
  const late = ({ query }) => sleep(parseInt(query.get("timeout")), unknown());
  const first = await fakeNode(t, inTurn(refused(408, "expired"), late));
  const [second, third] = [await fakeNode(t, replies(1)), await fakeNode(t, replies(2))];
  const db = clientOf(t, [first, second, third], { timeoutMs: 4000 });
  assert.equal(await db.increment("k"), 1n);
  second.isFrozen = true;
  assert.equal(await db.increment("k"), 2n);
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
