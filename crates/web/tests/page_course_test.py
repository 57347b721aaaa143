"""Tests the web page as a course uses it: links in a chat, a frame in another site, several tabs, and updates."""

import os
import re
import shutil
import subprocess
from email.message import EmailMessage

from page_test_case import LESSON, PROGRAM, STALE_READ, Page, page, share, steps
from page_visitor import ROOT, SITE
from selenium.webdriver import ActionChains, Keys


def click(*labels):
    for label in labels:
        page.click(label)
        page.settle()


class Links(Page):
    def test_a_link_to_200_steps_of_the_demo_survives_a_chat(self):
        page.open()
        page.wait("200 steps", lambda: steps() >= 200)
        page.click("Pause")
        page.see("PAUSED")
        count = steps()
        link = share()
        self.assertLess(len(page.address + link), 2000)
        for changed in [
            f"{link}.",
            f"{link}?utm_source=x",
            f"?utm_source=x{link})",
            link.replace("&", "%26"),
        ]:
            page.open(changed)
            page.see(f"the link: {count} steps;")
            self.assertNotIn("! the link", page.screen())

    def test_a_link_keeps_the_lesson_its_step_and_the_own_branch(self):
        page.open("#lesson=1")
        click("continue", "three")
        at_step = share()
        page.enter(":crash R1")
        page.see("R1 DOWN")
        on_branch = share()
        self.setUp()
        page.open(at_step)
        page.see("step 2 of 7, score 0 of 4")
        page.see("Choose an answer.")
        page.open(on_branch)
        page.see("step 2 of 7")
        page.see("R1 DOWN")
        page.click("back to the lesson")
        page.see("Choose an answer.")

    def test_a_run_opens_without_its_lesson(self):
        page.open("#play")
        (page.folder / "mine.lesson").write_text(LESSON)
        page.drop(page.folder / "mine.lesson")
        page.see("A text of the teacher.")
        page.open(share())
        page.see("RECORDED")
        page.see("is missing on this page")


class Homework(Page):
    def test_two_wins_outlast_the_tab_and_get_their_marks(self):
        first = page.browser.current_window_handle
        page.browser.switch_to.new_window("tab")
        page.open("#lesson=1&step=7")
        click("continue", "start the challenge")
        for peer in ["R3", "R4"]:
            click(f"{peer} receives R0's PreAccept", f"R0 receives {peer}'s PreAcceptReply")
        click("Challenges", "◆ Challenge: A stale read", *STALE_READ, "real rule")
        page.browser.close()
        page.browser.switch_to.window(first)
        page.open("#challenges")
        page.click("copy to hand in")
        page.see("copied 5 lines")
        text = page.value("navigator.clipboard.readText()")
        mail = EmailMessage()
        mail["Subject"] = "Homework"
        mail.set_content(f"Grüße,\n\n{text}\n\nAda")
        inbox = page.folder / "inbox"
        inbox.mkdir()
        (inbox / "ada.eml").write_bytes(bytes(mail))
        page.open("#lesson=four-deliveries")
        click("hint", "hint", "solution", *["next move"] * 4)
        (inbox / "watcher.txt").write_text(page.address + share())
        marks = subprocess.run(
            [PROGRAM, "learn", "--check", inbox], capture_output=True, text=True, check=False
        )
        self.assertEqual(
            [" ".join(line.split()) for line in marks.stdout.splitlines()[:3]],
            ["submission four-deliveries stale-read points", "ada 1 1 2", "watcher 0 – 0"],
        )
        page.open(text.split()[-1].removeprefix(page.address))
        page.see("Solved in 5 moves.")

    def test_a_damaged_store_is_reported_and_kept(self):
        page.open("#replicas=3")
        self.addCleanup(page.value, "localStorage.clear()")
        keys = [f"epaxos-tui {name} /course/monitor/" for name in ["wins", "progress"]]
        for key in keys:
            page.value("localStorage.setItem(arguments[0], '{')", key)
        page.open("#replicas=5")
        page.enter("hand in")
        page.see("store of wins is damaged")
        page.open("#lesson=stale-read")
        click(*STALE_READ)
        page.see("is not stored")
        file = page.folder / "epaxos-wins.txt"
        file.unlink(missing_ok=True)
        page.click("copy to hand in")
        page.see(file.name)
        page.wait("the download", lambda: file.exists() and "stale-read, 5 moves:" in file.read_text())
        self.assertEqual([page.value("localStorage.getItem(arguments[0])", key) for key in keys], ["{", "{"])

    def test_a_teachers_file_has_its_name_its_lists_and_its_warnings(self):
        page.open("#play")
        file = page.folder / "week_1.lesson"
        file.write_text(LESSON.replace("A text", "Replicas = 3\n- **<i>A</i>** text"))
        page.drop(file)
        page.see("line 7: this line counts as text")
        click("close", "Lessons")
        page.value("location.hash = '#lesson=week_1'")
        page.see("• <i>A</i> text of the teacher.")


