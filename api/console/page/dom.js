// Makes elements, and brings the page up to date with them.

export const $ = (id) => document.getElementById(id);

// An attribute or child that is false is left out. Strings become text, and never markup.
function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== false) element.setAttribute(name, value);
  }
  element.append(...children.flat(2).filter((child) => child !== false));
  return element;
}

export const html = (tag, attributes = {}, ...children) =>
  build(document.createElement(tag), attributes, children);

export const svg = (tag, attributes = {}, ...children) =>
  build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

export const classes = (...names) => names.filter(Boolean).join(" ");

// Only what differs is changed, so the focus and selected text stay. A node is kept for the wanted
// one that has its tag, id and data-key.
export function fill(id, ...children) {
  patchChildren($(id), html("div", {}, ...children));
}

const identityOf = (node) => `${node.nodeName} ${node.id} ${node.dataset?.key}`;

function patchChildren(parent, wanted) {
  let next = parent.firstChild;
  const removeUpTo = (end) => {
    while (next !== end) {
      next = next.nextSibling;
      (next ? next.previousSibling : parent.lastChild).remove();
    }
  };
  for (const child of [...wanted.childNodes]) {
    let kept = next;
    while (kept && identityOf(kept) !== identityOf(child)) kept = kept.nextSibling;
    if (kept) {
      removeUpTo(kept);
      next = kept.nextSibling;
      (kept instanceof Text ? patchText : patchElement)(kept, child);
    } else {
      parent.insertBefore(child, next);
    }
  }
  removeUpTo(null);
}

function patchElement(element, wanted) {
  for (const name of element.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) element.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (element.getAttribute(name) !== value) element.setAttribute(name, value);
  }
  patchChildren(element, wanted);
}

function patchText(node, { data }) {
  const old = node.data;
  if (old === data) return;
  const shorter = Math.min(old.length, data.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && old[head] === data[head]) ++head;
  while (head + tail < shorter && old.at(-1 - tail) === data.at(-1 - tail)) ++tail;
  node.replaceData(head, old.length - head - tail, data.slice(head, data.length - tail));
}
