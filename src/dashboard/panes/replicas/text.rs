//! The labels and sentences of the Replicas pane. They are built for each frame, so none loops over all replicas.
//!
//! They describe a *sample*: one poll of the running cluster, or else the leaders and ISRs in this host's metadata log.

use super::state::history::{Lag, LagSource};
use super::state::table::{BrokerSummary, BrokerSyncState, ClusterSummary, ReplicaListScope, ReplicaPage};
use crate::check::health::diagnosis::Diagnosis;
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::cluster::{InSyncIn, LagCause, ReplicaRow};
use crate::present::admin;
use crate::present::metadata::features;
use crate::present::replicas::facts::ClusterFacts;
use crate::present::replicas::{
    self, COPY_FIRST, HIDDEN_TOPICS_REMEDY, UNKNOWN, eta_text, hidden_text, leader_repair, log_text, missing_fact,
    partition_notes, quorum, replica_remedy, truncation_note, truncation_text,
};
use crate::present::text::{age, bytes, clock, count, plural, rate, recent_age, sentence};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};

/// A sample older than this is not called live.
const LIVE_MS: i64 = 60_000;
/// The active controller writes a record every 500 ms, and the dashboard reads the log every few seconds.
const FOLLOWED_MS: i64 = 10_000;

const NEXT_VIEW: &str = "Press v for the next view.";

/// The weight of a sentence or a label.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TextTone {
    Plain,
    Good,
    Busy,
    Warn,
    Danger,
    /// The sentence says what to do.
    Next,
}

/// A paragraph or a label.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TonedText {
    pub(crate) text: String,
    pub(crate) tone: TextTone,
}

impl TextTone {
    pub(crate) fn note(self, text: impl Into<String>) -> TonedText {
        TonedText { text: text.into(), tone: self }
    }
}

/// Returns where the rows come from and how old they are.
pub(crate) fn freshness(state: &State) -> Option<TonedText> {
    let cluster = &state.shown().cluster;
    let Some(sample) = ShownSample::of(state) else {
        return cluster.lost.as_ref().map(|_| TextTone::Warn.note("no answer"));
    };
    let at = sample.facts.at;
    let now = state.now;
    let is_recorded = state.setup.subject == ScreenSource::Recording;
    let when = recent_age(at, now);
    Some(match &cluster.lost {
        _ if sample.is_followed() => TextTone::Plain.note(format!("metadata log, {when}")),
        _ if sample.is_from_disk() => TextTone::Warn.note(format!("from disk, {}", sample.age())),
        Some(_) => TextTone::Warn.note(format!("last answer {when}")),
        None if sample.lacks_quorum() => TextTone::Danger.note("no quorum, old ISR"),
        None if is_recorded => TextTone::Plain.note("recorded answers"),
        None if sample.facts.is_from_demo => TextTone::Plain.note("simulated brokers"),
        None if now.0.saturating_sub(at.0) > LIVE_MS => TextTone::Warn.note(format!("sampled {when}")),
        None => TextTone::Good.note(format!("live, {when}")),
    })
}

/// Returns why no broker answers and what to do, or what the pane waits for. It is empty while brokers answer.
pub(crate) fn connection(state: &State) -> Vec<TonedText> {
    let cluster = &state.shown().cluster;
    let is_replay = state.setup.subject == ScreenSource::Recording;
    match &cluster.lost {
        Some((since, cause)) => {
            let since = clock(*since, &state.setup.zone);
            let reason = format!("No broker has answered since {since}: {cause}");
            let next = "Press r to retry now. To ask other brokers, start krescue with --bootstrap HOST:PORT.";
            let next = match state.view.broker_login.offer() {
                LoginOffer::Connection => Some(login_note()),
                LoginOffer::Permissions | LoginOffer::Nothing => (!is_replay).then(|| TextTone::Next.note(next)),
            };
            [TextTone::Warn.note(reason)].into_iter().chain(next).collect()
        }
        None if cluster.facts.is_some() => Vec::new(),
        None if state.shown().logs.node_kind.is_controller() => {
            vec![TextTone::Plain.note("A controller knows the leaders and ISRs, but not the lag. For that, start krescue with --bootstrap HOST:PORT.")]
        }
        None if is_replay => vec![TextTone::Plain.note("The recording has no replica data so far.")],
        None => vec![TextTone::Busy.note("Connecting to the brokers.")],
    }
}

