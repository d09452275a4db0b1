//! Words the steps about this broker's files, configuration and process.

use crate::check::step::{HostStep, StartupTask};
use crate::plan::preflight::{Problem, ProblemKind};
use crate::present::startup::last_stop::remedy_then_start;
use crate::present::text::{sentence, with_period};
use crate::terms::{CommandLine, GlobalOptions, shell};

pub(super) fn text(step: &HostStep, options: &GlobalOptions, node: &str) -> String {
    let preflight = CommandLine::preflight().with(options);
    match step {
        HostStep::FixProblem(problem) => fix_text(problem),
        HostStep::FollowAdvice(problem) => problem.finding.next.clone(),
        HostStep::CureDiagnosis { advice } => advice.clone(),
        HostStep::RemoveRefusal { cause, hints } | HostStep::NameVersion { cause, hints } => {
            let mut sentences = vec![sentence(cause)];
            // The last hint may end with a command, which a period would change.
            if let Some((last, others)) = hints.split_last() {
                sentences.extend(others.iter().map(|hint| sentence(hint)).chain([last.clone()]));
            }
            sentences.join(" ")
        }
        HostStep::CureThenStart { failure, start } => remedy_then_start(failure, start.as_deref()),
        HostStep::CureThenCheck(failure) => format!("{} Then check the batches: {preflight}", failure.finding.next),
        HostStep::FindRepair => format!("Find the repair that loses the least: {preflight}"),
        HostStep::CheckBatches => format!("Check the batches before you start the {node}: {preflight}"),
        HostStep::VerifyTransactionIndexes(command) => {
            format!("Find all missing transaction indexes, and have them rebuilt: {command}")
        }
        HostStep::ContinueVerification(command) => format!("Continue the verification: {command}"),
        HostStep::MoveSwapFilesOut { dir, give_up } => format!(
            "Move the .swap files out of {}, then check again. The segments that they replace are still there. To \
             delete the records instead, run: {give_up}",
            shell::quote(dir)
        ),
        HostStep::CorrectLogStart { partition, checkpoint, give_up } => format!(
            "Correct the line of {partition} in {}, then check again. Its offset is beyond the high watermark, so it \
             is probably wrong. To delete the records instead, run: {give_up}",
            shell::quote(checkpoint)
        ),
        HostStep::AllowSalvage { partition, refusal } => format!("For {partition}: {refusal}"),
        HostStep::PutCopyInPlace { partition, copy, place } => format!(
            "A move has left a copy of {partition}, which may lack the newest records. Kafka would discard that copy \
             after the start. Put it in place, and check again: mv -T {} {}",
            shell::quote_path(copy),
            shell::quote_path(place)
        ),
        HostStep::ReplaceLogDir { change, keeps_old_disk: true } => {
            format!("Keep the old disk, because some partitions have no copy. To go on without them: {change}")
        }
        HostStep::ReplaceLogDir { change, keeps_old_disk: false } => change.clone(),
    }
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
pub(crate) fn startup_task(task: StartupTask) -> String {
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
