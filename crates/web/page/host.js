// What the monitor needs from the browser, and the one way to call the monitor.

let page = null;
let hasFailed = false;

export function attach(created) {
  page = created;
}

// Calls the monitor, unless it has failed. After a panic, its state is unusable.
export function call(action) {
  if (hasFailed) return undefined;
  try {
    return action(page);
  } catch (error) {
    return fail(String(error));
  }
}

export function fail(reason) {
  if (hasFailed) return;
  hasFailed = true;
  const notice = document.getElementById("notice");
  notice.textContent = `The monitor has stopped because of an error in it. Reload the page to start again.\n\n${reason}`;
  notice.role = "alert";
  notice.hidden = false;
  document.getElementById("monitor").hidden = true;
}

export const notify = (message, isError) => call((page) => page.notify(message, isError));

export const isFramed = window.self !== window.top;

// A frame, and a page without HTTPS, may lack the newer interface to the clipboard. The older one works there.
async function write(text) {
  const onCopy = (event) => {
    event.clipboardData.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", onCopy);
  const isCopied = document.execCommand("copy");
  document.removeEventListener("copy", onCopy);
  if (!isCopied) await navigator.clipboard.writeText(text);
}

const show = (title, text) => call((page) => page.show(title, text));

// The answer comes later in any case, since the monitor must not be called while it runs.
export function copy(text, message) {
  write(text).then(() => notify(message, false), () => show("The browser refuses to copy; select this text", text));
}

export const address = () => location.origin + location.pathname;

export function copyLink(fragment) {
  const link = new URL(fragment, address()).href;
  write(link).then(
    () => show("You have copied a link to this place", link),
    () => show("The browser refuses to copy; select this link", link),
  );
}

export function download(name, text, message) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
  // A page cannot find out whether its frame may download.
  const doubt = isFramed ? ", unless this site blocks it; then open the link of Share in a new tab" : "";
  queueMicrotask(() => notify(message + doubt, false));
}

// The pixels that an arrow key scrolls.
const LINE = 40;

export function scrollText(lines) {
  const text = document.querySelector("#window:not([hidden])") ?? document.getElementById("lesson");
  (text.scrollHeight > text.clientHeight ? text : window).scrollBy(0, lines * LINE);
}

// Two courses on one host have separate progress. A browser may refuse all storage.
const keyOf = (name) => `epaxos-tui ${name} ${new URL(".", location.href).pathname}`;

export function load(name) {
  try {
    return localStorage.getItem(keyOf(name));
  } catch {
    return null;
  }
}

export function store(name, json) {
  try {
    localStorage.setItem(keyOf(name), json);
  } catch {
    document.getElementById("forgetful").hidden = false;
  }
}
