//! Runs one drill in its own namespaces, and reports its result.

use std::fs::{self, File};
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use serde_json::json;
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::{Kafka, target};

use super::base;
use super::cluster::{Shape, client_jar};
use super::faults::Scene;
use super::judge::{Check, Evidence, Judgement, judge};
use super::moments::{Observer, Tally};
use super::node::Node;
use super::operator::{Operator, Shift, options};

/// What a fault does if Kafka is simply started. Checking it shows that the fault is real.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Harm {
    Nothing,
    /// Acknowledged records are gone.
    Loss,
    /// The same, unless the controller happens to fence broker 2 last, and so elects it.
    LossUnless2Leads,
    /// The cluster does not get healthy, or a consumer gets stuck.
    Outage,
    /// One of those two, depending on a race in Kafka.
    LossOrOutage,
    /// The volume stays nearly full, or fills up.
    FullDisk,
    /// A group skips records.
    Gap,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Drill {
    /// The module path of its tests.
    pub(super) module: &'static str,
    pub(super) shape: Shape,
    pub(super) harm: Harm,
    pub(super) fault: fn(&mut Scene),
}

/// A finished run.
#[derive(Debug)]
pub(super) struct Report {
    pub(super) evidence: Evidence,
    pub(super) judgement: Judgement,
    last_fenced: Option<u32>,
    moments: Option<Tally>,
}

impl Drill {
    /// Runs the test `run`, which is named after an operator and a release, such as `commands_4_4_0`.
    pub(super) fn test(self, run: &str) {
        let (operator, version) = run.split_once('_').unwrap();
        let operator = match operator {
            "commands" => Operator::Commands,
            "late" => Operator::Late,
            "dashboard" => Operator::Dashboard,
            "route" => Operator::Route,
            "runbook" => Operator::Runbook,
            "kafka" => Operator::Kafka,
            "unclean" => Operator::Unclean,
            _ => panic!("no operator is named {operator}"),
        };
        self.run(run, operator, &version.replace('_', "."), |report| {
            if operator == Operator::Kafka {
                self.check_harm(&report);
            } else if operator == Operator::Unclean {
                let failed = report.judgement.failures.checks();
                assert!(failed.contains(&Check::LossIsLeast) && !failed.contains(&Check::Ends), "{failed:?}");
            } else {
                assert_eq!(report.judgement.failures.checks(), []);
            }
        });
    }

    /// Runs the calling test, which is named `run`, again in new namespaces. There it runs the drill and `check`.
    pub(super) fn run(self, run: &str, operator: Operator, version: &str, check: impl Fn(Report)) {
        // The jars come from the network, which the namespace does not have.
        let kafka = Kafka::resolve(version);
        client_jar(&kafka);
        let seed = std::env::var("KRESCUE_SEED").map_or(1, |text| text.parse::<u64>().unwrap());
        let test = format!("drills::{}::{run}", self.name());
        let label = format!("{}.{run}.{seed}", self.name().replace("::", "."));
        if !isolation::is_inside() {
            return run_in_namespaces(&test, seed, &label);
        }
        let begin = Instant::now();
        let cluster = base::restore(&kafka, self.shape, &folder("work", &label).join("cluster"));
        // Every operator meets the same fault, and each drill and release another one.
        let salt = crc32c::crc32c(format!("{} {version}", self.name()).as_bytes());
        let mut scene = Scene::new(cluster, seed << 32 | u64::from(salt));
        scene.is_late = matches!(operator, Operator::Late | Operator::Route);
        if operator == Operator::Late {
            observe(&mut scene, &label);
        }
        (self.fault)(&mut scene);
        scene.await_late_operator();
        eprintln!("faults:\n  {}", scene.faults.join("\n  "));
        let (report, steps) = play(&mut scene, operator);
        let Judgement { failures, lost, unreachable } = &report.judgement;
        for (check, texts) in &failures.0 {
            eprintln!("failed check {check:?}:\n  {}", texts.join("\n  "));
        }
        let failed: Vec<_> = failures.0.keys().map(|failure| format!("{failure:?}")).collect();
        let result = json!({
            "drill": self.name(), "run": run, "seed": seed, "faults": scene.faults.len(), "steps": steps,
            "lost": lost, "unreachable": unreachable, "failed": failed, "seconds": begin.elapsed().as_secs(),
            "moments": report.moments,
        });
        fs::write(folder("results", &label), result.to_string()).unwrap();
        check(report);
    }

