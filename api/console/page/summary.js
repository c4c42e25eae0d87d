// The head of the page, its four tiles and its foot.
import { isUp } from "./cluster.js";
import { $, classes, fill, html, svg } from "./dom.js";
import { duration, perSecond, plural, whole } from "./format.js";
import { HISTORY } from "./rates.js";

export const moodOfFinding = ({ severity }) => ({ critical: "bad", warning: "warn" })[severity];

function showPill(id, mood, text) {
  Object.assign($(id), { className: classes("pill", mood), hidden: false });
  fill(id, text);
}

function showTile(id, value, unit, note, mood) {
  fill(id, value, unit !== "" && html("small", {}, ` ${unit}`));
  fill(`${id}-note`, html("span", { class: classes(mood) }, note));
}

const firstOf = (items, most) =>
  items.slice(0, most).join(", ") + (items.length > most ? " and more" : "");

function showNodesTile(cluster) {
  const { nodes, members, machines } = cluster;
  const lost = cluster.labelsOf((node) => !isUp(node));
  const allUp = machines ? `with all ${members.length} nodes` : "all of them";
  const note = lost.length ? [`${firstOf(lost, 4)} down`, "bad"] : [allUp, "good"];
  fill("t-nodes-label", machines ? "Machines up" : "Nodes up");
  showTile("t-nodes", nodes.filter(isUp).length, `of ${nodes.length}`, ...note);
}

function showRateTile({ byLevel, history }) {
  const rate = byLevel.reduce((sum, row) => sum + row.rate, 0);
  const failed = byLevel.reduce((sum, row) => sum + row.failed, 0);
  showTile("t-rate", perSecond(rate), "per s", failed > 0 && plural(failed, "failure"), "warn");
  if (history.length < 2 || !history.some(Boolean)) return fill("spark");
  const most = Math.max(1, ...history);
  const x = (i) => ((100 * (i + HISTORY - history.length)) / (HISTORY - 1)).toFixed(2);
  const line = history.map((one, i) => `${x(i)} ${(38 - (32 * one) / most).toFixed(2)}`).join("L");
  fill(
    "spark",
    svg("path", { class: "spark-area", d: `M${x(0)} 40L${line}L100 40Z` }),
    svg("path", { class: "spark-line", d: `M${line}` }),
  );
}

function showHintsTile(cluster) {
  const { nodes, members, hints, farHolders } = cluster;
  const sumOf = (rows, name) => rows.reduce((sum, row) => sum + row[name], 0);
  const forFormer = sumOf(
    hints.filter((row) => !cluster.node(row.target)),
    "hints",
  );
  const far = sumOf(farHolders, "hintsKept");
  const near = nodes
    .filter((node) => node.hintsFor > 0)
    .map((node) => `${whole(node.hintsFor)} for ${node.label}`);
  if (forFormer) near.push(`${whole(forFormer)} for former members`);
  const parts = [firstOf(near, 3), far > 0 && `${whole(far)} kept on the far side`].filter(Boolean);
  const answering = members.filter((node) => node.answers).length;
  const none =
    answering < members.length
      ? [`as ${answering} of ${plural(members.length, "node")} say`]
      : ["nothing to hand over", "good"];
  const note = parts.length ? [parts.join(", and "), "warn"] : none;
  showTile("t-hints", whole(sumOf(nodes, "hintsFor") + forFormer + far), "", ...note);
}

function showSyncTile({ repair, members }) {
  if (repair.pairs === 0) return showTile("t-sync", "–", "", "one node alone");
  if (repair.never) {
    const note = `${repair.never} of ${plural(repair.pairs, "pair")} to go`;
    return showTile("t-sync", "not yet", "", note, "warn");
  }
  const [value, unit] = duration(repair.oldestMs).replace("< ", "<").split(" ");
  const up = members.filter(isUp).length;
  let note = `${plural(repair.keys, "key")} repaired`;
  if (repair.running) note = `comparing ${plural(repair.running, "pair")}`;
  if (up < members.length) note = `as ${up} of ${plural(members.length, "node")} say`;
  showTile("t-sync", value, `${unit} ago`, note);
}

export function showSummary({ cluster, rates }) {
  const { findings, viewsAgree, noAnswer } = cluster;
  document.title = `${findings.some(moodOfFinding) ? "(!) " : ""}Parley · ${cluster.name}`;
  fill("cluster", `· ${cluster.name}`);
  showPill("views", !viewsAgree && "warn", viewsAgree ? "views agree" : "views differ");
  if (findings.length)
    showPill("health", moodOfFinding(findings[0]), plural(findings.length, "finding"));
  else showPill("health", "good", "no findings");
  showNodesTile(cluster);
  showRateTile(rates);
  showHintsTile(cluster);
  showSyncTile(cluster);
  fill(
    "foot",
    `Served by ${cluster.self}, parleyd ${cluster.version}, running for ${duration(cluster.uptimeMs)}`,
    noAnswer.length > 0 &&
      `. No answer from ${noAnswer.map((one) => cluster.memberName(one)).join(", ")}`,
  );
}

function wordsOf({ error, since }) {
  if (error.isRefusal) return ["refused", `This node refuses you: ${error.message}.`];
  if (error.status) return ["not ready", `This node answers, and is not ready: ${error.message}.`];
  const time = since.toLocaleTimeString("en-GB");
  return ["not reachable", `This node has not been reachable since ${time}.`];
}

// Tells whether the page is live. There may be no cluster yet.
export function showConnection({ cluster, failure }) {
  document.body.classList.toggle("stale", Boolean(failure));
  $("banner").hidden = !failure;
  if (!failure) return showPill("live", "good", [html("span", { class: "dot" }), "live"]);
  const [word, sentence] = wordsOf(failure);
  const offersLogin = failure.error.isRefusal && cluster?.scheme !== "http";
  const others = cluster?.othersWithConsole.slice(0, 6) ?? [];
  const link = (node, i) => [
    i > 0 && ", ",
    html("a", { href: cluster.consoleOf(node) }, node.label),
  ];
  showPill("live", "bad", word);
  fill(
    "banner",
    `${sentence} `,
    Boolean(cluster) && "What is shown here is from before. ",
    offersLogin && [html("a", { id: "log-in", href: "?login" }, "Log in again"), ". "],
    others.length > 0 && ["Other consoles: ", ...others.flatMap(link)],
  );
}
