// A request, and the message that each of its attempts sends.
import { randomUUID } from "node:crypto";
import type { Call } from "./call.js";
import { now } from "./clock.js";
import { refusal } from "./errors.js";
import type { Answer, Message } from "./node.js";
import type { Peer } from "./router.js";
import type { Body } from "./wire.js";

const MAX_HEAD_BYTES = 127 << 10; // A node takes 128 KiB, of which each attempt needs a little.
const MAX_BODY_BYTES = 8 << 20;

/** The items of a list that one attempt sends. */
export interface Items {
  body: string;
  /** It takes the items that have ended, and returns the failure of the others. */
  narrow: (answer: Answer, isOpen: boolean) => Answer;
}

export interface Request<T> {
  /** A "write" is safe to repeat, whereas "once" is not sent again while an attempt is open. */
  kind: "read" | "write" | "once";
  method: string;
  /** What follows "/v1/". */
  path: string;
  query: string;
  headers?: Message["headers"];
  body?: string | Buffer;
  /** For a list: it returns the items that have not ended yet. */
  items?: () => Items;
  /** The routes for keyspaces take no centre, and a watch takes no timeout. */
  route?: "keyspaces" | "watch";
  /** The op-id of the caller, or of all attempts of a put or delete. */
  opId?: string;
  /** It draws the op-id for the cluster's time, anew for each attempt until one is open. */
  drawOpId?: (timeMs: number) => string;
  /** It has puts or deletes, whose attempts a key takes for one write only by their retry ages. */
  needsMarks?: boolean;
  /** When an earlier call has first sent this write, which makes every attempt a retry. */
  firstSentAt?: number;
  /** It returns the result, or undefined if the answer has none. */
  decode: (answer: Answer, peer: Peer) => T | undefined;
}

export const drawCommandId = (): string => randomUUID();

/** Returns `make(body)` for the answer that a write has met its level. */
export const ifWritten =
  <T>(make: (body: Body) => T) =>
  ({ body }: Answer): T | undefined =>
    body.outcome === "ok" ? make(body) : undefined;

/** A client without discovery may be behind a proxy, whose repetitions it cannot mark. */
export const marksRetries = (call: Call, isDrawn: boolean): boolean =>
  isDrawn && call.client.settings.discover;

/** A node may break the connection of a larger request, which would leave its outcome unknown. */
export function checkSize({ path, query, headers = {}, body = "", items }: Request<unknown>): void {
  if (path.length + query.length + Object.values(headers).join().length > MAX_HEAD_BYTES) {
    throw refusal("too_large", `the key and options take over ${MAX_HEAD_BYTES} bytes`);
  }
  if (Buffer.byteLength(items?.().body ?? body) > MAX_BODY_BYTES) {
    throw refusal("too_large", `a request has at most ${MAX_BODY_BYTES} bytes`);
  }
}

/** It makes the messages of a request, which keep their op-id and date while an attempt is open. */
export class Messages {
  opId: string | undefined;
  firstSentAt = 0;
  /** A node has refused the date of a command, and has named this one. */
  correctedMs: number | undefined;
  #firstSentMs = 0;

  constructor(
    private readonly call: Call,
    private readonly request: Request<unknown>,
  ) {
    this.opId = request.opId;
  }

  next(peer: Peer, isOpen: boolean): Message & Partial<Pick<Items, "narrow">> {
    const { method, path, body, route, drawOpId, firstSentAt, needsMarks } = this.request;
    const { router, settings } = this.call.client;
    const [time, { leftMs }, items] = [now(), this.call, this.request.items?.()];
    if (!isOpen) {
      this.firstSentAt = firstSentAt ?? time;
      this.#firstSentMs = this.correctedMs ?? router.timeMs;
      if (drawOpId) this.opId = drawOpId(this.#firstSentMs);
    }
    // The node answers a little before the call ends, and refuses it if it thaws too late.
    const timeout = `${Math.ceil(leftMs - Math.min(100, leftMs / 10))}ms`;
    let { query } = this.request;
    if (route !== "watch") query += `&${items ? "total_" : ""}timeout=${timeout}`;
    if (route !== "keyspaces" && router.dc) query += `&dc=${encodeURIComponent(router.dc)}`;
    const headers = { ...this.request.headers };
    if (drawOpId === drawCommandId) headers["Parley-First-Sent"] = String(this.#firstSentMs);
    if (this.opId) headers["Parley-Op-Id"] = this.opId;
    const mayBeRepeated = firstSentAt !== undefined || !settings.discover || peer.isProxy;
    if (needsMarks ? isOpen || mayBeRepeated : isOpen && this.opId) {
      headers["Parley-Retry-Age"] = String(Math.floor(time - this.firstSentAt));
    }
    const target = `/v1/${path}?${query.slice(1)}`;
    return { method, target, headers, isStream: route === "watch", body, ...items };
  }
}
