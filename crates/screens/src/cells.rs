//! What fills the cells of a terminal, without knowledge of the monitor: `text`, `glyphs`, the colours of a `theme`, an
//! `area`, and the picture of a `graph`.

pub mod area;
pub mod glyphs;
pub(crate) mod graph;
pub mod text;
pub mod theme;
