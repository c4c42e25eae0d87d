// The connections to one node, and one exchange of HTTP on them. An Agent would not tell for
// certain whether a request has left, and would send its timeout and retry age after a delay.
import http from "node:http";
import type { Socket } from "node:net";
import type { Endpoint, Settings } from "./settings.js";
import { Limiter, now, type Task } from "./task.js";
import type { Body } from "./wire.js";

const MAX_IDLE_MS = 60_000; // A node closes idle connections after two minutes.
const MAX_DIAL_MS = 10_000;
export const MAX_ANSWER_BYTES = 256 << 20;

export interface Message {
  method: string;
  target: string;
  headers: string[];
  body?: string | Buffer;
  /** An answer with the status 200 is not read, but handed over with its connection. */
  isStream?: boolean;
}

/** An answer, or with the status 0 the reason why there is none. */
export interface Answer {
  status: number;
  body: Body;
  /** The cluster's time, which only nodes from 0.6 on tell. */
  timeMs?: number;
  stream?: http.IncomingMessage;
  /** The wait has ended, although the node may still have been at work. */
  isLate?: boolean;
}

export const noAnswer = (code: string, message: string, isLate = false): Answer => ({
  status: 0,
  isLate,
  body: { error: { code, message } },
});

export interface Connection {
  socket: Socket;
  /** Until it is ready, this resolves to true, or to the error that has closed it. */
  dial?: Promise<true | Error>;
  expiresAt: number;
}

function explain(error: NodeJS.ErrnoException): string {
  const { code = "", message } = error;
  if (/CERT|SIGNATURE/.test(code)) return `${message}: give a caFile with what 'parley ca' prints`;
  const isTls = code.startsWith("ERR_SSL") || message.includes("TLS");
  return isTls
    ? `TLS failed (${code}): a node without a secret takes no password`
    : message || code;
}

function clusterTime(headers: string[]): number | undefined {
  const at = headers.findIndex((one) => one.length === 11 && one.toLowerCase() === "parley-time");
  return (at >= 0 && Number(headers[at + 1])) || undefined;
}

function parse(chunks: Buffer[]): Body {
  try {
    const body: unknown = JSON.parse(String(chunks.length > 1 ? Buffer.concat(chunks) : chunks[0]));
    return typeof body === "object" ? (body ?? {}) : {};
  } catch {
    return {};
  }
}

export class Node {
  readonly address: string;
  readonly requests: Limiter;
  /** It is set if the address was learned, so that any other node there refuses requests. */
  id: string | undefined;
  #idle: Connection[] = [];
  #isRetired = false;

  constructor(
    private readonly endpoint: Endpoint,
    private readonly settings: Settings,
  ) {
    this.address = addressOf(endpoint);
    this.requests = new Limiter(settings.maxConnections);
  }

  /** Returns a connection that is ready, or why there is none. Nothing is sent. */
  async connect(task: Task, ms: number): Promise<Connection | Answer> {
    const connection = this.takeIdle() ?? this.#dial();
    const result = !connection.dial || (await task.race(ms, connection.dial));
    if (result === true) return connection;
    if (result) return noAnswer("unreachable", `${this.address}: ${explain(result)}`);
    this.putBack(connection); // A slow connection may serve the next attempt.
    return noAnswer("unreachable", `${this.address}: no connection in time`, true);
  }

  takeIdle(): Connection | undefined {
    for (let connection; (connection = this.#idle.pop()); connection.socket.destroy()) {
      if (connection.socket.writable && now() < connection.expiresAt) return connection;
    }
    return undefined;
  }

  putBack(connection: Connection): void {
    if (this.#isRetired || !connection.socket.writable) connection.socket.destroy();
    else if (connection.dial) this.#idle.unshift(connection);
    else this.#idle.push(connection);
  }

  /** Sends the message at once, so the node may carry it out whatever this returns. */
  async exchange(task: Task, ms: number, connection: Connection, sent: Message): Promise<Answer> {
    const { method, target: path, body } = sent;
    const headers = ["Host", this.address, "Connection", "keep-alive"];
    headers.push(...this.settings.headers, ...sent.headers);
    if (this.id) headers.push("Parley-Node", this.id);
    if (method !== "GET") headers.push("Content-Length", String(Buffer.byteLength(body ?? "")));
    const answer = await task.wait<Answer>(ms, (end) => {
      const fail = (error: Error) => end(noAnswer("unknown", `${this.address}: ${explain(error)}`));
      const createConnection = () => connection.socket;
      const request = http.request({ method, path, headers, createConnection }).on("error", fail);
      request.shouldKeepAlive = true; // Without an Agent, Node.js would close the connection.
      request.on("response", (response) => {
        const [status, timeMs] = [response.statusCode ?? 0, clusterTime(response.rawHeaders)];
        response.on("error", fail);
        if (sent.isStream && status === 200) return end({ status, body: {}, stream: response });
        const chunks: Buffer[] = [];
        let size = 0;
        response.on("data", (chunk: Buffer) => {
          if ((size += chunk.length) <= MAX_ANSWER_BYTES) chunks.push(chunk);
          else request.destroy(new Error("the answer is too large"));
        });
        response.on("end", () => {
          // An early refusal leaves the rest of a large body on its way.
          if (!request.writableFinished) connection.socket.destroy();
          connection.expiresAt = now() + MAX_IDLE_MS;
          process.nextTick(() => this.putBack(connection)); // The request lets go of it first.
          end({ status, body: parse(chunks), timeMs });
        });
      });
      request.end(body);
    });
    if (!answer?.status) connection.socket.destroy();
    return answer ?? noAnswer("unknown", `${this.address}: no answer in ${Math.ceil(ms)} ms`, true);
  }

  /** Closes the idle connections, and the others when their requests have ended. */
  retire(): void {
    this.#isRetired = true;
    for (const { socket } of this.#idle.splice(0)) socket.destroy();
  }

  #dial(): Connection {
    const socket = this.settings.connect(this.endpoint).setNoDelay(true);
    socket.unref(); // Whoever waits for it has a timer, which keeps the process alive.
    const connection: Connection = { socket, expiresAt: now() + MAX_DIAL_MS };
    connection.dial = new Promise((resolve) => {
      socket.on("error", resolve).on("close", () => {
        this.#idle = this.#idle.filter((one) => one !== connection);
        resolve(new Error("the connection was closed"));
      });
      socket.once("encrypted" in socket ? "secureConnect" : "connect", () => {
        connection.dial = undefined;
        resolve(true);
      });
    });
    return connection;
  }
}

export const addressOf = ({ host, port }: Endpoint): string =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
