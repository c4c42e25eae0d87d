// Adds an item to a cart that others may change at the same time, and prints the cart.
// usage: node cart.mjs http://127.0.0.1:7404/v1/default/KEY ITEM
import { once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { json, text } from "node:stream/consumers";

const [url, item] = process.argv.slice(2);
const { PARLEY_CA_FILE: caFile, PARLEY_PASSWORD: password } = process.env;
const isSecured = url.startsWith("https:");
const login = isSecured ? { ca: caFile && readFileSync(caFile), auth: `:${password}` } : {};

// fetch() would do, but it cannot trust a root for one server only.
async function ask(to, options, body) {
  const signal = AbortSignal.timeout(10_000); // a node may fall silent
  const request = (isSecured ? https : http).request(to, { ...login, ...options, signal });
  return (await once(request.end(body), "response"))[0];
}

const read = await ask(`${url}?format=json`);
const seen = await json(read);
if (!seen.values) throw new Error(seen.error.message);

// Several values were written without knowing of each other: together they lose no item.
const carts = seen.values.map((one) => JSON.parse(one.value));
const cart = [...new Set([...carts.flat(), item])].sort();

// Replaces all that was read, and nothing else.
const headers = { "Parley-Context": read.headers["parley-context"] };
const written = await ask(url, { method: "PUT", headers }, JSON.stringify(cart));
const receipt = await text(written);
if (written.statusCode !== 200) throw new Error(receipt);
console.log(cart.join(" "));
