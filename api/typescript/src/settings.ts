// Where a client connects, whom it trusts there, and how it logs in.
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import net from "node:net";
import tls from "node:tls";
import { invalid } from "./errors.js";
import { checkOptions, isRecord } from "./option-names.js";
import type { ClientOptions } from "./options.js";
import { MAX_TIMER_MS } from "./task.js";
import { inRange, matching } from "./wire.js";

const HTTP_PORT = 7404;
const NODE_NAME = "node.parley.invalid"; // Every certificate that comes from a secret has it.

export interface Endpoint {
  host: string;
  port: number;
}

export interface Settings extends Pick<ClientOptions, "readLevel" | "writeLevel" | "observer"> {
  endpoints: Endpoint[];
  dc: string | undefined;
  discover: boolean;
  timeoutMs: number;
  maxInFlight: number;
  maxConnections: number;
  /** A client has it if and only if it speaks TLS. It and `connect` throw what a hook throws. */
  password: (() => string | Promise<string>) | undefined;
  connect: (to: Endpoint) => net.Socket;
}

export const toTimeout = (ms: number): number => inRange("timeoutMs", ms, 1, MAX_TIMER_MS);

function parseEndpoint(text: string): Endpoint {
  if (net.isIPv6(text)) return { host: text, port: HTTP_PORT };
  const [, ipv6, name, port] = /^(?:\[([\w:.%]+)\]|([\w.-]+))(?::(\d+))?$/.exec(text) ?? [];
  const host = ipv6 ?? name;
  if (!host) throw invalid(`the endpoint '${text}' is not HOST or HOST:PORT`);
  return { host, port: inRange("a port", Number(port ?? HTTP_PORT), 1, 65535) };
}

const parseEndpoints = (list: string | readonly string[]): Endpoint[] =>
  (String(list).match(/[^\s,]+/g) ?? []).map(parseEndpoint);

function readText(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch (error) {
    throw invalid(`cannot read ${path}: ${String(error)}`);
  }
}

function rootsOf(pem: string, source: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  try {
    return (blocks ?? [""]).map((block) => new X509Certificate(block));
  } catch {
    throw invalid(`${source} has no certificate in PEM form, as 'parley ca' prints it`);
  }
}

function connectorOf(
  endpoints: Endpoint[],
  roots: X509Certificate[] | undefined,
  { servername: name, ...given }: tls.ConnectionOptions,
): Settings["connect"] {
  // No other authority may vouch for the name that all nodes share.
  const derived = roots?.filter((root) => /^CN=Parley root [0-9a-f]{8}$/.test(root.subject)) ?? [];
  const ca = (derived.length > 0 ? derived : roots)?.map(String);
  const secureContext =
    given.secureContext ?? tls.createSecureContext({ ...given, ca, minVersion: "TLSv1.3" });
  return ({ host, port }) => {
    const own = [name ?? host, host, ...endpoints.map((one) => one.host)];
    const names = derived.length > 0 ? [NODE_NAME] : [...new Set(own)];
    const servername = names.find((one) => !net.isIP(one));
    const checkServerIdentity = (_: string, shown: tls.PeerCertificate) =>
      names.some((one) => !tls.checkServerIdentity(one, shown))
        ? undefined
        : new Error(`its certificate is not for ${names.join(" or ")}: give a serverName`);
    const trust = { checkServerIdentity, rejectUnauthorized: true, ...given, secureContext };
    return tls.connect({ ...trust, host, port, servername });
  };
}

function tlsConnector(endpoints: Endpoint[], options: ClientOptions): Settings["connect"] {
  const { caFile, serverName: servername, tls: hook } = options;
  const roots = caFile === undefined ? undefined : rootsOf(readText(caFile), caFile);
  if (!hook) return connectorOf(endpoints, roots, { servername });
  return (to) => {
    const given = hook();
    if (!isRecord(given)) throw invalid("tls must return an object, and no promise");
    const { ca }: tls.ConnectionOptions = given;
    const own = ca === undefined ? roots : rootsOf(ca.toString(), "ca");
    return connectorOf(endpoints, own, { servername, ...given })(to);
  };
}

function toPassword(given: unknown): string {
  const password = typeof given === "string" ? given.trim() : "";
  if (/^plk_[0-9a-f]{48}$/.test(password)) return password;
  throw invalid(
    "TLS needs a password that 'parley user add' has printed, which is plk_ and 48 digits: " +
      "give it as the option password, or in PARLEY_PASSWORD_FILE",
  );
}

function passwordSource(given: ClientOptions["password"]): Settings["password"] {
  if (typeof given === "function") return async () => toPassword(await given());
  const password = toPassword(given);
  return () => password;
}

export function settingsOf(options: ClientOptions): Settings {
  checkOptions("a client", options);
  const { readLevel, writeLevel, observer, serverName, discover = true } = options;
  const env = options.endpoints === undefined ? process.env : {};
  // The variable is shared with the command line, so its ports are not those of HTTP.
  const hosts = () => parseEndpoints(env.PARLEY_ENDPOINTS || "127.0.0.1").map((one) => one.host);
  const endpoints = parseEndpoints(options.endpoints ?? hosts());
  if (endpoints.length === 0) throw invalid("no endpoint is given");
  const dc = matching("a data centre", (options.dc ?? env.PARLEY_DC ?? "").trim(), /^[\w.-]*$/);
  const file = env.PARLEY_PASSWORD_FILE;
  const password = options.password ?? (file ? readText(file) : env.PARLEY_PASSWORD || undefined);
  const caFile = options.caFile ?? (env.PARLEY_CA_FILE || undefined);
  const isSecured = (password ?? caFile ?? serverName ?? options.tls) !== undefined;
  return {
    endpoints,
    dc: dc || undefined,
    discover,
    readLevel,
    writeLevel,
    observer,
    timeoutMs: toTimeout(options.timeoutMs ?? 2000),
    maxInFlight: inRange("maxInFlight", options.maxInFlight ?? 4096, 1, 2 ** 24),
    maxConnections: inRange("maxConnections", options.maxConnections ?? 64, 1, 4096),
    password: isSecured ? passwordSource(password) : undefined,
    connect: isSecured ? tlsConnector(endpoints, { ...options, caFile }) : (to) => net.connect(to),
  };
}
