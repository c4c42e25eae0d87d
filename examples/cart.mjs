// Adds an item to a cart that others may change at the same time, or counts up N times:
//   node cart.mjs URL ITEM
//   node cart.mjs --count N URL
// The URL names one node or several: http://10.0.0.1:7404,10.0.0.2:7404/v1/default/KEY
// It needs the library, which docs/use/typescript.md installs.
import { Parley, ParleyError } from "@parley.example/client";

const words = process.argv.slice(2);
const counts = words[0] === "--count";
const url = words[counts ? 2 : 0];
const [, scheme, endpoints, keyspace, path] = url.match(/^(https?):\/\/([^/]+)\/v1\/([^/]+)\/(.+)/);
const key = decodeURIComponent(path);
const { PARLEY_CA_FILE: caFile, PARLEY_PASSWORD: password = "" } = process.env;
const login = scheme === "https" && { caFile, password };
await using db = new Parley({ endpoints, keyspace, ...login });

try {
  console.log(counts ? await count(Number(words[1])) : await addToCart(words[1]));
} catch (error) {
  if (!(error instanceof ParleyError)) throw error;
  const outcome = error.outcome === "unknown" ? "outcome unknown" : "not written";
  console.error(`${outcome}: ${error.message}`);
  process.exitCode = 1;
}

async function addToCart(item) {
  let cart;
  // Several values were written without knowing of each other: together they lose no item.
  await db.json().update(key, (carts) => (cart = [...new Set([...carts.flat(), item])].sort()));
  return cart.join(" ");
}

// The library repeats an increment at other nodes until its timeout, and it counts once.
async function count(times) {
  let total = 0n;
  for (let i = 0; i < times; i++) total = await db.increment(key, 1, { timeoutMs: 30_000 });
  return String(total);
}
