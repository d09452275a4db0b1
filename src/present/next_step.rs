//! The text of the *next step*: the one thing that krescue asks the operator to do now. `route` chooses it, or it
//! belongs to a *diagnosis*, which is a problem of a running broker. A front end adds only a command or a key.

use std::path::Path;

use serde::Serialize;

use super::text::{bytes, capitalized, duration, sentence, with_period};
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::format::quantity::short_list;
use crate::plan::budget::MIN_ROOT_RESERVE;
use crate::plan::preflight::{Problem, ProblemKind};
use crate::present::cleanup::list::{self, files_text, unrecognized_text};
use crate::present::cleanup::{producers_text, typeable_size};
use crate::present::controller;
use crate::present::groups::stop_consumers_text;
use crate::present::leaders::{brokers_text, name_list, unanswered_text};
use crate::present::partition_text::names_text;
use crate::present::replicas::{self, HIDDEN_TOPICS_REMEDY};
use crate::present::startup::last_stop::remedy_then_start;
use crate::route::next_step::{
    CleanupObstacle, Consumers, NextStep, ReplicaTask, RestartCause, RestoreCondition, StartupTask, StepKind,
};
use crate::terms::broker_login::PURPOSE;
use crate::terms::{CommandLine, GlobalOptions, Placeholder, shell};

pub(crate) const KEEP_LIMIT: &str = "To keep this limit (--restore removes it):";

pub(crate) const RESTORE_LATER: &str = "To restore the previous value later:";

/// The fields of a next step in a JSON summary.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[expect(clippy::struct_field_names, reason = "they are flattened into a summary")]
pub(crate) struct NextFields {
    /// The arguments for `krescue`, if [the next step](scripting.md#the-next-step) is one of its commands.
    next_command: Option<Vec<String>>,
    /// The next step as a sentence.
    next_text: Option<String>,
    /// The reason for the next step: the code of a finding or an error, or [another code](scripting.md#the-next-step).
    next_code: Option<String>,
}

