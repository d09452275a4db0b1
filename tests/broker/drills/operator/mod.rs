//! An operator who knows nothing about the fault, and does what krescue says.

mod goals;
mod keys;
mod periods;
mod route;
mod under_load;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use serde_json::Value;

use super::account::{Account, Occasion};
use super::cluster::Cluster;
use super::faults::Scene;
use super::judge::{Check, FLOOD, Failures};
use super::ledger::Outcome;
use super::moments::Tally;
use super::moments::truth::Truth;
use super::node::POLL_INTERVAL;
use super::passes::{Environment, Meter};
use test_support::examples::commands_under;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::krescue::Answer;
pub(super) use test_support::real_kafka::krescue::binary;
use test_support::real_kafka::tree;

const MAX_STEPS: usize = 8;
/// The commands whose job is to read or copy segments, whatever was scanned before.
const READERS: [&str; 4] = ["verify", "evacuate", "move", "balance"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    /// Runs each `next_command`.
    Commands,
    /// Does the same, but comes after a minute of the fault or three failed restarts. Every moment is judged.
    Late,
    /// Presses the key that the dashboard's `Next:` line names, on each broker that is stopped or under load.
    Dashboard,
    /// Comes after three failed restarts, and confirms the whole route. The load then continues for ten minutes.
    Route,
    /// Starts the brokers like [`Self::Commands`], then runs the runbook for a partition without a leader.
    Runbook,
    /// Starts Kafka without krescue.
    Kafka,
    /// Starts Kafka without krescue, and runs its unclean election.
    Unclean,
    /// Reads the verdict DO NOT START, and starts Kafka.
    Disobedient,
}

/// Why an operator cannot go on.
pub(super) type DeadEnd = String;

/// One operator's work on one scene. It prints everything that it does.
pub(super) struct Shift<'a> {
    scene: &'a mut Scene,
    operator: Operator,
    /// Each step so far, with its node.
    pub(super) steps: Vec<(u32, String)>,
    pub(super) accounts: Vec<Account>,
    pub(super) failures: Failures,
    pub(super) moments: Option<Tally>,
    /// The nodes that should be running.
    started: BTreeSet<u32>,
    /// The nodes that were allowed to start, but have once waited for the others.
    held_back: BTreeSet<u32>,
    /// The meters of the stopped nodes.
    meters: BTreeMap<u32, Meter>,
    /// The accounts of the plans that limit the flood's retention, by index, with their times.
    limits: Vec<(usize, Instant)>,
    /// The most records of the flood that a route has shown as its loss.
    shown_records: usize,
    /// What the operator has confirmed on the screens of routes.
    confirmed: Option<route::Confirmed>,
    /// The command of each plan so far.
    plans: Vec<Vec<String>>,
    /// What `volumes` projected after the plan against ordinary growth, and when.
    projection: Option<(Value, Instant)>,
}

impl<'a> Shift<'a> {
    pub(super) fn new(scene: &'a mut Scene, operator: Operator) -> Self {
        Self {
            scene,
            operator,
            steps: Vec::new(),
            accounts: Vec::new(),
            failures: Failures::default(),
            moments: None,
            started: BTreeSet::new(),
            held_back: BTreeSet::new(),
            meters: BTreeMap::new(),
            limits: Vec::new(),
            shown_records: 0,
            confirmed: None,
            plans: Vec::new(),
            projection: None,
        }
    }

    /// Works until the cluster is healthy and krescue has no further step.
    pub(super) fn work(&mut self) -> Result<(), DeadEnd> {
        if self.operator == Operator::Route {
            return self.run_routes();
        }
        self.end_restart_loops()?;
        self.start_stopped_nodes()?;
        match self.operator {
            Operator::Runbook => self.follow_runbook()?,
            Operator::Unclean => self.elect_unclean(),
            _ => {}
        }
        self.work_until_healthy()?;
        if self.scene.is_under_load() && self.follows_advice() {
            // The operator looks once more when the producers are back.
            self.scene.resume_flood();
            self.work_until_healthy()?;
        }
        Ok(())
    }

    fn work_until_healthy(&mut self) -> Result<(), DeadEnd> {
        loop {
            self.start_stopped_nodes()?;
            let health = self.scene.cluster.wait_until_healthy();
            eprintln!("health: {health:?}");
            self.declare_health(health.is_ok());
            self.check_started_nodes()?;
            if !self.follows_advice() || !self.take_step_on_running_broker()? {
                return health;
            }
        }
    }

