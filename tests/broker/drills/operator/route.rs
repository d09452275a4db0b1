//! The operator who reads the route on each host and confirms it: once, or also whenever the run asks again.
//!
//! The drills' supervisor is no service that krescue knows. A run therefore waits at its stop and its start, and the
//! operator does those two things as the screen says.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use portable_pty::CommandBuilder;
use test_support::terminal::{Terminal, confirmation_phrase};

use super::{DeadEnd, Shift, binary};
use crate::drills::account::{Account, Copies, Count, Entry, Occasion};
use crate::drills::intact::Intact;
use crate::drills::judge::{Check, FLOOD};
use crate::drills::ledger::Lifetime;
use crate::drills::node::POLL_INTERVAL;
use crate::drills::reading::UNCOMMITTED;

/// This covers two retention checks at Kafka's default interval.
const RUN_TIMEOUT: Duration = Duration::from_mins(15);
const CRASH_LOOP: &str = "CRASH LOOP";
const VOTERS_FIRST: &str = "Start the other voters first";
const WAITS: &str = "The run waits for you.";

const STOPPED: &str = "The run has stopped";

/// The sum of all confirmations, and the state of the cluster at the first one.
pub(super) struct Confirmed {
    records: usize,
    intact: Intact,
    /// The ids of the records that Kafka had acknowledged.
    acknowledged: BTreeSet<i64>,
}

/// A dashboard whose route was confirmed.
#[expect(clippy::struct_excessive_bools, reason = "each is seen on screen by itself")]
struct FollowedRoute {
    id: u32,
    terminal: Terminal,
    is_stopped: bool,
    is_started: bool,
    is_finished: bool,
    /// The rows of its steps when they last changed.
    rows: Vec<String>,
}

