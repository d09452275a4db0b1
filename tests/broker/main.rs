//! Tests against real Kafka brokers. Kafka and krescue recover the same log dirs, and the results must be equal.
//!
//! Run them with `cargo test --test broker`. Kafka's jars are downloaded from Maven Central into
//! `target/kafka/VERSION`. Java 25 and `mvn` are required; without them every test fails with a message that says so.
//!
//! | Variable | Meaning |
//! |---|---|
//! | `KRESCUE_SEED` | The seed of the damage. A failing run prints it. |
//! | `KRESCUE_ROUNDS` | The number of rounds of damage, each with the next seed. The default is 1. |
//! | `KRESCUE_LOGS` | The number of seeded logs in `compaction::oracle`. The default is 100, and the minimum is 12. |
//! | `KRESCUE_DAMAGE` | Comma-separated words. Only kinds of damage with one in their name are used, so they coincide often. |
//! | `KRESCUE_SOURCE` | A folder with crashed brokers to reuse instead of making new ones. A failing run prints it. |
//! | `KRESCUE_FRESH` | If set, `partial_plans` and `kills` crash a new broker instead of using `tests/golden/crashed`. |
//! | `KRESCUE_BINARY` | The binary for `recovery_equivalence`, `compaction`, the drills and the tests with systemd, such as an installed one. |
//! | `KRESCUE_KEEP` | If set, the files of a successful run are kept too. |

mod active_segments;
mod announced;
mod broker_operations;
mod cluster_recovery;
mod compaction;
mod decisions;
mod dedicated_controllers;
mod demo;
mod demo_broker;
mod demo_cluster;
mod demo_mirror;
mod drills;
mod export;
mod full_disk;
mod growable_volume;
mod half_truncated;
mod hand_over;
mod kills;
mod lagging_mirror;
mod least_loss;
mod live;
mod logins;
mod metadata_image;
mod metadata_repair;
mod metrics;
mod mirroring;
mod older_kafka;
mod partial_plans;
mod preflight;
mod preflight_cluster;
mod preflight_host;
mod preflight_metadata;
mod process_crash;
mod quickstart;
mod recovery_equivalence;
mod reference_loader;
mod relocating;
mod restarts;
mod retention_advice;
mod retention_verdicts;
mod safety;
mod salvaging;
mod set_aside;
mod stalled_disk;
mod start_during_apply;
mod start_stop;
mod storage_format;
mod systemd;
mod truncating;
mod unattended;
mod undecided;
mod watch;
mod watch_accuracy;
mod watch_without_log;
