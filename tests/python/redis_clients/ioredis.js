// Writes through ioredis in both modes; see ../redis_failover.py.
const { readFileSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const nodes = process.env.NODES.split(",")
  .map((node) => node.split(":"))
  .map(([host, port]) => ({ host, port: Number(port) }));
const password = process.env.PASSWORD;
const tls = password ? { ca: readFileSync(process.env.CA) } : undefined;
const options = { password, tls, connectTimeout: 3000, socketTimeout: 3000 };

async function write(name, redis) {
  redis.on("error", () => {}); // of connections; commands report their own
  for (let n = 0; ; ++n) {
    const outcome = await redis.set(`${name}:${n}`, n).catch((error) => error.message);
    console.log(name, n, outcome);
    await sleep(200);
  }
}

write("ioredis-cluster", new Redis.Cluster(nodes, { redisOptions: options, slotsRefreshInterval: 2000 }));
write(
  "ioredis-sentinel",
  new Redis({
    ...options,
    name: "parley",
    sentinels: nodes,
    sentinelCommandTimeout: 3000,
    sentinelPassword: password,
    sentinelTLS: tls,
    enableTLSForSentinelMode: Boolean(tls),
  }),
);
