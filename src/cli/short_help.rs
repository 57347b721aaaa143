//! What `-h` shows: the main options of a command, on one screen. `--help` has the others, and the examples.

use clap::{Arg, Command};

/// The options in `-h`, for each command that has too many for one screen.
const MAIN_OPTIONS: &[(&str, &[&str])] = &[
    ("epaxos-tui", &["replicas", "paused"]),
    ("run", &["json", "check", "attach", "replicas", "data"]),
    ("attach", &["config", "read-only", "start", "tls-ca", "tls-cert", "tls-key"]),
    ("replica", &["id", "config", "data", "join", "tls-ca", "tls-cert", "tls-key"]),
    ("propose", &["config", "at"]),
    ("members", &["config", "json", "tls-ca", "tls-cert", "tls-key"]),
    ("backup", &["config", "data", "timeout", "tls-ca", "tls-cert", "tls-key"]),
    ("certs", &["config", "client", "id", "host", "renew", "days"]),
    ("check", &["initial", "json", "plot", "open"]),
    ("resume", &["list", "typed", "plain"]),
    ("film", &["output", "columns", "rows", "light", "replicas"]),
    ("replay", &["check", "live", "plain"]),
    ("learn", &["list", "check", "csv", "export", "plain"]),
    ("grade", &["starter", "test", "submissions"]),
    ("sim", &["seeds", "seed", "replicas", "json", "record"]),
    ("bench", &["replicas", "in-flight", "conflict", "duration"]),
];

/// Leaves the other options and the examples to `--help`, also in each subcommand.
pub(crate) fn with_short_help(command: Command) -> Command {
    let main = MAIN_OPTIONS.iter().find(|(name, _)| *name == command.get_name());
    let mut command = command.mut_subcommands(with_short_help);
    let examples = command.get_after_help().cloned();
    if let Some((_, main)) = main {
        let is_minor = |option: &Arg| option.get_long().is_some_and(|name| !main.contains(&name));
        command = command.mut_args(|option| {
            let is_hidden = is_minor(&option);
            option.hide_short_help(is_hidden)
        });
    }
    let pointer = match (main, &examples) {
        (None, None) => return command,
        (None, Some(_)) => "--help has examples.",
        (Some(_), None) => "--help has more options.",
        (Some(_), Some(_)) => "--help has more options, and examples.",
    };
    command.after_help(pointer).after_long_help(examples.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::arguments::Arguments;
    use crate::cli::command_groups::with_audiences;

    fn too_long(command: &mut Command) -> Vec<String> {
        let help = command.render_help().to_string();
        let mut helps: Vec<_> = command.get_subcommands_mut().flat_map(too_long).collect();
        // The last row has the prompt of the shell.
        helps.extend((help.lines().count() > 23).then_some(help));
        helps
    }

    #[test]
    fn each_short_help_fits_80_columns_and_24_rows() {
        let mut program = with_audiences(with_short_help(Arguments::command())).term_width(80);
        program.build();
        let helps = too_long(&mut program);
        assert!(helps.is_empty(), "{}", helps.join("\n"));
    }

    #[test]
    fn the_main_options_exist() {
        let program = Arguments::command();
        for (name, options) in MAIN_OPTIONS {
            let command = program.find_subcommand(name).unwrap_or(&program);
            assert_eq!(command.get_name(), *name);
            for option in *options {
                let exists = command.get_arguments().any(|own| own.get_long() == Some(option));
                assert!(exists, "{name} --{option}");
            }
        }
    }
}
