import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { InvalidArgument } from "@parley.example/client";
import { clientOf, connect, errorOf, eventually, fakeNode, inTurn, refused } from "./fake-node.mjs";

const event = (data, id) => `data: ${JSON.stringify(data)}\n${id ? `id: ${id}\n` : ""}\n`;
const heartbeat = (id) => event({ event: "heartbeat" }, id);
const put = (key, id) => event({ event: "put", key, values: [{ value: "1", version: "v" }] }, id);
const summary = ({ kind, key, position }) => `${kind} ${key} ${position}`;

/** Returns an answer that sends these events, and stays open. */
const stream =
  (...events) =>
  ({ response }) =>
    void response.writeHead(200).write(events.join(""));

test("watch: the position moves only with the last event of a page", async (t) => {
  const { db } = await connect(t, stream(heartbeat("p0"), put("a"), put("b", "p1")));
  const watch = await db.json().watch();
  const events = [await watch.next(), await watch.next()];
  assert.deepEqual(events.map(summary), ["put a p0", "put b p1"]);
  assert.deepEqual([events[0].value, watch.position], [1, "p1"]);
});

test("watch: it resumes at its position on another node (a page is cut off)", async (t) => {
  const first = await fakeNode(t, stream(heartbeat("p0"), put("a", "p1"), put("b"), "data: {"));
  const second = await fakeNode(t, stream(put("b"), put("c", "p2")));
  const watch = await clientOf(t, [first, second]).watch();
  assert.equal((await watch.next()).key, "a");
  first.stop();
  assert.deepEqual((await watch.poll(Infinity)).map(summary), ["put b p1", "put c p2"]);
  assert.equal(second.requests[0].query.get("from"), "p1");
});

test("watch: a poll that has ended empty loses no event", async (t) => {
  const { db, requests } = await connect(t, stream(heartbeat("p0")));
  const watch = await db.watch();
  assert.deepEqual(await watch.poll(1), []);
  requests.at(-1).response.write(put("a", "p1"));
  assert.deepEqual(await watch.next().then(summary), "put a p1");
  watch.close();
  assert.equal((await errorOf(watch.poll())).code, "closed");
});

test("watch: polls that do not wait still get events", async (t) => {
  const { db } = await connect(t, stream(heartbeat("p0"), heartbeat("p1"), put("a", "p2")));
  const watch = await db.watch();
  await eventually(async () => (await watch.poll(0)).length > 0);
  assert.equal(watch.position, "p2");
});

test("watch: a final error ends a read, and the next one goes on", async (t) => {
  const end = event({ event: "end", error: refused(403, "permission_denied").body.error });
  const { db, requests } = await connect(
    t,
    inTurn(stream(heartbeat("p0"), end), stream(put("a", "p1"))),
  );
  const watch = await db.watch();
  assert.equal((await errorOf(watch.next())).name, "AccessDenied");
  assert.equal((await watch.next()).key, "a");
  assert.equal(requests[1].query.get("from"), "p0");
});

test("watch: a loop outlives an outage that next() reports, but no final error", async (t) => {
  const end = (code) => event({ event: "end", error: refused(503, code).body.error });
  let answer = stream(heartbeat("p0"), end("unavailable"));
  const { db, requests } = await connect(t, (request) => answer(request));
  const watch = await eventually(() => db.watch("", { timeoutMs: 200 }).catch(() => undefined));
  answer = () => refused(503, "not_ready");
  assert.equal((await errorOf(watch.next())).name, "Unavailable");
  const [keys, asked] = [[], requests.length];
  const loop = errorOf(Array.fromAsync(watch, ({ key }) => keys.push(key)));
  await eventually(() => requests.length > asked + 8); // One timeout has room for fewer.
  answer = stream(put("a", "p1"), end("permission_denied"));
  assert.deepEqual([(await loop).name, keys], ["AccessDenied", ["a"]]);
  assert.equal(requests.at(-1).query.get("from"), "p0");
});

test("watch: leaving a loop closes its connection", async (t) => {
  const { db, requests } = await connect(t, stream(heartbeat("p0"), put("a", "p1")));
  const watch = await db.watch();
  const closed = once(requests[0].response, "close");
  for await (const { key } of watch) if (key === "a") break;
  await closed;
  assert.equal(await watch.next(), undefined);
});

test("watch: its signal ends the one reader that it takes", async (t) => {
  const { db } = await connect(t, stream(heartbeat("p0")));
  const controller = new AbortController();
  const watch = await db.watch("", { signal: controller.signal });
  const reading = errorOf(watch.next());
  await assert.rejects(watch.next(), InvalidArgument);
  controller.abort();
  assert.equal((await reading).code, "cancelled");
});