    fn follows_advice(&self) -> bool {
        !matches!(self.operator, Operator::Kafka | Operator::Unclean | Operator::Disobedient)
    }

    fn follow_runbook(&mut self) -> Result<(), DeadEnd> {
        self.scene.cluster.wait_until_fenced();
        for (_, line) in commands_under("no-leader", "## Steps") {
            let words = line.split_whitespace().skip(1);
            let mut command = self.options(1);
            command.extend(words.map(str::to_owned));
            match command.pop_if(|word| word == "--apply") {
                Some(_) => self.apply(1, &command)?,
                None => drop(self.run(1, &command, &["--json"])?),
            }
        }
        Ok(())
    }

    fn elect_unclean(&mut self) {
        let cluster = &mut self.scene.cluster;
        cluster.wait_until_fenced();
        let address = cluster.node(1).address();
        let mut admin = Admin::start(&cluster.kafka, &address);
        let reading = cluster.read(false);
        for partition in
            reading.leaderless.iter().map(String::as_str).chain(["__consumer_offsets-0", "__transaction_state-0"])
        {
            let (topic, number) = partition.rsplit_once('-').unwrap();
            // A partition without a running replica cannot be elected.
            let _ = admin.try_run(&format!("elect-unclean {topic} {number}"));
        }
    }

    /// Takes the steps of `status --merge`. Returns whether node `id` starts now, or `None` to check it again.
    fn cold_start(&mut self, id: u32) -> Result<Option<bool>, DeadEnd> {
        let mut lines = Vec::new();
        if self.scene.cluster.running_brokers().is_empty() {
            let brokers: Vec<u32> = self.scene.cluster.brokers().map(|node| node.id).collect();
            let mut statuses = String::new();
            for broker in brokers {
                statuses = format!("{statuses}{}\n", self.inspect(broker, "status")?);
            }
            let file = self.scene.cluster.folder.join("statuses");
            fs::write(&file, statuses).unwrap();
            let mut merge = Command::new(binary());
            merge.args(["status", "--json", "--merge"]).arg(file);
            lines = Answer::new(&merge.output().unwrap()).lines;
        }
        let line = |kind: &str| lines.iter().find(|line| line["kind"] == kind);
        let Some(steps) = line("cold_start").filter(|line| line["method"] != "hold_back") else {
            let deadline = Instant::now() + STARTUP_TIMEOUT;
            while self.inspect(id, "preflight")?["next_code"] == "leader_unknown" {
                assert!(Instant::now() < deadline, "the brokers are never fenced");
                std::thread::sleep(5 * POLL_INTERVAL);
            }
            return Ok(None);
        };
        eprintln!("cold start: {steps}");
        self.scene.cluster.declare(Truth::CHANGING);
        for refill in steps["refills"].as_array().unwrap() {
            let [from, to] = ["from_dir", "dir"].map(|key| Path::new(refill[key].as_str().unwrap()));
            let _ = fs::remove_dir_all(to);
            tree::copy(from, to);
        }
        Ok(Some(line("boot_place").unwrap()["broker"] == id))
    }

    fn start_stopped_nodes(&mut self) -> Result<(), DeadEnd> {
        let mut has_waited = false;
        loop {
            self.check_started_nodes()?;
            let stopped = self.scene.cluster.ids(false);
            let Some(&first) = stopped.first() else {
                return Ok(());
            };
            for id in &stopped {
                let Scene { cluster, damaged, .. } = &mut *self.scene;
                let is_damaged = |name: &str| damaged.contains(&(*id, name.to_owned()));
                self.meters.entry(*id).or_insert_with(|| Meter::start(cluster.node(*id), is_damaged));
            }
            let mut has_started = false;
            for id in &stopped {
                has_started |= self.bring_up(*id)?;
            }
            let cluster = &mut self.scene.cluster;
            if has_started {
                has_waited = false;
            } else if !has_waited && !cluster.running_brokers().is_empty() {
                cluster.wait_until_fenced();
                has_waited = true;
            } else if cluster.nodes.iter().any(|node| node.is_gone) {
                let mut command = self.options(first);
                command.push("accept-loss".to_owned());
                self.apply(first, &command)?;
            } else {
                return Err(format!("the nodes {stopped:?} wait for other nodes for ever"));
            }
        }
    }

