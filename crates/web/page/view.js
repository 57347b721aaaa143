// Keeps the document equal to the monitor: its content, its focus, and what is scrolled into view.

import { call } from "./host.js";
import { measure, showOffers, showParts, showShapes } from "./panes.js";
import { set, showBlocks } from "./words.js";

const root = document.documentElement;
const element = (id) => document.getElementById(id);
const monitor = element("monitor");
const lesson = element("lesson");
const panes = element("panes");
const dialog = element("window");
const field = element("field");
const isTouch = matchMedia("(pointer: coarse)");
const TITLE = document.title;

// The words in the document, and those that wait for the end of a click.
let shown = null;
let waiting = null;
let isPressed = false;

// The button that had the focus before the window opened, and how far the page was scrolled.
let opener = null;
let scrolledBefore = 0;

// The monitor follows the focus only if the visitor has moved it.
export let isMovingFocus = false;

// A button must not move between the two halves of a click.
export function holdWords(holds) {
  isPressed = holds;
}

// Scrolls an element into view. Unlike scrollIntoView, this never moves the site around a frame.
export function reveal(target) {
  if (!target) return;
  const distance = (top, bottom) => {
    const box = target.getBoundingClientRect();
    return Math.min(box.top - top - 8, Math.max(box.bottom - bottom + 8, 0));
  };
  const region = target.parentElement.closest("[data-region]");
  const box = region?.getBoundingClientRect();
  region?.scrollBy(0, distance(box.top, box.bottom));
  scrollBy(0, distance(0, innerHeight));
}

function focusOn(target) {
  isMovingFocus = true;
  target.focus({ preventScroll: true });
  isMovingFocus = false;
}

// Moves the focus to where the monitor takes keys.
export function takeFocus() {
  if (!shown) return;
  let target = element(shown.focus);
  // On a phone, the focus of the field opens the keyboard.
  if (target === field && isTouch.matches && !shown.field.text && document.activeElement !== field) {
    target = [dialog, lesson, panes].find((region) => !region.hidden);
  }
  if (target === lesson && document.activeElement === panes && !panes.hidden) return;
  focusOn(target);
}

// Shows the line of the monitor. An input method keeps the field until its word is complete.
function showField() {
  const { label, placeholder, text, cursor, isSelected, isInvalid } = shown.field;
  if (field.labels[0].textContent !== label) field.labels[0].textContent = label;
  set(field, { placeholder, "aria-invalid": isInvalid ? "true" : null });
  if (field.classList.contains("composing")) return;
  const hasFocus = document.activeElement === field;
  if (field.value !== text) {
    field.value = text;
    if (hasFocus) field.setSelectionRange(cursor, cursor);
  }
  if (isSelected && hasFocus) field.select();
}

// Returns the element that the visitor should see next, if there is one.
function showRegion(region, blocks) {
  const selected = region.querySelector(".item [aria-current]");
  const added = showBlocks(region, blocks);
  // A screen reader misses the first words of a live region that appears with them.
  region.hidden = blocks.length === 0 && region.id !== "message";
  if (region.id === "narration" && added.length > 0) {
    // A story grows by itself, and scrolls. A single sentence follows a step of the visitor.
    region.classList.toggle("whole", blocks.length === 1);
    region.scrollTop = region.scrollHeight;
  }
  if (region !== lesson && region !== dialog) return undefined;
  const now = region.querySelector(".item [aria-current]");
  // The arrow keys move through the palette, so Tab stops only at its selected entry.
  for (const entry of dialog.querySelectorAll(".item button")) entry.tabIndex = entry.ariaCurrent ? 0 : -1;
  const top = [region.querySelector("h2"), region.querySelector("h3")];
  if (added.some((block) => top.includes(block))) {
    region.scrollTop = 0;
    return region === dialog ? dialog : (now ?? top[0]);
  }
  // A challenge has its verdict first, and a lesson its explanation last.
  const paragraphs = added.filter((block) => block.matches(".paragraph"));
  return (now !== selected && now) || paragraphs.at(region.querySelector(".offers") ? 0 : -1);
}

// A phone shows no scroll bar, and a text may seem to end at the edge.
function markMore() {
  lesson.classList.toggle("more", lesson.scrollHeight - lesson.scrollTop - lesson.clientHeight > 16);
}