impl NextStep {
    #[expect(clippy::too_many_lines, reason = "one arm for each step")]
    pub(crate) fn text(&self) -> Option<String> {
        let options = &self.options;
        let node = if self.is_for_controller { "controller" } else { "broker" };
        let preflight = CommandLine::preflight().with(options);
        let advise = |what: &str, command: CommandLine| format!("{what}: {}", command.with(options));
        // This command lists the ways to free `amount` bytes.
        let list_ways =
            |dir: &Path, amount: &u64| CommandLine::cleanup().free(typeable_size(*amount)).on(dir).with(options);
        let wait = |why: String| format!("Wait. {why} Then check again: {}", CommandLine::status().with(options));
        let wait_in_sync =
            |broker: &i32, time| CommandLine::replicas().broker(*broker).wait_in_sync(time).with(options);
        Some(match &self.kind {
            // These need no text: there is nothing to do, or the list of problems or unfinished work already says what.
            StepKind::Nothing | StepKind::Healthy { .. } | StepKind::RestoreOrKeepSetting | StepKind::ReviewDamage => {
                return None;
            }
            StepKind::Plan(command) => sentence(&command.action),
            StepKind::Start(None) => format!("Start the {node}."),
            StepKind::Start(Some(command)) => format!("Start the {node}: {command}"),
            StepKind::HandleStartup(task) => capitalized(&startup_task_text(*task)),
            StepKind::HandleReplicas(task) => capitalized(&replica_task_text(task)),
            StepKind::EndCrashLoop(command) => {
                format!("A restart is coming. {}", capitalized(&stop_now_text(command.as_deref(), None)))
            }
            StepKind::StopNow { command, pid } => capitalized(&stop_now_text(command.as_deref(), *pid)),
            StepKind::RecoverOffline(stop) => {
                let stop = stop.as_ref().map_or(" and whatever restarts it".to_owned(), |stop| format!(" ({stop})"));
                advise(&format!("Stop the broker{stop}, then recover it offline"), CommandLine::recover().build())
            }
            StepKind::FollowStartup => advise("Wait, and follow the startup", CommandLine::watch().build()),
            StepKind::FindWhyUnknown => advise("See why, and what to do about it", CommandLine::replicas().build()),
            StepKind::LogIn(command) => {
                let command = CommandLine::from(*command).with(&options.clone().broker_login());
                format!("{}: {command}", capitalized(PURPOSE))
            }
            StepKind::ReviewStartupLosses => advise("Follow the startup", CommandLine::watch().build()),
            StepKind::RepairDisk { .. } => {
                advise("Repair or replace the disk. See the cause", CommandLine::volumes().build())
            }
            StepKind::FreeSpace { .. } => advise("See what fills it", CommandLine::volumes().build()),
            StepKind::CheckAgain { .. } => format!("Check again: {preflight}"),

            // This broker's files or configuration.
            StepKind::FixProblem(problem) => fix_text(problem),
            StepKind::FollowAdvice(problem) => problem.finding.next.clone(),
            StepKind::FollowDiagnosis { advice } => advice.clone(),
            StepKind::RemoveErrorCause { cause, hints } | StepKind::SpecifyKafkaVersion { cause, hints } => {
                let mut sentences = vec![sentence(cause)];
                // The last hint may end with a command, which a period would change.
                if let Some((last, others)) = hints.split_last() {
                    sentences.extend(others.iter().map(|hint| sentence(hint)).chain([last.clone()]));
                }
                sentences.join(" ")
            }
            StepKind::FixFailureThenStart { failure, start } => remedy_then_start(failure, start.as_deref()),
            StepKind::FixFailureThenCheck(failure) => {
                format!("{} Then check the batches: {preflight}", failure.finding.next)
            }
            StepKind::ScanForRepair => format!("Find the repair that loses the least: {preflight}"),
            StepKind::CheckBatches => format!("Check the batches before you start the {node}: {preflight}"),
            StepKind::VerifyTransactionIndexes(command) => {
                format!("Find all missing transaction indexes, and have them rebuilt: {command}")
            }
            StepKind::ContinueVerification(command) => format!("Continue the verification: {command}"),
            StepKind::MoveSwapFilesOut { dir, give_up } => format!(
                "Move the .swap files out of {}, then check again. The segments that they replace are still there. To \
                 delete the records instead, run: {give_up}",
                shell::quote(dir)
            ),
            StepKind::CorrectLogStart { partition, checkpoint, give_up } => format!(
                "Correct the line of {partition} in {}, then check again. Its offset is beyond the high watermark, so it \
                 is probably wrong. To delete the records instead, run: {give_up}",
                shell::quote(checkpoint)
            ),
            StepKind::AllowSalvage { partition, refusal } => format!("For {partition}: {refusal}"),
            StepKind::PutCopyInPlace { partition, copy, place } => format!(
                "A move has left a copy of {partition}, which may lack the newest records. Kafka would discard that copy \
                 after the start. Put it in place, and check again: mv -T {} {}",
                shell::quote_path(copy),
                shell::quote_path(place)
            ),
            StepKind::ReplaceLogDir { change, keeps_old_disk: true } => {
                format!("Keep the old disk, because some partitions have no copy. To go on without them: {change}")
            }
            StepKind::ReplaceLogDir { change, keeps_old_disk: false } => change.clone(),

            // A volume.
            StepKind::EnlargeVolume { dir, size, amount, cleaner: Some(obstacle) } => format!(
                "Enlarge the volume to {}. {} Or choose what to free: {}",
                bytes(*size),
                list::cleaner_obstacle_text(obstacle),
                list_ways(dir, amount)
            ),
            StepKind::EnlargeVolume { dir, size, amount, cleaner: None } => {
                format!("Enlarge the volume to {}, or choose what to free: {}", bytes(*size), list_ways(dir, amount))
            }
            StepKind::EnlargeForStart { dir, missing, reserved, obstacle } => {
                enlarge_text(dir, *missing, *reserved, obstacle)
            }
            StepKind::ReleaseHeldSpace { dir, missing, held } => {
                let missing = bytes(*missing);
                format!("Release space on the volume of {}, or enlarge it by {missing}. {held}", dir.display())
            }
            StepKind::ResumeCleanup { command } => format!(
                "The last cleanup freed no space. Remove the snapshots or other links of its files, or close them. Then \
                 resume it: {command}"
            ),
            StepKind::MakeRoomForUndo { path, missing, undo } => format!(
                "The undo needs {} more on the volume of {}. Enlarge it, or move a file that is not Kafka's. Then repeat \
                 the undo before you start the broker: {undo}",
                bytes(*missing),
                path.display()
            ),
            StepKind::ChooseRemedy { has_remedies } => {
                let choice = if *has_remedies { " choose one of the listed ways," } else { "" };
                format!("Enlarge the volume,{choice} or stop the broker and run this command again.")
            }
            StepKind::ExplainRefusal { remedy, command } => {
                let title = sentence(&list::remedy_title(remedy));
                format!("{title} krescue cannot plan that yet. This shows why: {command}")
            }
            StepKind::StopWriter { path, dir, amount } => {
                format!("Stop what writes to {}, or choose what to free: {}", path.display(), list_ways(dir, amount))
            }
            StepKind::StopProducers { topic, then } => {
                let then = match &then.kind {
                    StepKind::Start(Some(command)) => format!("Then start the broker: {command}"),
                    StepKind::Start(None) => "Then start the broker.".to_owned(),
                    _ => then.clone().with_options(options.clone()).text().unwrap_or_default(),
                };
                format!("Stop {} first. {then}", producers_text(topic.as_deref()))
            }
            StepKind::PauseProducers { topic, dir } => format!(
                "Stop {} now. They fill the volume of {} before Kafka can free space, and no quota slows them enough. \
                 They can write again once the space is free.",
                producers_text(Some(topic)),
                dir.display()
            ),
            StepKind::KeepQuota { topics, dir } => format!(
                "Keep the quota until you have stopped or slowed the producers of {}. At their earlier rate, they \
                 would fill the volume of {} between two retention checks.",
                names_text(&topics.iter().map(String::as_str).collect::<Vec<_>>()),
                dir.display()
            ),
            StepKind::Restart { dir, stop, cause } => restart_text(dir, stop.as_deref(), *cause, options),
            StepKind::AskAboutUnknownFiles { files, now, list } => unrecognized_text(files, *now, &list.to_string()),
            StepKind::AskAboutFileInUse { file, dir, amount } => format!(
                "Ask the owner of {} ({}) whether it is still needed. A program may be using it, so krescue does not \
                 delete it. Stop that program and delete the file, or choose what to free: {}",
                file.path.display(),
                bytes(file.bytes),
                list_ways(dir, amount)
            ),
            StepKind::DeleteOtherFiles { files, bytes: spared, now, cleanup } => format!(
                "Free {} without deleting a record: move or delete files that are not Kafka's, beginning with {}. Press F \
                 in the dashboard, or run: {cleanup}",
                bytes(*spared),
                files_text(files, *now)
            ),
            StepKind::DeleteBackupIfUnneeded { action, dir, amount, command } => format!(
                "If it is no longer needed, {action}. `{}` lists other ways. To delete it, run: {command}",
                list_ways(dir, amount)
            ),
            StepKind::AskAboutTopic { topic, action, arguments } => format!(
                "Choose a topic that is not compacted: no metadata has the settings of {topic}. To {action}, run: {}",
                CommandLine::text_of(arguments)
            ),
            StepKind::AwaitFreeing { dir, bytes: 0, within_ms } => wait(format!(
                "Nothing in {} is due for deletion yet. Kafka checks the retention again within {}.",
                dir.display(),
                duration(within_ms.div_ceil(1000))
            )),
            StepKind::AwaitFreeing { dir, bytes: pending, within_ms } => wait(format!(
                "Kafka is freeing {} in {}, which takes up to {} plus the time of any move.",
                bytes(*pending),
                dir.display(),
                duration(within_ms.div_ceil(1000))
            )),
            StepKind::AwaitQuota { dir, seconds } => wait(format!(
                "In {}, the writes to {} show whether the quota has slowed the producers enough.",
                duration(*seconds),
                dir.display()
            )),
            StepKind::AwaitMove { dir } => wait(format!(
                "Kafka is still copying replicas. Until that has ended, the volume of {} needs the quota.",
                dir.display()
            )),
            StepKind::AwaitRoll { topic, dir, amount } => wait(format!(
                "Kafka rolls the active segments of {topic} when records arrive. If none do, `{}` lists other ways.",
                list_ways(dir, amount)
            )),
            StepKind::AwaitCatchUp { dir } => wait(format!(
                "The replicas in {} are catching up. krescue can size a retention for them once they are in sync.",
                dir.display()
            )),
            StepKind::AwaitSteadyRate { dir } => wait(format!(
                "The writes to {} have only just risen, and the volume has room if that is a burst.",
                dir.display()
            )),
            StepKind::AwaitLeaderDeletion { partition, cleanup } => format!(
                "Wait for Kafka's next retention check (every 5 minutes by default), then check again. Until then, the \
                 space for the catch-up includes records of {partition} that its leader has deleted. If you cannot wait, \
                 this plan can delete valid records: {cleanup}"
            ),
            StepKind::PreviewBalance => {
                advise("The log dirs are uneven. Preview the moves that even them out", CommandLine::balance().build())
            }
            StepKind::PreviewStaleFiles => {
                advise("Preview which stale files can be deleted", CommandLine::cleanup().stale_files().build())
            }

            // Other brokers or clients.
            StepKind::StartOtherBrokers { brokers, partitions, give_up } => format!(
                "Start {} first, then check again: they may have the records that {} would lose. If they wait for this \
                 broker too, compare all hosts with {}. If they are gone for good or have no more, run: {give_up}",
                brokers_text(brokers.iter().copied()),
                name_list(partitions),
                CommandLine::status().merge(Placeholder::Omitted)
            ),
            StepKind::StartVoters => format!(
                "Start the other voters first, but only those whose own check allows it. This one has lost metadata records, \
                 and could help elect a leader that lacks them. If another voter has lost records too, keep all nodes stopped, \
                 and compare all hosts, which names the copy or the rebuild that they need: {}",
                CommandLine::status().merge(Placeholder::Omitted)
            ),
            StepKind::Quorum(task) => controller::task_text(task, options),
            StepKind::AwaitLeader { brokers, partitions, give_up } => format!(
                "Wait until broker {} leads {} without this broker in the ISR, then check again: it has records that this \
                 replica would lose. To give them up, run: {give_up}",
                brokers.iter().map(i32::to_string).collect::<Vec<_>>().join(" or "),
                name_list(partitions)
            ),
            StepKind::BringBackReplicas { brokers: away, elect } => format!(
                "Bring {} back, and run {} there first. That may keep records that the running replicas lack. To elect \
                 the best running replica instead, run: {elect}",
                brokers_text(away.iter().copied()),
                CommandLine::preflight()
            ),
            StepKind::DelayElection { unanswered } => {
                format!("Do not elect a leader yet: {}.", unanswered_text(unanswered, None))
            }
            StepKind::RepairLeader { leader, is_here, verify, salvage } => {
                let host = if *is_here { "this host".to_owned() } else { format!("the host of broker {leader}") };
                format!("On {host}, verify the leader with `{verify}`, then plan its repair with `{salvage}`.")
            }
            StepKind::FixReplica { partition, broker, remedy, may_be_gone: true } => format!(
                "{partition} on broker {broker}: {remedy} If that broker is gone for good, or has a new id, move its \
                 replicas with kafka-reassign-partitions.sh."
            ),
            StepKind::FixReplica { partition, broker, remedy, .. } => {
                format!("{partition} on broker {broker}: {remedy}")
            }
            StepKind::CheckStoppedBroker => format!("Check this host's broker before you start it: {preflight}"),
            StepKind::CheckSilentBroker { is_here: true, .. } => {
                advise("Check this host's broker", CommandLine::status().build())
            }
            StepKind::CheckSilentBroker { id, .. } => {
                format!("Run {} on the host of broker {id}.", CommandLine::status())
            }
            StepKind::SampleLonger { broker } => {
                format!("Sample for longer to find the cause: {}", wait_in_sync(broker, "30s"))
            }
            StepKind::AwaitSync { broker } => {
                format!("Wait until the replicas are in sync: {}", wait_in_sync(broker, "30m"))
            }
            StepKind::AllowHiddenTopics => HIDDEN_TOPICS_REMEDY.to_owned(),
            StepKind::LowerMinIsr { topic } => format!(
                "Lower min.insync.replicas of topic {topic}, or raise its replication factor. Every replica is in sync \
                 already."
            ),
            StepKind::RestoreTopics { count, restore } => format!(
                "A temporary change of {count} topics is in effect. With --keep it stays for good. Restore it once the \
                 volumes have room for the old limits: {restore}"
            ),
            StepKind::RestoreSetting { setting, when, restore } => {
                let when = match when {
                    RestoreCondition::VolumesHaveSpace => "Restore it once every volume is known to have free space",
                    RestoreCondition::ProducersCannotRefill => {
                        "Restore it once the producers cannot fill a volume again"
                    }
                    RestoreCondition::SegmentsAreDeleted => "Restore it once Kafka has deleted the segments",
                    RestoreCondition::PlanWasRead => {
                        "Its restore may delete records or be refused, so read that plan first"
                    }
                };
                format!("A temporary change is in effect: {setting}. With --keep it stays for good. {when}: {restore}")
            }
            StepKind::KeepOrRestoreLater { keeps: true, command } => format!("{KEEP_LIMIT} {command}"),
            StepKind::KeepOrRestoreLater { keeps: false, command } => format!("{RESTORE_LATER} {command}"),
            StepKind::CheckClients { reasons, commands } => {
                let commands: Vec<String> = commands.iter().map(ToString::to_string).collect();
                format!("{} Check on this host: {}", reasons.join(" "), commands.join("; "))
            }
            StepKind::ResolveTransaction { partition, advice } => {
                format!("A transaction hangs in {partition}. {advice}")
            }
            StepKind::ResetGroups { busy, reset } => {
                let members = stop_consumers_text(&busy.iter().map(String::as_str).collect());
                let intro = members.as_deref().unwrap_or("Some groups have committed an offset that was truncated.");
                format!("{intro} Plan the reset: {reset}")
            }
            StepKind::ResetGroupsLater(reset) => {
                format!("Keep these groups' consumers stopped. Once the broker is running, plan their reset: {reset}")
            }
            StepKind::StartWithoutConsumers { consumers, start } => start_without_text(consumers, start.as_deref()),
            StepKind::ResetAfterStart(consumers) => {
                format!("Reset the commits beyond the cut. Keep {} stopped until then.", consumers_text(consumers))
            }
        })
    }

