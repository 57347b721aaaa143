"""Tests the monitor's web page in Chromium."""

import base64
import io
import json
import os
import shutil
import subprocess
import time
import zlib
from pathlib import Path

import pexpect
from page_test_case import LESSON, PROGRAM, STALE_READ, Page, page, steps
from page_visitor import DESKTOP, PHONE, ROOT, Device
from PIL import Image
from selenium.webdriver import Keys
from selenium.webdriver.support.expected_conditions import alert_is_present
from selenium.webdriver.support.wait import WebDriverWait

CONTROL, META, ALT = 2, 4, 1


def replay(argument):
    return subprocess.run(
        [PROGRAM, "replay", "--check", argument], capture_output=True, text=True, check=True
    ).stdout


def link_with(text):
    packed = zlib.compress(text.encode(), 9)[2:-4]
    return "#at=9&run=" + base64.urlsafe_b64encode(packed).decode().rstrip("=")


def key(name, code="", modifiers=0, text=""):
    """Presses a key of any layout. Returns whether the page has left it to the browser."""
    page.value("addEventListener('keydown', (it) => window.isLeft = !it.defaultPrevented, { once: true })")
    for kind in ["keyDown" if text else "rawKeyDown", "keyUp"]:
        page.send("Input.dispatchKeyEvent", type=kind, key=name, code=code, modifiers=modifiers, text=text)
    return page.value("window.isLeft")


class Monitor(Page):
    def test_it_opens_on_the_demo_and_a_key_takes_over(self):
        page.open()
        page.control("Pause")
        page.see("crashes before it commits")
        page.press(" ")
        page.control("Play")
        page.press(" ")
        page.see("The demo skips to the end of its recovery timer")
        page.see("and decided the instance of")
        page.enter("put x 1")
        page.see("put x 1 = ok")
        self.assertIn("SLOW 400ms", page.screen())
        self.assertIn("This network is simulated", page.value("document.body.innerText"))

    def test_a_slow_request_leads_to_its_cause_and_a_breakpoint_stops_the_past(self):
        page.open("#replicas=5")
        for line in ["delay 10ms", "loss 100 R0 R1", "put x 1"]:
            page.enter(line)
        page.see("put x 1 = ok")
        page.enter("clients")
        page.see("lost PreAccept to R1")
        page.press(Keys.ENTER)
        page.see("put x 1 (R0.0) was answered after")
        page.see("its PreAccept to R1 was lost at #1")
        page.enter("trace")
        page.enter("filter event=reply")
        _, line = page.download("export trace replies.txt", "replies.txt").read_text().splitlines()
        self.assertIn("R0 reply", line)
        for line in ["start", "break event=drop", "play"]:
            page.enter(line)
        page.see("break event=drop at #1")

    def test_a_load_has_lanes_of_keys_and_its_saved_run_opens_with_the_bookmarks(self):
        page.open("#replicas=5")
        for line in ["bookmark begin", "delay 50ms", "load 20/s conflict=50"]:
            page.enter(line)
        page.see("┊ waiting")
        page.enter("load off")
        saved = page.download("save lecture", "lecture.json")
        page.open()
        page.drop(saved)
        page.see("1 bookmark; Space plays a chapter")

    def test_pause_step_go_back_branch_and_ask(self):
        page.open("#replicas=3")
        page.enter("pause")
        page.enter("put x 1")
        page.see("1 step 1 in flight")
        page.press(Keys.ENTER)
        page.see("2 steps")
        page.press(Keys.ENTER)
        page.see("put x 1 = ok")
        page.press(Keys.ESCAPE, "p")
        page.see("LOOKING BACK after #1")
        page.press(":")
        page.enter("crash R0")
        page.see("BRANCH")
        page.enter("find phase(R0.0)=noop")
        page.see("noop: found in")
        page.enter("why R0.0")
        page.see("Why")

    def test_a_typed_line_arrives_after_help_and_in_a_lesson(self):
        page.open("#replicas=3")
        page.enter("help")
        page.see("Topics:")
        self.assertEqual(page.value("document.activeElement.id"), "field")
        page.enter("put y 2")
        page.see("put y 2 = ok")
        page.enter("get y")
        page.see("get y = 2")
        page.enter("learn 2")
        page.see("Choose an answer.")
        page.enter("crash R1")
        page.see("You are on your own branch")
        self.assertNotIn("Not quite", page.screen())

    def test_faults_members_the_stage_the_demo_and_a_reset(self):
        page.open("#replicas=7")
        page.see("7 replicas")
        for line, text in [
            ("slow 20ms", "SLOW 20ms"),
            ("crash R1", "R1 DOWN"),
            ("replace R1", "epoch 1"),
            ("put x 1 @R0", "put x 1 = ok"),
            ("stage", "leave stage"),
            ("overview", "Dependencies"),
            ("demo", "Every replica leads commands"),
            ("reset", "this is a new, empty cluster"),
        ]:
            page.enter(line)
            page.see(text)
        page.see("7 replicas ▶ SLOW 400ms 0 steps")

    def test_a_click_on_the_dashboard_goes_back(self):
        page.open("#replicas=5")
        for line in ["slow 20ms", "put x 1", "metrics"]:
            page.enter(line)
        page.see("p99 40ms 8.0 m")
        page.wait("a later second", lambda: "last 1s" not in page.screen())
        page.enter("crash R1")
        page.see("R1 DOWN")
        first_mark = page.place("▲")
        page.drag(first_mark, first_mark)
        page.see("LOOKING BACK")
        self.assertNotIn("R1 DOWN", page.screen())

    def test_a_run_of_the_page_replays_in_the_program(self):
        page.open("#replicas=5")
        for line in [
            "slow 50ms",
            "loss 10",
            "burst 12 conflict=50",
            "crash R4",
            "wake R0",
            "sleep 2s",
            "pause",
        ]:
            page.enter(line)
        page.see("PAUSED")
        recording = page.download("export recording", "epaxos.jsonl")
        self.assertGreater(steps(), 50)
        self.assertEqual(replay(recording), f"{steps()} steps match the recording\n")
        self.assertIn("PAUSED", page.download("save screen.svg", "screen.svg").read_text())
        self.assertIn("put hot", page.download("export html run.html", "run.html").read_text())


