// One request over its attempts: when to ask another node, when to stop, and what to say.
//
// Attempts run one at a time. One of a write is open from when it is sent until a node refuses it.
// From then on all further ones are marked as retries, and a refusal proves nothing unless it holds
// for all attempts.
import { randomUUID } from "node:crypto";
import type { Call } from "./call.js";
import { ConditionFailed, OutcomeUnknown, refusal, type ParleyError } from "./errors.js";
import { noAnswer, type Answer, type Connection, type Message } from "./node.js";
import { receiptOf, valuesOf } from "./results.js";
import type { Peer } from "./router.js";
import { now } from "./task.js";
import type { Body } from "./wire.js";

const MIN_ATTEMPT_TIMEOUT_MS = 250;
const ROUND_PAUSES_MS = [2, 50, 250];
const MAX_ALIKE_REFUSALS = 3; // After that, further nodes will most likely say the same.
const MAX_REPORTED_ATTEMPTS = 256;
const MAX_HEAD_BYTES = 127 << 10; // A node takes 128 KiB, of which each attempt needs a little.
const MAX_BODY_BYTES = 8 << 20;
const FRESH_MS = 1000; // A node that has answered within this time is taken to be alive.
const UNSENT = "the timeout was over before this could be sent";
const FINAL_CODES = new Set([
  "bad_context",
  "command_failed",
  "condition_failed",
  "conflict",
  "exists",
  "not_found",
  "invalid_argument",
  "permission_denied",
  "refused",
  "sibling_cap",
  "too_large",
]);
// Of several refusals the heaviest is reported. Other codes weigh 2.
const WEIGHTS: Record<string, number> = { unavailable: 4, overloaded: 3, not_ready: 1 };

export interface Request<T> {
  /** A "write" is safe to repeat, whereas "once" is not sent again while an attempt is open. */
  kind: "read" | "write" | "once";
  method: string;
  /** What follows "/v1/". */
  path: string;
  query: string;
  headers?: string[];
  body?: string | Buffer | (() => string);
  /** The routes for keyspaces take no centre, and a watch takes no timeout. */
  route?: "list" | "keyspaces" | "watch";
  /** The op-id of the caller, or of all attempts of a put or delete. */
  opId?: string;
  /** It draws the op-id for the cluster's time, anew for each attempt until one is open. */
  drawOpId?: (timeMs: number) => string;
  /** When an earlier call has first sent this write, which makes every attempt a retry. */
  firstSentAt?: number;
  /** It returns the result, or undefined if the answer has none. */
  decode: (answer: Answer, peer: Peer) => T | undefined;
  /** For a list: it takes the items that have ended, and returns the failure of the others. */
  narrow?: (answer: Answer, isOpen: boolean) => Answer;
}

export const drawCommandId = (): string => randomUUID();
export const codeOf = ({ status, body }: Answer): string =>
  body.error?.code ?? (status < 400 || status >= 500 || status === 408 ? "unavailable" : "refused");
export const isFinal = (code: string): boolean => FINAL_CODES.has(code);

/** Whether a write that was sent may have been carried out. A proxy's own 503 proves nothing. */
export function mayBeWritten({ status, body }: Answer): boolean {
  const isRefusal = (status >= 400 && status < 500) || (status === 503 && !!body.error?.code);
  return !isRefusal || body.outcome === "unknown";
}

export function errorOf(answer: Answer, isOpen: boolean, options?: ErrorOptions): ParleyError {
  const { body, status } = answer;
  const [code, reason] = [codeOf(answer), body.error?.message ?? `HTTP ${status} without a result`];
  const error = isOpen ? new OutcomeUnknown(code, reason, options) : refusal(code, reason, options);
  error.retryAfterMs = body.error?.retry_after_ms ?? 0;
  if (body.replicas) error.receipt = receiptOf(body);
  if (error instanceof ConditionFailed) error.values = valuesOf(body);
  return error;
}

