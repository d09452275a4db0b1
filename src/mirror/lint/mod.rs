//! The lint rules for MirrorMaker 2. A rule that lacks a fact is skipped, and the report names the missing fact.

mod config;
mod connectors;
mod copies;
mod factors;
mod foreign;
mod groups;
mod keys;
mod live;
mod names;
pub(crate) mod rate;
pub(crate) mod rule;
mod tasks;

pub(crate) use connectors::POLICY_SPLIT;
pub use rule::Lint;
pub(crate) use rule::{LintSeverity, lint, lint_with_version};
