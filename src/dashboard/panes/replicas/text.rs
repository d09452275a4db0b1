//! The labels and sentences of the Replicas pane. They are built for each frame, so none loops over all replicas.
//!
//! They describe a *sample*: one poll of the running cluster, or else the leaders and ISRs in this host's metadata log.
//! A *partial* sample leaves out the partitions that do not concern this host's broker. A `LoginOffer` says what the
//! broker's own login would gain: a connection, more permissions, or nothing.

use super::state::history::{Lag, LagSource};
use super::state::table::{BrokerSummary, BrokerSyncState, ClusterSummary, ReplicaListScope, ReplicaPage};
use crate::check::health::diagnosis::Diagnosis;
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::cluster::{InSyncEstimate, LagCause, ReplicaRow};
use crate::present::admin;
use crate::present::metadata::features_text;
use crate::present::replicas::facts::ClusterFacts;
use crate::present::replicas::{
    self, COPY_FIRST, HIDDEN_TOPICS_REMEDY, UNKNOWN, eta_text, hidden_text, leader_repair_commands, log_text,
    partition_notes, quorum_text, replica_remedy, truncation_note, truncation_text, unexplained_text,
};
use crate::present::text::{age, bytes, clock, count, plural, rate, recent_age, sentence};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};

/// A sample older than this is not called live.
const LIVE_MS: i64 = 60_000;
/// An older metadata log is not live: the controller writes every 500 ms, and the dashboard reads every few seconds.
const LIVE_METADATA_LOG_MS: i64 = 10_000;

const NEXT_VIEW: &str = "Press v for the next view.";

/// How a sentence or a label is colored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TextTone {
    Plain,
    Good,
    Busy,
    Warn,
    Danger,
    /// What the operator should do next. It is drawn after an arrow, with its keys highlighted.
    NextStep,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TonedText {
    pub(crate) text: String,
    pub(crate) tone: TextTone,
}

impl TextTone {
    pub(crate) fn text(self, text: impl Into<String>) -> TonedText {
        TonedText { text: text.into(), tone: self }
    }
}

/// Returns where the rows come from and how old they are.
pub(crate) fn freshness_label(state: &State) -> Option<TonedText> {
    let cluster = &state.world_on_screen().cluster;
    let Some(sample) = ShownSample::on_screen(state) else {
        return cluster.unreachable_since.as_ref().map(|_| TextTone::Warn.text("no answer"));
    };
    let when = recent_age(sample.facts.at, state.now);
    Some(if sample.is_from_live_log() {
        TextTone::Plain.text(format!("metadata log, {when}"))
    } else if sample.is_from_disk() {
        TextTone::Warn.text(format!("from disk, {}", sample.age()))
    } else if cluster.unreachable_since.is_some() {
        TextTone::Warn.text(format!("last answer {when}"))
    } else if sample.lacks_quorum() {
        TextTone::Danger.text("no quorum, old ISR")
    } else if state.setup.source == ScreenSource::Recording {
        TextTone::Plain.text("recorded answers")
    } else if sample.facts.is_from_demo {
        TextTone::Plain.text("simulated brokers")
    } else if state.now.0.saturating_sub(sample.facts.at.0) > LIVE_MS {
        TextTone::Warn.text(format!("sampled {when}"))
    } else {
        TextTone::Good.text(format!("live, {when}"))
    })
}

