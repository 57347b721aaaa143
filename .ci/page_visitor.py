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
from typing import Any

from selenium.webdriver import ActionChains, ChromeOptions, ChromeService, Keys
from selenium.webdriver.chrome.webdriver import WebDriver

ROOT = Path(__file__).resolve().parent.parent
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")

# The width and the height of a window with 160x48 cells, and of a phone.
DESKTOP, PHONE = (1440, 890), (390, 750)

ROWS = "[...document.querySelectorAll('#screen pre')]"


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


class Visitor:
    def __init__(self) -> None:
        self.folder = Path(tempfile.mkdtemp())
        self.site = Path(shutil.copytree(TARGET / "page/site", self.folder / "course/monitor"))
        handler = functools.partial(QuietHandler, directory=str(self.folder))
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.origin = f"http://127.0.0.1:{self.server.server_port}"
        self.address = f"{self.origin}/course/monitor/"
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

    def use(self, size: tuple[int, int]) -> None:
        is_phone, (width, height) = size == PHONE, size
        metrics = {"width": width, "height": height, "deviceScaleFactor": 3 if is_phone else 1}
        self.send("Emulation.setDeviceMetricsOverride", mobile=is_phone, **metrics)
        self.send("Emulation.setTouchEmulationEnabled", enabled=is_phone)

    def prefer(self, colors: str = "dark", motion: str = "no-preference") -> None:
        features = {"prefers-color-scheme": colors, "prefers-reduced-motion": motion}
        self.send(
            "Emulation.setEmulatedMedia", features=[{"name": n, "value": v} for n, v in features.items()]
        )

    def open(self, fragment: str = "") -> None:
        self.browser.get("about:blank")
        self.browser.get(self.address + fragment)
        self.see("replicas")

    def screen(self) -> str:
        return str(self.value(f"{ROWS}.map((row) => row.textContent).join('\\n')"))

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
        """Returns the middle of the first cell of a text on the screen."""
        self.see(text)
        row, line = next(it for it in enumerate(self.screen().split("\n")) if text in it[1])
        box = self.value(f"{ROWS}[{row}].children[{line.index(text)}].getBoundingClientRect().toJSON()")
        return {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}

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
        button = "[...document.querySelectorAll('button')].find((it) => it.textContent === arguments[0])"
        self.wait(f"the button {label}", lambda: self.value(button, label))
        box = self.value(f"{button}.getBoundingClientRect().toJSON()", label)
        self.touch({"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2})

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
        own = (self.address, "data:", f"blob:{self.origin}/")
        return [entry["message"] for entry in console] + [url for url in requests if not url.startswith(own)]
