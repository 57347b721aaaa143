// Passes keys, text and the presses of buttons to the monitor, and leaves the rest to the browser.

import { isPressed } from "./pointer.js";
import { act, actOnKey, holdWords, isMovingFocus, takeFocus } from "./view.js";

const monitor = document.getElementById("monitor");
const field = document.getElementById("field");
const isApple = /Mac|iPhone|iPad/.test(navigator.platform);

// These go to the monitor even while the field has text. With all others, the browser edits it.
const FROM_FIELD = ["Enter", "Escape", "ArrowUp", "ArrowDown"];

const regionOf = (target) => target.closest("[data-region]")?.id ?? "";

function isForBrowser(event) {
  const { key, target, ctrlKey, altKey, metaKey } = event;
  // AltGr, and Option on a Mac, type characters such as @ and [.
  const isThirdLevel = [...key].length === 1 && (event.getModifierState("AltGraph") || (altKey && (isApple || ctrlKey)));
  if (event.isComposing || event.keyCode === 229 || metaKey || ((altKey || ctrlKey) && !isThirdLevel)) return true;
  if (target === field) return !FROM_FIELD.includes(key) && (field.value !== "" || /^\p{L}$/u.test(key));
  if (target.matches("button") && ["Enter", " "].includes(key)) return true;
  // These scroll the text that has the focus.
  if (key.startsWith("Page")) return target.id !== "panes";
  if (key === " ") return target.id !== "panes" && !monitor.querySelector("[data-key=Space]");
  return target.id === "narration" && key.startsWith("Arrow");
}

const edit = (page) => page.edit(field.value, [...field.value.slice(0, field.selectionEnd)].length);

// Whether the visitor has moved the cursor since the monitor has last seen the line.
let hasMoved = false;

function onKey(event) {
  const { key, code, shiftKey, target } = event;
  if (key === "Tab") {
    if (target === field && hasMoved && field.value) onText(event);
    if (act((page) => page.tab(target.id, shiftKey))) event.preventDefault();
  } else if (isForBrowser(event)) {
    hasMoved ||= target === field;
  } else if (actOnKey((page) => page.key(key, code, shiftKey))) {
    event.preventDefault();
    // The next Enter must not press a button that the visitor has left behind.
    if (document.activeElement === target && target.matches("button")) takeFocus();
    else if (target.id === "panes" && field.value && monitor.matches(".typing")) takeFocus();
  }
}

function onText(event) {
  hasMoved = false;
  field.classList.toggle("composing", Boolean(event.isComposing));
  if (!event.isComposing) act(edit);
}

// The field would join several lines, which the monitor executes.
function onPaste(event) {
  const text = event.clipboardData.getData("text/plain");
  if (event.target === field && !/[\r\n\t]/.test(text)) return;
  event.preventDefault();
  act((page) => page.paste(text));
}

function enter(page) {
  page.focus("field");
  page.key("Enter", "", false);
}

function onClick(event) {
  const button = event.target.closest("button");
  hasMoved ||= event.target === field;
  if (!button) return;
  holdWords(false);
  act((page) => (button.id === "enter" ? enter(page) : page.press(regionOf(button), button.value)));
  // After a click, keys do what the screen says. Whoever came with Tab stays on the button.
  if (event.detail > 0) takeFocus();
}

function onFocus({ target }) {
  // A click into the panes only selects, so letters still go where they went before.
  if (!isMovingFocus && !isPressed() && target.matches("[data-region]")) act((page) => page.focus(target.id));
}

export function acceptInput() {
  monitor.addEventListener("keydown", onKey);
  monitor.addEventListener("click", onClick);
  monitor.addEventListener("focusin", onFocus);
  addEventListener("paste", onPaste);
  field.addEventListener("input", onText);
  field.addEventListener("compositionend", onText);
  monitor.addEventListener("pointerdown", (event) => holdWords(event.button === 0 && event.target.matches("button")));
  for (const end of ["pointerup", "pointercancel", "blur"]) addEventListener(end, () => holdWords(false));
  // A click beside all controls would leave the keys without a receiver.
  addEventListener("click", () => document.activeElement === document.body && getSelection().isCollapsed && takeFocus());
}
