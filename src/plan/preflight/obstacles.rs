//! The preflight rules about permissions and space, for a plan or a scan, which has no facts about the host.

use std::path::PathBuf;

use super::{ConfigFacts, HostFacts, LogDirFacts, PartitionFacts, StartupFacts, StartupUser, access, space};
use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, Severity};
use crate::terms::{KafkaVersion, Timestamp};

/// Returns a finding for each log dir and each of these rules that makes its startup fail.
pub(crate) fn startup_obstacles(
    dirs: Vec<LogDirFacts>,
    user: Option<StartupUser>,
    version: KafkaVersion,
) -> Vec<(PathBuf, Finding)> {
    let metadata_dir = dirs.iter().find(|dir| dir.partitions.iter().any(PartitionFacts::is_metadata_log));
    let config = ConfigFacts { metadata_dir: metadata_dir.map(|dir| dir.path.clone()), ..ConfigFacts::default() };
    let facts =
        StartupFacts { version, now: Timestamp::NONE, config, user, host: HostFacts::default(), dirs, image: None };
    let mut obstacles = Vec::new();
    for problems in [access::owner(&facts), space::inodes(&facts), space::blocks(&facts)] {
        for dir in &facts.dirs {
            let mut fatal = problems.iter().filter(|problem| {
                problem.finding.severity == Severity::Fatal && problem.dir.as_ref() == Some(&dir.path)
            });
            let Some(first) = fatal.next() else { continue };
            let others = match fatal.count() {
                0 => String::new(),
                more => format!(" The same holds for {}.", counted(more, "other partition")),
            };
            let file = match (&first.partition, &first.finding.file) {
                (Some(partition), Some(file)) => Some(format!("{partition}/{file}")),
                (_, file) => file.clone(),
            };
            let text = format!("{}{others}", first.finding.text);
            obstacles
                .push((dir.path.clone(), Finding { code: FindingCode::LogDir, file, text, ..first.finding.clone() }));
        }
    }
    obstacles
}