class Lessons(Page):
    def test_a_lesson_to_its_end_and_its_progress_after_a_reload(self):
        page.open("#lesson=3")
        page.see("step 1 of 6")
        page.press("a", Keys.ENTER)
        page.see("step 2 of 6, score 1 of 4")
        page.browser.refresh()
        page.see("step 2 of 6, score 1 of 4")
        page.wait("the end", lambda: "The end." in page.screen() or page.press(Keys.ENTER) or time.sleep(0.3))
        page.see("Your score: 1 of 4")
        page.open("#replicas=3")
        page.enter("learn")
        page.see("the order of execution 1 of 4")

    def test_released_progress_continues(self):
        page.open("#replicas=3")
        self.addCleanup(page.value, "localStorage.clear()")
        storage = json.loads((ROOT / "tests/released/2ea6b9e4/local-storage.json").read_text())
        for key, value in storage.items():
            page.value("localStorage.setItem(...arguments)", key.replace("/site/", "/course/monitor/"), value)
        page.open("#lesson=1")
        page.see("step 2 of")
        page.see("score 1 of")

    def test_every_lesson_opens(self):
        page.open("#replicas=3")
        for number in range(1, len(list((ROOT / "crates/core/assets/lessons").iterdir())) + 1):
            page.value(f"location.hash = '#lesson={number}'")
            page.see(f"Lesson {number}:")

    def test_a_teacher_hosts_lessons(self):
        listed = page.site / "lessons.txt"
        self.addCleanup(listed.write_bytes, listed.read_bytes())
        listed.write_text("\ufeff# Week 1\r\nweek 1.lesson\r\n\r\nbroken.lesson\r\n")
        (page.site / "week 1.lesson").write_text(LESSON)
        (page.site / "broken.lesson").write_text(LESSON.replace("settle", "settel"))
        page.open("#lesson=week-1")
        page.see("A text of the teacher.")
        page.see("broken.lesson: line 10: unknown command 'settel'")
        page.drop(Path(shutil.copy(page.site / "week 1.lesson", page.folder / "3.lesson")))
        page.wait("the address", lambda: page.browser.current_url.endswith("#lesson=lesson-3"))

    def test_an_older_copy_of_a_hosted_lesson_replaces_the_newer_one(self):
        listed = page.site / "lessons.txt"
        self.addCleanup(listed.write_bytes, listed.read_bytes())
        listed.write_text("restored.lesson\n")
        lesson = page.site / "restored.lesson"
        for text, modified in [("The newer text.", 1_600_000_000), ("The older text.", 1_500_000_000)]:
            lesson.write_text(LESSON.replace("A text of the teacher.", text))
            os.utime(lesson, (modified, modified))
            page.open("#lesson=restored")
            page.see(text)

    def test_a_phone_follows_the_demo_and_a_lesson_by_touch(self):
        page.use(PHONE)
        page.open()
        for text in ["Cluster", "Logs", "Every replica leads commands"]:
            page.see(text)
        page.tap("Lessons")
        page.touch(*({"x": 200, "y": y} for y in [500, 470, 440, 440]))
        page.wait("the list to scroll", lambda: page.value("scrollY"))
        # A tap would only stop the movement.
        time.sleep(1)
        page.tap("2 A conflict, and the slow path")
        page.tap(page.value("document.querySelectorAll('.choice')[1].textContent"))
        page.see("Right.")
        page.tap("continue")
        page.see("step 2 of 6, score 1 of 4")
        self.assertEqual(page.value("document.documentElement.scrollWidth"), PHONE[0])


