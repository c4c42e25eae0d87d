// The panel beside the ring, which shows the chosen node, link or key.
import { conditionOf, isUp, KINDS, kindOf } from "./cluster.js";
import { $, classes, fill, html } from "./dom.js";
import { bytes, duration, freeSpace, latency, percent, plural, whole } from "./format.js";

const remark = (...text) => html("p", { class: "remark" }, ...text);
const actions = (...children) => html("div", { class: "actions" }, ...children);

function facts(rows) {
  const item = ([name, value]) => html("div", {}, html("dt", {}, name), html("dd", {}, value));
  return html("dl", { class: "facts" }, rows.map(item));
}

// A disabled button would lose the focus.
function orderButton(view, attributes, order, text) {
  const state = { "data-order": JSON.stringify(order), "aria-disabled": String(view.isOrdering) };
  return view.mayOrder && html("button", { ...attributes, ...state }, text);
}

function helpPanel({ noun, faultsAllowed }) {
  const help = (subject, text) => html("p", { class: "help" }, html("b", {}, subject), " ", text);
  const ofLinks = faultsAllowed
    ? "show their link, to cut it or to heal it."
    : "show their link. Links can be cut from here where the node runs with --allow-faults.";
  return [
    `Choose a ${noun}`,
    help(`One ${noun}`, "shows what it holds, what is kept for it and when it was last compared."),
    help(`Two ${noun}s`, ofLinks),
    help("A key", "shows on the ring where it lives, and what each replica has of it."),
  ];
}

function nodeFacts(cluster, node) {
  const isSelf = node.address === cluster.self;
  const heard = node.lastHeardMs < 0 ? "never" : `${duration(node.lastHeardMs)} ago`;
  const ifAnswers = (text) => (node.answers ? text : "–");
  const mayLackHints = cluster.farHolders.some((holder) => holder.address !== node.address);
  const rows = [
    ["Address", html("span", { class: "mono" }, node.address)],
    ["Last heard of", isSelf ? "itself" : heard],
    ["Round trip", latency(isSelf ? -1 : node.rttMs)],
    ["Owns", `${percent(node.owns)} of keys`],
    ["On disk", bytes(node.loadBytes)],
    ["Free", freeSpace(node)],
    ["Rack", node.rack],
    ["Kept for it", plural(node.hintsFor, "hint") + (mayLackHints ? " on this side" : "")],
    ["It keeps", ifAnswers(plural(node.hintsKept, "hint"))],
    ["Synced within", node.coOwners ? duration(node.oldestSyncMs) : "–"],
    ["Requests", ifAnswers(whole(node.requests))],
    ["Running for", ifAnswers(duration(node.uptimeMs))],
    ["Virtual nodes", whole(node.tokens)],
  ];
  if (node.seats.length) {
    rows.push(["Nodes up", `${node.seats.filter(isUp).length} of ${node.seats.length}`]);
  }
  return facts(rows);
}

function nodePanel(view, node) {
  const { cluster } = view;
  const heal = { do: "heal", a: node.address };
  return [
    `${node.label} · ${KINDS[kindOf(node)].word}`,
    nodeFacts(cluster, node),
    node.answers && node.ready !== "ready" && remark(`It says: ${node.ready}`),
    actions(
      cluster.hasFaults(node) &&
        orderButton(view, { id: "act", class: "main" }, heal, `Heal all of ${node.label}`),
      cluster.othersWithConsole.includes(node) &&
        html("a", { id: "own-console", href: cluster.consoleOf(node) }, "Its own console"),
    ),
  ];
}

function linkFacts(cluster, link, a, b) {
  if (!link) {
    const doubt = a.answers && b.answers ? "" : ", as far as the nodes that answer say";
    return html("p", { class: "soft" }, `No fault is on this link${doubt}.`);
  }
  const words = { cut: "nothing passes", bad: "passes badly or in part", sound: "passes" };
  const way = (from, to) => [
    `${from.label} → ${to.label}`,
    words[link.a === from.address ? link.toB : link.toA],
  ];
  const reasons = link.because.map((line) => html("li", {}, cluster.withNames(line)));
  return [
    facts([way(a, b), way(b, a), ["Faults", cluster.faultCount(link)]]),
    html("ul", { class: "because" }, reasons),
  ];
}

