// One request over its attempts: when to ask another node, and when to stop.
//
// Each attempt gets all the time that is left. If its node is silent, another is asked beside it,
// and the first decisive answer wins. That of an unmarked put or delete is not decisive while a
// marked attempt is open, since its replicas know nothing of that one. Its node is therefore sent a
// marked attempt too.
import type { Call } from "./call.js";
import { now } from "./clock.js";
import { NotWritten, OutcomeUnknown, type ParleyError } from "./errors.js";
import { checkSize, drawCommandId, Messages, type Items, type Request } from "./messages.js";
import { noAnswer, type Answer, type Connection } from "./node.js";
import type { Peer } from "./router.js";
import { codeOf, errorOf, isDecided, isFinal, mayBeWritten, Tally, throughProxy } from "./tally.js";
import { Task } from "./task.js";

const MIN_HEDGE_DELAY_MS = 250;
const BUDGET_PAUSE_MS = 100;
const ROUND_PAUSES_MS = [2, 50, 250];
const MAX_REPORTED_ATTEMPTS = 256;
const FRESH_MS = 1000; // A node that has answered within this time is taken to be alive.
const UNSENT = "the timeout was over before this could be sent";
const OVER = new NotWritten("closed", "the request is over");

interface Attempt {
  peer: Peer;
  sentAt: number;
  /** It is a put or delete without a retry age. */
  lacksMark: boolean;
  narrow: Items["narrow"] | undefined;
  answer?: Answer;
}

export const send = <T>(call: Call, request: Request<T>): Promise<T> =>
  new Attempts(call, request).run();