/** Returns `make(body)` for the answer that a write has met its level. */
export const ifWritten =
  <T>(make: (body: Body) => T) =>
  ({ body }: Answer): T | undefined =>
    body.outcome === "ok" ? make(body) : undefined;

export const send = <T>(call: Call, request: Request<T>): Promise<T> =>
  new Attempts(call, request).run();

/** A node may break the connection of a larger request, which would leave its outcome unknown. */
function checkSize({ path, query, headers = [], body = "" }: Request<unknown>): void {
  const headBytes = headers.reduce((sum, one) => sum + one.length, path.length + query.length);
  if (headBytes > MAX_HEAD_BYTES) {
    throw refusal("too_large", `the key and options take over ${MAX_HEAD_BYTES} bytes`);
  }
  if (Buffer.byteLength(typeof body === "function" ? body() : body) > MAX_BODY_BYTES) {
    throw refusal("too_large", `a request has at most ${MAX_BODY_BYTES} bytes`);
  }
}

class Attempts<T> {
  #tried: Peer[] = [];
  #refusals: Answer[] = [];
  /** When the first open attempt was sent, and what is known of the open ones. */
  #open: { at: number; answer: Answer } | undefined;
  #opId: string | undefined;
  #firstSentMs = 0;
  #correctedMs: number | undefined;
  #sent = 0;
  /** A node has used up an attempt's time, so the request may just be slow. */
  #isSlow = false;
  /** In this round an answer was lost, or a connection was slow to open. */
  #isLost = false;
  #isDialling = false;
  /** It has had to wait for a free connection. */
  #isCrowded = false;
  #rounds = 0;
  /** This attempt follows an overload, and gives its share of the budget back if it succeeds. */
  #isBorrowed = false;

  constructor(
    private readonly call: Call,
    private readonly request: Request<T>,
  ) {
    this.#opId = request.opId;
  }

