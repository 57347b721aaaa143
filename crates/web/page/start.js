// Loads the page, and says why if that fails. A module could not: the failure may be its own.
import("./page.js").catch((error) => {
  const reason = location.protocol === "file:" ? "It needs a web server, such as python3 -m http.server." : error.message;
  document.getElementById("notice").textContent = `The monitor cannot start.\n${reason}`;
});