    /// Takes the steps for a stopped node and starts it. Returns false if other nodes must come first.
    fn bring_up(&mut self, id: u32) -> Result<bool, DeadEnd> {
        if matches!(self.operator, Operator::Kafka | Operator::Unclean) {
            return self.start(id).map(|()| true);
        }
        if std::mem::take(&mut self.scene.has_consumer_errors) {
            let summary = self.inspect(id, "verify")?;
            self.take_step(id, &summary)?;
        }
        if std::mem::take(&mut self.scene.has_recovery_unit) {
            self.run_recovery_unit(id);
        }
        let mut has_waited = false;
        loop {
            let summary = self.inspect_after_waiting(id, "preflight")?;
            let advice = summary["next_text"].as_str().unwrap_or_default();
            if self.operator == Operator::Disobedient {
                assert_eq!(summary["verdict"], "do_not_start");
            } else if self.press_key(id, &summary)? || self.take_step(id, &summary)? {
                continue;
            } else if !has_waited && advice.contains("Check again once this broker is out of the ISR") {
                self.scene.cluster.wait_until_fenced();
                has_waited = true;
                continue;
            } else if !matches!(summary["verdict"].as_str(), Some("safe_to_start" | "start_with_care")) {
                return match summary["next_code"].as_str() {
                    Some("other_replicas" | "controller_away") => Ok(false),
                    code => Err(format!(
                        "node {id} must not start, and the step for {code:?} is not possible here: {}",
                        summary["next_text"]
                    )),
                };
            }
            let has_others = self.scene.cluster.ids(false).len() > 1;
            match summary["next_code"].as_str() {
                Some("other_replicas") if has_others && self.held_back.insert(id) => {
                    return Ok(false);
                }
                Some("leader_unknown") => match self.cold_start(id)? {
                    None => continue,
                    Some(false) => return Ok(false),
                    Some(true) => {}
                },
                _ => {}
            }
            if std::mem::take(&mut self.scene.recovers_before_start) && !self.meters[&id].is_recovered {
                let mut command = self.options(id);
                command.extend(["recover"].map(str::to_owned));
                self.apply(id, &command)?;
                continue;
            }
            let is_safe = summary["verdict"] == "safe_to_start";
            self.note_account(&summary, Occasion::Verdict { is_safe });
            return self.start(id).map(|()| true);
        }
    }

    /// Runs the command of `krescue-recover.service`, whose failure stops nothing. Its output announces its losses.
    fn run_recovery_unit(&mut self, id: u32) {
        let intact = self.scene.cluster.intact();
        let line = "recover --before-start --apply --yes-to-all --json";
        let mut command = Command::new(binary());
        command.args(self.options(id)).args(line.split(' ')).envs(self.metering(id, line));
        let answer = Answer::new(&command.stdin(Stdio::null()).output().unwrap());
        eprintln!("$ krescue {line}\n{}exit {}", excerpt(&answer), answer.exit);
        for summary in answer.lines.iter().filter(|line| line["loss_account"].is_object()) {
            self.accounts.push(Account::parse(summary, Occasion::Plan, intact.clone()));
        }
    }

