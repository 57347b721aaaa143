//! Prints the messages that a replica sends, for `--debug`.

use std::fmt::Write;

use crate::cli::background_writer::BackgroundWriter;
use epaxos_observe::events::cluster_event::{Effect, Step};
use epaxos_protocol::terms::message::Envelope;

/// Prints one line per sent message.
#[derive(Debug)]
pub(crate) struct MessagePrinter {
    out: BackgroundWriter,
    /// 0 prints nothing, 1 the kind and destination, 2 also the instance and its attributes.
    debug: u8,
    /// The number of replicas, which is the length of dependency vectors.
    replicas: usize,
}

impl MessagePrinter {
    /// Creates a printer that writes to `out`, for a cluster of `replicas`.
    pub(crate) fn new(out: BackgroundWriter, debug: u8, replicas: usize) -> Self {
        Self { out, debug, replicas }
    }

    /// Prints the messages sent in a step.
    pub(crate) fn print(&mut self, step: &Step) {
        if self.debug == 0 {
            return;
        }
        let (mut text, mut lines) = (String::new(), 0);
        for effect in &step.effects {
            if let Effect::Send(envelope) = effect {
                self.write(&mut text, envelope);
                lines += 1;
            }
        }
        self.out.print(text, lines);
    }

    fn write(&self, text: &mut String, envelope: &Envelope) {
        let Envelope { id, to, message, .. } = envelope;
        let written = if self.debug == 1 {
            writeln!(text, "{} → {to} {}", id.sender, message.kind())
        } else if message.change().is_some() {
            writeln!(text, "{} → {to} {message}", id.sender)
        } else {
            let attributes = message.attributes().map_or(String::new(), |attributes| {
                // The cluster may have grown.
                let rows = attributes.deps.iter().map(|last| last.replica.index() + 1);
                let deps = attributes.deps.vector(rows.fold(self.replicas, usize::max));
                let deps: Vec<_> = deps.iter().map(ToString::to_string).collect();
                format!(" seq={} deps=[{}]", attributes.seq, deps.join(" "))
            });
            let (kind, instance) = (message.kind(), message.instance());
            writeln!(text, "{} → {to} {kind} {instance}{attributes}", id.sender)
        };
        written.expect("infallible");
    }
}
