// What nodes are called. A name never depends on a node's place in a list.

// `parley cluster` has no names for its nodes, but calls the one at 127.x.y.4 "n4".
export function plainNames(nodes) {
  const blocks = new Set(nodes.map((node) => node.address.match(/^127\.\d+\.\d+\./)?.[0]));
  const [block] = blocks;
  const isLocal = block && blocks.size === 1 && !nodes.some((node) => node.name);
  return nodes.map(
    (node) => node.name || (isLocal ? node.address.replace(block, "n") : node.address),
  );
}

// So many characters fit on a disc, and more are drawn smaller.
const ROOM = 4;

const areDistinct = (labels) => labels.every(Boolean) && new Set(labels).size === labels.length;

// Labels for the discs of the ring, of which no two are equal: "db-frankfurt-1" and "db-london-1"
// become "fra" and "lon", or "fra1" and "lon1" if there is a "db-london-2".
export function shortLabels(plain, full) {
  const words = full.map((name) => name.match(/\d+|[^\W\d_]+/g) ?? []);
  const telling = words.map((all) => all.filter((word, i) => words.some((one) => one[i] !== word)));
  const shorten = (all, letters) =>
    all
      .map((word) => (/\d/.test(word) ? word : word.slice(0, letters)))
      .join(".")
      .replace(/\.(?=\D)|(?<=\D)\./g, "");
  const shortened = (kept) => [3, 2, 1, 6, 64].map((n) => kept.map((all) => shorten(all, n)));
  const ends = [-2, -1].map((from) => words.map((all) => all.slice(from)));
  const choices = [plain, ...[telling, words, ...ends].flatMap(shortened), full].filter(
    areDistinct,
  );
  const overlength = (labels) => Math.max(ROOM, ...labels.map((label) => label.length));
  return choices.toSorted((a, b) => overlength(a) - overlength(b))[0] ?? full;
}
