"use strict";
// Shows the runs that crates/analysis/src/export/html.rs has stored. All texts enter the page as text nodes.
const byId = (id) => document.getElementById(id);
const { runs, lesson } = JSON.parse(byId("data").textContent);
const first = Math.min(...runs.map((run) => run.steps[0]?.id ?? 0));
const end = Math.max(...runs.map((run) => run.steps.at(-1)?.id ?? -1));
// A lesson reveals the steps page by page.
let last = end;
let current = first;
// The step from which the playback repeats: the first one, or the one before a page of a lesson.
let start = first;

function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) node[name] = value;
    else node.setAttribute(name, value);
  }
  for (const child of children.flat()) node.append(child);
  return node;
}
const html = (name, attributes, ...children) => fill(document.createElement(name), attributes, children);
const svg = (name, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children);
// The height of a row in a figure, in pixels, and the number of steps in the diagram.
const ROW = 30;
const DIAGRAM_ROWS = 12;

// Adds up the changes of the steps, from the previous call on if it can. The instances and keys that changed last come last.
function stateAfter(run, count) {
  if (!run.state || run.state.count > count) run.state = { count: 0, i: new Map(), s: new Map(), w: new Map(), g: [], c: [], f: [], e: [], down: new Set() };
  const state = run.state;
  for (const step of run.steps.slice(state.count, count)) {
    if (step.kind === "crash" || step.kind === "panic") state.down.add(step.at);
    if (step.kind === "restart") state.down.delete(step.at);
    for (const [key, value] of Object.entries(step.set)) {
      const [kind, second, ...rest] = key.split(" ");
      if ("gcfe".includes(kind)) state[kind] = value;
      else if (kind === "w") state.w.set(second, { answers: value, since: step.id });
      else {
        const name = rest.join(" ");
        const row = state[kind].get(name) ?? [];
        row[second] = value;
        state[kind].delete(name);
        if (row.some((cell) => cell !== null)) state[kind].set(name, row);
      }
    }
  }
  state.count = count;
  return state;
}

// Returns the messages in flight after a step, the oldest first.
const flightsAfter = (run, id) => run.messages.filter(([sent, ended]) => sent <= id && (ended ?? Infinity) > id)
  .map(([sent, ended, from, to, label]) => ({ sent, ended, from, to, label: run.texts[label] }));
const colourOf = (label) => ({ PreAccept: "pre-accepted", Accept: "accepted", Commit: "committed" })[label.replace(/(Reply)? .*/, "")] ?? "other";
const distinct = (items, key) => [...new Map(items.map((item) => [key(item), item])).values()];

// A figure has its lines on the left and its labels on the right, one in each row. A label thus meets no line at any width.
function diagram(run, shown, flights) {
  const x = (lane) => `${(100 * (lane + 0.5)) / run.lanes.length}%`;
  // A message from a step above the diagram begins at the top of its lane.
  const y = (id) => (id !== null && id >= shown[0]?.id ? ROW * (id - shown[0].id + 1.5) : ROW - 6);
  const [now, height] = [ROW * (shown.length + 2), ROW * (DIAGRAM_ROWS + 2) + 4];
  const line = (kind, x1, y1, x2, y2) => svg("line", { class: kind, x1, y1, x2, y2 });
  const lanes = run.lanes.flatMap((_, lane) => [
    line("lane", x(lane), ROW - 6, x(lane), height), svg("text", { class: run.lanes.length > 7 ? "many" : "", x: x(lane), y: 16 }, `R${lane}`)]);
  const marks = (step) => ({ class: `${step.kind} ${step.id === current ? "current" : ""}`, onclick: () => seek(step.id) });
  const steps = shown.map((step) => svg("g", marks(step),
    line("guide", x(step.at), y(step.id), "100%", y(step.id)),
    step.from === null || step.from === step.at ? [] : line(`arrow ${colourOf(step.label)}`, x(step.from), y(step.cause), x(step.at), y(step.id)),
    svg("circle", { cx: x(step.at), cy: y(step.id), r: 3.5 })));
  // These arrows stop short of the lane of the receiver.
  const open = distinct(flights, ({ sent, from, to, label }) => [y(sent), from, to, colourOf(label)].join()).map(({ sent, from, to, label }) =>
    line(`arrow flight ${colourOf(label)} ${sent < shown[0].id ? "earlier" : ""}`, x(from), y(sent), x(to - 0.25 * Math.sign(to - from)), now));
  const labels = shown.map((step) => html("li", marks(step), html("span", {}, html("small", {}, `#${step.id} R${step.at}`), " ", step.label)));
  return [svg("svg", { height, role: "img", "aria-label": "Space-time diagram of the steps in the list" }, lanes, open, steps), html("ol", {}, labels)];
}

