import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { InvalidArgument, Parley } from "@parley.example/client";
import { clientOf, connect, errorOf, fakeNode, found, PASSWORD, refused } from "./fake-node.mjs";

/** Returns a key and a certificate that is its own root, and has the names of a cluster's. */
function certify(id) {
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout -".split(" ");
  words.push("-subj", `/CN=Parley root ${id}`, "-addext", "subjectAltName=DNS:node.parley.invalid");
  const pem = execFileSync("openssl", words, { encoding: "utf8", stdio: "pipe" });
  return { key: pem, cert: pem };
}

const [first, second] = ["00000001", "00000002"].map(certify);

test("login: a root certificate in the environment needs a password", (t) => {
  t.mock.property(process, "env", { PARLEY_CA_FILE: "ca.pem", PARLEY_PASSWORD: "" });
  assert.throws(() => new Parley(), InvalidArgument);
});

test("login: a client without a password is told how to give one", async (t) => {
  const { db, node } = await connect(t, found());
  node.listNodes = () => refused(401, "unauthenticated");
  await assert.rejects(db.get("k"), { name: "AccessDenied", message: /PASSWORD_FILE.*CA_FILE/ });
});

test("login: the root and the password change without a new client", async (t) => {
  const node = await fakeNode(t, found(), { tls: first });
  let [ca, password] = [first.cert, PASSWORD];
  const db = clientOf(t, [node], { tls: () => ({ ca }), password: async () => `${password}\n` });
  await db.get("k");
  password = PASSWORD.replaceAll("7", "8");
  await db.get("k");
  const sent = node.requests.map((one) => one.headers.authorization);
  assert.deepEqual(sent, [`Bearer ${PASSWORD}`, `Bearer ${password}`]);
  node.server.setSecureContext(second);
  await once(node.requests[1].socket.end(), "close");
  node.server.closeAllConnections();
  await assert.rejects(db.get("k"), /certificate/);
  ca = Buffer.from(second.cert);
  await db.get("k");
});

for (const [name, options, message] of [
  ["the password throws", { password: () => assert.fail("oops") }, /oops/],
  ["the password is empty", { password: () => "" }, /needs a password/],
  ["the password never comes", { password: () => new Promise(() => {}), timeoutMs: 50 }, /time/],
  ["tls throws", { tls: () => assert.fail("oops") }, /oops/],
  ["tls returns nothing", { tls: () => undefined }, /must return an object/],
  ["tls returns a promise", { tls: async () => ({ ca: first.cert }) }, /no promise/],
  ["the root is empty", { tls: () => ({ ca: "" }) }, /no certificate/],
]) {
  test(`login: nothing is sent (${name})`, async (t) => {
    const node = await fakeNode(t, found(), { tls: first });
    const connections = t.mock.fn();
    node.server.on("connection", connections);
    const login = { password: PASSWORD, tls: () => ({ ca: first.cert }), ...options };
    const error = await errorOf(clientOf(t, [node], login).increment("k"));
    assert.deepEqual([error.outcome, connections.mock.callCount()], ["not_written", 0]);
    assert.match(error.message, message);
  });
}
