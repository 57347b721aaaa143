"""Tests that everybody can use the web page: on any screen, by touch, by keys, and through its accessibility tree."""

import importlib.metadata
import re

from page_test_case import LESSON, STALE_READ, Page, page
from page_visitor import DESKTOP, LAPTOP, PHONE, SIDEWAYS, ZOOMED, Device, middle
from selenium.webdriver import ActionChains, Keys

AXE = importlib.metadata.distribution("axe-playwright-python").locate_file("axe_playwright_python/axe.min.js")

VIOLATIONS = """
axe.run({ runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"], resultTypes: ["violations"] })
  .then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html.slice(0, 150)}`)))
""".strip()

# Collects the text that appears in polite live regions.
LISTEN = """
(window.heard = []) && new MutationObserver((changes) => {
  const added = changes.flatMap(({ addedNodes }) => [...addedNodes]);
  heard.push(...added.filter((node) => node.closest?.("[aria-live]")?.ariaLive === "polite").map((node) => node.textContent));
}).observe(document.body, { childList: true, subtree: true })
""".strip()

SMALLEST_FONT = """
Math.min(...[...document.querySelectorAll(arguments[0])].map((own) => parseFloat(getComputedStyle(own).fontSize)))
""".strip()

# How far the end of each row is from the edge of its pane, in pixels.
SHIFTS = """
[...document.querySelectorAll("#cells div")]
  .map((row) => Math.abs(row.lastChild.getBoundingClientRect().right - row.getBoundingClientRect().right))
""".strip()


def nodes(role):
    """Returns the nodes of the accessibility tree that have a role."""
    tree = page.send("Accessibility.getFullAXTree")["nodes"]
    return [node for node in tree if not node["ignored"] and node["role"]["value"] == role]


def names(role):
    return [node["name"]["value"] for node in nodes(role)]


def activate(name, role="button"):
    """Finds a control by its role and name, and activates it as a screen reader does."""
    page.wait(name, lambda: name in names(role))
    node = next(node for node in nodes(role) if node["name"]["value"] == name)
    target = page.send("DOM.resolveNode", backendNodeId=node["backendDOMNodeId"])["object"]["objectId"]
    page.send(
        "Runtime.callFunctionOn",
        objectId=target,
        functionDeclaration="function () { this.focus(); this.click(); }",
    )


def hear(text):
    page.wait(f"the announcement {text}", lambda: text in " ".join(page.value("heard")))


def find(selector):
    return page.browser.find_element("css selector", selector)


def is_in_view(element):
    box = page.value("arguments[0].getBoundingClientRect().toJSON()", element)
    width, height = page.value("[innerWidth, innerHeight]")
    return 0 <= box["left"] < box["right"] <= width and 0 <= box["top"] < box["bottom"] <= height


def focused():
    return page.value("document.activeElement.id || document.activeElement.textContent")


def tab_to(name, is_back=False):
    for _ in range(50):
        if focused() == name:
            return
        keys = ActionChains(page.browser, duration=0)
        (keys.key_down(Keys.SHIFT) if is_back else keys).send_keys(Keys.TAB).key_up(Keys.SHIFT).perform()
    raise AssertionError(f"Tab does not reach {name}, and has come to {focused()}")