// Draws the replicas on a ring. Each message moves along its link until the step that ends it.
function ring(run, flights, down, hasAdvanced) {
  const angle = (lane) => (2 * Math.PI * lane) / run.lanes.length;
  // On a smaller ring, a link would touch the replica between its ends.
  const radius = run.lanes.length > 7 ? 100 : 72;
  const place = (lane) => [18 + radius * (1 + Math.sin(angle(lane))), 18 + radius * (1 - Math.cos(angle(lane)))];
  // The two directions of a link lie side by side. A dot keeps clear of every replica.
  const along = ({ from, to }, part) => {
    const [[x1, y1], [x2, y2]] = [place(from), place(to)];
    const length = Math.hypot(x2 - x1, y2 - y1) || 1;
    const [dx, dy, far] = [(x2 - x1) / length, (y2 - y1) / length, 19 + part * (length - 38)];
    return [x1 + dx * far - 3 * dy, y1 + dy * far + 3 * dx];
  };
  const links = distinct(flights, ({ from, to }) => [from, to].join()).map((flight) => {
    const [[x1, y1], [x2, y2]] = [along(flight, 0), along(flight, 1)];
    return svg("line", { class: "arrow link", x1, y1, x2, y2 });
  });
  const dots = flights.slice(0, 100).map((flight) => {
    const position = (id) => {
      const part = Math.max(0, id - flight.sent + 0.5) / (Math.min(flight.ended ?? Infinity, last + 1) - flight.sent);
      return { transform: `translate(${along(flight, 0.8 * part).join("px,")}px)` };
    };
    const dot = svg("circle", { class: `message ${colourOf(flight.label)}`, r: 4.5 });
    Object.assign(dot.style, position(current));
    if (hasAdvanced && !matchMedia("(prefers-reduced-motion)").matches) dot.animate([position(current - 1), position(current)], Math.min(500, pause()));
    return dot;
  });
  const replicas = run.lanes.map((_, lane) => place(lane)).map(([x, y], lane) => svg("g", { class: down.has(lane) ? "down" : "" },
    svg("circle", { class: "node", cx: x, cy: y, r: 14 }), svg("text", { x, y: y + 4 }, `R${lane}`)));
  const label = [`${flights.length} in flight`, ...[...down].map((lane) => `R${lane} is down`)].join("; ");
  return svg("svg", { width: 2 * radius + 36, height: 2 * radius + 36, role: "img", "aria-label": label }, links, dots, replicas);
}

function flightList(flights) {
  const shown = flights.length > 9 ? flights.slice(0, 8) : flights;
  const rest = flights.length === 0 ? "none" : shown.length < flights.length ? `and ${flights.length - shown.length} more` : null;
  return html("ul", {}, shown.map(({ from, to, label }) => html("li", { class: colourOf(label) }, `R${from} → R${to} ${label}`)),
    rest ? html("li", { class: "other" }, rest) : []);
}

