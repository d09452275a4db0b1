//! Checks the broker's configuration before a startup, including the keys and logins of its listeners, and the address
//! at which the quorum looks for this node.
//!
//! `super::rules` adds these problems to those of the log dirs. `host.launch` describes how the broker is started, such
//! as its container and its `--override` options. An *all-clear* is a verdict such as SAFE TO START.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::client::ListenerEffect;
use crate::context::dir_list;
use crate::format::file_name::META_PROPERTIES;
use crate::host::config_edits::dropped_log_dirs;
use crate::host::connection::{FaultyListener, listener_faults};
use crate::host::metadata::read_local_node;
use crate::host::ports::{PortCheck, has_role, unreachable_own_voter};
use crate::host::{Host, VersionBasis, subfolder_finding};
use crate::log::{FindingCode, Severity};
use crate::metadata::inspection::AccessKind;
use crate::metadata::release_support::{METADATA_VERSION, first_release_with};
use crate::ops::cluster::missing;
use crate::ops::{ErrorCode, OpError};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect, StartupFacts, not_checked};
use crate::settings::{
    ConfigCheck, ConfigIssue, ConfigIssueKind, SettingLocation, SettingSource, SettingsError, Sourced, check_log_dirs,
    reveal_hidden,
};
use crate::terms::{KafkaVersion, Order, shell};

const CONFIG: ProblemKind = ProblemKind::Other("config");

/// The first level of `metadata.version` that Kafka 3.8 added. Below it, every known release counts as possible.
const FIRST_LEVEL_OF_3_8: i16 = 20;

/// A listener may fail, so there is no all-clear.
pub(crate) const LISTENER_UNCONFIRMED: ProblemKind = ProblemKind::Other("listener_unconfirmed");
/// A listener cannot be checked even on a healthy host. An all-clear is possible, and says so.
pub(crate) const LISTENER_OUT_OF_REACH: ProblemKind = ProblemKind::Other("listener_out_of_reach");

/// Adds the problems of the broker's configuration to `problems`, which stay sorted by severity.
pub(crate) fn check_config(host: &Host, facts: &StartupFacts, problems: &mut Vec<Problem>) {
    replace_mount_point_problems(host, problems);
    protect_nested_log_dirs(host, problems);
    problems.extend(kraft_files_in_zookeeper_mode(host, facts));
    if let Some(edit) = dropped_log_dirs_problem(host) {
        for problem in problems.iter_mut().filter(|problem| problem.finding.code == FindingCode::LogDir) {
            problem.finding.next =
                format!("If log.dirs has a typo, revert the edit. Otherwise: {}", problem.finding.next);
        }
        problems.push(edit);
    }
    // With --log-dirs the operator may have left a log dir out on purpose.
    if host.candidate.has_configured_log_dirs() {
        problems.extend(missing::replicas::problems(host, facts));
    }
    // Kafka reads its configuration first, so these come first among equals.
    problems.splice(..0, setting_problems(host));
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
}

/// Reports a broker whose `log.dirs` lost a dir after it started.
pub(crate) fn dropped_log_dirs_problem(host: &Host) -> Option<Problem> {
    let dropped = dropped_log_dirs(&host.candidate, &host.broker_state);
    if dropped.is_empty() {
        return None;
    }
    let used = dir_list(&dropped);
    let path = host.candidate.broker.path.as_ref()?.display();
    let text = format!("The running broker uses {used}, which log.dirs no longer names.");
    let next = format!(
        "Unless you are moving that data, revert the edit in {path}. To inspect the data, pass --log-dirs {}",
        shell::quote(&used)
    );
    Some(Problem::warning(FindingCode::HostAdvice, text).kind(CONFIG).next(next))
}