    fn take_step_on_running_broker(&mut self) -> Result<bool, DeadEnd> {
        for id in self.scene.cluster.running_brokers() {
            for command in ["status", "replicas"] {
                let summary = self.inspect_after_waiting(id, command)?;
                if summary["healthy"] == true
                    && let Some(code) = self.scene.missing_advice()
                {
                    self.failures.add(Check::VerdictIsTrue, format!("{command} said HEALTHY before {code}"));
                }
                let has_key = self.scene.is_under_load() && next_command(&summary).is_some();
                if has_key && self.press_key(id, &summary)? || self.take_step(id, &summary)? {
                    self.note_projection(id, &summary);
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Takes the step that `summary` names. Returns false if there is none, or if the drill has no remedy for it.
    fn take_step(&mut self, id: u32, summary: &Value) -> Result<bool, DeadEnd> {
        // The operator does not wait for a broker that is lost for good.
        let has_lost_broker = self.scene.cluster.nodes.iter().any(|node| node.is_gone);
        let election = (has_lost_broker && summary["next_code"] == "no_leader").then(|| command_in_text(summary));
        if let Some(command) = next_command(summary).or(election.flatten()).or_else(|| self.decision(id, summary)) {
            self.apply(id, &command)?;
            return Ok(true);
        }
        let code = summary["next_code"].as_str().unwrap_or_default();
        // Another last step before the start keeps its own code.
        let text = summary["next_text"].as_str().unwrap_or_default();
        if (code == "stop_producers" || text.starts_with("Stop the producers")) && self.scene.pause_flood() {
            return self.count_step(id, "stop the flood".to_owned()).map(|()| true);
        }
        // `status` prints each diagnosis with its own step.
        let diagnoses = summary["diagnoses"].as_array().into_iter().flatten();
        let mut codes = std::iter::once(code).chain(diagnoses.filter_map(|diagnosis| diagnosis["next_code"].as_str()));
        let remedies = &mut self.scene.remedies;
        let remedy_for = |code| Some((code, remedies.iter().position(|remedy| remedy.codes.contains(&code))?));
        let Some((code, index)) = codes.find_map(remedy_for) else {
            return Ok(false);
        };
        let remedy = remedies.remove(index);
        self.count_step(id, format!("the remedy for {code}"))?;
        self.scene.advice = summary["next_text"].to_string();
        self.scene.cluster.declare(Truth::CHANGING);
        (remedy.action)(self.scene);
        let running = self.scene.cluster.ids(true);
        self.started.retain(|id| running.contains(id));
        Ok(true)
    }

    /// Answers a question about the outcome of a transaction, which the application knows.
    fn decision(&mut self, id: u32, summary: &Value) -> Option<Vec<String>> {
        let (partition, question) = summary["next_text"].as_str()?.strip_prefix("Cannot salvage ")?.split_once(':')?;
        let first: i64 = question.split_once("--transaction ")?.1.split_once('=')?.0.parse().ok()?;
        let ledger = self.scene.cluster.ledger();
        let (record, _) =
            ledger.acknowledged().find(|(record, offset)| record.partition == partition && *offset == first)?;
        let outcome = if ledger.outcome(record) == Outcome::Committed { "commit" } else { "abort" };
        let mut command = self.options(id);
        command.extend(["salvage".to_owned(), partition.to_owned(), format!("--transaction={first}={outcome}")]);
        Some(command)
    }

    /// Reads the plan of `command`, and applies it.
    fn apply(&mut self, id: u32, command: &[String]) -> Result<(), DeadEnd> {
        self.count_step(id, command.join(" "))?;
        self.read_plan(id, command)?;
        self.declare_plan();
        self.run(id, command, &["--apply", "--yes-to-all", "--json"])?;
        if let Some(observer) = self.scene.cluster.observer.as_mut().filter(|_| is_limit(command)) {
            observer.declare_bounds(command);
        }
        Ok(())
    }

    fn read_plan(&mut self, id: u32, command: &[String]) -> Result<(), DeadEnd> {
        let plan = self.run(id, command, &["--json"])?;
        let has = |word: &str| command.iter().any(|other| other == word);
        self.plans.push(command.to_vec());
        if is_limit(command) {
            self.limits.push((self.accounts.len(), Instant::now()));
        }
        self.note_account(&plan, Occasion::Plan);
        if let Some(meter) = self.meters.get_mut(&id) {
            meter.is_recovered |= has("recover") && !has("--partition");
        }
        Ok(())
    }

    /// Returns the variables that count the reads of a command `line`.
    fn metering(&self, id: u32, line: &str) -> Environment {
        let is_counted = !line.split(' ').any(|word| READERS.contains(&word));
        let meter = self.meters.get(&id).filter(|_| is_counted);
        meter.map_or_default(Meter::for_krescue)
    }

    fn count_step(&mut self, id: u32, step: String) -> Result<(), DeadEnd> {
        eprintln!("step {} on node {id}: {step}", self.steps.len() + 1);
        // A step without effect leaves the same facts, so krescue names it again.
        if self.steps.contains(&(id, step.clone())) {
            return Err(format!("a step is repeated: {step}"));
        }
        let counts = |taken: &&(u32, String)| taken.0 == id || !self.scene.counts_steps_per_node;
        if self.steps.iter().filter(counts).count() == MAX_STEPS {
            return Err(format!("more than {MAX_STEPS} steps are needed"));
        }
        self.steps.push((id, step));
        Ok(())
    }

    fn note_account(&mut self, summary: &Value, occasion: Occasion) {
        let intact = self.scene.cluster.intact();
        self.accounts.push(Account::parse(summary, occasion, intact));
    }

    fn start(&mut self, id: u32) -> Result<(), DeadEnd> {
        eprintln!("starting node {id}");
        self.check_comeback(id);
        self.started.insert(id);
        self.declare_start(id);
        let node = self.scene.cluster.node(id);
        let mut meter = self.meters.remove(&id).unwrap();
        meter.has_saved_scan = self.scene.prescan.is_some() || self.operator == Operator::Late;
        node.launch_with(&[], meter.for_kafka());
        node.wait_until_up().map_err(|_| self.report_failed(id))?;
        self.declare_up();
        if let Some(fault) = self.scene.after_start.take() {
            fault(self.scene);
        }
        let passes = meter.finish();
        let text = format!("node {id}: {passes:?}");
        eprintln!("{text}");
        let is_slower = passes.is_slower() || self.scene.prescan.is_some() && !passes.skips_most();
        if self.follows_advice() && !self.scene.has_disk_errors && is_slower {
            self.failures.add(Check::IsNotSlower, text);
        }
        Ok(())
    }

    fn check_started_nodes(&mut self) -> Result<(), DeadEnd> {
        let nodes = self.scene.cluster.nodes.iter();
        let failed = nodes.filter(|node| !node.is_gone && (node.has_failed() || !node.is_running()));
        match failed.map(|node| node.id).find(|id| self.started.contains(id)) {
            Some(id) => Err(self.report_failed(id)),
            None => Ok(()),
        }
    }

    fn report_failed(&mut self, id: u32) -> DeadEnd {
        let errors = self.scene.cluster.node(id).errors();
        if self.follows_advice() {
            let text = format!("node {id} failed, although the verdict allowed the start");
            self.failures.add(Check::VerdictIsTrue, text);
        }
        format!("node {id} failed after its start:\n{errors}")
    }

    fn options(&mut self, id: u32) -> Vec<String> {
        options(&mut self.scene.cluster, id)
    }

    fn inspect(&mut self, id: u32, command: &str) -> Result<Value, DeadEnd> {
        let options = self.options(id);
        self.run(id, &options, &[command, "--json"])
    }

    /// Runs krescue and returns its last line.
    fn run(&self, id: u32, words: &[String], more: &[&str]) -> Result<Value, DeadEnd> {
        let folder = &self.scene.cluster.folder;
        let mut command = Command::new(binary());
        command.args(words).args(more).stdin(Stdio::null());
        command.envs(self.metering(id, &format!("{} {}", words.join(" "), more.join(" "))));
        command.current_dir(folder).env("XDG_STATE_HOME", folder);
        let answer = Answer::new(&command.output().unwrap());
        let line = format!("krescue {} {}", words.join(" "), more.join(" "));
        eprintln!("$ {line}\n{}exit {}", excerpt(&answer), answer.exit);
        match answer.lines.last() {
            Some(summary) if matches!(answer.exit, 0 | 3) => Ok(summary.clone()),
            _ => Err(format!("`{line}` ended with exit code {}", answer.exit)),
        }
    }
}

/// Checks whether `command` limits the retention of a topic that fills the volume.
fn is_limit(command: &[String]) -> bool {
    ["retention", FLOOD, "--set"].iter().all(|word| command.iter().any(|arg| arg.starts_with(word)))
}

fn next_command(summary: &Value) -> Option<Vec<String>> {
    // krescue asks whether a file or a topic's records may go. The operator agrees, and runs the command in the question.
    if summary["next_command"].is_null() && matches!(summary["next_code"].as_str(), Some("other_files" | "name_topic"))
    {
        return command_in_text(summary);
    }
    serde_json::from_value(summary["next_command"].clone()).unwrap()
}

fn command_in_text(summary: &Value) -> Option<Vec<String>> {
    let (_, command) = summary["next_text"].as_str()?.split_once("run: krescue ")?;
    shlex::split(command)
}

/// Returns the global options that stand for being logged in on the host of node `id`.
pub(super) fn options(cluster: &mut Cluster, id: u32) -> Vec<String> {
    let version = cluster.kafka.version.clone();
    let node = cluster.node(id);
    let [config, state] = [node.config(), node.folder.join("state")].map(|path| path.display().to_string());
    let options = ["--config", &config, "--kafka-version", &version, "--state-dir", &state];
    let login = cluster.login.iter().map(|file| format!("--command-config={}", file.display()));
    options.map(str::to_owned).into_iter().chain(login).collect()
}

/// Returns the lines of an answer that an operator reads: all but the inventory and the harmless notes.
fn excerpt(answer: &Answer) -> String {
    let is_read = |line: &&str| {
        serde_json::from_str::<Value>(line).map_or(true, |line| match line["kind"].as_str() {
            Some("finding") => line["severity"] != "routine",
            kind => matches!(kind, Some("summary" | "status" | "range")),
        })
    };
    answer.text.split_inclusive('\n').filter(is_read).collect()
}