class Attempts<T> {
  /** All waits of the attempts belong to it, so that they end with the request. */
  readonly #task = new Task();
  readonly #running: Promise<void>[] = [];
  readonly #tally: Tally<Attempt>;
  readonly #messages: Messages;
  readonly #hedgeDelayMs: number;
  /** With less time than this, a further attempt would only add to the load. */
  readonly #reserveMs: number;
  #wake: (() => void) | undefined;
  /** Without a result or an error, the tally has the failure to report. */
  #ending: { by?: Attempt; result?: T; error?: Error } | undefined;
  /** This unmarked attempt has succeeded, which counts only if all others are refused. */
  #unconfirmed: Attempt | undefined;
  #tried: Peer[] = [];
  #connecting = 0;
  #nextAt = 0;
  /** The next attempt would be made merely because of silence. */
  #isHedge = false;
  /** No further node would change the answer. */
  #isSettled = false;
  #hasLocalAnswer = false;
  /** In this round an answer was lost or slow, or a connection was slow to open. */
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
    this.#tally = new Tally(request.kind !== "read");
    this.#messages = new Messages(call, request);
    this.#hedgeDelayMs = Math.max(MIN_HEDGE_DELAY_MS, call.timeoutMs / 4);
    this.#reserveMs = call.leftMs / 8;
  }

  async run(): Promise<T> {
    const { call } = this;
    checkSize(this.request);
    call.client.hedges.noteRequest();
    if (!call.stopped) call.client.router.maintain();
    while (call.canGoOn && !this.#ending) {
      const ms = this.#advance();
      if (ms === undefined) break;
      await call.wait<void>(Math.min(ms, call.leftMs), (end) => (this.#wake = end));
    }
    if (this.#connecting > 0 || this.#tally.live.length > 0) {
      this.#task.stop(OVER);
      await Promise.all(this.#running);
    }
    const result = this.#ending ? this.#ending.result : this.#refusalWithResult();
    if (result !== undefined) return result;
    throw this.#ending?.error ?? this.#error();
  }

  /** Begins the attempt that is due. It returns how long to wait, or undefined to give up. */
  #advance(): number | undefined {
    const { live, sent, isRoundOver } = this.#tally;
    if (this.#connecting > 0) return this.#hedgeDelayMs;
    if (this.#isSettled || (sent.length > 0 && this.call.leftMs < this.#reserveMs)) {
      return live.length > 0 ? Infinity : undefined;
    }
    if (now() < this.#nextAt) return this.#nextAt - now();
    if (this.#isHedge && live.length > 0) return this.#hedge(live);
    const peer = isRoundOver ? undefined : this.#pick(this.#tried);
    if (peer) return this.#begin(peer);
    return live.length > 0 ? this.#hedgeIn(this.#hedgeDelayMs) : this.#beginRound();
  }

  #pick(tried: readonly Peer[]): Peer | undefined {
    const busy = this.#tally.live.map((one) => one.peer);
    return this.call.client.router.pick([...tried, ...busy], this.#hasLocalAnswer);
  }

  #hedgeIn(ms: number): number {
    [this.#nextAt, this.#isHedge] = [now() + ms, true];
    return ms;
  }

  /** Asks another node beside the silent ones, or else one of these on a new connection. */
  #hedge(live: Attempt[]): number {
    for (const { peer, sentAt } of live) peer.closeIdle(sentAt);
    // A second attempt at a node that is merely slow would keep the first from counting.
    const same = live.some((one) => one.lacksMark) ? undefined : live[0]?.peer;
    const other = this.#pick(this.#tried) ?? this.#pick([]);
    const peer = other ?? same;
    if (!peer) return this.#hedgeIn(this.#hedgeDelayMs);
    const isFree = other && live.every((one) => one.peer.replacedAt > one.sentAt);
    if (!isFree && !this.call.client.hedges.take()) return this.#hedgeIn(BUDGET_PAUSE_MS);
    this.#isHedge = false;
    return this.#begin(peer);
  }

  /** Returns the pause before all nodes are asked again, or undefined if that would not help. */
  #beginRound(): number | undefined {
    const worst = this.#tally.heaviest;
    let pause = 0;
    if (!(this.#isDialling && worst?.status === 0)) {
      const isBusy = worst && codeOf(worst) === "overloaded";
      const asked = (isBusy && worst.body.error?.retry_after_ms) || 0;
      pause = Math.max(ROUND_PAUSES_MS[this.#rounds++] ?? Infinity, asked);
      const canHelp = isBusy || this.#isLost || this.#tally.isOpen();
      if (!canHelp || pause > this.call.leftMs - this.#reserveMs) return undefined;
    }
    this.#tally.endRound();
    [this.#tried, this.#nextAt] = [[], now() + pause];
    this.#isLost = this.#isDialling = this.#hasLocalAnswer = false;
    return pause;
  }

  #begin(peer: Peer): number {
    const ended = this.#attempt(peer).catch((error: Error) => void (this.#ending ??= { error }));
    this.#running.push(ended.then(() => this.#wake?.()));
    return this.#hedgeDelayMs;
  }

  async #attempt(peer: Peer): Promise<void> {
    const { call } = this;
    this.#connecting++;
    const link = await this.#connect(peer);
    this.#connecting--;
    if (link && "socket" in link) {
      if (this.#ending || !call.canGoOn) peer.putBack(link);
      else await this.#exchange(peer, link);
      this.#slotsOf(peer)?.release();
    } else if (link && !this.#ending && !call.stopped) {
      this.#noteFailure(peer, link);
    }
    if (call.stopped?.code === "cancelled") call.client.router.probe(peer);
  }

  #slotsOf(peer: Peer) {
    return this.request.route === "watch" ? undefined : peer.requests;
  }

  /** Returns a connection with its slot, a failure, or undefined if another node may be better. */
  async #connect(peer: Peer): Promise<Connection | Answer | undefined> {
    const [task, slots, { router, settings }] = [this.#task, this.#slotsOf(peer), this.call.client];
    const { isKnown, isDown: wasDown } = peer;
    // A slow node has been sent nothing, so it is left soon, unless the program has set an order.
    const ms = settings.discover ? MIN_HEDGE_DELAY_MS : this.#hedgeDelayMs;
    // A frozen node still accepts connections, so it would swallow the only attempt.
    const isDoubted = this.request.kind === "once" && (wasDown || now() > peer.heardAt + FRESH_MS);
    if (!isKnown || isDoubted) {
      const answer = await task.race(ms, router.greet(peer));
      const why = `${peer.address}: no answer in time`;
      if (!answer) return this.#note(peer, noAnswer("unreachable", why, true));
      if (answer.status !== 200) return answer;
      if (!isKnown) return undefined;
    }
    if (slots && !slots.tryAcquire()) {
      this.#isCrowded = true;
      const moreMs = () => (this.#pick(this.#tried)?.requests.hasRoom ? 0 : this.#hedgeDelayMs);
      if (!(await slots.acquire(task, this.#hedgeDelayMs, moreMs))) return undefined;
    }
    const isInVain = task.stopped || (peer.isDown && !wasDown);
    const link = isInVain ? undefined : await peer.connect(task, ms);
    if (link && "socket" in link) return link;
    slots?.release();
    return link && this.#note(peer, link);
  }

  /** What the client itself has cut short tells nothing about the node. */
  #note(peer: Peer, answer: Answer): Answer {
    const { stopped, client } = this.call;
    return stopped || this.#ending ? answer : client.router.note(peer, answer);
  }

  async #exchange(peer: Peer, link: Connection): Promise<void> {
    const { call, request } = this;
    const message = this.#messages.next(peer, this.#tally.isOpen());
    const lacksMark = !!request.needsMarks && !("Parley-Retry-Age" in message.headers);
    const attempt: Attempt = { peer, sentAt: now(), lacksMark, narrow: message.narrow };
    const report = { node: peer.address, durationMs: 0, status: 0 };
    if (call.attempts.push(report) > MAX_REPORTED_ATTEMPTS) call.attempts.shift();
    this.#tally.sent.push(attempt);
    // A second attempt makes the call wait for a marked one, which would spoil a slow put.
    const patienceMs = Math.max(this.#hedgeDelayMs, lacksMark ? 1.5 * call.client.slowPutMs : 0);
    this.#hedgeIn(request.kind === "once" ? Infinity : patienceMs);
    const answer = await peer.exchange(this.#task, Infinity, link, message);
    [report.durationMs, report.status] = [now() - attempt.sentAt, answer.status];
    if (lacksMark && answer.status === 200) {
      call.client.slowPutMs = report.durationMs > this.#hedgeDelayMs ? report.durationMs : 0;
    }
    attempt.answer = throughProxy(this.#note(peer, answer), request.method);
    if (this.#ending) return this.#noteLoser(attempt);
    if (answer.isLate && !call.stopped) peer.closeIdle(attempt.sentAt);
    if (answer.status >= 200 && answer.status < 500) peer.servedAt = now();
    if (this.#isBorrowed && answer.status === 200) call.client.retries.add(1);
    this.#noteAnswer(attempt);
  }

  #noteLoser({ peer, sentAt, answer }: Attempt): void {
    const winner = this.#ending?.by;
    answer?.stream?.destroy();
    if (!winner || this.#unconfirmed || winner.sentAt < sentAt || winner.peer === peer) return;
    this.call.client.router.demote(peer, sentAt);
  }

  #noteAnswer(attempt: Attempt): void {
    if (attempt.lacksMark && attempt.answer?.status === 200 && this.#tally.isOpen(attempt)) {
      this.#unconfirmed = attempt;
      return void this.#begin(attempt.peer);
    }
    this.#judge(attempt);
    const first = this.#unconfirmed;
    if (!first || this.#ending || this.#tally.isOpen(first)) return;
    this.#unconfirmed = undefined;
    this.#judge(first);
  }

  #judge(attempt: Attempt): void {
    const [{ peer, narrow }, isOpen] = [attempt, this.#tally.isOpen(attempt)];
    let answer = attempt.answer!;
    if (answer.status === 200 && narrow) attempt.answer = answer = narrow(answer, isOpen);
    // A refusal with a result, such as the replies of failed commands, speaks of one attempt.
    const counts = answer.status === 200 || !isOpen || isDecided(answer);
    const result = counts ? this.#decode(attempt) : undefined;
    if (result !== undefined) return void (this.#ending = { by: attempt, result });
    if (answer.status >= 500) this.call.client.router.avoid(peer);
    this.#noteFailure(peer, answer, attempt);
    if (isDecided(answer) || (this.request.kind === "read" && isFinal(codeOf(answer)))) {
      const error = mayBeWritten(answer) ? undefined : errorOf(answer, false);
      this.#ending = { by: attempt, error };
    }
  }

  /** An answer that cannot be read is a failure of its node, and may hide a write. */
  #decode({ answer, peer }: Attempt): T | undefined {
    try {
      return answer?.status ? this.request.decode(answer, peer) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Such a refusal counts after all if the attempts beside it have been refused too. */
  #refusalWithResult(): T | undefined {
    const { sent, heaviest } = this.#tally;
    const attempt = sent.find((one) => one.answer === heaviest);
    return attempt && !this.#tally.isOpen() ? this.#decode(attempt) : undefined;
  }

  #noteFailure(peer: Peer, answer: Answer, attempt?: Attempt): void {
    const [tally, code, { kind, drawOpId }] = [this.#tally, codeOf(answer), this.request];
    tally.noteFailure(answer, !!attempt);
    const isSkewed = code === "clock_skew" && drawOpId && !tally.isOpen();
    if (isSkewed) this.#messages.correctedMs = answer.body.first_sent;
    if (!isSkewed || tally.sent.length > 2) this.#tried.push(peer);
    this.#isSettled ||= isFinal(code) || (kind === "once" && tally.isOpen());
    this.#isDialling ||= !attempt && answer.isLate === true;
    if (attempt) {
      this.#hasLocalAnswer ||= answer.status !== 0 && !peer.isDown && !peer.isRemote;
      this.#isLost ||= answer.status === 0 || now() > attempt.sentAt + this.#hedgeDelayMs / 2;
      if (tally.live.some((one) => one.sentAt > attempt.sentAt)) return; // It has its successor.
      this.#isBorrowed = code === "overloaded";
      this.#isSettled ||= this.#isBorrowed && !this.call.client.retries.take();
    }
    [this.#nextAt, this.#isHedge] = [0, false];
  }

  #error(): ParleyError {
    const { stopped } = this.call;
    let answer =
      this.#tally.failure ?? noAnswer(this.#isCrowded ? "overloaded" : "expired", UNSENT);
    if (stopped) {
      const body = { ...answer.body, error: { code: stopped.code, message: stopped.reason } };
      answer = { status: 0, body };
    }
    const error = errorOf(answer, this.#tally.isOpen(), stopped && { cause: stopped.cause });
    if (error instanceof OutcomeUnknown) {
      const { opId, firstSentAt } = this.#messages;
      // Without its time, the id that was drawn for a command would not make a repetition safe.
      if (opId && this.request.drawOpId !== drawCommandId) error.opId = opId;
      if (answer.body.will_finish) error.willFinish = true;
      if (answer.body.deleted) error.deleted = answer.body.deleted;
      error.sentAt = firstSentAt;
    }
    return error;
  }
}
