//! Finds the programs of supervisord that start a broker.

use std::path::{Path, PathBuf};

use super::{Script, as_script};
use crate::observe::read_text;

/// supervisord's default for `stopwaitsecs`.
const STOP_WAIT_SECONDS: u64 = 10;
/// The words that switch a setting off.
const NO: [&str; 4] = ["false", "no", "off", "0"];

/// A program of supervisord.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SupervisedProgram {
    /// The name that `supervisorctl` takes.
    pub(crate) name: String,
    /// The broker configurations that its command may start.
    pub(crate) configs: Vec<PathBuf>,
    /// How long a stop may take before supervisord kills the process.
    pub(crate) stop_seconds: u64,
    /// The name or the id in `user=`, of the program or else of supervisord itself.
    pub(crate) user: Option<String>,
    /// The file to which supervisord writes its output.
    pub(crate) output: Option<PathBuf>,
    /// Whether supervisord starts it again after a failure.
    is_restarted: bool,
}

/// A section such as `[program:kafka]`.
struct IniSection<'a> {
    file: &'a Path,
    kind: String,
    name: String,
    body: String,
}

impl IniSection<'_> {
    fn value(&self, key: &str) -> Option<&str> {
        let mut pairs = self.body.lines().filter_map(|line| line.split_once('='));
        let (_, value) = pairs.rfind(|(name, _)| name.trim() == key)?;
        value.split(';').next().map(str::trim)
    }

    fn groups(&self, program: &str) -> bool {
        let members = self.value("programs").unwrap_or_default();
        self.kind == "group" && members.split(',').any(|member| member.trim() == program)
    }
}

impl SupervisedProgram {
    /// Returns the programs in `files` that mention Kafka and have one process.
    pub(crate) fn all_in(files: &[PathBuf]) -> Vec<Self> {
        let all: Vec<_> = files.iter().flat_map(|file| sections(file)).collect();
        let programs = all.iter().filter(|section| section.kind == "program");
        programs.filter_map(|section| Self::of(section, &all)).collect()
    }

    fn of(section: &IniSection<'_>, all: &[IniSection<'_>]) -> Option<Self> {
        let file = section.file;
        let program = &section.name;
        let text = format!("[program:{program}]{}", section.body);
        let mentions_kafka = text.contains("kafka") || file.to_string_lossy().contains("kafka");
        if !mentions_kafka || section.value("numprocs").is_some_and(|count| count != "1") {
            return None;
        }
        let process = section.value("process_name").unwrap_or(program);
        let process = process.replace("%(program_name)s", program).replace("%(process_num)02d", "00");
        let group = all.iter().find(|section| section.groups(program)).map_or(program, |section| &section.name);
        let script = Script::explore(Path::new("/"), |reader| reader.run(file, &as_script(file, &text)));
        let stop_seconds = section.value("stopwaitsecs").and_then(|seconds| seconds.parse().ok());
        let inherited_user =
            || all.iter().find(|section| section.kind == "supervisord")?.value("user").filter(|user| *user != "root");
        let output = section.value("stdout_logfile").map(|file| file.replace("%(program_name)s", program));
        let autorestart = section.value("autorestart").unwrap_or_default();
        Some(Self {
            output: output.map(PathBuf::from).filter(|file| file.is_absolute() && !file.starts_with("/dev")),
            user: section.value("user").or_else(inherited_user).map(str::to_owned),
            // By itself, `all` means every program.
            name: if *group == process && process != "all" { process } else { format!("{group}:{process}") },
            configs: script.found.into_iter().filter_map(|command| command.config).collect(),
            stop_seconds: stop_seconds.unwrap_or(STOP_WAIT_SECONDS),
            is_restarted: !NO.iter().any(|no| autorestart.eq_ignore_ascii_case(no)),
        })
    }

    /// Checks whether supervisord is about to start the broker, given what `supervisorctl status` prints while no
    /// process holds the log dirs. Returns `None` for an unknown state.
    pub(crate) fn is_due(&self, status: &str) -> Option<bool> {
        match status.split_whitespace().nth(1)? {
            "STARTING" | "RUNNING" | "BACKOFF" => Some(true),
            "EXITED" => Some(self.is_restarted),
            "STOPPED" | "STOPPING" | "FATAL" => Some(false),
            _ => None,
        }
    }
}

fn sections(file: &Path) -> Vec<IniSection<'_>> {
    let text = format!("\n{}", read_text(file).unwrap_or_default());
    let parsed = text.split("\n[").skip(1).filter_map(|part| {
        let (heading, body) = part.split_once(']')?;
        let (kind, name) = heading.split_once(':').unwrap_or((heading, ""));
        Some(IniSection { file, kind: kind.to_owned(), name: name.trim().to_owned(), body: body.to_owned() })
    });
    parsed.collect()
}
