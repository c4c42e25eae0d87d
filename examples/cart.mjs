// Adds an item to a cart that others may change at the same time, and prints the cart.
// usage: node cart.mjs http://127.0.0.1:7404/v1/default/KEY ITEM
const [url, item] = process.argv.slice(2);
const timeout = () => AbortSignal.timeout(10_000); // a node may fall silent

const read = await fetch(`${url}?format=json`, { signal: timeout() });
const seen = await read.json();
if (!seen.values) throw new Error(seen.error.message);

// Several values were written without knowing of each other: together they lose no item.
const carts = seen.values.map((one) => JSON.parse(one.value));
const cart = [...new Set([...carts.flat(), item])].sort();

// Replaces all that was read, and nothing else.
const written = await fetch(url, {
  method: "PUT",
  signal: timeout(),
  headers: { "Parley-Context": read.headers.get("Parley-Context") },
  body: JSON.stringify(cart),
});
if (!written.ok) throw new Error(await written.text());
console.log(cart.join(" "));
