//! The names of the messages in the picture. Each gets the longest wording that has room.

use ratatui::layout::{Rect, Size};

use crate::cells::text;
use crate::model::context::Context;
use crate::panes::cluster::border::Border;
use crate::panes::cluster::map::Map;
use crate::panes::cluster::places::Point;
use crate::panes::cluster::traffic::Marker;
use crate::widgets::draw::command_name;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::message::{Message, MessageKind};

/// The name of a message, and its place.
pub(super) struct Label<'a> {
    pub marker: &'a Marker,
    pub text: String,
    pub cells: Rect,
}

/// Places the messages. In a crowd or in a small picture, they have signs in place of names. Those of the
/// background are dots. Among boxes, nothing covers anything else, and a message without any room is left out.
pub(super) fn of<'a>(
    map: &Map,
    markers: &'a [Marker],
    border: &Border,
    cx: &Context,
) -> Vec<Label<'a>> {
    let mut taken: Vec<Rect> = map.replicas().collect();
    let has_names = (map.card.is_some() || map.area.width >= NAMES_WIDTH_MIN)
        && markers.iter().filter(|it| !it.is_background(cx)).count() * CELLS_PER_NAME
            <= map.area.area() as usize;
    let place = |marker: &'a Marker| {
        if marker.is_background(cx) {
            let cells = map.cells(map.on(marker.link, marker.along), Size::new(1, 1));
            let is_free = taken.iter().all(|other| !other.intersects(cells));
            return is_free.then(|| Label { marker, text: DOT.to_owned(), cells });
        }
        let free = |text: String, [x, y]: Point| {
            let size = Size::new(u16::try_from(text::width(&text)).ok()?, 1);
            let mut rows = [0.0, -1.0, 1.0].into_iter().map(|by| map.cells([x, y + by], size));
            Some((text, rows.find(|own| taken.iter().all(|other| !other.intersects(*own)))?))
        };
        let way = |width: usize| map.on_way(marker.link, marker.along, u16::try_from(width).ok()?);
        let names = if has_names { wordings(marker, cx) } else { Vec::new() };
        let is_cut = cx.view().conditions.cuts.contains(&marker.link);
        let is_reached = |at: &Point| {
            !is_cut || border.crossing(map, map.point(marker.link.from), *at).is_none()
        };
        let name = names.iter().map(|name| with_arrow(map, marker.link, name)).find_map(|name| {
            way(text::width(&name)).filter(is_reached).and_then(|at| free(name, at))
        });
        let point = way(SIGN.width.into()).unwrap_or_else(|| map.on(marker.link, 0.5));
        let (text, cells) = name.or_else(|| match map.card {
            Some(_) => free(sign(marker.kind), point),
            None => Some((sign(marker.kind), map.cells(point, SIGN))),
        })?;
        // Two texts on one row keep a blank between them.
        taken.push(Rect { x: cells.x.saturating_sub(1), width: cells.width + 2, ..cells });
        Some(Label { marker, text, cells })
    };
    markers.iter().filter_map(place).collect()
}

/// Returns the wordings of a message, the longest first.
pub(super) fn wordings(marker: &Marker, cx: &Context) -> Vec<String> {
    let name = marker.kind.name();
    match (differs(marker, cx), payload(marker, cx)) {
        (Some(differs), _) => {
            let verdict = if differs { "differs" } else { "same" };
            vec![format!("{name}, {verdict}"), format!("reply, {verdict}"), verdict.to_owned()]
        }
        _ if marker.kind.is_reply() => vec![name.to_owned(), "reply".to_owned()],
        (_, Some(payload)) if names_instance(marker.kind) => {
            vec![
                format!(
                    "{name} {}",
                    text::cut(&command_name::of(marker.instance, payload, cx), COMMAND_MAX)
                ),
                name.to_owned(),
            ]
        }
        _ => vec![name.to_owned()],
    }
}

/// Returns the wording of a PreAcceptReply that tells it from those for other commands.
pub(super) fn answered_command(marker: &Marker, cx: &Context) -> Option<String> {
    let verdict = if differs(marker, cx)? { "differs" } else { "same" };
    let command = command_name::of(marker.instance, payload(marker, cx)?, cx);
    Some(format!("{}: {verdict}", text::cut(&command, COMMAND_MAX)))
}

/// Returns the commands in a message, or else those of its instance. In a recovery, the two can differ.
fn payload<'a>(marker: &Marker, cx: &'a Context) -> Option<&'a Payload> {
    let effects = cx.view().log.get(marker.entry).into_iter().flat_map(|entry| &entry.step.effects);
    let mut sent = effects.filter_map(|effect| match effect {
        Effect::Send(envelope) if envelope.id == marker.id => envelope.message.payload(),
        _ => None,
    });
    sent.next().or_else(|| cx.view().payload(marker.instance))
}

/// Whether a request is about one instance. The others use the field for another purpose.
fn names_instance(kind: MessageKind) -> bool {
    use MessageKind::{Accept, Commit, PreAccept, Recover, Validate};
    matches!(kind, PreAccept | Accept | Commit | Recover | Validate)
}

/// Returns whether a PreAcceptReply differs from the proposal. `None` for other messages.
fn differs(marker: &Marker, cx: &Context) -> Option<bool> {
    let step = &cx.view().log.get(marker.entry)?.step;
    let StepInput::Deliver(request) = &step.input else { return None };
    step.effects.iter().find_map(|effect| match (effect, &request.message) {
        (Effect::Send(sent), Message::PreAccept(proposal)) if sent.id == marker.id => {
            let Message::PreAcceptReply(reply) = &sent.message else { return None };
            Some(reply.attributes != proposal.attributes)
        }
        _ => None,
    })
}

/// Adds an arrow that points to the receiver.
fn with_arrow(map: &Map, link: LinkId, name: &str) -> String {
    let ([x1, y1], [x2, y2]) = (map.point(link.from), map.point(link.to));
    let is_steep = (x2 - x1).abs() < 2.0 * (y2 - y1).abs();
    match (is_steep, x2 > x1, y2 > y1) {
        (true, _, true) => format!("▼ {name}"),
        (true, _, false) => format!("▲ {name}"),
        (false, true, _) => format!("{name} ►"),
        (false, false, _) => format!("◄ {name}"),
    }
}

/// Returns the sign of a message: a dot for a request or a circle for a reply, and its first letter.
fn sign(kind: MessageKind) -> String {
    let name = kind.name();
    format!("{}{}", if kind.is_reply() { '○' } else { '●' }, &name[..1])
}

/// A message of the background.
const DOT: &str = "•";

const SIGN: Size = Size::new(2, 1);

/// The width from which a picture without boxes names its messages.
const NAMES_WIDTH_MIN: u16 = 40;

/// The most columns of a command in the name of a message.
const COMMAND_MAX: usize = 14;

/// The cells that the picture needs for each message with a name.
const CELLS_PER_NAME: usize = 60;
