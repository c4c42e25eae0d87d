// The TypeScript library behind the protocol of the conformance suite: docs/develop/libraries.md.
import { createInterface } from "node:readline";
import { DELETE, ErrorReply, Parley, ParleyError } from "@parley.example/client";

const MAX_OBSERVED = 1000;
const clients = [];
const named = new Map();
const running = new Map();

const bytes = (text) => (text === undefined ? undefined : Buffer.from(text, "hex"));
const hex = (data) => Buffer.from(data).toString("hex");
const number = (value) => ({ number: String(value) });
const values = (row) => row.values.map(({ data }) => hex(Buffer.isBuffer(data) ? data : `${data}`));
const marks = ({ context, isDegraded, dc }) => ({ context, is_degraded: isDegraded, dc });
const pairs = (object, convert) =>
  Object.entries(object ?? {}).map(([field, value]) => [bytes(field), convert(value)]);

function read(result) {
  return {
    ...marks(result),
    values: values(result),
    versions: result.values.map((one) => one.version),
  };
}

function receipt(result) {
  return {
    ...marks(result),
    version: result.version,
    replicas: result.replicas.map((one) => one.state),
  };
}

function reply(one) {
  if (one === null) return null;
  if (typeof one === "bigint") return number(one);
  if (one instanceof ErrorReply) return { error: one.message };
  return typeof one === "string" || Buffer.isBuffer(one)
    ? { bytes: hex(one) }
    : [...one].map(reply);
}

async function rows(listing) {
  const convert = (row) => ({ key: hex(row.key), values: values(row) });
  return { rows: await Array.fromAsync(listing, convert) };
}

function items(line) {
  return line.items.map(({ key, value, ...rest }) => ({
    ...rest,
    key: bytes(key),
    ...(value === undefined ? { delete: true } : { value: bytes(value) }),
  }));
}

async function commands(call, { db, key, line, options }) {
  const words = line.commands.map((command) => command.map(bytes));
  return { replies: (await db[call](key, words, options)).replies.map(reply) };
}

function open({ line }) {
  const observed = [];
  const client = new Parley({
    endpoints: line.endpoints,
    timeoutMs: line.timeout_ms,
    keyspace: line.keyspace,
    discover: line.discover,
    dc: line.dc,
    password: line.password,
    caFile: line.ca_file,
    serverName: line.server_name,
    maxInFlight: line.max_in_flight,
    observer({ call, keyspace, key, outcome, attempts }) {
      const nodes = attempts.map((one) => one.node);
      if (observed.push({ call, keyspace, key: hex(key), outcome, nodes }) > MAX_OBSERVED)
        observed.shift();
    },
  });
  clients.push(client);
  named.set(line.as, { client, observed });
}

