//! `epaxos-tui install-assets`: writes the manual pages and the shell completions.

use std::path::Path;

use clap::CommandFactory;
use clap_complete::Shell;
use clap_mangen::Man;

use crate::cli::arguments::Arguments;
use crate::cli::completions;
use crate::cli::files::write_folder;
use crate::cli::output::print;

/// Writes the files to the places below a prefix at which `man` and the shells look for them.
pub(crate) fn run(prefix: &Path) -> anyhow::Result<()> {
    let scripts = [
        (Shell::Bash, "bash-completion/completions/epaxos-tui"),
        (Shell::Zsh, "zsh/site-functions/_epaxos-tui"),
        (Shell::Fish, "fish/vendor_completions.d/epaxos-tui.fish"),
    ];
    let mut files =
        scripts.map(|(shell, file)| (file.to_owned(), completions::script(shell))).to_vec();
    let mut program = Arguments::command().disable_help_subcommand(true);
    program.build();
    let mut commands = vec![program];
    while let Some(mut command) = commands.pop() {
        commands.extend(command.get_subcommands().filter(|it| !it.is_hide_set()).cloned());
        // Without the indentation, `man` would join the lines of the examples.
        if let Some(examples) = command.get_after_help().map(ToString::to_string) {
            command = command.after_help(examples.replace('\n', "\n "));
        }
        let (manual, mut page) = (Man::new(command), Vec::new());
        manual.render(&mut page)?;
        files.push((format!("man/man1/{}", manual.get_filename()), String::from_utf8(page)?));
    }
    let (folder, count) = (prefix.join("share"), files.len());
    write_folder("install-assets", &folder, files)?;
    Ok(print(&format!("wrote {count} files to {}\n", folder.display()))?)
}
