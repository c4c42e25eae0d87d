// One answer of /api/v1/cluster (api/schema/console.capnp), and what follows from it.
import { plainNames, shortLabels } from "./names.js";

const LISTS = ["centres", "findings", "hints", "keyspaces", "links", "noAnswer", "waiting", "work"];

export const isUp = (node) => node.status[0] === "U";

// For each kind of node: its word, the sign on its disc, and its colour.
export const KINDS = {
  up: { word: "up", sign: "", mood: "good" },
  down: { word: "down", sign: "×", mood: "bad" },
  left: { word: "stopped", sign: "–", mood: "soft" },
  joining: { word: "joining", sign: "+", mood: "warn" },
  leaving: { word: "leaving", sign: "→", mood: "warn" },
  moving: { word: "changing its share", sign: "±", mood: "warn" },
  suspect: { word: "suspected", sign: "?", mood: "warn" },
  busy: { word: "not ready", sign: "…", mood: "warn" },
  partial: { word: "partly down", sign: "!", mood: "warn" },
};

export function kindOf(node) {
  if (!isUp(node)) return node.liveness === "left" ? "left" : "down";
  if (!node.seats.every(isUp)) return "partial";
  const change = { J: "joining", L: "leaving", M: "moving" }[node.status[1]];
  if (change) return change;
  if (node.liveness === "suspect") return "suspect";
  return node.answers && node.ready !== "ready" ? "busy" : "up";
}

export function conditionOf(link) {
  if (!link) return "sound";
  return link.toA === "cut" || link.toB === "cut" ? "cut" : "bad";
}

// The page draws machines, so their totals take the place of `nodes`, and `members` keeps the single
// nodes. A machine of several nodes has them as its `seats`.
export class Cluster {
  constructor(answer) {
    Object.assign(this, Object.fromEntries(LISTS.map((name) => [name, []])), answer);
    const rowOf = (node) => ({ faults: [], seats: [], nodeAddress: node.address, ...node });
    this.members = answer.nodes.map(rowOf);
    const seatOf = ({ place, number, address }) =>
      Object.assign(this.members[place], { seat: number, nodeAddress: address });
    const totalOf = ({ total, seats }) =>
      rowOf({ ...total, seats: seats.filter((seat) => seat.number).map(seatOf) });
    this.nodes = answer.machines?.map(totalOf) ?? this.members;
    this.noun = answer.machines ? "machine" : "node";

    const plain = plainNames(this.nodes);
    const full = plain.map((name, i) =>
      this.centres.length ? `${this.nodes[i].dc}/${name}` : name,
    );
    const short = shortLabels(plain, full);
    this.nodes.forEach((node, place) => {
      Object.assign(node, { place, label: full[place], shortLabel: short[place] });
    });
    answer.machines?.forEach(({ seats }, place) => {
      for (const seat of seats) {
        const label = seat.number ? `${full[place]}.${seat.number}` : full[place];
        Object.assign(this.members[seat.place], { place, label });
      }
    });
    this.faults = this.nodes.flatMap((on) => on.faults.map((fault) => ({ ...fault, on })));
  }

  // A new member may have joined at the address of one that is down.
  node(address) {
    const there = this.nodes.filter((node) => node.address === address);
    return there.find(isUp) ?? there[0];
  }

  // The address of a machine, or of one of its further nodes.
  nameOf(address) {
    return this.node(address)?.label ?? this.memberName(address);
  }

  memberName(address) {
    return this.members.find((node) => node.nodeAddress === address)?.label ?? address;
  }

  // "127.0.0.2: cut to 127.0.0.3" becomes "n2: cut to n3".
  withNames(line) {
    return line.replace(/[^\s:,;]+(?::+[^\s:,;]+)*/g, (word) => this.nameOf(word));
  }

  // Of the nodes that pass the test, with a machine in the place of all its nodes.
  labelsOf(test) {
    const passing = (machine) =>
      (machine.seats.length ? machine.seats : [machine]).every(test)
        ? [machine]
        : machine.seats.filter(test);
    return this.nodes.flatMap(passing).map((node) => node.label);
  }

  link(a, b) {
    return this.links.find((one) => (one.a === a && one.b === b) || (one.a === b && one.b === a));
  }

  // Its other reasons are connections that fail, as they do for some seconds after a heal.
  faultCount(link) {
    const isFault = (line) => this.faults.some((one) => line === `${one.on.address}: ${one.text}`);
    return link?.because.filter(isFault).length ?? 0;
  }

  hasFaults(node) {
    const isFaultyLink = (link) => [link.a, link.b].includes(node.address) && this.faultCount(link);
    return node.faults.length > 0 || this.links.some(isFaultyLink);
  }

  // These keep hints that `hints` and `hintsFor` leave out. They tell only how many, at their client
  // ports, which no fault cuts.
  get farHolders() {
    const isFar = (node) => !isUp(node) || this.noAnswer.includes(node.nodeAddress);
    return this.members.filter((node) => node.hintsKept > 0 && isFar(node));
  }

  // The page's own address may be that of a tunnel or a proxy.
  consoleOf(node) {
    const host = node.address.includes(":") ? `[${node.address}]` : node.address;
    return `${this.scheme}://${host}:${node.httpPort}/console`;
  }

  get othersWithConsole() {
    const serves = (node) => node.httpPort > 0 && (node.answers || isUp(node));
    return this.nodes.filter((node) => node.address !== this.self && serves(node));
  }
}