/// Returns how to see the topics that ACLs hide.
fn hidden_topics_remedy(state: &State) -> TonedText {
    match state.view.broker_login.offer() {
        LoginOffer::Nothing => TextTone::Next.note(HIDDEN_TOPICS_REMEDY),
        LoginOffer::Permissions | LoginOffer::Connection => login_note(),
    }
}

fn login_note() -> TonedText {
    TextTone::Next.note(format!("Press {LOGIN_KEY} to {PURPOSE}. That login is usually a super user."))
}

/// Returns a lag in bytes, or in records if the bytes are unknown. `~` marks an estimate and `>` a partial sum.
pub(crate) fn lag_size(lag: Lag) -> String {
    match lag.bytes {
        _ if !lag.is_known() => UNKNOWN.to_owned(),
        Some(size) => format!("{}{}", lag_mark(lag, lag.has_exact_bytes), bytes(size)),
        None => format!("{} records", lag_count(lag)),
    }
}

/// Returns a lag in records, marked as in [`lag_size`].
pub(crate) fn lag_count(lag: Lag) -> String {
    if !lag.is_known() {
        return UNKNOWN.to_owned();
    }
    format!("{}{}", lag_mark(lag, true), count(lag.records))
}

fn lag_mark(lag: Lag, is_exact: bool) -> &'static str {
    match lag.source {
        _ if lag.unknown > 0 => ">",
        LagSource::Answer if is_exact => "",
        _ => "~",
    }
}

/// Names the evidence for a lag that the replica did not report itself.
fn evidence(lag: Lag) -> Option<&'static str> {
    match lag.source {
        LagSource::Answer => None,
        LagSource::Disk => Some("its logs on disk"),
        LagSource::LastAnswer => Some("its last answer"),
    }
}

/// The sample on screen and the state around it.
#[derive(Clone, Copy)]
pub(crate) struct ShownSample<'a> {
    pub(crate) state: &'a State,
    pub(crate) facts: &'a ClusterFacts,
    pub(crate) summary: &'a ClusterSummary,
}

impl<'a> ShownSample<'a> {
    pub(crate) fn of(state: &'a State) -> Option<Self> {
        let view = &state.view.replicas;
        Some(Self { state, facts: view.facts(&state.shown().cluster)?, summary: &view.summary })
    }

    pub(crate) fn is_from_disk(self) -> bool {
        self.state.shown().cluster.facts.is_none()
    }

    /// Returns whether the rows are from a metadata log that the quorum is still writing.
    fn is_followed(self) -> bool {
        let is_running = self.state.shown().is_broker_running();
        self.is_from_disk() && is_running && self.state.now.0.saturating_sub(self.facts.at.0) <= FOLLOWED_MS
    }

    /// Returns whether the sample describes the present.
    pub(crate) fn is_current(self) -> bool {
        !self.is_from_disk() && self.state.shown().cluster.lost.is_none()
    }

    /// Returns whether the brokers answer, but no controller keeps their ISRs up to date.
    pub(crate) fn lacks_quorum(self) -> bool {
        let world = self.state.shown();
        let is_diagnosed = world.logs.diagnoses().iter().any(|diagnosis| diagnosis.code == Diagnosis::QUORUM_LOST);
        self.is_current() && self.facts.quorum.is_none() && (is_diagnosed || world.health.is_isr_frozen)
    }

    fn age(self) -> String {
        match self.facts.at.0 {
            ..0 => "age unknown".to_owned(),
            _ => age(self.facts.at, self.state.now),
        }
    }

