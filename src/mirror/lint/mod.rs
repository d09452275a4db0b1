//! Runs the lint rules for MirrorMaker 2's *flows*, each of which copies one cluster to another, and collects their
//! findings. A rule that lacks a fact is skipped, and the report names the missing fact.

mod config;
mod copies;
mod groups;
mod keys;
mod names;
mod other_writers;
pub(crate) mod rate;
mod running_cluster;

use std::collections::BTreeSet;

use crate::mirror::facts::{MirrorClusterFacts, MirrorFacts};
use crate::mirror::flow::{Flow, FlowName, FlowState};
use crate::mirror::known_flows::{VersionSource, mirror_maker_version};
use crate::terms::Order;

pub(crate) use config::POLICY_SPLIT_CODE;

/// The next steps that rules in several modules share.
const NEXT_AFTER_RECOPY: &str = "Make sure that consumers on the target can handle duplicates.";
const NEXT_AFTER_OTHER_WRITER: &str =
    "Find the producer and revoke its write access. Translated offsets there skip records.";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum LintSeverity {
    /// Replication does not work, or records are lost.
    Error,
    /// The behavior is probably unintended.
    Warning,
    Info,
}

/// A finding of a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lint {
    /// The rule: `E-`, `W-` or `I-` and a name.
    pub code: &'static str,
    pub flow: Option<FlowName>,
    /// The file and line, topic or group concerned.
    pub place: Option<String>,
    /// The problem and its consequence.
    pub text: String,
    pub next_step: String,
}

impl Lint {
    /// Returns the severity, which the first letter of the code gives.
    pub(crate) fn severity(&self) -> LintSeverity {
        match self.code.as_bytes().first() {
            Some(b'E') => LintSeverity::Error,
            Some(b'W') => LintSeverity::Warning,
            _ => LintSeverity::Info,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SkippedLint {
    pub code: &'static str,
    pub missing_fact: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LintReport {
    /// The findings, most severe first.
    pub lints: Vec<Lint>,
    pub skipped: BTreeSet<SkippedLint>,
}

/// The inputs of the lint rules and the report that they add to.
struct LintRun<'a> {
    facts: &'a MirrorFacts,
    flows: &'a [Flow],
    is_version_given: bool,
    report: LintReport,
}

impl<'a> LintRun<'a> {
    /// Reports a finding that concerns no single flow.
    fn add(&mut self, code: &'static str, place: Option<String>, text: impl Into<String>, next: impl Into<String>) {
        self.report.lints.push(Lint { code, flow: None, place, text: text.into(), next_step: next.into() });
    }

    fn add_for_flow(
        &mut self,
        code: &'static str,
        flow: &Flow,
        place: Option<String>,
        text: impl Into<String>,
        next: impl Into<String>,
    ) {
        let flow = Some(flow.name.clone());
        self.report.lints.push(Lint { code, flow, place, text: text.into(), next_step: next.into() });
    }

    /// Records that the rules `codes` were skipped because the fact `missing` is unknown.
    fn skip(&mut self, codes: &[&'static str], missing: impl Into<String>) {
        let missing = missing.into();
        for code in codes {
            self.report.skipped.insert(SkippedLint { code, missing_fact: missing.clone() });
        }
    }

    /// Records that the rules `codes` were skipped because the topics of the cluster `alias` are unknown.
    fn skip_without_topics(&mut self, codes: &[&'static str], alias: &str) {
        self.skip(codes, format!("the topics of {alias} (pass its log dirs)"));
    }

    fn active_flows(&self) -> impl Iterator<Item = &'a Flow> + use<'a> {
        self.flows.iter().filter(|flow| flow.state == FlowState::Active)
    }

    /// Returns how the version of `flow` is known.
    fn version_source(&self, flow: &Flow) -> VersionSource {
        let (_, source) =
            mirror_maker_version(self.cluster(&flow.name.target), self.is_version_given.then_some(flow.version));
        source
    }

    fn cluster(&self, alias: &str) -> Option<&'a MirrorClusterFacts> {
        self.facts.clusters.get(alias)
    }
}

/// Applies every rule. The version of each flow is taken as a fact.
pub fn lint(facts: &MirrorFacts, flows: &[Flow]) -> LintReport {
    lint_with_version(facts, flows, true)
}

/// Applies every rule. Unless `is_version_given`, a version that the connectors do not report counts as unknown.
pub(crate) fn lint_with_version(facts: &MirrorFacts, flows: &[Flow], is_version_given: bool) -> LintReport {
    let mut rules = LintRun { facts, flows, is_version_given, report: LintReport::default() };
    keys::apply(&mut rules);
    config::apply(&mut rules);
    names::apply(&mut rules);
    groups::apply(&mut rules);
    copies::apply(&mut rules);
    other_writers::apply(&mut rules);
    running_cluster::apply(&mut rules);
    let mut report = rules.report;
    report
        .lints
        .order_by(|a, b| (a.severity(), a.code, &a.flow, &a.place).cmp(&(b.severity(), b.code, &b.flow, &b.place)));
    report
}
