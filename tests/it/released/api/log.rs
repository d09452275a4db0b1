//! The public items of `krescue::log` at commit `b715774f`. Generated: do not edit.

use krescue::format::file_name::{DirName, PartitionFile};
use krescue::format::leader_epoch_checkpoint::{EpochEntry};
use krescue::format::offset_index::{OffsetEntry};
use krescue::format::producer_snapshot::{SnapshotEntry};
use krescue::format::txn_index::{AbortedTxn};
use krescue::log::{CutFound, CutSearch, Damage, DamageSigns, DataRun, EpochStart, Feed, Finding, FindingCode, GapSearch,
    HeaderTimes, IndexFault, LeaderEpochs, Lookup, Marker, NextOffsetWalk, OffsetGap, OffsetIndexSearch, OffsetSearch,
    Piece, ProducerEvent, ProducerReplay, ProducerState, RebuiltIndex, Replayed, ScanStop, Searched, SegmentLimits,
    SegmentParser, SegmentScan, SegmentScanner, Severity, Split, SplitIndexing, SplitWalk, TailReport, TimeIndexSearch,
    TimeWalk, Usage, UsageByKind, UsageKind, WalkUntil, Walked};
use krescue::terms::{KafkaVersion, LeaderEpoch, Offset, Position, ProducerEpoch, ProducerId, Timestamp};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::fmt::{Debug};
use std::hash::{Hash};
use std::ops::{Range};

use crate::released::pins::Auto;

items!(krescue: log);
items!(krescue::log: CutFound, CutSearch, Damage, DamageSigns, DataRun, EpochStart, Feed, Finding, FindingCode,
    GapSearch, HeaderTimes, IndexFault, LeaderEpochs, Lookup, Marker, NextOffsetWalk, OffsetGap, OffsetIndexSearch,
    OffsetSearch, Piece, ProducerEvent, ProducerReplay, ProducerState, RebuiltIndex, Replayed, ScanStop, Searched,
    SegmentLimits, SegmentParser, SegmentScan, SegmentScanner, Severity, Split, SplitIndexing, SplitWalk, TailReport,
    TimeIndexSearch, TimeWalk, Usage, UsageByKind, UsageKind, WalkUntil, Walked, gap_suspects, txn_index_cut,
    valid_batches);

fields!(CutFound { position: Option<Position>, next_offset: Option<Offset>, first_cut: Option<Offset>,
    largest_timestamp: Option<(Timestamp, Offset)>, records_cut: u64, end: Position, fatal: Option<String> });
implements!(CutFound: Auto + Clone + Debug + Eq + PartialEq);

implements!(CutSearch: Auto + Debug + SegmentParser);
signature!(CutSearch::finish => fn(CutSearch) -> CutFound);
signature!(CutSearch::new => fn(u64, Offset, (Position, Position), OffsetSearch) -> CutSearch);

fields!(Damage { first_offset: Offset, last_offset: Option<Offset>, resume_offset: Option<Offset>, survives_startup:
    bool; .. });
