//! The released paths of items that have moved or were renamed.
#![expect(missing_docs, reason = "the items are documented at their new paths")]

pub use crate::compat::inspection::{Inspection as Look, ReadWhileRunning as BesideBroker};
pub use crate::ops::admin::{LiveApply, MoveEnd, kafka_options, make_live_plan};
pub use crate::ops::cluster::{HostBroker, LiveClient, ReportedLogs as LivingLogs, forecast_truncations, live_client};
pub use crate::ops::recording::{Recorder, Recording};
pub use crate::ops::{Context, DataOrigin as Whose, Exit, OpError as CliError};

pub mod boot_facts {
    pub use crate::ops::preflight::{
        Ports, startup_facts as boot_facts, startup_facts_with_progress as boot_facts_counted,
        startup_problems as boot_problems,
    };
}

pub mod boot_ports {
    pub use crate::ops::preflight::Ports;
}

pub mod target {
    pub use crate::host::{
        Candidate, Identity, Presence, SearchResult as Found, TopicSettings, VersionBasis, VersionChoice,
        choose_version, find_candidates, only_candidate, presence_of, topic_settings,
    };
    pub use crate::ops::retention::{
        EffectiveConfig, HostLogs, ReportedSettings as TopicsTold, Unsure, read_host_logs,
        read_logs_with_answers as read_living_logs,
    };
    pub use crate::plan::version_source::NOT_DETECTED;
}

pub(crate) mod args {
    pub use crate::cli::args::parse::normalized;
    pub use crate::cli::command::audit::AuditArgs;
    pub use crate::cli::command::balance::BalanceArgs;
    pub use crate::cli::command::cleanup::args::{CleanupArgs, CleanupWhat};
    pub use crate::cli::command::completions::CompletionsArgs;
    pub use crate::cli::command::cordon::CordonArgs;
    pub use crate::cli::command::delete_records::DeleteRecordsArgs;
    pub use crate::cli::command::dump::args::DumpArgs;
    pub use crate::cli::command::export::args::ExportArgs;
    pub use crate::cli::command::job::JobArgs;
    pub use crate::cli::command::jobs::JobsArgs;
    pub use crate::cli::command::metadata::args::{MetadataArgs, MetadataCommand, MetadataPlanArgs};
    pub use crate::cli::command::mirror::args::{
        FailoverArgs, MirrorArgs, MirrorCommand, MirrorFlowsArgs, PromoteArgs, TranslateArgs,
    };
    pub use crate::cli::command::move_replica::MoveArgs;
    pub use crate::cli::command::preflight::{FailOn, PreflightArgs};
    pub use crate::cli::command::quarantine::{LsArgs, PurgeArgs, QuarantineArgs, QuarantineCommand};
    pub use crate::cli::command::quota::QuotaArgs;
    pub use crate::cli::command::recover::RecoverArgs;
    pub use crate::cli::command::replay::ReplayArgs;
    pub use crate::cli::command::replicas::args::ReplicasArgs;
    pub use crate::cli::command::rescue_pod::RescuePodArgs;
    pub use crate::cli::command::retention::RetentionArgs;
    pub use crate::cli::command::salvage::SalvageArgs;
    pub use crate::cli::command::scan::ScanArgs;
    pub use crate::cli::command::segments::args::SegmentsArgs;
    pub use crate::cli::command::status::args::StatusArgs;
    pub use crate::cli::command::stop::StopArgs;
    pub use crate::cli::command::transactions::TransactionsArgs;
    pub use crate::cli::command::truncate::{TargetArgs, TruncateArgs};
    pub use crate::cli::command::undo::UndoArgs;
    pub use crate::cli::command::verify::VerifyArgs;
    pub use crate::cli::command::volumes::args::VolumesArgs;
    pub use crate::cli::command::watch::args::WatchArgs;
    pub use crate::ops::mirror::{ClusterLocation as ClusterAt, ClusterSource as ClusterPlace, MirrorSources};
}

pub(crate) mod command {
    pub use crate::cli::command::dump::{DumpDepth, dump};
    pub use crate::ops::mirror::{failover_client, make_failover_plan, read_mirror};
    pub use crate::ops::recording::Recording;
}

pub mod audit_words {
    pub use crate::present::audit::*;
}
