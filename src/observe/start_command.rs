//! A command in a unit or a script that starts a broker.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The character that stands for text which only running a command would give.
pub(super) const UNKNOWN: char = '\u{fffd}';

/// The arguments and the environment of `kafka-server-start.sh` or `java kafka.Kafka`. All paths are absolute.
#[derive(Clone, Default)]
pub(crate) struct StartCommand {
    /// The file that the command is in.
    pub(crate) file: PathBuf,
    /// The broker's configuration, if the command names one that can be known without running it.
    pub(crate) config: Option<PathBuf>,
    pub(crate) overrides: Vec<(String, String)>,
    pub(crate) cwd: Option<PathBuf>,
    /// The value of `-cp`, if the command runs Java itself.
    pub(super) class_path: Option<String>,
    /// The directories that may hold the broker's jars, Kafka's own first.
    pub(crate) jar_dirs: Vec<PathBuf>,
    /// The file that Kafka's own logging configuration writes to.
    pub(crate) server_log: Option<PathBuf>,
    pub(crate) variables: BTreeMap<String, String>,
}

/// Checks whether `word` is Kafka's start script or main class.
pub(super) fn is_start(word: &str) -> bool {
    word.ends_with("kafka-server-start.sh")
        || word.ends_with("kafka-server-start")
        || word == "kafka.Kafka"
}

impl StartCommand {
    /// Parses the expanded `words` of a command in `file`. Returns `None` if they start no broker.
    pub(super) fn parse(
        file: &Path,
        words: &[String],
        variables: &BTreeMap<String, String>,
        cwd: Option<&Path>,
    ) -> Option<Self> {
        let absolute = |path: &str| cwd.unwrap_or(Path::new("/")).join(path);
        let (before, rest) = words.split_at_checked(words.iter().position(|it| is_start(it))?)?;
        let run_class = before.iter().find(|it| it.contains("kafka-run-class"));
        let script = run_class.or(rest.first()).filter(|it| it.contains('/'));
        let home = script.and_then(|it| Some(absolute(it).parent()?.parent()?.to_owned()));
        let class_path = (before.iter())
            .position(|it| matches!(it.as_str(), "-cp" | "-classpath" | "--class-path"))
            .and_then(|at| before.get(at + 1));
        let mut jar_dirs = home.as_deref().map(jar_dirs_in).unwrap_or_default();
        if let Some(class_path) = class_path.or(variables.get("CLASSPATH")) {
            jar_dirs.extend(dirs_of_class_path(class_path, &absolute));
        }
        let logs = (before.iter())
            .find_map(|it| it.strip_prefix("-Dkafka.logs.dir="))
            .or(variables.get("LOG_DIR").map(String::as_str))
            .map(absolute)
            .or(home.map(|home| home.join("logs")));
        let (mut named, mut overrides) = (None, Vec::new());
        let is_redirection =
            |word: &str| word.trim_start_matches(['1', '2']).starts_with(['>', '<']);
        let mut arguments = rest.iter().skip(1).take_while(|it| !is_redirection(it));
        // An unknown argument may override the log dirs.
        let is_known = !arguments.clone().any(|it| it.contains(UNKNOWN));
        while let Some(word) = arguments.next() {
            if word == "--override" {
                let pair = arguments.next().and_then(|it| it.split_once('='));
                overrides.extend(pair.map(|(key, value)| (key.to_owned(), value.to_owned())));
            } else if !word.starts_with('-') {
                named = named.or(Some(word));
            }
        }
        Some(Self {
            file: file.to_owned(),
            config: named.filter(|_| is_known).map(|it| absolute(it)),
            overrides,
            cwd: cwd.map(Path::to_owned),
            class_path: class_path.cloned(),
            jar_dirs,
            server_log: logs.map(|dir| dir.join("server.log")),
            variables: variables.clone(),
        })
    }
}

/// Returns where an installation may keep its jars: `libs` for Apache Kafka, `share/java/kafka` for packages.
pub(crate) fn jar_dirs_in(home: &Path) -> Vec<PathBuf> {
    let dirs = ["libs", "share/java/kafka", "lib"];
    dirs.map(|dir| home.join(dir)).into()
}

/// Returns the directories of a class path's jars and wildcards, each once.
pub(super) fn dirs_of_class_path(
    class_path: &str,
    absolute: &dyn Fn(&str) -> PathBuf,
) -> Vec<PathBuf> {
    let mut dirs = Vec::new();
    for entry in class_path.split(':').map(absolute) {
        let has_jars = entry.ends_with("*") || entry.extension().is_some_and(|it| it == "jar");
        if let Some(dir) = entry.parent().filter(|_| has_jars)
            && !dirs.iter().any(|known| known == dir)
        {
            dirs.push(dir.to_owned());
        }
    }
    dirs
}
