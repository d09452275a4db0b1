//! The labels and sentences of the Replicas pane. Nothing here walks the rows of a sample.

mod replica;

use super::state::history::{LagSource, TotalLag};
use super::state::summary::{BrokerState, BrokerSummary, ClusterSummary};
use super::state::table::ReplicaPage;
use crate::check::health::diagnosis::Diagnosis;
use crate::dashboard::state::{State, Subject};
use crate::observe::cluster::InSyncIn;
use crate::present::admin;
use crate::present::facts::Presence;
use crate::present::replicas::cluster::{features_text, truncation_text};
use crate::present::replicas::facts::ClusterFacts;
use crate::present::replicas::{HIDDEN_TOPICS_REMEDY, UNKNOWN, eta_text, hidden_text, quorum};
use crate::present::text::{age, bytes, clock, count, plural, rate, recent_age};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};

/// A sample older than this is not called live.
const LIVE_MS: i64 = 60_000;
/// The active controller writes a record every 500 ms, and the dashboard reads the log every few seconds.
const FOLLOWED_MS: i64 = 10_000;

/// The weight of a sentence or a label.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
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
pub(crate) struct Note {
    pub(crate) text: String,
    pub(crate) tone: Tone,
}

impl Tone {
    pub(crate) fn note(self, text: impl Into<String>) -> Note {
        Note { text: text.into(), tone: self }
    }
}

/// The sample on screen and the state around it.
#[derive(Clone, Copy)]
pub(crate) struct Sample<'a> {
    pub(crate) state: &'a State,
    pub(crate) facts: &'a ClusterFacts,
    pub(crate) summary: &'a ClusterSummary,
}

/// Returns where the rows come from and how old they are.
pub(crate) fn freshness(state: &State) -> Option<Note> {
    let cluster = &state.shown().cluster;
    let Some(sample) = Sample::of(state) else {
        return cluster.lost.as_ref().map(|_| Tone::Warn.note("no answer"));
    };
    let at = sample.facts.at;
    let now = state.now;
    let is_recorded = state.setup.subject == Subject::Recording;
    let when = recent_age(at, now);
    Some(match &cluster.lost {
        _ if sample.is_followed() => Tone::Plain.note(format!("metadata log, {when}")),
        _ if sample.is_from_disk() => Tone::Warn.note(format!("from disk, {}", sample.age())),
        Some(_) => Tone::Warn.note(format!("last answer {when}")),
        None if sample.lacks_quorum() => Tone::Danger.note("no quorum, old ISR"),
        None if is_recorded => Tone::Plain.note("recorded answers"),
        None if sample.facts.is_from_demo => Tone::Plain.note("simulated brokers"),
        None if now.0.saturating_sub(at.0) > LIVE_MS => Tone::Warn.note(format!("sampled {when}")),
        None => Tone::Good.note(format!("live, {when}")),
    })
}

/// Returns why no broker answers and what to do, or what the pane waits for. It is empty while brokers answer.
pub(crate) fn connection(state: &State) -> Vec<Note> {
    let cluster = &state.shown().cluster;
    let is_replay = state.setup.subject == Subject::Recording;
    match &cluster.lost {
        Some((since, cause)) => {
            let since = clock(*since, &state.setup.zone);
            let reason = format!("No broker has answered since {since}: {cause}");
            let next = "Press r to retry now. To ask other brokers, start krescue with --bootstrap HOST:PORT.";
            let next = match state.view.broker_login.offer() {
                LoginOffer::Connection => Some(login_note()),
                LoginOffer::Permissions | LoginOffer::Nothing => (!is_replay).then(|| Tone::Next.note(next)),
            };
            [Tone::Warn.note(reason)].into_iter().chain(next).collect()
        }
        None if cluster.facts.is_some() => Vec::new(),
        None if state.shown().logs.node_kind.is_controller() => {
            vec![Tone::Plain.note("A controller knows the leaders and ISRs, but not the lag. For that, start krescue with --bootstrap HOST:PORT.")]
        }
        None if is_replay => vec![Tone::Plain.note("The recording has no replica data so far.")],
        None => vec![Tone::Busy.note("Connecting to the brokers.")],
    }
}

