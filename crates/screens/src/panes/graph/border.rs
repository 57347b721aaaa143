//! The words on the frame of the picture: what it leaves out, and what its lines mean.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::graph::picture::{GraphPicture, Omissions, PlacedNode, Shape};
use crate::cells::graph::surroundings::{Stub, StubReason};
use crate::cells::text;
use crate::model::context::Context;
use crate::widgets::frame::Frame;
use epaxos_analysis::difference::Difference;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::InstanceView;
use epaxos_observe::view::edges::{EdgeLimits, dependencies};
use epaxos_observe::view::interference::AccessedKeys;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;

/// Returns the end of the title: the size of the selected component, unless the picture `is_told` itself.
pub(super) fn component(picture: &GraphPicture, is_told: bool) -> String {
    let own = picture.selected_node().filter(|_| picture.is_ring() || !is_told);
    let Some(own) = own else { return String::new() };
    let shown = picture.nodes.iter().filter(|node| node.component == own.component).count();
    match (own.members.is_reached_by(shown), picture.is_ring()) {
        (true, _) => format!(": component of {shown}"),
        (false, true) => format!(": component, {shown} of {}", own.members.text()),
        (false, false) => format!(": {shown} of {}", own.members.text()),
    }
}

/// Returns the remark on the upper edge, in at most `columns`: the meaning of dashed lines, the edges
/// that the picture lacks, and the offer of a key.
pub(super) fn remark(picture: &GraphPicture, offer: Option<String>, columns: usize) -> String {
    let dashed = DASHED.map(|it| if picture.has_unlisted_edge() { it } else { "" });
    let (omitted, offer) = (omitted_edges(picture), offer.unwrap_or_default());
    let forms = [
        [dashed[0], &omitted[0], &offer],
        [dashed[1], &omitted[0], &offer],
        [dashed[1], &omitted[1], &offer],
        [dashed[1], &omitted[1], ""],
        [dashed[2], &omitted[1], ""],
        [dashed[1], "", ""],
        [dashed[2], "", ""],
    ];
    let join = |parts: [&str; 3]| {
        parts.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join("  ")
    };
    forms.into_iter().map(join).find(|it| text::width(it) <= columns).unwrap_or_default()
}

/// Says which edges between the nodes the picture lacks, in a long and a short form.
fn omitted_edges(picture: &GraphPicture) -> [String; 2] {
    if let Some(own) = picture.selected_node().filter(|_| picture.shape == Shape::Fan) {
        return [format!("only the edges of {}", own.id), "only its edges".to_owned()];
    }
    match picture.omitted {
        Omissions { unrouted: 0, implied: 0, .. } => Default::default(),
        Omissions { unrouted: 0, implied, .. } => {
            ["implied edge", "edge"].map(|noun| format!("{} omitted", counted(implied, noun)))
        }
        Omissions { unrouted, implied, .. } => {
            let all = format!("{} omitted", counted(unrouted + implied, "edge"));
            [format!("{all}, {unrouted} for lack of room"), all]
        }
    }
}

/// Draws the numbers of instances outside the picture at the ends of a row. Between them stand the
/// stubs, for which the numbers make room, or else a legend.
pub(super) fn render_footer(frame: &mut Frame, row: Rect, picture: &GraphPicture, cx: &Context) {
    let columns = usize::from(row.width);
    let ends = outside(picture, cx);
    let room =
        |[left, right]: &[String; 2]| columns.checked_sub(text::width(left) + text::width(right));
    let mut stubs = stubs(picture, cx);
    let all = stubs.iter().position(|(is_complete, _)| !is_complete).unwrap_or(stubs.len());
    let partial = stubs.split_off(all);
    let fitting = |forms: Vec<(bool, Line<'static>)>| {
        forms.into_iter().find_map(|(_, line)| {
            Some((ends.iter().find(|it| room(it) >= Some(line.width()))?, Some(line)))
        })
    };
    let legend = || {
        let ends = ends.iter().find(|it| room(it).is_some())?;
        let legends = if picture.stubs.is_empty() { legends(picture, cx) } else { Vec::new() };
        Some((ends, legends.into_iter().find(|it| room(ends) >= Some(it.width()))))
    };
    let waiting = waiting(picture, cx);
    // The list of dependencies stays whole, and the reason for the wait follows it.
    let with_wait = stubs.iter().filter_map(|(_, stubs)| {
        Some((true, stubs.spans.iter().cloned().chain([waiting.clone()?]).collect::<Line>()))
    });
    let alone = waiting.clone().filter(|_| picture.stubs.is_empty()).map(|it| (true, it.into()));
    let with_wait = with_wait.chain(alone).collect();
    let found = fitting(with_wait).or_else(|| fitting(stubs)).or_else(|| fitting(partial));
    let Some((ends, middle)) = found.or_else(legend) else { return };
    let [left, right] = ends.clone().map(|it| Line::styled(it, cx.theme().dim()));
    let (start, end) = (left.width(), columns - right.width());
    let middle = middle.map(|it| (((columns - it.width()) / 2).clamp(start, end - it.width()), it));
    for (column, line) in [(0, left), (end, right)].into_iter().chain(middle) {
        let column = u16::try_from(column).unwrap_or(row.width);
        if !row.is_empty() {
            frame.buffer_mut().set_line(row.x + column, row.y, &line, row.width - column);
        }
    }
}