    /// Returns what the step does, as a command in lower case, if the dashboard opens a plan or a question for it.
    pub(crate) fn action(&self) -> Option<String> {
        match &self.kind {
            StepKind::Plan(command) => Some(command.action.clone()),
            // A script gets no command for this step. In the dashboard, the operator confirms its plan.
            StepKind::AskAboutTopic { topic, .. } => {
                Some(format!("delete the oldest records of {topic}, if that topic is not compacted"))
            }
            StepKind::SpecifyKafkaVersion { .. } => Some("enter the broker's Kafka version".to_owned()),
            _ => None,
        }
    }

    /// Returns the step's command for a shell, if it is a plan.
    pub(crate) fn command(&self) -> Option<String> {
        self.arguments().map(CommandLine::text_of)
    }

    pub(crate) fn fields(&self) -> NextFields {
        NextFields {
            next_command: self.arguments().map(<[String]>::to_vec),
            next_text: self.text(),
            next_code: self.code.clone(),
        }
    }
}

/// Returns the step that stops the broker, in lower case. `command` stops its service.
pub(crate) fn stop_now_text(command: Option<&str>, pid: Option<u32>) -> String {
    match (command, pid) {
        (Some(command), _) => format!("stop the broker now: {command}"),
        // After SIGTERM, Kafka can go on recovering for seconds.
        (None, Some(pid)) => format!("stop the broker now, and whatever restarts it: kill -9 {pid}"),
        (None, None) => "stop the broker now, and whatever restarts it.".to_owned(),
    }
}