class Challenges(Page):
    def test_a_challenge_is_solved_by_clicks_and_its_link_proves_it(self):
        page.open("#lesson=stale-read")
        page.see("RULE OFF: free-reads")
        for move in STALE_READ:
            page.click(move)
        page.see("Solved in 5 moves.")
        page.click("copy to hand in")
        page.see("copied 2 lines")
        link = page.value("navigator.clipboard.readText()").split()[-1]
        verdict = subprocess.check_output([PROGRAM, "learn", "--check", link], text=True)
        self.assertEqual(verdict, "run 1: solves stale-read in 5 moves\n")
        page.click("real rule")
        page.see("adds a dependency on R0.0")
        page.open("#lesson=stale-read")
        page.click("lessons")
        page.see("Challenge: A stale read 5 moves")
        page.open(link.removeprefix(page.address))
        page.see("Solved in 5 moves.")
        page.open(link.removeprefix(page.address).replace("&lesson=stale-read", ""))
        page.see("RULE OFF: free-reads")
        page.enter(":deliver kind=Commit")
        page.see("stops at its first violation")

    def test_a_teacher_hosts_a_challenge(self):
        listed = page.site / "lessons.txt"
        self.addCleanup(listed.write_bytes, listed.read_bytes())
        listed.write_text("week 2.challenge\n")
        text = (ROOT / "crates/core/assets/challenges/slow-path.challenge").read_text()
        (page.site / "week 2.challenge").write_text(text.replace("# Force", "# <b>Find</b>"), newline="\r\n")
        page.use(PHONE)
        page.open("#lesson=week-2")
        page.see("Challenge: <b>Find</b>")
        page.tap("hint")
        page.see("Hint 1:")


