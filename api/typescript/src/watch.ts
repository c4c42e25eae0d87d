// A stream of changes, which goes on at another node when its node fails.
import type { IncomingMessage } from "node:http";
import { send } from "./attempts.js";
import type { Call } from "./call.js";
import { now } from "./clock.js";
import type { Codec } from "./data.js";
import { asResult, invalid, NotWritten, ParleyError, refusal, Unavailable } from "./errors.js";
import { MAX_ANSWER_BYTES } from "./node.js";
import type { CallOptions } from "./options.js";
import { Row } from "./results.js";
import type { Peer } from "./router.js";
import { isFinal } from "./tally.js";
import type { TextOrBytes } from "./values.js";
import { inRange, keyOf, queryOf, type Body } from "./wire.js";

const PROBE_MS = 500;
const MAX_SILENCE_MS = 12_000; // A node that lacks a quorum ends the stream after ten seconds.
const [MIN_PAUSE_MS, MAX_PAUSE_MS] = [50, 1000];

/** The options of a watch. Its `signal` ends it, and `timeoutMs` is the time to find a node. */
export interface WatchOptions extends CallOptions {
  /** That of an earlier watch of the same prefix, or "start" for all keys first. */
  position?: string;
}

/** An event of a watch. Only "put" and "delete" have a key. */
export interface WatchEvent<T> extends Row<T> {
  /** After "reset", changes may have been missed, so all keys follow until "synced". */
  kind: "put" | "delete" | "reset" | "synced";
  /** Save it once you have handled the event, and resume there at any node. */
  position: string;
}

type Chunks = AsyncIterator<string, undefined>;

interface Page {
  events: Body[];
  position: string;
}

/** The server-sent events of one connection. */
class Stream {
  readonly #chunks: Chunks;
  #text = "";

  constructor(
    readonly peer: Peer,
    readonly response: IncomingMessage,
  ) {
    this.#chunks = response.setEncoding("utf8")[Symbol.asyncIterator]() as Chunks;
  }

  /** Returns the events up to the next position, which holds only after all of them. */
  async page(call: Call, until: number): Promise<Page> {
    const events: Body[] = [];
    for (let size = 0; size + this.#text.length < MAX_ANSWER_BYTES;) {
      const end = this.#text.indexOf("\n\n");
      if (end < 0) {
        this.#text += await this.#chunk(call, until);
        continue;
      }
      const block = this.#text.slice(0, end);
      [this.#text, size] = [this.#text.slice(end + 2), size + end];
      const event = JSON.parse(/^data: (.*)/m.exec(block)?.[1] ?? "{}") as Body;
      if (event.error) throw refusal(event.error.code, event.error.message);
      if (event.event && event.event !== "heartbeat") events.push(event);
      const position = /^id: (.+)/m.exec(block)?.[1];
      if (position) return { events, position };
    }
    throw new Error("a page is too large");
  }

  /** Heartbeats are five seconds apart, so greetings tell sooner whether the node has frozen. */
  async #chunk(call: Call, until: number): Promise<string> {
    const { peer } = this;
    const next = this.#chunks.next().catch(() => ({ value: undefined }));
    const deadline = Math.min(until, now() + MAX_SILENCE_MS);
    for (let askedAt = -Infinity; !call.stopped && now() < deadline;) {
      const result = await call.race(Math.min(PROBE_MS, deadline - now()), next);
      if (result?.value !== undefined) return result.value;
      if (result || call.stopped || peer.heardAt < askedAt) break;
      if (now() < peer.heardAt + PROBE_MS) continue;
      askedAt = now();
      void call.client.router.greet(peer);
    }
    throw new Error("the stream has ended or fallen silent");
  }
}

/**
 * The latest state of every changed key at least once, and never an older state after a newer one.
 * It has one reader, and fetches no faster than that reads.
 */
export class Watch<T> implements AsyncIterable<WatchEvent<T>> {
  readonly #call: Call;
  readonly #prefix: TextOrBytes;
  readonly #codec: Codec<T, never>;
  #stream: Stream | undefined;
  #page: Page = { events: [], position: "" };
  #coming: Promise<Page | Error> | undefined;
  #position: string;
  #isClosed = false;
  #isReading = false;