/// Names a recovery that saves Kafka from reading `saved_bytes`. `bytes_per_second` is the read rate of krescue's scan.
pub(crate) fn faster_recovery_text(saved_bytes: u64, bytes_per_second: Option<u64>) -> String {
    let saving = match bytes_per_second {
        Some(rate @ 1..) => format!("about {} of startup", duration(saved_bytes.div_ceil(rate))),
        _ => format!("Kafka from reading {}", bytes(saved_bytes)),
    };
    format!("recover the broker, which saves {saving}")
}

fn fix_text(problem: &Problem) -> String {
    let finding = &problem.finding;
    let text = match (finding.next.as_str(), &problem.partition) {
        ("", Some(name)) => format!("Fix this in {name}, then check again: {}", finding.text),
        ("", None) => format!("Fix this, then check again: {}", finding.text),
        (next, Some(name)) => format!("For {name}: {next}"),
        (next, None) => next.to_owned(),
    };
    let ends_with_command = [ProblemKind::Unit, ProblemKind::CopyBack].contains(&problem.kind);
    if ends_with_command { text } else { with_period(&text) }
}

/// Returns a task as it follows `Next:`.
pub(crate) fn startup_task_text(task: StartupTask) -> String {
    match task {
        StartupTask::CheckDisks => "check the disks (dmesg, iostat -x 1) and the broker's GC log.".to_owned(),
        StartupTask::CheckControllers => {
            "read Kafka's server.log, and check the connection to the controllers.".to_owned()
        }
        StartupTask::AllowRegistration(remedy) => format!("{remedy}."),
        StartupTask::AwaitExit => {
            "wait until the process has exited. After a kill, the next startup needs a recovery.".to_owned()
        }
        StartupTask::Kill(pid) => format!("kill the broker, so that krescue can recover it: kill -9 {pid}"),
        StartupTask::AwaitJob => "wait for its job.".to_owned(),
    }
}

