//! Default settings lose no data, let nobody in, report no wrong result, and agree with the tools around the program.

mod access;
mod data;
mod outside;
mod results;
mod typed;

use std::process::Command;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, program_path};

impl ProcessCluster {
    /// Starts a command in the folder of the configuration.
    fn spawn(&self, line: &str) -> Process {
        let mut command = Command::new(program_path());
        Process::spawn(command.current_dir(self.folder.path()).args(line.split(' ')))
    }

    fn piped(&self, line: &str, input: &str) -> assert_cmd::assert::Assert {
        let mut command = self.command(line);
        command.env("XDG_STATE_HOME", self.folder.path()).write_stdin(input).assert()
    }

    fn write_file(&self, name: &str, text: &str) {
        std::fs::write(self.folder.path().join(name), text).unwrap();
    }

    fn read_file(&self, name: &str) -> String {
        std::fs::read_to_string(self.folder.path().join(name)).unwrap()
    }
}
