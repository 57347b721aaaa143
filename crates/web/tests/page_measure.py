"""Measures the monitor's web page that .ci/page has built, and with a file name also saves a picture of the demo."""

import statistics
import sys
import time
from itertools import pairwise

from page_visitor import DESKTOP, Device, Visitor

# Notes when the browser has painted the first frame with cells.
FIRST_PICTURE = """
new MutationObserver((_, observer) => {
  if (!document.querySelector("#cells span")) return;
  observer.disconnect();
  requestAnimationFrame(() => setTimeout(() => (window.firstPicture = performance.now())));
}).observe(document, { childList: true, subtree: true });
"""

# The times of the frames in 25 seconds, about one round of the demo.
FRAMES = """
new Promise((done) => {
  const times = [];
  const note = (now) => (times.push(now), now - times[0] < 25_000 ? requestAnimationFrame(note) : done(times));
  requestAnimationFrame(note);
})
""".strip()

# Plays a step again as soon as it has ended.
REPLAY = """
setInterval(() => [...playback.querySelectorAll("button")].find((own) => own.textContent === "Play")?.click(), 100)
""".strip()


def measure(page: Visitor) -> None:
    page.send("Network.enable")
    page.send("Network.setCacheDisabled", cacheDisabled=True)
    page.send("Page.addScriptToEvaluateOnNewDocument", source=FIRST_PICTURE)
    firsts = []
    for _ in range(5):
        page.open()
        page.wait("the first picture", lambda: page.value("window.firstPicture"))
        firsts.append(page.value("window.firstPicture"))
    size = sum(page.value("performance.getEntries().map((it) => it.encodedBodySize ?? 0)"))
    print(f"download: {size / 1e6:.2f} MB")
    print(f"first picture: {statistics.median(firsts):.0f} ms")
    print(f"the demo: {frames(page)}")
    page.open("#lesson=3&step=4")
    page.value(REPLAY)
    print(f"the step of a lesson: {frames(page)}")
    page.open("#replicas=5")
    page.enter("load 3/s conflict=80")
    print(f"the overview under a load: {frames(page)}")


def frames(page: Visitor) -> str:
    gaps = [later - earlier for earlier, later in pairwise(page.value(FRAMES))]
    slow = statistics.quantiles(gaps, n=20)[-1]
    return f"{1000 / statistics.mean(gaps):.0f} frames per second, one in twenty longer than {slow:.0f} ms"


def main() -> None:
    page = Visitor()
    try:
        page.use(DESKTOP)
        page.prefer()
        measure(page)
        for file in sys.argv[1:]:
            page.use(Device(1100, 680))
            page.open()
            page.see("write z at once")
            page.wait("a differing reply", lambda: "differs" in page.value("above.textContent"))
            time.sleep(0.2)
            page.browser.save_screenshot(file)
    finally:
        page.leave()


main()
