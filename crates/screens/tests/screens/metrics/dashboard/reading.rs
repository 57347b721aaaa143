//! Reads the dashboard off the screen, in the dark theme.

use epaxos_protocol::terms::instance::Phase;
use epaxos_screens::cells::glyphs::BARS;
use epaxos_screens::cells::theme::Theme;
use ratatui::buffer::Cell;
use ratatui::style::{Color, Modifier};

use epaxos_testkit::monitor::user::User;

/// Checks the screen, with single spaces between its words.
#[track_caller]
pub fn assert_shows(user: &User, parts: &[&str]) {
    let text = user.text();
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(words.contains(part), "{part}\n{text}");
    }
}

pub struct Dashboard {
    pub commands: Chart,
    pub latency: Chart,
    /// The row of the marks, from the first column of the charts.
    pub marks: Vec<char>,
    /// The rows from the heading of the table on.
    pub table: Vec<String>,
}

pub struct Chart {
    /// The rows from the bottom, with their labels.
    rows: Vec<Vec<Cell>>,
}

impl Dashboard {
    pub fn of(user: &User) -> Self {
        let text = user.text();
        let lines: Vec<_> = text.lines().collect();
        let row = |from: usize, starts: &[&str]| {
            let has = |line: &&str| starts.iter().any(|start| line.starts_with(start));
            from + lines[from..].iter().position(has).expect(&text)
        };
        let commands = row(0, &["│ ● answers"]);
        let latency = row(commands, &["├"]);
        let work = row(latency + 1, &["├"]);
        // With a row of sums, the marks have a row of their own.
        let has_two = text.contains("│ all ") && lines[work + 1].starts_with("│ R0");
        let buffer = user.buffer();
        let cells: Vec<_> = buffer.content.chunks(buffer.area.width.into()).collect();
        let chart = |rows: &[&[Cell]]| Chart {
            rows: rows.iter().rev().map(|row| row[..row.len() - 1].to_vec()).collect(),
        };
        Self {
            commands: chart(&cells[commands + 1..latency]),
            latency: chart(&cells[latency + 1..work - 1 - usize::from(has_two)]),
            marks: lines[work - 1].chars().skip(LEFT).collect(),
            table: lines[work..].iter().map(ToString::to_string).collect(),
        }
    }

    /// Returns the commands that a replica has led, and the messages sent and received in each column.
    pub fn work(&self, name: &str) -> (u64, Vec<[u64; 2]>) {
        let row =
            self.table.iter().find_map(|row| row.strip_prefix(&format!("│ {name} "))).unwrap();
        let mut words = row.trim_end_matches('│').split_whitespace();
        let led = words.next().unwrap().parse().unwrap();
        let pairs = words.filter_map(|word| word.split_once('/'));
        (
            led,
            pairs.map(|pair| <[&str; 2]>::from(pair).map(|count| count.parse().unwrap())).collect(),
        )
    }
}

impl Chart {
    pub fn width(&self) -> usize {
        self.rows[0].len() - LEFT
    }

    /// Returns the height in eighths of a row.
    pub fn full(&self) -> usize {
        8 * self.rows.len()
    }

    /// Returns the lowest and the highest label. Times are in microseconds.
    pub fn ends(&self) -> Option<[f64; 2]> {
        let value = |row: &[Cell]| {
            let label: String = row[1..LEFT].iter().map(Cell::symbol).collect();
            [("µs", 1.0), ("ms", 1e3), ("s", 1e6), ("", 1.0)].into_iter().find_map(
                |(unit, factor)| {
                    Some(label.trim().strip_suffix(unit)?.parse::<f64>().ok()? * factor)
                },
            )
        };
        Some([value(self.rows.first()?)?, value(self.rows.last()?)?])
    }

    /// Returns the colour of each eighth of a column's bar.
    pub fn eighths(&self, column: usize) -> Vec<Color> {
        let of_cell = |cell: &Cell| {
            let level = BARS.iter().position(|bar| *bar == cell.symbol()).unwrap_or(0);
            let behind = if cell.bg == Color::Reset { 0 } else { 8 - level };
            [vec![cell.fg; level], vec![cell.bg; behind]].concat()
        };
        self.rows.iter().flat_map(|row| of_cell(&row[LEFT + column])).collect()
    }

    /// Returns the eighths of the fast, the slow and the recovered commands.
    pub fn paths(&self, column: usize) -> [usize; 3] {
        let theme = Theme::Dark;
        let eighths = self.eighths(column);
        [theme.phase(Phase::PreAccepted), theme.phase(Phase::Accepted), theme.bad()]
            .map(|style| eighths.iter().filter(|colour| Some(**colour) == style.fg).count())
    }

    /// Returns what stands above the scale of a column, such as `↑38`.
    pub fn overflow(&self, column: usize) -> Option<String> {
        let row = &self.rows[self.row_of("↑", column)?][LEFT + column + 1..];
        let symbols = row.iter().map(Cell::symbol);
        Some(symbols.take_while(|symbol| symbol.chars().all(|c| c.is_ascii_digit())).collect())
    }

    /// Whether a dot or a word covers a part of a column.
    pub fn is_covered(&self, column: usize) -> bool {
        let is_sign = |symbol: &str| !BARS.contains(&symbol) && !["_", "┊"].contains(&symbol);
        // The spaces of a label are bold.
        let is_label = |row: &[Cell]| {
            row[LEFT + column].modifier.contains(Modifier::BOLD)
                && row[LEFT + column].symbol() == " "
        };
        self.rows.iter().any(|row| is_sign(row[LEFT + column].symbol()) || is_label(row))
    }

    /// Returns how many rows are below a symbol.
    pub fn row_of(&self, symbol: &str, column: usize) -> Option<usize> {
        self.rows.iter().position(|row| row[LEFT + column].symbol() == symbol)
    }
}

/// The columns of the frame and the labels.
const LEFT: usize = 7;
