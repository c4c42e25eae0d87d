// Lists of commands on one key, of which conditions, counters, ids, locks and CRDTs are made.
import { send } from "./attempts.js";
import type { Call } from "./call.js";
import { BYTES, toInteger } from "./data.js";
import { invalid, OutcomeUnknown, refusal } from "./errors.js";
import { drawCommandId, marksRetries } from "./messages.js";
import type { Expiring, KeyOptions, OnceOptions } from "./options.js";
import { atLeastHeader, get, keyQuery, pathOf, readQuery, writeQuery } from "./requests.js";
import { ErrorReply, receiptOf, replyOf, type Applied } from "./results.js";
import { reading } from "./session-steps.js";
import type { Content, Data, TextOrBytes } from "./values.js";
import { base64Of, inRange, isSentAsText, queryOf, toOpId, toWord, type Body } from "./wire.js";

/** Nodes remember a caller's op-id for ten minutes, so a later attempt would be applied again. */
export const MAX_TIMEOUT_WITH_OP_ID_MS = 300_000;
const CRDT_UPDATE = /^(ADD|ADDMEMBER|REMOVEMEMBER|SETFIELD|ADDTOFIELD|REMOVEFIELD)$/i;
const READERS: Record<Content["type"], string> = {
  string: "a plain value, as put and increment write it: read it with get",
  counter: "a counter that merges by itself: read it with total",
  "crdt-set": "a set that merges by itself: read it with members",
  "crdt-map": "a map that merges by itself: read it with fields",
  hash: "a hash: read it with query and HGETALL",
  set: "a set: read it with query and SMEMBERS",
};

/** A command with its arguments, but without the key. A number has to be an exact integer. */
export type Command = readonly (Data | number | bigint)[];

export type CommandOptions = KeyOptions & OnceOptions & Expiring;

function wordOf(word: Command[number]): string | { base64: string } {
  if (typeof word === "number" || typeof word === "bigint") return String(toInteger(word));
  const text = toWord(word);
  return isSentAsText(text) ? text : { base64: base64Of(text) };
}

const appliedOf = ({ body }: { body: Body }): Applied | undefined =>
  body.replies && {
    ...receiptOf(body),
    replies: body.replies.map(replyOf),
    hasChanged: !!body.changed,
  };

export async function apply(
  call: Call,
  key: TextOrBytes,
  commands: readonly Command[],
  options: CommandOptions,
  isQuery = false,
): Promise<Applied> {
  if (!commands.every(Array.isArray)) throw invalid("each command is a list of words");
  const words = commands.map((command) => command.map(wordOf));
  const merges = words.some(([name]) => typeof name === "string" && CRDT_UPDATE.test(name));
  const kind = isQuery ? "read" : merges ? "once" : "write";
  const opId = options.opId === undefined ? undefined : toOpId(options.opId);
  const drawOpId = kind === "write" && !opId ? drawCommandId : undefined;
  const headers: Record<string, string> = {};
  if (options.firstSentMs !== undefined) {
    if (!opId) throw invalid("firstSentMs needs an opId");
    const time = inRange("firstSentMs", options.firstSentMs, 1e12, 1e14);
    headers["Parley-First-Sent"] = String(Math.floor(time));
  }
  if (opId) call.deadline -= Math.max(call.timeoutMs - MAX_TIMEOUT_WITH_OP_ID_MS, 0);
  const ttl = options.expiry === "never" && "never";
  const query =
    (isQuery ? readQuery : writeQuery)(call, options) +
    queryOf({
      tagged: true,
      read_only: isQuery,
      marks_retries: marksRetries(call, !!drawOpId),
      ttl,
    });
  const body = JSON.stringify({ commands: words });
  const step = (held: readonly string[]) => {
    // An empty context makes an update that changes nothing tell what it has found.
    const atLeast = held.length === 0 && options.session ? [""] : held;
    return send(call, {
      kind,
      method: "POST",
      path: pathOf(call, key),
      body,
      opId,
      drawOpId,
      decode: appliedOf,
      query: query + keyQuery(options, atLeast.length > 0),
      headers: { ...headers, ...atLeastHeader(atLeast) },
    });
  };
  return reading(call, key, options, step, kind === "write");
}

/** Throws if the key has another type than the commands need, which their replies do not name. */
export async function checkType(call: Call, key: TextOrBytes, applied: Applied): Promise<void> {
  const isWrong = (reply: unknown) =>
    reply instanceof ErrorReply && reply.message.startsWith("WRONGTYPE Operation");
  if (applied.hasChanged || !applied.replies.some(isWrong)) return;
  const read = await get(call, key, readQuery(call, {}), [], BYTES).catch(() => undefined);
  const type = read?.values[0]?.type;
  throw invalid(`the key holds ${type ? READERS[type] : "another type: get shows it in values"}`);
}

/** Throws the error of a command. It says "not written" only if the list has changed nothing. */
export function checked(applied: Applied): Applied {
  const failed = applied.replies.find((reply) => reply instanceof ErrorReply);
  if (!failed) return applied;
  const reason = failed.message.replace(/^(ERR|CONFLICT) /, "");
  if (applied.hasChanged) throw new OutcomeUnknown("command_failed", `written in part: ${reason}`);
  throw refusal(failed.message.startsWith("CONFLICT ") ? "conflict" : "invalid_argument", reason);
}

/** Returns the integer with which the last command has replied. */
export function integerOf(applied: Applied): bigint {
  const reply = checked(applied).replies.at(-1);
  if (typeof reply === "bigint") return reply;
  const reason = "the node has not replied with an integer";
  throw applied.hasChanged ? new OutcomeUnknown("internal", reason) : refusal("internal", reason);
}