// The instances stand in one column, in the order of their components. Arcs lead up on the left and down on the right.
function graph(run, state, selected) {
  const components = state.g.map((members) => members.map((node) => node.map((index) => run.texts[index])));
  const nodes = components.flat();
  // The caption of a component and the start of an epoch take a row each.
  const starts = (index) => state.e.filter(([before]) => before === index).map(([, text]) => ({ note: run.texts[text], isStart: true }));
  const rows = components.flatMap((members, index) =>
    [...starts(index), ...(state.f[index] === null ? [] : [{ note: run.texts[state.f[index]] }]), ...members.map(([name]) => ({ name }))])
    .concat(starts(components.length));
  const y = (name) => ROW * (rows.findIndex((row) => row.name === name) + 0.5);
  const frames = components.filter((_, index) => state.f[index] !== null).map((members) =>
    svg("rect", { class: "component", x: 68, y: y(members[0][0]) - 13, width: 24, height: ROW * members.length - 4, rx: 12 }));
  const boundaries = rows.flatMap(({ isStart }, row) =>
    isStart ? svg("line", { class: "epoch", x1: 0, y1: ROW * (row + 0.5), x2: 124, y2: ROW * (row + 0.5) }) : []);
  const edges = nodes.flatMap(([from, ...dependencies]) => dependencies.map((to) => {
    const [side, rows] = [Math.sign(y(to) - y(from)), Math.abs(y(to) - y(from)) / ROW];
    const [base, bend] = [80 + 6 * side, 80 + side * Math.min(side < 0 ? 100 : 60, 20 + 10 * rows)];
    return svg("path", { class: `arrow ${from === selected ? "current" : ""}`,
      d: `M${base} ${y(from) + 2 * side}C${bend} ${y(from) + 4 * side} ${bend} ${y(to) - 4 * side} ${base} ${y(to) - 2 * side}` });
  }));
  const marks = (name) => ({ class: name === selected ? "current" : "", onclick: () => choose(run, name) });
  const dots = nodes.map(([name]) => svg("g", marks(name),
    svg("line", { class: "guide", x1: 80, y1: y(name), x2: 130, y2: y(name) }), svg("circle", { cx: 80, cy: y(name), r: 5 })));
  const reasons = nodes.map(([, ...on], row) => on.map((to, edge) => [to, run.texts[state.c[row][edge]]].filter(Boolean).join(": ")));
  const labels = nodes.map(([name], row) => html("li", marks(name), html("span", {}, `${name} ${run.texts[state.i.get(name)?.find(Boolean)[2]] ?? "unknown"}`,
    html("small", {}, reasons[row].map((reason) => ` → ${reason}`).join("")))));
  const label = nodes.map(([name], row) => `${name} depends on ${reasons[row].join(", ") || "none of these"}`).join("; ");
  const list = rows.map(({ name, note }) =>
    note ? html("li", { class: "caption", title: note }, html("span", {}, html("small", {}, note))) : labels[nodes.findIndex((node) => node[0] === name)]);
  return [svg("svg", { height: ROW * rows.length, role: "img", "aria-label": label || "No instances" }, boundaries, frames, dots, edges), html("ol", {}, list)];
}

const collator = new Intl.Collator("en", { numeric: true });
function table(run, title, rows, heading, cell) {
  const shown = [...rows].slice(-200).sort(([one], [other]) => collator.compare(one, other));
  const corner = shown.length < rows.size ? `${title} (last ${shown.length} of ${rows.size})` : title;
  return html("table", {},
    html("tr", {}, [corner, ...run.lanes].map((name) => html("th", { scope: "col" }, name))),
    shown.map(([name, row]) => html("tr", {}, html("th", { scope: "row" }, heading(name, row)),
      run.lanes.map((_, lane) => fill((row[lane] ?? null) === null ? html("td", {}, "–") : cell(row[lane]), { "data-at": `R${lane}` }, [])))));
}

// If a table has no room for a column for each replica, the cells of a row wrap instead.
function fitTables() {
  for (const { node, lanes } of runs) node.classList.toggle("narrow", node.querySelector(".stores").offsetWidth < 140 + 88 * lanes.length);
}