/// Says which instance keeps the selected one from executing. It need not have an arrow: a replica cannot
/// tell whether an undecided instance conflicts.
fn waiting(picture: &GraphPicture, cx: &Context) -> Option<Span<'static>> {
    let node = picture.selected_node()?;
    let (at, _) = node.source.as_ref()?;
    let awaited = cx.view().replica(*at).waits_for(node.id)?;
    Some(Span::styled(format!(" {} waits for {awaited} to commit ", node.id), cx.theme().notable()))
}

/// Returns the forms of the numbers of instances outside the picture, the longest first. Each has a text
/// for the left and one for the right end of the frame.
fn outside(picture: &GraphPicture, cx: &Context) -> [[String; 2]; 4] {
    let Omissions { earlier, later, waiting, .. } = picture.omitted;
    let more = format!("{} more", later + waiting);
    let exact = match (later, waiting) {
        // Replicas of another implementation do not reveal whether an instance still waits.
        _ if cx.view().config.external => more.clone(),
        (_, 0) => format!("{later} later"),
        (0, _) => format!("{waiting} waiting"),
        _ => format!("{later} later, {waiting} waiting"),
    };
    let epoch =
        if picture.epoch > 0 { format!(" in epoch {}", picture.epoch) } else { String::new() };
    let form = |left: &str, right: &str| {
        let left = (earlier > 0).then(|| format!(" {} {earlier}{left} ", glyphs::BACK));
        let right = (later + waiting > 0).then(|| format!(" {right} {} ", glyphs::SELECTED));
        [left.unwrap_or_default(), right.unwrap_or_default()]
    };
    [
        form(&format!(" earlier{epoch}"), &exact),
        form(" earlier", &exact),
        form(" earlier", &more),
        form("", &(later + waiting).to_string()),
    ]
}

/// Returns the forms of the list of stubs, the longest first, each with whether it names all.
fn stubs(picture: &GraphPicture, cx: &Context) -> Vec<(bool, Line<'static>)> {
    let Some(own) = picture.selected_node().filter(|_| !picture.stubs.is_empty()) else {
        return Vec::new();
    };
    let (theme, count) = (cx.theme(), picture.stubs.len());
    let form = |start: &str, shown: usize, has_reasons: bool| {
        let mut line = Line::from(Span::styled(format!(" {start}"), theme.notable()));
        for same in picture.stubs[..shown].chunk_by(|one, next| one.reason == next.reason) {
            let name = |Stub { id, .. }: &Stub| {
                Span::styled(format!(" {id}"), theme.notable().patch(theme.strong()))
            };
            line.extend(same.iter().map(name));
            line.extend(match same[0].reason {
                StubReason::NoConflict if has_reasons => {
                    Some(Span::styled(" (no conflict)", theme.dim()))
                }
                StubReason::EpochStart(epoch) if has_reasons => {
                    Some(Span::styled(format!(" (start of epoch {epoch})"), theme.membership()))
                }
                _ => None,
            });
        }
        let more = if shown < count { format!(" +{} ", count - shown) } else { " ".to_owned() };
        line.push_span(Span::styled(more, theme.dim()));
        (shown == count, line)
    };
    let also = if picture.dependencies().next().is_some() { " also" } else { "" };
    let start = format!("{}{also} {}", own.id, glyphs::TO);
    let sentence = (picture.is_alone && has_edge(own, cx))
        .then(|| form(&format!("{} {EARLIER}:", own.id), count, true));
    let whole = [form(&start, count, true), form(glyphs::TO, count, true)];
    let short = (1..=count).rev().map(|shown| form(glyphs::TO, shown, false));
    sentence.into_iter().chain(whole).chain(short).collect()
}

/// Whether a node has a dependency in the log. The order lacks the instances that were executed before the
/// monitor began.
fn has_edge(node: &PlacedNode, cx: &Context) -> bool {
    let at = node.source.as_ref().map(|(at, _)| *at);
    at.is_some_and(|at| !dependencies(cx.view(), at, node.id, EdgeLimits::NEAR).is_empty())
}

