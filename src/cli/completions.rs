//! `epaxos-tui completions`: prints completion scripts for shells.
//!
//! `clap_complete` generates the scripts. This module adds fixed choices that the generated scripts
//! omit, and stops offering file names for arguments that are not files.

use std::fmt::Write;

use clap::{Command, CommandFactory, ValueHint};
use clap_complete::Shell;

use crate::cli::arguments::Arguments;
use crate::cli::arguments::known_values::{EXPORTS, lessons_and_challenges, scenarios};

/// Returns the completion script for a shell.
pub(crate) fn script(shell: Shell) -> String {
    let mut command = without_files(Arguments::command());
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, NAME, &mut script);
    let script = String::from_utf8_lossy(&script).into_owned();
    match shell {
        Shell::Bash => bash(&script),
        Shell::Fish => fish(&script, &command),
        Shell::Zsh => zsh(&script),
        _ => script,
    }
}

/// Stops offering file names for arguments that are neither files nor have fixed choices, such as
/// numbers.
fn without_files(command: Command) -> Command {
    let command = command.mut_args(|argument| {
        let is_open = argument.get_action().takes_values()
            && argument.get_value_hint() == ValueHint::Unknown
            && argument.get_value_parser().possible_values().is_none();
        if is_open { argument.value_hint(ValueHint::Other) } else { argument }
    });
    command.mut_subcommands(without_files)
}

/// Corrects the Bash script. Bash splits words at `=`, and the generated script offers options in
/// place of arguments. For a program name with a hyphen, the generated script also uses two
/// different names for the same subcommands; this function unifies them.
fn bash(script: &str) -> String {
    let script = script.replace("epaxos__subcmd__tui__subcmd__", "epaxos__tui__subcmd__");
    script.replace("complete -F _epaxos__tui ", "complete -F _epaxos_tui_values ") + BASH
}

const BASH: &str = r#"
_epaxos_tui_values() {
    local name="$1" cur="$2" prev="$3" at=$COMP_CWORD candidate kept=()
    COMPREPLY=()
    # Bash 3, which macOS has, does not split FORMAT=FILE into words.
    [[ "${COMP_WORDS[at]#--export=}" == [!-]*=* ]] && return 0
    # The word after "=" is the value of an option, or FILE in --export=FORMAT=FILE.
    [[ "$prev" == "=" ]] && at=$((COMP_CWORD - 1))
    if [[ "${COMP_WORDS[at]}" == "=" ]]; then
        cur="${cur#=}"
        prev="${COMP_WORDS[at - 1]}"
        [[ "$prev" == -* ]] || return 0
    fi
    _epaxos__tui "$name" "$cur" "$prev"
    for candidate in "${COMPREPLY[@]}"; do
        [[ "$cur" == -* || "$candidate" != -* ]] && kept+=("$candidate")
    done
    COMPREPLY=("${kept[@]}")
    if [[ "$prev" == resume && "$cur" != -* ]]; then
        compopt -o filenames 2>/dev/null
        while IFS= read -r candidate; do
            [[ "$candidate" == "$cur"* ]] && COMPREPLY+=("$candidate")
        done < <("$name" resume --names 2>/dev/null; compgen -f -- "$cur")
    fi
    return 0
}
"#;

/// Corrects the Zsh script: completes FILE in `--export=FORMAT=FILE` and the names of runs, and offers files
/// where a lesson is expected.
fn zsh(script: &str) -> String {
    let exports = EXPORTS.join(" ");
    let export =
        format!("{{if compset -P \"*=\"; then _files; else compadd -S \"\" -- {exports}; fi}}");
    // With two colons, Zsh takes every word after the first lesson for a lesson, even an option.
    let script =
        script.replace("'*::lesson ", "'*:lesson ").replace("'*::scenario ", "'*:scenario ");
    let runs = r#"{compadd -- ${(f)"$(epaxos-tui resume --names 2>/dev/null)"}; _files}"#;
    let script = script.replace("the last run\\]:_files", &format!("the last run\\]:{runs}"));
    let lists: [Vec<_>; 2] = [lessons_and_challenges().collect(), scenarios().collect()];
    lists.iter().fold(script.replace(&format!("({exports})"), &export), |script, names| {
        let names = names.join(" ");
        script.replace(&format!("({names})"), &format!("{{compadd -- {names}; _files}}"))
    })
}

/// Corrects the Fish script: adds the fixed choices of positional arguments, and completes FILE in
/// `--export=FORMAT=FILE`.
fn fish(script: &str, command: &Command) -> String {
    let values = EXPORTS.map(|export| format!("{export}\\t''")).join("\n");
    let parsed = "    argparse -s (__fish_epaxos_tui_global_optspecs) -- $cmd 2>/dev/null\n";
    // argparse fails on an option without its value. Repeats the parse without the last word.
    let again = format!("{parsed}    or begin\n    set -e cmd[-1]\n{parsed}    end\n");
    let mut script = script.replace(&values, "(__fish_epaxos_tui_exports)").replace(parsed, &again);
    script.push_str(FISH);
    writeln!(script, "    string join \\n {}\nend", EXPORTS.join(" ")).expect("infallible");
    for subcommand in command.get_subcommands() {
        let name = subcommand.get_name();
        for argument in subcommand.get_positionals() {
            let Some(values) = argument.get_value_parser().possible_values() else { continue };
            let values: Vec<_> = values.map(|value| value.get_name().to_owned()).collect();
            let values = values.join(" ");
            // A lesson can also be a file.
            let files = if argument.get_value_hint() == ValueHint::AnyPath { "" } else { " -f" };
            writeln!(
                script,
                "complete -c {NAME} -n \"__fish_epaxos_tui_using_subcommand {name}\"{files} -a \"{values}\""
            )
            .expect("infallible");
        }
    }
    script
}

const FISH: &str = r"
complete -c epaxos-tui -n '__fish_epaxos_tui_using_subcommand resume' -a '(epaxos-tui resume --names 2>/dev/null)'
function __fish_epaxos_tui_exports
    set -l typed (string replace -r -- '^--export=' '' (commandline -ct))
    if string match -q -- '*=*' $typed
        set -l parts (string split -m 1 -- = $typed)
        string join \n -- $parts[1]=(__fish_complete_path $parts[2])
        return
    end
";

/// The name of the program.
const NAME: &str = "epaxos-tui";
