//! Reads a replica of version 1 as an image. It skips the fields that follow from others.

use std::collections::BTreeMap;

use crate::timeline::packed::version_1::cursor::{Parsed, PostcardCursor};
use epaxos_protocol::event::{Timer, TimerKind};
use epaxos_protocol::host::Restartable;
use epaxos_protocol::image::{
    AttemptImage, DistanceImage, FetchImage, IncomingImage, KeyImage, KeysImage, OutgoingImage,
    PeerImage, RecoveryImage, ReplicaImage, RequestImage, RunningImage, StageImage, StoreImage,
};
use epaxos_protocol::replica::{Options, ReplyOn, Timeouts};
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::rules::recovery::Validation;
use epaxos_protocol::state::journal::{LogProgress, StoredContents};
use epaxos_protocol::state::log_size::LogSize;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Command, Outcome, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Instance;
use epaxos_protocol::terms::quorum::Quorums;
use epaxos_protocol::terms::stored_writes::StoredWrites;
use epaxos_protocol::terms::time::Time;

/// The fields of an instance ID.
type PlainId = (u8, u64);

/// A table of the conflict index: the number of rows, and for each key and row a prefix and a `seq`.
type LastAccesses = (usize, Vec<(u64, u64)>);

/// A list of the execution index: its row, its entries, and a count.
type AccessList = (u8, Vec<(u64, u32, u32)>, usize);

/// The instances that wait for a row, in two orders, and the last reported gap.
type PlainRowWaiters = (Vec<(u64, (u64, PlainId), u32)>, Vec<(u64, PlainId)>, u64);

