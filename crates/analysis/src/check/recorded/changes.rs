//! Reads the lines of a trace about a change of the members.

use std::sync::Arc;

use crate::check::recorded::error::NotATrace;
use crate::check::recorded::line::Line;
use epaxos_protocol::event::ChangeEvent;
use epaxos_protocol::terms::epoch::{Epoch, Incarnation, Member};

/// Returns the event of a line, if it belongs to a change.
pub(super) fn event(line: &Line) -> Result<Option<ChangeEvent>, NotATrace> {
    Ok(Some(match line.event() {
        "seal" => ChangeEvent::Sealed(line.slots("limit")?),
        "vote-epoch" => ChangeEvent::Voted(line.named("ballot")?, epoch(line)?),
        "close" => ChangeEvent::Closed(epoch(line)?),
        "fetch-epoch" => ChangeEvent::Fetching(epoch(line)?, line.named("from")?),
        "start-epoch" => ChangeEvent::Started(epoch(line)?),
        "enter-epoch" => ChangeEvent::Entered(epoch(line)?),
        "established" => ChangeEvent::Established(epoch(line)?),
        "removed" => ChangeEvent::Removed(epoch(line)?),
        _ => return Ok(None),
    }))
}

pub(super) fn incarnation(line: &Line, text: &str) -> Result<Incarnation, NotATrace> {
    text.to_owned().try_into().map_err(|_| line.wrong(&format!("\"{text}\" is not an incarnation")))
}

fn epoch(line: &Line) -> Result<Arc<Epoch>, NotATrace> {
    let member = |text| Ok(Member { incarnation: incarnation(line, text)?, ..Member::default() });
    let epoch = Epoch {
        number: line.number("epoch")?,
        members: line
            .texts("members")?
            .into_iter()
            .map(member)
            .collect::<Result<_, NotATrace>>()?,
        previous_size: line.number("previous_size")?.try_into().unwrap_or(usize::MAX),
        earlier: line.slots("earlier")?,
    };
    epoch.is_valid().then(|| Arc::new(epoch)).ok_or_else(|| line.wrong("no cluster has this epoch"))
}
