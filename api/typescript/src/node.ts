// The connections to one node, and one exchange of HTTP on them. An Agent would not tell for
// certain whether a request has left, and would send its timeout and retry age after a delay.
// Tracers and proxy packages wrap http.request, and some change its headers or its socket.
import { ClientRequest, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { now } from "./clock.js";
import { ParleyError } from "./errors.js";
import type { Endpoint, Settings } from "./settings.js";
import { Limiter, type Task } from "./task.js";
import type { Body } from "./wire.js";

const MAX_IDLE_MS = 60_000; // A node closes idle connections after two minutes.
const MAX_UNUSED_MS = 8000; // A node counts a connection as denied if it has no login after 10 s.
const HEADERS = { Connection: "keep-alive", "Parley-Needs": "0.6" };
export const MAX_ANSWER_BYTES = 256 << 20;

export interface Message {
  method: string;
  target: string;
  headers: Record<string, string>;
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
  stream?: IncomingMessage;
  /** It has the header Server or Via, which nodes do not send. */
  isProxied?: boolean;
  /** It comes from another data centre. */
  isRemote?: boolean;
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
  /** The value of the header Host. */
  host: string;
  /** The password for the next request. */
  password?: string;
  /** When it has last brought an answer. */
  answeredAt?: number;
}

function explain(error: NodeJS.ErrnoException): string {
  const { code = "", message } = error;
  if (/CERT|SIGNATURE/.test(code)) return `${message}: give a caFile with what 'parley ca' prints`;
  const isTls = code.startsWith("ERR_SSL") || message.includes("TLS");
  return isTls
    ? `TLS failed (${code}): a node without a secret takes no password`
    : message || code;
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
  /** It gets the addresses of the host's name, whenever that has been looked up. */
  onLookup: ((hosts: string[]) => void) | undefined;
  #idle: Connection[] = [];
  #isRetired = false;

  /** @param name It is the endpoint whose name has led to this address. */
  constructor(
    readonly endpoint: Endpoint,
    private readonly settings: Settings,
    private readonly name = addressOf(endpoint),
  ) {
    this.address = addressOf(endpoint);
    this.requests = new Limiter(settings.maxConnections);
  }

  /** Returns a connection that is ready, or why there is none. Nothing is sent. */
  async connect(task: Task, ms: number): Promise<Connection | Answer> {
    try {
      const given = this.settings.password?.();
      const password = typeof given === "object" ? await this.#awaitPassword(task, given) : given;
      const connection = this.#takeIdle() ?? this.#dial();
      const result = !connection.dial || (await task.race(ms, connection.dial));
      connection.password = password;
      if (result === true) return connection;
      if (result) return noAnswer("unreachable", `${this.address}: ${explain(result)}`);
      this.putBack(connection); // A slow connection may serve the next attempt.
      return noAnswer("unreachable", `${this.address}: no connection in time`, true);
    } catch (error) {
      const why = error instanceof ParleyError ? error.reason : String(error);
      return noAnswer("unreachable", `the option password or tls has failed: ${why}`);
    }
  }

  /** A gateway that has forgotten one connection has most likely forgotten the older ones too. */
  closeIdle(silentSince: number): void {
    for (const { socket, answeredAt = Infinity } of this.#idle) {
      if (answeredAt <= silentSince) socket.destroy();
    }
  }

  putBack(connection: Connection): void {
    if (this.#isRetired || !connection.socket.writable) connection.socket.destroy();
    else if (connection.dial) this.#idle.unshift(connection);
    else this.#idle.push(connection);
  }

  /** Sends the message at once, so the node may carry it out whatever this returns. */
  async exchange(task: Task, ms: number, connection: Connection, sent: Message): Promise<Answer> {
    const [{ method, target: path, body }, { socket, password }, start] = [sent, connection, now()];
    const headers: Message["headers"] = { Host: connection.host, ...HEADERS, ...sent.headers };
    if (password) headers.Authorization = `Bearer ${password}`;
    if (this.id) headers["Parley-Node"] = this.id;
    if (method !== "GET") headers["Content-Length"] = String(Buffer.byteLength(body ?? ""));
    if (connection.answeredAt === undefined) socket.setTimeout(0);
    const answer = await task.wait<Answer>(ms, (end) => {
      const fail = (error: Error) => end(noAnswer("unknown", `${this.address}: ${explain(error)}`));
      const request = new ClientRequest({ method, path, headers, createConnection: () => socket });
      request.shouldKeepAlive = true; // Without an Agent, Node.js would close the connection.
      request.on("error", fail).on("socket", (given) => {
        if (given === socket) request.end(body);
        else request.destroy(new Error("another package has replaced the connection"));
      });
      request.on("response", (response) => {
        const { statusCode: status = 0, headers: shown } = response;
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
          if (!request.writableFinished) socket.destroy();
          connection.answeredAt = now();
          request.on("close", () => this.putBack(connection));
          const timeMs = Number(shown["parley-time"]) || undefined;
          end({ status, body: parse(chunks), timeMs, isProxied: !!(shown.server ?? shown.via) });
        });
      });
    });
    if (!answer?.status) socket.destroy();
    if (answer) return answer;
    return noAnswer(
      "unknown",
      `${this.address}: no answer in ${Math.ceil(now() - start)} ms`,
      true,
    );
  }

  /** Closes the idle connections, and the others when their requests have ended. */
  retire(): void {
    this.#isRetired = true;
    for (const { socket } of this.#idle.splice(0)) socket.destroy();
  }

  async #awaitPassword(task: Task, coming: Promise<string>): Promise<string> {
    if (await task.race(this.settings.timeoutMs, Promise.allSettled([coming]))) return coming;
    throw new Error("it gave no password in time");
  }

  #takeIdle(): Connection | undefined {
    for (let connection; (connection = this.#idle.pop()); connection.socket.destroy()) {
      const { socket, answeredAt = Infinity } = connection;
      if (socket.writable && now() < answeredAt + MAX_IDLE_MS) return connection;
    }
    return undefined;
  }

  #dial(): Connection {
    const { connect, discover, password } = this.settings;
    const [socket, hosts] = [connect(this.endpoint).setNoDelay(true), [] as string[]];
    socket.unref(); // Whoever waits for it has a timer, which keeps the process alive.
    socket.setTimeout(MAX_UNUSED_MS, () => socket.destroy());
    socket.on("lookup", (_, host) => hosts.push(host));
    socket.once("connectionAttempt", () => this.onLookup?.(hosts));
    const connection: Connection = { socket, host: this.name };
    connection.dial = new Promise((resolve) => {
      socket.on("error", resolve).on("close", () => {
        this.#idle = this.#idle.filter((one) => one !== connection);
        resolve(new Error("the connection was closed"));
      });
      socket.once("encrypted" in socket ? "secureConnect" : "connect", () => {
        // Without TLS, a node takes most names for those of web sites. A proxy may need the name.
        const { remoteAddress: host = this.endpoint.host } = socket;
        if (discover && !password) connection.host = addressOf({ ...this.endpoint, host });
        connection.dial = undefined;
        resolve(true);
      });
    });
    return connection;
  }
}

export const addressOf = ({ host, port }: Endpoint): string =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
