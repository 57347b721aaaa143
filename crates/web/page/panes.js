// Shows the cells: a section for each pane, and in it an element for each run of text. Lines are vectors.

import { reconcile, set } from "./words.js";

const panes = document.getElementById("panes");

// The width of a character in the font, in em.
const ADVANCE = 1233 / 2048;

// The size of a cell, in pixels.
export const cell = { width: 8, height: 16 };

// Returns the columns and rows that fit. Letters follow the browser's font size and zoom, and never the window.
export function measure() {
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  // Cells of whole pixels keep the lines sharp.
  cell.width = Math.round((rem / 2) * devicePixelRatio) / devicePixelRatio;
  cell.height = 2 * cell.width;
  panes.style.cssText = `font-size: ${cell.width / ADVANCE}px; --column: ${cell.width}px; --row: ${cell.height}px`;
  const size = [panes.clientWidth / cell.width, panes.clientHeight / cell.height];
  for (const layer of panes.querySelectorAll("svg")) set(layer, { viewBox: `0 0 ${8 * size[0]} ${16 * size[1]}` });
  return size.map(Math.floor);
}

export function cellAt({ clientX, clientY }) {
  const { left, top } = panes.getBoundingClientRect();
  return [(clientX - left) / cell.width, (clientY - top) / cell.height].map((cells) => Math.max(0, Math.floor(cells)));
}

const position = ([x, y, width, height]) => `--x: ${x}; --y: ${y}; --width: ${width}; --height: ${height}`;

function showRow(row, runs) {
  while (row.children.length > runs.length) row.lastChild.remove();
  runs.forEach(([text, css, kind], index) => {
    const span = row.children[index] ?? row.appendChild(document.createElement("span"));
    if (span.textContent !== text) span.textContent = text;
    set(span, { style: css, class: kind || null, "aria-hidden": kind === "drawing" ? "true" : null });
  });
}

export function showParts(parts) {
  reconcile(document.getElementById("cells"), parts, {
    key: ({ title, area }) => `${title} ${area}`,
    create: ({ title, area, rows }) => {
      const section = document.createElement("section");
      set(section, { "aria-label": title, style: position(area) });
      section.append(...rows.map(() => document.createElement("div")));
      return section;
    },
    update: (section, { rows }) => rows.forEach((runs, index) => runs && showRow(section.children[index], runs)),
  });
}

// These lie behind the text of the cells.
const BELOW = ["link", "trail", "dot", "box"];

function showLayer(id, shapes) {
  reconcile(document.getElementById(id), shapes, {
    key: ([, { role, key }]) => `${role} ${key}`,
    create: ([, { path }]) => document.createElementNS("http://www.w3.org/2000/svg", path ? "path" : "text"),
    update: (element, [css, { role, path, text = "", at }]) => {
      set(element, { class: role, d: path ?? null, style: at ? `${css}translate:${at[0]}px ${at[1]}px` : css });
      if (element.textContent !== text) element.textContent = text;
    },
  });
}

export function showShapes(shapes) {
  showLayer("below", shapes.filter(([, { role }]) => BELOW.includes(role)));
  showLayer("above", shapes.filter(([, { role }]) => !BELOW.includes(role)));
}

// An offer within a pane is a clear button above its words.
export function showOffers(offers) {
  reconcile(document.getElementById("in-panes"), offers, {
    key: ({ id }) => id,
    create: () => document.createElement("button"),
    update: (button, { id, label, area }) => set(button, { value: id, "aria-label": label, style: position(area) }),
  });
}
