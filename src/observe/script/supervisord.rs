//! Finds the programs of supervisord that start a broker.

use std::path::{Path, PathBuf};

use super::{ScriptStarts, as_script};
use crate::observe::read_small_text;

/// supervisord's default for `stopwaitsecs`.
const DEFAULT_STOP_SECONDS: u64 = 10;
const FALSE_WORDS: [&str; 4] = ["false", "no", "off", "0"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SupervisedProgram {
    /// The name that `supervisorctl` takes.
    pub(crate) name: String,
    /// The broker configurations that its command may start.
    pub(crate) configs: Vec<PathBuf>,
    /// How long a stop may take before supervisord kills the process.
    pub(crate) stop_timeout_seconds: u64,
    /// The name or the id in `user=`, of the program or else of supervisord itself.
    pub(crate) user: Option<String>,
    pub(crate) output_file: Option<PathBuf>,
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

    fn is_group_of(&self, program: &str) -> bool {
        let members = self.value("programs").unwrap_or_default();
        self.kind == "group" && members.split(',').any(|member| member.trim() == program)
    }
}

impl SupervisedProgram {
    /// Returns the programs in `files` that mention Kafka and have one process.
    pub(crate) fn all_in(files: &[PathBuf]) -> Vec<Self> {
        let sections: Vec<_> = files.iter().flat_map(|file| read_sections(file)).collect();
        let programs = sections.iter().filter(|section| section.kind == "program");
        programs.filter_map(|section| Self::from_section(section, &sections)).collect()
    }

    fn from_section(section: &IniSection<'_>, all: &[IniSection<'_>]) -> Option<Self> {
        let file = section.file;
        let program = &section.name;
        let text = format!("[program:{program}]{}", section.body);
        let mentions_kafka = text.contains("kafka") || file.to_string_lossy().contains("kafka");
        if !mentions_kafka || section.value("numprocs").is_some_and(|count| count != "1") {
            return None;
        }
        let process = section.value("process_name").unwrap_or(program);
        let process = process.replace("%(program_name)s", program).replace("%(process_num)02d", "00");
        let group = all.iter().find(|section| section.is_group_of(program)).map_or(program, |section| &section.name);
        // Turn the section into a shell script, and read that without running it to find the broker's commands.
        let script = ScriptStarts::explore(Path::new("/"), |reader| reader.run(file, &as_script(file, &text)));
        let stop_seconds = section.value("stopwaitsecs").and_then(|seconds| seconds.parse().ok());
        let inherited_user =
            || all.iter().find(|section| section.kind == "supervisord")?.value("user").filter(|user| *user != "root");
        let output = section.value("stdout_logfile").map(|file| file.replace("%(program_name)s", program));
        let autorestart = section.value("autorestart").unwrap_or_default();
        Some(Self {
            output_file: output.map(PathBuf::from).filter(|file| file.is_absolute() && !file.starts_with("/dev")),
            user: section.value("user").or_else(inherited_user).map(str::to_owned),
            // By itself, `all` means every program.
            name: if *group == process && process != "all" { process } else { format!("{group}:{process}") },
            configs: script.commands.into_iter().filter_map(|command| command.config).collect(),
            stop_timeout_seconds: stop_seconds.unwrap_or(DEFAULT_STOP_SECONDS),
            is_restarted: !FALSE_WORDS.iter().any(|no| autorestart.eq_ignore_ascii_case(no)),
        })
    }

    /// Checks whether supervisord is about to start the broker, given what `supervisorctl status` prints while no
    /// process holds the log dirs. Returns `None` for an unknown state.
    pub(crate) fn is_about_to_start(&self, status: &str) -> Option<bool> {
        match status.split_whitespace().nth(1)? {
            "STARTING" | "RUNNING" | "BACKOFF" => Some(true),
            "EXITED" => Some(self.is_restarted),
            "STOPPED" | "STOPPING" | "FATAL" => Some(false),
            _ => None,
        }
    }
}

fn read_sections(file: &Path) -> Vec<IniSection<'_>> {
    let text = format!("\n{}", read_small_text(file).unwrap_or_default());
    let parsed = text.split("\n[").skip(1).filter_map(|part| {
        let (heading, body) = part.split_once(']')?;
        let (kind, name) = heading.split_once(':').unwrap_or((heading, ""));
        Some(IniSection { file, kind: kind.to_owned(), name: name.trim().to_owned(), body: body.to_owned() })
    });
    parsed.collect()
}