    /// Returns the state of a broker in a word or two. An old sample is described in the past tense. A broker that the
    /// cluster does not list is "fenced" if its process runs on this host, and otherwise "down".
    pub(crate) fn broker_label(self, broker: &BrokerSummary) -> TonedText {
        let world = self.state.shown();
        let is_running = broker.is_local && world.is_broker_running();
        match broker.state {
            _ if !self.is_current() && broker.is_local && world.is_broker_down() => TextTone::Danger.note("down"),
            BrokerSyncState::Down if self.is_followed() => TextTone::Danger.note("fenced"),
            _ if self.is_followed() => TextTone::Plain.note("up"),
            BrokerSyncState::Down if !self.is_current() => TextTone::Warn.note("was down"),
            BrokerSyncState::Silent if !self.is_current() => TextTone::Warn.note("no answer"),
            _ if !self.is_current() => TextTone::Plain.note("was up"),
            BrokerSyncState::Down if is_running && world.is_starting().is_some() => TextTone::Busy.note("starting"),
            BrokerSyncState::Down if is_running => TextTone::Danger.note("fenced"),
            BrokerSyncState::Down => TextTone::Danger.note("down"),
            BrokerSyncState::Silent => TextTone::Danger.note("no answer"),
            BrokerSyncState::DirOffline => TextTone::Danger.note("dir offline"),
            BrokerSyncState::Lagging => TextTone::Warn.note("lagging"),
            BrokerSyncState::CatchingUp => TextTone::Busy.note("catching up"),
            BrokerSyncState::Waiting => TextTone::Warn.note("needs leader"),
            BrokerSyncState::Up => TextTone::Good.note("up"),
        }
    }

    /// Returns the time until a broker or a replica is in sync. Only one that answers can have an estimate.
    pub(crate) fn eta_label(self, eta: InSyncIn, lag: Lag) -> String {
        match eta {
            _ if !self.is_current() || self.lacks_quorum() => "-".to_owned(),
            InSyncIn::Unknown if lag.unknown == 0 && lag.source == LagSource::Answer => "measuring".to_owned(),
            InSyncIn::Unknown => "-".to_owned(),
            eta => eta_text(eta),
        }
    }

    /// Returns the numbers of under-replicated and unavailable partitions.
    pub(crate) fn health(self) -> TonedText {
        let counts = self.counts();
        match (self.facts.is_partial, self.summary.sums) {
            (false, _) => counts,
            (true, sums) if sums.partitions == 0 && self.state.shown().cluster.hidden.is_empty() => {
                TextTone::Plain.note("This node has no replicas.")
            }
            (true, sums) if sums.without_leader > 0 => counts.tone.note(format!("Here or offline: {}", counts.text)),
            (true, _) => counts.tone.note(format!("This broker: {}", counts.text)),
        }
    }

    fn counts(self) -> TonedText {
        let summary = self.summary;
        let sums = &self.summary.sums;
        let under = summary.under_replicated;
        if self.lacks_quorum() {
            return TextTone::Danger.note("No controller answers, so the ISR is old.");
        }
        if !self.is_current() && !self.is_followed() {
            let text = match (under, sums.partitions) {
                (_, 0) => "The last answer listed no partitions.".to_owned(),
                (0, _) => "No partition was under-replicated.".to_owned(),
                (_, all) => {
                    format!("{} of {} under-replicated.", count(under), plural(all, "partition was", "partitions were"))
                }
            };
            return TextTone::Plain.note(text);
        }
        let hidden = hidden_text(&self.state.shown().cluster.hidden);
        if under + sums.without_leader + sums.under_min_isr == 0 {
            return match (hidden, sums.partitions) {
                (Some(hidden), _) => TextTone::Warn.note(sentence(&hidden)),
                (None, 0) => TextTone::Plain.note("The cluster has no topics."),
                // Kafka shrinks an ISR only some time after a broker has stopped answering.
                (None, _) if !summary.troubled().is_empty() => {
                    TextTone::Plain.note("No partition is under-replicated yet.")
                }
                (None, all) => TextTone::Good.note(format!("{}, all in sync.", plural(all, "partition", "partitions"))),
            };
        }
        let below = match (sums.under_min_isr, summary.unknown_min_isr) {
            (0, 0) => String::new(),
            (0, _) => ", min ISR is unknown".to_owned(),
            (below, _) => format!(", {} below min ISR", count(below)),
        };
        let leaderless = match sums.without_leader {
            0 => String::new(),
            number => format!(", {} offline", count(number)),
        };
        let tone = match sums.under_min_isr + sums.without_leader {
            0 => TextTone::Warn,
            _ => TextTone::Danger,
        };
        let at_least = if hidden.is_some() { "At least " } else { "" };
        let under = count(under);
        tone.note(format!("{at_least}{under} under-replicated{below}{leaderless}"))
    }

