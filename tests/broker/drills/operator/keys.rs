//! The steps of the operator who uses the dashboard.

use std::process::Command;

use serde_json::Value;
use test_support::real_kafka::krescue::Answer;

use super::{DeadEnd, Operator, Shift, binary, next_command};
use crate::drills::dashboard::Dashboard;
use crate::drills::judge::{Check, Unavoidable};

/// The most keys that may free a running broker without a loss.
const MAX_KEYS: usize = 6;
/// The commands that change a running cluster. They start no job.
const CLUSTER_COMMANDS: [&str; 5] = ["balance", "quota", "retention", "delete-records", "move"];

impl Shift<'_> {
    /// Lets the dashboard operator take the step on its screen. Returns false if the screen names no key.
    ///
    /// The judge needs offsets, which a screen may shorten. It gets them from `summary` and the plan of its command, so
    /// the dashboard must agree with both.
    pub(super) fn press_key(&mut self, id: u32, summary: &Value) -> Result<bool, DeadEnd> {
        if self.operator != Operator::Dashboard {
            return Ok(false);
        }
        let options = self.options(id);
        let command = next_command(summary);
        let is_running = self.scene.cluster.node(id).is_running();
        let metering = self.metering(id, &command.as_deref().unwrap_or_default().join(" "));
        let mut dashboard = Dashboard::open(&binary(), &options, metering, is_running);
        let key = dashboard.key();
        if dashboard.verdict.is_some_and(|verdict| summary["verdict"] != verdict) || key.is_some() != command.is_some()
        {
            return Err("the dashboard and preflight disagree".to_owned());
        }
        let (Some(key), Some(command)) = (key, command) else {
            dashboard.quit();
            return Ok(false);
        };
        self.count_step(id, dashboard.next.clone())?;
        self.read_plan(id, &command)?;
        let before = jobs(&options).len();
        let changes = key.starts_with(':').then(|| temporary_changes(&options));
        let keys = dashboard.apply(&key);
        if is_running && self.scene.unavoidable == Unavoidable::Nothing && keys > MAX_KEYS {
            self.failures.add(Check::Ends, format!("a step without a loss took {keys} keys"));
        }
        if let Some(changes) = changes {
            // The banner can change for other reasons before the step is done.
            self.scene.cluster.wait_until("the change is kept", |_| temporary_changes(&options) < changes);
            dashboard.wait_for_another_step();
        } else if command.iter().any(|word| CLUSTER_COMMANDS.contains(&word.as_str())) {
            dashboard.close_result();
        } else {
            self.scene.cluster.wait_until("the job has ended", |_| {
                let jobs = jobs(&options);
                jobs.len() > before && jobs.iter().all(|job| job["state"] != "running")
            });
        }
        dashboard.quit();
        let is_done = |job: &Value| job["state"] == "done" || job["state"] == "done_but_left";
        match jobs(&options).into_iter().find(|job| !is_done(job)) {
            Some(job) => Err(format!("a job did not finish: {job}")),
            None => Ok(true),
        }
    }
}

fn jobs(options: &[String]) -> Vec<Value> {
    let mut command = Command::new(binary());
    let output = command.args(options).args(["jobs", "--json"]).output();
    let mut lines = Answer::new(&output.unwrap()).lines;
    lines.retain(|line| line["kind"] == "job");
    lines
}

fn temporary_changes(options: &[String]) -> usize {
    let mut command = Command::new(binary());
    let output = command.args(options).args(["status", "--json"]).output();
    let lines = Answer::new(&output.unwrap()).lines;
    lines[0]["in_force"].as_array().unwrap().len()
}
