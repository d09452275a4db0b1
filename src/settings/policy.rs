//! The host's *policy*: the rules with which an administrator restricts krescue, in `/etc/krescue/policy.toml` and
//! `/etc/krescue/policy.d/*.toml`. All files apply, and none can lift a rule. A class is the risk of a plan: A loses no
//! data, B only what Kafka would delete too, and C valid records.
//!
//! ```toml
//! read_only = true                      # nothing may be changed
//! forbid_yes_to_all = true              # each plan must be shown, then confirmed by its hash or at the prompt
//! forbid_like_kafka = true              # never repair a partition by deleting what Kafka would
//! forbid_record_view = true             # the dashboard neither shows nor exports records
//! forbid_start_stop = true              # the dashboard neither starts nor stops the broker
//! forbid_broker_login = true            # krescue never connects with the broker's own login
//! forbid_classes = ["C"]                # of A, B, C
//! state_dir = "/var/lib/krescue"
//! quarantine_dir = "/srv/quarantine"
//! ```

use std::io;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use toml::Spanned;

use super::input::read_short_text;
use crate::plan::{Class, Policy, Rule};

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct PolicyFile {
    read_only: Option<Spanned<bool>>,
    forbid_yes_to_all: Option<Spanned<bool>>,
    forbid_like_kafka: Option<Spanned<bool>>,
    forbid_record_view: Option<Spanned<bool>>,
    forbid_start_stop: Option<Spanned<bool>>,
    forbid_broker_login: Option<Spanned<bool>>,
    #[serde(default)]
    forbid_classes: Vec<Spanned<Class>>,
    state_dir: Option<Spanned<PathBuf>>,
    quarantine_dir: Option<Spanned<PathBuf>>,
}

/// Reads the policy in `dir`. An unreadable or invalid file yields a policy that forbids all changes and gives the
/// reason.
pub(super) fn read_policy(dir: &Path) -> Policy {
    let mut policy = Policy::default();
    if let Err(broken) = read_files(dir, &mut policy) {
        policy.broken = Some(broken);
    }
    policy
}

/// Returns why the dashboard may not show records on this host.
pub(crate) fn record_view_ban() -> Option<String> {
    ban("the view of records", |policy| policy.no_record_view)
}

/// Returns why the dashboard may not start or stop the broker on this host.
pub(crate) fn start_stop_ban() -> Option<String> {
    ban("starting and stopping the broker", |policy| policy.no_start_stop)
}

/// Returns why krescue may not connect with the broker's own login on this host.
pub(crate) fn broker_login_ban() -> Option<String> {
    ban("the use of the broker's login", |policy| policy.no_broker_login)
}

/// Returns why `what` is forbidden: the policy has `rule`, or it cannot be read and so may have it.
fn ban(what: &str, rule: fn(Policy) -> Option<Rule<()>>) -> Option<String> {
    // Unit tests open the dashboard in their own process, and must not depend on the policy of the machine.
    if cfg!(test) {
        return None;
    }
    let policy = read_policy(Path::new(super::SYSTEM_SETTINGS_FILE).parent()?);
    if let Some(why) = &policy.broken {
        return Some(format!("the host's policy is unknown: {why}"));
    }
    Some(format!("the host's policy forbids {what} ({})", rule(policy)?.place))
}

