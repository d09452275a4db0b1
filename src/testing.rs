//! The internal items that this repository's tests, benchmarks and fuzz targets use. It promises nothing.
//!
//! The items are grouped by layer. `cargo lint-api` compiles the library without this module, and so reports
//! the items that only tests use.

pub mod cli {
    pub use crate::cli::args::parse::normalized;
    pub use crate::cli::command::dump::{DumpDepth, dump};
    pub use crate::cli::help::grammar;
    pub use crate::ops::Exit;
}

pub mod client {
    pub use crate::client::admin::metadata::PartitionMetadata;
    pub use crate::client::api::decode_any;
    pub use crate::client::frame::{FrameReader, MAX_FRAME, decode_response};
    pub use crate::client::{Address, Api, Client, ClientError, Recipient};

    pub mod fuzzing {
        pub use crate::client::fuzzing::{certificate, http_response, jaas, key_store};
    }
}

pub mod dashboard {
    pub use crate::dashboard::event::Event;
    pub use crate::dashboard::forms::command::parse::complete;
    pub use crate::dashboard::kit::view::Theme;
    pub use crate::dashboard::panes::segments::state::facts::RetentionFacts;
    pub use crate::dashboard::panes::volumes::state::VolumesView;
    pub use crate::dashboard::run::terminal::Screen;
    pub use crate::dashboard::screen::root::{Appearance, Charset, ScreenRoot};
    pub use crate::dashboard::state::{ScreenSource, SessionSetup, State};
    pub use crate::dashboard::update::handle;
    pub use crate::present::offline::request::Request;
}

pub mod demo {
    pub use crate::demo::full_disk::{FullVolume, fill_disk};
    pub use crate::demo::large::{LargeSpec, write_large};
    pub use crate::demo::mirror::write_mirror;
    pub use crate::demo::recordings::{cluster_recording, startup_recording};
    pub use crate::demo::scenarios::write_broker;
}

pub mod disk {
    pub use crate::disk::unpack::{copy_without_holes, unpack};
    pub use crate::disk::{
        CopyRange, DiskAction, DiskError, FileStat, ListedEntry, LockState, LogDirLock, Ownership, ReadAt, ReadOptions,
        ReadRateLimiter, RealStorage, SegmentBytes, Storage, Volume, WindowBuffer, lock_state, users_in, writers_in,
    };
}

pub mod engine {
    pub use crate::engine::apply::run::apply_here;
    pub use crate::engine::audit::AUDIT_FILE;
    pub use crate::engine::cleanup::{CleanupSpec, make_cleanup};
    pub use crate::engine::event::Phase;
    pub use crate::engine::job::handle::{JobState, list_jobs};
    pub use crate::engine::mirror::{FactsRequest, read_cluster_facts};
    pub use crate::engine::planning::plan_job::plan_here;
    pub use crate::engine::planning::plan_spec::{LogDirUse, TruncationSpec};
    pub use crate::engine::read::metadata_dir::{read_metadata_dir, read_node_files};
    pub use crate::engine::relocation::{RelocationSpec, make_relocation};
    pub use crate::engine::retention::{RetentionSpec, read_retention};
    pub use crate::engine::store::admin_store::AdminStore;
    pub use crate::engine::store::verify_store::VerifyStore;
    pub use crate::engine::volumes::{survey_all, volume_facts, volume_samples};
}

pub mod format {
    pub mod argument {
        pub use crate::format::argument::{parse_duration_ms, parse_partition, parse_percent, parse_time};
    }

    pub mod batch {
        pub use crate::format::batch::frame;
    }

    pub mod checkpoint {
        pub use crate::format::checkpoint::CheckpointFailure;
    }

    pub mod checksum {
        pub use crate::format::checksum::crc32c;
    }

    pub mod clean_shutdown {
        pub use crate::format::clean_shutdown::parse_broker_epoch;
    }

    pub mod compression {
        pub use crate::format::compression::{Compression, Lz4Header, decompress};
    }

    pub mod connect_record {
        pub use crate::format::connect_record::{SourcePosition, connect_status, connector_config};
    }

    pub mod control_record {
        pub use crate::format::control_record::decode_end_txn_marker;
    }

