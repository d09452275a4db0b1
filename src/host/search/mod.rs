//! Finds the broker from the command line, or else from the evidence on this host.

mod choice;
mod configs;
mod volumes;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

pub(crate) use self::choice::{choose_node, chosen_node, cluster_entry};
use super::Candidate;
use super::launch::{LastBroker, Launches, ReadConfig, Standing};
use super::pod::Pod;
use crate::context::{Context, ErrorCode, OpError};
use crate::settings::{BrokerConfig, SettingsError, Sourced};
use crate::terms::shell;

/// The most configurations with unused log dirs that an error names.
const MAX_OFFERS: usize = 3;

/// The result of a search for brokers.
#[derive(Debug, Default)]
pub(crate) struct SearchResult {
    /// The brokers whose configuration could be read, without duplicates.
    pub candidates: Vec<Candidate>,
    /// A sentence for each running broker whose configuration was not found, and each configuration that could not be
    /// read.
    pub notes: Vec<String>,
}

impl SearchResult {
    /// Finds brokers like [`find_candidates`], also those with a value that Kafka rejects, so that a check can report it.
    pub(crate) fn to_check(context: &Context) -> Result<Self, OpError> {
        find(context, BrokerConfig::read_leniently_in)
    }

    /// Adds a candidate, unless an earlier one has the same log dirs.
    fn add(&mut self, candidate: Candidate) {
        let dirs = candidate.real_log_dirs();
        if !self.candidates.iter().any(|known| known.real_log_dirs() == dirs) {
            self.candidates.push(candidate);
        }
    }

    fn note(&mut self, text: String) {
        if !self.notes.contains(&text) {
            self.notes.push(text);
        }
    }
}

/// Finds the brokers that a command could apply to.
///
/// # Errors
///
/// The file given with `--config` cannot be read, or no broker has the name given with `--node`.
pub(crate) fn find_candidates(context: &Context) -> Result<SearchResult, OpError> {
    find(context, BrokerConfig::read_in)
}

fn find(context: &Context, read: ReadConfig) -> Result<SearchResult, OpError> {
    let found = find_all(context, read)?;
    let Some(name) = chosen_node() else {
        return Ok(found);
    };
    choice::narrow(found, &name, || {
        if context.settings.config.is_some() || context.settings.log_dirs.is_some() {
            return SearchResult::default();
        }
        let mut launches = Launches::of_host(context);
        launches.found.clear();
        search(&launches, read)
    })
}

fn find_all(context: &Context, read: ReadConfig) -> Result<SearchResult, OpError> {
    let settings = &context.settings;
    let Some(log_dirs) = &settings.log_dirs else {
        return match &settings.config {
            Some(config) => {
                Ok(SearchResult { candidates: vec![configured(context, config, read)?], notes: Vec::new() })
            }
            None => Ok(search(&Launches::of_host(context), read)),
        };
    };
    let log_dirs = Sourced::new(log_dirs.value.iter().map(|dir| absolute(dir)).collect(), log_dirs.source.clone());
    let candidate = match &settings.config {
        Some(config) => {
            let mut candidate = configured(context, config, read)?;
            let own = std::mem::replace(&mut candidate.broker.log_dirs, log_dirs);
            candidate.replaced_log_dirs = own.value;
            candidate
        }
        // No search is needed: locks and open files show whether these log dirs are in use.
        None => Candidate::new(log_dirs.source.to_string(), BrokerConfig::of_log_dirs(log_dirs)),
    };
    Ok(SearchResult { candidates: vec![candidate], notes: Vec::new() })
}

/// Returns the only candidate.
///
/// # Errors
///
/// A usage error that explains how to name a broker, if there is none or more than one.
pub(crate) fn only_candidate(found: SearchResult) -> Result<Candidate, OpError> {
    let mut candidates = found.candidates;
    let noted = |error: OpError| found.notes.iter().cloned().fold(error, OpError::hint);
    match candidates.len() {
        1 => candidates
            .pop()
            .ok_or_else(|| OpError::failed("the broker is no longer there").code(ErrorCode::BrokerNotFound)),
        0 => Err(noted(OpError::usage("no broker found on this host").code(ErrorCode::BrokerNotFound))
            .hint("Pass its configuration (--config FILE) or its log dirs (--log-dirs A,B).")),
        several => {
            let error =
                OpError::usage(format!("{several} brokers found on this host")).code(ErrorCode::BrokerAmbiguous);
            Err(choice::choices(&candidates).into_iter().fold(noted(error), OpError::hint))
        }
    }
}

