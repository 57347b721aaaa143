"""What the tests of the web page share. They need selenium, pillow, the page of .ci/page, and the program of `cargo build`."""

import atexit
import re
import unittest

from page_visitor import DESKTOP, TARGET, Visitor

PROGRAM = TARGET / "debug/epaxos-tui"

LESSON = "# Größe <b>x</b>\n\nAbout.\n\n## First\n\nA text of the teacher.\n\n> put x 1\n> settle\n"

STALE_READ = [
    "R1 receives R0's PreAccept",
    "R0 receives R1's PreAcceptReply",
    "A client sends get x to R2",
    "R0 receives R2's PreAccept",
    "R2 receives R0's PreAcceptReply",
]

page = Visitor()
atexit.register(page.leave)


def steps():
    return int(re.search(r"(\d+) steps?", page.screen())[1])


def share():
    """Returns the end of the link that the page shows, and closes its window."""
    page.click("Share")
    page.see("copied a link")
    link = page.value("document.querySelector('#window pre').textContent")
    page.click("close")
    assert link.startswith(page.address + "#"), link
    return link.removeprefix(page.address)


class Page(unittest.TestCase):
    def setUp(self):
        page.browser.get("about:blank")
        page.use(DESKTOP)
        page.prefer()
        self.forget()

    def forget(self):
        page.send("Storage.clearDataForOrigin", origin=page.origin, storageTypes="local_storage")

    def tearDown(self):
        self.assertEqual(page.complaints(), [])