class Frames(Page):
    def embed(self, attributes=None):
        """Opens a long page of another site with the snippet of the manual, and enters the frame."""
        guide = (ROOT / "docs/teach/web-page.md").read_text()
        snippet = re.search(r"<iframe.*</iframe>", guide, re.DOTALL)[0]
        snippet = snippet.replace("https://example.org/epaxos/", page.address)
        if attributes is not None:
            snippet = re.sub('allow=".*?"', attributes, snippet)
        gap = '<p style="height: 2000px">'
        text = f'<!doctype html><link rel="icon" href="data:,"><input autofocus>{gap}</p>{snippet}{gap}'
        (page.folder / "course/week.html").write_text(text)
        page.send("Network.clearBrowserCache")
        page.browser.get(page.course)
        page.browser.switch_to.frame(0)

    def in_host(self, expression):
        page.browser.switch_to.default_content()
        value = page.value(expression)
        page.browser.switch_to.frame(0)
        return value

    def test_a_frame_leaves_the_focus_and_the_scrolling_to_its_host(self):
        self.embed()
        page.see("Lesson 1")
        self.assertEqual(self.in_host("[scrollY, document.activeElement.localName]"), [0, "input"])
        key = "getComputedStyle(arguments[0], '::before').content"
        self.assertEqual(page.value(key, page.control("continue")), "none")
        self.in_host("scrollTo(0, 1950)")
        page.settle()
        page.click("continue")
        page.wait("the key", lambda: page.value(key, page.control("three")) == '"b"')
        page.press("b", Keys.ENTER)
        page.see("step 3 of 7, score 1 of 4")
        click("Challenges", "Demo", "Free play")
        self.assertEqual(self.in_host("scrollY"), 1950)
        page.send("Input.dispatchMouseEvent", type="mouseWheel", x=600, y=350, deltaX=0, deltaY=100)
        page.wait("the host to scroll", lambda: self.in_host("scrollY") > 1950)

    def test_what_a_frame_without_permissions_says_is_true(self):
        self.embed('sandbox="allow-scripts allow-same-origin"')
        self.in_host("scrollTo(0, 1950)")
        page.settle()
        link = share()
        self.in_host("document.querySelector('input').focus({ preventScroll: true })")
        ActionChains(page.browser).key_down(Keys.CONTROL).send_keys("v").key_up(Keys.CONTROL).perform()
        self.assertEqual(self.in_host("document.querySelector('input').value"), page.address + link)
        page.value("void (document.execCommand = () => false)")
        page.click("Share")
        page.see("The browser refuses to copy; select this link")
        page.see(page.address + link)
        page.click("Free play")
        page.enter("export recording")
        page.see("unless this site blocks it")
        self.embed('sandbox="allow-scripts"')
        page.wait("the reason", lambda: "needs allow-same-origin" in page.value("document.body.innerText"))
        page.complaints()

    def test_it_says_if_it_cannot_store_answers(self):
        page.open("#lesson=1")
        self.assertNotIn("refuses to store", page.value("document.body.innerText"))
        page.value("void (Storage.prototype.setItem = () => { throw new Error('refused'); })")
        click("continue", "three", "continue")
        page.see("step 3 of 7, score 1 of 4")
        self.assertIn("refuses to store", page.value("document.body.innerText"))