    pub mod cursor {
        pub use crate::format::cursor::Cursor;
    }

    pub mod file_name {
        pub use crate::format::file_name::{DirName, FileKind, PartitionFile, leading_offset, segment_file_name};
    }

    pub mod group_record {
        pub use crate::format::group_record::{
            ClassicGroupValue, GroupRecordKey, OffsetCommitValue, partition_of_group,
        };
    }

    pub mod leader_epoch_checkpoint {
        pub use crate::format::leader_epoch_checkpoint::{encode, parse};
    }

    pub mod legacy_message {
        pub use crate::format::legacy_message::{MessageSet, NewMessage, base_offset};
    }

    pub mod meta_properties {
        pub use crate::format::meta_properties::MetaProperties;
    }

    pub mod metadata_record {
        pub use crate::format::metadata_record::{
            MetadataRecord, decode_kraft_version, decode_leader_change, decode_snapshot_header, decode_voters,
        };
    }

    pub mod mirror_record {
        pub use crate::format::mirror_record::{MirrorCheckpoint, MirrorHeartbeat, OffsetSync};
    }

    pub mod offset_checkpoint {
        pub use crate::format::offset_checkpoint::OffsetCheckpoint;
    }

    pub mod offset_index {
        pub use crate::format::offset_index::{decode, encode};
    }

    pub mod partition_metadata {
        pub use crate::format::partition_metadata::PartitionMetadataFile;
    }

    pub mod producer_snapshot {
        pub use crate::format::producer_snapshot::{SnapshotEntry, decode, encode};
    }

    pub mod properties {
        pub use crate::format::properties::Properties;
    }

    pub mod quantity {
        pub use crate::format::quantity::{parse_rate, parse_size};
    }

    pub mod quorum_state {
        pub use crate::format::quorum_state::QuorumState;
    }

    pub mod record {
        pub use crate::format::record::{NewRecord, Records, plain_records};
    }

    pub mod record_batch {
        pub use crate::format::record_batch::{
            Attributes, BatchHeader, HEADER_LEN, MAGIC, UncheckedBatch, crc_matches, encode_batch,
        };
    }

    pub mod text {
        pub use crate::format::text::{decode, host_output};
    }

    pub mod time_index {
        pub use crate::format::time_index::{decode, encode};
    }

    pub mod transaction_record {
        pub use crate::format::transaction_record::transactional_id;
    }

    pub mod txn_index {
        pub use crate::format::txn_index::{AbortedTxn, ENTRY_LEN, decode, encode};
    }
}

pub mod log {
    pub use crate::log::cut_search::CutSearch;
    pub use crate::log::header_walk::NextOffsetWalk;
    pub use crate::log::offset_search::OffsetIndexSearch;
    pub use crate::log::parser::{Feed, SegmentLimits, SegmentParser};
    pub use crate::log::producer_replay::ProducerReplay;
    pub use crate::log::segment_scan::{RebuiltIndex, ScanStop, SegmentScan};
    pub use crate::log::segment_scanner::SegmentScanner;
    pub use crate::log::split_walk::SplitWalk;
    pub use crate::log::walk::valid_batches;
}

pub mod metadata {
    pub use crate::metadata::{
        CleanupPolicy, ConfigLevels, ConfigSource, FoldAnomaly, FoldedMetadata, ImageFold, IncrementalFold, LogConfig,
        LogConfigValue, MetadataImage, fold_metadata_dir,
    };
}

pub mod mirror {
    pub use crate::mirror::content::{CheckpointFact, PositionFact};
    pub use crate::mirror::filter::NamePattern;
    pub use crate::mirror::flow::flows_of_file;
    pub use crate::mirror::known_flows::known_flows;
    pub use crate::mirror::lint::{LintReport, lint};
    pub use crate::mirror::policy::ReplicationPolicy;
    pub use crate::mirror::promote::promotion_checklist;
    pub use crate::mirror::properties::ConfigValue;
    pub use crate::mirror::syncs::SyncsFacts;
    pub use crate::mirror::translate::translate;
    pub use crate::mirror::{
        AclFact, Acls, CommitFact, ConnectFile, CopyFact, CopyProducer, ExcessFact, Flow, FlowConfigOrigin, FlowName,
        FlowState, FoldedRecords, GroupFacts, InternalRecord, InternalTopic, InternalTopicContent, Lint, LiveFacts,
        MirrorClusterFacts, MirrorClusterMetadata, MirrorFacts, MirrorLogFacts, MirrorProperties, PositionNote,
        PositionSource, SyncThinning, SyncTranslation, TopicMetadata, TransactionalIds, TranslationReason,
        detail_requests, failover_positions, flow_status, translate_commits,
    };
}

