// The tables and lists of the page.
import { isUp, KINDS, kindOf } from "./cluster.js";
import { $, classes, fill, html, svg } from "./dom.js";
import {
  bytes,
  duration,
  freeSpace,
  latency,
  percent,
  perSecond,
  plural,
  whole,
  wholeOrDash,
} from "./format.js";
import { quantile } from "./rates.js";
import { hueOf } from "./ring.js";
import { moodOfFinding } from "./summary.js";

const MAX_HINT_ROWS = 12;
const MAX_FAULT_ROWS = 24;
const LEVELS = ["one", "any", "local_quorum", "quorum", "each_quorum", "all", "serial"];

const tableRow = (key, ...cells) => html("tr", { "data-key": key }, ...cells);
const cell = (look, ...content) => html("td", { class: look || false }, ...content);
const nameCell = (name) => cell("wrap", html("b", {}, name));
const softText = (text) => html("span", { class: "soft" }, text);
const moreRow = (count) =>
  count > 0 && tableRow("more", html("td", { colspan: 5, class: "soft" }, `and ${count} more`));

// The table gives way to its paragraph if it has no rows.
function showRows(id, rows) {
  const isEmpty = !rows.some(Boolean);
  $(id).parentElement.hidden = isEmpty;
  $(`${id}-empty`).hidden = !isEmpty;
  fill(id, rows);
}

function stateTag(mood, word) {
  const signs = {
    good: "M6 1a5 5 0 1 0 0 10a5 5 0 1 0 0-10",
    bad: "M2 2l8 8m0-8l-8 8",
    soft: "M2 6h8",
  };
  const sign = svg("path", { d: signs[mood] ?? "M6 1l5 10H1Z" });
  const icon = svg("svg", { viewBox: "0 0 12 12", "aria-hidden": "true" }, sign);
  return html("span", { class: `tag ${mood}` }, icon, word);
}

function showCentres({ centres, machines }) {
  const lagText = ({ isKnown, ms, dc }) =>
    `${isKnown ? "" : "over "}${duration(ms)} (${dc})`.replace("over < 1 s", "not compared yet");
  const moods = { up: "good", unreachable: "bad", empty: "soft" };
  const row = (dc) =>
    tableRow(
      dc.name,
      nameCell(dc.name),
      cell(
        "words",
        stateTag(moods[dc.state] ?? "warn", dc.state),
        dc.state === "filling" && ` ${dc.filling.join(", ")}`,
      ),
      cell("words", `${dc.nodesUp} of ${machines ? plural(dc.nodes, "node") : dc.nodes}`),
      cell("wrap", dc.behind.map(lagText).join(", ") || "–"),
      cell(
        "wide wrap",
        dc.homeOf.length > 3 ? plural(dc.homeOf.length, "keyspace") : dc.homeOf.join(", ") || "–",
      ),
      cell("num wide", latency(dc.rttMs)),
      cell("num wide", bytes(dc.loadBytes)),
      cell("num wide", wholeOrDash(dc.hints)),
    );
  $("centres-card").hidden = !centres.length;
  fill("centres", centres.map(row));
}

function showHints(cluster) {
  const rowOf = (holder, target, count, sole, age) =>
    tableRow(
      `${holder} ${target}`,
      nameCell(holder),
      nameCell(target),
      cell("num", whole(count)),
      cell("num", sole),
      cell("num", age),
    );
  const near = cluster.hints.map(({ holder, target, hints, soleHints, oldestMs }) =>
    rowOf(
      cluster.nameOf(holder),
      cluster.nameOf(target),
      hints,
      wholeOrDash(soleHints),
      duration(oldestMs),
    ),
  );
  const far = cluster.farHolders.map((node) =>
    rowOf(node.label, "not known", node.hintsKept, "?", "?"),
  );
  const more = moreRow(cluster.hintRows + far.length - MAX_HINT_ROWS);
  showRows("hints", [...[...near, ...far].slice(0, MAX_HINT_ROWS), more]);
  const allAnswer = cluster.members.every((node) => isUp(node) && node.answers);
  fill(
    "hints-empty",
    allAnswer ? "None: no write waits for a replica." : "None on the nodes that answer.",
  );
}