// The mark lies in the lower corner, and has no element of its own.
function onMore({ target, clientX, clientY }) {
  const { right, bottom } = lesson.getBoundingClientRect();
  const rem = parseFloat(getComputedStyle(root).fontSize);
  if (target === lesson && right - clientX < 7 * rem && bottom - clientY < 2.5 * rem) lesson.scrollBy(0, 0.8 * lesson.clientHeight);
}

function showWords(words) {
  const before = shown;
  const focused = document.activeElement;
  const hadFocus = monitor.contains(focused) && document.hasFocus();
  const wasOpen = !dialog.hidden;
  const dialogHadFocus = dialog.contains(focused) || (focused === field && before?.focus === "field");
  if (!wasOpen) scrolledBefore = scrollY;
  shown = words;
  set(root, { "data-theme": words.theme });
  panes.hidden = !words.hasPanes;
  monitor.classList.toggle("list", !words.hasPanes);
  monitor.classList.toggle("typing", words.focus === "field");
  root.classList.toggle("course", words.hasPanes && words.regions.lesson.length > 0);
  const news = Object.entries(words.regions).map(([name, blocks]) => showRegion(element(name), blocks));
  element("said").classList.toggle("narrated", !element("narration").hidden);
  showOffers(words.inPanes);
  set(dialog, { "aria-label": dialog.querySelector("h2")?.textContent ?? null });
  const title = lesson.hidden ? TITLE : `${lesson.querySelector("h2").textContent} – epaxos-tui`;
  if (document.title !== title) document.title = title;

  if (!wasOpen && !dialog.hidden && document.hasFocus()) {
    opener = focused.matches("button:focus-visible") ? focused : null;
    takeFocus();
  } else if (hadFocus && (!focused.isConnected || focused.closest("[hidden]"))) {
    if (wasOpen && dialog.hidden && opener?.isConnected) focusOn(opener);
    else takeFocus();
  } else if (hadFocus && before.focus !== words.focus && !element(words.focus).contains(focused)) {
    takeFocus();
  }
  if (JSON.stringify(before?.field) !== JSON.stringify(words.field)) showField();
  if (wasOpen && dialog.hidden && dialogHadFocus) scrollTo(0, scrolledBefore);
  if (document.hasFocus()) reveal(news.findLast(Boolean));
  if (!lesson.hidden) markMore();
}

export function draw(page) {
  const json = page.draw();
  if (json) {
    const { parts, shapes, words, isStage } = JSON.parse(json);
    showParts(parts);
    showShapes(shapes);
    root.classList.toggle("stage", isStage);
    waiting = words ?? waiting;
  }
  if (isPressed) return;
  // Keys reach a frame only after the visitor has entered it.
  root.classList.toggle("has-keys", document.hasFocus() && monitor.contains(document.activeElement));
  const words = waiting;
  waiting = null;
  if (words) showWords(words);
}

// Calls the monitor for the visitor, and shows the result before the next input arrives.
export function act(action) {
  return call((page) => {
    const result = action(page);
    draw(page);
    // The monitor may have taken a typed character as a key.
    if (!waiting && field.value !== shown.field.text) showField();
    if (document.activeElement === field && field.value) reveal(field);
    return result;
  });
}

// Like `act`. In a page that scrolls, the result of a key may lie anywhere: a new focus, or only a message.
export function actOnKey(action) {
  const message = element("message");
  const before = { focused: document.activeElement, lesson: lesson.textContent, message: message.textContent };
  const result = act(action);
  const focused = document.activeElement;
  const { top, bottom } = focused.getBoundingClientRect();
  if (focused !== before.focused) {
    if (focused === field || bottom < 0 || top > innerHeight) reveal(focused);
  } else if (focused === lesson && lesson.textContent === before.lesson && message.textContent !== before.message) {
    reveal(message.firstChild);
  }
  return result;
}

export function followSize() {
  const resize = (page) => panes.hidden || page.resize(...measure());
  // The panes get the room that the words leave.
  call(draw);
  call(resize);
  new ResizeObserver(() => call(resize)).observe(panes);
  lesson.addEventListener("scroll", markMore);
  lesson.addEventListener("click", onMore);
}
