//! Parses a command that starts a broker, as a systemd unit or a shell script has it.
//!
//! krescue uses it to find a stopped broker's configuration, jars and server log. The configuration is left unknown if
//! any argument is uncertain, because an unseen `--override` could name other log dirs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::path_under_root;
use super::unit::read_small_text;

/// Replaces text that only running a command would give, such as `$(hostname)`.
pub(super) const UNKNOWN_MARK: char = '\u{fffd}';
/// Marks a word as a guess: code that krescue did not follow may have changed it.
pub(super) const GUESS_MARK: char = '\u{fffc}';

pub(super) fn is_certain(text: &str) -> bool {
    !text.contains([UNKNOWN_MARK, GUESS_MARK])
}

pub(super) fn without_guess_marks(text: &str) -> String {
    text.replace(GUESS_MARK, "")
}

/// The arguments and the environment of `kafka-server-start.sh` or `java kafka.Kafka`. All paths are absolute.
#[derive(Clone, Default)]
pub(crate) struct StartCommand {
    /// The unit file or the script that has the command.
    pub(crate) defined_in: PathBuf,
    /// The broker's configuration, if the command names one that can be known without running it.
    pub(crate) config: Option<PathBuf>,
    pub(crate) overrides: Vec<(String, String)>,
    pub(crate) cwd: Option<PathBuf>,
    /// The directories that may hold the broker's jars, Kafka's own first.
    pub(crate) jar_dirs: Vec<PathBuf>,
    /// The file that Kafka's own logging configuration writes to.
    pub(crate) server_log: Option<PathBuf>,
    /// The environment. `KAFKA_OPTS` also has the system properties that the command itself gives to Java.
    pub(crate) variables: BTreeMap<String, String>,
}

/// Checks whether `word` is Kafka's start script or main class.
pub(super) fn is_start_word(word: &str) -> bool {
    word.ends_with("kafka-server-start.sh") || word.ends_with("kafka-server-start") || word == "kafka.Kafka"
}

impl StartCommand {
    /// Parses the expanded `words` of a command in `file`. Returns `None` if they start no broker.
    pub(super) fn parse(
        root: &Path,
        file: &Path,
        words: &[String],
        variables: &BTreeMap<String, String>,
        cwd: Option<&Path>,
    ) -> Option<Self> {
        let absolute = |path: &str| cwd.unwrap_or(Path::new("/")).join(path);
        let start_at = words.iter().position(|word| is_start_word(word))?;
        // A guess is good enough to look for the jars and the server log.
        let guessed: Vec<String> = words.iter().map(|word| without_guess_marks(word)).collect();
        let mut variables: BTreeMap<_, _> =
            variables.iter().map(|(name, value)| (name.clone(), without_guess_marks(value))).collect();
        // The launcher is `java` with its options, or a wrapper such as `kafka-run-class.sh`.
        let (launcher, rest) = guessed.split_at_checked(start_at)?;
        let run_class = launcher.iter().find(|word| word.contains("kafka-run-class"));
        let script = run_class.or(rest.first()).filter(|script| script.contains('/'));
        let home = script.and_then(|script| Some(absolute(script).parent()?.parent()?.to_owned()));
        let class_path = (launcher.iter())
            .position(|word| matches!(word.as_str(), "-cp" | "-classpath" | "--class-path"))
            .and_then(|at| launcher.get(at + 1));
        let mut jar_dirs = home.as_deref().map_or_default(jar_dirs_in);
        if let Some(class_path) = class_path.or(variables.get("CLASSPATH")) {
            jar_dirs.extend(dirs_of_class_path(class_path, &absolute));
        }
        let logs_dir = (launcher.iter())
            .find_map(|word| word.strip_prefix("-Dkafka.logs.dir="))
            .or(variables.get("LOG_DIR").map(String::as_str))
            .map(absolute)
            .or(home.map(|home| home.join("logs")));
        let arguments = words.get(start_at + 1..).unwrap_or_default();
        let script_text = script
            .and_then(|script| read_small_text(&path_under_root(root, &absolute(script))).ok())
            .unwrap_or_default();
        let script_adds_settings = adds_settings(&script_text);
        for option in jaas_option(&script_text).into_iter().chain(launcher.iter().map(String::as_str)) {
            if option.starts_with("-D") {
                variables.entry("KAFKA_OPTS".to_owned()).or_default().extend([" ", option]);
            }
        }
        let mut overrides = Vec::new();
        let config = config_in_arguments(arguments, &mut overrides).map(absolute);
        Some(Self {
            defined_in: file.to_owned(),
            config: config.filter(|config| !script_adds_settings && is_certain(&config.to_string_lossy())),
            overrides,
            cwd: cwd.map(Path::to_owned),
            jar_dirs,
            server_log: logs_dir.map(|dir| dir.join("server.log")),
            variables,
        })
    }
}