    /// Returns the name below `drills`, such as `damage::flipped_bits`.
    fn name(self) -> &'static str {
        self.module.split_once("drills::").unwrap().1
    }

    fn check_harm(self, report: &Report) {
        let judgement = &report.judgement;
        let failed = judgement.failures.checks();
        let harm = match judgement.lost {
            _ if self.harm == Harm::FullDisk && failed.contains(&Check::Lasts) => Harm::FullDisk,
            _ if failed.contains(&Check::Ends) => Harm::Outage,
            _ if failed.contains(&Check::GroupsGoOn) => Harm::Gap,
            0 => Harm::Nothing,
            _ => Harm::Loss,
        };
        let is_either = self.harm == Harm::LossOrOutage && matches!(harm, Harm::Loss | Harm::Outage);
        let expected = match self.harm {
            Harm::LossUnless2Leads if report.last_fenced.unwrap() == 2 => Harm::Nothing,
            Harm::LossUnless2Leads => Harm::Loss,
            harm => harm,
        };
        assert!(is_either || harm == expected, "the harm is {harm:?}");
    }
}

/// Opens a dashboard on the victim's host.
fn observe(scene: &mut Scene, label: &str) {
    let cluster = &mut scene.cluster;
    for node in &mut cluster.nodes {
        node.keeps_log = true;
    }
    let timeline = folder("timelines", &format!("{label}.txt"));
    let node = cluster.node(scene.victim);
    let dirs = node.log_dirs().into_iter().chain([node.metadata_log()]).collect();
    let observer = Observer::new(scene.victim, options(cluster, scene.victim), dirs, timeline);
    cluster.observer.insert(observer).open_early();
}

/// Lets the operator work, and judges the outcome. Also returns the number of steps.
fn play(scene: &mut Scene, operator: Operator) -> (Report, usize) {
    let intact = scene.cluster.intact();
    let mut shift = Shift::new(scene, operator);
    let end = shift.work();
    let end = shift.outlast_load(end);
    let Shift { steps, accounts, mut failures, moments, .. } = shift;
    if let Some(code) = scene.missing_advice() {
        failures.add(Check::VerdictIsTrue, format!("krescue has never named {code}"));
    }
    // A restart loop goes on emptying segments until the operator confirms its stop.
    let at_confirmation =
        accounts.first().filter(|_| operator == Operator::Route).map(|account| account.intact.clone());
    let intact = at_confirmation.unwrap_or(intact);
    if end.is_ok() && scene.rebalances_leaders {
        scene.cluster.client().run("elect-preferred");
    }
    let end = end.and_then(|()| scene.cluster.resume_traffic());
    let evidence = Evidence {
        reading: scene.cluster.read(end.is_ok()),
        ledger: scene.cluster.ledger(),
        accounts,
        intact,
        unavoidable: scene.unavoidable,
    };
    if let Err(text) = end {
        failures.add(Check::Ends, text);
    }
    let mut judgement = judge(&evidence);
    for (check, texts) in failures.0 {
        judgement.failures.0.entry(check).or_default().extend(texts);
    }
    let report =
        Report { evidence, judgement, moments, last_fenced: scene.cluster.nodes.iter().find_map(Node::last_fenced) };
    (report, steps.len())
}

/// Returns the path `label` in one of the drills' folders.
pub(super) fn folder(kind: &str, label: &str) -> PathBuf {
    let parent = target().join("kafka/drills").join(kind);
    fs::create_dir_all(&parent).unwrap();
    parent.join(label)
}

pub(super) fn run_in_namespaces(test: &str, seed: u64, label: &str) {
    // Brokers that wait for the CPU miss their heartbeats, which would be a further fault.
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _alone = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let mut command = isolation::test_command(test);
    let work = folder("work", label);
    let result = folder("results", label);
    let _ = fs::remove_dir_all(&work);
    let _ = fs::remove_file(&result);
    fs::create_dir(&work).unwrap();
    let transcript = File::create(work.join("transcript")).unwrap();
    command.stdout(transcript.try_clone().unwrap()).stderr(transcript);
    let status = command.status();
    let status = status.unwrap_or_else(|error| panic!("a drill needs unshare of util-linux: {error}"));
    let transcript = fs::read_to_string(work.join("transcript")).unwrap();
    assert!(
        status.success() && result.exists(),
        "{transcript}\nThe drill failed with seed {seed}. Its files are in {}. This repeats it:\n  \
         KRESCUE_SEED={seed} cargo test --test broker -- --exact {test}",
        work.display()
    );
    eprintln!("{}", fs::read_to_string(result).unwrap());
    if std::env::var_os("KRESCUE_KEEP").is_none() {
        fs::remove_dir_all(work).unwrap();
    }
}
