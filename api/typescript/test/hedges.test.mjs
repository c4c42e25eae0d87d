import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { clientOf, connect, errorOf, eventually, fakeNode, found, inTurn } from "./fake-node.mjs";
import { itemsOf, listed, ok, refused, replies, silent, unknown } from "./fake-node.mjs";

// A second attempt follows after a quarter of this.
const timeoutMs = 8000;
const unavailable = refused(503, "unavailable");
const times = (count, call) => Promise.all(Array.from({ length: count }, call));

/** Starts two nodes that give these answers in turn. The first waits for the second request. */
async function slowFirst(t, first, ...others) {
  const [requests, second] = [[], Promise.withResolvers()];
  const answer = inTurn(() => second.promise.then(() => first), ...others);
  const note = (request) => {
    if (requests.push(request) === 2) second.resolve();
    return answer(request);
  };
  const nodes = [await fakeNode(t, note), await fakeNode(t, note)];
  return { requests, db: clientOf(t, nodes, { timeoutMs, discover: true }) };
}

describe("hedges", { concurrency: true }, () => {
  // The columns are the answers to the first and the later attempts, and the result or the error.
  for (const [name, first, later, expected] of [
    ["the second is silent", replies(1), silent, 1n],
    ["the second is refused", replies(1), unavailable, 1n],
    ["the second is refused for good", replies(1), refused(403, "refused"), 1n],
    ["the first is refused", unavailable, replies(2), 2n],
    ["both are refused", refused(403, "refused"), refused(403, "refused"), "NotWritten"],
    ["only the first is refused", refused(403, "refused"), unknown(), "OutcomeUnknown"],
    ["only the second is refused", unknown(), refused(403, "refused"), "OutcomeUnknown"],
    ["the first decides", refused(412, "condition_failed"), silent, "ConditionFailed"],
  ]) {
    test(`an increment with two open attempts ends as ${expected} (${name})`, async (t) => {
      const { db, requests } = await slowFirst(t, first, later);
      assert.equal(await db.increment("k").catch((error) => error.name), expected);
      const [one, two] = requests.map(({ headers }) => headers);
      assert.equal(one["parley-op-id"], two["parley-op-id"]);
      assert.deepEqual([one["parley-retry-age"], two["parley-retry-age"] > 0], [undefined, true]);
    });
  }

  test("an unmarked put that succeeds beside a marked one is repeated with the mark", async (t) => {
    const { db, requests } = await slowFirst(t, ok({ version: "1" }), silent, ok({ version: "3" }));
    assert.equal((await db.put("k", "v", { context: "" })).version, "3");
    assert.equal(requests[2].node, requests[0].node);
    assert.ok(requests[2].headers["parley-retry-age"] > 0);
  });

  test("an unmarked put counts if the marked ones are refused", async (t) => {
    const { db } = await slowFirst(t, ok({ version: "1" }), unavailable);
    assert.equal((await db.put("k", "v", { context: "" })).version, "1");
  });

  test("an unmarked put does not count if a marked one stays unknown", async (t) => {
    const { db } = await slowFirst(t, ok(), unknown(), refused(403, "refused"));
    assert.equal((await errorOf(db.put("k", "v", { context: "" }))).name, "OutcomeUnknown");
  });

  test("two attempts of a list each end some of its items", async (t) => {
    const second = (request) =>
      listed(...itemsOf(request).map(({ key }) => (key === "a" ? found("2") : unavailable)));
    const { db } = await slowFirst(t, listed(unavailable, found("1")), second);
    const values = (await db.text().getMany(["a", "b"])).map((read) => read.value);
    assert.deepEqual(values, ["2", "1"]);
  });

  test("a slowdown of all nodes adds only what the budget has", async (t) => {
    const late = ({ query }) => sleep(parseInt(query.get("timeout")), unavailable);
    const nodes = await times(3, () => fakeNode(t, late));
    const db = clientOf(t, nodes, { timeoutMs: timeoutMs / 2, discover: true });
    await times(60, () => errorOf(db.increment("k")));
    const count = nodes.flatMap((node) => node.requests).length;
    assert.ok(count > 60 && count <= 60 + 10, String(count));
  });

  test("all calls leave a frozen node, although the budget has only ten", async (t) => {
    const nodes = await times(2, () => fakeNode(t, replies(1)));
    const db = clientOf(t, nodes, { timeoutMs });
    await db.increment("k");
    nodes[0].isFrozen = true;
    await times(100, () => db.increment("k"));
    assert.equal(nodes[1].requests.length, 100);
  });

  test("silence closes the idle connections (a gateway has forgotten them)", async (t) => {
    const forgotten = new Set();
    const answer = ({ socket }) => (forgotten.has(socket) ? undefined : found());
    const { db, requests } = await connect(t, answer, { timeoutMs });
    await times(20, () => db.get("k"));
    for (const { socket } of requests.splice(0)) forgotten.add(socket);
    for (let i = 0; i < 10; i++) await db.get("k");
    assert.ok(forgotten.size > 2);
    assert.equal(requests.filter(({ socket }) => forgotten.has(socket)).length, 1);
    await eventually(() => [...forgotten].every((socket) => socket.destroyed));
  });

  test("a call keeps its place while it waits for a connection", async (t) => {
    const { db, requests } = await connect(t, inTurn(silent, found()), { maxConnections: 1 });
    const controller = new AbortController();
    void errorOf(db.get("holder", { timeoutMs: 600_000, signal: controller.signal }));
    await eventually(() => requests.length === 1);
    const waiting = [db.get("first", { timeoutMs }), db.get("second", { timeoutMs: 600_000 })];
    await errorOf(
      db.get("outlasts a quarter of the first's timeout", { timeoutMs: timeoutMs / 3 }),
    );
    controller.abort();
    await Promise.all(waiting);
    assert.match(requests[1].path, /first$/);
  });
});