/// Returns how to see the topics that ACLs hide.
fn hidden_topics_remedy(state: &State) -> Note {
    match state.view.broker_login.offer() {
        LoginOffer::Nothing => Tone::Next.note(HIDDEN_TOPICS_REMEDY),
        LoginOffer::Permissions | LoginOffer::Connection => login_note(),
    }
}

fn login_note() -> Note {
    Tone::Next.note(format!("Press {LOGIN_KEY} to {PURPOSE}. That login is usually a super user."))
}

/// Returns a lag in bytes, or in records if the bytes are unknown. `~` marks an estimate and `>` a partial sum.
pub(crate) fn lag_size(lag: TotalLag) -> String {
    match lag.bytes {
        _ if !lag.is_known() => UNKNOWN.to_owned(),
        Some(size) => format!("{}{}", lag_mark(lag, lag.has_exact_bytes), bytes(size)),
        None => format!("{} records", lag_count(lag)),
    }
}

/// Returns a lag in records, marked as in [`lag_size`].
pub(crate) fn lag_count(lag: TotalLag) -> String {
    if !lag.is_known() {
        return UNKNOWN.to_owned();
    }
    format!("{}{}", lag_mark(lag, true), count(lag.records))
}

fn lag_mark(lag: TotalLag, is_exact: bool) -> &'static str {
    match lag.source {
        _ if lag.unknown > 0 => ">",
        LagSource::Answer if is_exact => "",
        _ => "~",
    }
}

/// Names the evidence for a lag that the replica did not report itself.
fn evidence(lag: TotalLag) -> Option<&'static str> {
    match lag.source {
        LagSource::Answer => None,
        LagSource::Disk => Some("its logs on disk"),
        LagSource::LastAnswer => Some("its last answer"),
    }
}

impl<'a> Sample<'a> {
    pub(crate) fn of(state: &'a State) -> Option<Self> {
        let view = &state.view.replicas;
        Some(Self { state, facts: view.facts(&state.shown().cluster)?, summary: view.summary() })
    }

    pub(crate) fn is_from_disk(self) -> bool {
        self.state.shown().cluster.facts.is_none()
    }

