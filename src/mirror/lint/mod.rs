//! What will bite: rules over the facts, each silent where a fact is missing, and then by the name of that fact.

mod config;
mod connectors;
mod copies;
mod factors;
mod foreign;
mod groups;
mod keys;
mod live;
mod names;
mod rule;

pub(crate) use connectors::POLICY_SPLIT;
pub use rule::{Lint, LintReport, LintSeverity, SilentLint, lint};