fn setting_problems(host: &Host) -> Vec<Problem> {
    let broker = &host.candidate.broker;
    let Some(path) = &broker.path else {
        let text = "The broker's configuration was not checked: no server.properties is known.";
        return vec![unchecked_config(text).next("Name the file with --config FILE.")];
    };
    // The file is read again, because the operator may have corrected it by now. A pipe can be read only once.
    let check = if path.is_file() || !path.exists() {
        ConfigCheck::read(path, host.launch.overrides.clone(), host.launch.jar_dirs.clone())
    } else {
        Ok(ConfigCheck::from_settings(broker.properties.clone()))
    };
    let check = match check {
        Ok(check) => {
            let launch = host.launch.clone();
            check
                .with_partial_settings(launch.is_config_derived)
                .with_host_paths(Arc::new(move |path| launch.on_host(path)))
        }
        Err(error) => {
            let text = format!("The broker's configuration was not checked: {error}.");
            let problem = unchecked_config(&text).next("Check the path and the permissions of the file.");
            return vec![problem.severity(Severity::Warning)];
        }
    };
    let issues = match host.version.basis {
        VersionBasis::Given | VersionBasis::Detected => check.issues(host.version.version),
        VersionBasis::Guessed => check.issues_between(oldest_possible_release(host), host.version.version),
    };
    // The checks below are skipped where they would report the same mistake again.
    let is_rejected = issues.iter().any(|issue| issue.kind == ConfigIssueKind::Rejected);
    let doubts_voters = issues.iter().any(|issue| issue.key == "controller.quorum.voters");
    let mut problems: Vec<_> = issues.into_iter().map(|issue| issue_problem(host, path, issue)).collect();
    if !is_rejected {
        problems.extend(listener_problems(host, path));
        problems.extend(authorizer_problem(host));
    }
    if !is_rejected && !doubts_voters && host.access().controllers == PortCheck::Probe {
        problems.extend(own_voter_problem(host));
    }
    problems
}

/// Reports a node whose own authorizer denies everything, and so the registration of its broker too. It skips a
/// configuration that is derived from a container's variables, because the image may add more settings.
fn authorizer_problem(host: &Host) -> Option<Problem> {
    let broker = &host.candidate.broker;
    let setting = |key: &str| broker.properties.get(key).map_or("", |value| value.trim());
    let allows_nobody = setting("authorizer.class.name") == "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
        && setting("super.users").is_empty()
        && ["", "false"].contains(&setting("allow.everyone.if.no.acl.found"));
    let is_combined = has_role(broker, "broker") && has_role(broker, "controller");
    if !allows_nobody || !is_combined || host.launch.is_config_derived {
        return None;
    }
    let node = read_local_node(host).ok()?;
    if node.records.state.access_count(AccessKind::Acl) > 0 || !node.records.is_gapless_metadata() {
        return None;
    }
    let text = "The authorizer denies every request, because super.users is empty and the cluster has no ACL. The broker cannot \
                register with its controller, and Kafka exits.";
    let problem = Problem::new(FindingCode::ConfigInvalid, StartupEffect::Exits, text);
    Some(problem.kind(CONFIG).next("Add the principal of each broker and controller to super.users."))
}

fn unchecked_config(text: &str) -> Problem {
    Problem::new(FindingCode::HostAdvice, StartupEffect::Nothing, text).kind(ProblemKind::ConfigUnchecked)
}

/// Returns the oldest release that can read the node's metadata.
fn oldest_possible_release(host: &Host) -> KafkaVersion {
    let level = host.topics().metadata_version.unwrap_or_default();
    if level < FIRST_LEVEL_OF_3_8 {
        return KafkaVersion::OLDEST_KNOWN;
    }
    let first = first_release_with(METADATA_VERSION, level);
    first.map_or(KafkaVersion::NEWEST_KNOWN, |(major, minor)| KafkaVersion::new(major, minor, 0))
}

