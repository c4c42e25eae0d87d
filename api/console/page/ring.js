// Draws the ring: who owns which keys, the nodes, their links, and where a key is.
import { conditionOf, isUp, KINDS, kindOf } from "./cluster.js";
import { classes, fill, svg } from "./dom.js";
import { perSecond, plural } from "./format.js";

const MIDDLE = 320;
const BAND = 303;
// More nodes than this stand further out, smaller, and without captions.
const MAX_CAPTIONED = 10;
// Among more nodes than this, sound links are not drawn.
const MAX_WIRED = 12;

export const hueOf = (node) => `hue${(node?.place ?? 0) % 8}`;

const polar = (angle, radius) => [radius * Math.sin(angle), -radius * Math.cos(angle)];
const point = (angle, radius) => polar(angle, radius).map((v) => +(MIDDLE + v).toFixed(2));
const slotAngle = (slot) => (2 * Math.PI * slot) / 65536;
const degrees = (angle) => ((angle * 180) / Math.PI).toFixed(1);
const placed = ([x, y], scale = 1) =>
  `translate(${x.toFixed(1)} ${y.toFixed(1)}) scale(${scale.toFixed(2)})`;

function layoutOf(count) {
  const orbit = count <= MAX_CAPTIONED ? 206 : 258;
  const room = (Math.PI * orbit) / count;
  const angleOf = (node) => (2 * Math.PI * node.place) / count;
  const spotOf = (node) => point(angleOf(node), orbit);
  return { room, radius: Math.max(5, Math.min(37, room * 0.8)), angleOf, spotOf };
}

function arc(from, to, radius) {
  const isLong = Number(to - from > Math.PI);
  return `M${point(from, radius)}A${radius} ${radius} 0 ${isLong} 1 ${point(to, radius)}`;
}

const centreOf = (cluster, address) => (cluster.centres.length ? cluster.node(address)?.dc : "");

// Of an answer of /api/v1/ring. Each data centre has a band of its own, and the first is outermost.
export function bandsOf(cluster, ring) {
  const centres = ring.addresses.map((address) => centreOf(cluster, address));
  const vnodes = ring.slots.map((slot, i) => ({ slot, owner: ring.owners[i] }));
  const groups = [...Map.groupBy(vnodes, ({ owner }) => centres[owner]).values()];
  const step = 24 / groups.length;
  const paths = ring.addresses.map(() => "");
  for (const [place, group] of groups.entries()) {
    const radius = BAND + 12 - step * (place + 0.5);
    const gap = group.length < 1500 ? 0.0012 : 0;
    for (const [i, { slot, owner }] of group.entries()) {
      const before = group.at(i - 1).slot - (i ? 0 : 65536);
      paths[owner] += arc(slotAngle(before) + gap, slotAngle(slot) - gap, radius);
    }
  }
  const width = Math.min(13, step * 0.75);
  return paths.map((d, i) => ({ owner: ring.addresses[i], d, width }));
}

function bandShapes({ cluster, bands, chosen }, replicas) {
  const firsts = [...Map.groupBy(replicas, (address) => centreOf(cluster, address)).values()];
  const lit = replicas.length ? firsts.map(([first]) => first) : chosen;
  return bands.map(({ owner, d, width }) => {
    const node = cluster.node(owner);
    const isDim = lit.length > 0 && !lit.includes(owner);
    const look = classes("band", hueOf(node), isDim && "dim", node && !isUp(node) && "down");
    return svg("path", { class: look, "stroke-width": width, d });
  });
}

function markShape(cluster, layout, link) {
  const [a, b] = [cluster.node(link.a), cluster.node(link.b)];
  const [[x1, y1], [x2, y2]] = [layout.spotOf(a), layout.spotOf(b)];
  const condition = conditionOf(link);
  const isOneWay = link.toA !== link.toB;
  const turn = Math.atan2(y2 - y1, x2 - x1) + (link.toB === condition ? 0 : Math.PI);
  // Chords of a regular polygon cross in the middle, so their marks stand a little off it.
  const along = 0.5 + (cluster.nodes.length > 3 ? ((a.place + b.place) % 2 ? 0.07 : -0.07) : 0);
  const cut = isOneWay ? "M-7 0H5M1-5L6 0L1 5" : "M-5-5L5 5M5-5L-5 5";
  return svg(
    "g",
    {
      class: `mark ${condition}`,
      transform: placed([x1 + (x2 - x1) * along, y1 + (y2 - y1) * along]),
    },
    svg("circle", { r: 13 }),
    svg("path", {
      d: condition === "cut" ? cut : "M-6 1.5q3-5 6-1.5t6-1.5",
      transform: isOneWay && `rotate(${degrees(turn)})`,
    }),
  );
}

