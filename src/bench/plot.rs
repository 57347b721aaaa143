//! Draws the results of a benchmark as SVG.

pub(crate) mod sweep;

use anyhow::Result;
use plotters::coord::Shift;
use plotters::coord::combinators::WithKeyPoints;
use plotters::coord::types::RangedCoordusize;
use plotters::prelude::*;

use crate::bench::sample::{INTERVAL, Sample};
use crate::bench::wide_area::{SiteResult, WideAreaReport};

type Area<'a> = DrawingArea<SVGBackend<'a>, Shift>;

/// A bar of each site: its name, its colour, and its height in milliseconds.
type SiteBar = (&'static str, RGBColor, fn(&SiteResult) -> Option<f64>);

/// The colours are those of Okabe and Ito, which people with colour blindness can tell apart.
const SITE_BARS: [SiteBar; 4] = [
    ("measured median", MEASURED, |site| site.commit_p50_ms),
    ("published", RGBColor(230, 159, 0), |site| site.published_p50_ms),
    ("lower bound, fast path", RGBColor(150, 150, 150), |site| Some(site.closed_form_ms)),
    ("measured p99", RGBColor(86, 180, 233), |site| site.commit_p99_ms),
];
const MEASURED: RGBColor = RGBColor(0, 114, 178);
const LABELS: (&str, u32) = ("sans-serif", 16);

/// The places of bars in groups. A bar is two units wide, and each group has one more unit on both sides.
#[derive(Clone, Copy)]
struct BarGroups {
    count: usize,
    /// The number of bars in each.
    bars: usize,
}

impl BarGroups {
    fn width(self) -> usize {
        2 * self.bars + 2
    }

    /// Returns the axis, with a label below the middle of each group.
    fn axis(self) -> WithKeyPoints<RangedCoordusize> {
        let centres = (0..self.count).map(|group| group * self.width() + self.width() / 2);
        (0..self.count * self.width()).with_key_points(centres.collect())
    }

    /// Returns the group at a place on the axis.
    fn at(self, x: usize) -> usize {
        x / self.width()
    }

    fn left(self, group: usize, bar: usize) -> usize {
        group * self.width() + 2 * bar + 1
    }
}

/// Draws the commit latencies of each site as a group of bars. The title describes the `conflicts`.
pub(crate) fn sites(report: &WideAreaReport, conflicts: &str) -> Result<String> {
    let name = if report.topology.contains('=') { "custom topology" } else { &report.topology };
    let names = widest(report.sites.iter().map(|site| &site.site));
    let width = AXIS_WIDTH + u32::try_from(report.sites.len())? * (names + GAP);
    picture(&format!("Commit latency: {name}, {conflicts}"), (width.max(SIZE.0), SIZE.1), |area| {
        let heights = |bar: &SiteBar| report.sites.iter().filter_map(bar.2);
        let bars: Vec<_> = SITE_BARS.iter().filter(|bar| heights(bar).next().is_some()).collect();
        let top = bars.iter().flat_map(|bar| heights(bar)).fold(1.0, f64::max);
        let groups = BarGroups { count: report.sites.len(), bars: bars.len() };
        let mut chart = axes(area).build_cartesian_2d(groups.axis(), 0.0..1.35 * top)?;
        chart
            .configure_mesh()
            .disable_x_mesh()
            .max_light_lines(0)
            .label_style(LABELS)
            .x_label_formatter(&|x| report.sites[groups.at(*x)].site.clone())
            .y_label_formatter(&|y| format!("{y:.0}"))
            .y_desc("ms")
            .draw()?;
        for (place, (name, colour, height)) in bars.into_iter().enumerate() {
            let rectangles = report.sites.iter().enumerate().filter_map(|(index, site)| {
                let left = groups.left(index, place);
                Some(Rectangle::new([(left, 0.0), (left + 2, height(site)?)], colour.filled()))
            });
            let sample = |(x, y)| Rectangle::new([(x, y - 6), (x + 18, y + 6)], colour.filled());
            chart.draw_series(rectangles)?.label(*name).legend(sample);
        }
        let mut legend = chart.configure_series_labels();
        legend.position(SeriesLabelPosition::UpperLeft).label_font(LABELS).background_style(WHITE);
        Ok(legend.draw()?)
    })
}

/// Draws the distribution of the latencies, and the throughput over time.
pub(crate) fn load(title: &str, sample: &Sample) -> Result<String> {
    picture(title, SIZE, |area| {
        let (left, right) = area.split_horizontally(SIZE.0 / 2);
        let percents = (0..1000).map(|permille| f64::from(permille) / 10.0);
        let latencies = percents.map(|it| (sample.percentile(it).as_secs_f64() * 1000.0, it));
        curve(&left, ["latency, ms", "% of the answers"], latencies.collect())?;
        let ends = sample.intervals.iter().zip(1..).map(|(count, end)| (INTERVAL * end, count));
        let rates = ends.filter(|(end, _)| *end <= sample.time).map(|(end, count)| {
            (end.as_secs_f64(), f64::from(*count) / INTERVAL.as_secs_f64() / 1000.0)
        });
        curve(&right, ["time, s", "1,000 answers per second"], rates.collect())
    })
}

fn curve(area: &Area, [across, up]: [&str; 2], points: Vec<(f64, f64)>) -> Result<()> {
    let (right, top) = points.iter().fold((0.01, 0.01), |max, (x, y)| (x.max(max.0), y.max(max.1)));
    let mut chart = axes(area).build_cartesian_2d(0.0..right, 0.0..1.05 * top)?;
    chart
        .configure_mesh()
        .max_light_lines(0)
        .x_labels(6)
        .label_style(LABELS)
        .x_desc(across)
        .y_desc(up)
        .draw()?;
    chart.draw_series(LineSeries::new(points, MEASURED.stroke_width(2)))?;
    Ok(())
}

/// Returns the pixels that the longest of these labels takes at most. The viewer chooses the font.
fn widest(labels: impl IntoIterator<Item = impl AsRef<str>>) -> u32 {
    let longest = labels.into_iter().map(|label| label.as_ref().chars().count()).max();
    u32::try_from(longest.unwrap_or(0) * LETTER_WIDTH).unwrap_or(u32::MAX)
}

fn axes<'a, 'b>(area: &'a Area<'b>) -> ChartBuilder<'a, 'a, SVGBackend<'b>> {
    let mut builder = ChartBuilder::on(area);
    builder.margin(16).x_label_area_size(44).y_label_area_size(68);
    builder
}

fn picture(
    title: &str,
    size: (u32, u32),
    draw: impl FnOnce(&Area) -> Result<()>,
) -> Result<String> {
    let mut svg = String::new();
    {
        let area = SVGBackend::with_string(&mut svg, size).into_drawing_area();
        area.fill(&WHITE)?;
        draw(&area.margin(8, 0, 0, 0).titled(title, ("sans-serif", 20))?)?;
        area.present()?;
    }
    Ok(svg)
}

/// The width and the height of a picture, in pixels.
const SIZE: (u32, u32) = (900, 440);
/// The pixels of a chart beside its bars, between two labels, and of a letter.
const AXIS_WIDTH: u32 = 116;
const GAP: u32 = 8;
const LETTER_WIDTH: usize = 8;
