// Shows blocks of text and offers. An element stays as long as its content does, so it keeps the focus, and a screen
// reader says only what is new.

const TAGS = { title: "h2", heading: "h3", paragraph: "p", remark: "p", output: "pre" };

// A screen reader reaches these with its own keys, and need not recite them.
const SILENT = ["item", "offers"];

const keys = new WeakMap();

// Sets the attributes that differ. `null` removes one.
export function set(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (element.getAttribute(name) === value) continue;
    if (value === null) element.removeAttribute(name);
    else element.setAttribute(name, value);
  }
}

// Gives a parent one child for each item. Returns the new children.
export function reconcile(parent, items, { key, create, update }) {
  const unused = [...parent.children];
  const added = [];
  const children = items.map((item) => {
    const wanted = key(item);
    const index = unused.findIndex((child) => keys.get(child) === wanted);
    const child = index < 0 ? create(item) : unused.splice(index, 1)[0];
    if (index < 0) added.push(child);
    keys.set(child, wanted);
    update(child, item);
    return child;
  });
  for (const child of unused) child.remove();
  children.forEach((child, index) => {
    if (parent.children[index] !== child) parent.insertBefore(child, parent.children[index] ?? null);
  });
  return added;
}

function updatePiece(element, { id, label, key, state, text, css }) {
  if (element.textContent !== (label ?? text)) element.textContent = label ?? text;
  if (!id) return set(element, { style: css });
  return set(element, {
    value: id,
    // The style sheet shows the key, which is no part of the name.
    "data-key": key || null,
    "aria-label": key ? label : null,
    "aria-current": state === "current" ? "true" : null,
    "aria-disabled": state === "disabled" ? "true" : null,
  });
}

function createBlock({ kind }) {
  const element = document.createElement(TAGS[kind] ?? "div");
  set(element, { class: kind, "aria-live": SILENT.includes(kind) ? "off" : null, dir: kind === "output" ? null : "auto" });
  return element;
}

// Returns the elements of the new blocks.
export function showBlocks(region, blocks) {
  return reconcile(region, blocks, {
    key: ({ kind, pieces }) => `${kind} ${pieces.map((piece) => (kind === "choice" ? piece.label : piece.text)).join("")}`,
    create: createBlock,
    update: (element, { pieces }) =>
      reconcile(element, pieces, {
        key: ({ id, text }) => id ?? text,
        create: ({ id }) => document.createElement(id ? "button" : "span"),
        update: updatePiece,
      }),
  });
}