pub mod observe {
    pub use crate::observe::supervisor::supervision_of;
    pub use crate::observe::{MetricsAgent, read_kernel_io_errors, span_seconds, version_of_jar_name};

    pub mod cluster {
        pub use crate::observe::cluster::{ClusterSample, ReplicaMeter};
    }

    pub mod fuzzing {
        pub use crate::observe::fuzzing::{metrics, shell_script, unit_words};
    }

    pub mod server_log {
        pub use crate::observe::server_log::exception::exception_in_line;
        pub use crate::observe::server_log::line::LogLine;
        pub use crate::observe::server_log::{
            LoggedStartup, LoggedStartups, ServerLogReader, StartupEnd, StartupEvent, TimedEvent,
        };
    }
}

pub mod ops {
    pub use crate::ops::ErrorCode;

    pub mod fuzzing {
        pub use crate::ops::fuzzing::{
            accepted_losses, gap_map, metadata_backup, mount, remote_log_record, rescue_pod, superblock,
        };
    }

    pub mod recording {
        pub use crate::ops::recording::Recording;
    }
}

pub mod plan {
    pub use crate::format::quantity::size_text;
    pub use crate::plan::admin::{AdminRequest, QuotaLimit};
    pub use crate::plan::recovery_plan::{FileStamp, PlanKind, RecoveryConfig, RecoveryInputs, StopState};
    pub use crate::plan::replicas::{EvidenceSource, ReplicaEvidence};
    pub use crate::plan::step::StepContent;
    pub use crate::plan::truncation::{Truncation, TruncationTarget};
    pub use crate::plan::verdict::LossReason;
    pub use crate::plan::virtual_dir::{DirEntry, EntryKind};

    pub mod cleanup {
        pub use crate::plan::cleanup::{CleanupGoal, FreeableLog, FreeableSegment, GroupCommits, StaleProof};
    }

    pub mod metadata {
        pub use crate::plan::metadata::MetadataMethod;
    }

    pub mod recovery {
        pub use crate::plan::recovery::{Need, Recovery, SegmentLocation};
    }

    pub mod retention {
        pub use crate::plan::retention::{
            BrokerRules, FactSources, HighWatermark, HostRetention, LogFacts, LogRole, RetainedLog, RetentionLimits,
            RetentionReason, RetentionVerdict, SegmentFacts, TimeSource, WhatIf, WhatIfScope, plan_retention,
        };
    }

    pub mod salvage {
        pub use crate::plan::salvage::{Salvage, TransactionOutcome};
    }

    pub mod volumes {
        pub use crate::plan::volumes::{VolumeFacts, VolumeReport};
    }
}

pub mod present {
    pub mod facts {
        pub use crate::present::facts::{BrokerFacts, BrokerRunState, LogDirOverview, PartitionOverview};
    }

    pub mod mirror {
        pub use crate::present::mirror::MirrorState;
    }

    pub mod offline {
        pub mod effect {
            pub use crate::present::offline::effect::shortens;
        }
    }

    pub mod recording {
        pub use crate::present::recording::{Fact, Header, Recorded};
    }

    pub mod replicas {
        pub use crate::present::replicas::facts;
    }

    pub mod text {
        pub use crate::present::text::{bytes, count};
    }

    pub mod volumes {
        pub use crate::present::volumes::VolumesFacts;
    }
}

pub mod settings {
    pub use crate::settings::topic_config::parse_topic_config;
    pub use crate::settings::{ConfigCheck, ConfigIssueKind, Overrides, SettingLocation, is_tmpfs};
}

pub mod terms {
    pub use crate::terms::partition::Uuid;
    pub use crate::terms::producer::{ProducerEpoch, ProducerId};
}
