// Loads the newest build of the page, and says why if that fails. A module could not: the failure may be its own.
// An index from a cache may load a later version of this script, so it relies only on `data-build` and the notice.

// A cache may keep an index after the site was updated. Even a reload does not always replace the one of a frame.
async function newestBuild() {
  try {
    const response = await fetch(location.href, { cache: "reload" });
    return /data-build="([\w-]+)"/.exec(await response.text())?.[1];
  } catch {
    return undefined;
  }
}

async function load() {
  if (location.protocol === "file:") throw new Error("It needs a web server, such as python3 -m http.server.");
  if (window.origin === "null") throw new Error("The sandbox of its frame needs allow-same-origin.");
  const { build } = document.documentElement.dataset;
  const address = new URL(location.href);
  if (address.searchParams.has("build")) {
    address.searchParams.delete("build");
    history.replaceState(history.state, "", address);
  } else {
    const newest = (await newestBuild()) ?? build;
    address.searchParams.set("build", newest);
    if (newest !== build) return location.replace(address);
  }
  return import(`./${build}/page.js`);
}

load().catch((error) => {
  document.getElementById("notice").textContent = `The monitor cannot start.\n${error.message}`;
});
