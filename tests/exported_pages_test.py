#!/usr/bin/env python3
"""Tests the exported web pages in headless Chromium. Needs selenium, pexpect, chromedriver, and the program of `cargo test`."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import pexpect
from selenium import webdriver
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.support.select import Select
from selenium.webdriver.support.wait import WebDriverWait

ROOT = Path(__file__).resolve().parent.parent
PROGRAM = ROOT / os.environ.get("CARGO_TARGET_DIR", "target") / "debug/epaxos-tui"

# Returns the lowest contrast ratio of any text on the page, as WCAG 2 defines it.
LOWEST_CONTRAST = """
const luminance = (colour) => colour.match(/[\\d.]+/g).slice(0, 3).map((part) => part / 255)
  .map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4))
  .reduce((sum, part, index) => sum + part * [0.2126, 0.7152, 0.0722][index], 0.05);
const background = (node, colour = getComputedStyle(node).backgroundColor) =>
  (colour === "rgba(0, 0, 0, 0)" ? background(node.parentElement) : colour);
const texts = [...document.querySelectorAll("main *")].filter((node) => node.firstChild?.nodeValue?.trim());
return Math.min(...texts.map((node) => {
  const ratio = luminance(getComputedStyle(node)[node instanceof SVGElement ? "fill" : "color"]) / luminance(background(node));
  return Math.max(ratio, 1 / ratio);
}));
"""

# Moves the slider to each of some steps. Returns every label that meets a line or another label, and everything that is too wide.
LAYOUT_FAULTS = """
const faults = new Set();
const holds = (box, x, y) => box.left < x && x < box.right && box.top < y && y < box.bottom;
const meets = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;
const slider = document.getElementById("slider");
for (let step = Number(slider.min); step <= slider.max; step += arguments[0]) {
  slider.value = step;
  slider.dispatchEvent(new Event("input"));
  document.getAnimations().forEach((animation) => animation.finish());
  for (const figure of document.querySelectorAll(".figure, .flights")) {
    const labels = [...figure.querySelectorAll("text, li > span, ul > li")].map((node) => [node.textContent, node.getBoundingClientRect()]);
    const points = [...figure.querySelectorAll("line, path, rect, circle:not(.node)")].flatMap((line) => {
      const [length, matrix] = [line.getTotalLength(), line.getScreenCTM()];
      return Array.from({ length: 21 }, (_, part) => line.getPointAtLength((length * part) / 20).matrixTransform(matrix));
    });
    labels.forEach(([text, box], index) => {
      if (points.some(({ x, y }) => holds(box, x, y))) faults.add(`${text} meets a line`);
      if (labels.slice(0, index).some(([, other]) => meets(box, other))) faults.add(`${text} meets a label`);
    });
  }
  for (const node of document.querySelectorAll("html, main :not(svg *, select, option)")) {
    if (node.scrollWidth > node.clientWidth + 1) faults.add(`${node.localName}.${node.getAttribute("class")} is too wide`);
  }
}
return [...faults];
"""

# A run with many replicas, names of sites, long words, lost and duplicated messages, and a large component.
CROWDED = f"topology revisited-5\nput {'k' * 90} {'v' * 90}\nsettle\ndup 20\nloss 10\nburst 12 conflict=100\nsleep 3s"


class Pages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(tempfile.mkdtemp())
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        options = webdriver.ChromeOptions()
        for flag in ["--headless", "--no-sandbox", "--disable-dev-shm-usage", "--window-size=1300,900"]:
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        cls.browser = webdriver.Chrome(options=options, service=webdriver.ChromeService(shutil.which("chromedriver")))
        cls.addClassCleanup(cls.browser.quit)
        cls.program("run - --export html=tour.html", (ROOT / "assets/tour.script").read_text())

    @classmethod
    def program(cls, arguments, script=""):
        subprocess.run([PROGRAM, *arguments.split()], input=script, text=True, cwd=cls.folder, check=True, stdout=subprocess.DEVNULL)

    def tearDown(self):
        self.assertEqual(self.browser.get_log("browser"), [])

    def open(self, file, fragment=""):
        self.browser.get("about:blank")
        self.browser.get((self.folder / file).as_uri() + fragment)

    def all(self, selector):
        return self.browser.find_elements("css selector", selector)

    def one(self, selector):
        return self.browser.find_element("css selector", selector)

    def assert_step(self, number):
        self.assertRegex(self.one("#position").text, f"^#{number} of")

    def test_buttons_keys_slider_and_address_choose_the_step(self):
        for page in ["tour.html", ROOT / "assets/tour.html"]:
            self.open(page, "#step=12")
            self.assert_step(12)
            sentence = self.one(".sentence").text
            self.one("#next").click()
            self.assert_step(13)
            self.assertNotEqual(self.one(".sentence").text, sentence)
            self.one("#back").click()
            self.assertEqual(self.one(".sentence").text, sentence)
            ActionChains(self.browser).send_keys(Keys.LEFT, Keys.LEFT, Keys.RIGHT).perform()
            self.assert_step(11)
            WebDriverWait(self.browser, 30).until(lambda browser: browser.current_url.endswith("#step=11"))
            self.one("#slider").send_keys(Keys.HOME)
            self.assert_step(0)
            self.assertNotIn("blue", self.one(".stores").text)
            self.one("#slider").send_keys(Keys.END)
            self.assertEqual(self.one(".stores").text.count("blue"), 5)

    def test_the_keyboard_asks_why(self):
        self.open("tour.html", "#step=9999")
        next(button for button in self.all(".instances button") if "R4.0" in button.text).send_keys(Keys.ENTER)
        self.assertIn("R4.0 (put x 2) take the slow path?", self.one(".why").text)
        self.assertEqual(len(self.all(".graph .component")), 1)
        self.assertTrue(all(node.accessible_name for node in self.all("button, input, [role=img]")))

    def test_both_themes_have_enough_contrast(self):
        backgrounds = set()
        for theme in ["dark", "light"]:
            self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": theme}]})
            for step in [20, 30, 9999]:
                self.open("tour.html", f"#step={step}")
                self.assertGreaterEqual(self.browser.execute_script(LOWEST_CONTRAST), 4.5)
            backgrounds.add(self.one("body").value_of_css_property("background-color"))
        self.assertEqual(len(backgrounds), 2)

    def test_labels_meet_nothing_and_nothing_scrolls_sideways(self) -> None:
        self.program("run - --export html=sites.html", CROWDED)
        self.program("run - --replicas 9 --export html=nine.html", CROWDED.split("\n", 1)[1])
        self.program("learn 8 --export html=one")
        self.addCleanup(self.browser.execute_cdp_cmd, "Emulation.clearDeviceMetricsOverride", {})
        for width in [320, 390, 1300]:
            device = {"width": width, "height": 700, "deviceScaleFactor": 1, "mobile": width < 1000}
            self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", device)
            for page, stride in [("tour.html", 1), ("sites.html", 23), ("nine.html", 47), ("one/lesson-1.html", 5)]:
                with self.subTest(width=width, page=page):
                    self.open(page, "#step=20")
                    self.assertEqual(self.browser.execute_script(LAYOUT_FAULTS, stride), [])
                    self.assertEqual(self.browser.execute_script("return innerWidth"), width)

    def test_the_play_button_advances_until_a_pause_or_the_end(self) -> None:
        self.open("tour.html")
        play, slider = self.one("#play"), self.one("#slider")
        wait = WebDriverWait(self.browser, 60, poll_frequency=0.05)
        play.click()
        self.assertEqual(play.text, "Pause")
        wait.until(lambda _: int(slider.get_property("value")) >= 2)
        self.one("#back").click()
        self.assertEqual(play.text, "Play")
        position = self.one("#position").text
        # Two steps would follow in this time.
        self.browser.execute_async_script("setTimeout(arguments[0], 1100)")
        self.assertEqual(self.one("#position").text, position)
        Select(self.one("#speed")).select_by_value("30")
        slider.send_keys(Keys.SPACE)
        wait.until(lambda _: slider.get_property("value") == slider.get_property("max"))
        self.assertEqual(play.text, "Play")
        self.assertEqual(self.one(".stores").text.count("blue"), 5)
        # At the end, the button starts again.
        Select(self.one("#speed")).select_by_value("0.5")
        play.click()
        self.assertNotIn("blue", self.one(".stores").text)

    def test_messages_in_flight_are_drawn(self) -> None:
        self.program("run - --export html=flight.html", "pause\nput x 1\nstep all")
        for step, count in enumerate([2, 2, 2, 1, 4, 3, 2, 1, 0]):
            self.open("flight.html", f"#step={step}")
            self.assertEqual([len(self.all(".flights .message")), len(self.all(".diagram .flight"))], [count, count])
        self.open("flight.html", "#step=1")
        self.assertEqual([item.text for item in self.all(".flights li")], ["R0 → R2 PreAccept R0.0", "R1 → R0 PreAcceptReply R0.0"])

    def test_values_are_text_and_not_markup(self):
        self.program("run - --export html=markup.html", "put x </script><b>\nsettle")
        self.open("markup.html", "#step=9999")
        self.assertIn("</script><b>", self.one(".stores").text)

    def test_two_runs_stand_side_by_side(self):
        home = {"XDG_CONFIG_HOME": str(self.folder), "XDG_STATE_HOME": str(self.folder), "TERM": "xterm"}
        self.program("run - --record one.run", "put x 1\nsettle")
        with pexpect.spawn(str(PROGRAM), ["replay", "one.run", "--theme", "mono"], cwd=self.folder, env=home) as monitor:
            monitor.expect("Overview")
            monitor.send(":goto #0\rput x 2 @R4\rexport comparison two.html\r")

            def is_written(_):
                monitor.expect(pexpect.TIMEOUT, timeout=0.2)
                return (self.folder / "two.html").exists()

            WebDriverWait(self.browser, 30).until(is_written)
        self.open("two.html", "#step=9999")
        left, right = self.all("article")
        self.assertEqual(left.location["y"], right.location["y"])
        self.assertEqual(sorted("put x 2" in run.text for run in [left, right]), [False, True])

    def test_a_lesson_counts_the_first_answer(self):
        self.program("learn --export html=site")
        self.open("site/index.html")
        self.assertEqual(len(self.all("main a")), len(list((ROOT / "crates/core/assets/lessons").iterdir())))
        self.one("main a").click()
        self.one("#next-page").click()
        for choice in [1, 0]:
            self.all(".choice")[choice].click()
            self.assertIn("Right.", self.one("#verdict").text)
            self.assertIn("score 1 of 4", self.one("#score").text)


unittest.main()
