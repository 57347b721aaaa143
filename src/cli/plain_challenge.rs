//! `learn CHALLENGE --plain`: a challenge as lines of text, for screen readers.

use std::io;

use crate::cli::plain::{is_quit, print_lines, steps};
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::observe::count::counted;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_protocol::id::ReplicaId;

/// Plays the lines of standard input, until the challenge is solved or the input ends.
pub(super) fn play(start: &Attempt) -> anyhow::Result<()> {
    let challenge = start.challenge();
    let words = "Type a move, a question such as why R0.0, undo, hint or quit.".to_owned();
    print_lines([challenge.opening().title.clone(), challenge.situation(), words])?;
    print_lines(standing(start))?;
    let solution = steps(start.solution()?.view(), start.view().log.len()).collect::<Vec<_>>();
    let mut hints = challenge.hints().iter();
    let mut earlier = Vec::new();
    let mut attempt = start.clone();
    for line in io::stdin().lines() {
        let line = line?;
        let said = match line.trim() {
            word if is_quit(word) => break,
            "hint" | "solution" => match hints.next() {
                Some(hint) => vec![format!("Hint: {hint}")],
                None => {
                    [&[format!("Solution: {}", challenge.explanation())], &solution[..]].concat()
                }
            },
            "undo" => {
                attempt = earlier.pop().unwrap_or(attempt);
                standing(&attempt)
            }
            line => perform(line, &mut attempt, &mut earlier)
                .unwrap_or_else(|error| vec![format!("Error: {error}")]),
        };
        print_lines(said)?;
        if attempt.is_solved() {
            break;
        }
    }
    Ok(())
}

/// Executes a command, and adds the attempt before a move to `earlier`. Returns the lines to print.
fn perform(
    line: &str,
    attempt: &mut Attempt,
    earlier: &mut Vec<Attempt>,
) -> Result<Vec<String>, String> {
    let Some(command) = ScriptCommand::parse(line).map_err(|error| error.to_string())? else {
        return Ok(Vec::new());
    };
    if command.is_read_only() {
        return attempt.ask(&command);
    }
    let before = attempt.clone();
    attempt.play(&command, ReplicaId(0))?;
    let said = steps(attempt.view(), before.view().log.len()).chain(standing(attempt)).collect();
    earlier.push(before);
    Ok(said)
}

/// Describes the goal, and the moves that are possible or the end of the attempt.
fn standing(attempt: &Attempt) -> Vec<String> {
    let part = |(text, holds)| format!("Goal, {}: {text}.", if holds { "reached" } else { "open" });
    let mut lines: Vec<String> = attempt.goal().map(part).collect();
    if attempt.is_solved() {
        let moves = counted(attempt.moves(), "move");
        lines.push(format!("Solved in {moves}. {}", attempt.challenge().conclusion()));
        lines.push(attempt.explanation());
        lines.extend(attempt.rescue().map(|rescue| {
            format!("With the real rule: {}, in place of {}.", rescue.real, rescue.broken)
        }));
    } else if let Some(ending) = attempt.ending() {
        lines.push(format!("Not solved: {ending}. Type undo."));
    } else {
        let held = attempt.view().in_flight.held().map(|flight| &flight.envelope);
        lines.extend(held.map(|own| format!("Held: {}, {} to {}.", own.id, own.message, own.to)));
        lines.push(format!("Moves: {}.", attempt.possible_moves().join(", ")));
    }
    lines
}
