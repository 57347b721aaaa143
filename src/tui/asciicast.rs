//! Records the screen in the format asciicast v2, which asciinema and its web player read.

use std::cell::RefCell;
use std::io::{self, Write};
use std::rc::Rc;
use std::time::Duration;

use ratatui::buffer::Buffer;
use serde_json::json;

use crate::tui::canvas::Canvas;
use epaxos_files::output::OutputStream;

/// A recording of frames. It has its own canvas, so it contains no queries to the terminal.
pub(crate) struct Asciicast {
    file: OutputStream,
    canvas: Canvas<FrameBytes>,
    bytes: FrameBytes,
    size: (u16, u16),
}

/// The output of the canvas since the last event.
#[derive(Clone, Default)]
struct FrameBytes(Rc<RefCell<Vec<u8>>>);

impl Write for FrameBytes {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.borrow_mut().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Asciicast {
    /// Writes the header for a screen of this width and height.
    pub(crate) fn new(mut file: OutputStream, size: (u16, u16)) -> io::Result<Self> {
        writeln!(file, "{}", json!({"version": 2, "width": size.0, "height": size.1}))?;
        let bytes = FrameBytes::default();
        Ok(Self { file, canvas: Canvas::new(bytes.clone(), size)?, bytes, size })
    }

    /// Adds the changes of a frame, at a time since the start.
    pub(crate) fn record(&mut self, time: Duration, picture: Buffer) -> io::Result<()> {
        let Self { file, canvas, bytes, size } = self;
        let mut event = |code, data: &str| {
            file.write_all(format!("{}\n", json!([time.as_secs_f64(), code, data])).as_bytes())
        };
        let (width, height) = (picture.area.width, picture.area.height);
        if std::mem::replace(size, (width, height)) != (width, height) {
            event("r", &format!("{width}x{height}"))?;
            canvas.resize(*size)?;
        }
        canvas.draw(|frame| *frame.buffer_mut() = picture)?;
        event("o", &String::from_utf8_lossy(&bytes.0.take()))
    }
}
