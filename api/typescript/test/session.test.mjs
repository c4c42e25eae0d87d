import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { connect, found, inTurn, ok, refused } from "./fake-node.mjs";

const golden = readFileSync(`${process.env.PARLEY_GOLDEN}/session_token.txt`, "utf8");
const linesOf = (kind) =>
  golden
    .split("\n")
    .map((line) => line.split(" "))
    .filter(([first]) => first === kind);
const [[, TOKEN]] = linesOf("token");

const contextOf = (byte) => Buffer.alloc(22, byte).fill(1, 0, 1).toString("base64url");
const sentBy = (request) => request.headers["parley-at-least"];

test("session: it makes the golden token of its writes", async (t) => {
  let context;
  const { db } = await connect(t, () => ok({ context }));
  const session = db.session();
  for (const [, keyspace, key, hex] of linesOf("holds")) {
    context = Buffer.from(hex, "hex").toString("base64url");
    await db.keyspace(keyspace).put(key, "v", { session, context: "" });
  }
  assert.equal(session.token(), TOKEN);
});

test("session: it continues the golden token (a cookie has quoted it)", async (t) => {
  const { db, requests } = await connect(t, found());
  const session = db.session(` "${TOKEN}"`);
  assert.deepEqual([session.hasBadToken, session.token()], [false, TOKEN]);
  await db.get("cart:7", { session });
  const held = linesOf("holds").filter(([, keyspace]) => keyspace === "default");
  const contexts = held.map((line) => Buffer.from(line[3], "hex").toString("base64url"));
  assert.equal(sentBy(requests[0]), contexts.join(","));
});

test("session: it is empty and says so (the token is malformed)", async (t) => {
  const { db } = await connect(t, found());
  const malformed = linesOf("malformed").map((line) => line[2]);
  assert.ok(malformed.length > 0);
  for (const token of [...malformed, TOKEN.slice(1), `${TOKEN}=`, "A".repeat(1e6), ["list"]]) {
    const session = db.session(token);
    assert.deepEqual([session.hasBadToken, session.token()], [true, ""], token.slice(0, 40));
  }
  for (const none of [undefined, null, ""]) assert.equal(db.session(none).hasBadToken, false);
});

test("session: a small token leaves out the least recently used keys", async (t) => {
  const { db } = await connect(t, ok({ context: contextOf(7) }));
  const session = db.session();
  for (const key of "abcdefghij") await db.put(key, "v", { session, context: "" });
  assert.ok(session.token(256).length <= 256);
  const held = [..."abcdefghij"].filter((key) => session.tokenHolds("default", key, 256));
  assert.equal(held.join(""), "fghij");
});

test("session: a read's context replaces those sent, unless the read is partial", async (t) => {
  const read = (byte, marks) => ok({ values: [], context: contextOf(byte), ...marks });
  const partial = read(9, { degraded: true, partial: true });
  const { db, requests } = await connect(t, inTurn(read(7), read(8), partial));
  const session = db.session();
  for (let i = 0; i < 4; i++) await db.get("k", { session });
  const expected = [undefined, contextOf(7), contextOf(8), `${contextOf(8)},${contextOf(9)}`];
  assert.deepEqual([requests.map(sentBy), session.isDegraded], [expected, true]);
});

test("session: it drops a context that is refused, and marks the result", async (t) => {
  const { db } = await connect(t, (one) => (sentBy(one) ? refused(400, "bad_context") : found()));
  const session = db.session(TOKEN);
  const { isDegraded } = await db.get("cart:7", { session });
  assert.deepEqual([isDegraded, session.hasBadToken], [true, true]);
});
