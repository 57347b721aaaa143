//! What the screens claim during random runs, compared with the steps.

pub mod colours_and_sentences;
pub mod generator;
pub mod header_and_preview;