/// Returns the broker of a given configuration, with its process and unit if they are found.
fn configured(context: &Context, config: &Sourced<PathBuf>, read: ReadConfig) -> Result<Candidate, OpError> {
    // Kafka's scripts keep the working directory, so a relative log dir is resolved against the current one.
    let cwd = Some(absolute(Path::new(".")));
    let launch = Launches::of_host(context).of_config(&absolute(&config.value), cwd);
    Ok(Candidate { found_by: config.source.to_string(), ..launch.candidate(read)? })
}

/// Searches in steps from the strongest evidence to the weakest, and stops at the first step that finds a broker.
fn search(launches: &Launches, read: ReadConfig) -> SearchResult {
    let mut found = SearchResult { candidates: Vec::new(), notes: launches.notes.clone() };
    let mut packaged = Vec::new();
    let is_unclear = launches.unclear_service.is_some();
    for launch in launches.found.iter().filter(|launch| !is_unclear || launch.standing == Standing::Intended) {
        match launches.completed(launch.clone()).candidate(read) {
            Ok(candidate) if launch.standing == Standing::Intended || candidate.was_used() => found.add(candidate),
            Ok(candidate) if launch.standing == Standing::Alternative && !is_temporary(&candidate) => {
                found.add(candidate);
            }
            Ok(candidate) if launch.standing == Standing::Packaged => packaged.push(candidate),
            Ok(_) => {}
            Err(error) => found.note(sentence(&error)),
        }
    }
    if let several @ [_, _, ..] = found.candidates.as_mut_slice() {
        // The paths and process ids of containers mean nothing to the operator who chooses.
        for candidate in several {
            let name = candidate.pid.and_then(|pid| launches.container_name(pid));
            candidate.found_by.extend(name.map(|name| format!(" in container {name}")));
        }
    }
    if !found.candidates.is_empty() {
        return found;
    }
    if Pod::of_session().is_some() {
        // Any other configuration is a sample of the image.
        found.candidates = volumes::by_log_dirs(launches, &mut found.notes);
        return found;
    }
    let has_gaps = !found.notes.is_empty();
    let unused = configs::add_configured(&mut found, launches, read);
    if is_unclear {
        // Only the broker that was seen running is evidence of what the service starts.
        let last = launches.last.as_ref().map(|last| &last.config);
        let others = found.candidates.extract_if(.., |candidate| candidate.broker.path.as_ref() != last);
        found.notes.extend(others.filter_map(|other| offer(&other)));
    }
    if found.candidates.iter().any(|candidate| !is_temporary(candidate)) {
        return found;
    }
    // Log dirs alone, or those in `/tmp`, may be a copy or what a trial left. They are no substitute for a broker that is
    // there but cannot be inspected.
    if has_gaps || found.candidates.is_empty() && !found.notes.is_empty() {
        found.notes.extend(found.candidates.drain(..).filter_map(|candidate| offer(&candidate)));
    } else {
        let last = launches.last.as_ref().map(LastBroker::by_log_dirs);
        let others = match last.filter(Candidate::was_used) {
            Some(last) => vec![last],
            None => volumes::by_log_dirs(launches, &mut found.notes),
        };
        let known: BTreeSet<PathBuf> = found.candidates.iter().flat_map(Candidate::real_log_dirs).collect();
        found.candidates.extend(others.into_iter().filter(|other| other.real_log_dirs().is_disjoint(&known)));
    }
    let is_empty = found.candidates.is_empty();
    for candidate in packaged {
        if is_empty || !is_sample(&candidate) {
            found.add(candidate);
        }
    }
    if found.candidates.is_empty() {
        configs::add_working_dir(&mut found, launches, read);
    }
    if found.candidates.is_empty() {
        unused.iter().filter_map(offer).take(MAX_OFFERS).for_each(|text| found.note(text));
    } else if !is_empty {
        for candidate in unused.into_iter().filter(|candidate| !is_sample(candidate)) {
            found.add(candidate);
        }
    }
    found
}

fn is_temporary(candidate: &Candidate) -> bool {
    candidate.broker.log_dirs.value.iter().all(|dir| dir.starts_with("/tmp"))
}

/// Checks whether the log dirs are those of a sample of Apache Kafka or of a package.
fn is_sample(candidate: &Candidate) -> bool {
    is_temporary(candidate) || candidate.broker.log_dirs.value == [Path::new("/var/lib/kafka")]
}

