// Which nodes there are, which one to ask next, and what time it is in the cluster.
//
// A greeting is a request for the list of nodes. It also shows that a node is alive and new enough.
import { now } from "./clock.js";
import { NotWritten } from "./errors.js";
import { addressOf, Node, noAnswer, type Answer } from "./node.js";
import type { Endpoint, Settings } from "./settings.js";
import { Task } from "./task.js";
import { queryOf } from "./wire.js";

const REFRESH_MS = 5000;
const PROBE_PAUSE_MS = 1000;
const PROBE_TIMEOUT_MS = 250;
const AVOID_MS = 2000;
const KEEP_UNLISTED_MS = 300_000; // A node that is cut off lists only itself.
const NO_LOGIN =
  "the cluster needs TLS and a login: give the options password and caFile, or leave out " +
  "endpoints and set PARLEY_PASSWORD_FILE and PARLEY_CA_FILE";

/** A node with what the client has seen of it. */
export class Peer extends Node {
  /** It is one of the endpoints. */
  isGiven = false;
  /** If its host is a name with several addresses, these are the nodes there. */
  others: Peer[] = [];
  isProxy = false;
  listedAt = -Infinity;
  /** It belongs to another data centre. */
  isRemote = false;
  /** It has answered a greeting, or another node has listed it, so it is not too old. */
  isKnown = false;
  /** It has not answered, or cannot serve this client. Only its next good answer ends that. */
  isDown = false;
  /** It has failed a request, as a node that is cut off does although it answers greetings. */
  avoidedUntil = 0;
  heardAt = -Infinity;
  /** When it has last carried out a request other than a greeting. */
  servedAt = -Infinity;
  /** When another node has last answered in its place, while it served nothing. */
  replacedAt = -Infinity;
  greetedAt = -Infinity;
  /** The request for its list of nodes that is under way. */
  greeting: Promise<Answer> | undefined;

  /** Nodes of a lower rank are asked first. */
  rank(time: number, isRetry: boolean): number {
    if (this.isDown) return 4;
    if (this.isRemote) return 3;
    if (time < this.avoidedUntil) return 2;
    // After one failure, learned addresses that have never answered may all be out of reach.
    return isRetry && !this.isGiven && this.heardAt < 0 ? 1 : 0;
  }
}

export class Router {
  dc: string | undefined;
  readonly #task = new Task();
  readonly #given: Peer[];
  #peers: Peer[];
  #listed: Peer[] = []; // These come first among the peers.
  /** The endpoint whose centre the client keeps to, until it knows the name. */
  #near: string | undefined;
  #turn = 0;
  #refreshAt = Infinity;
  #clockOffset = 0;

  constructor(private readonly settings: Settings) {
    this.dc = settings.dc;
    const unique = new Map(settings.endpoints.map((one) => [addressOf(one), one]));
    this.#given = this.#peers = [...unique.values()].map((one) => new Peer(one, settings));
    for (const peer of this.#given) {
      peer.isGiven = true;
      peer.onLookup = (hosts) => this.#learnAddresses(peer, hosts);
    }
    this.#near = this.#given[0]!.address;
  }