/// Asks for `missing` more bytes. It also suggests the bytes that are `reserved` for root, if they would be enough.
fn enlarge_text(dir: &Path, missing: u64, reserved: u64, obstacle: &CleanupObstacle) -> String {
    let release = if reserved >= missing.max(MIN_ROOT_RESERVE) {
        format!(", or release the {} that it reserves for root (on ext4: tune2fs -m 0 DEVICE)", bytes(reserved))
    } else {
        String::new()
    };
    let why = match obstacle {
        CleanupObstacle::NothingToDelete => "there is nothing to delete.".to_owned(),
        CleanupObstacle::TopicFills { topic, any_topic } => format!(
            "topic {topic} fills it, and too few of its segments can be deleted. To give up records of other topics: \
             {any_topic}"
        ),
        CleanupObstacle::Refused(sentences) => sentences.clone(),
    };
    format!(
        "Enlarge the volume of {} by at least {}{release}. krescue cannot free that much: {why}",
        dir.display(),
        bytes(missing)
    )
}

fn restart_text(dir: &Path, stop: Option<&str>, cause: RestartCause, options: &GlobalOptions) -> String {
    let stop = stop.map_or_default(|command| format!(" ({command})"));
    let dir = dir.display();
    let offline = format!("only a restart brings {dir} back online.");
    let why = match cause {
        RestartCause::DirIsOffline => offline,
        RestartCause::FilesAreOpen => format!("{offline} The broker still has files of it open."),
        RestartCause::NeedsMoves => {
            format!("{offline} It is full, and krescue can move its partitions to another volume only then.")
        }
        RestartCause::HoldsDeletedFiles(held) => format!(
            "it keeps {} of deleted files open on the volume of {dir}. A restart frees that space, and loses no record.",
            bytes(held)
        ),
    };
    format!("Stop the broker{stop}: {why} Then run {}", CommandLine::preflight().with(options))
}