class FirstScreen(Page):
    def test_the_stage_a_sentence_and_the_controls_are_in_view(self):
        for device in [DESKTOP, LAPTOP, PHONE, SIDEWAYS]:
            with self.subTest(device):
                page.use(device)
                page.open()
                page.see("Every replica leads commands")
                page.settle()
                for label in ["Lessons", "Challenges", "Free play", "Pause", "Slower", "Faster", "Share"]:
                    self.assertTrue(is_in_view(page.control(label)), label)
                for selector in ["#about p", "[aria-label=Cluster]", "#message"]:
                    self.assertTrue(is_in_view(find(selector)), selector)
                self.assertEqual(len(set(re.findall(r"R\d", find("[aria-label=Cluster]").text))), 5)
                self.assertNotIn("Trace", page.screen())

    def test_the_controls_steer_the_demo_and_lead_on(self):
        page.use(LAPTOP)
        page.open()
        page.see("load 1/s")
        for label, text in [
            ("Slower", "SLOW 800ms"),
            ("Pause", "PAUSED"),
            ("Play", "SLOW 800ms"),
            ("Faster", "SLOW 400ms"),
        ]:
            page.click(label)
            page.see(text)
            self.assertEqual(find("#places [aria-current]").text, "Demo")
        page.click("Share")
        page.see("copied a link")
        page.press(Keys.ESCAPE)
        page.settle()
        self.assertEqual((names("dialog"), find("#places [aria-current]").text), ([], "Demo"))
        page.click("Challenges")
        page.see("A stale read")
        self.assertNotIn("The fast path", page.screen())
        page.click("Free play")
        page.see("0 steps")
        page.settle()
        self.assertTrue(is_in_view(find("[aria-label=Cluster]")))

    def test_the_controls_of_the_player_keep_their_places(self):
        places = "[...playback.querySelectorAll('button')].map(it => [it.offsetLeft, it.offsetTop, it.offsetWidth])"
        for device in [LAPTOP, PHONE]:
            page.use(device)
            page.open("#replicas=3")
            page.click("put x 1")
            page.see("5 steps")
            first = page.value(places)
            for label, text in [
                ("Back", "#3"),
                ("Back", "#2"),
                ("Slower", "1 step"),
                ("Play", "PLAY"),
                ("Now", "SLOW"),
            ]:
                page.click(label)
                page.see(text)
                self.assertEqual(page.value(places), first, label)

    def test_the_invitation_to_free_play_is_whole_on_a_phone(self):
        page.use(PHONE)
        page.open()
        page.see("load 1/s")
        page.tap("Free play")
        page.see("to write a value")
        self.assertEqual(page.value("narration.scrollHeight - narration.clientHeight"), 0)

    def test_the_main_job_by_touch_alone(self):
        for device in [PHONE, SIDEWAYS]:
            page.use(device)
            page.open()
            for label, text in [
                ("Free play", "0 steps"),
                ("Pause", "PAUSED"),
                ("put x 1", "R0 proposes put x 1"),
                ("Step", "R1 pre-accepts"),
                ("Step", "R2 pre-accepts"),
                ("Step", "if R2-0 is delivered"),
                ("Step", "put x 1 = ok"),
                ("Why", "take the fast path?"),
                ("close", "PAUSED"),
                ("Back", "◄"),
                ("Now", "PAUSED"),
            ]:
                page.tap(label)
                page.see(text)
            page.touch(page.place("R3"))
            self.assertTrue(is_in_view(page.control("crash")))
            page.tap("crash")
            page.see("R3 DOWN")
            # The keyboard of the phone has stayed closed.
            self.assertNotEqual(focused(), "field")


class Picture(Page):
    def test_a_phone_sees_the_cluster_at_every_move(self):
        for device in [PHONE, SIDEWAYS]:
            page.use(device)
            page.open("#challenges")
            self.assertFalse(find("#field").is_displayed())
            page.tap("◆ Challenge: A stale read")
            for move in STALE_READ:
                page.tap(move)
                self.assertTrue(is_in_view(find("[aria-label=Cluster]")), move)
                self.assertNotIn("Deliverable", page.screen())
            self.assertIn("Solved in 5 moves.", find("#lesson .paragraph").text)
            self.assertTrue(is_in_view(find("#lesson .paragraph")))
            self.assertFalse(find("#tabs").is_displayed())

    def test_a_step_plays_with_lines_and_plays_again(self):
        count = "document.querySelectorAll(arguments[0]).length"
        page.open("#lesson=3&step=3")
        for _ in range(2):
            page.control("Pause")
            page.control("Play")
            self.assertEqual([page.value(count, own) for own in [".box", ".disc", ".edge"]], [5, 4, 2])
            self.assertNotRegex(find("#cells").text, "[\u2801-\u28ff]")
            page.click("Play")

    def test_a_tap_on_more_scrolls_and_does_not_choose_the_answer_behind_it(self):
        page.use(PHONE)
        page.open("#lesson=1&step=3")
        page.settle()
        box = page.value("lesson.getBoundingClientRect().toJSON()")
        page.touch({"x": box["right"] - 45, "y": box["bottom"] - 15})
        page.wait("the text to scroll", lambda: page.value("lesson.scrollTop"))
        self.assertIn("Choose an answer.", page.screen())

    def test_two_taps_on_a_message_deliver_it(self):
        page.use(PHONE)
        page.open("#lesson=stale-read")
        page.wait("the message", lambda: page.value("document.querySelector('.letter')"))
        for text in ["if R0-0 is delivered", "1 move, par 5"]:
            page.settle()
            page.touch(
                middle(page.value("document.querySelector('.letter').getBoundingClientRect().toJSON()"))
            )
            page.see(text)