fn read_files(dir: &Path, policy: &mut Policy) -> Result<(), String> {
    let mut files = vec![dir.join("policy.toml")];
    let drop_in_dir = dir.join("policy.d");
    match std::fs::read_dir(&drop_in_dir) {
        Ok(entries) => {
            for entry in entries {
                let path = entry.map_err(|error| read_error(&drop_in_dir, &error))?.path();
                if path.extension().is_some_and(|extension| extension == "toml") {
                    files.push(path);
                }
            }
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(read_error(&drop_in_dir, &error)),
    }
    files.sort();
    for path in files {
        match read_short_text(&path) {
            Ok(text) => add_rules(policy, &path, &text)?,
            // A dangling link is an error, because it stands for rules that are missing.
            Err(error) if error.kind() == io::ErrorKind::NotFound && !path.is_symlink() => {}
            Err(error) => return Err(read_error(&path, &error)),
        }
    }
    Ok(())
}

fn read_error(path: &Path, error: &io::Error) -> String {
    format!("{} cannot be read: {error}", path.display())
}

/// Adds the rules of one file. Each rule records its place, which a refusal names.
fn add_rules(policy: &mut Policy, path: &Path, text: &str) -> Result<(), String> {
    let line = |position: usize| text.get(..position).map_or(1, |before| before.matches('\n').count() + 1);
    let file: PolicyFile = toml::from_str(text).map_err(|error| {
        let number = error.span().map_or(1, |span| line(span.start));
        format!("{} line {number}: {}", path.display(), error.message())
    })?;
    let place = |key: &str, position: usize| format!("{key} in {} line {}", path.display(), line(position));
    let rule_if_true = |key: &str, setting: Option<Spanned<bool>>| {
        let setting = setting.filter(|setting| *setting.get_ref())?;
        Some(Rule { value: (), place: place(key, setting.span().start) })
    };
    let keep_first = |existing: &mut Option<Rule<()>>, setting| {
        if existing.is_none() {
            *existing = setting;
        }
    };
    keep_first(&mut policy.read_only, rule_if_true("read_only", file.read_only));
    keep_first(&mut policy.no_record_view, rule_if_true("forbid_record_view", file.forbid_record_view));
    keep_first(&mut policy.no_start_stop, rule_if_true("forbid_start_stop", file.forbid_start_stop));
    keep_first(&mut policy.no_broker_login, rule_if_true("forbid_broker_login", file.forbid_broker_login));
    keep_first(&mut policy.no_yes_to_all, rule_if_true("forbid_yes_to_all", file.forbid_yes_to_all));
    keep_first(&mut policy.no_like_kafka, rule_if_true("forbid_like_kafka", file.forbid_like_kafka));
    policy.no_classes.extend(
        file.forbid_classes
            .iter()
            .map(|class| Rule { value: *class.get_ref(), place: place("forbid_classes", class.span().start) }),
    );
    for (key, setting, existing) in [
        ("state_dir", file.state_dir, &mut policy.state_dir),
        ("quarantine_dir", file.quarantine_dir, &mut policy.quarantine),
    ] {
        let Some(setting) = setting else { continue };
        let rule = Rule { place: place(key, setting.span().start), value: setting.into_inner() };
        if !rule.value.is_absolute() {
            return Err(format!("{}: not an absolute path", rule.place));
        }
        match existing {
            Some(existing) if existing.value != rule.value => {
                return Err(format!("{} contradicts {}", rule.place, existing.place));
            }
            _ => *existing = Some(rule),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(files: &[(&str, &str)]) -> Policy {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("policy.d")).unwrap();
        for (name, text) in files {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        let mut policy = read_policy(dir.path());
        let shorter = |text: &str| text.replace(dir.path().to_str().unwrap(), "D");
        policy.broken = policy.broken.map(|text| shorter(&text));
        for rule in &mut policy.no_classes {
            rule.place = shorter(&rule.place);
        }
        policy
    }

    #[test]
    fn all_files_apply_and_rules_record_their_line() {
        let policy = policy(&[
            ("policy.toml", "# ours\nforbid_classes = [\n  \"B\",\n  \"C\"]\n"),
            ("policy.d/10-fleet.toml", "forbid_yes_to_all = true\nread_only = false\n"),
            ("policy.d/note.txt", "nothing of this"),
            ("policy.d/20.toml", "state_dir = \"/var/lib/krescue\""),
        ]);
        assert_eq!(policy.broken, None);
        assert_eq!(policy.read_only, None);
        let classes: Vec<_> = policy.no_classes.iter().map(|rule| rule.value).collect();
        assert_eq!(classes, [Class::B, Class::C]);
        let second = &policy.no_classes[1].place;
        assert_eq!(second, "forbid_classes in D/policy.toml line 4");
        assert!(policy.forbids_yes_to_all().unwrap().contains("line 1"));
        assert_eq!(policy.state_dir.unwrap().value, Path::new("/var/lib/krescue"));
    }

    #[test]
    fn an_invalid_file_forbids_changes_and_names_its_line() {
        for (text, want) in [
            ("read_only = true\nforbid_all = true\n", "D/policy.toml line 2: unknown field"),
            ("\nread_only = \"yes\"\n", "D/policy.toml line 2: invalid type"),
            ("forbid_classes = [\"D\"]\n", "D/policy.toml line 1: unknown variant"),
            ("read_only = ", "D/policy.toml line 1:"),
            ("state_dir = \"here\"", "line 1: not an absolute path"),
        ] {
            let broken = policy(&[("policy.toml", text)]).broken.unwrap();
            assert!(broken.contains(want), "{broken}");
        }
        let contradicts = policy(&[("policy.toml", "state_dir = \"/a\""), ("policy.d/1.toml", "state_dir = \"/b\"")]);
        assert!(contradicts.forbids_changes().unwrap().contains("contradicts"));
        assert_eq!(policy(&[]), Policy::default());
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("policy.toml")).unwrap();
        assert!(read_policy(dir.path()).broken.unwrap().contains("cannot be read"));
        assert_eq!(read_policy(Path::new("/nowhere")), Policy::default());
    }
}
