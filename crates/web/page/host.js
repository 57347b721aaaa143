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
}

export const notify = (message, isError) => call((page) => page.notify(message, isError));

// The answer comes later in any case, since the monitor must not be called while it runs.
function write(text, done, refused) {
  const written = navigator.clipboard?.writeText(text) ?? Promise.reject();
  written.then(() => notify(done, false), () => notify(refused, true));
}

export function copy(text, message) {
  write(text, message, "the browser refuses to copy; select the text with the mouse");
}

export function copyLink(fragment) {
  history.replaceState(null, "", fragment);
  write(location.href, "copied a link to this step", "the browser refuses to copy; the link is in the address bar");
}

export function download(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

// Two courses on one host have separate progress. A browser may refuse all storage.
const PROGRESS = `epaxos-tui progress ${new URL(".", location.href).pathname}`;

export function loadProgress() {
  try {
    return localStorage.getItem(PROGRESS);
  } catch {
    return null;
  }
}

export function storeProgress(json) {
  try {
    localStorage.setItem(PROGRESS, json);
  } catch {
    // The progress lasts until the page closes.
  }
}