function showWork({ bounds }, { byLevel }) {
  const rank = ({ level }) => (LEVELS.includes(level) ? LEVELS.indexOf(level) : 10 + Number(level));
  const most = Math.max(...byLevel.map(({ rate }) => rate));
  const bar = (rate) =>
    svg(
      "svg",
      { class: "bar", "aria-hidden": "true" },
      svg("rect", { width: `${(100 * rate) / most}%`, height: "100%" }),
    );
  const row = ({ op, level, rate, failed, buckets }) =>
    tableRow(
      `${op} ${level}`,
      cell("words", html("b", {}, op), " ", softText(level)),
      cell("", bar(rate), `${perSecond(rate)}/s`),
      cell("num", latency(quantile(buckets, bounds, 0.5))),
      cell("num", latency(quantile(buckets, bounds, 0.99))),
      cell("num", wholeOrDash(failed)),
    );
  showRows(
    "work",
    byLevel.toSorted((a, b) => a.op.localeCompare(b.op) || rank(a) - rank(b)).map(row),
  );
}

function showFaults({ cluster, mayOrder }) {
  const { faults } = cluster;
  const row = ({ on, id, text, leftMs, note }) =>
    tableRow(
      `${on.address} ${id}`,
      nameCell(on.label),
      cell("wrap", cluster.withNames(text)),
      cell("", leftMs < 0 ? "until healed" : duration(leftMs)),
      cell("soft wide wrap", note),
    );
  showRows("faults", [
    ...faults.slice(0, MAX_FAULT_ROWS).map(row),
    moreRow(faults.length - MAX_FAULT_ROWS),
  ]);
  $("heal-all").hidden = !faults.length || !mayOrder;
}

function showFindings({ findings }) {
  const codeIfOdd = (part, i) => (i % 2 ? html("code", {}, part) : part);
  const item = (finding) =>
    html(
      "li",
      { "data-key": finding.id },
      html("span", { class: classes("pill", moodOfFinding(finding)) }, finding.severity),
      html(
        "div",
        {},
        html("b", { class: "mono" }, finding.id),
        html("p", { title: [...finding.keyspaces, ...finding.nodes].join(", ") }, finding.summary),
        html("p", { class: "soft small" }, finding.cure.split("`").map(codeIfOdd)),
      ),
    );
  $("findings-card").hidden = !findings.length;
  fill("findings", findings.map(item));
}

function nodeRow({ cluster, chosen }, node) {
  const { word, mood } = KINDS[kindOf(node)];
  const disk = cluster.findings.find(
    ({ id, nodes }) =>
      (id === "disk_full" || id === "disk_low") &&
      [node.label, node.address, node.node].some((name) => nodes.includes(name)),
  );
  const place = [
    node.label !== node.address && node.address,
    node.seats.length > 0 && `×${node.seats.length}`,
  ];
  const button = html(
    "button",
    {
      class: "pick",
      "data-address": node.address,
      "aria-pressed": String(chosen.includes(node.address)),
      "aria-label": `Choose ${node.seat ? "the machine of " : ""}${node.label}`,
    },
    html("span", { class: `swatch ${hueOf(node)}` }),
    html("b", {}, node.label),
    !node.seat && html("span", { class: "mono soft" }, classes(...place)),
  );
  const lastSaid = node.faultCount ? `said ${whole(node.faultCount)}` : "–";
  return html(
    "tr",
    {
      class: node.seat ? "seat" : false,
      "data-key": `${node.address} ${node.seat}`,
      "data-address": node.address,
    },
    cell("wrap", button),
    cell("words", stateTag(mood, word)),
    cell("num wide", percent(node.owns)),
    cell("num wide", bytes(node.loadBytes)),
    cell(
      classes("num wide", disk && (disk.id === "disk_full" ? "bad" : "warn")),
      !node.seat && freeSpace(node),
    ),
    cell("num", wholeOrDash(node.hintsFor)),
    cell("num", node.coOwners ? duration(node.oldestSyncMs) : "–"),
    cell("num wide", node.answers ? whole(node.requests) : "–"),
    cell("num", node.answers ? wholeOrDash(node.faults.length) : lastSaid),
  );
}