/// Returns the configuration that the broker's `arguments` name, and collects their `overrides`. Returns `None` if an
/// argument is not understood, as it may override the log dirs: Kafka also accepts `-override` and `--over`.
fn config_in_arguments<'a>(arguments: &'a [String], overrides: &mut Vec<(String, String)>) -> Option<&'a str> {
    // `start-stop-daemon` has its own options before `--`.
    let (daemon_options, arguments) =
        arguments.split_at(arguments.iter().position(|word| word == "--").map_or(0, |at| at + 1));
    let is_redirection = |word: &&str| word.trim_start_matches(['1', '2']).starts_with(['>', '<']);
    let mut words = arguments.iter().map(String::as_str).take_while(|word| !is_redirection(word));
    let config = words.find(|word| !word.starts_with('-'))?;
    while let Some(word) = words.next() {
        let pair = match word.strip_prefix("--override")? {
            "" => words.next()?,
            joined => joined.strip_prefix('=')?,
        };
        if !is_certain(pair) {
            return None;
        }
        let (key, value) = pair.split_once('=')?;
        overrides.push((key.to_owned(), value.to_owned()));
    }
    let may_have_other_cwd = !config.starts_with('/') && !daemon_options.is_empty();
    (!may_have_other_cwd && arguments.iter().all(|word| is_certain(word))).then_some(config)
}

/// Checks whether a start script was edited to pass the broker more than its own arguments.
fn adds_settings(script: &str) -> bool {
    let mut lines = script.lines().map(str::trim).filter(|line| !line.starts_with('#') && !line.starts_with("echo"));
    lines.any(|line| {
        let mut words = line
            .split_whitespace()
            .skip_while(|word| !is_start_word(word))
            .skip(1)
            .take_while(|word| !word.starts_with(['#', '>']));
        line.contains("-override") || words.any(|word| word.trim_matches('"') != "$@")
    })
}

/// Returns the option that names a JAAS file, if a start script was edited to pass one by its full path.
fn jaas_option(script: &str) -> Option<&str> {
    let lines = script.lines().filter(|line| !line.trim_start().starts_with('#'));
    let mut words = lines.flat_map(|line| line.split([' ', '\t', '"', '\'']));
    words.find(|word| word.starts_with("-Djava.security.auth.login.config=/") && !word.contains(['$', '`']))
}

/// Returns where an installation may keep its jars: `libs` for Apache Kafka, `share/java/kafka` for packages.
pub(crate) fn jar_dirs_in(home: &Path) -> Vec<PathBuf> {
    let dirs = ["libs", "share/java/kafka", "lib"];
    dirs.map(|dir| home.join(dir)).into()
}

/// Returns the directories of a class path's jars and wildcards, each once.
pub(super) fn dirs_of_class_path(class_path: &str, absolute: &dyn Fn(&str) -> PathBuf) -> Vec<PathBuf> {
    let mut dirs = Vec::new();
    for entry in class_path.split(':').map(absolute) {
        let has_jars = entry.ends_with("*") || entry.extension().is_some_and(|extension| extension == "jar");
        if has_jars
            && let Some(dir) = entry.parent()
            && !dirs.iter().any(|listed| listed == dir)
        {
            dirs.push(dir.to_owned());
        }
    }
    dirs
}