class NothingIsLost(Page):
    def test_no_tab_erases_the_answers_of_another(self):
        switch = page.browser.switch_to.window
        page.open("#lesson=1")
        first = page.browser.current_window_handle
        page.browser.switch_to.new_window("tab")
        second = page.browser.current_window_handle
        self.addCleanup(lambda: (switch(second), page.browser.close(), switch(first)))
        page.open("#lesson=1")
        click("continue", "three", "continue")
        switch(first)
        page.see("step 1 of 7, score 1 of 4")
        click("continue", "continue", "it asks R3 instead of R2", "continue", "only R0")
        switch(second)
        page.see("Not quite. Two of five")
        click("continue", "continue", "they execute it at once", "continue", "continue", "continue")
        # A finished lesson opens again without the start of a new attempt.
        page.browser.refresh()
        page.see("Your score: 3 of 4")
        switch(first)
        page.click("back")
        page.browser.refresh()
        page.see("step 3 of 7, score 3 of 4")
        switch(second)
        page.click("start again")
        page.browser.refresh()
        page.see("step 1 of 7, score 0 of 4")

    def test_back_leads_to_where_the_visitor_was(self):
        page.open()
        click("Lessons", "1 The fast path", "continue", "three")
        for move, text in [
            (page.browser.back, "A conflict, and the slow path"),
            (page.browser.back, "Every replica leads commands"),
            (page.browser.forward, "A conflict, and the slow path"),
            (page.browser.forward, "step 2 of 7, score 1 of 4"),
        ]:
            move()
            page.see(text)
        page.open("#replicas=3")
        page.enter("put x 1")
        page.see("5 steps 0 in flight")
        link = share()
        page.enter("learn 2")
        page.see("Lesson 2")
        page.browser.back()
        page.see("3 replicas ▶ SLOW 400ms 5 steps")
        page.open(link)
        click("Back", "Challenges")
        page.browser.back()
        page.see("RECORDED after #3")

    def test_own_steps_survive_back_and_a_reload(self):
        page.open("#lesson=stale-read")
        click(*STALE_READ[:2], "Lessons", "1 The fast path")
        page.enter(":crash R1")
        page.see("R1 DOWN")
        page.click("Challenges")
        for move, text in [
            (page.browser.back, "R1 DOWN"),
            (page.browser.back, "A conflict, and the slow path"),
            (page.browser.back, "2 moves, par 5"),
            (page.browser.refresh, "2 moves, par 5"),
        ]:
            move()
            page.see(text)
        click(*STALE_READ[2:], "lessons")
        page.see("A stale read 5 moves")
        page.open("#lesson=1&step=6")
        page.click("continue")
        page.browser.refresh()
        page.see("step 7 of 7")

    def test_back_to_a_link_keeps_the_run_that_has_followed_it(self):
        page.open("#replicas=3")
        page.open(share())
        page.click("Free play")
        page.enter("crash R2")
        page.see("R2 DOWN")
        page.browser.back()
        page.see("RECORDED")
        page.browser.forward()
        page.see("R2 DOWN")

    def test_an_update_runs_whole_although_the_cache_has_every_file(self):
        original = shutil.copytree(page.site, page.folder / "original")
        self.addCleanup(lambda: (shutil.rmtree(page.site), original.rename(page.site)))
        self.addCleanup(page.send, "Network.clearBrowserCache")
        page.send("Network.clearBrowserCache")
        # A browser trusts an old file for long, and the server calls it unchanged as long as its date is.
        for number, visit in enumerate([page.open, page.browser.refresh, page.open]):
            [old] = page.site.glob("build-*")
            new = old.rename(page.site / f"build-{number}")
            index = page.site / "index.html"
            index.write_text(index.read_text().replace(old.name, new.name))
            for file in page.site.rglob("*"):
                os.utime(file, (1_500_000_000, 1_500_000_000))
            visit()
            page.see("replicas")
            loaded = page.value("performance.getEntriesByType('resource').map((entry) => entry.name)")
            others = {name for name in loaded if new.name not in name}
            self.assertLessEqual(others, {page.address, page.address + "lessons.txt"})
            self.assertIn(f"{page.address}{new.name}/monitor.bin", loaded)
            self.assertEqual(page.browser.current_url, page.address)
        # An index from the cache may ask for files that are gone.
        page.complaints()

    def test_the_site_has_only_common_types_of_files(self):
        built = [file for file in SITE.rglob("*") if file.is_file()]
        self.assertEqual({file.suffix for file in built}, {".html", ".css", ".js", ".txt", ".woff2", ".bin"})