    /// Returns the risks that follow the counts, most important first.
    pub(crate) fn risks(self) -> Vec<TonedText> {
        let summary = self.summary;
        let mut notes = Vec::new();
        let hidden = hidden_text(&self.state.shown().cluster.hidden);
        let hidden = hidden.map(|text| TextTone::Warn.note(sentence(&text)));
        notes.extend(hidden.filter(|note| *note != self.counts()));
        let truncation = summary.truncation;
        if truncation.records > 0 {
            let text = truncation_text(truncation.records);
            notes.push(match truncation.acknowledged {
                0 => TextTone::Warn.note(text),
                number => TextTone::Danger.note(format!("{text} {} acknowledged.", plural(number, "was", "were"))),
            });
        }
        if summary.sums.only_here > 0 {
            let has = if self.is_current() { "has" } else { "had" };
            let partitions = plural(summary.sums.only_here, "partition", "partitions");
            let text = format!("This broker {has} the only in-sync replica of {partitions}.");
            notes.push(TextTone::Danger.note(text));
        }
        if !self.is_current() {
            return notes;
        }
        for broker in &summary.brokers {
            if let Some(limit) = broker.throttle {
                let text = format!("Replication to broker {} is throttled to {}.", broker.id, rate(limit));
                notes.push(TextTone::Warn.note(text));
            }
        }
        notes
    }

    /// Explains the marks on a broker's lag.
    pub(crate) fn lag_basis(broker: &BrokerSummary) -> Option<TonedText> {
        let lag = broker.lag;
        let id = broker.id;
        let basis = evidence(lag).map(|source| format!("Broker {id}'s lag is estimated from {source}."));
        let missing = (lag.unknown > 0 && lag.is_known()).then(|| {
            let partitions = plural(lag.unknown, "partition", "partitions");
            format!("Broker {id} has {partitions} with unknown lag.")
        });
        let parts: Vec<_> = basis.into_iter().chain(missing).collect();
        (!parts.is_empty()).then(|| TextTone::Plain.note(parts.join(" ")))
    }

    pub(crate) fn quorum(self) -> Option<TonedText> {
        if !self.is_current() {
            return None;
        }
        let known = self.facts.quorum.as_ref()?;
        let tone = match known.may_fail() {
            Some(0) if known.voters.len() > 1 => TextTone::Warn,
            _ => TextTone::Plain,
        };
        Some(tone.note(quorum(known)))
    }

    /// Returns the text below the table of brokers.
    pub(crate) fn cluster_notes(self) -> Vec<TonedText> {
        let state = self.state;
        let mut notes = connection(state);
        notes.push(self.health());
        notes.extend(self.risks());
        if !state.shown().cluster.hidden.is_empty() {
            notes.push(hidden_topics_remedy(state));
        }
        if let Some((_, broker)) = state.view.replicas.selected_broker() {
            if let Some(error) = &broker.failure {
                notes.push(TextTone::Danger.note(format!("Broker {} does not answer: {error}", broker.id)));
            }
            notes.extend(Self::lag_basis(broker));
        }
        notes.extend(self.quorum().filter(|note| note.tone != TextTone::Plain));
        let kept = state.emergency_settings();
        notes.extend(kept.map(|setting| TextTone::Warn.note(admin::reminder(&setting.plan, setting.since, state.now))));
        notes
    }