/// Returns why no broker answers and what to do, or what the pane waits for. It is empty while brokers answer.
pub(crate) fn connection_notes(state: &State) -> Vec<TonedText> {
    let cluster = &state.world_on_screen().cluster;
    let is_replay = state.setup.source == ScreenSource::Recording;
    match &cluster.unreachable_since {
        Some((since, cause)) => {
            let since = clock(*since, &state.setup.zone);
            let reason = format!("No broker has answered since {since}: {cause}");
            let next = "Press r to retry now. To ask other brokers, start krescue with --bootstrap HOST:PORT.";
            let next = match state.view.broker_login.offer() {
                LoginOffer::Connection => Some(login_note()),
                LoginOffer::Permissions | LoginOffer::Nothing => (!is_replay).then(|| TextTone::NextStep.text(next)),
            };
            [TextTone::Warn.text(reason)].into_iter().chain(next).collect()
        }
        None if cluster.facts.is_some() => Vec::new(),
        None if state.world_on_screen().logs.node_kind.is_controller() => {
            vec![TextTone::Plain.text("A controller knows the leaders and ISRs, but not the lag. For that, start krescue with --bootstrap HOST:PORT.")]
        }
        None if is_replay => vec![TextTone::Plain.text("The recording has no replica data so far.")],
        None => vec![TextTone::Busy.text("Connecting to the brokers.")],
    }
}

/// Returns how to see the topics that ACLs hide.
fn hidden_topics_remedy(state: &State) -> TonedText {
    match state.view.broker_login.offer() {
        LoginOffer::Nothing => TextTone::NextStep.text(HIDDEN_TOPICS_REMEDY),
        LoginOffer::Permissions | LoginOffer::Connection => login_note(),
    }
}

fn login_note() -> TonedText {
    TextTone::NextStep.text(format!("Press {LOGIN_KEY} to {PURPOSE}. That login is usually a super user."))
}

/// Returns a lag in bytes, or in records if the bytes are unknown. `~` marks an estimate and `>` a partial sum.
pub(crate) fn lag_size_text(lag: Lag) -> String {
    if !lag.is_known() {
        return UNKNOWN.to_owned();
    }
    match lag.bytes {
        Some(size) => format!("{}{}", lag_mark(lag, lag.has_exact_bytes), bytes(size)),
        None => format!("{} records", lag_count_text(lag)),
    }
}

/// Returns a lag in records, marked as in [`lag_size_text`].
pub(crate) fn lag_count_text(lag: Lag) -> String {
    if !lag.is_known() {
        return UNKNOWN.to_owned();
    }
    format!("{}{}", lag_mark(lag, true), count(lag.records))
}

fn lag_mark(lag: Lag, is_exact: bool) -> &'static str {
    if lag.unknown_replicas > 0 {
        return ">";
    }
    if lag.source == LagSource::Answer && is_exact { "" } else { "~" }
}

