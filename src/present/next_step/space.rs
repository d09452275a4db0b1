//! Words the steps about a volume.

use std::path::Path;

use crate::check::step::{CleanupObstacle, RestartCause, SpaceStep, StepKind};
use crate::plan::budget::MIN_ROOT_RESERVE;
use crate::present::cleanup::lasting::producers;
use crate::present::cleanup::list::{files_text, unrecognized_text};
use crate::present::cleanup::{live, size};
use crate::present::loss::names_text;
use crate::present::text::{bytes, duration, sentence};
use crate::terms::{CommandLine, GlobalOptions};

#[expect(clippy::too_many_lines, reason = "one arm for each step")]
pub(super) fn text(step: &SpaceStep, options: &GlobalOptions) -> String {
    let list = |dir: &Path, amount: &u64| CommandLine::cleanup().free(size(*amount)).on(dir).with(options);
    let wait = |why: String| format!("Wait. {why} Then check again: {}", CommandLine::status().with(options));
    match step {
        SpaceStep::EnlargeVolume { dir, size, amount, cleaner: Some(obstacle) } => format!(
            "Enlarge the volume to {}. {} Or choose what to free: {}",
            bytes(*size),
            live::cleaner_obstacle_text(obstacle),
            list(dir, amount)
        ),
        SpaceStep::EnlargeVolume { dir, size, amount, cleaner: None } => {
            format!("Enlarge the volume to {}, or choose what to free: {}", bytes(*size), list(dir, amount))
        }
        SpaceStep::EnlargeForStart { dir, missing, reserved, obstacle } => {
            enlarge_text(dir, *missing, *reserved, obstacle)
        }
        SpaceStep::ReleaseSpace { dir, missing, held } => {
            format!("Release space on the volume of {}, or enlarge it by {}. {held}", dir.display(), bytes(*missing))
        }
        SpaceStep::ResumeCleanup { command } => format!(
            "The last cleanup freed no space. Remove the snapshots or other links of its files, or close them. Then \
             resume it: {command}"
        ),
        SpaceStep::MakeRoomForUndo { path, missing, undo } => format!(
            "The undo needs {} more on the volume of {}. Enlarge it, or move a file that is not Kafka's. Then repeat \
             the undo before you start the broker: {undo}",
            bytes(*missing),
            path.display()
        ),
        SpaceStep::ChooseWay { has_ways } => {
            let choice = if *has_ways { " choose one of the listed ways," } else { "" };
            format!("Enlarge the volume,{choice} or stop the broker and run this command again.")
        }
        SpaceStep::ExplainRefusal { remedy, command } => {
            format!("{} krescue cannot plan that yet. This shows why: {command}", sentence(&live::what(remedy)))
        }
        SpaceStep::StopWriter { path, dir, amount } => {
            format!("Stop what writes to {}, or choose what to free: {}", path.display(), list(dir, amount))
        }
        SpaceStep::StopProducers { topic, then } => {
            let then = match &then.kind {
                StepKind::Start(Some(command)) => format!("Then start the broker: {command}"),
                StepKind::Start(None) => "Then start the broker.".to_owned(),
                _ => then.clone().with_options(options.clone()).text().unwrap_or_default(),
            };
            format!("Stop {} first. {then}", producers(topic.as_deref()))
        }
        SpaceStep::PauseProducers { topic, dir } => format!(
            "Stop {} now. They fill the volume of {} before Kafka can free space, and no quota slows them enough. \
             They can write again once the space is free.",
            producers(Some(topic)),
            dir.display()
        ),
        SpaceStep::KeepQuota { topics, dir } => format!(
            "Keep the quota until you have stopped or slowed the producers of {}. At their earlier rate, they \
             would fill the volume of {} between two retention checks.",
            names_text(&topics.iter().map(String::as_str).collect::<Vec<_>>()),
            dir.display()
        ),
        SpaceStep::Restart { dir, stop, cause } => restart_text(dir, stop.as_deref(), *cause, options),
        SpaceStep::AskOwner { files, now, list } => unrecognized_text(files, *now, &list.to_string()),
        SpaceStep::AskAboutFileInUse { file, dir, amount } => format!(
            "Ask the owner of {} ({}) whether it is still needed. A program may be using it, so krescue does not \
             delete it. Stop that program and delete the file, or choose what to free: {}",
            file.path.display(),
            bytes(file.bytes),
            list(dir, amount)
        ),
        SpaceStep::DeleteOtherFiles { files, bytes: spared, now, cleanup } => format!(
            "Free {} without deleting a record: move or delete files that are not Kafka's, beginning with {}. Press F \
             in the dashboard, or run: {cleanup}",
            bytes(*spared),
            files_text(files, *now)
        ),
        SpaceStep::DeleteIfUnneeded { action, dir, amount, command } => format!(
            "If it is no longer needed, {action}. `{}` lists other ways. To delete it, run: {command}",
            list(dir, amount)
        ),
        SpaceStep::NameTopic { topic, action, arguments } => format!(
            "Choose a topic that is not compacted: no metadata has the settings of {topic}. To {action}, run: {}",
            CommandLine::text_of(arguments)
        ),
        SpaceStep::AwaitFreeing { dir, bytes: 0, within_ms } => wait(format!(
            "Nothing in {} is due for deletion yet. Kafka checks the retention again within {}.",
            dir.display(),
            duration(within_ms.div_ceil(1000))
        )),
        SpaceStep::AwaitFreeing { dir, bytes: pending, within_ms } => wait(format!(
            "Kafka is freeing {} in {}, which takes up to {} plus the time of any move.",
            bytes(*pending),
            dir.display(),
            duration(within_ms.div_ceil(1000))
        )),
        SpaceStep::AwaitQuota { dir, seconds } => wait(format!(
            "In {}, the writes to {} show whether the quota has slowed the producers enough.",
            duration(*seconds),
            dir.display()
        )),
        SpaceStep::AwaitMove { dir } => wait(format!(
            "Kafka is still copying replicas. Until that has ended, the volume of {} needs the quota.",
            dir.display()
        )),
        SpaceStep::AwaitRoll { topic, dir, amount } => wait(format!(
            "Kafka rolls the active segments of {topic} when records arrive. If none do, `{}` lists other ways.",
            list(dir, amount)
        )),
        SpaceStep::AwaitCatchUp { dir } => wait(format!(
            "The replicas in {} are catching up. krescue can size a retention for them once they are in sync.",
            dir.display()
        )),
        SpaceStep::AwaitSteadyRate { dir } => wait(format!(
            "The writes to {} have only just risen, and the volume has room if that is a burst.",
            dir.display()
        )),
        SpaceStep::AwaitLeaders { partition, cleanup } => format!(
            "Wait for Kafka's next retention check (every 5 minutes by default), then check again. Until then, the \
             space for the catch-up includes records of {partition} that its leader has deleted. If you cannot wait, \
             this plan can delete valid records: {cleanup}"
        ),
        SpaceStep::PreviewBalance => format!(
            "The log dirs are uneven. Preview the moves that even them out: {}",
            CommandLine::balance().with(options)
        ),
        SpaceStep::PreviewStaleFiles => {
            format!("Preview which stale files can be deleted: {}", CommandLine::cleanup().stale_files().with(options))
        }
    }
}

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
        RestartCause::HasRoom => offline,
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
