//! The effects that leave the page: copied text and downloads.

use crate::{host, wins};
use epaxos_observe::text::count::counted;
use epaxos_screens::{App, UiEffect, picture};

/// Performs such an effect, and ignores all others.
pub(crate) fn perform(app: &mut App, effect: UiEffect) {
    match effect {
        UiEffect::Copy(text) => {
            host::copy(&text, &format!("copied {}", counted(text.lines().count().max(1), "line")));
        }
        UiEffect::HandIn => {
            if let Some(text) = app.call(wins::hand_in) {
                perform(app, UiEffect::Copy(text));
            }
        }
        UiEffect::CopyLink(fragment) => host::copy_link(&fragment),
        UiEffect::Save(save) => {
            let name = save.file.unwrap_or_else(|| "epaxos.svg".to_owned());
            host::download(
                &name,
                &picture::for_file(&name, &picture::of(app), app.context().theme()),
                &format!("downloading the panes as {name}"),
            );
        }
        UiEffect::Write(file) => {
            let extension = file.target.format.extension();
            let name = match (&file.target.file, file.target.run_name()) {
                (Some(name), None) => name.clone(),
                (_, name) => format!("{}.{extension}", name.unwrap_or("epaxos")),
            };
            let sentence = file.with_remark(format!("downloading {}, as {name}", file.about));
            host::download(&name, &file.text, &sentence);
        }
        _ => {}
    }
}
