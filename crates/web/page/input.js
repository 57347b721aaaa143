// Passes keys, text, the mouse and touches to the monitor, and leaves the rest to the browser.

import { call } from "./host.js";

const screen = document.getElementById("screen");
const typing = document.getElementById("typing");
const isTouch = matchMedia("(pointer: coarse)");
const isApple = /Mac|iPhone|iPad/.test(navigator.platform);

// With Ctrl, these edit by words. Every other key with Ctrl is the browser's.
const BY_WORDS = ["ArrowLeft", "ArrowRight", "Backspace", "Delete"];

// How far a pointer may move during a click, in pixels.
const CLICK_DISTANCE = 6;

// The monitor scrolls this many rows at a time.
const NOTCH_ROWS = 3;

function onKey(event) {
  const { key, code, shiftKey, ctrlKey, altKey, metaKey } = event;
  const isForControl = event.target.matches?.("a, button") && ["Enter", " ", "Tab"].includes(key);
  if (event.isComposing || event.keyCode === 229 || isForControl) return;
  // A Mac edits by words with Option.
  const isByWords = BY_WORDS.includes(key) && (isApple ? altKey : ctrlKey);
  // AltGr, and Option on a Mac, type characters such as @ and [.
  const isThirdLevel = [...key].length === 1 && (event.getModifierState("AltGraph") || (altKey && (isApple || ctrlKey)));
  const isShortcut = metaKey || ((altKey || ctrlKey) && !isThirdLevel && !isByWords);
  // Focus would end the selection that a shortcut is about to copy.
  if (key === "Dead" || (isShortcut && code === "KeyV")) typing.focus();
  if (!isShortcut && call((page) => page.key(key, code, shiftKey, isByWords))) {
    event.preventDefault();
    typing.focus();
  }
}

// Dead keys, input methods and the keyboards of phones produce text, and no keys. The field keeps a space, whose
// deletion reveals a Backspace.
function onText(event) {
  typing.classList.toggle("composing", Boolean(event.isComposing));
  if (event.isComposing) return;
  const keys = typing.value === "" ? ["Backspace"] : [...typing.value.replace(/^ /, "")];
  for (const key of keys) call((page) => page.key(key, "", false, false));
  typing.value = " ";
}

function onPaste(event) {
  event.preventDefault();
  call((page) => page.paste(event.clipboardData.getData("text/plain")));
}

const click = ({ clientX, clientY }) => call((page) => page.click(clientX, clientY));
const hasMouse = () => call((page) => page.has_mouse());
const rowHeight = () => screen.querySelector("pre")?.offsetHeight ?? 16;

let unscrolled = 0;

function scroll(pixels, at) {
  const notch = NOTCH_ROWS * rowHeight();
  for (unscrolled += pixels; Math.abs(unscrolled) >= notch; unscrolled -= Math.sign(unscrolled) * notch) {
    call((page) => page.scroll(at.clientX, at.clientY, unscrolled < 0));
  }
}

function onWheel(event) {
  if (event.ctrlKey || !hasMouse()) return;
  scroll(event.deltaY * (event.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? 1 : rowHeight()), event);
}

// The pointer that is down. If it moves, a mouse selects text and a finger scrolls, except on the timeline.
let press = null;

function onDown(event) {
  press = null;
  if (event.button !== 0 || !event.isPrimary || !hasMouse()) return;
  const seeks = call((page) => page.is_on_timeline(event.clientX, event.clientY));
  press = { start: event, y: event.clientY, seeks, hasMoved: false };
  if (seeks) click(event);
}

function onMove(event) {
  if (press?.start.pointerId !== event.pointerId) return;
  const { start } = press;
  press.hasMoved ||= Math.hypot(event.clientX - start.clientX, event.clientY - start.clientY) > CLICK_DISTANCE;
  if (press.seeks) call((page) => page.drag(event.clientX, start.clientY));
  else if (event.pointerType === "touch") scroll(press.y - event.clientY, start);
  press.y = event.clientY;
}

function onUp(event) {
  if (press?.start.pointerId !== event.pointerId) return;
  if (event.type === "pointerup" && !press.hasMoved) {
    if (!press.seeks) click(press.start);
    focus();
  }
  press = null;
}

// On a phone, focus opens the keyboard, so only the button "type" asks for it.
function focus() {
  if (!isTouch.matches) typing.focus();
}

function button(label) {
  const onclick = () => {
    call((page) => page.press(label));
    if (label === "type") typing.focus();
  };
  return Object.assign(document.createElement("button"), { textContent: label, onclick });
}

export function showButtons(labels) {
  const bar = document.getElementById("buttons");
  const shown = [...bar.children].map((it) => it.textContent);
  if (shown.join() !== labels.join()) bar.replaceChildren(...labels.map(button));
}

export function acceptInput() {
  typing.value = " ";
  typing.setSelectionRange(1, 1);
  addEventListener("keydown", onKey);
  addEventListener("paste", onPaste);
  typing.addEventListener("input", onText);
  typing.addEventListener("compositionend", onText);
  screen.addEventListener("wheel", onWheel, { passive: true });
  screen.addEventListener("pointerdown", onDown);
  // A second click opens an item, and selects no word.
  screen.addEventListener("mousedown", (event) => press && (press.seeks || event.detail > 1) && event.preventDefault());
  addEventListener("pointermove", onMove);
  addEventListener("pointerup", onUp);
  addEventListener("pointercancel", onUp);
  focus();
}