// In the middle of a long run, an instance gets its answers only with its execution.
function laterAnswers(run, name) {
  const step = run.steps.find(({ id, set }) => id > current && set[`w ${name}`]);
  return step && { answers: step.set[`w ${name}`], since: step.id };
}

function why(run, known) {
  if (!known) return [html("p", {}, "Select an instance to ask about it.")];
  const answers = known.answers.map(([question, ...clauses], index) => html("details", index ? {} : { open: "" },
    html("summary", {}, run.texts[question]), html("p", {}, clauses.map((clause) => run.texts[clause]).join(" "))));
  return [...answers, html("p", { class: "notes" }, `Answered at step #${known.since}.`)];
}

// Draws a run at the current step. `chosen` replaces the instance of the step as the selection.
function show(run, chosen) {
  const steps = run.steps.filter((step) => step.id <= current);
  const hasAdvanced = steps.length === run.state?.count + 1;
  const [step, state, texts] = [steps.at(-1), stateAfter(run, steps.length), run.texts];
  const flights = flightsAfter(run, step?.id ?? -1);
  const selected = chosen ?? step?.about;
  const put = (part, ...content) => run.node.querySelector(part).replaceChildren(...content);
  put(".sentence", !step ? "Nothing has happened yet." : step.id < current ? `This run ends at #${step.id}.` : step.sentence);
  put(".trace", step?.trace.join("\n") ?? "");
  put(".diagram", ...diagram(run, steps.slice(-DIAGRAM_ROWS), flights));
  put(".flights", ring(run, flights, state.down, hasAdvanced), flightList(flights));
  put(".graph", ...graph(run, state, selected));
  put(".why", ...why(run, state.w.get(selected) ?? laterAnswers(run, selected)));
  put(".stores", table(run, "key", state.s, (key) => key, (value) => html("td", {}, texts[value])));
  put(".instances", table(run, "ask why", state.i,
    (name, row) => html("button", { "aria-pressed": name === selected, onclick: () => choose(run, name) },
      `${name} ${texts[row.find(Boolean)[2]]}`),
    ([phase, attributes]) => html("td", { class: texts[phase] }, texts[phase], texts[attributes].split(/ (?=deps)/).map((part) => html("small", {}, part)))));
  const button = run.node.querySelector("[aria-pressed=true]");
  if (chosen) button?.focus();
  else if (button) button.closest(".scroll").scrollTop += button.getBoundingClientRect().top - button.closest(".scroll").getBoundingClientRect().top - 60;
}

function choose(run, name) {
  setPlaying(false);
  show(run, name);
}

let addressTimer;
function go(step) {
  current = Math.min(last, Math.max(first, step));
  const position = current < 0 ? "start" : `#${current} of #${last}`;
  fill(byId("slider"), { min: first, max: Math.max(first, last), "aria-valuetext": position }, []).value = current;
  byId("position").textContent = position;
  byId("back").ariaDisabled = current <= first;
  byId("next").ariaDisabled = current >= last;
  runs.forEach((run) => show(run));
  // Browsers limit how often a page may change its address.
  clearTimeout(addressTimer);
  if (!lesson && current >= 0) addressTimer = setTimeout(() => history.replaceState(null, "", `#step=${current}`), 100);
}

// Any choice of a step by the reader stops the playback.
function seek(step) {
  setPlaying(false);
  go(step);
}

let playTimer = null;
const pause = () => 1000 / byId("speed").value;
function setPlaying(isOn) {
  clearTimeout(playTimer);
  playTimer = !isOn ? null : setTimeout(() => {
    setPlaying(current + 1 < last);
    go(current + 1);
  }, pause());
  byId("play").textContent = isOn ? "Pause" : "Play";
  // A screen reader could not keep up.
  for (const run of runs) run.node.querySelector(".sentence").ariaLive = isOn ? "off" : "polite";
}

