//! The effects that leave the page: copied text and downloads.

use crate::{host, wins};
use epaxos_core::observe::count::counted;
use epaxos_core::timeline::branch_format::token;
use epaxos_screens::context::Severity;
use epaxos_screens::exporting::Export;
use epaxos_screens::{App, UiEffect, picture};

/// Performs such an effect, and ignores all others.
pub(crate) fn perform(app: &mut App, effect: UiEffect) {
    match effect {
        UiEffect::Copy(text) => {
            host::copy(&text, &format!("copied {}", counted(text.lines().count().max(1), "line")));
        }
        UiEffect::HandIn => {
            if let Some(text) = wins::hand_in(app) {
                perform(app, UiEffect::Copy(text));
            }
        }
        UiEffect::CopyLink(fragment) => host::copy_link(&fragment),
        UiEffect::CopyToken => copy_token(app),
        UiEffect::Save(save) => {
            let name = save.file.unwrap_or_else(|| "epaxos.svg".to_owned());
            host::download(
                &name,
                &picture::for_file(&name, &picture::of(app), app.context.theme()),
                &format!("downloading the panes as {name}"),
            );
        }
        UiEffect::Export(Export { format, file, .. }) => match app.export_job(format)() {
            Ok(text) => {
                let name = file.unwrap_or_else(|| format!("epaxos.{}", format.extension()));
                host::download(&name, &text, &format!("downloading {}, as {name}", format.about()));
            }
            Err(sentence) => app.context.notify(sentence, Severity::Bad),
        },
        _ => {}
    }
}

/// Copies the token of the displayed branch. A window shows it too, since a browser may refuse to copy.
fn copy_token(app: &mut App) {
    let timeline = &app.context.timeline;
    match token(&timeline.run_tree, timeline.position().0) {
        Ok(token) => {
            host::copy(&token, "copied the token");
            app.context.feedback.output = Some(("token".to_owned(), vec![token]));
            app.settle();
        }
        Err(sentence) => app.context.notify(sentence, Severity::Bad),
    }
}
