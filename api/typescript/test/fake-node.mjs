// A node whose answers a test dictates. The conformance suite has the tests on real nodes.
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { Parley } from "@parley.example/client";

/** This is the timeout of what has to succeed, however busy the machine is. */
export const TIMEOUT_MS = 30_000;
export const PASSWORD = `plk_${"7".repeat(48)}`;

export const ok = (fields = {}) => ({ status: 200, body: { outcome: "ok", ...fields } });
export const replies = (...all) => ok({ replies: all, changed: true });
export const found = (...values) => ({
  status: [404, 200][values.length] ?? 409,
  body: { context: "c2Vlbg", values: values.map((value, i) => ({ value, version: `v${i}` })) },
});
export const refused = (status, code, fields = {}) => ({
  status,
  body: { outcome: "not_written", error: { code, message: "the test refuses it" }, ...fields },
});
export const unknown = (fields = {}) => refused(504, "unknown", { outcome: "unknown", ...fields });
export const listed = (...answers) => ({ status: 200, body: { answers } });
export const broken = ({ response }) => void response.destroy();
export const silent = () => undefined;

/** Gives these answers one after the other, and then repeats the last. */
export function inTurn(...answers) {
  return (request) => {
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    return typeof answer === "function" ? answer(request) : answer;
  };
}

/**
 * Starts a node that stops with the test. `answer` gets each request apart from those for the list
 * of nodes, and returns the status and body, or undefined if it sees to the response itself.
 */
export async function fakeNode(t, answer, { host = "127.0.0.1", port: wanted = 0, tls } = {}) {
  const node = { requests: [], list: { dc: null, nodes: [] }, timeMs: 1_700_000_000_000 };
  node.listNodes = () => ({ status: 200, body: node.list });
  const server = (tls ? https : http).createServer(tls ?? {}, async (incoming, response) => {
    const [path, query] = incoming.url.split("?");
    const chunks = await incoming.toArray().catch(() => []);
    const { method, headers, socket } = incoming;
    const request = { method, path, headers, socket, response, query: new URLSearchParams(query) };
    Object.assign(request, { node, body: String(Buffer.concat(chunks)) });
    if (node.isFrozen) return;
    const asksForNodes = path.endsWith(":nodes");
    if (!asksForNodes) node.requests.push(request);
    const given = await inTurn(asksForNodes ? node.listNodes : answer)(request);
    if (!given) return;
    response.writeHead(given.status, { "Parley-Time": node.timeMs, ...node.headers });
    response.end(typeof given.body === "string" ? given.body : JSON.stringify(given.body));
  });
  await once(server.listen(wanted, host), "listening");
  const { port } = server.address();
  const stop = () => {
    server.close();
    server.closeAllConnections();
  };
  t.after(stop);
  const entry = { id: `id${port}`, host, port };
  return Object.assign(node, { endpoint: `${host}:${port}`, entry, server, stop });
}

/** Returns a client that asks these nodes in their order, and closes with the test. */
export function clientOf(t, nodes, options = {}) {
  const endpoints = nodes.map((node) => node.endpoint);
  const db = new Parley({ endpoints, discover: false, timeoutMs: TIMEOUT_MS, ...options });
  t.after(() => db.close());
  return db;
}

/** Starts one node and its client. */
export async function connect(t, answer, options) {
  const node = await fakeNode(t, answer);
  return { node, requests: node.requests, db: clientOf(t, [node], options) };
}

export const commandsOf = (request) => JSON.parse(request.body).commands;
export const itemsOf = (request) => JSON.parse(request.body).requests;

export const errorOf = (promise) =>
  promise.then(
    () => Promise.reject(new Error("the call has succeeded")),
    (error) => error,
  );

export async function eventually(condition) {
  for (const end = performance.now() + TIMEOUT_MS; ; await sleep(2)) {
    const result = await condition();
    if (result) return result;
    if (performance.now() > end) throw new Error(`it never held that ${condition}`);
  }
}
