import assert from "node:assert/strict";
import { test } from "node:test";
import { DELETE, ErrorReply, InvalidArgument } from "@parley.example/client";
import { newBatchId, sortable, Typed } from "@parley.example/client";
import { commandsOf, connect, errorOf, eventually, found, inTurn } from "./fake-node.mjs";
import { itemsOf, listed, ok, refused, replies, unknown } from "./fake-node.mjs";

test("values: a map comes with its siblings, and is written back with them", async (t) => {
  const value = JSON.parse('{"__proto__":"x","a":"1"}');
  const map = { type: "crdt-map", value, siblings: { a: ["1", "2"] }, version: "v" };
  const { db, requests } = await connect(t, inTurn(ok({ values: [map] }), ok()));
  const read = await db.get("k");
  assert.throws(() => read.value, InvalidArgument);
  assert.deepEqual([...read.values[0].data.keys()], ["__proto__", "a"]);
  await db.put("copy", new Typed(read.values[0]), { context: "", trace: true });
  const { method, query, body } = requests[1];
  assert.deepEqual([method, query.get("format"), query.has("trace")], ["PUT", "json", true]);
  assert.deepEqual(JSON.parse(body), {
    type: "crdt-map",
    value_base64: { [btoa("__proto__")]: btoa("x"), [btoa("a")]: [btoa("1"), btoa("2")] },
    context: "",
  });
});

test("values: a long context is sent in the body", async (t) => {
  const { db, requests } = await connect(t, ok());
  const context = "A".repeat(200_000);
  await db.delete("k", { context });
  const [{ method, headers, body }] = requests;
  assert.deepEqual([method, headers["parley-context"]], ["DELETE", undefined]);
  assert.deepEqual(JSON.parse(body), { context });
});

test("values: JSON is at most a third longer than the value (it is all zeros)", async (t) => {
  const { db, requests } = await connect(t, inTurn(replies(1, "OK"), ok(), listed(ok())));
  const value = Buffer.alloc(3 << 20);
  await db.putIf("k", value, { absent: true });
  await db.batch([{ key: "k", value }]);
  await db.putMany([{ key: "k", value, context: "" }]);
  for (const { body } of requests) assert.ok(body.length < (4 << 20) + 1000, body.slice(0, 40));
});

test("values: a put sends the bytes that it was called with (they change meanwhile)", async (t) => {
  const { db, requests } = await connect(t, ok());
  const value = Buffer.from("before");
  const put = db.put("k", value, { context: "" });
  value.fill("x");
  await put;
  assert.equal(requests[0].body, "before");
});

test("commands: words and replies keep their kinds", async (t) => {
  const tagged = [{ integer: "9007199254740993" }, { base64: "/w==" }, { error: "ERR no" }];
  const answer = replies(1, "1", null, ...tagged, { set: ["a"] }, { map: [["a", [2]]] });
  const { db, requests } = await connect(t, answer);
  const applied = await db.apply("k", [["X", 1, 2n ** 63n, Uint8Array.of(255)]]);
  assert.deepEqual(commandsOf(requests[0]), [["X", "1", "9223372036854775808", tagged[1]]]);
  const scalars = [1n, "1", null, 9007199254740993n, Buffer.of(255), new ErrorReply("ERR no")];
  assert.deepEqual(applied.replies, [...scalars, new Set(["a"]), new Map([["a", [2n]]])]);
});

test("commands: an update without members or fields is no error, and sends nothing", async (t) => {
  const { db, requests } = await connect(t, ok());
  const calls = ["addMembers", "removeMembers", "setFields", "removeFields"];
  for (const name of calls) assert.equal((await db[name]("k", [])).value, 0, name);
  assert.equal((await db.changeFields("k", { set: {}, remove: [] })).value.size, 0);
  assert.deepEqual(requests, []);
});

test("putMany: an item that no node would read fails alone", async (t) => {
  const { db } = await connect(t, listed(ok()));
  const values = ["v", Buffer.alloc(20 << 20, "x"), "v"];
  const items = values.map((value, i) => ({ key: `k${i}`, value, context: "" }));
  const codes = (await errorOf(db.putMany(items))).results.map((one) => one.code);
  assert.deepEqual(codes, [undefined, "too_large", undefined]);
});

