//! Where the replicas stand in an area, and how much room each one has.

use ratatui::layout::{Rect, Size};
use ratatui::text::Line;
use ratatui::widgets::Clear;

use crate::model::context::Context;
use crate::panes::cluster::places::{Point, between};
use crate::widgets::frame::Frame;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::ReplicaId;

/// The picture in an area. Its unit is a cell.
pub(super) struct Map {
    pub area: Rect,
    /// The centre of each replica.
    pub points: Vec<Point>,
    /// The size of the box of a replica. `None` if only the names fit.
    pub card: Option<Size>,
    /// The width of the name of a site.
    pub site: usize,
}

impl Map {
    /// Returns the map with the largest boxes that leave room for the messages.
    pub(crate) fn of(places: &[Point], area: Rect, cx: &Context) -> Self {
        let cells = |size: &Size| usize::from(size.width * size.height) * places.len();
        let is_wide = area.width >= TIGHT_WIDTH_MIN;
        // A lesson is about the messages and what they change, so it takes small boxes and long links.
        let is_taught = cx.kind.is_course();
        let is_airy = |size: &&Size| {
            let is_tall = usize::from(size.height) * places.len().min(5) > usize::from(area.height);
            if is_taught && size.height > 2 {
                return !is_tall && 4 * cells(size) <= area.area() as usize;
            }
            3 * cells(size) <= area.area() as usize && (size.height > 2 || is_wide || is_taught)
        };
        let spread = |[x, y]: &Point| [(0.5 + (x - 0.5) * SPREAD).clamp(0.0, 1.0), *y];
        let spread: Vec<Point> = places.iter().map(spread).collect();
        let centres = if is_taught && area.width < SPREAD_BELOW { &spread } else { places };
        let smallest = CARDS.last().filter(|_| is_wide);
        let mut maps = CARDS
            .iter()
            .filter(is_airy)
            .chain(smallest)
            .map(|it| Self::with_cards(centres, area, *it));
        maps.find(Self::is_clear).unwrap_or_else(|| Self::with_names(places, area, cx))
    }

    fn with_cards(places: &[Point], area: Rect, card: Size) -> Self {
        let area = centred(area, area.height.saturating_mul(5).saturating_add(card.width));
        let along = |share: f64, whole: u16, own: u16| {
            (share * f64::from(whole.saturating_sub(own))).round() + f64::from(own) / 2.0
        };
        let point = |[x, y]: &Point| {
            [along(*x, area.width, card.width), along(*y, area.height, card.height)]
        };
        Self {
            area,
            points: places.iter().map(point).collect(),
            card: Some(card),
            site: usize::from(card.width / 4),
        }
    }

    fn with_names(places: &[Point], area: Rect, cx: &Context) -> Self {
        // A cell is twice as high as wide, and a ring should not look flat.
        let area = centred(area, area.height.saturating_mul(4));
        let site = cx
            .view()
            .conditions
            .topology
            .as_ref()
            .map_or(0, |_| usize::from(area.width / 10).max(2));
        let margin = if site > 0 { 4.0 } else { 3.0 };
        let (width, height) = (f64::from(area.width), f64::from(area.height));
        let point = |[x, y]: &Point| {
            [(margin + x * (width - 2.0 * margin)).round(), (y * (height - 1.0)).round() + 0.5]
        };
        Self { area, points: places.iter().map(point).collect(), card: None, site }
    }

    /// Whether every box is whole, and none covers another.
    fn is_clear(&self) -> bool {
        let boxes: Vec<Rect> = self.replicas().collect();
        let is_alone = |(index, own): (usize, &Rect)| {
            boxes[..index].iter().all(|other| !other.intersects(*own))
        };
        boxes.iter().all(|own| Some(own.as_size()) == self.card)
            && boxes.iter().enumerate().all(is_alone)
    }

    /// Returns the cells of each replica.
    pub(crate) fn replicas(&self) -> impl Iterator<Item = Rect> {
        self.points.iter().map(|point| self.cells(*point, self.card.unwrap_or(NAME)))
    }

    pub(crate) fn has(&self, link: LinkId) -> bool {
        link.from.max(link.to).index() < self.points.len()
    }

    pub(crate) fn point(&self, id: ReplicaId) -> Point {
        self.points[id.index()]
    }

    /// Returns the centre of a text of this width that has come this share of its way. The way leads from
    /// the edge of one box to that of the other. `None` if the text does not fit between them.
    pub(crate) fn on_way(&self, link: LinkId, along: f64, width: u16) -> Option<Point> {
        let (from, to) = (self.point(link.from), self.point(link.to));
        let Some(card) = self.card else { return Some(between(from, to, along)) };
        let clear = [f64::from(card.width + width) / 2.0, f64::from(card.height + 1) / 2.0];
        let [x, y] = [0, 1].map(|axis| clear[axis] / (to[axis] - from[axis]).abs());
        let start = x.min(y);
        (start <= 0.5).then(|| between(from, to, start + along * (1.0 - 2.0 * start)))
    }

    /// Returns the point that lies this share of the way along a link.
    pub(crate) fn on(&self, link: LinkId, along: f64) -> Point {
        let middle = || between(self.point(link.from), self.point(link.to), 0.5);
        self.on_way(link, along, 0).unwrap_or_else(middle)
    }

    /// Returns the place of a point on the screen.
    pub(crate) fn place(&self, [x, y]: Point) -> Point {
        [f64::from(self.area.x) + x, f64::from(self.area.y) + y]
    }

    /// Returns the cells of this size around a point.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "casts saturate")]
    pub(crate) fn cells(&self, [x, y]: Point, size: Size) -> Rect {
        let x = (x - f64::from(size.width) / 2.0).round() as u16;
        let y = (y - f64::from(size.height.saturating_sub(1)) / 2.0) as u16;
        Rect::new(
            self.area.x.saturating_add(x),
            self.area.y.saturating_add(y),
            size.width,
            size.height,
        )
        .clamp(self.area)
    }

    /// Draws a line around a point.
    pub(crate) fn put(&self, frame: &mut Frame, point: Point, line: Line) {
        let cells =
            self.cells(point, Size::new(u16::try_from(line.width()).unwrap_or(u16::MAX), 1));
        frame.render_widget(Clear, cells);
        frame.render_widget(line, cells);
    }
}

/// Returns the middle of an area, at most this wide.
fn centred(area: Rect, width: u16) -> Rect {
    let width = width.min(area.width);
    Rect { x: area.x + (area.width - width) / 2, width, ..area }
}

/// The sizes of the box of a replica, the largest first. The last has only its edges.
const CARDS: [Size; 5] =
    [Size::new(32, 5), Size::new(24, 4), Size::new(19, 3), Size::new(15, 3), Size::new(15, 2)];

/// The cells of a replica without a box.
const NAME: Size = Size::new(6, 1);

/// The width from which the smallest boxes appear even if they take most of the room.
const TIGHT_WIDTH_MIN: u16 = 76;

/// How much further from the middle the boxes stand in a lesson's picture below a width.
const SPREAD: f64 = 1.4;
const SPREAD_BELOW: u16 = 60;