class Words(Page):
    def test_a_lesson_has_headings_and_sentences_that_the_search_finds(self):
        page.prefer(motion="reduce")
        page.open("#lesson=1&step=2")
        page.settle()
        self.assertEqual(
            names("heading"), ["Egalitarian Paxos", "Lesson 1: The fast path", "A client asks R0"]
        )
        self.assertLessEqual({"Cluster", "Logs"}, set(names("region")))
        self.assertLess(len(names("StaticText")), 150)
        self.assertNotRegex("".join(names("StaticText")), "[│─\u2800-\u28ff]")
        for text in [
            "A client asks R0 to write x. R0 puts the command into a new instance, R0.0: slot 0",
            "R0.0 P put x 1",
        ]:
            self.assertTrue(page.value("find(arguments[0], true, false, true)", text), text)

    def test_wide_characters_shift_nothing(self):
        page.prefer(motion="reduce")
        page.open("#lesson=1&step=2")
        page.settle()
        before = find("#cells").text
        file = page.folder / "wide.lesson"
        text = LESSON.replace("A text of the teacher.", "没有领导者。" * 30)
        commands = "pause\n> put 颜色 蓝\n> put 🙂 שלום\n> put e\u0301 क"
        file.write_text(text.replace("put x 1\n> settle", commands))
        page.drop(file)
        page.see("没有领导者。" * 30)
        self.assertIn("颜色", find("#cells").text)
        self.assertLess(max(page.value(SHIFTS)), 1.5)
        page.value("location.hash = '#lesson=1'")
        page.wait("the same screen", lambda: find("#cells").text == before)
        self.assertLess(max(page.value(SHIFTS)), 1.5)