function togglePlaying() {
  const starts = playTimer === null && first < last;
  if (starts && current >= last) go(Math.min(start, last - 1));
  setPlaying(starts);
}

const EMPHASIS = { Bold: "strong", Italic: "em", Code: "code" };
const spansOf = ({ marker, spans }) => [marker, ...spans.map(([kind, text]) => (EMPHASIS[kind] ? html(EMPHASIS[kind], {}, text) : text))];
const marked = (lines) => lines.flatMap((line) => [html("br", {}), ...spansOf(line)]).slice(1);

const choices = new Map();
function showPage(number, focused) {
  const { heading, narration, output, steps, question } = lesson[number];
  const right = [...choices].filter(([page, choice]) => lesson[page].question.choices[choice].right).length;
  const score = `score ${right} of ${lesson.filter((page) => page.question).length}`;
  const turn = (name, to) => html("button",
    { id: name.split(" ")[0].toLowerCase() + "-page", "aria-disabled": !lesson[to], onclick: () => lesson[to] && showPage(to, "h2") }, name);
  const chosen = question?.choices[choices.get(number)];
  const answer = (index) => () => {
    if (!chosen) choices.set(number, index);
    showPage(number, "#verdict");
  };
  const quiz = !question ? [] : [
    html("p", {}, html("strong", {}, ...marked(question.text))),
    ...question.choices.map((choice, index) => html("button", { class: "choice", "aria-pressed": choice === chosen, onclick: answer(index) },
      ...marked(choice.text), chosen && choice.right ? " (right)" : "")),
    html("p", { id: "verdict", tabindex: -1 }, ...(chosen ? [chosen.right ? "Right. " : "Wrong. ", ...marked(question.explanation)] : [])),
  ];
  byId("lesson").hidden = false;
  byId("lesson").replaceChildren(
    html("h2", { tabindex: -1 }, heading), ...narration.map((line) => html("p", {}, ...spansOf(line))), html("pre", {}, output.join("\n")),
    ...quiz, turn("Previous page", number - 1), turn("Next page", number + 1),
    html("p", { id: "score" }, `Page ${number + 1} of ${lesson.length}, ${score}. `, html("a", { href: "index.html" }, "All lessons")));
  if (focused) byId("lesson").querySelector(focused).focus();
  last = Math.min(end, steps - 1);
  start = (lesson[number - 1]?.steps ?? 0) - 1;
  seek(last);
}

function followAddress() {
  const step = /^#step=(\d+)$/.exec(location.hash)?.[1];
  if (lesson) showPage(step ? Math.max(0, lesson.findIndex((page) => page.steps > step)) : 0);
  if (step || !lesson) seek(Number(step ?? first));
}

document.body.append(svg("svg", { height: 0, width: 0, "aria-hidden": true }, svg("marker",
  { id: "tip", viewBox: "0 0 10 10", refX: 10, refY: 5, markerUnits: "userSpaceOnUse", markerWidth: 8, markerHeight: 8, orient: "auto" },
  svg("polygon", { points: "0,0 10,5 0,10" }))));
for (const run of runs) {
  run.node = byId("runs").appendChild(byId("run").content.firstElementChild.cloneNode(true));
  run.node.querySelector(".name").textContent = run.name;
  run.node.querySelector(".notes").textContent = run.notes.join("; ");
  if (run.lanes[0] !== "R0") run.node.querySelector(".sites").textContent = `Sites: ${run.lanes.join(", ")}.`;
}
byId("play").onclick = togglePlaying;
byId("back").onclick = () => seek(current - 1);
byId("next").onclick = () => seek(current + 1);
byId("slider").oninput = (event) => seek(Number(event.target.value));
document.onkeydown = (event) => {
  const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  const plays = event.key === " " && !event.target.matches("button, summary");
  if (!(by || plays) || event.target.matches("select") || event.altKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  if (plays) togglePlaying();
  else seek(current + by);
};
window.onresize = fitTables;
fitTables();
window.onhashchange = followAddress;
followAddress();
