// A traced shop on Express, which tests/python/libraries_test.py takes through the kill of a node:
//   node host.mjs ADDRESS PORT
import { HttpInstrumentation } from "@opentelemetry/instrumentation-http";

new HttpInstrumentation().enable();
const { default: express } = await import("express");
const { OutcomeUnknown, Parley, ParleyError } = await import("@parley.example/client");

const db = new Parley({ timeoutMs: 10_000 });
const carts = db.json();
const union = (lists) => [...new Set(lists.flat())].sort();
const app = express();

app.post("/visits/:key", async (request, response) => {
  response.send(String(await db.increment(request.params.key)));
});

app.post("/carts/:key/:item", async ({ params }, response) => {
  await carts.update(params.key, (seen) => union([...seen, [params.item]]));
  response.sendStatus(204);
});

app.get("/carts/:key", async (request, response) => {
  response.json(union((await carts.get(request.params.key)).siblings));
});

app.use((error, request, response, next) => {
  if (!(error instanceof ParleyError)) return next(error);
  response.status(error instanceof OutcomeUnknown ? 504 : 503).send(error.message);
});

const server = app.listen(Number(process.argv[3]), process.argv[2], (error) => {
  if (error) throw error;
});
process.once("SIGTERM", () => server.close(() => db.close()));