fn start_without_text(consumers: &Consumers, command: Option<&str>) -> String {
    let end = command.map_or_else(|| ".".to_owned(), |command| format!(": {command}"));
    let consumers = consumers_text(consumers);
    format!("Keep {consumers} stopped until their commits are reset, or they skip records. Start the broker{end}")
}

pub(crate) fn consumers_text(consumers: &Consumers) -> String {
    const MAX_NAMES: usize = 3;
    match consumers {
        Consumers::OfGroups(groups) => {
            let noun = if groups.len() == 1 { "group" } else { "groups" };
            format!("the consumers of {noun} {}", short_list(groups, MAX_NAMES))
        }
        Consumers::OfPartitions(partitions) => format!("the consumers of {}", short_list(partitions, MAX_NAMES)),
    }
}

/// Returns what to do about the replicas, as it follows `Next:`.
pub(crate) fn replica_task_text(task: &ReplicaTask) -> String {
    let what = match task {
        ReplicaTask::CheckNetwork => "read Kafka's server.log, and check the broker's network.".to_owned(),
        ReplicaTask::BringBack => "bring back the replicas that are down or behind.".to_owned(),
        ReplicaTask::FixStuckFollower(Some(cause)) => replicas::lag_remedy(cause).to_owned(),
        ReplicaTask::FixStuckFollower(None) => "select a replica to see its cause.".to_owned(),
        // Waiting is a step only once the lag is measured to shrink.
        ReplicaTask::WatchLag { is_shrinking: true, .. } => "wait until the replicas are in sync.".to_owned(),
        ReplicaTask::WatchLag { is_shrinking: false, .. } => "check that the lag shrinks.".to_owned(),
        ReplicaTask::HelpPeer { peer, is_down: true } => {
            format!("run {} on broker {peer}, then start it.", CommandLine::preflight())
        }
        ReplicaTask::HelpPeer { peer, is_down: false } => {
            format!("run {} on the host of broker {peer}.", CommandLine::status())
        }
    };
    what + replica_warning(task)
}

