//! Finds the choice of a saved answer, also after the choices of its question have been reordered, or
//! their reasons changed.

use crate::lesson::Lesson;

impl Lesson {
    /// Returns the present index of the choice that a user has answered at a step. None if the lesson no
    /// longer has it. The second release saved only the index, without the text.
    pub fn saved_choice(&self, step: usize, index: usize, text: Option<&str>) -> Option<usize> {
        let choices = &self.steps.get(step)?.question.as_ref()?.choices;
        let find = |text: &str| {
            let reworded = REWORDED_CHOICES.iter().find(|(former, _)| *former == text);
            // A teacher's copy of a built-in lesson still has the former words.
            let reworded =
                reworded.filter(|(_, present)| choices.iter().any(|own| own.text == *present));
            let text = reworded.map_or(text, |(_, present)| present);
            let is_alike = |index: &usize| claim(&choices[*index].text) == claim(text);
            let alike: Vec<usize> = (0..choices.len()).filter(is_alike).collect();
            let same = choices.iter().position(|choice| choice.text == text);
            same.or_else(|| (alike.len() == 1).then(|| alike[0]))
        };
        match (choices.get(index), text) {
            (Some(choice), Some(text)) if choice.text == text => Some(index),
            (_, Some(text)) => find(text),
            (choice, None) => {
                let former = FORMER_CHOICES.iter().find(|it| (it.0, it.1) == (&self.title, step));
                former.and_then(|it| find(it.2.get(index)?)).or(choice.map(|_| index))
            }
        }
    }
}

/// Returns a choice without its reason.
fn claim(choice: &str) -> &str {
    choice.split_once(", because ").map_or(choice, |(claim, _)| claim)
}

/// The built-in choices that have other words now, each with the present ones.
const REWORDED_CHOICES: [(&str, &str); 3] = [
    ("it holds them back", "it defers them"),
    ("it holds the read back for the next epoch", "it defers the read for the next epoch"),
    (
        "nothing: only R2 knows the instance, and R2 does not hold R0's proposal",
        "nothing: only R2 knows the instance, and R2 does not have R0's proposal",
    ),
];

/// The built-in questions whose choices had another order in the second release: the title of the
/// lesson, the step from 0, and the choices in that order.
const FORMER_CHOICES: [(&str, usize, &[&str]); 8] = [
    (
        "A cycle, and the order of execution",
        0,
        &["seq=1 deps={}, as R0 proposed", "seq=2 deps={R4.0}, because it already knows R4.0"],
    ),
    (
        "Reads, and when clients get their answer",
        4,
        &[
            "R2 answers 1, the last value that it has executed",
            "the read waits",
            "R2 answers 3, which is decided",
        ],
    ),
    (
        "Why replies must match the proposal",
        1,
        &[
            "R0's proposal, unchanged",
            "both the same, but not what R0 proposed",
            "two different replies",
        ],
    ),
    (
        "Why replies must match the proposal",
        3,
        &[
            "R0 decided seq=2 deps={R1.0}, because R2 holds exactly that",
            "nothing: only R2 knows the instance, and R2 does not hold R0's proposal",
            "R0 decided seq=1 deps={}",
        ],
    ),
    (
        "Why replies must match the proposal",
        4,
        &[
            "put x b, with seq=2 deps={R1.0}",
            "a no-op: an instance that does nothing",
            "nothing, until R0 is back",
        ],
    ),
    ("Disks and snapshots", 0, &["nothing", "the command and the attributes of its reply"]),
    (
        "Disks and snapshots",
        4,
        &["it proposes the missing writes itself", "it copies the store of another replica"],
    ),
    ("Reading a space-time diagram", 0, &["in the lane of R0", "in the lane of R1"]),
];
