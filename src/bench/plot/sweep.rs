//! Draws the results of several settings as charts of bars. The picture grows until no label touches another.

use anyhow::Result;
use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};

use crate::bench::plot::{
    AXIS_WIDTH, Area, BarGroups, GAP, LABELS, MEASURED, axes, picture, widest,
};
use crate::bench::report::Figures;
use crate::bench::settings::{Grid, Row, SITE_FIGURES, describe, leader_name};

/// The name of a figure of a row, and its value.
type Figure = (&'static str, fn(&Figures) -> Option<f64>);

const FIGURES: [Figure; 6] = [
    ("commands per second", |figures| Some(figures.commands_per_second)),
    ("fast path, %", |figures| figures.fast_path_percent),
    ("messages per command", |figures| figures.messages_per_command),
    ("commit p50, ms", |figures| figures.commit_p50_ms),
    ("answer p50, ms", |figures| figures.latency_p50_ms),
    ("answer p99, ms", |figures| figures.latency_p99_ms),
];

/// The charts of a picture, and the names of the bars that each of their groups has.
struct Sweep {
    bars: Vec<String>,
    charts: Vec<BarChart>,
}

struct BarChart {
    across: &'static str,
    up: &'static str,
    groups: Vec<String>,
    /// The group of each bar, its place in that, and its height.
    heights: Vec<(usize, usize, f64)>,
}

/// Draws a chart for each figure, below a legend.
pub(crate) fn draw(title: &str, grid: &Grid, rows: &[Row]) -> Result<String> {
    let has_sites = rows.iter().any(|row| !row.sites.is_empty());
    let sweep = if has_sites { by_site(grid, rows) } else { by_last_option(grid, rows) };
    let widths = sweep.charts.iter().map(|chart| chart.width(sweep.bars.len()));
    let chart_width = widths.max().unwrap_or(1);
    let width = SLIDE.0.max(chart_width);
    let columns = (width / chart_width).min(if has_sites { 2 } else { 3 }) as usize;
    let chart_rows = sweep.charts.len().div_ceil(columns);
    let legend_columns =
        ((width - LEGEND_LEFT) / (widest(&sweep.bars) + SAMPLE_WIDTH + 2 * GAP)).max(1) as usize;
    let legend_rows = sweep.bars.len().div_ceil(legend_columns);
    let legend_height = GAP + LEGEND_ROW * u32::try_from(legend_rows)?;
    let height =
        SLIDE.1.max(TITLE_HEIGHT + legend_height + CHART_HEIGHT * u32::try_from(chart_rows)?);
    picture(title, (width, height), |area| {
        let (legend, charts) = area.split_vertically(legend_height);
        let cells =
            legend.margin(GAP, 0, LEGEND_LEFT, 0).split_evenly((legend_rows, legend_columns));
        // A single bar in each group has no name.
        for (index, (name, cell)) in
            sweep.bars.iter().zip(cells).enumerate().filter(|(_, (name, _))| !name.is_empty())
        {
            cell.draw(&Rectangle::new([(0, 2), (18, 14)], colour(index).filled()))?;
            cell.draw(&Text::new(name.as_str(), (SAMPLE_WIDTH.cast_signed(), 2), LABELS))?;
        }
        let areas = charts.split_evenly((chart_rows, columns));
        sweep
            .charts
            .iter()
            .zip(&areas)
            .try_for_each(|(chart, area)| chart.draw(area, sweep.bars.len()))
    })
}

/// The last option with a list makes the groups, and the others make their bars.
fn by_last_option(grid: &Grid, rows: &[Row]) -> Sweep {
    let (of_bars, of_groups) = grid.varied.split_at(grid.varied.len().saturating_sub(1));
    let mut bars = Vec::new();
    let mut groups = Vec::new();
    let mut placed = Vec::new();
    for row in rows {
        let bar = index_in(&mut bars, describe(of_bars, &row.setting));
        let group =
            of_groups.first().and_then(|(_, value)| value(&row.setting)).unwrap_or_default();
        placed.push((index_in(&mut groups, group), bar, row.figures));
    }
    let chart = |(up, value): Figure| {
        let heights =
            placed.iter().filter_map(|(group, bar, figures)| Some((*group, *bar, value(figures)?)));
        let across = of_groups.first().map_or("", |(name, _)| name);
        BarChart { across, up, groups: groups.clone(), heights: heights.collect() }
    };
    Sweep { bars, charts: FIGURES.map(chart).into() }
}

/// The sites make the groups. Each setting has a bar, and a single leader the last one.
fn by_site(grid: &Grid, rows: &[Row]) -> Sweep {
    let sites = &rows[0].sites;
    let of_sites = SITE_FIGURES.map(|(up, value)| {
        let measured = rows.iter().enumerate().flat_map(|(bar, row)| {
            row.sites
                .iter()
                .enumerate()
                .filter_map(move |(group, site)| Some((group, bar, value(site)?)))
        });
        let leader = sites
            .iter()
            .enumerate()
            .map(|(group, site)| (group, rows.len(), site.single_leader_ms));
        let groups = sites.iter().map(|site| site.site.clone()).collect();
        BarChart { across: "site", up, groups, heights: measured.chain(leader).collect() }
    });
    let of_cluster = FIGURES[..2].iter().map(|(up, value)| {
        let heights =
            rows.iter().enumerate().filter_map(|(bar, row)| Some((0, bar, value(&row.figures)?)));
        BarChart {
            across: "",
            up,
            groups: vec!["all sites".to_owned()],
            heights: heights.collect(),
        }
    });
    let settings = rows.iter().map(|row| describe(&grid.varied, &row.setting));
    Sweep {
        bars: settings.chain([leader_name(sites)]).collect(),
        charts: of_sites.into_iter().chain(of_cluster).collect(),
    }
}

/// Returns the index of a name, and adds it if it is new.
fn index_in(names: &mut Vec<String>, name: String) -> usize {
    names.iter().position(|own| *own == name).unwrap_or_else(|| {
        names.push(name);
        names.len() - 1
    })
}

impl BarChart {
    /// Returns the pixels that the names of its groups and its bars need.
    fn width(&self, bars: usize) -> u32 {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let group = (widest(&self.groups) + GAP).max(count(bars + 1) * BAR_WIDTH_MIN);
        AXIS_WIDTH + count(self.groups.len()) * group
    }

    fn draw(&self, area: &Area, bars: usize) -> Result<()> {
        let top = self.heights.iter().map(|(.., height)| *height).fold(0.01, f64::max);
        let layout = BarGroups { count: self.groups.len(), bars };
        let mut chart =
            axes(area).y_label_area_size(84).build_cartesian_2d(layout.axis(), 0.0..1.15 * top)?;
        chart
            .configure_mesh()
            .disable_x_mesh()
            .max_light_lines(0)
            .x_labels(self.groups.len())
            .y_labels(6)
            .label_style(LABELS)
            .x_label_formatter(&|x| self.groups[layout.at(*x)].clone())
            .y_label_formatter(&|y| short_number(*y))
            .x_desc(self.across)
            .y_desc(self.up)
            .draw()?;
        let bar_width =
            (area.dim_in_pixel().0 - AXIS_WIDTH) / u32::try_from(layout.count * (bars + 1))?;
        // Wider numbers would run into each other. A single bar also has the space around it.
        let room = if bars == 1 { 2 * bar_width } else { bar_width };
        let has_numbers =
            widest(self.heights.iter().map(|(.., height)| short_number(*height))) <= room;
        let above = TextStyle::from(("sans-serif", 14)).pos(Pos::new(HPos::Center, VPos::Bottom));
        for (index, bar, height) in &self.heights {
            let left = layout.left(*index, *bar);
            chart.draw_series([Rectangle::new(
                [(left, 0.0), (left + 2, *height)],
                colour(*bar).filled(),
            )])?;
            if has_numbers {
                chart.draw_series([Text::new(
                    short_number(*height),
                    (left + 1, *height),
                    &above,
                )])?;
            }
        }
        Ok(())
    }
}

fn short_number(number: f64) -> String {
    let unit = match number {
        ..1.0 => 100.0,
        1.0..100.0 => 10.0,
        _ => 1.0,
    };
    ((number * unit).round() / unit).to_string()
}

/// Returns the colour of a bar. After those of Okabe and Ito, the golden ratio spreads the hues, dark and pale in turn.
fn colour(index: usize) -> RGBAColor {
    const COLOURS: [RGBColor; 8] = [
        MEASURED,
        RGBColor(230, 159, 0),
        RGBColor(0, 158, 115),
        RGBColor(204, 121, 167),
        RGBColor(86, 180, 233),
        RGBColor(213, 94, 0),
        RGBColor(240, 228, 66),
        RGBColor(90, 90, 90),
    ];
    if let Some(colour) = COLOURS.get(index) {
        return colour.to_rgba();
    }
    let hue = (f64::from(u32::try_from(index).unwrap_or(0)) * 0.618_034).fract();
    HSLColor(hue, 0.7, if index.is_multiple_of(2) { 0.25 } else { 0.8 }).to_rgba()
}

/// The least width and height of the picture, and the sizes of its parts, in pixels.
const SLIDE: (u32, u32) = (1280, 720);
const TITLE_HEIGHT: u32 = 40;
const CHART_HEIGHT: u32 = 280;
const BAR_WIDTH_MIN: u32 = 5;
const LEGEND_LEFT: u32 = 84;
const LEGEND_ROW: u32 = 22;
const SAMPLE_WIDTH: u32 = 24;