/// Turns an `issue` into a problem that names the line, variable or override with the setting. An issue that is only
/// suspected or unverified is less severe if the broker is running, because Kafka has accepted its configuration.
fn issue_problem(host: &Host, path: &Path, issue: ConfigIssue) -> Problem {
    let variable = host.launch.variable_for_setting(&issue.key);
    let (text, line) = match issue.origin {
        SettingLocation::Line(_) if let Some(name) = variable => {
            (format!("Variable {}: {}", reveal_hidden(name), issue.text), None)
        }
        SettingLocation::Line(line) => (issue.text, Some(line)),
        SettingLocation::Nowhere => (issue.text, None),
        SettingLocation::Override => {
            let key = reveal_hidden(&issue.key);
            (format!("{} The value is from --override {key} on the broker's command line.", issue.text), None)
        }
    };
    let is_running = host.broker_state.is_running();
    let is_release_known = host.version.basis != VersionBasis::Guessed;
    let problem = |at_startup, text: String| Problem::new(FindingCode::ConfigInvalid, at_startup, text).kind(CONFIG);
    let problem = match issue.kind {
        ConfigIssueKind::Rejected => problem(StartupEffect::Exits, format!("{text} The broker will not start.")),
        ConfigIssueKind::Suspicious if is_release_known || !is_running => {
            problem(StartupEffect::Nothing, text).severity(Severity::Warning)
        }
        _ if is_running => unchecked_config(&text),
        _ => unchecked_config(&text).severity(Severity::Warning),
    };
    // An edit of a generated file would not last.
    let is_generated = variable.is_some() || host.launch.is_config_derived;
    let problem = if is_generated { problem } else { problem.file(path.display().to_string()).line(line) };
    problem.next(issue.next)
}

/// Fails with advice if one of `dirs`, which `flag` names, has the log dir inside it.
pub(crate) fn refuse_mount_points(dirs: &[PathBuf], flag: &'static str) -> Result<(), OpError> {
    let checked = check_log_dirs(&Sourced::new(dirs.to_vec(), SettingSource::Flag { name: flag }));
    let mut broken = checked.into_iter().flat_map(|checked| checked.errors);
    match broken.find(|error| matches!(error, SettingsError::LogDirInSubfolder { .. })) {
        Some(error) => {
            Err(OpError::usage(error.to_string()).code(ErrorCode::LogDirInvalid).hint("Name the log dir inside it."))
        }
        None => Ok(()),
    }
}

/// Leaves one problem for each configured dir that is only the mount point, with the real log dir inside it. The advice
/// and the fixes of its other problems would move or format the broker's data.
fn replace_mount_point_problems(host: &Host, problems: &mut Vec<Problem>) {
    for error in host.log_dir_errors.iter() {
        let Some((mount, mut finding)) = subfolder_finding(error) else {
            continue;
        };
        // For a container, the advice is to put the inner dir in log.dirs, with the paths that the broker sees.
        if let SettingsError::LogDirInSubfolder { inside, .. } = error
            && host.launch.is_in_container()
            && host.candidate.has_configured_log_dirs()
        {
            let broker = &host.candidate.broker;
            let view = host.launch.broker_view();
            let dirs = broker.log_dirs.value.iter();
            let dirs = dirs.flat_map(|dir| if *dir == mount { inside.as_slice() } else { std::slice::from_ref(dir) });
            let file = broker.path.as_ref().map(|path| view.broker_path(path));
            if broker.log_dirs.value.contains(&mount) {
                finding.next = view.config_change((file.as_deref(), None), dirs.map(PathBuf::as_path), None);
            }
        }
        problems.retain(|problem| problem.dir.as_ref() != Some(&mount));
        let problem = Problem::new(finding.code, StartupEffect::Exits, "").dir(&mount);
        problems.insert(0, Problem { kind: ProblemKind::Other("log_dir"), finding, ..problem });
    }
}

/// Changes the advice for an unexpected folder that is a log dir itself, as after someone formatted the mount point.
fn protect_nested_log_dirs(host: &Host, problems: &mut [Problem]) {
    for problem in problems {
        let (Some(dir), Some(name)) = (&problem.dir, &problem.finding.file) else {
            continue;
        };
        let inner = dir.join(name);
        if problem.finding.code == FindingCode::ForeignName && inner.join(META_PROPERTIES).is_file() {
            problem.finding.next = format!(
                "{} has a meta.properties of its own and may hold the broker's data. If so, name it as the log dir instead of {}.",
                host.launch.as_seen_by_broker(&inner).display(),
                host.launch.as_seen_by_broker(dir).display()
            );
        }
    }
}

