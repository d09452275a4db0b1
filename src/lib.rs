//! Inspects, recovers, truncates and cleans up the log dirs of a Kafka broker, without Kafka and without a JVM.
//!
//! This library is the engine of the `krescue` command. Its default recovery leaves the same bytes as Kafka's own.
//!
//! # The flow
//!
//! 1. **Inspect.** A scan decodes the files, and reports what is wrong with them as [`log::Finding`]s.
//!    Nothing changes, and damage is a result, not an `Err`.
//! 2. **Plan.** [`plan`] turns the findings into steps that name every byte they would change.
//!    [`engine::start_plan`] does both for whole log dirs.
//! 3. **Apply.** [`engine::PlanStore`] stores the plan under its hash, and [`engine::start_job`] applies it in a
//!    process of its own. Deleted data goes to a quarantine, so that the plan can be undone.
//!
//! The items on these pages keep working from one release to the next. A type that is marked non-exhaustive can get
//! more fields or variants. A type that a signature names without a link is internal, and can change.
//!
//! # Scan a log dir
//!
//! Both examples run on the crashed broker that [`demo::write_crashed`] unpacks.
//!
//! ```
//! use krescue::engine::{PlanSpec, Reading, start_plan};
//! use krescue::log::FindingCode;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let folder = tempfile::tempdir()?;
//! let broker = krescue::demo::write_crashed(folder.path())?;
//!
//! let mut spec = PlanSpec::new(broker.log_dirs, broker.kafka_version, broker.now);
//! spec.reading = Reading::Everything;
//! let scan = start_plan(spec)?.join()?.plan;
//!
//! let mut corrupt = Vec::new();
//! for partition in scan.partitions() {
//!     for finding in &partition.findings {
//!         println!("{}: {}", partition.dir_name, finding.text);
//!         if finding.code == FindingCode::CrcMismatch {
//!             corrupt.push(partition.dir_name.as_str());
//!         }
//!     }
//! }
//! assert!(corrupt.contains(&"payments-1"));
//! # Ok(())
//! # }
//! ```
//!
//! # Plan a recovery
//!
//! Where Kafka would delete valid records, the plan waits for a decision instead.
//!
//! ```
//! use krescue::engine::{PlanSpec, start_plan};
//! use krescue::plan::Verdict;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let folder = tempfile::tempdir()?;
//! let broker = krescue::demo::write_crashed(folder.path())?;
//!
//! let spec = PlanSpec::new(broker.log_dirs, broker.kafka_version, broker.now);
//! let plan = start_plan(spec)?.join()?.plan;
//!
//! let mut records_at_risk = 0;
//! for partition in plan.partitions() {
//!     match &partition.verdict {
//!         Verdict::Ask(decision) => records_at_risk += decision.lost_records.unwrap_or(0),
//!         _ => println!("{}: {} steps", partition.dir_name, partition.steps.len()),
//!     }
//! }
//! assert_eq!(records_at_risk, 205);
//! # Ok(())
//! # }
//! ```
//!
//! # Layers
//!
//! `tests/it/architecture` checks the code against this table. Each row names only earlier rows. Within `cli`, only the
//! commands that open the dashboard may use `dashboard`.
//!
//! | Layer | Job | May use |
//! |---|---|---|
//! | `terms` | Offsets, positions, epochs and other numbers as types | nothing |
//! | `format` | Decodes and encodes Kafka's files. No I/O, and no panic on any input | terms |
//! | `disk` | Reads and changes files. Kafka's change only through `Storage` | terms, format |
//! | `log` | Checks one partition from the bytes that it is given | terms, format |
//! | `metadata` | Builds the KRaft metadata image | terms, format |
//! | `plan` | Decides. The same inputs give the same plan | terms, format, log, metadata |
//! | `mirror` | Models MirrorMaker 2. A check without its facts is reported as skipped | terms, format |
//! | `demo` | Unpacks the demo data into a given folder | terms, format, disk, log |
//! | `engine` | Reads log dirs, and stores and applies plans | terms, format, disk, log, metadata, plan, mirror |
//! | `client` | Speaks the Kafka protocol and validates every response | terms, format |
//! | `observe` | Watches server logs, processes and the cluster. Decides nothing | terms, format, log, client, mirror |
//! | `settings` | Reads the environment and the configuration files | terms, format, plan |
//! | `context` | The settings and the clock of one run, and the error that it can end with | terms, format, engine, client, settings |
//! | `check` | Gives the problems, the verdict and the health from plain values. No I/O, and no clock | terms, format, log, metadata, plan, observe |
//! | `route` | Chooses the steps back to a broker that serves. No I/O, and no clock | terms, format, log, plan, observe, check |
//! | `present` | View models and text for both front ends. It decides nothing. No I/O | terms, format, log, metadata, plan, mirror, engine (events), observe, check, route |
//! | `host` | Finds and opens a broker, connects to its cluster, and reads each fact on first use | all that `engine` uses, engine, demo, client, observe, settings, context, check, present |
//! | `ops` | The use cases and their safety rules. No printing, no prompts | all that `host` uses, route, host |
//! | `dashboard` | The state, the keys and the view of each pane and form. No I/O | terms, log, metadata, plan, mirror, engine (events), observe, check, route, present |
//! | `dashboard::run` | The event loop: threads and channels over `ops` | all that `ops` uses, ops |
//! | `cli` | Arguments, prompts, and text and JSON output | all that `ops` uses, ops |

#![cfg_attr(feature = "testing", expect(private_interfaces, reason = "the tests need only some variants of an enum"))]
#![cfg_attr(
    not(feature = "testing"),
    warn(missing_docs),
    expect(unreachable_pub, reason = "the module `testing` exports these items")
)]

mod check;
pub mod cli;
mod client;
mod context;
mod dashboard;
pub mod demo;
mod disk;
pub mod engine;
mod format;
mod host;
pub mod log;
mod metadata;
mod mirror;
mod observe;
mod ops;
pub mod plan;
mod present;
mod route;
mod settings;
pub mod terms;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod testing;

#[cfg(test)]
#[path = "../tests/reference/tables.rs"]
mod reference;