implements!(Damage: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

implements!(DamageSigns: Auto + Clone + Debug + Default);

fields!(DataRun { producer_id: ProducerId, producer_epoch: ProducerEpoch, first_base_offset: Offset, transactional:
    bool, last_sequence: i32, last_offset: Offset, offset_delta: i32, timestamp: Timestamp });
implements!(DataRun: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(EpochStart { epoch: LeaderEpoch, start_offset: Offset });
implements!(EpochEntry: From<EpochStart>);
implements!(EpochStart: Auto + Clone + Copy + Debug + Eq + From<EpochEntry> + PartialEq);

variants!(Feed { More { needed: usize }, Done });
implements!(Feed: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Finding { code: FindingCode, severity: Severity, file: Option<String>, position: Option<Position>, offset:
    Option<Offset>, lost_bytes: u64, lost_records: Option<u64>, text: String, next: String, damage: Option<Damage> });
implements!(Finding: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Finding::at => fn(Finding, Position) -> Finding);
compiles!(fn pin(this: Finding, file: impl Into<String>) -> Finding { Finding::file(this, file) });
signature!(Finding::loses => fn(Finding, u64, Option<u64>) -> Finding);
compiles!(fn pin(code: FindingCode, severity: Severity, text: impl Into<String>) -> Finding { Finding::new(code,
    severity, text) });
compiles!(fn pin(this: Finding, next: impl Into<String>) -> Finding { Finding::next(this, next) });
signature!(Finding::offset => fn(Finding, Offset) -> Finding);

variants!(FindingCode { TornTail, ZeroTail, PreallocatedTail, CrcMismatch, LengthTooSmall, LengthPastEnd,
    ControlRecordInvalid, OffsetsGoBack, OffsetOverflow, SegmentDropped, LogStartBeyondEnd, EndBelowHighWatermark,
    IndexRebuilt, IndexCorrupt, IndexMissing, TimeIndexMissing, TxnIndexCorrupt, IndexOrphaned, SnapshotCorrupt,
    SnapshotRebuilt, LeaderEpochsChanged, CheckpointMalformed, PartitionMetadata, SwapIncomplete, Leftover, ForeignName,
    DuplicatePartition, Unreadable, Refused, DecisionRefused, DecisionTaken, ReleaseNotCompared, TopicConfigUnknown,
    UncleanStop, LogDir, Truncated, WholeBatchCut, NoEffect, LastInSyncCopy, OtherReplicas, ClusterNotAsked,
    LogStartMoves, NotMirrored, GroupsBelowStart, Volume, NoInodes, NoSpace, WrongOwner, OpenFilesLimit, MapCountLimit,
    HeapLimit, ControllerAway, NotAFile, MetaProperties, IdentityMismatch, NotMounted, ReadOnlyVolume, LockHeld,
    PortInUse, MetadataLog, StrayPartition, SegmentTooLarge, SegmentEmptied, CleanerGaveUp, SegmentMissing, NotLookedAt,
    HostAdvice, StopTooSlow, ControlledShutdown, BelowMinIsr, CrashCost, BootTime, FailedDisk, FutureTimestamp,
    ConfigInvalid, MetadataDamaged, MetadataIncompatible, MetadataLost, RetentionSuspended, FactsMissing, ManualStep,
    BaseOffsetCorrupt, LogDirInSubfolder, RetentionUnknown, TieredStorage, TopicConfigUnused, RangeRepaired,
    RangeDropped, SalvageEffect, SpaceStillMissing, HangingTransaction, ZookeeperAway, ZookeeperClusterId,
    ZookeeperSession });
implements!(FindingCode: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);

fields!(GapSearch { gaps: Vec<OffsetGap>, unread: u64 });
implements!(GapSearch: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(GapSearch::unread_words => fn(&GapSearch) -> Option<String>);
constant!(GapSearch::NEXT => &'static str);
signature!(GapSearch::findings => fn(&GapSearch) -> Vec<Finding>);
signature!(GapSearch::unread_text => fn(&GapSearch) -> Option<String>);

fields!(HeaderTimes { first_timestamp: Option<Timestamp>, largest_timestamp: Timestamp, next_offset: Option<Offset>,
    end: Position });
implements!(HeaderTimes: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(IndexFault { entry: usize, text: String });
implements!(IndexFault: Auto + Clone + Debug + Eq + PartialEq);

implements!(LeaderEpochs: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(LeaderEpochs::clear => fn(&mut LeaderEpochs));
signature!(LeaderEpochs::end_offset => fn(&LeaderEpochs, LeaderEpoch, Offset) -> Option<Offset>);
signature!(LeaderEpochs::entries => for<'this> fn(&'this LeaderEpochs) -> &'this [EpochStart]);
signature!(LeaderEpochs::is_written => fn(&LeaderEpochs) -> bool);
signature!(LeaderEpochs::latest => fn(&LeaderEpochs) -> Option<LeaderEpoch>);
compiles!(fn pin(entries: impl IntoIterator<Item = impl Into<EpochStart>>) -> LeaderEpochs { LeaderEpochs::new(entries)
    });
signature!(LeaderEpochs::on_recovered_batch => fn(&mut LeaderEpochs, EpochStart));
signature!(LeaderEpochs::to_checkpoint => fn(&LeaderEpochs) -> Vec<u8>);
signature!(LeaderEpochs::truncate_from_end => fn(&mut LeaderEpochs, Offset));
signature!(LeaderEpochs::truncate_from_start => fn(&mut LeaderEpochs, Offset));

fields!(Lookup { offset: Offset, position: Position });
implements!(Lookup: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(Marker { producer_id: ProducerId, producer_epoch: ProducerEpoch, offset: Offset, aborts: bool,
    coordinator_epoch: i32, timestamp: Timestamp });
implements!(Marker: Auto + Clone + Copy + Debug + Eq + PartialEq);

implements!(NextOffsetWalk: Auto + Debug + SegmentParser);
signature!(NextOffsetWalk::finish => fn(NextOffsetWalk) -> Walked);
signature!(NextOffsetWalk::new => fn(Lookup, u64, OffsetSearch, WalkUntil) -> NextOffsetWalk);

fields!(OffsetGap { after: Offset, from: Offset, to: Offset });
implements!(OffsetGap: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(OffsetGap::words => fn(OffsetGap) -> String);
signature!(OffsetGap::finding => fn(OffsetGap) -> Finding);
signature!(OffsetGap::message => fn(OffsetGap) -> String);
signature!(OffsetGap::next => fn(OffsetGap) -> &'static str);
signature!(OffsetGap::offsets => fn(OffsetGap) -> u64);

implements!(OffsetIndexSearch: Auto + Clone + Debug);
signature!(OffsetIndexSearch::lookup => fn(&OffsetIndexSearch, Offset) -> Position);
signature!(OffsetIndexSearch::new => fn(&[u8], Offset) -> OffsetIndexSearch);
signature!(OffsetIndexSearch::truncate_to => fn(&mut OffsetIndexSearch, Offset) -> u64);

variants!(OffsetSearch { LastOffset, LastOffsetThenBase, BaseOffset });
implements!(OffsetSearch: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(OffsetSearch::of => fn(KafkaVersion) -> OffsetSearch);

fields!(Piece { base_offset: Offset, start: u64, len: u64, offset_index: Vec<u8>, time_index: Vec<u8> });
implements!(Piece: Auto + Clone + Debug + Eq + PartialEq);

variants!(ProducerEvent { Data { 0: DataRun }, Marker { 0: Marker }, Emptied { 0: ProducerId } });
implements!(ProducerEvent: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(ProducerEvent::producer_id => fn(&ProducerEvent) -> ProducerId);

implements!(ProducerReplay: Auto + Debug + SegmentParser);
signature!(ProducerReplay::finish => fn(ProducerReplay) -> Replayed);
signature!(ProducerReplay::new => fn(Lookup, Option<Lookup>, u64, OffsetSearch) -> ProducerReplay);

implements!(ProducerState: Auto + Clone + Debug + Default);
signature!(ProducerState::apply => fn(&mut ProducerState, &ProducerEvent, &mut Vec<AbortedTxn>) -> Result<(), String>);
signature!(ProducerState::apply_group => fn(&mut ProducerState, &[ProducerEvent]) -> Result<(), String>);
signature!(ProducerState::clear => fn(&mut ProducerState));
signature!(ProducerState::first_undecided_offset => fn(&ProducerState) -> Option<Offset>);
signature!(ProducerState::first_unstable_offset => fn(&ProducerState) -> Option<Offset>);
signature!(ProducerState::is_empty => fn(&ProducerState) -> bool);
signature!(ProducerState::len => fn(&ProducerState) -> usize);
signature!(ProducerState::load => fn(&mut ProducerState, &[SnapshotEntry], Timestamp, i64));
signature!(ProducerState::snapshot => fn(&ProducerState) -> Vec<SnapshotEntry>);

variants!(RebuiltIndex { Bytes { 0: Vec<u8> }, OnDisk { len: u64 }, Stored { len: u64, sha256: String } });
implements!(RebuiltIndex: Auto + Clone + Debug + Eq + PartialEq);
signature!(RebuiltIndex::is_empty => fn(&RebuiltIndex) -> bool);
signature!(RebuiltIndex::len => fn(&RebuiltIndex) -> u64);

fields!(Replayed { events: Vec<ProducerEvent>, fatal: Option<String> });
implements!(Replayed: Auto + Clone + Debug + Eq + PartialEq);

variants!(ScanStop { EndOfFile, Torn, LengthTooSmall { size: i32 }, BatchTooShort { size: u64 }, CrcMismatch { stored:
    u32, computed: u32 }, ControlInvalid { cause: String }, OffsetOverflow { last_offset: Offset }, OffsetsGoBack {
    last_offset: Offset }, Fatal { cause: String } });
implements!(ScanStop: Auto + Clone + Debug + Eq + PartialEq);

variants!(Searched { Fully, GaveUp });
implements!(Searched: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(SegmentLimits { index_interval_bytes: i32, segment_index_bytes: i32 });
implements!(SegmentLimits: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

compiles!(struct Outside<T>(T); impl<T> SegmentParser for Outside<T> { fn position(self: &Self) -> Position {
    unreachable!() } fn feed(self: &mut Self, _: &[u8]) -> Feed { unreachable!() } });
compiles!(fn pin(_: &dyn SegmentParser) {});
signature!(where[This: SegmentParser] <This as SegmentParser>::position => fn(&This) -> Position);
signature!(where[This: SegmentParser] <This as SegmentParser>::feed => fn(&mut This, &[u8]) -> Feed);

fields!(SegmentScan { base_offset: Offset, file_len: u64, valid_up_to: Position, stop: ScanStop, next_offset: Offset,
    goes_back: bool, batches: u64, records: u64, largest_timestamp: Option<(Timestamp, Offset)>, offset_index:
    RebuiltIndex, time_index: RebuiltIndex, index_fault: Option<IndexFault>, epochs: Vec<EpochStart>, producers:
    Option<Vec<ProducerEvent>>, producer_end: Option<Offset>, wrappers: u64, tail: Option<TailReport>, signs:
    DamageSigns });
implements!(SegmentScan: Auto + Clone + Debug);

implements!(SegmentScanner: Auto + Debug + SegmentParser);
signature!(SegmentScanner::check_index => fn(&mut SegmentScanner, Vec<OffsetEntry>));
signature!(SegmentScanner::finish => fn(SegmentScanner) -> SegmentScan);
signature!(SegmentScanner::new => fn(Offset, u64, SegmentLimits) -> SegmentScanner);

variants!(Severity { Routine, Warning, Loss, Fatal });
implements!(Severity: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);

fields!(Split { pieces: Vec<Piece>, fatal: Option<String> });
implements!(Split: Auto + Clone + Debug + Eq + PartialEq);

variants!(SplitIndexing { Chunk, Batch });
implements!(SplitIndexing: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(SplitIndexing::of => fn(KafkaVersion) -> SplitIndexing);

implements!(SplitWalk: Auto + Debug + SegmentParser);
signature!(SplitWalk::finish => fn(SplitWalk) -> Split);
signature!(SplitWalk::new => fn(u64, SegmentLimits, SplitIndexing) -> SplitWalk);

fields!(TailReport { bytes: u64, all_zero: bool, resync: Option<(Position, Offset)>, good_batches: u64, good_bytes: u64,
    good_records: u64, searched: Searched });
implements!(TailReport: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(TailReport::countable_records => fn(&TailReport) -> Option<u64>);
signature!(TailReport::may_hold_good_batches => fn(&TailReport) -> bool);

implements!(TimeIndexSearch: Auto + Clone + Debug);
signature!(TimeIndexSearch::append => fn(&mut TimeIndexSearch, Timestamp, Offset));
signature!(TimeIndexSearch::encode => fn(&TimeIndexSearch) -> Vec<u8>);
signature!(TimeIndexSearch::last => fn(&TimeIndexSearch) -> Option<(Timestamp, Offset)>);
signature!(TimeIndexSearch::new => fn(&[u8], Offset) -> TimeIndexSearch);
signature!(TimeIndexSearch::truncate_to => fn(&mut TimeIndexSearch, Offset));

implements!(TimeWalk: Auto + Debug + SegmentParser);
signature!(TimeWalk::finish => fn(TimeWalk) -> HeaderTimes);
signature!(TimeWalk::first_batch => fn(u64) -> TimeWalk);
signature!(TimeWalk::new => fn(Position, u64) -> TimeWalk);

fields!(Usage { files: u64, len: u64, allocated: u64 });
implements!(Usage: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Usage::add => fn(&mut Usage, Usage));

implements!(UsageByKind: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(UsageByKind::add => fn(&mut UsageByKind, UsageKind, Usage));
signature!(UsageByKind::kafka => fn(&UsageByKind) -> Usage);
compiles!(fn pin<'this>(this: &'this UsageByKind) -> impl Iterator<Item = (UsageKind, Usage)> + 'this {
    UsageByKind::kinds(this) });
signature!(UsageByKind::merge => fn(&mut UsageByKind, &UsageByKind));
signature!(UsageByKind::of => fn(&UsageByKind, UsageKind) -> Usage);
compiles!(fn pin(this: &UsageByKind, wanted: impl Fn(UsageKind) -> bool) -> Usage { UsageByKind::sum(this, wanted) });

variants!(UsageKind { Topics, Internal, Metadata, DeleteDirs, StrayDirs, FutureDirs, DeletedFiles, CleanedFiles,
    SwapFiles, OrphanIndexes, IndexCache, Own, Foreign });
implements!(UsageKind: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);
signature!(UsageKind::word => fn(UsageKind) -> &'static str);
constant!(UsageKind::ALL => [UsageKind; 13]);
signature!(UsageKind::is_leftover => fn(UsageKind) -> bool);
signature!(UsageKind::label => fn(UsageKind) -> &'static str);
signature!(UsageKind::of_dir => fn(&DirName) -> UsageKind);
signature!(UsageKind::of_file => fn(UsageKind, &PartitionFile) -> UsageKind);

variants!(WalkUntil { Found, End });
implements!(WalkUntil: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(Walked { next_offset: Option<Offset>, end: Position, fatal: Option<String> });
implements!(Walked: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::log::gap_suspects => fn(&[(Offset, u64)]) -> Vec<usize>);

signature!(krescue::log::txn_index_cut => fn(&[u8], Offset) -> Option<u64>);

signature!(krescue::log::valid_batches => fn(&[u8], Offset) -> Vec<Range<u64>>);
