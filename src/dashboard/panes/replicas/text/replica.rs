//! The labels and sentences about one replica.

use super::{Note, Sample, Tone, evidence, lag_count};
use crate::dashboard::panes::replicas::state::history::TotalLag;
use crate::dashboard::panes::replicas::state::table::{ReplicaPage, ReplicaScope};
use crate::observe::cluster::{Cause, ReplicaRow};
use crate::present::admin;
use crate::present::replicas::{Advice, advice, log_text, remedy, remedy_here};
use crate::present::text::count;

impl Sample<'_> {
    /// Returns the most important fact about a replica, for a table cell.
    pub(crate) fn status(self, row: &ReplicaRow) -> Note {
        let truncated = self.facts.forecast(row).map_or(0, |truncation| truncation.forecast.unexpired_records());
        let cause = row.causes.iter().find_map(|cause| match cause {
            Cause::BrokerGone | Cause::NoAnswer { .. } => {
                let mut brokers = self.summary.brokers.iter();
                let label = self.broker_label(brokers.find(|broker| broker.id == row.broker)?);
                Some(Tone::Warn.note(label.text))
            }
            Cause::DirOffline { .. } => Some(Tone::Danger.note("dir offline")),
            Cause::LeaderSilent => Some(Tone::Warn.note("leader silent")),
            Cause::LeaderCorrupt { .. } => Some(Tone::Danger.note("leader corrupt")),
            Cause::StandsStill { .. } => Some(Tone::Danger.note("stalled")),
            Cause::AheadOfLeader { .. } => Some(Tone::Warn.note("ahead of leader")),
            Cause::NotTakenIn { .. } => Some(Tone::Warn.note("not admitted")),
            Cause::Refused { .. } => Some(Tone::Warn.note("error")),
            _ => None,
        });
        let is_throttled = row.causes.iter().any(|cause| matches!(cause, Cause::Throttled { .. }));
        match cause {
            _ if row.leader.is_none() => Tone::Danger.note("no leader"),
            _ if truncated > 0 => Tone::Danger.note(format!("truncates {}", count(truncated))),
            Some(cause) => cause,
            None if row.is_only_in_sync() => Tone::Danger.note("only in sync"),
            None if row.is_under_min_isr() == Some(true) => Tone::Danger.note("below min ISR"),
            None if is_throttled => Tone::Warn.note("throttled"),
            None if !row.is_in_sync() => Tone::Warn.note("out of sync"),
            None if row.moving.is_some() => Tone::Busy.note("moving"),
            None if !self.is_current() && !self.is_followed() => Tone::Plain.note("was in sync"),
            None if row.is_leader() => Tone::Good.note("leader"),
            None => Tone::Good.note("in sync"),
        }
    }

    /// Returns the text about the replica at `index`: its problems with their remedies, then its log.
    pub(crate) fn replica_notes(self, index: usize) -> Vec<Note> {
        let state = self.state;
        let track = state.view.replicas.history().track(index);
        let (Some(row), Some(track)) = (self.facts.rows.get(index), track) else {
            return Vec::new();
        };
        if self.is_from_disk() {
            let text = "Leader and ISR are from the metadata log on disk. Lag is unknown until a broker answers.";
            return vec![Tone::Plain.note(text)];
        }
        let mut notes: Vec<Note> = Vec::new();
        // The verdict above the pane already says what to do about this host's broker.
        let is_local = Some(row.broker) == self.facts.node_id;
        let redundant = is_local.then(|| remedy(&Cause::BrokerGone));
        for (text, kind) in advice(row, self.facts.forecast(row)) {
            match (kind, notes.last_mut()) {
                _ if redundant == Some(&text) => {}
                (Advice::Says, Some(last)) if last.tone == Tone::Plain => {
                    last.text = format!("{} {text}", last.text);
                }
                (Advice::Says, _) => notes.push(Tone::Plain.note(text)),
                (Advice::Next, _) => {
                    let cause = row.causes.iter().find(|cause| is_local && remedy(cause) == text);
                    let here = cause.and_then(remedy_here).map(str::to_owned);
                    notes.push(Tone::Next.note(here.unwrap_or(text)));
                }
            }
        }
        let lag = TotalLag::of(track.lag);
        notes.push(Tone::Plain.note(match evidence(lag) {
            Some(evidence) => format!("The replica is {} records behind (from {evidence}).", lag_count(lag)),
            None => log_text(row),
        }));
        let topic = &row.partition.topic;
        let freeing = state.shown().freeing.iter().filter(|freeing| freeing.is_of(topic));
        notes.extend(freeing.map(|freeing| Tone::Plain.note(state.freed_summary(freeing))));
        let kept = state.emergency_settings().filter(|setting| setting.topic() == Some(topic));
        notes.extend(kept.map(|setting| Tone::Warn.note(admin::reminder(&setting.plan, setting.since, state.now))));
        notes
    }

    /// Returns why the list of replicas is empty, and which key fills it.
    pub(crate) fn why_empty(self) -> Vec<Note> {
        let view = &self.state.view.replicas;
        let (reason, next) = match (view.page(), view.scope) {
            _ if view.filter.is_active() => ("No replica matches the filter.", "Press Esc to clear it."),
            _ if !self.state.shown().cluster.hidden.is_empty() => {
                return vec![self.health(), super::hidden_topics_remedy(self.state)];
            }
            (_, ReplicaScope::Cluster) if self.facts.is_partial => return vec![self.health()],
            (ReplicaPage::Broker(_), _) => ("The broker has no replicas.", "Press Esc to go back."),
            (_, ReplicaScope::Cluster) => ("The cluster has no topics.", "Press r to check again."),
            _ if self.facts.node_id.is_none() => ("No broker was found on this host.", NEXT_VIEW),
            (_, ReplicaScope::Following) => ("This broker follows no partition.", NEXT_VIEW),
            (_, ReplicaScope::Leading) => ("This broker leads no replicated partition.", NEXT_VIEW),
        };
        vec![Tone::Plain.note(reason), Tone::Next.note(next)]
    }
}

const NEXT_VIEW: &str = "Press v for the next view.";
