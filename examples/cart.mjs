// Adds an item to a cart that others may change at the same time, or counts up N times:
//   node cart.mjs URL ITEM
//   node cart.mjs --count N URL
// The URL names one node or several: http://10.0.0.1:7404,10.0.0.2:7404/v1/default/KEY
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const words = process.argv.slice(2);
const counts = words[0] === "--count";
const [, scheme, hosts, path] = words[counts ? 2 : 0].match(/^(https?):\/\/([^/]+)(.*)/);
const urls = hosts.split(",").map((host) => `${scheme}://${host}${path}`);
const { PARLEY_CA_FILE: caFile, PARLEY_PASSWORD: password } = process.env;
const isSecured = scheme === "https";
const login = isSecured ? { ca: caFile && readFileSync(caFile), auth: `:${password}` } : {};

console.log(counts ? await count(Number(words[1])) : await addToCart(words[1]));

async function addToCart(item) {
  const seen = JSON.parse(await ask("GET", { Accept: "application/json" }));

  // Several values were written without knowing of each other: together they lose no item.
  const carts = seen.values.map((one) => JSON.parse(one.value));
  const cart = [...new Set([...carts.flat(), item])].sort();

  // The write replaces all that was read, and nothing else.
  const headers = { "Parley-Context": seen.context || "none", "Parley-Op-Id": randomUUID() };
  await ask("PUT", headers, JSON.stringify(cart));
  return cart.join(" ");
}

async function count(times) {
  for (let i = 0; i < times; i++) {
    const once = { "Parley-Op-Id": randomUUID(), "Parley-First-Sent": Date.now() };
    await ask("POST", once, '{"commands":[["INCR"]]}');
  }
  return ask("GET", {});
}

// Sends the same request to one node after the other, so a write needs an op-id.
// With Parley-Retry-Age, whatever replaces one attempt replaces them all.
async function ask(method, headers, body) {
  const reads = method === "GET";
  let outcome = reads ? "not read" : "not written";
  for (const start = performance.now(); ; await sleep(200)) {
    const age = () => Math.floor(performance.now() - start);
    if (outcome === "outcome unknown") headers["Parley-Retry-Age"] = age();
    const [status, answer] = await send(method, headers, body).catch((error) => [0, error]);
    if (status === 200 || (reads && [404, 409].includes(status))) return answer;
    const isOpen = status === 0 || (status >= 500 && status !== 503);
    if (isOpen && !reads) outcome = "outcome unknown"; // no later refusal takes that back
    const mayPass = isOpen || status === 503 || status === 408;
    if (!mayPass || age() > 30_000) throw new Error(`${outcome}: ${answer}`);
    urls.push(urls.shift());
  }
}

// fetch() would do, but it cannot trust a root for one server only.
async function send(method, headers, body) {
  const signal = AbortSignal.timeout(5000); // a frozen node keeps its connections open
  const options = { ...login, method, headers, signal };
  const answer = await new Promise((resolve, reject) =>
    (isSecured ? https : http).request(urls[0], options, resolve).on("error", reject).end(body),
  );
  return [answer.statusCode, await text(answer)];
}
