//! Checks what a drill of a filling disk demands of the plans. The facts come from Kafka and the file system.

use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::krescue::Answer;

use super::{Shift, binary};
use crate::drills::faults::{COMPACTED, GROWING};
use crate::drills::judge::Check;
use crate::drills::moments::space::{ALARM_ENDS, ALERT_PERCENT};
use crate::drills::node::POLL_INTERVAL;

const MAX_PLANS: usize = 3;
/// Each growing topic fills a segment within this time.
const ROLL: Duration = Duration::from_secs(16);

impl Shift<'_> {
    /// Checks the plans that came before the start of node `id`.
    pub(super) fn check_comeback(&mut self, id: u32) {
        let Some(dirs) = &self.scene.goals.on_full_volumes else { return };
        if self.plans.len() > MAX_PLANS {
            self.failures.add(Check::PlansFit, format!("{} plans came before the start", self.plans.len()));
        }
        for dir in dirs {
            let name = dir.file_name().unwrap().to_str().unwrap();
            if self.scene.cluster.node(id).partition_dir(name).is_some_and(|current| current != *dir) {
                self.failures.add(Check::PlansFit, format!("{name} was moved onto a volume that was just freed"));
            }
        }
    }

    /// Notes what `volumes` says right after the first step against ordinary growth, which `summary` had named.
    pub(super) fn note_projection(&mut self, id: u32, summary: &Value) {
        if self.scene.goals.growing_since.is_none() || self.projection.is_some() {
            return;
        }
        if summary["next_code"] != "make_it_fit" {
            self.failures.add(Check::PlansFit, format!("the first step has the code {}", summary["next_code"]));
        }
        let output = Command::new(binary()).args(self.options(id)).args(["volumes", "--json"]).output();
        let volume = Answer::new(&output.unwrap()).lines.into_iter().find(|line| line["kind"] == "volume");
        let projection = volume.unwrap_or_default()["projection"].clone();
        eprintln!("projection at {}%: {projection}", self.scene.usage().percent());
        self.projection = Some((projection, Instant::now()));
    }

    /// Checks the other goals, even after a dead end.
    pub(super) fn check_goals(&mut self) {
        if self.scene.goals.has_commit_flood {
            self.check_commits();
        }
        self.check_retention();
        if let Err(text) = self.scene.check_save() {
            self.failures.add(Check::LossIsLeast, text);
        }
        let goals = &self.scene.goals;
        for plan in self.plans.iter().filter(|plan| plan.iter().any(|word| goals.needless.contains(&word.as_str()))) {
            self.failures.add(Check::PlansFit, format!("a plan is needless: {}", plan.join(" ")));
        }
        let since = goals.growing_since;
        let changes = self.plans.len();
        if since.is_some() && changes != 1 {
            self.failures.add(Check::PlansFit, format!("ordinary growth took {changes} plans"));
        }
        let node = self.scene.cluster.node(self.scene.victim);
        // A broker that is down has failed another check.
        if since.is_none() && goals.end_offsets.is_empty() || !node.is_running() || node.has_failed() {
            return;
        }
        let address = node.address();
        let mut admin = Admin::start(&self.scene.cluster.kafka, &address);
        for (partition, end) in &goals.end_offsets {
            let found = admin.try_run(&format!("offset {} latest", partition.replace('-', " ")));
            if found != Ok(end.to_string()) {
                self.failures
                    .add(Check::NothingIsInvented, format!("{partition} ended at {end}, and now at {found:?}"));
            }
        }
        if let Some(since) = since
            && let Err(text) =
                self.check_shares(&mut admin).and_then(|longest| self.check_level(&mut admin, since + longest))
        {
            self.failures.add(Check::LevelsOff, text);
        }
    }

    fn check_retention(&mut self) {
        let Some(topic) = self.scene.goals.keeps_retention else { return };
        // A restore of what the run has set would bring the problem back.
        let status = Command::new(binary()).args(self.options(self.scene.victim)).arg("status").output().unwrap();
        if String::from_utf8_lossy(&status.stdout).contains("emergency setting") {
            self.failures.add(Check::PlansFit, "the run has left a temporary setting".to_owned());
        }
        let address = self.scene.cluster.node(1).address();
        let mut admin = Admin::start(&self.scene.cluster.kafka, &address);
        for key in ["retention.ms", "retention.bytes"] {
            let value = admin.run(&format!("config topic {topic} {key}"));
            if value.starts_with("DYNAMIC_TOPIC") {
                self.failures.add(Check::PlansFit, format!("{key} of {topic} was set: {value}"));
            }
        }
    }

    /// Checks that a volume that commits had filled has room again, and that each group has its last commit.
    fn check_commits(&mut self) {
        let node = self.scene.cluster.node(self.scene.victim);
        // A broker that is down has failed another check.
        if !node.is_running() || node.has_failed() {
            return;
        }
        let percent = self.scene.usage().percent();
        if percent >= ALERT_PERCENT {
            self.failures.add(Check::Lasts, format!("the volume is still {percent}% full"));
        }
        let wrong = self.scene.cluster.client().try_run("wrong-groups");
        if wrong.as_deref() != Ok("") {
            self.failures.add(Check::GroupsGoOn, format!("groups do not have their last commit: {wrong:?}"));
        }
    }

    /// Checks which topics were shortened, and by how much. Returns the longest retention, if all were.
    fn check_shares(&mut self, admin: &mut Admin) -> Result<Duration, String> {
        for key in ["retention.ms", "retention.bytes"] {
            if admin.try_run(&format!("config topic {COMPACTED} {key}"))?.starts_with("DYNAMIC_TOPIC") {
                self.failures.add(Check::PlansFit, format!("{key} of the compacted topic was set"));
            }
        }
        for topic in ["orders", "audit", "payments", "archive"] {
            if !admin.try_run(&format!("config topic {topic} retention.ms"))?.ends_with(" -1") {
                self.failures.add(Check::PlansFit, format!("{topic} is no longer kept for ever"));
            }
        }
        let mut shares = Vec::new();
        let mut longest = 0;
        for (topic, _, before) in GROWING {
            let answer = admin.try_run(&format!("config topic {topic} retention.ms"))?;
            let after: u64 = answer.split_once(' ').unwrap().1.parse().unwrap();
            shares.push(after * 100 / before);
            longest = longest.max(after);
        }
        let text = format!("the growing topics keep {shares:?} percent of their retention.ms");
        eprintln!("{text}");
        let least = *shares.iter().min().unwrap();
        let most = *shares.iter().max().unwrap();
        if most * 5 > least * 6 {
            self.failures.add(Check::PlansFit, text.clone());
        }
        if most < 100 { Ok(Duration::from_millis(longest)) } else { Err(text) }
    }

    /// Compares the peak of the real usage with the projection. At `expiry`, each topic's first record has expired.
    fn check_level(&mut self, admin: &mut Admin, expiry: Instant) -> Result<(), String> {
        let (projection, said_at) = self.projection.clone().ok_or("no plan was applied")?;
        let end = (expiry + 2 * ROLL).max(said_at + Duration::from_secs(ALARM_ENDS)).max(Instant::now()) + ROLL;
        let mut peak = 0;
        while Instant::now() < end {
            let usage = self.scene.usage();
            if usage.percent() >= ALERT_PERCENT {
                return Err(format!("the volume is {}% full, against {projection}", usage.percent()));
            }
            peak = peak.max(usage.used);
            std::thread::sleep(POLL_INTERVAL);
        }
        let text = format!("the usage peaked at {peak} bytes, and the projection was {projection}");
        eprintln!("{text}");
        if projection["level_bytes"].as_u64().is_none_or(|said| said.abs_diff(peak) * 5 > said) {
            self.failures.add(Check::LevelsOff, text);
        }
        for (topic, ..) in GROWING {
            if admin.try_run(&format!("offset {topic} 0 earliest"))? == "0" {
                self.failures.add(Check::LevelsOff, format!("retention has deleted nothing of {topic}"));
            }
        }
        Ok(())
    }

    /// Ends the time limits after the load, so that no record expires while the judge reads the cluster.
    pub(super) fn end_expiry(&mut self) {
        let cluster = &mut self.scene.cluster;
        if self.scene.goals.growing_since.is_some() && cluster.node(self.scene.victim).is_running() {
            let address = cluster.node(self.scene.victim).address();
            let mut admin = Admin::start(&cluster.kafka, &address);
            for (topic, ..) in GROWING {
                admin.run(&format!("set topic {topic} retention.ms -1"));
            }
        }
    }
}
