//! Lessons as a static web site: one page for each, and an index.

use std::fmt::Write;

use anyhow::Context;
use serde_json::{Value, json};

use epaxos_analysis::export::html::{document, escape, page};
use epaxos_core::lesson::play::Scene;
use epaxos_core::lesson::{Lesson, LessonStep, TextLine};
use epaxos_observe::control::cluster::Cluster;

/// Returns the name and the content of each file. Fails if a lesson cannot be played.
pub fn files(lessons: &[(String, Lesson)]) -> anyhow::Result<Vec<(String, String)>> {
    let (mut files, mut index) = (Vec::new(), String::new());
    for ((name, lesson), number) in lessons.iter().zip(1..) {
        let scenes = lesson.play().with_context(|| name.clone())?;
        let view = scenes.last().context("a lesson needs a step")?.cluster.view();
        let pages = lesson.steps.iter().zip(&scenes).map(lesson_page).collect();
        let (file, title) = (format!("lesson-{number}.html"), escape(&lesson.title));
        let about = TextLine::all(&lesson.about).map(|line| escape(&line.to_string()));
        let about = about.collect::<Vec<_>>().join("<br>");
        writeln!(
            index,
            "<section><h2><a href=\"{file}\">{number}. {title}</a></h2><p>{about}</p></section>"
        )?;
        files.push((file, page(&lesson.title, &[("", view)], 0, &pages)));
    }
    files.push(("index.html".to_owned(), document("Lessons on Egalitarian Paxos", &index)));
    Ok(files)
}

fn lesson_page((step, scene): (&LessonStep, &Scene)) -> Value {
    let question = step.question.as_ref().map(|question| {
        let choices = question
            .choices
            .iter()
            .map(|choice| json!({"text": marked(&choice.text), "right": choice.right}));
        let choices: Value = choices.collect();
        json!({
            "text": marked(&question.text),
            "choices": choices,
            "explanation": marked(&question.explanation),
        })
    });
    json!({
        "heading": step.heading,
        "narration": marked(&step.narration.join("\n")),
        "output": scene.transcript(),
        "steps": scene.at(),
        "question": question,
    })
}

fn marked(text: &str) -> Value {
    TextLine::all(text).map(|line| json!(line)).collect()
}
