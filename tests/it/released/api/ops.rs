//! The public items of `krescue::ops` at commit `b715774f`. Generated: do not edit.

use krescue::client::{ClientError};
use krescue::engine::{EngineError};
use krescue::ops::{ErrorCode};
use krescue::settings::{SettingsError};
use serde_json::{Value};
use std::fmt::{Debug, Display};
use std::hash::{Hash};

use crate::released::pins::Auto;

items!(krescue: ops);
items!(krescue::ops: Context, DataOrigin, ErrorCode, Exit, OpError, admin, broker, cluster, fuzzing, mirror, preflight,
    recording, retention);
items!(krescue::ops::admin: LiveApply, MoveEnd, kafka_options, make_live_plan);
items!(krescue::ops::broker: Candidate, Identity, Inspection, NOT_DETECTED, Presence, ReadWhileRunning, SearchResult,
    TopicSettings, VersionBasis, VersionChoice, choose_version, find_candidates, only_candidate, presence_of,
    topic_settings);
items!(krescue::ops::cluster: HostBroker, LiveClient, ReportedLogs, forecast_truncations, live_client);
items!(krescue::ops::fuzzing: accepted_losses, gap_map, metadata_backup, mount, remote_log_record, rescue_pod,
    superblock);
items!(krescue::ops::mirror: ClusterLocation, ClusterSource, MirrorSources, failover_client, make_failover_plan,
    read_mirror);
items!(krescue::ops::preflight: Ports, startup_facts, startup_facts_with_progress, startup_problems);
items!(krescue::ops::recording: Recorder, Recording);
items!(krescue::ops::retention: EffectiveConfig, HostLogs, ReportedSettings, Unsure, read_host_logs,
    read_logs_with_answers);

variants!(ErrorCode { Failed, Usage, Precondition, Interrupted, BadSetting, FileUnreadable, FileInvalid, FileUnwritable,
    InsideLogDir, BrokerNotFound, BrokerAmbiguous, LogDirMissing, LogDirInvalid, PartitionNotFound, BrokerRunning,
    BrokerStateUnknown, VersionUnknown, VersionUnsupported, ReadOnly, NoTerminal, NotConfirmed, StateDirUnusable,
    StateDamaged, NotEnoughSpace, PlanNotFound, PlanMismatch, PlanStale, CannotUndo, JobNotFound, ClusterUnreachable,
    ClusterMismatch, ProtocolMismatch, LoginFailed, TlsFailed, RequestRejected, MirrorInput, MetadataConflict,
    MetadataIncomplete, QuorumUnsafe, Internal; _ });
implements!(ErrorCode: Auto + Clone + Copy + Debug + Display + Eq + Hash + PartialEq);
compiles!(trait Pinned<'any>: From<&'any ClientError> + From<&'any EngineError> + From<&'any SettingsError> {}
    impl<'any> Pinned<'any> for ErrorCode {});
constant!(ErrorCode::ALL => &'static [ErrorCode]);
signature!(ErrorCode::name => fn(ErrorCode) -> &'static str);

signature!(krescue::ops::fuzzing::accepted_losses => fn(&[u8]) -> String);

signature!(krescue::ops::fuzzing::gap_map => fn(&[u8]) -> Option<String>);

signature!(krescue::ops::fuzzing::metadata_backup => fn(&[u8]) -> Option<(Vec<u8>, String)>);

signature!(krescue::ops::fuzzing::mount => fn(&[u8]) -> bool);

signature!(krescue::ops::fuzzing::remote_log_record => fn(&[u8]) -> bool);

signature!(krescue::ops::fuzzing::rescue_pod => fn(&[u8]) -> Option<Value>);

signature!(krescue::ops::fuzzing::superblock => fn(&[u8]) -> Option<u64>);
