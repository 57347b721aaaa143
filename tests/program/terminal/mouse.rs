//! The main job with a mouse alone.

use crate::support::terminal::Terminal;

const END_OF_FRAME: &[u8] = b"\x1b[?2026l";

impl Terminal {
    /// Starts the monitor as a newcomer has it: at the prompt.
    fn for_mouse(columns: u16, rows: u16) -> Self {
        let mut terminal = Self::without_settings(columns, rows);
        terminal.keys("epaxos-tui --theme dark\r");
        terminal.wait("Overview");
        terminal
    }

    /// Returns the column and the row of the lowest place with a text, counted from 0.
    pub(super) fn place_of(&self, text: &str) -> (usize, usize) {
        let place = std::cell::Cell::new(None);
        self.wait_until(text, |screen| {
            let rows = screen.rows(0, screen.size().1.into()).enumerate();
            let found =
                rows.filter_map(|(y, row)| Some((row[..row.find(text)?].chars().count(), y)));
            // In the middle of a frame, the lower rows are still those of the previous one.
            let is_whole = self.written.lock().expect("the output").ends_with(END_OF_FRAME);
            let found = found.last().filter(|_| is_whole);
            place.replace(found) == found && found.is_some()
        });
        place.get().expect("the wait has ended")
    }

    fn click_at(&mut self, (x, y): (usize, usize)) {
        self.keys(&format!("\x1b[<0;{0};{1}M\x1b[<0;{0};{1}m", x + 1, y + 1));
    }

    fn click(&mut self, text: &str) {
        self.click_at(self.place_of(text));
    }

    /// Clicks a text, and waits for the command that it stands for, and for its effect.
    fn click_for(&mut self, text: &str, command: &str, effect: &str) {
        self.click(text);
        self.wait(&format!("Your click: {command}"));
        self.wait(effect);
    }

    fn select(&mut self, text: &str, thing: &str) {
        let (x, y) = self.place_of(text);
        self.click_at((x + 2, y));
        self.wait(&format!(" {thing}: "));
    }
}

#[test]
fn the_main_job_needs_no_key() {
    for (columns, rows) in [(120, 40), (80, 24)] {
        let mut terminal = Terminal::for_mouse(columns, rows);
        terminal.click_for("write a value", "put x 1", "put x 1 = ok");
        terminal.select("  at R3", "R3");
        terminal.click_for("write  read", "put x 2 @R3", "put x 2 = ok");
        terminal.click_for("read  conflict", "get x @R3", "get x = 2");
        terminal.wait(" 0 in flight");
        terminal.click_for("[<]", "slow 100ms", "SLOW 100ms");
        terminal.click_for("[>]", "slow off", "▶ RUN");
        terminal.click_for("[Space] pause", "pause", "PAUSED");
        terminal.click_for("conflict  c", "put x 3 @R4", "Deliverable");

        terminal.wait("4 messages");
        let (x, y) = terminal.place_of("┌ Deliverable");
        terminal.click_at((x + 4, y + 4));
        terminal.wait(" R3-");
        terminal.click_for("Enter deliver", "deliver R3-", "differs: adds R4.");
        terminal.click_at((x + 4, y + 3));
        terminal.wait(" R4-");
        terminal.click_for("drop  duplicate", "drop R4-", "3 messages");
        terminal.click_for("[Space] play", "run", "▶ RUN");
        // The dropped request is repeated after a timeout, and only then can both writes execute.
        terminal.wait_until("both writes are executed", |screen| {
            let text = screen.contents();
            ["X put x 3", "X put x 4"].iter().all(|entry| text.matches(entry).count() == 5)
        });

        terminal.select("  at R1", "R1");
        terminal.wait("why  ");
        terminal.click_for("why  ", "why", "Why did");
        terminal.click("Esc close");
        terminal.wait_gone("┌ Why ─");
        terminal.click_for("[,] back", "back", "BACK");
        terminal.click_for("[$] now", "now", "▶ RUN");

        terminal.select("  at R3", "R3");
        terminal.click_for("crash", "crash R3", "R3 DOWN");
        terminal.click_for("restart", "restart R3", "conflict  crash");

        terminal.click("7 Faults");
        terminal.wait("[7 Faults]");
        terminal.click_for("cut  ", "cut R0 R1", "R0→R1 cut");
        terminal.click_for("uncut", "uncut R0 R1", "no faults");
    }
}

#[test]
#[ignore = "long"]
fn long_the_stage_needs_no_key() {
    let mut terminal = Terminal::for_mouse(120, 40);
    terminal.click_for("see the messages move", "stage", "leave stage");
    terminal.select("╭ R4", "R4");
    terminal.click_for("conflict  c", "slow; put x 1 @R0; put x 2 @R4", "R4 asked R0 and R1.");
    terminal.wait(" knew a conflict, put x 1, ");
    terminal.wait("executed it");

    let ((left, row), (right, _)) = (terminal.place_of("╭ R3"), terminal.place_of("╭ R2"));
    terminal.click_at((left.midpoint(right) + 16, row + 2));
    terminal.wait("link R2 R3: cut");
    terminal.click_for("cut", "cut R2 R3; cut R3 R2", "link R2 R3: heal");
    terminal.wait("2 links cut");
    terminal.click_for("heal", "heal R2 R3; heal R3 R2", "link R2 R3: cut");
}
