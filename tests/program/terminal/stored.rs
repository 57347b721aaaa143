//! The monitor with a data folder.

use tempfile::TempDir;

use super::Terminal;

#[test]
fn the_monitor_continues_from_its_data_folder() {
    let folder = TempDir::new().expect("a folder");
    let data = folder.path().join("data");
    let options = format!("--replicas 3 --data {}", data.display());
    let mut terminal = Terminal::with_monitor(120, 40, &options);
    terminal.wait("DATA ON DISK");
    terminal.command("put colour blue");
    terminal.wait("put colour blue = ok");
    terminal.command("crash R1");
    terminal.wait("R1 DOWN");
    terminal.command("restart R1");
    terminal.wait_gone("R1 DOWN");
    terminal.quit();
    terminal.check_restored();

    let mut terminal = Terminal::with_monitor(190, 40, &options);
    terminal.wait("R2 restart");
    terminal.keys("5");
    terminal.wait("colour");
    terminal.wait("blue");
    terminal.command("put colour green");
    terminal.wait("green");
    // Looks at the start of the run, and returns.
    terminal.command("goto #2");
    terminal.wait("LOOKING BACK");
    terminal.wait("blue");
    terminal.keys("1");
    terminal.wait("loads its stored state");
    terminal.keys("5$");
    terminal.wait_gone("LOOKING BACK");
    terminal.wait("green");
    // The graph lacks the earlier write, whose place in the order is unknown.
    terminal.keys("1");
    terminal.wait("depends on earlier instances");
    terminal.quit();
    terminal.check_restored();

    // The program explains the problem before it opens the screen.
    terminal.keys(&format!("clear; epaxos-tui --data {}; echo status $?\r", data.display()));
    terminal.wait("the data belongs to R0 of 3 replicas, not to R0 of 5");
    terminal.wait("status 1");
}
