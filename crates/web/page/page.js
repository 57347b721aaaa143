// Starts the monitor, and gives it the size, the preferences and the time of the browser.

import { acceptDrops, hostedLessons } from "./files.js";
import { attach, call, notify } from "./host.js";
import { acceptInput, showButtons } from "./input.js";
import init, { Page } from "./monitor.js";

const screen = document.getElementById("screen");

// The size of a cell in the font, in em.
const CELL = { width: 1233 / 2048, height: 1.2 };

// The longest time between two frames that counts, in milliseconds. A hidden tab gets no frames, so the cluster rests.
const FRAME_MAX = 250;

// The time for work in the background in each frame.
const WORK_MAX = 12;

async function loadModule() {
  const response = await fetch("monitor.wasm.zlib");
  if (!response.ok) throw new Error(`The server answers ${response.status} for monitor.wasm.zlib.`);
  const unpacked = response.body.pipeThrough(new DecompressionStream("deflate"));
  await init({ module_or_path: new Response(unpacked, { headers: { "Content-Type": "application/wasm" } }) });
}

// Chooses the font's size: all panes need 120x40 cells, and the monitor at least 60x16. Readable letters come first.
function fitFont() {
  screen.replaceChildren();
  const { clientWidth, clientHeight } = screen;
  const sizeFor = (columns, rows) => Math.min(clientWidth / columns / CELL.width, clientHeight / rows / CELL.height);
  const wanted = Math.max(13.5, Math.min(sizeFor(120, 42), 15), sizeFor(180, 50));
  // Cells of whole pixels keep the lines sharp.
  const pixels = Math.floor(Math.min(wanted, sizeFor(60, 20)) * CELL.width * devicePixelRatio);
  screen.style.fontSize = `${Math.max(pixels, 1) / devicePixelRatio / CELL.width}px`;
}

function follow(query, change) {
  const media = matchMedia(query);
  media.onchange = () => call((page) => change(page, media.matches));
  media.onchange();
}

let lesson;

function draw(page) {
  if (!page.draw()) return;
  const { dataset } = document.documentElement;
  if (dataset.theme !== page.theme()) dataset.theme = page.theme();
  showButtons(page.buttons());
  // A reload then returns to the lesson.
  if (lesson !== (lesson = page.lesson()) && (lesson || location.hash.startsWith("#lesson="))) {
    history.replaceState(null, "", lesson ? `#lesson=${lesson}` : location.pathname + location.search);
  }
}

function frame(before, now) {
  call((page) => {
    page.advance(Math.min(now - before, FRAME_MAX));
    const end = performance.now() + WORK_MAX;
    while (page.work() && performance.now() < end);
    draw(page);
    requestAnimationFrame((next) => frame(now, next));
  });
}

function openLink() {
  let fragment = location.hash;
  try {
    fragment = decodeURIComponent(fragment);
  } catch {
    // The monitor says what is wrong with the link.
  }
  call((page) => page.open_link(fragment));
}

const fonts = ["normal", "bold"].map((weight) => document.fonts.load(`${weight} 1em "Epaxos Mono"`));
// A browser may block fonts. The page then uses one of the system.
const [lessons] = await Promise.all([hostedLessons(), loadModule(), Promise.allSettled(fonts)]);
fitFont();
attach(new Page(navigator.language));
document.getElementById("notice").hidden = true;
follow("(prefers-color-scheme: light)", (page, isLight) => page.set_light(isLight));
follow("(prefers-reduced-motion: reduce)", (page, reduces) => page.reduce_motion(reduces));
const errors = lessons.flatMap(({ name, text, error }) => error ?? call((page) => page.add_lesson(name, text)) ?? []);
if (location.hash) openLink();
else call((page) => page.start_demo());
if (errors.length > 0) notify(errors.join("; "), true);
addEventListener("hashchange", openLink);
addEventListener("beforeunload", (event) => call((page) => page.has_work()) && event.preventDefault());
addEventListener("resize", () => {
  call((page) => {
    fitFont();
    page.resize();
  });
});
acceptInput();
acceptDrops();
frame(performance.now(), performance.now());
