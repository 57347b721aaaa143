//! Questions about the selection, and their answers: the selected question and the selected clause.

use crate::command::pane_key::Movement;
use crate::model::context::{Context, Navigation, Severity};
use crate::model::questions::{QuestionSelection, SelectedSubject};
use epaxos_analysis::explain::answer::Answer;
use epaxos_analysis::explain::explain_with_times;
use epaxos_analysis::explain::question::{About, Question};

impl Context {
    /// Returns the available questions: the typed one first, then the suggested ones.
    pub(crate) fn suggested_questions(&self) -> Vec<Question> {
        let subject = SelectedSubject::of(&self.selection, self.view());
        let message = subject.message.map(About::Message);
        let entry = subject.entry.map(About::Entry);
        let about = |about| Question { about, observer: None };
        // For a delivered message, the question about the delivery comes first. For one in flight,
        // only the question about the message exists.
        let first = [entry, message].into_iter().flatten().map(about);
        let lagging = Question::of_a_lagging_replica(self.view());
        let instance = subject.instance.into_iter();
        let instance = instance.flat_map(|id| Question::all(self.view(), id, subject.observer));
        let mut questions: Vec<Question> = Vec::new();
        for question in self.questions.typed.into_iter().chain(first).chain(lagging).chain(instance)
        {
            if !questions.contains(&question) {
                questions.push(question);
            }
        }
        questions
    }

    /// Returns the index of the selected question, the number of questions, and the answer.
    pub fn answer(&self) -> Option<(usize, usize, Answer)> {
        let questions = self.suggested_questions();
        let question = questions.get(self.questions.question)?;
        Some((self.questions.question, questions.len(), explain_with_times(self.view(), question)))
    }

    /// Returns the question and its answer as text.
    pub fn answer_text(&self) -> Option<String> {
        let (.., answer) = self.answer()?;
        let has_table = !answer.facts.is_empty();
        Some(answer.lines().join(if has_table { "\n" } else { " " }))
    }
}

/// Resets the questions if another item is selected.
pub(crate) fn sync_questions(cx: &mut Context) {
    let subject = Some(SelectedSubject::of(&cx.selection, cx.view()));
    let is_open = cx.questions.is_open;
    let keeps_typed = is_open && cx.questions.typed.is_some();
    if cx.questions.subject != subject && !keeps_typed {
        cx.questions = QuestionSelection { is_open, subject, ..QuestionSelection::default() };
    }
    let count = cx.suggested_questions().len();
    cx.questions.question = cx.questions.question.min(count.saturating_sub(1));
}

/// Shows the answer to a typed question.
fn show_question(cx: &mut Context, question: Question) {
    sync_questions(cx);
    cx.questions.typed = Some(question);
    cx.questions.question = 0;
    cx.questions.clause = None;
    cx.navigate(Navigation::Answer);
}

/// Answers a question of the user, on the screen or as lines.
pub(crate) fn ask(cx: &mut Context, question: Question) {
    if !cx.front_end().has_screen() {
        let lines = explain_with_times(cx.view(), &question).lines();
        return cx.show_result(format!("why {question}"), Ok(lines));
    }
    if let Some(&id) = question.instances().first()
        && cx.view().best_known(id).is_some()
    {
        cx.selection.select_for_answer(Some(id));
    }
    show_question(cx, question);
}

/// Keeps the instance of the typed question selected, because its pane has the answer.
pub(crate) fn leave_answer_to_pane(cx: &mut Context) {
    if let Some(id) = cx.selection.instance {
        cx.selection.select(id);
        cx.notify(format!("the pane Instance {id} has the answer"), Severity::Plain);
    }
}

/// Moves to another clause, or to another question.
pub(crate) fn move_in_answer(cx: &mut Context, to: Movement) {
    let Some((question, questions, answer)) = cx.answer() else { return };
    let last = answer.clauses.len().saturating_sub(1);
    match to {
        Movement::Left | Movement::Right => {
            let by = to.by(1);
            cx.questions.question =
                question.saturating_add_signed(by).min(questions.saturating_sub(1));
            cx.questions.clause = None;
        }
        _ => {
            let clause = cx.questions.clause_of(&answer).saturating_add_signed(to.by(last.max(1)));
            cx.questions.clause = Some(clause.min(last));
        }
    }
}

/// Goes to the evidence for the selected clause.
pub(crate) fn follow_link(cx: &mut Context) {
    let Some((.., answer)) = cx.answer() else { return };
    let clause = answer.clauses.get(cx.questions.clause_of(&answer));
    match clause.and_then(|clause| clause.link) {
        Some(link) => cx.navigate(Navigation::Link(link)),
        None => cx.notify("this clause has no link", Severity::Plain),
    }
}
