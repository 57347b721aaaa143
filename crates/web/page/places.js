// Gives each place an entry in the browser's history: the demo, the lists, each lesson, and the visitor's cluster.

import { call } from "./host.js";
import { act, takeFocus } from "./view.js";

const links = [...document.querySelectorAll("#places a")];

const visit = performance.timeOrigin;

let shown;

// An entry also names the run. While the page has that, Back returns to it as it is, and does not open its link again.
const stateOf = (page) => ({ place: page.place(), run: page.run(), visit });

// The tab keeps a link to the visitor's own steps in each lesson and challenge, unless the browser refuses storage.
function withSteps(place, use) {
  try {
    return use(sessionStorage, `epaxos-tui steps ${location.pathname}${place}`);
  } catch {
    return null;
  }
}

let keptPosition;

function keepSteps(page) {
  const position = page.own_position();
  if (position === keptPosition) return;
  keptPosition = position;
  const link = position && page.link();
  withSteps(shown.place, (storage, key) => (link ? storage.setItem(key, link) : storage.removeItem(key)));
}

function mark(state) {
  shown = state;
  keptPosition = null;
  for (const link of links) link.ariaCurrent = link.hash === state.place ? "page" : null;
  document.documentElement.classList.toggle("demo", state.place === "");
  // The demo has sentences of its own, and a screen reader could not keep up with both.
  document.getElementById("narration").ariaLive = state.place === "" ? "off" : "polite";
}

export function followPlace(page) {
  const state = stateOf(page);
  if (state.place !== shown.place || state.run !== shown.run) {
    history.pushState(state, "", state.place || location.pathname + location.search);
    mark(state);
  }
  keepSteps(page);
}

function openAddress(page) {
  const { state } = history;
  const hasRun = state?.visit === visit && page.restore(state.run);
  // The visitor may have gone on from the step that the address names.
  const isLesson = state?.place.startsWith("#lesson=");
  if (isLesson) page.open_link(withSteps(state.place, (storage, key) => storage.getItem(key)) ?? state.place);
  else if (hasRun) page.return_to(state.place);
  else page.open_link(location.hash);
  mark(stateOf(page));
  history.replaceState(shown, "");
}

// The browser would scroll the site around a frame to a followed link.
function onLink(event) {
  if (event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  const { hash } = event.currentTarget;
  act((page) => {
    if (hash) page.open_link(hash);
    else page.start_demo();
    followPlace(page);
  });
  takeFocus();
}

export function acceptLinks() {
  call(openAddress);
  addEventListener("popstate", () => act(openAddress));
  for (const link of links) link.addEventListener("click", onLink);
  document.getElementById("share").addEventListener("click", () => act((page) => page.share()));
}