function showNodes(view) {
  const { cluster, showsAllSeats } = view;
  const seatsOf = (machine) =>
    showsAllSeats || machine.seats.some((node) => kindOf(node) !== kindOf(machine))
      ? machine.seats
      : [];
  const nodes = cluster.nodes.flatMap((machine) => [machine, ...seatsOf(machine)]);
  fill("nodes-h", cluster.machines ? "Machines" : "Nodes");
  fill("nodes-th", cluster.machines ? "Machine" : "Node");
  fill("seen-by", `as ${cluster.nameOf(cluster.self)} sees them`);
  $("all-seats").hidden = !cluster.machines;
  fill("all-seats", showsAllSeats ? "Hide nodes" : "Show nodes");
  fill(
    "table",
    nodes.map((node) => nodeRow(view, node)),
  );
  const waits = ({ name, address, waitsFor }) =>
    html("li", {}, html("b", {}, name || address), ` is to join, and waits for ${waitsFor}`);
  fill("waiting", cluster.waiting.map(waits));
}

function subjectOf(cluster, { kind, address }) {
  const leaving = cluster.centres.find((dc) => dc.state === "leaving");
  if (leaving) return `The data centre ${leaving.name}`;
  if (kind === "racks") return "Racks";
  if (kind === "factor") {
    const isAltered = (one) => one.laterFactor !== one.factor || one.laterFactors;
    return cluster.keyspaces.find(isAltered)?.name ?? "A keyspace";
  }
  const letter = { leave: "L", removal: "L", shift: "M" }[kind] ?? "J";
  const movers = cluster.labelsOf(
    (node) => [node.address, node.nodeAddress].includes(address) && node.status[1] === letter,
  );
  return movers.length > 1
    ? `Each of ${movers.join(", ")}`
    : (movers[0] ?? cluster.nameOf(address));
}

function showChange(cluster) {
  const { change, centres } = cluster;
  if (!change) return fill("change");
  const does = {
    join: "joins the cluster",
    leave: "leaves the cluster",
    removal: "is being removed",
    shift: "is getting another share of the keys, or another rack",
    rebuild: "fetches what its disk lacks",
    factor: `is getting ${centres.length ? "other replicas or homes" : "another number of replicas"}`,
    racks: "are being turned on",
  }[change.kind];
  const copied = change.copied >= 0 && `: ${Math.floor(change.copied * 100)}% copied`;
  const left = change.leftMs >= 0 && `, about ${duration(change.leftMs)} left`;
  fill(
    "change",
    html("li", {}, html("b", {}, subjectOf(cluster, change)), ` ${does}`, copied, left),
    html("li", {}, change.state),
  );
}

function showKeyspaces({ keyspaces }) {
  const changing = (now, later) =>
    `${now}${later && later !== now ? ` → ${later}` : ""}`.replaceAll(",", ", ");
  const replicasOf = (one) =>
    one.factors
      ? [
          changing(one.factors, one.laterFactors),
          softText(` · home ${changing(one.homes, one.laterHomes)}`),
        ]
      : changing(one.factor, one.laterFactor);
  const row = (one) =>
    tableRow(
      `${one.name} ${one.state}`,
      cell(
        "wrap",
        one.state === "live"
          ? html("b", {}, one.name)
          : softText(`${one.name} (${one.state}, in the trash)`),
        Boolean(one.separator) && [softText(" partitioned at "), html("code", {}, one.separator)],
      ),
      cell("wrap", replicasOf(one)),
      cell("", one.conflicts),
      cell("wide", one.readLevel),
      cell("wide", one.writeLevel),
      cell("num", one.ttlMs ? duration(one.ttlMs) : "–"),
    );
  $("keyspaces-card").hidden = !keyspaces.length;
  fill("keyspaces", keyspaces.map(row));
  const live = keyspaces.filter((one) => one.state === "live");
  const option = ({ name }) =>
    html("option", { "data-key": name, selected: name === "default" }, name);
  $("keyspace").hidden = live.length < 2;
  fill("keyspace", live.map(option));
}

export function showTables(view) {
  const { cluster } = view;
  showCentres(cluster);
  showHints(cluster);
  showWork(cluster, view.rates);
  showFaults(view);
  showFindings(cluster);
  showNodes(view);
  showChange(cluster);
  showKeyspaces(cluster);
}