  /** @internal */
  constructor(call: Call, prefix: TextOrBytes, codec: Codec<T, never>, options: WatchOptions) {
    [this.#call, this.#prefix, this.#codec] = [call, prefix, codec];
    this.#position = options.position ?? "now";
    const { signal } = options;
    void call.wait(Infinity).then(() => {
      this.#leave();
      call.client.end(call, signal);
    });
  }

  /** Where to resume once you have handled the events that you have got so far. */
  get position(): string {
    return this.#position;
  }

  /** Ends the watch, and a loop over it. */
  close(): void {
    this.#isClosed ||= !this.#call.stopped;
    this.#call.stop(new NotWritten("closed", "the watch was closed"));
  }

  /** Closes the watch at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Waits for the next event. It returns undefined once `close` has been called.
   * @throws Unavailable No node has served the watch within the timeout. You may call it again,
   * and nothing is skipped.
   * @throws NotWritten The signal has aborted, the client is closed, or a node has refused.
   */
  async next(): Promise<WatchEvent<T> | undefined> {
    try {
      return (await this.#read(Infinity, 1))[0];
    } catch (error) {
      if (this.#isClosed) return undefined;
      throw error;
    }
  }

  /**
   * Returns the events that have arrived, or none after `maxWaitMs`. It fails as `next` does, and
   * with the code "closed" once `close` has been called.
   */
  async poll(maxWaitMs = 10_000): Promise<WatchEvent<T>[]> {
    return this.#read(now() + inRange("maxWaitMs", maxWaitMs, 0, Infinity), Infinity);
  }

  /**
   * Yields what `next` returns, but waits for as long as the cluster is unavailable. However the
   * loop ends, it closes the watch.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent<T>, void> {
    try {
      for (let event; (event = await this.next().catch(asResult));) {
        if (event instanceof Unavailable) await this.#call.wait(MIN_PAUSE_MS);
        else if (event instanceof ParleyError) throw event;
        else yield event;
      }
    } finally {
      this.close();
    }
  }

  /** @internal Reads the first page, from which on all writes are reported. */
  async open(attempts: Call["attempts"]): Promise<this> {
    this.#call.attempts = attempts;
    this.#page = await this.#nextPage(true);
    this.#call.attempts = [];
    if (["now", ""].includes(this.#position)) this.#position = this.#page.position;
    return this;
  }

  async #read(until: number, maxEvents: number): Promise<WatchEvent<T>[]> {
    if (this.#isReading) throw invalid("a watch has one reader at a time");
    this.#isReading = true;
    await this.#fill(until).finally(() => (this.#isReading = false));
    if (this.#call.stopped) throw this.#call.stopped;
    const { events, position } = this.#page;
    const last = events.at(-1);
    return events.splice(0, maxEvents).map((body) => {
      if (body === last) this.#position = position;
      const row = new Row(body.key_base64 ? keyOf(body) : (body.key ?? ""), body, this.#codec);
      return Object.assign(row, { kind: body.event, position: this.#position }) as WatchEvent<T>;
    });
  }

  /** Waits for a page with events. One that comes too late is kept for the next read. */
  async #fill(until: number): Promise<void> {
    while (this.#page.events.length === 0) {
      this.#position = this.#page.position;
      this.#coming ??= this.#nextPage(false).catch((error: Error) => error);
      const result = await this.#call.race(until - now(), this.#coming);
      if (!result) return;
      this.#coming = undefined;
      if (result instanceof Error) throw result;
      this.#page = result;
    }
  }

  async #nextPage(isFirst: boolean): Promise<Page> {
    const call = this.#call;
    call.deadline = this.#stream ? Infinity : now() + call.timeoutMs;
    for (let pause = 0; ; pause = Math.min(2 * pause || MIN_PAUSE_MS, MAX_PAUSE_MS)) {
      const result = await this.#fetch().catch(asResult);
      if (!(result instanceof ParleyError)) return result;
      call.deadline = Math.min(call.deadline, now() + call.timeoutMs);
      const isSetup = isFirst && /^(unauthenticated|unsupported)$/.test(result.code);
      if (call.stopped || isFinal(result.code) || isSetup || call.leftMs < pause + MIN_PAUSE_MS) {
        throw call.stopped ?? result;
      }
      await call.wait(pause);
    }
  }

  async #fetch(): Promise<Page> {
    const call = this.#call;
    const from = this.#position === "now" ? undefined : this.#position || undefined;
    const stream = (this.#stream ??= await send(call, {
      kind: "read",
      method: "GET",
      route: "watch",
      path: `${call.keyspace}:watch`,
      query: queryOf({ prefix: this.#prefix, from }),
      decode: (answer, peer) => answer.stream && new Stream(peer, answer.stream),
    }));
    try {
      return await stream.page(call, call.deadline);
    } catch (error) {
      this.#leave();
      if (!call.stopped) call.client.router.avoid(stream.peer);
      if (error instanceof ParleyError) throw error;
      throw refusal("unavailable", `${stream.peer.address}: ${(error as Error).message}`);
    }
  }

  #leave(): void {
    this.#stream?.response.destroy();
    this.#stream = undefined;
  }
}