impl PostcardCursor<'_> {
    pub(crate) fn host(&mut self) -> Parsed<Restartable<Store>> {
        let options = self.options()?;
        let image = if self.variant(2)? == 0 {
            self.running_replica()?
        } else {
            let image = self.durable()?;
            ReplicaImage { store: self.option(Self::store)?, ..image }
        };
        Restartable::from_image(options, image).map_err(|invalid| invalid.to_string())
    }

    fn options(&mut self) -> Parsed<Options> {
        let (id, quorums) = (self.replica()?, Quorums::try_from(self.plain::<usize>()?)?);
        Ok(Options {
            thrifty: self.plain()?,
            quorum_order: self.one_of(&[QuorumOrder::Ring, QuorumOrder::Nearest])?,
            adaptive_timeouts: self.plain()?,
            single_acceptor: self.plain()?,
            hold_after: None,
            resumes_snapshots: false,
            ask_after: None,
            reply_on: self.one_of(&[ReplyOn::Execute, ReplyOn::Commit])?,
            timeouts: Timeouts {
                fast_path: self.duration()?,
                resend: self.duration()?,
                resend_max: self.duration()?,
                recover: self.option(Self::duration)?,
            },
            seed: self.plain()?,
            retention: Retention {
                gossip_every: self.plain()?,
                gossip_bytes: self.plain()?,
                retain: self.plain()?,
                retain_bytes: self.plain()?,
                max_lag: self.plain()?,
                max_lag_bytes: self.plain()?,
                fetch_after: self.plain()?,
            },
            observed: self.plain()?,
            journaled: self.plain()?,
            ..Options::textbook(id, quorums.replicas())
        })
    }

    /// Reads a map from slots to values: a window, its first slot, the other slots, and a count.
    fn row<T>(&mut self, read: impl Fn(&mut Self) -> Parsed<T>) -> Parsed<BTreeMap<u64, T>> {
        let mut index = 0;
        let window: Vec<_> = self.list(|it| {
            index += 1;
            Ok(it.option(&read)?.map(|value| (index - 1, Box::new(value))))
        })?;
        let start: u64 = self.plain()?;
        let mut all: BTreeMap<u64, T> = self.list(|it| Ok((it.plain()?, read(it)?)))?;
        all.extend(window.into_iter().flatten().map(|(at, it)| (start.saturating_add(at), *it)));
        self.plain::<usize>().map(|_| all)
    }

    fn rows<T>(&mut self, read: impl Fn(&mut Self) -> Parsed<T>) -> Parsed<Vec<(InstanceId, T)>> {
        let rows: Vec<_> = self.list(|it| it.row(&read))?;
        let rows = (0..=u8::MAX).map(ReplicaId).zip(rows);
        let all = rows.flat_map(|(row, values)| {
            values.into_iter().map(move |(slot, value)| (InstanceId::new(row, slot), value))
        });
        self.plain::<usize>().map(|_| all.collect())
    }

    fn instance(&mut self) -> Parsed<Instance> {
        let mut instance = Instance::new(InstanceId::new(ReplicaId(0), 0));
        (instance.ballot, instance.accepted_ballot) = (self.ballot()?, self.ballot()?);
        instance.phase = self.phase()?;
        self.option(Self::payload)?.into_iter().for_each(|payload| instance.set_payload(payload));
        let _bytes: u64 = self.plain()?;
        instance.attributes = self.attributes()?;
        (instance.initial, instance.path) =
            (self.option(Self::proposal)?, self.option(Self::path)?);
        Ok(instance)
    }

    pub(crate) fn durable(&mut self) -> Parsed<ReplicaImage> {
        let (instances, next_slot) = (self.rows(Self::instance)?, self.plain()?);
        let progress = LogProgress {
            membership: None,
            next_slot,
            reserved: next_slot,
            truncated: self.prefixes()?,
            fence: self.prefixes()?,
            executed_by: self.list(Self::prefixes)?,
            has_reported: self.plain()?,
            installed: self.prefixes()?,
        };
        Ok(ReplicaImage {
            change: None,
            learner: None,
            progress,
            instances,
            store: None,
            running: None,
        })
    }

    pub(crate) fn store(&mut self) -> Parsed<StoreImage> {
        let (mut store, _) = self.store_and_requests()?;
        store.contents.executed = self.plain()?;
        Ok(store)
    }

    /// Reads a store without the number of executed instances, and the open requests.
    fn store_and_requests(&mut self) -> Parsed<(StoreImage, Vec<RequestImage>)> {
        let values = self.list(|it| Ok((it.key()?, it.value()?)))?;
        self.skip(Self::key)?;
        let (replica, writes) = (self.replica()?, self.list(Self::writes_of_key)?);
        let mut outcomes: BTreeMap<_, _> = self.list(|it| Ok((it.command()?, it.outcome()?)))?;
        let recent: Vec<_> = self.list(Self::command)?;
        let reads = recent.iter().filter_map(|read| outcomes.remove_entry(read)).collect();
        let _bytes: usize = self.plain()?;
        let mut open: Vec<_> = self.list(|it| it.command().and_then(|own| it.request(own)))?;
        let anonymous = self.row(|it| {
            let (request, operation) = (RequestId::anonymous(replica, 0), it.operation()?);
            it.request(Command { request, operation })
        })?;
        for (number, mut request) in anonymous {
            request.command.request.number = number;
            open.push(request);
        }
        let contents = StoredContents { executed: 0, values, writes };
        Ok((StoreImage { replica, contents, reads }, open))
    }

    fn writes_of_key(&mut self) -> Parsed<StoredWrites> {
        let (key, recent) = (self.key()?, self.list(Self::recent_write)?);
        let older = self.option(|it| {
            let clients = it.list(Self::client_numbers)?;
            let (_by_age, count, _ranges, floor): (Vec<(u64, &str)>, _, usize, _) = it.plain()?;
            Ok((clients, count, floor))
        })?;
        let (older, count, floor) = older.unwrap_or_default();
        Ok(StoredWrites { key, recent, older, count, floor })
    }

    fn outcome(&mut self) -> Parsed<Outcome> {
        Ok(match self.variant(4)? {
            0 => Outcome::Written,
            1 => Outcome::Found(self.value()?),
            2 => Outcome::NotFound,
            _ => Outcome::Unknown,
        })
    }

    fn request(&mut self, command: Command) -> Parsed<RequestImage> {
        Ok(RequestImage {
            held: std::time::Duration::ZERO,
            command,
            proposed: self.time()?,
            committed: self.option(|it| Ok((it.time()?, it.path()?)))?,
            answered: self.option(Self::outcome)?,
        })
    }

    fn running_replica(&mut self) -> Parsed<ReplicaImage> {
        let replicas = self.options()?.quorums.replicas();
        let (image, keys) = (self.durable()?, self.keys()?);
        self.rows(Self::skip_accesses)?;
        let waiting = self.execution()?;
        let (mut store, requests) = self.store_and_requests()?;
        let attempts = self.rows(Self::attempt)?.into_iter();
        let attempts = attempts.map(|(instance, it)| AttemptImage { instance, ..it }).collect();
        let recoveries = self.rows(|it| Ok((it.option(Self::timer)?, it.plain()?)))?.into_iter();
        let recoveries = recoveries.map(|(instance, (timer, tries))| RecoveryImage {
            instance,
            due: timer.map(|(due, _)| due),
            tries,
        });
        let hurries_until = self.time()?;
        self.skip(Self::id)?;
        let waiting_recoveries = self.list(|it| Ok((it.id()?, it.plain()?)))?;
        self.skip(Self::id)?;
        self.skip(Self::timer)?;
        let mut peers = self.peers(replicas)?;
        let _lagging = self.replicas()?;
        let mut running = RunningImage {
            keys,
            waiting,
            requests,
            attempts,
            recoveries: recoveries.collect(),
            hurries_until,
            waiting_recoveries,
            pending_truncation: self.option(|it| Ok((it.prefixes()?, it.list(Self::id)?)))?,
            fetches: self.list(|it| Ok((it.replica()?, it.fetch()?)))?,
            progress_requested: self.replicas()?,
            incoming: self.option(Self::incoming)?,
            outgoing: self.option(Self::outgoing)?,
            installed_snapshots: self.plain()?,
            ..RunningImage::default()
        };
        let truncated_by: Vec<_> = self.list(Self::prefixes)?;
        peers.iter_mut().zip(truncated_by).for_each(|(peer, it)| peer.truncated = it);
        store.contents.executed = self.plain()?;
        running.unreported = LogSize { commands: self.plain()?, bytes: self.plain()? };
        running.peers = peers;
        let (_unexecuted_bytes, _retained): (u64, Vec<(u64, u64)>) = self.plain()?;
        self.skip(Self::outcome)?;
        self.option(Self::skip_unstored)?;
        Ok(ReplicaImage { store: Some(store), running: Some(Box::new(running)), ..image })
    }

    /// Reads the IDs of the keys, which count from 1, and the conflict index.
    fn keys(&mut self) -> Parsed<KeysImage> {
        let number = |it: &mut Self| Ok(it.plain::<usize>()?.wrapping_sub(1));
        let numbers: Vec<_> = self.list(|it| Ok((it.key()?, number(it)?)))?;
        let (free, left) = (self.list(number)?, self.plain()?);
        let (writes, reads): (LastAccesses, LastAccesses) = self.plain()?;
        let of_key = |(rows, table): &LastAccesses, number: usize| {
            let own = table.chunks((*rows).max(1)).nth(number).unwrap_or_default();
            let own = (0..=u8::MAX).map(ReplicaId).zip(own);
            let last = |row, prefix: u64| Some(InstanceId::new(row, prefix.checked_sub(1)?));
            own.filter_map(|(row, (prefix, seq))| Some((last(row, *prefix)?, *seq))).collect()
        };
        let known = numbers.into_iter().map(|(key, number)| KeyImage {
            key,
            number,
            writes: of_key(&writes, number),
            reads: of_key(&reads, number),
        });
        Ok(KeysImage { known: known.collect(), free, left })
    }

    fn skip_accesses(&mut self) -> Parsed<()> {
        match self.variant(2)? {
            0 => self.plain::<(u32, bool)>().map(drop),
            _ => self.skip(Self::plain::<(u32, bool)>),
        }
    }

    /// Reads the execution graph. Returns the instances that wait for others.
    fn execution(&mut self) -> Parsed<Vec<(InstanceId, InstanceId)>> {
        // A cell is empty if its instance is executed.
        type PlainCell = Option<(u32, Option<u32>, u64)>;
        self.skip(Self::plain::<(u64, Vec<PlainCell>, Vec<(u64, PlainCell)>)>)?;
        let vertices: Vec<_> = self.list(|it| {
            let instance = it.id()?;
            it.attributes().and_then(|_| it.skip_accesses()).map(|()| instance)
        })?;
        // Between two steps, the state of a vertex has no fields.
        self.skip(|it| it.variant(6))?;
        // The vertex for which each one waits, unless it waits for a row.
        let waits: Vec<Option<usize>> = self.list(|it| {
            let wait = it.option(|it| match it.variant(2)? {
                0 => it.replica().map(|_| None),
                _ => it.plain().map(Some),
            })?;
            it.plain::<bool>().map(|_| wait.flatten())
        })?;
        let dependents: Vec<(usize, Vec<usize>)> = self.plain()?;
        self.skip(Self::plain::<PlainRowWaiters>)?;
        let (_vacant, _tails): (Vec<u32>, (usize, Vec<u64>)) = self.plain()?;
        self.skip(Self::plain::<(Vec<AccessList>, usize)>)?;
        let (_unindexed, _classified, _limit): (Vec<PlainId>, usize, usize) = self.plain()?;
        let (_candidates, _pending): (Vec<u32>, usize) = self.plain()?;

        let (mut waits, mut waiting) = (waits, Vec::new());
        let instance = |vertex: usize| vertices.get(vertex.wrapping_sub(1)).copied();
        for (on, listed) in dependents {
            for vertex in listed {
                // A list also has vertices that no longer wait for this one, and repetitions.
                let wait = waits.get_mut(vertex.wrapping_sub(1));
                if wait.and_then(|wait| wait.take_if(|it| *it == on)).is_some() {
                    waiting.extend(instance(vertex).zip(instance(on)));
                }
            }
        }
        Ok(waiting)
    }

    fn timer(&mut self) -> Parsed<(Time, Timer)> {
        let (due, instance) = (self.time()?, self.id()?);
        let kind = self.one_of(&[TimerKind::FastPath, TimerKind::Resend, TimerKind::Recover])?;
        Ok((due, Timer { instance, kind }))
    }

    fn attempt(&mut self) -> Parsed<AttemptImage> {
        let _ballot = self.ballot()?;
        let stage = match self.variant(5)? {
            0 => {
                let (asked, _voters, _equal) =
                    (self.replicas()?, self.replicas()?, self.replicas()?);
                let votes = self.list(|it| Ok((it.replica()?, it.attributes()?)))?;
                StageImage::PreAccepting { asked, votes }
            }
            1 => StageImage::Accepting { asked: self.replicas()?, voters: self.replicas()? },
            2 => StageImage::Recovering(self.list(|it| Ok((it.replica()?, it.recover_reply()?)))?),
            3 => StageImage::Validating(self.validation()?),
            _ => StageImage::Waiting(self.validation()?),
        };
        let (resends, (due, Timer { instance, kind })) = (self.plain()?, self.timer()?);
        Ok(AttemptImage { instance, stage, resends, due, timer: kind })
    }

    fn validation(&mut self) -> Parsed<Validation> {
        Ok(Validation {
            instance: self.id()?,
            quorum: self.replicas()?,
            holders: self.plain()?,
            proposal: self.proposal()?,
            answered: self.replicas()?,
            conflicts: self.list(|it| Ok((it.id()?, it.plain()?)))?,
            late: self.list(|it| Ok((it.replica()?, it.recover_reply()?)))?,
        })
    }

    /// Reads the times of the last messages, the silent replicas, and the distances.
    fn peers(&mut self, replicas: usize) -> Parsed<Vec<PeerImage>> {
        let received: Vec<_> = self.list(Self::time)?;
        let silent: BTreeMap<_, _> =
            self.list(|it| Ok((it.replica()?, (it.time()?, it.time()?))))?;
        let distances: Vec<_> = self.list(|it| {
            Ok(DistanceImage {
                estimate: it.option(|it| Ok((it.duration()?, it.time()?)))?,
                request: it.option(|it| Ok((it.plain()?, it.time()?)))?,
                is_open: it.plain()?,
                is_unresponsive: it.plain()?,
            })
        })?;
        let peers = ReplicaId::all(replicas).map(|id| PeerImage {
            is_unreachable: false,
            last_received: received.get(id.index()).copied().unwrap_or_default(),
            silent: silent.get(&id).copied(),
            distance: distances.get(id.index()).copied().unwrap_or_default(),
            ..PeerImage::default()
        });
        Ok(peers.collect())
    }

    fn fetch(&mut self) -> Parsed<FetchImage> {
        let (from, (asked, end, committed, bytes)) = (self.replica()?, self.plain()?);
        Ok(FetchImage { from, asked, end, committed, bytes })
    }

    fn incoming(&mut self) -> Parsed<IncomingImage> {
        let (missing, from) = (self.prefixes()?, self.replica()?);
        let (is_requested, number, parts, received) = self.plain()?;
        let (content, (resends, executed)) = (self.snapshot_content()?, self.plain()?);
        let (due, Timer { instance, .. }) = self.timer()?;
        Ok(IncomingImage {
            requested: 0,
            rejected: BTreeMap::new(),
            missing,
            from,
            is_requested,
            number,
            parts,
            received,
            content,
            resends,
            executed,
            due,
            instance,
        })
    }

    fn outgoing(&mut self) -> Parsed<OutgoingImage> {
        Ok(OutgoingImage {
            sent: 0,
            sent_bytes: 0,
            draft: None,
            number: self.plain()?,
            executed: self.prefixes()?,
            parts: self.list(Self::snapshot_content)?,
            receivers: self.replicas()?,
        })
    }

    /// Skips the changes that the journal did not contain yet.
    fn skip_unstored(&mut self) -> Parsed<()> {
        let _empties_store: bool = self.plain()?;
        self.option(|it| {
            let _executed: u64 = it.plain()?;
            it.skip(Self::plain::<(&str, &[u8])>)?;
            it.skip(Self::stored_writes)
        })?;
        self.skip(Self::id)?;
        self.skip(|it| it.id().and_then(|_| it.instance()))?;
        self.skip(|it| it.id().and_then(|_| it.payload()))?;
        self.skip(Self::id)?;
        let (_next_slot, _reserved, _truncated, _fence): (u64, u64, [u64; 9], [u64; 9]) =
            self.plain()?;
        self.plain::<(Vec<[u64; 9]>, bool, [u64; 9])>().map(drop)
    }
}
