// Prints the client's CPU time for a get, beside that of ioredis. The nodes in PARLEY_ENDPOINTS need
// --redis-port 7403.
import { Parley } from "@parley.example/client";
import { Redis } from "ioredis";

const [CALLERS, VALUE_BYTES, GETS, RUNS] = [32, 100, 30_000, 5];
const db = new Parley({ timeoutMs: 10_000 });
const redis = new Redis(7403, process.env.PARLEY_ENDPOINTS.split(/[:,]/)[0]);

/** Returns the microseconds of user and system time for each get. */
async function measure(get) {
  const start = process.cpuUsage();
  let left = GETS;
  const caller = async () => {
    while (left-- > 0) if ((await get()).length !== VALUE_BYTES) throw new Error("a wrong value");
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  const { user, system } = process.cpuUsage(start);
  return (user + system) / GETS;
}

await db.put("cpu", "x".repeat(VALUE_BYTES), { replace: true });
for (const [name, get] of [
  ["parley", async () => (await db.get("cpu")).value],
  ["ioredis", () => redis.getBuffer("cpu")],
]) {
  await measure(get); // The first run warms the compiler up.
  const times = [];
  while (times.length < RUNS) times.push(await measure(get));
  const sorted = times.sort((a, b) => a - b).map((time) => time.toFixed(1));
  console.log(`${name}: ${sorted[(RUNS - 1) / 2]} µs (${sorted[0]} to ${sorted.at(-1)})`);
}
redis.disconnect();
await db.close();