const CALLS = {
  open,
  close: ({ on }) => (on.watch ?? on.client).close(),
  cancel: ({ line }) => running.get(line.target)?.abort(),
  observed: ({ on }) => ({ calls: on.observed.splice(0) }),
  get: async ({ db, key, options }) => read(await db.get(key, options)),
  put: async ({ db, key, value, options }) => receipt(await db.put(key, value, options)),
  delete: async ({ db, key, options }) => receipt(await db.delete(key, options)),
  async update({ db, key, value, options }) {
    const merge = (seen) => (value ? Buffer.concat([...seen.sort(Buffer.compare), value]) : DELETE);
    return receipt(await db.update(key, merge, options));
  },
  expire: async ({ db, key, options: { expiry, ...options } }) =>
    receipt(await db.expire(key, expiry, options)),
  put_if: async ({ db, key, value, options }) => receipt(await db.putIf(key, value, options)),
  delete_if: async ({ db, key, options }) => receipt(await db.deleteIf(key, options)),
  increment: async ({ db, key, by, options }) => number(await db.increment(key, by, options)),
  add: async ({ db, key, by, options }) => number((await db.add(key, by, options)).value),
  total: async ({ db, key, options }) => number((await db.total(key, options)).value),
  ids: async ({ db, key, line, options }) => number(await db.ids(line.count, key, options)),
  apply: (given) => commands("apply", given),
  query: (given) => commands("query", given),
  add_members: ({ db, key, line, options }) =>
    db.addMembers(key, line.members.map(bytes), options).then(receipt),
  remove_members: ({ db, key, line, options }) =>
    db.removeMembers(key, line.members.map(bytes), options).then(receipt),
  members: async ({ db, key, options }) => ({
    members: [...(await db.members(key, options)).value].map(hex),
  }),
  async change_fields({ db, key, line, options }) {
    const [set, add] = [pairs(line.set, bytes), pairs(line.add, BigInt)];
    await db.changeFields(key, { set, add, remove: line.remove?.map(bytes) }, options);
  },
  async fields({ db, key, options }) {
    const { value } = await db.fields(key, options);
    return { fields: Object.fromEntries([...value].map((pair) => pair.map(hex))) };
  },
  get_many: async ({ db, line, options }) => ({
    reads: (await db.getMany(line.keys.map(bytes), options)).map(read),
  }),
  put_many: async ({ db, line, options }) => void (await db.putMany(items(line), options)),
  batch: async ({ db, line, options }) => receipt(await db.batch(items(line), options)),
  range: ({ db, prefix, options }) => rows(db.range(prefix, options)),
  delete_range: async ({ db, prefix, options }) =>
    number((await db.deleteRange(prefix, options)).deleted),
  scan: ({ db, prefix, options }) => rows(db.scan(prefix, options)),
  create_keyspace: ({ on, line: { name, rf, conflicts, separator }, options }) =>
    on.client.createKeyspace(name, { ...options, rf, conflicts, separator }),
  drop_keyspace: async ({ on, line, options }) =>
    void (await on.client.dropKeyspace(line.name, options)),
  keyspaces: async ({ on, options }) => ({
    names: (await on.client.keyspaces(options)).map((one) => one.name),
  }),
  session: ({ on, line }) =>
    void named.set(line.as, { ...on, session: on.client.session(line.token) }),
  token: ({ on: { session } }) => ({ token: session.token(), has_bad_token: session.hasBadToken }),
  async lock({ db, key, line, options }) {
    const lock = await db.lock(key, { ...options, ttlMs: line.ttl_ms, waitMs: line.wait_ms });
    named.set(line.as, { lock });
    return number(lock.token);
  },
  is_held: ({ on }) => ({ is_held: on.lock.isHeld }),
  release: ({ on }) => on.lock.release(),
  async watch({ db, prefix, line, options }) {
    named.set(line.as, { watch: await db.watch(prefix, { ...options, position: line.position }) });
  },
  async next({ on }) {
    const event = await on.watch.next();
    if (!event) throw new Error("the watch was closed");
    return {
      kind: event.kind,
      key: hex(event.key),
      values: values(event),
      position: event.position,
    };
  },
};

function argumentsOf(line, signal) {
  const on = named.get(line.on);
  const { level, context, replace, absent, version, reverse, limit } = line;
  const options = {
    ...{ signal, level, context, replace, absent, version, reverse, limit },
    session: on?.session,
    timeoutMs: line.timeout_ms,
    orLevel: line.or_level,
    opId: line.op_id,
    retryAgeMs: line.retry_age_ms,
    expiry: line.expiry_ms,
    fence: line.fence && BigInt(line.fence),
    start: bytes(line.start),
    stop: bytes(line.stop),
    pageSize: line.page_size,
  };
  const db = line.keyspace && on ? on.client.keyspace(line.keyspace) : on?.client;
  const [key, value, prefix] = [line.key, line.value, line.prefix].map(bytes);
  return { line, on, db, key, value, prefix, by: line.by && BigInt(line.by), options };
}

function errorOf(error) {
  if (!(error instanceof ParleyError)) return { kind: "Other", message: String(error?.stack) };
  const { name: kind, outcome, code, message, opId, context } = error;
  return {
    kind,
    outcome,
    code,
    message,
    op_id: opId,
    context,
    values: error.values && values(error),
  };
}

async function serve(line) {
  const { id } = line;
  running.set(id, new AbortController());
  try {
    const ok = await CALLS[line.call](argumentsOf(line, running.get(id).signal));
    console.log(JSON.stringify({ id, ok: ok ?? {} }));
  } catch (error) {
    console.log(JSON.stringify({ id, error: errorOf(error) }));
  } finally {
    running.delete(id);
  }
}

for await (const text of createInterface({ input: process.stdin })) serve(JSON.parse(text));
await Promise.all(clients.map((client) => client.close()));