impl Shift<'_> {
    /// Confirms the route of each broker that is down, or else the victim's. Does what the runs wait for until all
    /// have finished.
    pub(super) fn run_routes(&mut self) -> Result<(), DeadEnd> {
        let nodes = self.scene.cluster.nodes.iter();
        let down: Vec<u32> = nodes.filter(|node| node.has_failed() || !node.is_running()).map(|node| node.id).collect();
        let mut hosts = Vec::new();
        let mut later = Vec::new();
        if down.is_empty() {
            self.scene.start_witness();
            let mut terminal = self.open_dashboard(self.scene.victim);
            terminal.see("DISK FILLING");
            hosts.push(self.confirm_route(self.scene.victim, terminal)?);
        }
        for id in down {
            let mut terminal = self.open_dashboard(id);
            if terminal
                .wait_for("a first step", |screen| is_ready(screen) || screen.contains(VOTERS_FIRST))
                .contains(VOTERS_FIRST)
            {
                later.push((id, terminal));
            } else {
                hosts.push(self.confirm_route(id, terminal)?);
            }
            hosts.iter_mut().try_for_each(|host| self.attend(host))?;
        }
        let deadline = Instant::now() + RUN_TIMEOUT;
        while !later.is_empty() || hosts.iter().any(|host| !host.is_finished) {
            if let Some((id, _)) =
                later.pop_if(|(_, terminal)| text_of(&terminal.current()).contains("or start the broker"))
            {
                self.scene.cluster.node(id).launch(&[]);
            }
            hosts.iter_mut().try_for_each(|host| self.attend(host))?;
            let is_launched = later.is_empty() && hosts.iter().all(|host| host.is_started);
            if is_launched
                && !self.scene.has_witness()
                && self.scene.cluster.client().try_run("problems") == Ok(String::new())
            {
                self.scene.start_witness();
            }
            if Instant::now() > deadline {
                let terminals = hosts
                    .iter_mut()
                    .map(|host| &mut host.terminal)
                    .chain(later.iter_mut().map(|waiting| &mut waiting.1));
                let screens: Vec<String> = terminals.map(Terminal::current).collect();
                return Err(format!("the runs do not end:\n{}", screens.join("\n")));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        self.scene.cluster.wait_until_healthy()?;
        self.check_confirmed_loss();
        self.scene.resume_flood();
        Ok(())
    }

    fn open_dashboard(&mut self, id: u32) -> Terminal {
        let mut command = CommandBuilder::new(binary());
        command.args(self.options(id));
        Terminal::open(command, (80, 24))
    }

    fn confirm_route(&mut self, id: u32, mut terminal: Terminal) -> Result<FollowedRoute, DeadEnd> {
        let node = self.scene.cluster.node(id);
        let is_looping = node.is_running() && node.has_failed();
        if is_looping && self.scene.is_late {
            terminal.see(CRASH_LOOP);
            self.check_one_state(id, &mut terminal);
            // That stands for the long startup of a large broker. This one would empty segments within seconds.
            self.scene.cluster.node(id).freeze();
        }
        terminal.type_keys("R");
        // A route of one step opens as that step's plan.
        let screen =
            terminal.wait_for("a route", |screen| screen.contains("w Run all") || screen.contains("w Enable changes"));
        let is_one_step = !screen.contains("w Run all");
        self.confirm(id, &mut terminal)?;
        if is_one_step {
            terminal.see("Applied");
        }
        Ok(FollowedRoute {
            id,
            terminal,
            is_stopped: !is_looping,
            is_started: false,
            is_finished: is_one_step,
            rows: Vec::new(),
        })
    }

    /// Confirms the steps on the screen of node `id`.
    fn confirm(&mut self, id: u32, terminal: &mut Terminal) -> Result<(), DeadEnd> {
        terminal.type_keys("w");
        let phrase = confirmation_phrase(terminal);
        let screen = terminal.current();
        eprintln!("the confirmation on node {id}:\n{screen}");
        self.count_step(id, format!("confirmation {}", self.steps.len() + 1))?;
        self.note_screen(&text_of(&screen));
        let cluster = &mut self.scene.cluster;
        let confirmed = self.confirmed.get_or_insert_with(|| {
            // Any command flushes the ledger.
            cluster.client().run("acknowledged");
            let acknowledged = cluster.ledger().acknowledged().map(|(record, _)| record.id).collect();
            Confirmed { records: 0, intact: cluster.intact(), acknowledged }
        });
        confirmed.records += phrase.as_deref().map_or(0, records_in);
        terminal.type_keys(&phrase.map_or("y".to_owned(), |phrase| format!("{phrase}\r")));
        terminal.wait_for("the run", |screen| !screen.contains(STOPPED) && !screen.contains("To confirm"));
        Ok(())
    }

    /// Compares the acknowledged records that a consumer no longer gets with the numbers that the operator has typed.
    pub(super) fn check_confirmed_loss(&mut self) {
        let Some(confirmed) = &self.confirmed else { return };
        let cluster = &mut self.scene.cluster;
        let before = cluster.ledger();
        let present = cluster.read(false).readers[UNCOMMITTED].ids();
        let is_since = |id: &i64| !confirmed.acknowledged.contains(id);
        let lost = before.acknowledged().filter(|(record, offset)| {
            let was_there = is_since(&record.id) || confirmed.intact.contains(&record.partition, *offset);
            was_there && record.lifetime == Lifetime::Kept && !present.contains(&record.id)
        });
        let after = cluster.ledger();
        // The log cleaner may have met a newer value while the consumer was reading.
        let lost = lost.filter(|(record, _)| after.records[&record.id].lifetime == Lifetime::Kept).count();
        let is_limited = |partition: &str| partition.starts_with(FLOOD) && !self.limits.is_empty();
        let since = after.acknowledged().filter(|(record, _)| is_since(&record.id) && is_limited(&record.partition));
        let records = confirmed.records;
        let since = since.count();
        let text =
            format!("{lost} records are lost, {records} were confirmed, and {since} were written under the limit");
        eprintln!("{text}");
        if lost > records + since {
            self.failures.add(Check::LossIsConfirmed, text);
        }
    }

    /// Checks that the verdict and its step stay the same through a whole turn of the loop.
    fn check_one_state(&mut self, id: u32, terminal: &mut Terminal) {
        let banner = |screen: &str| {
            let rows = screen.lines().skip(1).take_while(|line| !line.contains("1 Overview"));
            rows.map(str::trim).collect::<Vec<_>>().join(" ")
        };
        let mut seen = BTreeSet::new();
        let restarts = self.scene.cluster.node(id).restarts();
        terminal.see("to see the way back");
        self.scene.cluster.wait_until("the loop has turned", |cluster| {
            seen.insert(banner(&terminal.current()));
            cluster.node(id).restarts() > restarts + 1
        });
        if seen.len() > 1 {
            self.failures.add(Check::EveryMomentIsTrue, format!("the banner of a restart loop changes: {seen:#?}"));
        }
    }

    /// Notes the topics that the first screen names as losing records. Any other loss was not announced.
    fn note_screen(&mut self, text: &str) {
        let intact = self.scene.cluster.intact();
        let is_limited = text.contains(&format!("Limit {FLOOD}"));
        let already_lost = text.split_once("Already lost: ").and_then(|(_, rest)| rest.split(". ").next());
        let already_lost: Vec<&str> = already_lost.unwrap_or_default().split([' ', ',', '.']).collect();
        let loses = |partition: &&String| {
            let (topic, _) = partition.rsplit_once('-').unwrap();
            [" record", " records"].iter().any(|unit| text.contains(&format!("{unit} of {topic}")))
                || already_lost.contains(&topic)
                || topic.starts_with(FLOOD) && is_limited
        };
        let entry = |partition: &String| Entry {
            partition: partition.clone(),
            first_offset: None,
            last_offset: None,
            records: None,
            count: Count::Unknown,
            cause: "plan".to_owned(),
            other_copies: Copies::None,
        };
        let entries = intact.offsets.keys().filter(loses).map(entry).collect();
        if is_limited {
            self.limits.push((self.accounts.len(), Instant::now()));
        }
        self.shown_records = self.shown_records.max(shown_records(text));
        self.accounts.push(Account { occasion: Occasion::Plan, entries, warns_of_lost_writes: false, intact });
    }

    fn attend(&mut self, host: &mut FollowedRoute) -> Result<(), DeadEnd> {
        let screen = host.terminal.current();
        let text = text_of(&screen);
        let rows: Vec<String> = screen.lines().filter(|line| line.contains(['✓', '▶'])).map(str::to_owned).collect();
        if std::mem::replace(&mut host.rows, rows) != host.rows {
            eprintln!("node {}:\n{screen}", host.id);
        }
        if text.contains(STOPPED) {
            if !self.scene.goals.may_ask_again {
                return Err(format!("the run of node {} needs a second confirmation:\n{screen}", host.id));
            }
            // The dashboard first works out the steps that are left.
            return if text.contains("w Continue") { self.confirm(host.id, &mut host.terminal) } else { Ok(()) };
        }
        host.is_finished |= text.contains("The run has finished.");
        let Some((_, request)) = text.split_once(WAITS) else { return Ok(()) };
        if request.to_lowercase().contains("stop the producers") && self.scene.pause_flood() {
            self.count_step(host.id, "stop the flood".to_owned())?;
        } else if request.contains("Stop the broker") && !host.is_stopped {
            host.is_stopped = true;
            if let Some(spill) = self.scene.spills.remove(&host.id) {
                spill.end();
            }
            self.scene.cluster.node(host.id).stop(Signal::SIGKILL);
        } else if request.to_lowercase().contains("start the broker") && !host.is_started {
            host.is_started = true;
            self.check_deleted_before_start(host.id);
            self.scene.cluster.node(host.id).launch(&[]);
        }
        Ok(())
    }

    /// Compares what the run has deleted from the files of node `id` with the number on the first screen.
    fn check_deleted_before_start(&mut self, id: u32) {
        let before = &self.accounts[0].intact;
        let now = self.scene.cluster.intact();
        let of_flood = before.offsets.iter().filter(|(partition, _)| partition.starts_with(FLOOD));
        let gone = |(partition, offsets): (&String, &BTreeSet<i64>)| {
            offsets.iter().filter(|offset| !now.contains(partition, **offset)).count()
        };
        let deleted: usize = of_flood.map(gone).sum();
        eprintln!("node {id} starts with {deleted} records of {FLOOD} gone from every disk");
        // Once a broker serves, the limit deletes more.
        if deleted > self.shown_records && self.scene.cluster.running_brokers().is_empty() {
            let text = format!("{deleted} records of {FLOOD} are gone, and {} were shown", self.shown_records);
            self.failures.add(Check::LossIsAnnounced, text);
        }
    }
}

/// Checks whether `R` opens a route that can be confirmed.
fn is_ready(screen: &str) -> bool {
    [CRASH_LOOP, "This startup is not safe", "DO NOT START"].iter().any(|text| screen.contains(text))
}

/// Returns the words of a screen without its frames and line breaks.
fn text_of(screen: &str) -> String {
    screen.replace(['│', '┃'], " ").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the number in a phrase such as `bulk 1234 records`, or 0 if it has none.
fn records_in(phrase: &str) -> usize {
    let before = phrase.rsplit_once(" record").unwrap_or_default().0;
    before.rsplit(' ').next().unwrap().parse().unwrap_or(0)
}

/// Returns the number in `1,234 records of bulk`.
fn shown_records(text: &str) -> usize {
    let pieces: Vec<&str> = text.split(&format!(" records of {FLOOD}")).collect();
    let numbers = pieces.iter().filter_map(|piece| piece.rsplit(' ').next()?.replace(',', "").parse().ok());
    numbers.max().unwrap_or(0)
}
