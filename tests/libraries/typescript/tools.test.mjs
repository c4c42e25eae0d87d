// The library beside the tools that programs commonly use. Its script copies this file to a folder
// beside the library's.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { buildSync, stop } from "esbuild";
import { fakeNode, found, ok, TIMEOUT_MS } from "../library/test/fake-node.mjs";

const cwd = import.meta.dirname;

/** Runs a program that gets the node's endpoint, and returns what it prints. */
async function run(type, program, node, variables = {}) {
  const env = { ENDPOINT: node.endpoint, ...variables };
  const options = { cwd, env, timeout: TIMEOUT_MS };
  const running = promisify(execFile)(process.execPath, [`--input-type=${type}`], options);
  running.child.stdin.end(program);
  return (await running).stdout.trim();
}

const CLIENT = `new Parley({ endpoints: process.env.ENDPOINT, timeoutMs: ${TIMEOUT_MS} })`;
const PUT = `
  const { Parley } = require("@parley.example/client");
  const put = () => ${CLIENT}.put("k", "v");`;
const answer = (request) => (request.method === "GET" ? found() : ok());

function assertWhole({ requests }) {
  const { headers, body } = requests.at(-1);
  assert.deepEqual([requests.length, headers["parley-context"], body], [2, "c2Vlbg", "v"]);
  assert.ok(headers["parley-op-id"]);
}

test("OpenTelemetry: a put from Express keeps its headers", async (t) => {
  const node = await fakeNode(t, answer);
  const program = `
    const { HttpInstrumentation } = require("@opentelemetry/instrumentation-http");
    new HttpInstrumentation().enable();
    const app = require("express")();
    ${PUT}
    app.get("/", async (request, response) => response.json(await put()));
    const server = app.listen(0, "127.0.0.1", async () => {
      const { status } = await fetch("http://127.0.0.1:" + server.address().port);
      console.log(status, require("node:http").request.__wrapped);
      server.close();
    });`;
  assert.equal(await run("commonjs", program, node), "200 true");
  assertWhole(node);
});

test("global-agent: its proxy gets nothing", async (t) => {
  const [node, proxy] = [await fakeNode(t, answer), await fakeNode(t, answer)];
  const connections = t.mock.fn();
  proxy.server.on("connection", connections);
  const program = `require("global-agent").bootstrap(); ${PUT} put();`;
  await run("commonjs", program, node, { GLOBAL_AGENT_HTTP_PROXY: `http://${proxy.endpoint}` });
  assertWhole(node);
  assert.equal(connections.mock.callCount(), 0);
});

for (const [format, type] of Object.entries({ esm: "module", cjs: "commonjs" })) {
  test(`esbuild: a minified ${format} bundle runs, and its errors keep their names`, async (t) => {
    t.after(stop);
    const node = await fakeNode(t, answer);
    const contents = `
      import { Parley } from "@parley.example/client";
      const db = ${CLIENT};
      const nameOf = (call) => call.catch((error) => error.name);
      Promise.all([db.put("k", "v"), nameOf(db.get("")), nameOf(db.getMany(["k"], { signal: AbortSignal.abort() }))])
        .then(([, ...names]) => console.log(...names));`;
    const stdin = { contents, resolveDir: cwd };
    const options = { stdin, format, bundle: true, minify: true, platform: "node", write: false };
    const [{ text }] = buildSync(options).outputFiles;
    assert.equal(await run(type, text, node), "InvalidArgument BulkError");
    assertWhole(node);
  });
}