/// Ends the dashboard's sentence "Press KEY ...", which opens the pane of the replicas.
pub(crate) fn replica_key_text(task: &ReplicaTask) -> String {
    let purpose = match task {
        ReplicaTask::WatchLag { .. } => "to watch the lag.".to_owned(),
        ReplicaTask::HelpPeer { peer, .. } => format!("to see broker {peer}."),
        _ => "to see the replicas.".to_owned(),
    };
    purpose + replica_warning(task)
}

fn replica_warning(task: &ReplicaTask) -> &'static str {
    match task {
        ReplicaTask::WatchLag { is_peer: false, .. } => " Do not stop another broker yet.",
        ReplicaTask::WatchLag { .. } | ReplicaTask::HelpPeer { .. } => " Do not stop this broker yet.",
        _ => "",
    }
}

/// A problem of a running broker, with its next step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct DiagnosisFields {
    code: &'static str,
    harm: Harm,
    text: String,
    #[serde(flatten)]
    next: NextFields,
}

impl Diagnosis {
    /// Returns the step, followed by its command if it is a plan.
    pub(crate) fn step_text(&self) -> String {
        let step = self.step();
        let text = step.text().unwrap_or_default();
        match step.command() {
            Some(command) => format!("{text} This shows the plan: {command}"),
            None => text,
        }
    }

    pub(crate) fn fields(&self) -> DiagnosisFields {
        DiagnosisFields { code: self.code, harm: self.harm, text: self.reason.clone(), next: self.step().fields() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dedicated_controller_is_not_called_a_broker() {
        let step = NextStep { is_for_controller: true, ..StepKind::Start(None).into() };
        assert_eq!(step.text().as_deref(), Some("Start the controller."));
    }
}