/// Returns the forms of the explanation of the selected node's edges, the longest first.
fn legends(picture: &GraphPicture, cx: &Context) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let Some(node @ &PlacedNode { id, .. }) = picture.selected_node() else { return Vec::new() };
    if picture.is_alone {
        let source = node.source.as_ref();
        let known = source.and_then(|(at, _)| Some((at, cx.view().replica(*at).instance(id)?)));
        // It may still list truncated instances.
        let lists_some = known.is_some_and(|(_, it)| it.attributes.deps != Dependencies::NONE);
        let own = match (has_edge(node, cx), lists_some) {
            (true, _) => EARLIER,
            (false, true) => "depends on no conflict in the log",
            (false, false) => "has no dependencies",
        };
        // Before the decision, other replicas may know more.
        let undecided = known.filter(|(_, it)| !it.phase.is_committed());
        let at = undecided.map(|(at, _)| format!(" at {at}")).unwrap_or_default();
        let sentence = format!("{id} {own}{at}");
        let addition = undecided.and_then(|(_, known)| addition(cx, id, known));
        let forms = addition.iter().flat_map(|addition| {
            [format!("{sentence}, but {addition}"), format!("{addition} to {id}")]
        });
        let forms = forms.chain([sentence.clone()]);
        return forms.map(|form| Line::styled(format!(" {form} "), theme.dim())).collect();
    }
    let mut legends = causes(picture, id, cx);
    let meanings = [" A ─► B: A depends on B ", " ─► depends on "];
    legends.extend(meanings.map(|meaning| Line::styled(meaning, theme.dim())));
    legends
}

/// Names a replica whose record of an instance has more dependencies than `known`, and these dependencies.
fn addition(cx: &Context, id: InstanceId, known: &InstanceView) -> Option<String> {
    cx.view().ids().find_map(|at| {
        let other = cx.view().replica(at).instance(id)?;
        let difference = Difference::between(&known.attributes, &other.attributes);
        (difference.added != Dependencies::NONE).then(|| format!("{at} {}", difference.in_words()))
    })
}

/// Returns the forms of a legend with the cause of each drawn edge of the selected node, the longest first.
/// Returns none if each of these nodes has one command on one key, since their labels then say it.
fn causes(picture: &GraphPicture, id: InstanceId, cx: &Context) -> Vec<Line<'static>> {
    let payload = |node: usize| picture.nodes[node].source.as_ref().map(|(_, payload)| payload);
    let Some((selected, own)) = picture.selected.and_then(|it| Some((it, payload(it)?))) else {
        return Vec::new();
    };
    let dependencies: Vec<usize> = picture.dependencies().collect();
    let dependents = picture
        .edges
        .iter()
        .filter(|edge| edge.to == selected && !dependencies.contains(&edge.from));
    let ends =
        dependencies.iter().map(|to| (false, *to)).chain(dependents.map(|it| (true, it.from)));
    let mut edges: Vec<_> = ends
        .filter_map(|(is_dependent, other)| {
            Some((is_dependent, picture.nodes[other].id, payload(other)?))
        })
        .collect();
    if has_one_key(own) && edges.iter().all(|(.., theirs)| has_one_key(theirs)) {
        return Vec::new();
    }
    edges.sort_unstable_by_key(|(is_dependent, other, _)| (*is_dependent, *other));
    let (keys, theme) = (AccessedKeys::of(own), cx.theme());
    let spans = edges.iter().filter_map(|(is_dependent, other, theirs)| {
        let cause = text::cut(&keys.interference(theirs)?.to_string(), CAUSE_COLUMNS);
        Some(if *is_dependent {
            Span::styled(format!(" ← {other}: {cause} "), theme.dim())
        } else {
            Span::styled(format!(" → {other}: {cause} "), theme.notable())
        })
    });
    let spans: Vec<_> = spans.collect();
    let form = |shown: usize| {
        let more = (shown < spans.len()).then(|| format!(" +{} ", spans.len() - shown));
        let name = Span::styled(format!(" {id}"), theme.dim());
        let more = more.map(|more| Span::styled(more, theme.dim()));
        std::iter::once(name).chain(spans[..shown].iter().cloned()).chain(more).collect()
    };
    (1..=spans.len()).rev().map(form).collect()
}

fn has_one_key(payload: &Payload) -> bool {
    payload.commands().len() <= 1 && !payload.has_scan() && payload.accesses().nth(1).is_none()
}

/// The most columns for the cause of an edge.
const CAUSE_COLUMNS: usize = 24;

const EARLIER: &str = "depends on earlier instances";

/// The meaning of a dashed line, the longest form first.
const DASHED: [&str; 3] = ["dashed: an indirect dependency", "dashed: indirect", "┄ indirect"];
