//! The list of commands in the help, by audience. clap has headings only for options.

use std::fmt::Write;

use clap::Command;

/// Replaces the list of commands in the help of the program. The manual pages and the completions omit
/// hidden commands, so they must not be made from the result.
pub(crate) fn with_audiences(program: Command) -> Command {
    let heading = *program.get_styles().get_header();
    let rows = rows(&program);
    let mut list = format!("{heading}Commands:{heading:#}\n");
    let mut audiences = AUDIENCES.iter().peekable();
    for (styled, plain) in rows.ansi().to_string().lines().zip(rows.to_string().lines()).skip(1) {
        let is_first = |name: &str| plain.starts_with(&format!("  {name} "));
        if let Some((audience, _)) = audiences.next_if(|(_, names)| is_first(names[0])) {
            writeln!(list, " {heading}{audience}{heading:#}").expect("infallible");
        }
        writeln!(list, "{styled}").expect("infallible");
    }
    let mut names = format!("{heading}Commands:{heading:#}");
    for (audience, commands) in AUDIENCES {
        write!(names, "\n  {audience:15}{}", commands.join(" ")).expect("infallible");
    }
    let template =
        "{about-with-newline}\n{usage-heading} {usage}\n\n{before-help}{all-args}{after-help}";
    let usage = "epaxos-tui [OPTIONS]\n       epaxos-tui <COMMAND>";
    let program = program.before_help(names).before_long_help(list.trim_end().to_owned());
    program.mut_subcommands(|it| it.hide(true)).override_usage(usage).help_template(template)
}

/// Lets clap align the commands, and wrap their descriptions to the terminal.
fn rows(program: &Command) -> clap::builder::StyledStr {
    let row = |name: &&'static str| {
        let about = program.find_subcommand(name).and_then(Command::get_about).cloned();
        Command::new(*name).about(about.unwrap_or_else(|| HELP.into()))
    };
    let rows = AUDIENCES.iter().flat_map(|(_, names)| *names).map(row);
    let list = Command::new("list").disable_help_subcommand(true).subcommands(rows);
    // clap would trim the indentation of the first line.
    list.help_template("Commands\n{subcommands}").render_help()
}

/// The description of the command that clap adds.
const HELP: &str = "Print this message, or the help of a command";

/// The headings, each with its commands.
const AUDIENCES: [(&str, &[&str]); 5] = [
    ("For learners", &["learn", "run", "resume", "replay"]),
    ("For teachers", &["film", "grade"]),
    (
        "For operators",
        &[
            "replica", "propose", "status", "attach", "members", "certs", "data", "backup",
            "restore",
        ],
    ),
    ("For research", &["check", "sim", "bench", "order"]),
    ("For all users", &["install-assets", "completions", "help"]),
];

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::arguments::Arguments;

    #[test]
    fn every_command_has_one_audience() {
        let mut program = Arguments::command();
        program.build();
        let offered = program.get_subcommands().filter(|it| !it.is_hide_set());
        let mut offered: Vec<_> = offered.map(Command::get_name).collect();
        let mut listed = AUDIENCES.map(|(_, names)| names).concat();
        offered.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, offered);
    }
}
