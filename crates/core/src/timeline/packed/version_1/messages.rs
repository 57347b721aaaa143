//! Reads the messages of version 1.

use crate::timeline::packed::version_1::cursor::{Parsed, PostcardCursor};
use epaxos_protocol::terms::id::MessageId;
use epaxos_protocol::terms::message::{
    Accept, AcceptReply, Commit, Conflict, Envelope, Executed, Fetch, FetchSnapshot, Message, Nack,
    PreAccept, PreAcceptReply, Recover, RecoverReply, SnapshotContent, SnapshotPart,
    SnapshotProgress, Truncated, Validate, ValidateReply, Waiting,
};
use epaxos_protocol::terms::stored_writes::{ClientNumbers, RecentWrite, StoredWrites};

impl PostcardCursor<'_> {
    pub(crate) fn envelope(&mut self) -> Parsed<Envelope> {
        let id = MessageId { sender: self.replica()?, number: self.plain()?, copy: self.plain()? };
        let to = self.replica()?;
        let message = match self.variant(16)? {
            4 => Message::Commit(self.commit()?),
            6 => Message::RecoverReply(Box::new(self.recover_reply()?)),
            kind @ (0..=8 | 10) => self.message_with_ballot(kind)?,
            kind => self.message_without_ballot(kind)?,
        };
        Ok(Envelope { id, to, message, epoch: 0 })
    }

    fn message_with_ballot(&mut self, kind: usize) -> Parsed<Message> {
        let (instance, ballot) = (self.id()?, self.ballot()?);
        let conflict = |it: &mut Self| Ok(Conflict { instance: it.id()?, committed: it.plain()? });
        Ok(match kind {
            0 => {
                let (payload, attributes) = (self.payload()?, self.attributes()?);
                Message::PreAccept(PreAccept { instance, ballot, payload, attributes })
            }
            1 => {
                let attributes = self.attributes()?;
                Message::PreAcceptReply(PreAcceptReply { instance, ballot, attributes })
            }
            2 => {
                let (payload, attributes) = (self.payload()?, self.attributes()?);
                Message::Accept(Accept { instance, ballot, payload, attributes })
            }
            3 => Message::AcceptReply(AcceptReply { instance, ballot }),
            5 => Message::Recover(Recover { instance, ballot }),
            7 => Message::Validate(Validate { instance, ballot, proposal: self.proposal()? }),
            8 => {
                let conflicts = self.list(conflict)?;
                Message::ValidateReply(ValidateReply { instance, ballot, conflicts })
            }
            _ => Message::Nack(Nack { instance, ballot }),
        })
    }

    fn message_without_ballot(&mut self, kind: usize) -> Parsed<Message> {
        let instance = self.id()?;
        Ok(match kind {
            9 => Message::Waiting(Waiting { instance, holders: self.plain()? }),
            11 => Message::Executed(Box::new(Executed {
                instance,
                executed: self.prefixes()?,
                decided: self.prefixes()?,
                truncated: self.prefixes()?,
                catching_up: self.plain()?,
            })),
            12 => Message::Fetch(Fetch { instance, until: self.plain()? }),
            13 => Message::Truncated(Truncated { instance, truncated: self.prefixes()? }),
            14 => {
                let (number, part) = self.plain()?;
                Message::FetchSnapshot(FetchSnapshot { instance, number, part })
            }
            _ => {
                let ((number, part, parts), content) = (self.plain()?, self.snapshot_content()?);
                let part = SnapshotPart { instance, number, part, parts, content };
                Message::SnapshotPart(Box::new(part))
            }
        })
    }

    fn commit(&mut self) -> Parsed<Commit> {
        Ok(Commit {
            instance: self.id()?,
            payload: self.payload()?,
            attributes: self.attributes()?,
            path: self.path()?,
        })
    }

    pub(crate) fn recover_reply(&mut self) -> Parsed<RecoverReply> {
        Ok(RecoverReply {
            instance: self.id()?,
            ballot: self.ballot()?,
            phase: self.phase()?,
            accepted_ballot: self.ballot()?,
            payload: self.option(Self::payload)?,
            attributes: self.attributes()?,
            initial: self.option(Self::proposal)?,
        })
    }

    pub(crate) fn snapshot_content(&mut self) -> Parsed<SnapshotContent> {
        let progress = |it: &mut Self| {
            Ok(SnapshotProgress {
                truncated: it.prefixes()?,
                executed_by: it.list(Self::prefixes)?,
            })
        };
        Ok(SnapshotContent {
            progress: self.option(progress)?,
            executed: self.list(Self::commit)?,
            values: self.list(|it| Ok((it.key()?, it.value()?)))?,
            writes: self.list(Self::stored_writes)?,
        })
    }

    pub(crate) fn stored_writes(&mut self) -> Parsed<StoredWrites> {
        Ok(StoredWrites {
            key: self.key()?,
            recent: self.list(Self::recent_write)?,
            older: self.list(Self::client_numbers)?,
            count: self.plain()?,
            floor: self.plain()?,
        })
    }

    pub(crate) fn recent_write(&mut self) -> Parsed<RecentWrite> {
        let (client, number, digest): (&str, _, _) = self.plain()?;
        Ok(RecentWrite { client: client.into(), number, digest, result: None })
    }

    pub(crate) fn client_numbers(&mut self) -> Parsed<ClientNumbers> {
        let (client, ranges, since): (&str, _, _) = self.plain()?;
        Ok(ClientNumbers { client: client.into(), ranges, since })
    }
}
