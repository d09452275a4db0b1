//! The host policy: restrictions set by the host's administrator that no option overrides.
//!
//! The policy comes from a file such as `/etc/krescue/policy.toml`. It can forbid a risk *class* of plans: A loses no
//! data, B deletes what Kafka would delete too, and C deletes valid records.

use std::path::{Path, PathBuf};

use super::{Class, PlanKind, RecoveryPlan, Verdict};

/// A policy rule with its origin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Rule<T> {
    pub value: T,
    /// Where the rule is defined, such as `forbid_classes in /etc/krescue/policy.toml line 3`.
    pub place: String,
}

/// The rules of a host. The default has none.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Policy {
    /// Set if the policy file is unreadable or invalid. All changes are then forbidden.
    pub broken: Option<String>,
    /// Forbids all changes.
    pub read_only: Option<Rule<()>>,
    /// Forbids confirming with `--yes-to-all`.
    pub no_yes_to_all: Option<Rule<()>>,
    /// Forbids doing what Kafka would do if that deletes valid records.
    pub no_like_kafka: Option<Rule<()>>,
    /// Forbids showing records in the dashboard.
    pub no_record_view: Option<Rule<()>>,
    /// Forbids starting and stopping the broker from the dashboard.
    pub no_start_stop: Option<Rule<()>>,
    /// Forbids connecting with the broker's own login.
    pub no_broker_login: Option<Rule<()>>,
    /// The risk classes that cannot be applied.
    pub no_classes: Vec<Rule<Class>>,
    /// The only permitted state dir.
    pub state_dir: Option<Rule<PathBuf>>,
    /// The only permitted quarantine.
    pub quarantine: Option<Rule<PathBuf>>,
}

/// A request to apply a plan, to be checked against the policy.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PolicyRequest<'a> {
    pub plan: &'a RecoveryPlan,
    /// Whether it was confirmed by `--yes-to-all`.
    pub yes_to_all: bool,
    pub state_dir: &'a Path,
}

impl Policy {
    /// Returns the reason why all changes are forbidden, with the rule's file and line.
    pub(crate) fn forbids_changes(&self) -> Option<String> {
        if let Some(broken) = &self.broken {
            return Some(format!("the host's policy is unknown: {broken}"));
        }
        let rule = self.read_only.as_ref()?;
        Some(format!("this session is read-only ({})", rule.place))
    }

    /// Returns the reason why `--yes-to-all` is forbidden, if it is.
    pub(crate) fn forbids_yes_to_all(&self) -> Option<String> {
        let rule = self.no_yes_to_all.as_ref()?;
        Some(format!("--yes-to-all is forbidden ({})", rule.place))
    }

    /// Returns the reason why deleting valid records as Kafka would is forbidden, if it is.
    pub(crate) fn forbids_like_kafka(&self) -> Option<String> {
        let rule = self.no_like_kafka.as_ref()?;
        let text = "doing what Kafka would do is forbidden when it deletes valid records";
        Some(format!("{text} ({})", rule.place))
    }

    /// Returns the reason why plans of `class` are forbidden, if they are.
    pub(crate) fn forbids_class(&self, class: Class) -> Option<String> {
        let rule = self.no_classes.iter().find(|rule| rule.value == class)?;
        Some(format!("class {class:?} is forbidden ({})", rule.place))
    }

    /// Returns the reason why the plan must not be applied, with the rule's file and line.
    pub(crate) fn forbids(&self, request: PolicyRequest<'_>) -> Option<String> {
        self.forbids_changes()
            .or_else(|| if request.yes_to_all { self.forbids_yes_to_all() } else { None })
            .or_else(|| self.forbids_like_kafka().filter(|_| deletes_valid_records(request.plan)))
            .or_else(|| self.forbids_class(request.plan.class()?))
            .or_else(|| self.forbids_state_dir(request.state_dir))
            .or_else(|| self.forbids_quarantine_of(request.plan))
    }

    fn forbids_state_dir(&self, state_dir: &Path) -> Option<String> {
        let rule = self.state_dir.as_ref()?;
        (rule.value != state_dir).then(|| required_dir_text("state dir", rule))
    }

    fn forbids_quarantine_of(&self, plan: &RecoveryPlan) -> Option<String> {
        let rule = self.quarantine.as_ref()?;
        // The quarantine holds a plan's backup. An undo needs none, and a move removes only what it has copied.
        let only_moves = plan.act == PlanKind::Move || plan.has_move() && !plan.deletes_kept_data();
        let needs_quarantine = plan.undoes.is_none() && !only_moves;
        let uses_another = plan.quarantine.as_ref() != Some(&rule.value);
        (needs_quarantine && uses_another).then(|| required_dir_text("quarantine", rule))
    }
}

fn required_dir_text(what: &str, rule: &Rule<PathBuf>) -> String {
    format!("the {what} must be {} ({})", rule.value.display(), rule.place)
}

/// Checks whether the operator has decided (`accepted`) on a log whose recovery would delete valid records (`Ask`).
fn deletes_valid_records(plan: &RecoveryPlan) -> bool {
    plan.partitions().any(|log| matches!(&log.verdict, Verdict::Ask(ask) if ask.accepted))
}
