"""A visitor of the monitor's web page in headless Chromium, and a server that has the page under a sub-path."""

import functools
import json
import os
import shutil
import tempfile
import threading
import time
from collections.abc import Callable
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, NamedTuple

from selenium.webdriver import ActionChains, ChromeOptions, ChromeService, Keys
from selenium.webdriver.chrome.webdriver import WebDriver

ROOT = Path(__file__).resolve().parents[3]
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
SITE = TARGET / "page/site"


class Device(NamedTuple):
    """The size of a page in CSS pixels, and the pixels of the screen in each. A zoom changes both."""

    width: int
    height: int
    scale: float = 1
    has_touch: bool = False


# The overview has 160x48 cells.
DESKTOP = Device(1280, 990)
# A screen of 1366x768 with a scale of 1.25, without the bars of the browser and of the system.
LAPTOP = Device(1093, 490, 1.25)
PHONE = Device(390, 664, 3, has_touch=True)
SIDEWAYS = Device(844, 340, 3, has_touch=True)
# 1280x1024 at 400 %.
ZOOMED = Device(320, 256, 4)

# Scrolls to the first character of a text in the panes, and returns its box.
PLACE = """
((text) => {
  const row = [...document.querySelectorAll("#cells div")].find((row) => row.textContent.includes(text));
  row.scrollIntoView({ block: "nearest" });
  let offset = row.textContent.indexOf(text);
  let run = row.firstChild;
  for (; offset >= run.textContent.length; run = run.nextSibling) offset -= run.textContent.length;
  const range = new Range();
  range.setStart(run.firstChild, offset);
  range.setEnd(run.firstChild, offset + 1);
  return range.getBoundingClientRect().toJSON();
})(arguments[0])
""".strip()

CONTROL = """
[...document.querySelectorAll("button, a")].find((own) => own.textContent === arguments[0] && own.checkVisibility())
""".strip()


def middle(box: dict[str, float]) -> dict[str, float]:
    return {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


class Visitor:
    def __init__(self, site: Path = SITE) -> None:
        self.folder = Path(tempfile.mkdtemp())
        self.site = Path(shutil.copytree(site, self.folder / "course/monitor"))
        handler = functools.partial(QuietHandler, directory=str(self.folder))
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.origin = f"http://127.0.0.1:{self.server.server_port}"
        self.address = f"{self.origin}/course/monitor/"
        # The same server under another name is another site.
        self.course = f"http://localhost:{self.server.server_port}/course/week.html"
        options = ChromeOptions()
        for flag in ["--headless", "--no-sandbox", "--disable-dev-shm-usage"]:
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
        self.browser = WebDriver(options=options, service=ChromeService(shutil.which("chromedriver")))
        self.send("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(self.folder))
        permissions = ["clipboardReadWrite", "clipboardSanitizedWrite"]
        self.send("Browser.grantPermissions", origin=self.origin, permissions=permissions)

    def leave(self) -> None:
        self.browser.quit()
        self.server.shutdown()
        shutil.rmtree(self.folder)

    def send(self, command: str, **arguments: object) -> Any:
        """Sends a command of the DevTools protocol."""
        return self.browser.execute_cdp_cmd(command, arguments)

    def value(self, expression: str, *arguments: object) -> Any:
        return self.browser.execute_script(f"return {expression}", *arguments)

    def use(self, device: Device) -> None:
        metrics = {"width": device.width, "height": device.height, "deviceScaleFactor": device.scale}
        self.send("Emulation.setDeviceMetricsOverride", mobile=device.has_touch, **metrics)
        self.send("Emulation.setTouchEmulationEnabled", enabled=device.has_touch)

    def prefer(self, colors: str = "dark", motion: str = "no-preference") -> None:
        features = {"prefers-color-scheme": colors, "prefers-reduced-motion": motion}
        self.send(
            "Emulation.setEmulatedMedia", features=[{"name": n, "value": v} for n, v in features.items()]
        )

    def open(self, fragment: str = "") -> None:
        self.browser.get("about:blank")
        self.browser.get(self.address + fragment)
        self.wait("the monitor", self.screen)

    def screen(self) -> str:
        return str(self.value("document.querySelector('#monitor:not([hidden])')?.innerText ?? ''"))

    def wait(self, what: str, is_done: Callable[[], object]) -> None:
        deadline = time.monotonic() + 60
        while not is_done():
            assert time.monotonic() < deadline, f"timeout while waiting for {what}\n{self.screen()}"
            time.sleep(0.05)

    def see(self, text: str) -> None:
        """Waits for a text, which may continue in the next row."""
        self.wait(text, lambda: text in " ".join(self.screen().split()))

    def press(self, *keys: str) -> None:
        ActionChains(self.browser, duration=0).send_keys(*keys).perform()

    def enter(self, line: str) -> None:
        self.press(line, Keys.ENTER)

    def place(self, text: str) -> dict[str, float]:
        """Returns the middle of the first cell of a text in the panes."""
        self.see(text)
        self.settle()
        return middle(self.value(PLACE, text))

    def settle(self) -> None:
        """Waits until the panes have followed a change of their size."""
        for _ in range(3):
            self.value("new Promise(requestAnimationFrame)")

    def control(self, label: str) -> Any:
        self.wait(f"the control {label}", lambda: self.value(CONTROL, label))
        return self.value(CONTROL, label)

    def click(self, label: str) -> None:
        self.control(label).click()

    def drag(self, start: dict[str, float], end: dict[str, float]) -> None:
        for kind, place in [("mousePressed", start), ("mouseMoved", end), ("mouseReleased", end)]:
            self.send("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, **place)

    def touch(self, *places: dict[str, float]) -> None:
        for index, place in enumerate(places):
            self.send(
                "Input.dispatchTouchEvent", type="touchMove" if index else "touchStart", touchPoints=[place]
            )
        self.send("Input.dispatchTouchEvent", type="touchEnd", touchPoints=[])

    def tap(self, label: str) -> None:
        control = self.control(label)
        self.value("arguments[0].scrollIntoView({ block: 'nearest' })", control)
        self.settle()
        self.touch(middle(self.value("arguments[0].getBoundingClientRect().toJSON()", control)))
        self.settle()

    def drop(self, file: Path) -> None:
        data = {"items": [], "files": [str(file)], "dragOperationsMask": 1}
        for kind in ["dragEnter", "dragOver", "drop"]:
            self.send("Input.dispatchDragEvent", type=kind, x=100, y=100, data=data)

    def download(self, line: str, name: str) -> Path:
        file = self.folder / name
        self.enter(line)
        self.wait(f"the download of {name}", lambda: file.exists() and file.stat().st_size)
        return file

    def complaints(self) -> list[str]:
        """Returns the lines of the console, and the requests to other hosts, since the last call."""
        console, network = (
            self.browser.execute("getLog", {"type": it})["value"] for it in ["browser", "performance"]
        )
        events = [json.loads(entry["message"])["message"] for entry in network]
        requests = [
            it["params"]["request"]["url"] for it in events if it["method"] == "Network.requestWillBeSent"
        ]
        own = (self.address, self.course, "data:", f"blob:{self.origin}/")
        return [entry["message"] for entry in console] + [url for url in requests if not url.startswith(own)]
