//! Every kind of JSON line, by the commands that print it.

use super::{Reference, untyped};
use crate::cli::command::mirror::report as mirror;
use crate::cli::command::segments::json as segments;
use crate::cli::command::{
    cleanup, explain, export, groups, jobs, quarantine, replicas, retention, status, transactions, verify, volumes,
    watch,
};
use crate::cli::report::{balance, line};
use crate::engine::AuditRecord;
use crate::observe::cluster::BrokerVolume;
use crate::ops::rescue_pod::RescuePod;
use crate::plan::Reassignment;
use crate::plan::cold_start::{NewestLog, QuorumOutlook, StartSteps, StartupSlot};
use crate::plan::metadata::NodeFacts;
use crate::present::mirror::MirrorFinding;
use crate::present::prescan::PassReport;

pub(super) fn add_all(reference: &mut Reference) {
    add_host_checks(reference);
    add_space(reference);
    add_cluster(reference);
    add_other_commands(reference);
}

fn add_host_checks(reference: &mut Reference) {
    reference
        .section(
            "scans and plans",
            "These lines come from `scan`, `verify`, `preflight` and every plan for a stopped broker. The output starts \
             with a `run` line and ends with a `summary` line. Other commands print some of these lines too.",
        )
        .line::<line::RunLine>("run")
        .line::<line::LogDirLine>("log_dir")
        .line::<line::PartitionLine<'_>>("partition")
        .line::<line::SegmentLine<'_>>("segment")
        .line::<line::FindingLine<'_>>("finding")
        .line::<line::RangeLine<'_>>("range")
        .line::<line::StepLine<'_>>("step")
        .line::<verify::VerifiedLine<'_>>("verified")
        .line::<line::ProgressLine>("progress")
        .line::<line::SummaryLine<'_>>("summary");
    reference
        .section("preflight", "`preflight` prints the lines of a scan, with more fields in its findings.")
        .line::<line::ProblemLine<'_>>("finding");
    reference
        .section(
            "status",
            "`status --merge` prints the `status` line of each host again. If it gets two or more hosts of a cluster \
             that is completely stopped, it compares them and adds the other four kinds of lines.",
        )
        .line::<status::StatusLine<'_>>("status")
        .line::<NewestLog>("newest_log")
        .line::<QuorumOutlook>("quorum_outlook")
        .line::<StartSteps>("cold_start")
        .line::<StartupSlot>("boot_place");
    reference
        .section("watch", "`watch` prints these lines while it follows a startup.")
        .line::<watch::StartupLine<'_>>("progress")
        .line::<line::StartupFindingLine<'_>>("finding")
        .line::<watch::StartupEndLine<'_>>("summary");
    reference
        .section("prescan", "`prescan` prints a line after each pass. It prints a `summary` only if it cannot start.")
        .line::<PassReport>("pass");
}

fn add_space(reference: &mut Reference) {
    reference
        .section("segments", "`segments` shows what retention and compaction will do.")
        .line::<segments::RetentionLine<'_>>("retention")
        .line::<segments::JudgedLine<'_>>("segment")
        .line::<segments::SettingLine<'_>>("config");
    reference
        .section("volumes", "`volumes` prints one line for each log dir, with its [forecast](forecast.md).")
        .line::<volumes::VolumeLine>("volume")
        .line::<BrokerVolume>("broker_volume");
    reference
        .section(
            "cleanup",
            "`cleanup --free` prints [a list of ways to free space](runbooks/disk-full.md#while-the-broker-is-stopped), \
             the least loss first.",
        )
        .line::<cleanup::FreeableLine<'_>>("freeable")
        .line::<cleanup::OtherLine>("freeable_other")
        .line::<cleanup::ServedRemedyLine<'_>>("live_way")
        .line::<cleanup::RemedyCommandLine>("way")
        .line::<cleanup::StartupNeedsLine>("boot_needs")
        .line::<cleanup::WarningLine<'_>>("doubt");
}

fn add_cluster(reference: &mut Reference) {
    reference
        .section(
            "other inspections",
            "`balance`, `transactions` and `groups` also print a `finding` for anything that they had to leave out.",
        )
        .line::<balance::BalanceLine>("balance")
        .line::<transactions::TransactionLine<'_>>("transaction")
        .line::<groups::GroupLine<'_>>("commit");
    reference
        .section("replicas", "`replicas` shows the state of the running cluster.")
        .line::<replicas::LiveRunLine>("run")
        .line::<replicas::BrokerLine>("broker")
        .line::<replicas::QuorumLine>("quorum")
        .line::<Reassignment>("reassignment")
        .line::<replicas::ReplicaLine<'_>>("replica")
        .line::<replicas::CatchUpLine>("progress")
        .line::<replicas::ReplicasSummaryLine>("summary")
        .line::<replicas::StoredPartitionLine<'_>>("stored_partition");
    reference
        .section(
            "changes to a running cluster",
            "Commands such as `retention`, `delete-records`, `quota`, `elect` and `mirror failover --set` print these \
             lines.",
        )
        .line::<line::AdminPlanLine<'_>>("live_plan")
        .line::<retention::ConfigLine>("config")
        .line::<untyped::PendingLimits>("pending_limits")
        .line::<line::MovingLine>("progress")
        .line::<line::FreedLine>("freed")
        .line::<line::AdminSummaryLine>("summary");
    reference
        .section(
            "mirror",
            "A *flow* is one direction of MirrorMaker 2, such as `primary->secondary`. *Upstream* offsets are on the \
             source cluster, and *downstream* offsets are on the target. `remote_topic` is the name of the `topic` on \
             the target.",
        )
        .line::<mirror::MirrorRunLine>("run")
        .line::<mirror::FlowLine>("flow")
        .line::<mirror::MirroredTopicLine>("mirrored_topic")
        .line::<mirror::MirroredPartitionLine>("mirrored_partition")
        .line::<mirror::TranslationLine>("translation")
        .line::<mirror::PositionLine>("position")
        .line::<MirrorFinding>("finding")
        .line::<mirror::SkippedCheckLine>("silent")
        .line::<mirror::PromoteStepLine>("promote_step")
        .line::<mirror::MirrorSummaryLine>("summary")
        .line::<untyped::MirrorFacts>("mirror_facts");
}

fn add_other_commands(reference: &mut Reference) {
    reference
        .section("history", "These lines come from `jobs`, `quarantine` and `audit`.")
        .line::<jobs::JobLine>("job")
        .line::<quarantine::BackupLine>("kept")
        .line::<untyped::Saved>("saved")
        .line::<AuditRecord>("audit");
    reference
        .section(
            "dump",
            "The lines between `file` and `summary` depend on the type of the file. Most fields have the names of \
             Kafka's file formats.",
        )
        .variants::<untyped::DumpLine>();
    reference
        .section(
            "export",
            "`export` writes [the records](export.md#the-format) to standard output. They have no `kind`, and the \
             schema does not describe them. With `--json`, it writes its report to standard error as these lines.",
        )
        .variants::<export::ReportLine<'_>>();
    reference
        .section("metadata", "These lines come from the subcommands of `metadata`.")
        .variants::<untyped::MetadataLine>()
        .line::<NodeFacts>("metadata_facts");
    reference.section("rescue-pod", "`rescue-pod` prints one line.").line::<RescuePod>("rescue_pod");
    reference
        .section("explain", "`explain` prints one line for each entry.")
        .line::<explain::ExplanationLine<'_>>("explanation");
}