class Access(Page):
    def test_lesson_1_through_the_accessibility_tree_alone(self):
        page.open()
        page.value(LISTEN)
        activate("Lessons", "link")
        activate("1 The fast path")
        for answer, explanation in [
            ("three", "Right. With five replicas, a fast quorum"),
            ("it asks R3 instead of R2", "Not quite. Two of five"),
            ("only R0", "Right. R0 is the first"),
            ("they execute it at once", "Right. A Commit carries"),
        ]:
            activate("continue")
            activate(answer)
            hear(explanation)
            self.assertEqual(focused(), "lesson")
        for _ in range(3):
            activate("continue")
        hear("A client asks R4 to read x.")
        self.assertIn("The end. Your score: 3 of 4", names("heading"))

    def test_a_challenge_and_the_prompt_through_the_accessibility_tree(self):
        page.open("#lesson=stale-read")
        page.value(LISTEN)
        for move in STALE_READ:
            activate(move)
        hear("✓ put x 1 is answered")
        hear("Solved in 5 moves.")
        activate("Free play", "link")
        activate("Command at R0", "textbox")
        page.enter("pot x 1")
        hear("unknown command")
        self.assertEqual(find("#field").get_attribute("aria-invalid"), "true")
        page.enter("put x 1")
        hear("R0 asked R1 and R2.")
        hear("put x 1 = ok")
        self.assertEqual(" ".join(page.value("heard")).count("R0 asked R1 and R2."), 1)
        page.press("?", "bookm")
        hear("bookmark: ")
        page.press("zz")
        hear("No available command matches.")

    def test_tab_leaves_the_monitor_in_both_directions(self):
        for fragment, keys in [
            ("", ""),
            ("#replicas=5", "re"),
            ("#play", "?"),
            ("#lesson=1", ""),
            ("#lesson=stale-read", "w"),
        ]:
            with self.subTest(fragment):
                page.open(fragment)
                page.press(keys)
                tab_to("Licenses")
                tab_to("Demo", is_back=True)
                tab_to("Licenses")
                self.assertEqual(page.browser.current_url, page.address + fragment)

    def test_tab_completes_and_the_field_edits_as_any_other(self):
        page.open("#replicas=3")
        page.press("cra", Keys.TAB, " R1", Keys.ENTER)
        page.see("R1 DOWN")
        page.press("restat R1", Keys.LEFT * 4, "r", Keys.ENTER)
        page.wait("the restart", lambda: "R1 DOWN" not in page.screen())
        page.press(Keys.UP)
        self.assertEqual(find("#field").get_property("value"), "restart R1")

    def test_the_focus_stays_on_a_button_and_returns_from_a_window(self):
        page.open("#lesson=stale-read")
        tab_to("hint")
        page.press(Keys.ENTER)
        page.see("Hint 1:")
        self.assertEqual(focused(), "hint")
        tab_to("Why")
        page.press(Keys.ENTER)
        self.assertEqual((focused(), names("dialog")), ("window", ["Why"]))
        page.press(Keys.ESCAPE)
        self.assertEqual(focused(), "Why")
        # Outside of the monitor, a letter is no shortcut.
        tab_to("Licenses")
        page.press("w")
        page.settle()
        self.assertEqual(names("dialog"), [])

    def test_in_a_small_window_the_result_of_a_key_comes_into_view(self):
        page.use(ZOOMED)
        page.open("#lesson=2")
        for key, selector in [
            ("w", "#window h2"),
            (Keys.ESCAPE, "#lesson h2"),
            (":", "#field"),
            (Keys.ESCAPE, "#lesson h2"),
            (Keys.ENTER, "#message"),
        ]:
            page.press(key)
            self.assertTrue(is_in_view(find(selector)), selector)
        page.value("scrollTo(0, 0)")
        page.press(Keys.PAGE_DOWN)
        page.wait("the page to scroll", lambda: page.value("scrollY"))
        self.assertIn("Choose an answer.", page.screen())

    def test_letters_grow_with_the_zoom_and_nothing_scrolls_sideways(self):
        for device in [*(Device(1280 // zoom, 1024 // zoom, zoom) for zoom in [1, 2, 3, 4]), PHONE, SIDEWAYS]:
            page.use(device)
            for fragment in ["#lesson=1&step=2", "#lesson=stale-read"]:
                with self.subTest(device=device, fragment=fragment):
                    page.open(fragment)
                    self.assertEqual(page.value(SMALLEST_FONT, "#lesson .paragraph, #field"), 16)
                    self.assertAlmostEqual(page.value(SMALLEST_FONT, "main *"), 13.3, places=1)
                    # The spacing of text that WCAG 1.4.12 lets a reader choose.
                    page.value(
                        "document.body.style = 'letter-spacing: .12em; word-spacing: .16em; line-height: 1.5'"
                    )
                    for selector in ["html", "#lesson"]:
                        self.assertEqual(
                            page.value("arguments[0].scrollWidth - arguments[0].clientWidth", find(selector)),
                            0,
                        )

    def test_axe_finds_no_violation(self):
        for device, colors in [(LAPTOP, "dark"), (DESKTOP, "light"), (PHONE, "light"), (ZOOMED, "dark")]:
            self.setUp()
            page.use(device)
            page.prefer(colors)
            page.open()
            page.browser.execute_script(AXE.read_text())
            for labels in [
                ["Pause"],
                ["Lessons"],
                ["1 The fast path", "continue"],
                ["two"],
                ["Challenges", "◆ Challenge: A stale read", "hint"],
                ["Why"],
                [*STALE_READ, "Share"],
                ["close", "copy to hand in"],
                ["Free play"],
                ["help"],
            ]:
                for label in labels:
                    page.click(label)
                page.settle()
                with self.subTest(device=device, labels=labels):
                    self.assertEqual(page.value(VIOLATIONS), [])