/// Reports each `meta.properties` of version 1, with which a broker in ZooKeeper mode starts only during a migration.
fn kraft_files_in_zookeeper_mode(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let broker = &host.candidate.broker;
    let migration = broker.properties.get("zookeeper.metadata.migration.enable");
    if !broker.uses_zookeeper() || migration.is_some_and(|on| on.eq_ignore_ascii_case("true")) {
        return Vec::new();
    }
    let dirs = facts.dirs.iter().filter(|dir| dir.is_kraft());
    let text = "meta.properties has version=1, which is for KRaft, but the configuration is for ZooKeeper mode. \
                The broker will not start.";
    let next = "If the broker was migrated to KRaft, start it with its KRaft configuration. \
                Otherwise set version=0 in this file and rename node.id to broker.id.";
    let problem =
        Problem::new(FindingCode::MetaProperties, StartupEffect::Exits, text).file(META_PROPERTIES).next(next);
    dirs.map(|dir| problem.clone().kind(ProblemKind::Other("meta_properties")).dir(&dir.path)).collect()
}

fn listener_problems(host: &Host, path: &Path) -> Vec<Problem> {
    let problem = |FaultyListener { name, fault, setting }| {
        let (key, line) = setting.map_or((fault.key, None), |(key, line)| (key, Some(line)));
        let origin = match line {
            None => SettingLocation::Nowhere,
            Some(0) => SettingLocation::Override,
            Some(line) => SettingLocation::Line(line),
        };
        let next = "Correct the setting, or the file that it names.";
        let of_issue =
            |kind, text| issue_problem(host, path, ConfigIssue { kind, key, origin, text, next: next.to_owned() });
        let cause = fault.cause;
        match fault.effect {
            ListenerEffect::KafkaExits => {
                of_issue(ConfigIssueKind::Rejected, format!("Listener {name} cannot start: {cause}."))
            }
            ListenerEffect::RefusesClients => {
                of_issue(ConfigIssueKind::Suspicious, format!("Clients cannot connect to listener {name}: {cause}."))
            }
            ListenerEffect::KafkaMayExit => {
                let problem = not_checked(format!("It is unknown whether listener {name} can start: {cause}."));
                let next = "Correct that, unless the broker gets it in a way that krescue does not see. \
                            To have a JAAS file checked, name it in KAFKA_OPTS.";
                // A running broker has accepted what krescue cannot confirm.
                let severity = if host.broker_state.is_running() { Severity::Routine } else { Severity::Warning };
                problem.kind(LISTENER_UNCONFIRMED).severity(severity).next(next)
            }
            ListenerEffect::NotCheckable => {
                let text = format!("Listener {name} was not fully checked: {cause}.");
                Problem::new(FindingCode::HostAdvice, StartupEffect::Nothing, text).kind(LISTENER_OUT_OF_REACH)
            }
        }
    };
    listener_faults(host, path).into_iter().map(problem).collect()
}

/// Warns if `controller.quorum.voters` gives this node an address that does not lead to its controller.
pub(crate) fn own_voter_problem(host: &Host) -> Option<Problem> {
    // A container has its name and its address only while it is running, and only in its own network.
    if host.launch.is_in_container() {
        return None;
    }
    let (address, cause) = unreachable_own_voter(&host.candidate.broker)?;
    let text = format!(
        "controller.quorum.voters gives this node the address {address}, which is not its controller listener and cannot be \
         reached ({cause}). Brokers that cannot reach the quorum exit at startup."
    );
    let next = "Correct that address or DNS, unless a proxy forwards it.";
    Some(not_checked(text).severity(Severity::Warning).kind(CONFIG).next(next))
}