function linkPanel(view, a, b) {
  const { cluster } = view;
  const link = cluster.link(a.address, b.address);
  const isCut = conditionOf(link) === "cut";
  const button = (attributes, what, text) =>
    orderButton(view, attributes, { do: what, a: a.address, b: b.address }, text);
  const self = cluster.nameOf(cluster.self);
  return [
    `Link ${a.label} – ${b.label}`,
    linkFacts(cluster, link, a, b),
    !cluster.faultsAllowed &&
      remark(`It cannot be cut from here: ${self} runs without --allow-faults.`),
    actions(
      !isCut && button({ id: "act", class: "danger" }, "cut", "Cut the link"),
      cluster.faultCount(link) > 0 &&
        button(isCut ? { id: "act", class: "main" } : {}, "heal", "Heal the link"),
    ),
  ];
}

function verdictOf({ exists, diverged, replicas }) {
  const countOf = (state) => replicas.filter((replica) => replica.state === state).length;
  if (exists && diverged) return ["bad", "The replicas differ, or one did not answer."];
  if (countOf("expired") === replicas.length) return ["soft", "It has expired."];
  if (exists) return ["good", "All replicas are equal."];
  if (countOf("has nothing") === replicas.length) return ["soft", "No replica has it."];
  if (countOf("has nothing"))
    return ["bad", "The replicas that answered do not have it. The others may."];
  return ["bad", "No replica could tell whether it has it."];
}

function replicaTable(cluster, replicas) {
  const row = (replica, i) => {
    const label = cluster.members.find(({ node }) => node === replica.node)?.label;
    const address = label !== replica.address && replica.address;
    return html(
      "tr",
      {},
      html("td", { class: "soft" }, i + 1),
      html(
        "td",
        { class: "wrap" },
        html("b", {}, label ?? ""),
        " ",
        html("span", { class: "mono soft wide" }, address),
      ),
      html(
        "td",
        { class: "words" },
        replica.state,
        Boolean(replica.type) && ` (a ${replica.type})`,
      ),
      html("td", { class: "mono soft" }, replica.digest.slice(0, 8) || "–"),
      html("td", { class: "num" }, whole(replica.hintsPending)),
    );
  };
  const heading = (text) => html("th", { scope: "col", class: text === "Hints" && "num" }, text);
  return html(
    "table",
    {},
    html("thead", {}, html("tr", {}, ["", "Node", "Has", "Digest", "Hints"].map(heading))),
    html("tbody", {}, replicas.map(row)),
  );
}

function keyPanel(cluster, { key, keyspace, answer, error }) {
  const title = `Replicas of “${key}”${keyspace === "default" ? "" : ` in ${keyspace}`}`;
  const verdict = (mood, ...text) => html("p", { class: classes("verdict", mood) }, ...text);
  if (error) return [title, verdict("bad", `The key could not be looked up: ${error.message}.`)];
  if (!answer) return [title, verdict("soft", "Asking the replicas…")];
  const token = html("span", { class: "soft" }, "Token ", html("code", {}, answer.token));
  const serial = " Its writes need a majority of the replicas, at every level.";
  return [
    title,
    verdict(...verdictOf(answer), " ", token),
    answer.serial && verdict("", html("b", {}, "Serial key."), serial),
    html("div", { class: "scroll" }, replicaTable(cluster, answer.replicas)),
  ];
}

function panelOf(view) {
  const [a, b] = view.chosen.map((address) => view.cluster.node(address));
  if (view.lookup) return keyPanel(view.cluster, view.lookup);
  if (b) return linkPanel(view, a, b);
  return a ? nodePanel(view, a) : helpPanel(view.cluster);
}

function showTokenForm({ cluster, chosen, token }) {
  const isSecured = cluster.scheme === "https";
  const isWanted = cluster.faultsAllowed && (chosen.length === 2 || cluster.faults.length > 0);
  const where = "It is in the file console-token of its data directory.";
  const wanted = isSecured
    ? "the password of an admin."
    : `the token of ${cluster.nameOf(cluster.self)}. ${where}`;
  $("token-form").hidden = !isWanted || Boolean(token);
  $("token").placeholder = isSecured ? "Password" : "Token";
  fill("token-help", `To break or heal anything, paste ${wanted}`);
  $("forget").hidden = !token;
  fill("forget", isSecured ? "Forget the password" : "Forget the token");
}

export function showPanel(view) {
  const [title, ...body] = panelOf(view);
  fill("detail-h", title);
  fill("detail-body", ...body);
  $("let-go").hidden = !view.chosen.length && !view.lookup;
  showTokenForm(view);
}
