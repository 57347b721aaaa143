//! Reads the states and messages that release e2cf38e has recorded. **This format is frozen.**
//!
//! It is Postcard: the fields of the types of that release in their order, without names. The functions
//! here therefore read only numbers, texts and bytes, and no type of the present program.

mod cursor;
mod messages;
mod replica;

use crate::timeline::packed::Allowance;
use crate::timeline::packed::version_1::cursor::PostcardCursor;
use epaxos_observe::events::cluster_event::ShownState;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_protocol::replica::StoredState;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::message::Envelope;

/// The name of this version in a recording.
pub(super) const NAME: &str = "e034f277";

pub(super) fn envelope(bytes: &[u8], allowance: &mut Allowance) -> Result<Envelope, String> {
    PostcardCursor::read_all(bytes, allowance, PostcardCursor::envelope)
}

pub(super) fn stored_state(
    bytes: &[u8],
    allowance: &mut Allowance,
) -> Result<StoredState<Store>, String> {
    PostcardCursor::read_all(bytes, allowance, |cursor| {
        let mut image = cursor.durable()?;
        image.store = Some(cursor.store()?);
        image.progress.reserved = cursor.plain()?;
        StoredState::from_image(image).map_err(|invalid| invalid.to_string())
    })
}

pub(super) fn snapshot(bytes: &[u8], allowance: &mut Allowance) -> Result<ShownState, String> {
    let held_by = |cursor: &mut PostcardCursor| match cursor.variant(3)? {
        0 => Ok(HeldBy::Pause),
        1 => Ok(HeldBy::Rule),
        _ => cursor.duration().map(HeldBy::Delay),
    };
    PostcardCursor::read_all(bytes, allowance, |cursor| {
        Ok(ShownState {
            skipped: cursor.plain()?,
            host: cursor.host()?,
            sent: cursor.plain()?,
            held: cursor.list(|cursor| Ok((cursor.envelope()?, held_by(cursor)?)))?,
            excerpt: None,
        })
    })
}