test("update: DELETE deletes what was read, and a failed merge writes nothing", async (t) => {
  const { db, requests } = await connect(t, (one) => (one.method === "GET" ? found("v") : ok()));
  const thrown = new Error("mine");
  assert.equal(await errorOf(db.update("k", () => Promise.reject(thrown))), thrown);
  assert.ok((await errorOf(db.update("k", () => undefined))) instanceof InvalidArgument);
  await db.update("k", () => DELETE);
  const writes = requests.filter((one) => one.method !== "GET");
  const sent = writes.map((one) => [one.method, one.headers["parley-context"]]);
  assert.deepEqual(sent, [["DELETE", "c2Vlbg"]]);
});

test("update: eight of a key run at a time", async (t) => {
  const { db } = await connect(t, (one) => (one.method === "GET" ? found() : ok()));
  const merges = [];
  const merge = () => new Promise((resolve) => merges.push(resolve));
  const updates = Array.from({ length: 9 }, () => db.update("k", merge));
  await eventually(() => merges.length >= 8);
  await db.update("other", () => "v");
  assert.equal(merges.length, 8);
  merges[0]("v");
  await eventually(() => merges.length === 9);
  for (const resolve of merges) resolve("v");
  await Promise.all(updates);
});

test("putMany: each item has its own outcome, and only open ones are repeated", async (t) => {
  const first = listed(ok(), refused(413, "too_large"), unknown());
  const { db, requests } = await connect(t, inTurn(first, listed(refused(503, "unavailable"))));
  const items = ["a", "b", "c"].map((key) => ({ key, value: "v", context: "" }));
  const { name, outcome, results } = await errorOf(db.putMany(items));
  assert.deepEqual([name, outcome], ["BulkError", "unknown"]);
  const names = results.map((one) => one.name);
  assert.deepEqual(names, [undefined, "InvalidArgument", "OutcomeUnknown"]);
  assert.deepEqual(itemsOf(requests[1]), itemsOf(requests[0]).slice(2));
  assert.ok(requests[1].headers["parley-retry-age"]);
  assert.equal(results[2].opId, itemsOf(requests[1])[0].op_id);
});

test("getMany: it asks again for the keys that the answer had no room for", async (t) => {
  const { db } = await connect(t, (request) => {
    const [{ key }, ...rest] = itemsOf(request);
    return listed(found(key), ...rest.map(() => refused(503, "overloaded")));
  });
  const keys = [..."abcdefgh"];
  const values = (await db.text().getMany(keys)).map((read) => read.value);
  assert.deepEqual(values, keys);
});

test("range: it goes on after an empty page, and asks for no more than its limit", async (t) => {
  const page = (next, ...keys) =>
    ok({ next, count: keys.length, rows: keys.map((key) => ({ key })), level: 2, skipped: 5 });
  const { db, requests } = await connect(t, inTurn(page("p", "a"), page("q"), page("r", "b")));
  const keys = [];
  for await (const row of db.range("a/", { limit: 2 })) keys.push(row.key);
  assert.deepEqual(keys, ["a", "b"]);
  const asked = requests.map(({ query }) => `${query.get("after")} ${query.get("limit")}`);
  assert.deepEqual(asked, ["null 2", "p 1", "q 1"]);
  const { level, skipped } = await db.rangePage("a/");
  assert.deepEqual([level, skipped], [2, 5]);
});

test("deleteRange: it is unknown, and tells the rows so far (a later page fails)", async (t) => {
  const { db } = await connect(t, inTurn(ok({ deleted: 3, next: "p" }), refused(403, "refused")));
  const { name, deleted } = await errorOf(db.deleteRange("a/"));
  assert.deepEqual([name, deleted], ["OutcomeUnknown", 3]);
});

test("sortable: the text sorts as the numbers do, and as in the other libraries", () => {
  const texts = [-(2n ** 63n), -2, -1, 0, 9, 10, 2n ** 64n - 1n].map(sortable);
  assert.deepEqual([...texts].sort(), texts);
  assert.deepEqual(texts.slice(2, 4), ["-18446744073709551615", "00000000000000000000"]);
  assert.equal(sortable(new Date(1)), "1970-01-01T00:00:00.001Z");
  for (const wrong of [2n ** 64n, 0.5]) assert.throws(() => sortable(wrong), InvalidArgument);
});

test("newBatchId: it begins with its time", () => {
  assert.match(newBatchId(0x0123456789ab), /^01234567-89ab-8ba7-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
});