    /// Returns whether the rows are from a metadata log that the quorum is still writing.
    fn is_followed(self) -> bool {
        let is_running = matches!(self.state.shown().presence(), Some(Presence::Running { .. }));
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

    /// Returns the state of a broker in a word or two.
    pub(crate) fn broker_label(self, broker: &BrokerSummary) -> Note {
        let world = self.state.shown();
        let presence = if broker.is_local { world.presence() } else { None };
        let is_running = matches!(presence, Some(Presence::Running { .. }));
        match broker.state {
            _ if !self.is_current() && presence == Some(&Presence::Down) => Tone::Danger.note("down"),
            BrokerState::Down if self.is_followed() => Tone::Danger.note("fenced"),
            _ if self.is_followed() => Tone::Plain.note("up"),
            BrokerState::Down if !self.is_current() => Tone::Warn.note("was down"),
            BrokerState::Silent if !self.is_current() => Tone::Warn.note("no answer"),
            _ if !self.is_current() => Tone::Plain.note("was up"),
            BrokerState::Down if is_running && world.booting().is_some() => Tone::Busy.note("starting"),
            BrokerState::Down if is_running => Tone::Danger.note("fenced"),
            BrokerState::Down => Tone::Danger.note("down"),
            BrokerState::Silent => Tone::Danger.note("no answer"),
            BrokerState::DirOffline => Tone::Danger.note("dir offline"),
            BrokerState::Lagging => Tone::Warn.note("lagging"),
            BrokerState::CatchingUp => Tone::Busy.note("catching up"),
            BrokerState::Waiting => Tone::Warn.note("needs leader"),
            BrokerState::Up => Tone::Good.note("up"),
        }
    }

    /// Returns the time until a broker or a replica is in sync. Only one that answers can have an estimate.
    pub(crate) fn eta_label(self, eta: InSyncIn, lag: TotalLag) -> String {
        match eta {
            _ if !self.is_current() || self.lacks_quorum() => "-".to_owned(),
            InSyncIn::Unknown if lag.unknown == 0 && lag.source == LagSource::Answer => "measuring".to_owned(),
            InSyncIn::Unknown => "-".to_owned(),
            eta => eta_text(eta),
        }
    }

    /// Returns the numbers of under-replicated and unavailable partitions.
    pub(crate) fn health(self) -> Note {
        let counts = self.counts();
        match (self.facts.is_partial, self.summary.sums) {
            (false, _) => counts,
            (true, sums) if sums.partitions == 0 && self.state.shown().cluster.hidden.is_empty() => {
                Tone::Plain.note("This node has no replicas.")
            }
            (true, sums) if sums.without_leader > 0 => counts.tone.note(format!("Here or offline: {}", counts.text)),
            (true, _) => counts.tone.note(format!("This broker: {}", counts.text)),
        }
    }

    fn counts(self) -> Note {
        let summary = self.summary;
        let sums = &self.summary.sums;
        let under = summary.under_replicated;
        if self.lacks_quorum() {
            return Tone::Danger.note("No controller answers, so the ISR is old.");
        }
        if !self.is_current() && !self.is_followed() {
            let text = match (under, sums.partitions) {
                (_, 0) => "The last answer listed no partitions.".to_owned(),
                (0, _) => "No partition was under-replicated.".to_owned(),
                (_, all) => {
                    format!("{} of {} under-replicated.", count(under), plural(all, "partition was", "partitions were"))
                }
            };
            return Tone::Plain.note(text);
        }
        let hidden = hidden_text(&self.state.shown().cluster.hidden);
        if under + sums.without_leader + sums.under_min_isr == 0 {
            return match (hidden, sums.partitions) {
                (Some(hidden), _) => Tone::Warn.note(crate::present::text::sentence(&hidden)),
                (None, 0) => Tone::Plain.note("The cluster has no topics."),
                // Kafka shrinks an ISR only some time after a broker has stopped answering.
                (None, _) if !summary.troubled().is_empty() => {
                    Tone::Plain.note("No partition is under-replicated yet.")
                }
                (None, all) => {
                    let all = plural(all, "partition", "partitions");
                    Tone::Good.note(format!("{all}, all in sync."))
                }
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
            0 => Tone::Warn,
            _ => Tone::Danger,
        };
        let at_least = if hidden.is_some() { "At least " } else { "" };
        let under = count(under);
        tone.note(format!("{at_least}{under} under-replicated{below}{leaderless}"))
    }

    /// Returns the risks that follow the counts, most important first.
    pub(crate) fn risks(self) -> Vec<Note> {
        let summary = self.summary;
        let mut notes = Vec::new();
        let hidden = hidden_text(&self.state.shown().cluster.hidden);
        let hidden = hidden.map(|text| Tone::Warn.note(crate::present::text::sentence(&text)));
        notes.extend(hidden.filter(|note| *note != self.counts()));
        let truncation = summary.truncation;
        if truncation.records > 0 {
            let text = truncation_text(truncation.records);
            notes.push(match truncation.acknowledged {
                0 => Tone::Warn.note(text),
                number => {
                    let acknowledged = plural(number, "was", "were");
                    Tone::Danger.note(format!("{text} {acknowledged} acknowledged."))
                }
            });
        }
        if summary.sums.only_here > 0 {
            let has = if self.is_current() { "has" } else { "had" };
            let partitions = plural(summary.sums.only_here, "partition", "partitions");
            let text = format!("This broker {has} the only in-sync replica of {partitions}.");
            notes.push(Tone::Danger.note(text));
        }
        if !self.is_current() {
            return notes;
        }
        for broker in &summary.brokers {
            notes.extend(broker.throttle.map(|limit| {
                let id = broker.id;
                let limit = rate(limit);
                Tone::Warn.note(format!("Replication to broker {id} is throttled to {limit}."))
            }));
        }
        notes
    }

    /// Explains the marks on a broker's lag.
    pub(crate) fn lag_basis(broker: &BrokerSummary) -> Option<Note> {
        let lag = broker.lag;
        let id = broker.id;
        let basis = evidence(lag).map(|source| format!("Broker {id}'s lag is estimated from {source}."));
        let missing = (lag.unknown > 0 && lag.is_known()).then(|| {
            let partitions = plural(lag.unknown, "partition", "partitions");
            format!("Broker {id} has {partitions} with unknown lag.")
        });
        let parts: Vec<_> = basis.into_iter().chain(missing).collect();
        (!parts.is_empty()).then(|| Tone::Plain.note(parts.join(" ")))
    }

    pub(crate) fn quorum(self) -> Option<Note> {
        if !self.is_current() {
            return None;
        }
        let known = self.facts.quorum.as_ref()?;
        let tone = match known.may_fail() {
            Some(0) if known.voters.len() > 1 => Tone::Warn,
            _ => Tone::Plain,
        };
        Some(tone.note(quorum(known)))
    }

    /// Returns the text below the table of brokers.
    pub(crate) fn cluster_notes(self) -> Vec<Note> {
        let state = self.state;
        let mut notes = connection(state);
        notes.push(self.health());
        notes.extend(self.risks());
        if !state.shown().cluster.hidden.is_empty() {
            notes.push(hidden_topics_remedy(state));
        }
        if let Some((_, broker)) = state.view.replicas.selected_broker() {
            notes.extend(
                broker
                    .failure
                    .as_ref()
                    .map(|error| Tone::Danger.note(format!("Broker {} does not answer: {error}", broker.id))),
            );
            notes.extend(Self::lag_basis(broker));
        }
        notes.extend(self.quorum().filter(|note| note.tone != Tone::Plain));
        let kept = state.emergency_settings();
        notes.extend(kept.map(|setting| Tone::Warn.note(admin::reminder(&setting.plan, setting.since, state.now))));
        notes
    }

    /// Returns the facts that only the details dialog shows.
    fn background(self) -> Vec<Note> {
        let facts = self.facts;
        let cost = (!self.is_from_disk()).then(|| {
            let requests = plural(facts.requests, "request", "requests");
            format!("The sample took {requests} and {} ms.", count(facts.took_ms))
        });
        let source = Some(format!("Source: {}.", facts.found_by));
        let quorum = self.quorum().filter(|note| note.tone == Tone::Plain).map(|note| note.text);
        let texts = [quorum, features_text(facts), source, cost].into_iter().flatten();
        texts.map(|text| Tone::Plain.note(text)).collect()
    }
}

/// Returns everything that the pane says about the selection, for the details dialog.
pub(crate) fn details(state: &State) -> Vec<Note> {
    let Some(sample) = Sample::of(state) else {
        return connection(state);
    };
    let view = &state.view.replicas;
    let selected = view.cursor(sample.facts).map(|(_, index)| index);
    let row = selected.and_then(|index| Some((index, sample.facts.rows.get(index)?)));
    if view.page() != ReplicaPage::Brokers
        && let Some((index, row)) = row
    {
        let name = Tone::Plain.note(format!("{} on broker {}", row.partition, row.broker));
        return [vec![name], sample.replica_notes(index), connection(state)].concat();
    }
    [sample.cluster_notes(), sample.background()].concat()
}