class LinksAndFiles(Page):
    def test_a_shared_link_opens_at_its_step_in_the_page_and_in_the_terminal(self):
        page.open("#replicas=3")
        page.enter("put x '<img src=a onerror=alert(1)>'")
        page.see("5 steps 0 in flight")
        page.enter("goto #2")
        page.enter("share")
        page.see("copied a link")
        link = page.value("navigator.clipboard.readText()")
        page.open(link.removeprefix(page.address))
        page.see("RECORDED after #2")
        page.see("<img src=a")
        self.assertEqual(page.value("document.querySelectorAll('main span *, img').length"), 0)
        self.assertEqual(replay(link), "5 steps match the recording\n")
        home = {"XDG_CONFIG_HOME": str(page.folder), "XDG_STATE_HOME": str(page.folder), "TERM": "xterm"}
        with pexpect.spawn(str(PROGRAM), ["replay", link], env=home, dimensions=(40, 120)) as monitor:
            monitor.expect("RECORDED after #2")

    def test_the_site_has_the_license_texts_of_its_dependencies(self):
        listed, texts = (page.site / "DEPENDENCIES.txt").read_text().split("\n\n", 1)
        self.assertIn("\nratatui v", listed)
        self.assertNotIn("\ntonic v", listed)
        self.assertIn("The Ratatui Developers", texts)

    def test_a_released_link_opens_at_its_step(self):
        link = (ROOT / "tests/released/2ea6b9e4/link.txt").read_text().strip()
        page.open(link.removeprefix("https://example.org/"))
        page.see("RECORDED after #22")

    def test_a_hostile_link_gets_a_message_and_changes_nothing(self):
        page.open("#replicas=3")
        page.enter("put x 1")
        page.see("5 steps 0 in flight")
        for fragment, message in [
            ("#at=1&run=AAAA", "the link is damaged"),
            ("#run=" + "A" * 1_000_000, "the link is too long"),
            (link_with("{" * 50_000_000), "unpacks to more than a link may contain"),
            (link_with('{"epaxos_recording":1,"<img src=a>":1}\n'), 'unknown field "<img src=a>"'),
            ("#lesson=<script>alert(1)</script>", "<script>alert(1)</script>"),
            ("#replicas=4%", "a cluster has 3, 5, 7 or 9 replicas"),
        ]:
            page.value("void (location.hash = arguments[0])", fragment)
            page.see(message)
            self.assertEqual((steps(), page.value("document.querySelectorAll('main span *').length")), (5, 0))

    def test_a_link_asks_before_it_discards_work(self):
        page.open("#replicas=3")
        page.enter("bookmark")
        page.see("goto m1 returns")
        for size, answer, text in [(7, "dismiss", "3 replicas"), (9, "accept", "9 replicas")]:
            page.browser.execute_script(f"setTimeout(() => (location.hash = '#replicas={size}'), 200)")
            getattr(WebDriverWait(page.browser, 60).until(alert_is_present()), answer)()
            page.see(text)

    def test_every_released_recording_opens_whole(self):
        page.open()
        recordings = sorted((ROOT / "tests/released").glob("*/*.rec"))
        self.assertGreater(len(recordings), 20)
        for index, recording in enumerate(recordings):
            copy = page.folder / f"{index}-{recording.name}"
            copy.write_bytes(recording.read_bytes())
            page.drop(copy)
            page.see(f"{copy.name}: {len(recording.read_bytes().splitlines()) - 2} steps;")
            self.assertNotIn(f"! {copy.name}", page.screen())
        page.press(":")
        page.enter("reset")
        page.see("this is a new, empty cluster")

    def test_files_as_people_save_them(self):
        page.open()
        recording = (ROOT / "tests/released/dc0d39c4/conflict.rec").read_text()
        for name, content, text in [
            ("a.lesson", LESSON.encode(), "Größe <b>x</b>"),
            ("b.txt", LESSON.replace("teacher", "Mac").replace("\n", "\r").encode(), "text of the Mac"),
            (
                "c.lesson",
                LESSON.replace("teacher", "PC").replace("\n", "\r\n").encode("utf-16"),
                "text of the PC",
            ),
            ("d.lesson", LESSON.encode("latin-1"), "d.lesson is not UTF-8 text"),
            (
                "e.rec",
                recording.replace("\n", "\r\n").encode("utf-8-sig"),
                "e.rec: 50 steps; p and n step back and forth R0:",
            ),
            ("f.rec", recording[:-50].encode(), "the line was cut off"),
            ("long.lesson", LESSON.replace("put x 1", "burst 9999").encode(), "has more than 2000 commands"),
            ("g.csv", b"a,b\n", "g.csv is neither a recording nor a lesson"),
            ("h.rec", b"{" * 5_000_000, "h.rec exceeds the 4 MiB"),
        ]:
            (page.folder / name).write_bytes(content)
            page.drop(page.folder / name)
            page.see(text)