  /** The cluster's time. Every write follows an answer that has told it. */
  get timeMs(): number {
    return Math.floor(this.#clockOffset + now());
  }

  /** Returns the best node that has not been tried. The listed ones take turns. */
  pick(tried: readonly Peer[], staysLocal = false): Peer | undefined {
    const time = now();
    const [peers, listed, turn] = [this.#peers, this.#listed.length, this.#turn++];
    let [best, bestRank] = [undefined as Peer | undefined, Infinity];
    for (let i = 0; i < peers.length; i++) {
      const peer = peers[i < listed ? (i + turn) % listed : i]!;
      if (staysLocal && peer.isRemote) continue;
      const rank = peer.rank(time, tried.length > 0);
      if (rank < bestRank && !tried.includes(peer)) [best, bestRank] = [peer, rank];
    }
    return best;
  }

  /** Begins the greetings that are due. Calls drive this, so an idle client sends nothing. */
  maintain(): void {
    const time = now();
    for (const peer of this.#peers) {
      if (peer.isDown && time > peer.greetedAt + PROBE_PAUSE_MS) void this.greet(peer);
    }
    if (time < this.#refreshAt) return;
    this.#refreshAt = time + PROBE_PAUSE_MS;
    void this.greet(this.pick([])!);
  }

  /** Asks a node for the list of nodes. Callers share a greeting that is under way. */
  greet(peer: Peer): Promise<Answer> {
    return (peer.greeting ??= this.#greet(peer).finally(() => {
      peer.greeting = undefined;
      peer.greetedAt = now();
    }));
  }

  /** Finds out whether a node has frozen, which calls that are cancelled early never do. */
  probe(peer: Peer): void {
    if (peer.isDown || now() < peer.heardAt + PROBE_TIMEOUT_MS) return;
    const start = now();
    void this.#task.race(PROBE_TIMEOUT_MS, this.greet(peer)).then(() => {
      peer.isDown ||= peer.heardAt < start;
    });
  }

  /** Learns from the end of a request, and returns it in the words of the library. */
  note(peer: Peer, answer: Answer): Answer {
    const { status, timeMs, body } = answer;
    // A node before 0.6 refuses Parley-Needs, and one of another cluster may refuse the login.
    const isOld = !timeMs && body.error && (status === 400 || status === 405);
    peer.isDown = Boolean(isOld) || [0, 401, 421].includes(status);
    if (peer.isDown) {
      this.#refreshAt = Math.min(this.#refreshAt, now() + PROBE_PAUSE_MS);
    } else {
      peer.heardAt = now();
      if (timeMs) this.#clockOffset = timeMs - peer.heardAt;
      peer.isProxy = answer.isProxied === true;
    }
    const saying = (code: string, message: string) => ({
      status,
      body: { error: { code, message } },
    });
    if (isOld)
      return saying("unsupported", `the node at ${peer.address} is older than 0.6: upgrade it`);
    if (status === 401 && !this.settings.password) return saying("unauthenticated", NO_LOGIN);
    return peer.isRemote ? { ...answer, isRemote: true } : answer;
  }

  /** Another node has answered a request that this one has had since `sentAt`. */
  demote(peer: Peer, sentAt: number): void {
    this.avoid(peer);
    peer.isDown ||= peer.heardAt < sentAt;
    if (peer.servedAt < sentAt) peer.replacedAt = now();
  }

  avoid(peer: Peer): void {
    peer.avoidedUntil = now() + AVOID_MS;
  }

  close(): void {
    this.#task.stop(new NotWritten("closed", "the client was closed"));
    for (const peer of this.#peers) peer.retire();
  }

  async #greet(peer: Peer): Promise<Answer> {
    const ms = Math.max(this.settings.timeoutMs, 2000);
    const query = queryOf(this.dc ? { dc: this.dc } : { near: this.#near });
    const message = { method: "GET", target: `/v1/default:nodes?${query.slice(1)}`, headers: {} };
    const [link, sentAt] = [await peer.connect(this.#task, ms), now()];
    const result = "status" in link ? link : await peer.exchange(this.#task, ms, link, message);
    if (result.isLate) peer.closeIdle(sentAt);
    const answer = this.note(peer, result);
    const { nodes, self, dc, error } = answer.body;
    if (error?.code === "invalid_argument" && query.startsWith("&near")) {
      this.#near = undefined; // Nodes cannot parse the first endpoint, which must not stop all calls.
      return this.#greet(peer);
    }
    if (answer.status !== 200 || !answer.timeMs || !isNodeList(nodes)) {
      peer.isDown = true;
      if (error && answer.status !== 0) return answer;
      const why = error?.message ?? `${peer.address}: it is no HTTP port of Parley`;
      return noAnswer("unreachable", why, answer.isLate);
    }
    peer.isKnown = true;
    this.dc ??= dc ?? undefined;
    this.#refreshAt = now() + REFRESH_MS;
    if (this.#task.stopped || (dc && dc !== this.dc)) return answer;
    peer.isRemote = Boolean(dc) && !nodes.some((one) => one.id === self);
    if (this.settings.discover) this.#learn(nodes);
    return answer;
  }

  #learn(nodes: (Endpoint & { id: string })[]): void {
    const listed = nodes.map(({ id, host, port }) => {
      const peer = this.#peerAt({ host, port });
      if (!peer.isGiven) peer.id = id;
      [peer.listedAt, peer.isKnown, peer.isRemote] = [now(), true, false];
      return peer;
    });
    this.#listed = [...new Set(listed)];
    this.#arrange();
  }

  /** A connection to a name stays with the first address that accepts it, even a frozen one. */
  #learnAddresses(named: Peer, hosts: string[]): void {
    const { port } = named.endpoint;
    const all = hosts.length > 1 ? [...hosts.slice(1), hosts[0]!] : [];
    named.others = all.map((host) => this.#peerAt({ host, port }, named.address));
    this.#arrange();
  }

  #peerAt(endpoint: Endpoint, name?: string): Peer {
    const address = addressOf(endpoint);
    const known = this.#peers.find((peer) => peer.address === address);
    return known ?? new Peer(endpoint, this.settings, name);
  }

  #arrange(): void {
    const given = this.#given.flatMap((peer) => [peer, ...peer.others]);
    const recent = this.#peers.filter((peer) => now() < peer.listedAt + KEEP_UNLISTED_MS);
    const peers = new Set([...this.#listed, ...given, ...recent]);
    for (const peer of this.#peers) if (!peers.has(peer)) peer.retire();
    this.#peers = [...peers];
  }
}

function isNodeList(nodes: unknown): nodes is (Endpoint & { id: string })[] {
  const isNode = (one: Partial<Endpoint & { id: string }> | null) =>
    /^[!-~]+ [\w.:%-]+$/.test(`${one?.id} ${one?.host}`) && one?.port === Number(one?.port) % 65536;
  return Array.isArray(nodes) && nodes.every(isNode);
}
