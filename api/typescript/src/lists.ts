// Any number of independent reads or writes, in lists of which few are under way.
import { send } from "./attempts.js";
import type { Call } from "./call.js";
import { now } from "./clock.js";
import { valueFields } from "./data.js";
import { asResult, keepNames, OutcomeUnknown, ParleyError } from "./errors.js";
import { marksRetries, type Items } from "./messages.js";
import type { Answer } from "./node.js";
import type { Receipt } from "./receipts.js";
import type { Write } from "./requests.js";
import type { Read } from "./results.js";
import { codeOf, errorOf, isFinal, mayBeWritten } from "./tally.js";
import { field, type Body } from "./wire.js";

/** Items of `getMany` or `putMany` have failed. It is `not_written` only if all items are. */
export class BulkError extends ParleyError {
  /** The result or error of each item, in order. */
  results: readonly (Read<unknown> | Receipt | ParleyError)[] = [];
}

keepNames({ BulkError });

const [MAX_ITEMS, MAX_BYTES, MAX_LISTS] = [256, 2 << 20, 4];

export interface Item<R> {
  fields: object;
  write?: Write;
  /** It returns the result, or undefined for a failure. */
  decode: (body: Body) => R | undefined;
}

interface Entry<R> extends Item<R> {
  json: string;
  failure?: Answer;
  result?: R | ParleyError;
}

export function writeItem(call: Call, write: Write): Item<Receipt> {
  const { key, value, context, opId, isPlain, isDrawn, expiry } = write;
  const fields = {
    ...(value === undefined ? { method: "DELETE" } : valueFields(value)),
    ...field("key", key),
    ...expiry,
    context,
    op_id: opId,
    plain: isPlain,
    marks_retries: marksRetries(call, isDrawn),
  };
  return {
    fields,
    write,
    decode: (body) => (body.outcome === "ok" ? write.receipt(body) : undefined),
  };
}

function jsonOf({ json, write }: Entry<unknown>): string {
  if (write?.firstSentAt === undefined) return json;
  return `${json.slice(0, -1)},"retry_age":${Math.floor(now() - write.firstSentAt)}}`;
}

const pendingOf = <R>(entries: Entry<R>[]) => entries.filter((one) => one.result === undefined);

/** An attempt beside this one may have ended some of the entries since they were sent. */
function narrow<R>(sent: Entry<R>[], whole: Answer, isOpen: boolean): Answer {
  const { answers } = whole.body;
  if (answers?.length !== sent.length || !answers.every((one) => one?.body)) {
    return { ...whole, body: {} };
  }
  for (const [i, entry] of sent.entries()) {
    const answer = (entry.failure = answers[i]!);
    entry.result ??= entry.decode(answer.body);
    // Beside an open attempt, a refused write stays in the list and shares its outcome.
    const isRefused = !isOpen && !mayBeWritten(answer) && isFinal(codeOf(answer));
    if (isRefused) entry.result ??= errorOf(answer, false);
  }
  const failures = pendingOf(sent).map((entry) => entry.failure!);
  const lacksRoom = (one: Answer) => codeOf(one) === "overloaded" && !mayBeWritten(one);
  const goesOn = !isOpen && failures.length < sent.length && failures.every(lacksRoom);
  if (failures.length === 0 || goesOn) return whole;
  const worst = failures.find(mayBeWritten) ?? failures.find((one) => !isFinal(codeOf(one)));
  const { status, body } = worst ?? failures[0]!;
  return { ...whole, status, body: { error: body.error, outcome: body.outcome } };
}

function itemsOf<R>(sent: Entry<R>[]): Items {
  const body = `{"requests":[${sent.map(jsonOf).join(",")}]}`;
  return { body, narrow: (whole, isOpen) => narrow(sent, whole, isOpen) };
}

/** Gives the entries their results, apart from those for which a node had no room yet. */
async function sendList<R>(call: Call, query: string, entries: Entry<R>[]): Promise<void> {
  const writes = entries[0]?.write !== undefined;
  const error = await send(call, {
    kind: writes ? "write" : "read",
    method: "POST",
    path: call.keyspace,
    query,
    items: () => itemsOf(pendingOf(entries)),
    needsMarks: writes,
    decode: ({ body }) => (body.answers ? null : undefined),
  }).catch(asResult);
  for (const entry of error ? pendingOf(entries) : []) {
    const { code, reason: message, retryAfterMs, cause } = error!;
    const whole = { status: 0, body: { error: { code, message, retry_after_ms: retryAfterMs } } };
    const answer = (!call.stopped && entry.failure) || whole;
    const own = errorOf(answer, error instanceof OutcomeUnknown, cause ? { cause } : undefined);
    if (own instanceof OutcomeUnknown) own.sentAt = (error as OutcomeUnknown).sentAt;
    entry.result = entry.write?.explain(own) ?? own;
  }
}

/** Returns the result or error of each item. They are all reads or all writes. */
export async function sendItems<R>(call: Call, query: string, items: Item<R>[]) {
  const entries = items.map((item): Entry<R> => ({ ...item, json: "" }));
  let next = 0;
  const work = async () => {
    while (next < entries.length) {
      let list: Entry<R>[] = [];
      for (let size = 0; next < entries.length && list.length < MAX_ITEMS; next++) {
        const entry = entries[next]!;
        entry.json ||= JSON.stringify(entry.fields);
        size += Buffer.byteLength(entry.json);
        if (size > MAX_BYTES && list.length > 0) break;
        list.push(entry);
      }
      for (; list.length > 0; list = pendingOf(list)) await sendList(call, query, list);
    }
  };
  await Promise.all(Array.from({ length: MAX_LISTS }, work));
  return entries.map((entry) => entry.result!);
}

export function allOrThrow<R extends Read<unknown> | Receipt>(
  call: Call,
  results: (R | ParleyError)[],
  writes: boolean,
): R[] {
  const errors = results.filter((one) => one instanceof ParleyError);
  if (!errors[0]) return results as R[];
  const isClean = (one: R | ParleyError) => one instanceof ParleyError && one.outcome !== "unknown";
  const outcome = !writes || results.every(isClean) ? "not_written" : "unknown";
  const { code, reason, cause } = call.stopped ?? errors[0];
  const summary = `${errors.length} of ${results.length} items failed: ${reason}`;
  throw Object.assign(new BulkError(outcome, code, summary, { cause }), { results });
}