/// Returns a sentence about a configuration that the search has not chosen.
fn offer(candidate: &Candidate) -> Option<String> {
    let path = candidate.broker.path.as_ref()?;
    let doubt = if candidate.was_used() {
        "which a trial or an earlier setup may have left"
    } else {
        "which is new, not mounted or never used"
    };
    Some(format!(
        "{} names {}, {doubt}. If that is this broker, pass --config {}",
        path.display(),
        candidate.log_dirs_text(),
        shell::quote(path)
    ))
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Returns an error and its cause in one sentence.
fn sentence(error: &SettingsError) -> String {
    match std::error::Error::source(error) {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn write(root: &Path, path: &str, text: &str) {
        let path = root.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// A host with a broker's configuration at `config`, its log dir used.
    fn add_broker(root: &Path, name: &str) -> PathBuf {
        let data = root.join(name).join("data");
        write(root, &format!("{name}/data/meta.properties"), "version=1\n");
        write(root, &format!("{name}/config/server.properties"), &format!("node.id=3\nlog.dirs={}\n", data.display()));
        root.join(name).join("config/server.properties")
    }

    fn add_process(root: &Path, pid: u32, config: &Path) {
        write(
            root,
            &format!("proc/{pid}/cmdline"),
            &format!("java\0-cp\0/opt/kafka_2.13-4.1.2.jar\0kafka.Kafka\0{}\0", config.display()),
        );
    }

    fn found_in(root: &Path) -> SearchResult {
        search(&Launches::under(root), BrokerConfig::read_in)
    }

    #[test]
    fn a_process_and_its_unit_are_one_broker() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        let config = add_broker(root, "opt/kafka");
        add_process(root, 12, &config);
        write(
            root,
            "etc/systemd/system/kafka.service",
            &format!("[Service]\nExecStart=/opt/kafka/bin/kafka-server-start.sh {}\n", config.display()),
        );
        let candidate = only_candidate(found_in(root)).unwrap();
        assert_eq!(candidate.found_by, "process 12");
        assert_eq!(candidate.pid, Some(12));
        assert_eq!(candidate.jar.unwrap().1, "class path of process 12");
    }

    #[test]
    fn the_environment_provider_reads_the_process_or_else_the_unit() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        let config = root.join("server.properties");
        let settings = "config.providers=env\nlog.dirs=${env:DATA_DIRS}\n\
            config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";
        write(root, "server.properties", settings);
        let unit = format!(
            "[Service]\nEnvironment=DATA_DIRS=/of-unit\nExecStart=/opt/kafka/bin/kafka-server-start.sh {}\n",
            config.display()
        );
        write(root, "etc/systemd/system/kafka.service", &unit);
        let log_dirs = || found_in(root).candidates.remove(0).broker.log_dirs.value;
        assert_eq!(log_dirs(), [Path::new("/of-unit")]);
        add_process(root, 12, &config);
        write(root, "proc/12/environ", "DATA_DIRS=/of-process\0");
        assert_eq!(log_dirs(), [Path::new("/of-process")]);
    }

    #[test]
    fn a_running_and_a_crashed_broker_make_a_choice() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        let running = add_broker(root, "opt/kafka-1");
        let crashed = add_broker(root, "opt/kafka-2");
        add_process(root, 12, &running);
        write(
            root,
            "etc/systemd/system/kafka2.service",
            &format!("[Service]\nExecStart=/opt/kafka/bin/kafka-server-start.sh {}\n", crashed.display()),
        );
        let error = only_candidate(found_in(root)).unwrap_err();
        assert_eq!(error.exit, crate::context::Exit::Usage);
        assert_eq!(error.hints.len(), 2, "{error:?}");
    }

    #[test]
    fn nothing_found_says_what_was_seen() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        write(root, "proc/9/cmdline", "java\0kafka.Kafka\0server.properties\0");
        let error = only_candidate(found_in(root)).unwrap_err();
        assert!(error.hints.iter().any(|hint| hint.contains("Process 9")), "{error:?}");
        assert!(error.hints.iter().any(|hint| hint.contains("--log-dirs")));
    }

    #[test]
    fn jars_beside_the_configuration_give_the_release() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        let config = add_broker(root, "opt/kafka");
        write(root, "opt/kafka/libs/kafka_2.13-3.9.1.jar", "");
        let launch = Launches::under(root).of_config(&config, None);
        let candidate = launch.candidate(BrokerConfig::read_in).unwrap();
        assert_eq!(candidate.jar.unwrap().0.version.to_string(), "3.9.1");
    }
}