class Browser(Page):
    def test_it_follows_the_window_and_the_colours(self):
        page.open("#replicas=5")
        measured = "[panes.querySelector('section').textContent.length, Math.round(panes.querySelector('section:last-child').offsetTop / 16) + 1]"
        for size, cells in [(Device(1200, 830), [150, 38]), (DESKTOP, [160, 48])]:
            page.use(size)
            page.wait(cells, lambda cells=cells: page.value(measured) == cells)
            page.control("help")
        colours = "[getComputedStyle(document.body).backgroundColor, getComputedStyle(panes.querySelector('span')).color]"
        for scheme, background, text in [
            ("light", "255, 255, 255", "31, 35, 40"),
            ("dark", "13, 17, 23", "230, 237, 243"),
        ]:
            page.prefer(colors=scheme)
            expected = [f"rgb({background})", f"rgb({text})"]
            page.wait(scheme, lambda expected=expected: page.value(colours) == expected)

    def test_lines_join_and_every_sign_has_the_font_of_the_page(self):
        page.open("#replicas=5")
        top, bottom = page.place("┌ Dependencies"), page.place("┌ Trace")
        picture = Image.open(io.BytesIO(page.browser.get_screenshot_as_png())).convert("L")
        x, y = int(top["x"]), int(top["y"])
        brightest = lambda box: picture.crop(box).getextrema()[1]
        self.assertGreater(
            min(brightest((x - 2, at, x + 3, at + 1)) for at in range(y + 2, int(bottom["y"]) - 20)), 50
        )
        self.assertGreater(min(brightest((at, y - 2, at + 1, y + 3)) for at in range(200, 400)), 50)
        sources = "".join(it.read_text() for it in (ROOT / "crates/screens").glob("[sa]*/**/*.[rt][sx]*"))
        signs = "".join(sorted({it for it in sources if "\u2190" <= it <= "\u25ff"})) + "✓✗⣿"
        page.value("document.querySelector('#cells span').textContent = arguments[0]", signs)
        page.browser.get_screenshot_as_png()
        page.send("DOM.enable"), page.send("CSS.enable")
        document = page.send("DOM.getDocument")["root"]["nodeId"]
        node = page.send("DOM.querySelector", nodeId=document, selector="#cells span")
        self.assertEqual(
            {it["isCustomFont"] for it in page.send("CSS.getPlatformFontsForNode", **node)["fonts"]}, {True}
        )

    def test_the_mouse_clicks_selects_and_seeks(self):
        page.open("#replicas=3")
        start, end = page.place("Each instance"), page.place("appears here, with")
        page.drag({**start, "x": start["x"] - 3}, {**end, "x": end["x"] - 12})
        self.assertEqual(page.value("getSelection().toString()"), "Each instance")
        page.click("put x 1")
        page.see("5 steps 0 in flight")
        timeline = page.place("● #4")
        page.drag({**timeline, "x": 700}, {**timeline, "x": 30})
        page.see("LOOKING BACK")
        page.click("Metrics")
        self.assertEqual(page.control("Metrics").get_attribute("aria-current"), "true")

    def test_a_click_leaves_the_keys_at_the_field_and_a_wait_has_a_countdown(self):
        page.open("#replicas=5")
        page.enter("pause")
        log = page.place("at R1")
        page.drag(log, log)
        page.see("Command at R1")
        for line in ["put x 1", "crash R1", "run"]:
            page.enter(line)
        page.see("recovers R1.0 in")
        page.see("began a recovery")

    def test_paste_and_the_keyboards_of_other_languages(self):
        page.open("#replicas=3")
        page.value("navigator.clipboard.writeText('slow off\\r\\nput a 1\\r\\n')")
        page.send(
            "Input.dispatchKeyEvent",
            type="keyDown",
            key="v",
            code="KeyV",
            modifiers=CONTROL,
            commands=["paste"],
        )
        page.see("put a 1 = ok")
        page.press("put ")
        key("ö", "Semicolon", text="ö")
        page.press(" ")
        for composed, text in [("´", "é"), ("かん", "漢")]:
            page.send("Input.imeSetComposition", text=composed, selectionStart=0, selectionEnd=0)
            page.send("Input.insertText", text=text)
        # The keyboards of phones delete without a key.
        page.press("q ")
        for _ in range(2):
            page.value("document.execCommand('delete')")
        page.press(" ")
        self.assertTrue(key("@", "KeyQ", CONTROL | ALT))
        page.press("@")
        page.enter("R1")
        page.see("put ö é漢 = ok")
        page.press(Keys.ESCAPE)
        key("з", "KeyP")
        page.see("LOOKING BACK")

    def test_the_shortcuts_of_the_browser_stay(self):
        page.open("#replicas=3")
        shortcuts = [(it, CONTROL) for it in "sludcfw+"] + [
            ("l", META),
            ("ArrowLeft", ALT),
            ("F1", 0),
            ("F5", 0),
        ]
        self.assertEqual([it for it in shortcuts if not key(it[0], modifiers=it[1])], [])
        self.assertFalse(key("/"))

    def test_less_motion_means_no_demo(self):
        page.prefer(motion="reduce")
        page.open()
        page.see("type demo to play it")
        self.assertEqual(steps(), 0)

    def test_a_hidden_tab_rests(self):
        page.open("#replicas=3")
        page.enter("slow 3s")
        page.enter("put x 1")
        page.see("1 step 1 in flight")
        first = page.browser.current_window_handle
        page.browser.switch_to.new_window("tab")
        time.sleep(10)
        page.browser.close()
        page.browser.switch_to.window(first)
        time.sleep(0.3)
        self.assertLess(steps(), 3)
        page.see("put x 1 = ok")

    def test_it_says_that_it_loads_and_why_it_cannot(self):
        self.assertIn("Loading the monitor", (page.site / "index.html").read_text())
        page.browser.get((page.site / "index.html").as_uri())
        page.wait("the reason", lambda: "It needs a web server" in page.value("document.body.innerText"))
        page.complaints()

    def test_a_module_that_was_uploaded_in_part_is_named_as_corrupt(self):
        [module] = page.site.glob("*/monitor.bin")
        self.addCleanup(page.send, "Network.clearBrowserCache")
        self.addCleanup(module.write_bytes, module.read_bytes())
        module.write_bytes(module.read_bytes()[:100_000])
        page.send("Network.clearBrowserCache")
        page.browser.get(page.address)
        page.wait("the reason", lambda: "Its download is corrupt" in page.value("document.body.innerText"))

    def test_a_panic_shows_a_message(self):
        page.open()
        host = "import(`./${document.documentElement.dataset.build}/host.js`)"
        page.value(f"{host}.then((host) => host.call((monitor) => monitor.resize(65535, 65535)))")
        page.wait("the message", lambda: "The monitor has stopped" in page.value("document.body.innerText"))
        self.assertIn("panicked at", page.value("document.querySelector('[role=alert]').innerText"))
