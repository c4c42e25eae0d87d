import assert from "node:assert/strict";
import { test } from "node:test";
import { Conflict, InvalidArgument } from "@parley.example/client";
import { connect, found, ok } from "./fake-node.mjs";

const NUMBERS = [
  ["1790123456789012345", "-9007199254740993", "1790123456789012200"],
  ["0.1234567890123456789012345678901234567", "0.10000000000000001", "1e400", "1e-400"],
  ["1.0", "12.50", "1E3", "0.0000001", "-0", "-0.0", "3", "0.1", "1e+21"],
].flat();

/** Returns a client of a node that holds these values, and a function for the last write. */
async function holding(t, ...values) {
  const answer = (request) => (request.method === "GET" ? found(...values) : ok());
  const { db, requests } = await connect(t, answer);
  return { db, requests, written: () => requests.at(-1).body };
}

test("json: a view decodes and checks each sibling", async (t) => {
  const { db } = await holding(t, "[1]", "[2,3]");
  const read = await db.json((parsed) => parsed.length).get("k");
  assert.deepEqual([read.siblings, read.version], [[1, 2], "v0,v1"]);
  assert.throws(() => read.value, Conflict);
});

test("json: a value of another form throws, and its bytes stay readable", async (t) => {
  const { db } = await holding(t, "no JSON");
  const read = await db.json().get("k");
  assert.throws(() => read.value, SyntaxError);
  assert.equal(String(read.values[0].data), "no JSON");
});

test("json: what the program has not touched keeps its digits", async (t) => {
  for (const number of NUMBERS) {
    const textOf = (name) =>
      `{"n":${number},"all":[${number},{"n":${number}}],"no":null,"name":"${name}"}`;
    const { db, written } = await holding(t, textOf("old").replaceAll(":", ": "));
    const view = db.json();
    const copy = ({ n, all, no }) => ({ n, all: [all[0], { ...all[1] }], no, name: "new" });
    await view.update("k", ([seen]) => copy(seen));
    assert.equal(written(), textOf("new"));
    const { value, context } = await view.get("k");
    await view.put("k", Object.assign(value, { name: "new" }), { context });
    assert.equal(written(), textOf("new"));
  }
});

test("json: numbers keep their digits in a list that moves, and a new one has none", async (t) => {
  const { db, written } = await holding(t, '{"list":[1.0,1,2.50],"n":1.0}');
  await db.json().update("k", ([{ list }]) => ({ list: [...list, 7], n: 2, m: 1 }));
  assert.equal(written(), '{"list":[1.0,1,2.50,7],"n":2,"m":1}');
  await db.json().update("k", ([{ list }]) => ({ list: list.slice(2) }));
  assert.equal(written(), '{"list":[2.50]}');
});

test("json: an id stays a number (the program writes its own bigints as text)", async (t) => {
  const { db, written } = await holding(t, '{"id":1790123456789012345}');
  Object.assign(BigInt.prototype, { toJSON: () => "text" });
  t.after(() => delete BigInt.prototype.toJSON);
  await db.json().update("k", ([seen]) => ({ ...seen, own: 1n }));
  assert.equal(written(), '{"id":1790123456789012345,"own":"text"}');
});

test("json: a number is a number if that is exact, and can be reckoned with", async (t) => {
  const { db } = await holding(
    t,
    "[12.50,1E3,9007199254740991,9007199254740993,0.50000000000000001]",
  );
  const { value } = await db.json().get("k");
  assert.equal(value.pop() * 2, 1);
  assert.deepEqual(value, [12.5, 1000, 2 ** 53 - 1, 2n ** 53n + 1n]);
});

test("json: what it would lose is refused, and nothing is sent", async (t) => {
  const { db, requests, written } = await holding(t);
  const lost = [
    NaN,
    Infinity,
    new Set([1]),
    new Map(),
    [undefined],
    new Date(NaN),
    Uint8Array.of(1),
  ];
  for (const one of lost) await assert.rejects(db.json().put("k", { one }), InvalidArgument);
  assert.deepEqual(requests, []);
  await db.json().put("k", { at: new Date(1), id: 2n ** 64n, absent: undefined });
  assert.equal(written(), '{"at":"1970-01-01T00:00:00.001Z","id":18446744073709551616}');
});

test("views: bytes that are not UTF-8 are not replaced", async (t) => {
  const value = { value_base64: Buffer.from('"\xff"', "latin1").toString("base64"), version: "v" };
  const { db, requests } = await connect(t, ok({ values: [value] }));
  for (const view of [db.text(), db.json()]) {
    await assert.rejects(
      view.update("k", ([seen]) => seen),
      /not UTF-8.*written=no/,
    );
  }
  assert.ok(requests.every((one) => one.method === "GET"));
});