    /// Returns the facts that only the details dialog shows.
    fn background(self) -> Vec<TonedText> {
        let facts = self.facts;
        let cost = (!self.is_from_disk()).then(|| {
            let requests = plural(facts.requests, "request", "requests");
            format!("The sample took {requests} and {} ms.", count(facts.took_ms))
        });
        let source = Some(format!("Source: {}.", facts.found_by));
        let quorum = self.quorum().filter(|note| note.tone == TextTone::Plain).map(|note| note.text);
        let features = (!facts.features.is_empty()).then(|| format!("Features: {}.", features(&facts.features)));
        let texts = [quorum, features, source, cost].into_iter().flatten();
        texts.map(|text| TextTone::Plain.note(text)).collect()
    }

    /// Returns the most important fact about a replica, for a table cell.
    pub(crate) fn status(self, row: &ReplicaRow) -> TonedText {
        let truncated = self.facts.forecast(row).map_or(0, |truncation| truncation.forecast.unexpired_records());
        let cause = row.causes.iter().find_map(|cause| match cause {
            LagCause::BrokerGone | LagCause::NoAnswer { .. } => {
                let mut brokers = self.summary.brokers.iter();
                let label = self.broker_label(brokers.find(|broker| broker.id == row.broker)?);
                Some(TextTone::Warn.note(label.text))
            }
            LagCause::DirOffline { .. } => Some(TextTone::Danger.note("dir offline")),
            LagCause::LeaderSilent => Some(TextTone::Warn.note("leader silent")),
            LagCause::LeaderCorrupt { .. } => Some(TextTone::Danger.note("leader corrupt")),
            LagCause::StandsStill { .. } => Some(TextTone::Danger.note("stalled")),
            LagCause::AheadOfLeader { .. } => Some(TextTone::Warn.note("ahead of leader")),
            LagCause::NotTakenIn { .. } => Some(TextTone::Warn.note("not admitted")),
            LagCause::Refused { .. } => Some(TextTone::Warn.note("error")),
            _ => None,
        });
        let is_throttled = row.causes.iter().any(|cause| matches!(cause, LagCause::Throttled { .. }));
        match cause {
            _ if row.leader.is_none() => TextTone::Danger.note("no leader"),
            _ if truncated > 0 => TextTone::Danger.note(format!("truncates {}", count(truncated))),
            Some(cause) => cause,
            None if row.is_only_in_sync() => TextTone::Danger.note("only in sync"),
            None if row.is_under_min_isr() == Some(true) => TextTone::Danger.note("below min ISR"),
            None if is_throttled => TextTone::Warn.note("throttled"),
            None if !row.is_in_sync() => TextTone::Warn.note("out of sync"),
            None if row.moving.is_some() => TextTone::Busy.note("moving"),
            None if !self.is_current() && !self.is_followed() => TextTone::Plain.note("was in sync"),
            None if row.is_leader() => TextTone::Good.note("leader"),
            None => TextTone::Good.note("in sync"),
        }
    }

    /// Returns the state of a replica's partition, its truncation, and each cause of its lag with the remedy.
    fn advice(self, row: &ReplicaRow) -> Vec<TonedText> {
        let fact = |phrase: &str| TextTone::Plain.note(sentence(phrase));
        let mut notes: Vec<_> = partition_notes(row).iter().map(|note| fact(note)).collect();
        if let Some(replica) = self.facts.forecast(row) {
            match truncation_note(replica) {
                Some(text) => {
                    notes.push(TextTone::Plain.note(format!("At startup Kafka {text}.")));
                    notes.extend((!replica.forecast.is_expired()).then(|| TextTone::Next.note(COPY_FIRST)));
                }
                None => notes.push(TextTone::Plain.note("The log does not diverge from the leader's.")),
            }
            if replica.is_recovered {
                notes.push(TextTone::Plain.note("Log recovery at startup may truncate a damaged tail."));
            }
        }
        for cause in &row.causes {
            notes.push(fact(&replicas::cause(cause)));
            // The verdict above the pane already says what to do about this host's broker.
            if *cause != LagCause::BrokerGone || self.facts.node_id != Some(row.broker) {
                notes.push(TextTone::Next.note(replica_remedy(row, cause, self.facts.node_id)));
            }
        }
        notes.extend(leader_repair(row).into_iter().flatten().map(|command| TextTone::Next.note(command)));
        notes.extend(missing_fact(row).map(fact));
        notes
    }

