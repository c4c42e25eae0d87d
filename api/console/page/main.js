// Holds all that the page shows, polls the node, and handles what the user does.
import { ask } from "./api.js";
import { Cluster } from "./cluster.js";
import { $, fill } from "./dom.js";
import { showPanel } from "./panel.js";
import { Rates } from "./rates.js";
import { bandsOf, showRing } from "./ring.js";
import { showConnection, showSummary } from "./summary.js";
import { showTables } from "./tables.js";

const POLL_MS = 1000;
const MAX_BACKOFF_MS = 10000;

const view = {
  cluster: null,
  ringDigest: "",
  bands: [],
  rates: new Rates(),
  failure: null, // {error, since, count} while polls fail
  chosen: [], // up to two addresses
  lookup: null, // {key, keyspace}, and then its `answer` or `error`
  tabStop: "", // the address of the node at which Tab enters the ring
  showsAllSeats: false,
  isOrdering: false,
  token: "", // It may be an admin's password, so it is stored nowhere.
  get mayOrder() {
    return this.cluster.faultsAllowed && this.token !== "";
  },
};

function render() {
  if (!view.cluster) return;
  view.chosen = view.chosen.filter((address) => view.cluster.node(address));
  showSummary(view);
  showRing(view);
  showPanel(view);
  showTables(view);
}

const reveal = (id) => $(id).scrollIntoView({ block: "nearest" });

function say(line, mood = "") {
  $("said").className = mood;
  fill("said", line);
  render();
  if (!line) return;
  reveal("detail");
  reveal("said");
}

// A late answer only fills a look-up that is no longer shown.
async function refresh(lookup) {
  if (!lookup || lookup.isAsking || lookup.error?.isRefusal) return;
  const query = (name) => `${name}=${encodeURIComponent(lookup[name].toWellFormed())}`;
  lookup.isAsking = true;
  try {
    const answer = await ask(`key?${query("key")}&${query("keyspace")}`);
    Object.assign(lookup, { answer: { replicas: [], ...answer }, error: null });
  } catch (error) {
    Object.assign(lookup, { answer: null, error });
  }
  lookup.isAsking = false;
  render();
}

let pollTimer = 0;
let pollCount = 0;

async function pollOnce() {
  clearTimeout(pollTimer);
  if (document.hidden) return;
  try {
    const cluster = new Cluster(await ask("cluster"));
    if (view.ringDigest !== cluster.ringDigest) {
      const ring = await ask("ring");
      Object.assign(view, { bands: bandsOf(cluster, ring), ringDigest: ring.digest });
    }
    view.rates.add(cluster, performance.now());
    Object.assign(view, { cluster, failure: null });
    if (++pollCount % 2 === 0) refresh(view.lookup);
  } catch (error) {
    const { since, count } = view.failure ?? { since: new Date(), count: 0 };
    view.failure = { error, since, count: count + 1 };
  }
  const backoff = 2 ** ((view.failure?.count ?? 1) - 1);
  pollTimer = setTimeout(poll, Math.min(MAX_BACKOFF_MS, POLL_MS * backoff));
  showConnection(view);
  render();
}

// One poll runs at a time. Its answer may be from before a caller's order, so all who call meanwhile
// share the next one.
let runningPoll = Promise.resolve();
let nextPoll = null;

function poll() {
  const begin = () => {
    [runningPoll, nextPoll] = [nextPoll, null];
    return pollOnce();
  };
  nextPoll ??= runningPoll.then(begin, begin);
  return nextPoll;
}

function select(chosen, lookup = null) {
  Object.assign(view, { chosen, lookup });
  say("");
}

function toggle(address) {
  const others = view.chosen.filter((one) => one !== address);
  view.tabStop = address;
  select(view.chosen.includes(address) ? others : [...others.slice(-1), address]);
}

// After a first node, the ring stays in view for the second.
function toggleInRing(address) {
  toggle(address);
  reveal(view.chosen.length === 2 ? "detail" : "detail-h");
}

async function lookUp(key) {
  const lookup = key ? { key, keyspace: $("keyspace").value || "default" } : null;
  select([], lookup);
  await refresh(lookup);
  if (view.lookup === lookup) reveal("detail");
}

function takeToken(text) {
  const isSendable = /^[ -~]*$/.test(text.trim());
  view.token = isSendable ? text.trim() : "";
  const why = "it has a character that no token or password has, such as a curly quote";
  say(isSendable ? "" : `This is wrong: ${why}. Nothing was sent.`, "bad");
}

function takeAddressBar() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (token !== null) takeToken(token);
  if (token !== null || location.search) history.replaceState(null, "", location.pathname);
}

async function outcomeOf(order) {
  const headers = { "Content-Type": "application/json", Authorization: `Bearer ${view.token}` };
  try {
    const { text } = await ask("fault", { method: "POST", headers, body: order });
    return [text, text.includes(";") ? "warn" : "good"];
  } catch ({ status, message, isRefusal }) {
    if (isRefusal) view.token = "";
    if (!status) return ["No answer: it may have been done.", "bad"];
    return [status < 500 ? `Nothing was done: ${message}` : message, "bad"];
  }
}

async function giveOrder(order) {
  if (view.isOrdering) return;
  view.isOrdering = true;
  say("Telling the nodes…");
  const [line, mood] = await outcomeOf(order);
  await poll();
  view.isOrdering = false;
  say(view.cluster.withNames(line), mood);
}

function onClick({ target }) {
  const { order, link, address } =
    target.closest("[data-order], [data-link], [data-address]")?.dataset ?? {};
  if (order) return giveOrder(order);
  if (address && target.closest("#ring")) return toggleInRing(address);
  // Somebody who selects text in a row does not mean to choose its node.
  const picksRow = address && (target.closest("button") || getSelection().isCollapsed);
  if (link) select(link.split(" "));
  else if (picksRow) toggle(address);
  else return;
  reveal("detail");
}

function onRingKey(event) {
  const { nodes } = view.cluster;
  const { address, place } = view.cluster.node(event.target.dataset.address);
  const [next, previous] = [(place + 1) % nodes.length, place - 1];
  const places = {
    ArrowRight: next,
    ArrowDown: next,
    ArrowLeft: previous,
    ArrowUp: previous,
    Home: 0,
    End: -1,
  };
  if (event.key in places) {
    view.tabStop = nodes.at(places[event.key]).address;
    render();
    $("nodes").querySelector("[tabindex='0']").focus();
  } else if (event.key === "Enter" || event.key === " ") {
    toggleInRing(address);
  } else {
    return;
  }
  event.preventDefault();
}

document.addEventListener("click", onClick);
document.addEventListener("keydown", (event) => event.key === "Escape" && select([]));
document.addEventListener("submit", (event) => event.preventDefault());
document.addEventListener("visibilitychange", poll);
window.addEventListener("hashchange", takeAddressBar);
$("nodes").addEventListener("keydown", onRingKey);
$("let-go").addEventListener("click", () => select([]));
$("forget").addEventListener("click", () => takeToken(""));
$("key-form").addEventListener("submit", () => lookUp($("key").value));
$("keyspace").addEventListener("change", () => view.lookup && lookUp(view.lookup.key));
$("token-form").addEventListener("submit", () => {
  takeToken($("token").value);
  $("token").value = "";
});
$("all-seats").addEventListener("click", () => {
  view.showsAllSeats = !view.showsAllSeats;
  render();
});

takeAddressBar();
poll();
