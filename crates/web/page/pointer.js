// Passes the mouse and touches on the panes to the monitor.

import { call, isFramed } from "./host.js";
import { cell, cellAt } from "./panes.js";
import { act, holdWords, reveal } from "./view.js";

const panes = document.getElementById("panes");

// How far a pointer may move during a click, in pixels.
const CLICK_DISTANCE = 6;

// The monitor scrolls this many rows at a time.
const NOTCH_ROWS = 3;

const hasMouse = () => call((page) => page.has_mouse());

let unscrolled = 0;

function scroll(pixels, at) {
  const notch = NOTCH_ROWS * cell.height;
  for (unscrolled += pixels; Math.abs(unscrolled) >= notch; unscrolled -= Math.sign(unscrolled) * notch) {
    call((page) => page.scroll(...at, unscrolled < 0));
  }
}

// Where there is a page to scroll, the wheel and a swipe move a pane only after a click on it.
function onWheel(event) {
  const hasPage = isFramed || document.documentElement.scrollHeight > innerHeight;
  if (event.ctrlKey || !hasMouse() || (hasPage && !panes.matches(".chosen:focus"))) return;
  event.preventDefault();
  scroll(event.deltaY * (event.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? 1 : cell.height), cellAt(event));
}

// The pointer that is down. If it moves, a mouse selects text and a finger scrolls, except on the timeline.
let press = null;

export const isPressed = () => press !== null;

function onDown(event) {
  press = null;
  if (event.button !== 0 || !event.isPrimary || event.target.matches("button") || !hasMouse()) return;
  const at = cellAt(event);
  const seeks = call((page) => page.is_on_timeline(...at));
  const isOnCluster = Boolean(event.target.closest("[aria-label=Cluster]"));
  press = { start: event, at, y: event.clientY, seeks, isOnCluster, hasMoved: false };
  // Other words could change the size of the panes under the pointer.
  holdWords(!seeks);
  if (seeks) act((page) => page.click(...at));
}

function onMove(event) {
  if (press?.start.pointerId !== event.pointerId) return;
  const { start, at } = press;
  press.hasMoved ||= Math.hypot(event.clientX - start.clientX, event.clientY - start.clientY) > CLICK_DISTANCE;
  if (press.seeks) call((page) => page.drag(cellAt(event)[0], at[1]));
  else if (event.pointerType === "touch") scroll(press.y - event.clientY, at);
  press.y = event.clientY;
}

function onUp(event) {
  if (press?.start.pointerId !== event.pointerId) return;
  if (event.type === "pointerup" && !press.hasMoved) {
    panes.focus({ preventScroll: true });
    if (!press.seeks) act((page) => page.click(...press.at));
    // The picture of the cluster has nothing to scroll. The offers of its parts may lie below the window.
    panes.classList.toggle("chosen", !press.isOnCluster);
    if (press.isOnCluster) reveal(document.querySelector("#selection:not([hidden])"));
  }
  press = null;
}

export function acceptPointer() {
  panes.addEventListener("wheel", onWheel, { passive: false });
  panes.addEventListener("blur", () => panes.classList.remove("chosen"));
  // A second click opens an item, and selects no word.
  panes.addEventListener("mousedown", (event) => (press?.seeks || event.detail > 1) && hasMouse() && event.preventDefault());
  // The click that follows a tap would hit whatever has moved under the finger.
  panes.addEventListener("touchend", (event) => event.cancelable && !event.target.matches("button") && event.preventDefault());
  addEventListener("pointerdown", (event) => panes.contains(event.target) && onDown(event));
  addEventListener("pointermove", onMove);
  addEventListener("pointerup", onUp);
  addEventListener("pointercancel", onUp);
}