    /// Returns the text about the replica at `index`: its problems with their remedies, then its log.
    pub(crate) fn replica_notes(self, index: usize) -> Vec<TonedText> {
        let state = self.state;
        let track = state.view.replicas.history.track(index);
        let (Some(row), Some(track)) = (self.facts.rows.get(index), track) else {
            return Vec::new();
        };
        if self.is_from_disk() {
            let text = "Leader and ISR are from the metadata log on disk. Lag is unknown until a broker answers.";
            return vec![TextTone::Plain.note(text)];
        }
        let mut notes: Vec<TonedText> = Vec::new();
        for note in self.advice(row) {
            match notes.last_mut() {
                Some(last) if last.tone == TextTone::Plain && note.tone == TextTone::Plain => {
                    last.text = format!("{} {}", last.text, note.text);
                }
                _ => notes.push(note),
            }
        }
        let lag = Lag::of(track.lag);
        notes.push(TextTone::Plain.note(match evidence(lag) {
            Some(evidence) => format!("The replica is {} records behind (from {evidence}).", lag_count(lag)),
            None => log_text(row),
        }));
        let topic = &row.partition.topic;
        let freeing = state.shown().freeing.iter().filter(|freeing| freeing.is_of(topic));
        notes.extend(freeing.map(|freeing| TextTone::Plain.note(state.freed_summary(freeing))));
        let kept = state.emergency_settings().filter(|setting| setting.topic() == Some(topic));
        notes.extend(kept.map(|setting| TextTone::Warn.note(admin::reminder(&setting.plan, setting.since, state.now))));
        notes
    }

    /// Returns why the list of replicas is empty, and which key fills it.
    pub(crate) fn why_empty(self) -> Vec<TonedText> {
        let view = &self.state.view.replicas;
        let (reason, next) = match (view.page(), view.scope) {
            _ if view.filter.is_active() => ("No replica matches the filter.", "Press Esc to clear it."),
            _ if !self.state.shown().cluster.hidden.is_empty() => {
                return vec![self.health(), hidden_topics_remedy(self.state)];
            }
            (_, ReplicaListScope::Cluster) if self.facts.is_partial => return vec![self.health()],
            (ReplicaPage::Broker(_), _) => ("The broker has no replicas.", "Press Esc to go back."),
            (_, ReplicaListScope::Cluster) => ("The cluster has no topics.", "Press r to check again."),
            _ if self.facts.node_id.is_none() => ("No broker was found on this host.", NEXT_VIEW),
            (_, ReplicaListScope::Following) => ("This broker follows no partition.", NEXT_VIEW),
            (_, ReplicaListScope::Leading) => ("This broker leads no replicated partition.", NEXT_VIEW),
        };
        vec![TextTone::Plain.note(reason), TextTone::Next.note(next)]
    }
}

/// Returns everything that the pane says about the selection, for the details dialog.
pub(crate) fn details(state: &State) -> Vec<TonedText> {
    let Some(sample) = ShownSample::of(state) else {
        return connection(state);
    };
    let view = &state.view.replicas;
    let selected = view.cursor(sample.facts).map(|(_, index)| index);
    let row = selected.and_then(|index| Some((index, sample.facts.rows.get(index)?)));
    if view.page() != ReplicaPage::Brokers
        && let Some((index, row)) = row
    {
        let name = TextTone::Plain.note(format!("{} on broker {}", row.partition, row.broker));
        return [vec![name], sample.replica_notes(index), connection(state)].concat();
    }
    [sample.cluster_notes(), sample.background()].concat()
}
