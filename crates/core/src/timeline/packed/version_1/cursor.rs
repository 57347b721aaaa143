//! Reads Postcard, and the small values that all parts of the format contain.

use std::time::Duration;

use postcard::Error::DeserializeUnexpectedEnd;
use serde::Deserialize;

use crate::timeline::packed::Allowance;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Client, Command, Key, Operation, Payload, RequestId, Value};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase, Proposal};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// A value, or the reason why the bytes contain none.
pub(crate) type Parsed<T> = Result<T, String>;

/// The bytes that are not read yet, and the elements that they may still have.
pub(crate) struct PostcardCursor<'a>(&'a [u8], &'a mut Allowance);

impl<'a> PostcardCursor<'a> {
    /// Reads a value that takes all bytes.
    pub(in crate::timeline) fn read_all<T>(
        bytes: &'a [u8],
        allowance: &'a mut Allowance,
        read: impl FnOnce(&mut Self) -> Parsed<T>,
    ) -> Parsed<T> {
        let mut cursor = Self(bytes, allowance);
        let value = read(&mut cursor)?;
        if cursor.0.is_empty() { Ok(value) } else { Err("bytes follow its end".to_owned()) }
    }

    /// Reads a value that consists of types of the standard library. Each of its bytes may be an element.
    pub(crate) fn plain<T: Deserialize<'a>>(&mut self) -> Parsed<T> {
        let allowed = &self.0[..self.0.len().min(self.1.elements)];
        let read = postcard::take_from_bytes(allowed);
        if allowed.len() < self.0.len() && matches!(read, Err(DeserializeUnexpectedEnd)) {
            self.1.take_elements(self.0.len())?;
        }
        let (value, rest) = read.map_err(|it| it.to_string())?;
        self.1.take_elements(allowed.len() - rest.len())?;
        self.0 = &self.0[allowed.len() - rest.len()..];
        Ok(value)
    }

    /// Reads the index of one of `count` variants.
    pub(crate) fn variant(&mut self, count: usize) -> Parsed<usize> {
        let index = self.plain()?;
        if index < count { Ok(index) } else { Err(format!("variant {index} is unknown")) }
    }

    /// Reads a variant without fields.
    pub(crate) fn one_of<T: Copy>(&mut self, variants: &[T]) -> Parsed<T> {
        self.variant(variants.len()).map(|index| variants[index])
    }

    pub(crate) fn option<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Parsed<T>,
    ) -> Parsed<Option<T>> {
        self.plain::<bool>()?.then(|| read(self)).transpose()
    }

    /// Reads a sequence, a set or a map. Each item takes at least one byte.
    pub(crate) fn list<T, C: FromIterator<T>>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Parsed<T>,
    ) -> Parsed<C> {
        (0..self.plain::<usize>()?).map(|_| read(self)).collect()
    }

    /// Reads a sequence, and discards it.
    pub(crate) fn skip<T>(&mut self, mut read: impl FnMut(&mut Self) -> Parsed<T>) -> Parsed<()> {
        self.list(|cursor| read(cursor).map(drop))
    }

    pub(crate) fn time(&mut self) -> Parsed<Time> {
        self.plain().map(Time)
    }

    pub(crate) fn duration(&mut self) -> Parsed<Duration> {
        self.plain()
    }

    pub(crate) fn replica(&mut self) -> Parsed<ReplicaId> {
        self.plain().map(ReplicaId)
    }

    pub(crate) fn replicas(&mut self) -> Parsed<ReplicaSet> {
        let bits: u16 = self.plain()?;
        Ok((0..16).filter(|id| bits >> id & 1 == 1).map(ReplicaId).collect())
    }

    pub(crate) fn id(&mut self) -> Parsed<InstanceId> {
        Ok(InstanceId { replica: self.replica()?, slot: self.plain()? })
    }

    pub(crate) fn ballot(&mut self) -> Parsed<Ballot> {
        Ok(Ballot { round: self.plain()?, replica: self.replica()? })
    }

    pub(crate) fn prefixes(&mut self) -> Parsed<Dependencies> {
        let prefixes: [u64; 9] = self.plain()?;
        Ok(Dependencies::from_prefixes(|row| prefixes[row.index()], prefixes.len()))
    }

    pub(crate) fn attributes(&mut self) -> Parsed<Attributes> {
        Ok(Attributes { seq: self.plain()?, deps: self.prefixes()? })
    }

    pub(crate) fn phase(&mut self) -> Parsed<Phase> {
        self.one_of(&[
            Phase::Initial,
            Phase::PreAccepted,
            Phase::Accepted,
            Phase::Committed,
            Phase::Executed,
        ])
    }

    pub(crate) fn path(&mut self) -> Parsed<Path> {
        self.one_of(&[Path::Fast, Path::Slow, Path::Recovery])
    }

    pub(crate) fn key(&mut self) -> Parsed<Key> {
        self.plain::<&str>().map(Key::from)
    }

    pub(crate) fn value(&mut self) -> Parsed<Value> {
        // Its bytes are no elements.
        let length = self.plain()?;
        let bytes = self.0.split_off(..length);
        bytes.map(Value::from).ok_or_else(|| DeserializeUnexpectedEnd.to_string())
    }

    pub(crate) fn operation(&mut self) -> Parsed<Operation> {
        Ok(match self.variant(3)? {
            0 => Operation::Put(self.key()?, self.value()?),
            1 => Operation::Get(self.key()?),
            _ => Operation::Delete(self.key()?),
        })
    }

    pub(crate) fn command(&mut self) -> Parsed<Command> {
        let client = match self.variant(2)? {
            0 => Client::Named(self.plain::<&str>()?.into()),
            _ => Client::Anonymous(self.replica()?),
        };
        let request = RequestId { client, number: self.plain()? };
        Ok(Command { request, operation: self.operation()? })
    }

    pub(crate) fn payload(&mut self) -> Parsed<Payload> {
        Ok(match self.variant(2)? {
            0 => Payload::Noop,
            _ => Payload::Commands(self.list(Self::command)?),
        })
    }

    pub(crate) fn proposal(&mut self) -> Parsed<Proposal> {
        Ok(Proposal { payload: self.payload()?, attributes: self.attributes()? })
    }
}
