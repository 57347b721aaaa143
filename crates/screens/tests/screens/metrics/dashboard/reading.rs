//! Reads the dashboard off the screen, in the dark theme.

use ratatui::buffer::Cell;
use ratatui::style::Style;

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
    /// The rows from the heading of the table on. Empty without a table.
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
        let rows = |start: &str| -> Vec<_> {
            (0..lines.len()).filter(|row| lines[*row].starts_with(start)).collect()
        };
        let top = *rows("┌").last().expect(&text);
        let commands = top
            + 1
            + usize::from(lines[top + 1].contains(" p99 ") && lines[top + 1].contains("p50"));
        let mut edges = [rows("├"), rows("└")].concat();
        edges.retain(|row| *row > top);
        let (latency, below_axis) = (edges[0], edges[1]);
        // With room, the marks have a row of their own.
        let axis = 1 + usize::from(below_axis - top >= 14);
        let buffer = user.buffer();
        let cells: Vec<_> = buffer.content.chunks(buffer.area.width.into()).collect();
        let right = lines[latency].chars().position(|sign| sign == '┤').unwrap() - VALUES;
        let chart = |rows: &[&[Cell]]| Chart {
            rows: rows.iter().rev().map(|row| row[..right].to_vec()).collect(),
        };
        let own = |line: &&str| line.chars().take(right + VALUES + 1).collect();
        let work = lines.iter().position(|line| line.starts_with('├') && line.contains(" led "));
        Self {
            commands: chart(&cells[commands..latency]),
            latency: chart(&cells[latency + 1..below_axis - axis]),
            marks: lines[below_axis - 1].chars().skip(LEFT).collect(),
            table: lines[work.unwrap_or(lines.len())..].iter().map(own).collect(),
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

    /// Returns the height in dots.
    pub fn full(&self) -> usize {
        4 * self.rows.len()
    }

    /// Returns the lowest and the highest label. Times are in microseconds.
    pub fn ends(&self) -> Option<[f64; 2]> {
        let value = |row: &[Cell]| {
            let label: String = row[1..LEFT].iter().map(Cell::symbol).collect();
            [("/s", 1.0), ("µs", 1.0), ("ms", 1e3), ("s", 1e6), ("", 1.0)].into_iter().find_map(
                |(unit, factor)| {
                    Some(label.trim().strip_suffix(unit)?.parse::<f64>().ok()? * factor)
                },
            )
        };
        Some([value(self.rows.first()?)?, value(self.rows.last()?)?])
    }

    /// Returns the height of each dot in a column, with the colour of its cell.
    pub fn dots(&self, column: usize) -> Vec<(usize, Style)> {
        let of_row = |(row, cells): (usize, &Vec<Cell>)| {
            let cell = &cells[LEFT + column];
            let sign = u32::from(cell.symbol().chars().next().unwrap());
            let bits = if (0x2800..=0x28ff).contains(&sign) { sign } else { 0 };
            let style = Style::new().fg(cell.fg);
            let heights = [0xc0, 0x24, 0x12, 0x09].into_iter().enumerate();
            heights
                .filter(move |(_, mask)| bits & mask != 0)
                .map(move |(dot, _)| (4 * row + dot, style))
        };
        self.rows.iter().enumerate().flat_map(of_row).collect()
    }

    /// Returns the dots that a value has on the labelled scale.
    #[expect(clippy::cast_precision_loss, reason = "the runs are short")]
    pub fn height(&self, value: u64) -> f64 {
        let [low, high] = self.ends().unwrap();
        let share =
            if low > 0.0 { (value as f64 / low).log(high / low) } else { value as f64 / high };
        share.clamp(0.0, 1.0) * (self.full() - 1) as f64
    }

    /// Whether a line passes through a value in some of these columns, or a word hides them.
    #[expect(clippy::cast_precision_loss, reason = "a chart has few dots")]
    pub fn passes(&self, value: u64, mut columns: std::ops::Range<usize>) -> bool {
        let is_near = |(dot, _): &(usize, Style)| (*dot as f64 - self.height(value)).abs() <= 1.0;
        columns.any(|column| self.is_covered(column) || self.dots(column).iter().any(is_near))
    }

    /// Returns what stands above the scale of a column, such as `↑38`.
    pub fn overflow(&self, column: usize) -> Option<String> {
        let row = &self.rows[self.row_of("↑", column)?][LEFT + column + 1..];
        let symbols = row.iter().map(Cell::symbol);
        Some(symbols.take_while(|symbol| symbol.chars().all(|c| c.is_ascii_digit())).collect())
    }

    /// Whether a word covers a part of a column.
    pub fn is_covered(&self, column: usize) -> bool {
        let is_word =
            |cell: &Cell| cell.symbol().chars().any(|sign| sign.is_alphanumeric() || sign == '↑');
        self.rows.iter().any(|row| is_word(&row[LEFT + column]))
    }

    /// Returns how many rows are below a symbol.
    fn row_of(&self, symbol: &str, column: usize) -> Option<usize> {
        self.rows.iter().position(|row| row[LEFT + column].symbol() == symbol)
    }
}

/// The columns of the frame and the labels.
const LEFT: usize = 7;

/// The columns of the present values.
const VALUES: usize = 15;
