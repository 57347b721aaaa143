// Starts the monitor, and gives it the preferences and the time of the browser.

import { acceptDrops, hostedLessons } from "./files.js";
import { attach, call, isFramed, notify } from "./host.js";
import { acceptInput } from "./input.js";
import init, { Page } from "./monitor.js";
import { acceptLinks, followPlace } from "./places.js";
import { acceptPointer } from "./pointer.js";
import initUnpacker, { unpack } from "./unpacker.js";
import { draw, followSize, takeFocus } from "./view.js";

// The longest time between two frames that counts, in milliseconds. A hidden tab gets no frames, so the cluster rests.
const FRAME_MAX = 250;

// The time for work in the background in each frame.
const WORK_MAX = 12;

async function fetchBytes(name) {
  const address = new URL(name, import.meta.url);
  const response = await fetch(address);
  if (!response.ok) throw new Error(`The server answers ${response.status} for ${address.pathname}.`);
  return new Uint8Array(await response.arrayBuffer());
}

async function loadModule() {
  const [packed] = await Promise.all([fetchBytes("monitor.bin"), initUnpacker({ module_or_path: fetchBytes("unpacker.bin") })]);
  await init({ module_or_path: unpack(packed) });
}

function follow(query, change) {
  const media = matchMedia(query);
  media.onchange = () => call((page) => change(page, media.matches));
  media.onchange();
}

function frame(before, now) {
  call((page) => {
    page.advance(Math.min(now - before, FRAME_MAX));
    const end = performance.now() + WORK_MAX;
    while (page.work() && performance.now() < end);
    followPlace(page);
    draw(page);
    requestAnimationFrame((next) => frame(now, next));
  });
}

const fonts = ["normal", "bold"].map((weight) => document.fonts.load(`${weight} 1em "Epaxos Mono"`));
// A browser may block fonts. The page then uses one of the system.
const [lessons] = await Promise.all([hostedLessons(), loadModule(), Promise.allSettled(fonts)]);
attach(new Page(navigator.language));
document.getElementById("notice").hidden = true;
document.getElementById("monitor").hidden = false;
follow("(prefers-color-scheme: light)", (page, isLight) => page.set_light(isLight));
follow("(prefers-reduced-motion: reduce)", (page, reduces) => page.reduce_motion(reduces));
followSize();
const errors = lessons.flatMap(({ name, text, error }) => error ?? call((page) => page.add_lesson(name, text)) ?? []);
acceptLinks();
if (errors.length > 0) notify(errors.join("; "), true);
addEventListener("beforeunload", (event) => call((page) => page.has_work()) && event.preventDefault());
acceptInput();
acceptPointer();
acceptDrops();
frame(performance.now(), performance.now());
// The focus belongs to the site around a frame, until the visitor enters it.
if (!isFramed) takeFocus();