/// Names the evidence for a lag that the replica did not report itself.
fn evidence_text(lag: Lag) -> Option<&'static str> {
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
    pub(crate) fn on_screen(state: &'a State) -> Option<Self> {
        let view = &state.view.replicas;
        Some(Self { state, facts: view.facts(&state.world_on_screen().cluster)?, summary: &view.summary })
    }

    pub(crate) fn is_from_disk(self) -> bool {
        self.state.world_on_screen().cluster.facts.is_none()
    }

    /// Checks whether the rows are from a metadata log that the quorum is still writing.
    fn is_from_live_log(self) -> bool {
        let is_running = self.state.world_on_screen().is_broker_running();
        self.is_from_disk() && is_running && self.state.now.0.saturating_sub(self.facts.at.0) <= LIVE_METADATA_LOG_MS
    }

    /// Checks whether the sample comes from brokers that still answer.
    pub(crate) fn is_current(self) -> bool {
        !self.is_from_disk() && self.state.world_on_screen().cluster.unreachable_since.is_none()
    }

    /// Returns whether the brokers answer, but no controller keeps their ISRs up to date.
    pub(crate) fn lacks_quorum(self) -> bool {
        let world = self.state.world_on_screen();
        let is_diagnosed = world.logs.diagnoses().iter().any(|diagnosis| diagnosis.code == Diagnosis::QUORUM_LOST);
        self.is_current() && self.facts.quorum.is_none() && (is_diagnosed || world.health.is_isr_frozen)
    }

    fn age(self) -> String {
        match self.facts.at.0 {
            ..0 => "age unknown".to_owned(),
            _ => age(self.facts.at, self.state.now),
        }
    }

    /// Returns the state of a broker in a word or two. A broker that the cluster does not list is "fenced" if its
    /// process runs on this host, and otherwise "down".
    pub(crate) fn broker_label(self, broker: &BrokerSummary) -> TonedText {
        if !self.is_current() {
            return self.broker_label_without_answer(broker);
        }
        let world = self.state.world_on_screen();
        let is_running = broker.is_local && world.is_broker_running();
        match broker.state {
            BrokerSyncState::Down if is_running && world.startup_in_progress().is_some() => {
                TextTone::Busy.text("starting")
            }
            BrokerSyncState::Down if is_running => TextTone::Danger.text("fenced"),
            BrokerSyncState::Down => TextTone::Danger.text("down"),
            BrokerSyncState::NoAnswer => TextTone::Danger.text("no answer"),
            BrokerSyncState::DirOffline => TextTone::Danger.text("dir offline"),
            BrokerSyncState::Lagging => TextTone::Warn.text("lagging"),
            BrokerSyncState::CatchingUp => TextTone::Busy.text("catching up"),
            BrokerSyncState::NeedsLeader => TextTone::Warn.text("needs leader"),
            BrokerSyncState::Up => TextTone::Good.text("up"),
        }
    }

    /// Returns the state of a broker from the metadata log, or in the past tense from an old sample.
    fn broker_label_without_answer(self, broker: &BrokerSummary) -> TonedText {
        if broker.is_local && self.state.world_on_screen().is_broker_down() {
            return TextTone::Danger.text("down");
        }
        if self.is_from_live_log() {
            let is_fenced = broker.state == BrokerSyncState::Down;
            return if is_fenced { TextTone::Danger.text("fenced") } else { TextTone::Plain.text("up") };
        }
        match broker.state {
            BrokerSyncState::Down => TextTone::Warn.text("was down"),
            BrokerSyncState::NoAnswer => TextTone::Warn.text("no answer"),
            _ => TextTone::Plain.text("was up"),
        }
    }

    /// Returns the time until a broker or a replica is in sync. Only one that answers can have an estimate.
    pub(crate) fn eta_label(self, eta: InSyncEstimate, lag: Lag) -> String {
        match eta {
            _ if !self.is_current() || self.lacks_quorum() => "-".to_owned(),
            InSyncEstimate::Unknown if lag.unknown_replicas == 0 && lag.source == LagSource::Answer => {
                "measuring".to_owned()
            }
            InSyncEstimate::Unknown => "-".to_owned(),
            eta => eta_text(eta),
        }
    }

    /// Returns the numbers of under-replicated and unavailable partitions, and says if they cover only this broker.
    pub(crate) fn health_note(self) -> TonedText {
        let counts = self.partition_counts();
        if !self.facts.is_partial {
            return counts;
        }
        if self.summary.totals.partitions == 0 && self.state.world_on_screen().cluster.hidden_topics.is_empty() {
            return TextTone::Plain.text("This node has no replicas.");
        }
        let scope = if self.summary.totals.without_leader > 0 { "Here or offline" } else { "This broker" };
        counts.tone.text(format!("{scope}: {}", counts.text))
    }

    fn partition_counts(self) -> TonedText {
        let summary = self.summary;
        let sums = &self.summary.totals;
        let under = summary.under_replicated;
        if self.lacks_quorum() {
            return TextTone::Danger.text("No controller answers, so the ISR is old.");
        }
        if !self.is_current() && !self.is_from_live_log() {
            let text = match (under, sums.partitions) {
                (_, 0) => "The last answer listed no partitions.".to_owned(),
                (0, _) => "No partition was under-replicated.".to_owned(),
                (_, all) => {
                    format!("{} of {} under-replicated.", count(under), plural(all, "partition was", "partitions were"))
                }
            };
            return TextTone::Plain.text(text);
        }
        let hidden = hidden_text(&self.state.world_on_screen().cluster.hidden_topics);
        if under + sums.without_leader + sums.under_min_isr == 0 {
            return match (hidden, sums.partitions) {
                (Some(hidden), _) => TextTone::Warn.text(sentence(&hidden)),
                (None, 0) => TextTone::Plain.text("The cluster has no topics."),
                // Kafka shrinks an ISR only some time after a broker has stopped answering.
                (None, _) if !summary.troubled_brokers().is_empty() => {
                    TextTone::Plain.text("No partition is under-replicated yet.")
                }
                (None, all) => TextTone::Good.text(format!("{}, all in sync.", plural(all, "partition", "partitions"))),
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
        let tone = if sums.under_min_isr + sums.without_leader == 0 { TextTone::Warn } else { TextTone::Danger };
        let at_least = if hidden.is_some() { "At least " } else { "" };
        tone.text(format!("{at_least}{} under-replicated{below}{leaderless}", count(under)))
    }

    /// Returns the risks that follow the counts, most important first.
    pub(crate) fn risk_notes(self) -> Vec<TonedText> {
        let summary = self.summary;
        let mut notes = Vec::new();
        let hidden = hidden_text(&self.state.world_on_screen().cluster.hidden_topics);
        let hidden = hidden.map(|text| TextTone::Warn.text(sentence(&text)));
        notes.extend(hidden.filter(|note| *note != self.partition_counts()));
        let truncation = summary.truncation;
        if truncation.records > 0 {
            let text = truncation_text(truncation.records);
            notes.push(match truncation.acknowledged {
                0 => TextTone::Warn.text(text),
                number => TextTone::Danger.text(format!("{text} {} acknowledged.", plural(number, "was", "were"))),
            });
        }
        if summary.totals.only_in_sync_here > 0 {
            let has = if self.is_current() { "has" } else { "had" };
            let partitions = plural(summary.totals.only_in_sync_here, "partition", "partitions");
            let text = format!("This broker {has} the only in-sync replica of {partitions}.");
            notes.push(TextTone::Danger.text(text));
        }
        if !self.is_current() {
            return notes;
        }
        for broker in &summary.brokers {
            if let Some(limit) = broker.throttle {
                let text = format!("Replication to broker {} is throttled to {}.", broker.id, rate(limit));
                notes.push(TextTone::Warn.text(text));
            }
        }
        notes
    }

    /// Explains the `~` or `>` before a broker's lag.
    pub(crate) fn lag_basis_note(broker: &BrokerSummary) -> Option<TonedText> {
        let lag = broker.lag;
        let id = broker.id;
        let basis = evidence_text(lag).map(|source| format!("Broker {id}'s lag is estimated from {source}."));
        let missing = (lag.unknown_replicas > 0 && lag.is_known()).then(|| {
            let partitions = plural(lag.unknown_replicas, "partition", "partitions");
            format!("Broker {id} has {partitions} with unknown lag.")
        });
        let parts: Vec<_> = basis.into_iter().chain(missing).collect();
        (!parts.is_empty()).then(|| TextTone::Plain.text(parts.join(" ")))
    }

    pub(crate) fn quorum_note(self) -> Option<TonedText> {
        if !self.is_current() {
            return None;
        }
        let controllers = self.facts.quorum.as_ref()?;
        let has_no_spare_voter = controllers.tolerated_failures() == Some(0) && controllers.voters.len() > 1;
        let tone = if has_no_spare_voter { TextTone::Warn } else { TextTone::Plain };
        Some(tone.text(quorum_text(controllers)))
    }

    /// Returns the text below the table of brokers.
    pub(crate) fn cluster_notes(self) -> Vec<TonedText> {
        let state = self.state;
        let mut notes = connection_notes(state);
        notes.push(self.health_note());
        notes.extend(self.risk_notes());
        if !state.world_on_screen().cluster.hidden_topics.is_empty() {
            notes.push(hidden_topics_remedy(state));
        }
        if let Some((_, broker)) = state.view.replicas.selected_broker() {
            if let Some(error) = &broker.failure {
                notes.push(TextTone::Danger.text(format!("Broker {} does not answer: {error}", broker.id)));
            }
            notes.extend(Self::lag_basis_note(broker));
        }
        notes.extend(self.quorum_note().filter(|note| note.tone != TextTone::Plain));
        // An emergency setting is a temporary change, such as a short retention, that is still in effect.
        let kept = state.emergency_settings();
        notes.extend(
            kept.map(|setting| TextTone::Warn.text(admin::reminder_text(&setting.plan, setting.since, state.now))),
        );
        notes
    }

    fn details_only_notes(self) -> Vec<TonedText> {
        let facts = self.facts;
        let cost = (!self.is_from_disk()).then(|| {
            let requests = plural(facts.requests, "request", "requests");
            format!("The sample took {requests} and {} ms.", count(facts.took_ms))
        });
        let source = Some(format!("Source: {}.", facts.found_by));
        let quorum = self.quorum_note().filter(|note| note.tone == TextTone::Plain).map(|note| note.text);
        let features = (!facts.features.is_empty()).then(|| format!("Features: {}.", features_text(&facts.features)));
        let texts = [quorum, features, source, cost].into_iter().flatten();
        texts.map(|text| TextTone::Plain.text(text)).collect()
    }

    /// Returns the most important fact about a replica, for a table cell.
    pub(crate) fn replica_status(self, row: &ReplicaRow) -> TonedText {
        if row.leader.is_none() {
            return TextTone::Danger.text("no leader");
        }
        // The forecast says what this host's replica truncates at startup to follow its leader.
        let truncated = self.facts.forecast(row).map_or(0, |truncation| truncation.forecast.unexpired_records());
        if truncated > 0 {
            return TextTone::Danger.text(format!("truncates {}", count(truncated)));
        }
        let cause = row.causes.iter().find_map(|cause| match cause {
            LagCause::BrokerGone | LagCause::NoAnswer { .. } => {
                let broker = self.summary.brokers.iter().find(|broker| broker.id == row.broker)?;
                Some(TextTone::Warn.text(self.broker_label(broker).text))
            }
            LagCause::DirOffline { .. } => Some(TextTone::Danger.text("dir offline")),
            LagCause::LeaderSilent => Some(TextTone::Warn.text("leader silent")),
            LagCause::LeaderCorrupt { .. } => Some(TextTone::Danger.text("leader corrupt")),
            LagCause::StandsStill { .. } => Some(TextTone::Danger.text("stalled")),
            LagCause::AheadOfLeader { .. } => Some(TextTone::Warn.text("ahead of leader")),
            LagCause::NotTakenIn { .. } => Some(TextTone::Warn.text("not admitted")),
            LagCause::Refused { .. } => Some(TextTone::Warn.text("error")),
            _ => None,
        });
        let is_throttled = row.causes.iter().any(|cause| matches!(cause, LagCause::Throttled { .. }));
        match cause {
            Some(cause) => cause,
            None if row.is_only_isr_member() => TextTone::Danger.text("only in sync"),
            None if row.is_under_min_isr() == Some(true) => TextTone::Danger.text("below min ISR"),
            None if is_throttled => TextTone::Warn.text("throttled"),
            None if !row.is_in_sync() => TextTone::Warn.text("out of sync"),
            None if row.moving.is_some() => TextTone::Busy.text("moving"),
            None if !self.is_current() && !self.is_from_live_log() => TextTone::Plain.text("was in sync"),
            None if row.is_leader() => TextTone::Good.text("leader"),
            None => TextTone::Good.text("in sync"),
        }
    }

    /// Returns the state of a replica's partition, its truncation, and each cause of its lag with the remedy.
    fn advice(self, row: &ReplicaRow) -> Vec<TonedText> {
        let fact = |phrase: &str| TextTone::Plain.text(sentence(phrase));
        let mut notes: Vec<_> = partition_notes(row).iter().map(|note| fact(note)).collect();
        if let Some(replica) = self.facts.forecast(row) {
            match truncation_note(replica) {
                Some(text) => {
                    notes.push(TextTone::Plain.text(format!("At startup Kafka {text}.")));
                    notes.extend((!replica.forecast.is_expired()).then(|| TextTone::NextStep.text(COPY_FIRST)));
                }
                None => notes.push(TextTone::Plain.text("The log does not diverge from the leader's.")),
            }
            // Kafka runs log recovery on this replica before it truncates to the leader.
            if replica.is_recovered {
                notes.push(TextTone::Plain.text("Log recovery at startup may truncate a damaged tail."));
            }
        }
        for cause in &row.causes {
            notes.push(fact(&replicas::lag_cause_text(cause)));
            // The verdict above the pane already says what to do about this host's broker.
            if *cause != LagCause::BrokerGone || self.facts.node_id != Some(row.broker) {
                notes.push(TextTone::NextStep.text(replica_remedy(row, cause, self.facts.node_id)));
            }
        }
        notes.extend(leader_repair_commands(row).into_iter().flatten().map(|command| TextTone::NextStep.text(command)));
        notes.extend(unexplained_text(row).map(fact));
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
            return vec![TextTone::Plain.text(text)];
        }
        // Plain sentences that follow each other become one paragraph.
        let mut notes: Vec<TonedText> = Vec::new();
        for note in self.advice(row) {
            match notes.last_mut() {
                Some(last) if last.tone == TextTone::Plain && note.tone == TextTone::Plain => {
                    last.text = format!("{} {}", last.text, note.text);
                }
                _ => notes.push(note),
            }
        }
        let lag = Lag::or_unknown(track.lag);
        notes.push(TextTone::Plain.text(match evidence_text(lag) {
            Some(evidence) => format!("The replica is {} records behind (from {evidence}).", lag_count_text(lag)),
            None => log_text(row),
        }));
        let topic = &row.partition.topic;
        let freeing = state.world_on_screen().freed_space.iter().filter(|freeing| freeing.frees_topic(topic));
        notes.extend(freeing.map(|freeing| TextTone::Plain.text(state.freed_summary(freeing))));
        let kept = state.emergency_settings().filter(|setting| setting.topic() == Some(topic));
        notes.extend(
            kept.map(|setting| TextTone::Warn.text(admin::reminder_text(&setting.plan, setting.since, state.now))),
        );
        notes
    }

    /// Returns why the list of replicas is empty, and which key fills it.
    pub(crate) fn why_empty(self) -> Vec<TonedText> {
        let view = &self.state.view.replicas;
        let (reason, next) = match (view.page(), view.scope) {
            _ if view.filter.is_active() => ("No replica matches the filter.", "Press Esc to clear it."),
            _ if !self.state.world_on_screen().cluster.hidden_topics.is_empty() => {
                return vec![self.health_note(), hidden_topics_remedy(self.state)];
            }
            (_, ReplicaListScope::Cluster) if self.facts.is_partial => return vec![self.health_note()],
            (ReplicaPage::Broker(_), _) => ("The broker has no replicas.", "Press Esc to go back."),
            (_, ReplicaListScope::Cluster) => ("The cluster has no topics.", "Press r to check again."),
            _ if self.facts.node_id.is_none() => ("No broker was found on this host.", NEXT_VIEW),
            (_, ReplicaListScope::Following) => ("This broker follows no partition.", NEXT_VIEW),
            (_, ReplicaListScope::Leading) => ("This broker leads no replicated partition.", NEXT_VIEW),
        };
        vec![TextTone::Plain.text(reason), TextTone::NextStep.text(next)]
    }
}

/// Returns everything that the pane says about the selection, for the details dialog.
pub(crate) fn details_notes(state: &State) -> Vec<TonedText> {
    let Some(sample) = ShownSample::on_screen(state) else {
        return connection_notes(state);
    };
    let view = &state.view.replicas;
    let selected = view.cursor_row_and_index(sample.facts).map(|(_, index)| index);
    let row = selected.and_then(|index| Some((index, sample.facts.rows.get(index)?)));
    if view.page() != ReplicaPage::Brokers
        && let Some((index, row)) = row
    {
        let name = TextTone::Plain.text(format!("{} on broker {}", row.partition, row.broker));
        return [vec![name], sample.replica_notes(index), connection_notes(state)].concat();
    }
    [sample.cluster_notes(), sample.details_only_notes()].concat()
}