function wireShapes({ cluster, chosen }, layout) {
  const links = new Map(cluster.links.map((link) => [[link.a, link.b].sort().join(" "), link]));
  const wireOf = (a, b) => {
    const ends = [a.address, b.address];
    const condition = conditionOf(links.get(ends.toSorted().join(" ")));
    const isChosen = ends.every((address) => chosen.includes(address));
    if (cluster.nodes.length > MAX_WIRED && condition === "sound" && !isChosen) return [];
    const [[x1, y1], [x2, y2]] = [layout.spotOf(a), layout.spotOf(b)];
    const isFaint = condition === "sound" && !(isUp(a) && isUp(b));
    const look = classes("wire", condition, isFaint && "faint", isChosen && "chosen");
    return [
      svg("line", { class: look, x1, y1, x2, y2 }),
      svg("line", { class: "wirehit", "data-link": ends.join(" "), x1, y1, x2, y2 }),
    ];
  };
  return cluster.nodes.flatMap((a, i) => cluster.nodes.slice(i + 1).flatMap((b) => wireOf(a, b)));
}

function keyShapes(cluster, layout, slot, replicas) {
  const angle = slotAngle(slot);
  const threadTo = (node, i) =>
    svg("path", {
      class: classes("thread", i > 0 && "later"),
      d: `M${point(angle, BAND - 16)}Q${point(angle, 148)} ${layout.spotOf(node)}`,
    });
  const nodes = replicas.map((address) => cluster.node(address)).filter(Boolean);
  const transform = `translate(${point(angle, BAND + 6)}) rotate(${degrees(angle)})`;
  return [
    nodes.map(threadTo),
    svg("path", { class: "pin", d: "M0 16L-11-8Q0-14 11-8Z", transform }),
  ];
}

function badgeShape(look, side, radius, text) {
  const transform = placed([side * radius * 0.74, -radius * 0.74], Math.max(0.5, radius / 37));
  return svg(
    "g",
    { class: look, "data-key": look, transform },
    svg("circle", { r: 13.5 }),
    svg("text", { y: 5.5 }, text),
  );
}

function captionShapes(node, radius, rate) {
  const kind = kindOf(node);
  const isNamed = node.label !== node.shortLabel && node.label.length <= 20;
  const word = kind === "up" && rate >= 0.05 ? `${perSecond(rate)}/s` : KINDS[kind].word;
  return [
    svg("text", { class: "addr", y: radius + 22 }, isNamed ? node.label : node.address),
    svg("text", { class: "state", y: radius + 41 }, word),
  ];
}

function nameShape(node, { radius, angleOf }) {
  const fit = Math.min(1, 3 / node.shortLabel.length);
  const transform =
    radius < 20
      ? placed(polar(angleOf(node), -(radius + 14)), 0.6 * fit)
      : placed([0, 0], Math.min(1, radius / 35) * fit);
  return svg("text", { class: "name", y: 7, transform }, node.shortLabel);
}

function nodeShape({ cluster, chosen, rates, tabStop }, layout, replicas, node) {
  const { radius } = layout;
  const kind = kindOf(node);
  const { word, mood } = KINDS[kind];
  const sign = KINDS[kind].sign || (node.faults.some((fault) => fault.kind !== "link") && "!");
  const rank = replicas.indexOf(node.address) + 1;
  const isChosen = chosen.includes(node.address);
  const isAside = replicas.length > 0 && !rank;
  const spoken = [
    ...new Set([node.label, node.address, word]),
    node.address === cluster.self && "the node that serves this page",
    node.faults.length > 0 && plural(node.faults.length, "fault"),
    rank > 0 && `replica ${rank} of the key`,
  ];
  return svg(
    "g",
    {
      class: classes("node", kind, mood, hueOf(node), radius < 20 && "tiny", isAside && "aside"),
      transform: placed(layout.spotOf(node)),
      role: "button",
      tabindex: node === (cluster.node(tabStop) ?? cluster.nodes[0]) ? 0 : -1,
      "data-key": node.address,
      "data-address": node.address,
      "aria-pressed": String(isChosen),
      "aria-label": spoken.filter(Boolean).join(", "),
    },
    svg("circle", { class: "hit", r: Math.max(radius + 6, Math.min(40, layout.room)) }),
    svg("circle", { class: "halo", r: radius + (radius < 20 ? 4 : 7) }),
    svg("circle", { class: "disc", r: radius }),
    svg("circle", { class: "core", r: (radius * 30) / 37 }),
    (radius >= 9 || kind === "down" || isChosen) && nameShape(node, layout),
    cluster.nodes.length <= MAX_CAPTIONED && captionShapes(node, radius, rates.of(node)),
    sign && badgeShape("badge", 1, radius, sign),
    rank > 0 && badgeShape("order", -1, radius, rank),
  );
}

export function showRing(view) {
  const { cluster } = view;
  const layout = layoutOf(cluster.nodes.length);
  const key = view.lookup?.answer;
  const replicas = key?.replicas.map((replica) => replica.address) ?? [];
  fill(
    "ring-note",
    `ring ${cluster.ringDigest.slice(0, 8)}`,
    cluster.faultsAllowed && " · faults allowed",
  );
  fill("bands", bandShapes(view, replicas));
  fill("wires", wireShapes(view, layout));
  fill("threads", key ? keyShapes(cluster, layout, key.slot, replicas) : []);
  fill(
    "marks",
    cluster.links.map((link) => markShape(cluster, layout, link)),
  );
  fill(
    "nodes",
    cluster.nodes.map((node) => nodeShape(view, layout, replicas, node)),
  );
}