  async run(): Promise<T> {
    const { call, request } = this;
    checkSize(request);
    if (!call.stopped) call.client.router.maintain();
    while (call.canGoOn) {
      const peer = this.#isRoundOver() ? undefined : call.client.router.pick(this.#tried);
      if (!peer && (await this.#beginRound())) continue;
      if (!peer) break;
      const [wasOpen, sent] = [this.#open !== undefined, this.#sent];
      const answer = await this.#attempt(peer);
      if (call.stopped?.code === "cancelled") call.client.router.probe(peer);
      if (!answer) continue;
      const wasSent = this.#sent > sent;
      const isDecided = wasSent && (answer.status === 412 || answer.body.decided === true);
      // A refusal with a result, such as the replies of failed commands, speaks of one attempt.
      const counts = wasSent && (answer.status === 200 || !wasOpen || isDecided);
      const result = counts ? this.#decode(answer, peer) : undefined;
      if (result !== undefined) return result;
      if (isDecided && !mayBeWritten(answer)) throw errorOf(answer, false);
      this.#noteFailure(peer, answer, wasSent);
      if (isDecided || isFinal(codeOf(answer)) || (this.#open && request.kind === "once")) break;
      if (wasSent && !(await this.#mayAddLoad(answer))) break;
    }
    throw this.#error();
  }

  /** Returns undefined if nothing was sent, and another node may be better by now. */
  async #attempt(peer: Peer): Promise<Answer | undefined> {
    const { call, request } = this;
    const { router } = call.client;
    const { isKnown, isDown: wasDown } = peer;
    if (!isKnown || this.#mustProveAlive(peer)) {
      const answer = await call.race(this.#dialMs(), router.greet(peer));
      if (call.stopped || (answer?.status === 200 && !isKnown)) return undefined;
      const why = `${peer.address}: no answer in time`;
      if (!answer) return router.note(peer, noAnswer("unreachable", why, true));
      if (answer.status !== 200) return answer;
    }
    const slots = request.route === "watch" ? undefined : peer.requests;
    if (slots && !slots.tryAcquire()) {
      this.#isCrowded = true;
      if (!(await slots.acquire(call, Math.min(this.#attemptTimeoutMs(), call.leftMs))))
        return undefined;
    }
    try {
      if (!call.canGoOn || (peer.isDown && !wasDown)) return undefined;
      const link = await peer.connect(call, this.#dialMs());
      if ("status" in link) return call.stopped ? undefined : router.note(peer, link);
      return call.canGoOn ? await this.#exchange(peer, link) : void peer.putBack(link);
    } finally {
      slots?.release();
    }
  }

  /** A frozen node still accepts connections, so it would swallow an attempt that is the last. */
  #mustProveAlive(peer: Peer): boolean {
    if (this.request.kind === "once") return peer.isDown || now() > peer.heardAt + FRESH_MS;
    // A slow refusal often comes from a node that has waited for a frozen one.
    return this.#isSlow && this.call.client.router.hasOther([...this.#tried, peer]);
  }

  async #exchange(peer: Peer, link: Connection): Promise<Answer> {
    const { call, request } = this;
    const { router } = call.client;
    const isLast = this.#sent > 0 && (this.#isSlow || !router.hasOther([...this.#tried, peer]));
    const share = isLast || request.kind === "once" ? Infinity : this.#attemptTimeoutMs();
    const [ms, start] = [Math.min(call.leftMs, share), now()];
    this.#sent++;
    let answer = await peer.exchange(call, ms, link, this.#message(ms));
    const durationMs = now() - start;
    call.attempts.push({ node: peer.address, durationMs, status: answer.status });
    if (call.attempts.length > MAX_REPORTED_ATTEMPTS) call.attempts.shift();
    if (answer.status === 200 && request.narrow) answer = request.narrow(answer, !!this.#open);
    if (!call.stopped) answer = router.note(peer, answer);
    if (this.#isBorrowed && answer.status === 200) call.client.budget.add(1);
    this.#isSlow ||= answer.status !== 0 && durationMs > ms / 2;
    if (request.kind !== "read" && mayBeWritten(answer)) this.#noteOpen(start, answer);
    return answer;
  }

  /** After silence or overload, a further attempt needs room in the client's budget. */
  async #mayAddLoad(answer: Answer): Promise<boolean> {
    const { call } = this;
    this.#isBorrowed = codeOf(answer) === "overloaded";
    if (this.#isBorrowed) return call.client.budget.take();
    while (answer.isLate && call.canGoOn && !call.client.budget.take()) {
      await call.wait(Math.min(MIN_ATTEMPT_TIMEOUT_MS, call.leftMs));
    }
    return true;
  }

  #attemptTimeoutMs(): number {
    return Math.max(MIN_ATTEMPT_TIMEOUT_MS, this.call.timeoutMs / 4);
  }

  /** A slow node has been sent nothing, so it is left soon, unless the program has set an order. */
  #dialMs(): number {
    const { client, leftMs } = this.call;
    return Math.min(
      client.settings.discover ? MIN_ATTEMPT_TIMEOUT_MS : this.#attemptTimeoutMs(),
      leftMs,
    );
  }

  #message(ms: number): Message {
    const { method, path, body, route, drawOpId, firstSentAt } = this.request;
    const { router } = this.call.client;
    // The node answers a little before the attempt ends, and refuses it if it thaws too late.
    const timeout = `${Math.ceil(ms - Math.min(100, ms / 10))}ms`;
    let query = this.request.query;
    if (route !== "watch") query += `&${route === "list" ? "total_" : ""}timeout=${timeout}`;
    if (route !== "keyspaces" && router.dc) query += `&dc=${encodeURIComponent(router.dc)}`;
    const headers = [...(this.request.headers ?? [])];
    if (drawOpId && !this.#open) {
      this.#firstSentMs = this.#correctedMs ?? router.timeMs;
      this.#opId = drawOpId(this.#firstSentMs);
    }
    if (drawOpId === drawCommandId) headers.push("Parley-First-Sent", String(this.#firstSentMs));
    if (this.#opId) headers.push("Parley-Op-Id", this.#opId);
    const since = firstSentAt ?? this.#open?.at;
    if (since !== undefined && (this.#opId || route === "list")) {
      headers.push("Parley-Retry-Age", String(Math.floor(now() - since)));
    }
    const [target, isStream] = [`/v1/${path}?${query.slice(1)}`, route === "watch"];
    return { method, target, headers, isStream, body: typeof body === "function" ? body() : body };
  }

  /** An answer that cannot be read is a failure of its node, and may hide a write. */
  #decode(answer: Answer, peer: Peer): T | undefined {
    try {
      return answer.status === 0 ? undefined : this.request.decode(answer, peer);
    } catch {
      return undefined;
    }
  }

  /** The answer of a node tells more than silence, and most of all that a batch will finish. */
  #noteOpen(at: number, answer: Answer): void {
    this.#open ??= { at, answer };
    const { body } = this.#open.answer;
    if (answer.body.outcome === "unknown" && !body.will_finish) this.#open.answer = answer;
  }

  #noteFailure(peer: Peer, answer: Answer, wasSent: boolean): void {
    const isSkewed = codeOf(answer) === "clock_skew" && this.request.drawOpId && !this.#open;
    if (isSkewed) this.#correctedMs = answer.body.first_sent;
    if (!isSkewed || this.#sent > 2) this.#tried.push(peer);
    this.#refusals.push(answer);
    this.#isLost ||= wasSent && answer.status === 0;
    this.#isDialling ||= !wasSent && answer.isLate === true;
  }

  #isRoundOver(): boolean {
    const isAlike = (one: Answer) => /^(unavailable|unauthenticated)$/.test(codeOf(one));
    return this.#refusals.filter(isAlike).length >= MAX_ALIKE_REFUSALS;
  }

  /** Pauses before all nodes are asked again. It returns false if that would not help. */
  async #beginRound(): Promise<boolean> {
    const { call } = this;
    const [worst] = this.#heaviest();
    if (!(this.#isDialling && worst?.status === 0)) {
      const isBusy = worst && codeOf(worst) === "overloaded";
      const asked = (isBusy && worst.body.error?.retry_after_ms) || 0;
      const pause = Math.max(ROUND_PAUSES_MS[this.#rounds++] ?? Infinity, asked);
      const canHelp = isBusy || this.#open || this.#isLost || this.#isSlow;
      if (!canHelp || pause > call.leftMs - call.timeoutMs / 8) return false;
      await call.wait(pause);
    }
    [this.#tried, this.#refusals] = [[], this.#heaviest()];
    this.#isLost = this.#isDialling = false;
    return true;
  }

  #heaviest(): Answer[] {
    const weight = (one: Answer) => {
      const code = codeOf(one);
      return one.status === 0 ? 0 : isFinal(code) ? 5 : (WEIGHTS[code] ?? 2);
    };
    return this.#refusals.sort((a, b) => weight(b) - weight(a)).slice(0, 1);
  }

  #error(): ParleyError {
    const { stopped } = this.call;
    let answer = this.#open?.answer ?? this.#heaviest()[0];
    if (!answer) {
      answer = noAnswer(this.#isCrowded ? "overloaded" : "expired", UNSENT);
    } else if (answer.status === 0 && !this.#open) {
      const reasons = [...new Set(this.#refusals.map((one) => one.body.error?.message))];
      answer = noAnswer(
        this.#sent > 0 ? "unavailable" : "unreachable",
        reasons.slice(0, 5).join("; "),
      );
    }
    if (stopped) {
      const body = { ...answer.body, error: { code: stopped.code, message: stopped.reason } };
      answer = { status: 0, body };
    }
    const error = errorOf(answer, !!this.#open, stopped && { cause: stopped.cause });
    if (error instanceof OutcomeUnknown) {
      // Without its time, the id that was drawn for a command would not make a repetition safe.
      if (this.#opId && this.request.drawOpId !== drawCommandId) error.opId = this.#opId;
      if (answer.body.will_finish) error.willFinish = true;
      if (answer.body.deleted) error.deleted = answer.body.deleted;
      error.sentAt = this.request.firstSentAt ?? this.#open?.at;
    }
    return error;
  }
}
