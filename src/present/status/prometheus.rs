//! Formats a status as Prometheus metrics. An unknown value is left out, never written as 0.
//!
//! The names and help texts in this file become the table of metrics in `docs/reference.md`.

use std::fmt::Write as _;

use super::{BrokerStatus, ShutdownState};
use crate::check::verdict::VerdictLabel;
use crate::plan::volumes::Pressure;
use crate::present::facts::BrokerRunState;
use crate::present::prescan::CrashCost;
use crate::terms::Timestamp;
use crate::terms::printable::printable;

/// The broker that the metrics describe, and when they were taken.
#[derive(Debug)]
pub(crate) struct MetricsSubject<'a> {
    pub(crate) node_id: Option<i32>,
    pub(crate) cluster_id: Option<&'a str>,
    pub(crate) broker_state: BrokerRunState,
    pub(crate) now: Timestamp,
    pub(crate) crash_costs: Vec<CrashCost>,
    pub(crate) volumes: Vec<Pressure>,
}

pub(crate) fn metrics(status: &BrokerStatus, subject: &MetricsSubject<'_>) -> String {
    let mut gauges = Gauges {
        labels: format!(
            "node_id=\"{}\",cluster_id=\"{}\"",
            subject.node_id.map_or_default(|id| id.to_string()),
            escape(subject.cluster_id.unwrap_or_default())
        ),
        text: String::new(),
    };
    let running = match subject.broker_state {
        BrokerRunState::Running { .. } => Some(true),
        BrokerRunState::Down => Some(false),
        BrokerRunState::Unknown { .. } => None,
    };
    gauges.add("broker_running", "Whether a broker is running on the log dirs.", running);
    // The `verdict` metric uses one label value for both HEALTHY and UNKNOWN, so this gauge tells them apart.
    let is_healthy = (running == Some(true)).then_some(status.label == VerdictLabel::Healthy);
    gauges.add("broker_healthy", "Whether the verdict on the running broker is HEALTHY.", is_healthy);
    gauges.add_labeled(
        "verdict",
        "The verdict on the broker, as a label.",
        [(label("verdict", &status.label.json_name()), Some(1))],
    );
    let counts = &status.preflight;
    let by_severity =
        [("fatal", counts.fatal), ("loss", counts.loss), ("warning", counts.warning), ("routine", counts.routine)];
    gauges.add_labeled(
        "preflight_findings",
        "The number of preflight findings, by severity.",
        by_severity.map(|(severity, count)| {
            // Unreadable files may hold any number of findings, so 0 is not known then.
            let is_known = count > 0 || status.unreadable.is_empty();
            (label("severity", severity), is_known.then_some(count))
        }),
    );
    gauges.add(
        "crash_cost_bytes",
        "The bytes that startup scans after a crash: one that happened, or one that happens now.",
        status.crash_cost_bytes,
    );
    gauges.add(
        "unreadable_log_dirs",
        "The number of log dirs that krescue's user cannot read completely.",
        Some(status.unreadable.len() as u64),
    );
    gauges.add(
        "undecided_asks",
        "The number of partitions that need a decision, because Kafka would delete valid records.",
        status.undecided_asks,
    );
    add_saved_scans(&mut gauges, subject);
    add_startup(&mut gauges, status);
    add_projections(&mut gauges, &subject.volumes);
    gauges.add_labeled(
        "log_dir_unclean",
        "Whether a log dir lacks the clean shutdown marker. It always does while the broker is running.",
        status.dirs.iter().map(|dir| {
            let is_known = dir.state != ShutdownState::Unreadable;
            let is_unclean = dir.state == ShutdownState::Unclean;
            (label("dir", &dir.dir), is_known.then_some(is_unclean))
        }),
    );
    gauges.add(
        "status_timestamp_seconds",
        "When this file was written, in seconds since 1970.",
        Some(subject.now.0 / 1000),
    );
    gauges.text
}

fn add_saved_scans(gauges: &mut Gauges, subject: &MetricsSubject<'_>) {
    let dirs = subject.crash_costs.iter().map(|cost| (label("dir", &cost.dir.to_string_lossy()), cost));
    gauges.add_labeled(
        "prescan_unscanned_bytes",
        "The unflushed bytes of a log dir that no saved scan covers.",
        dirs.clone().map(|(dir, cost)| (dir, Some(cost.unscanned_bytes()))),
    );
    gauges.add_labeled(
        "prescan_age_seconds",
        "The time since the last pass of krescue prescan over a log dir.",
        dirs.map(|(dir, cost)| (dir, cost.saved_scan.map(|scan| scan.age_seconds(subject.now)))),
    );
}

/// Adds the forecast of each volume that Kafka is writing to (`is_served`).
fn add_projections(gauges: &mut Gauges, volumes: &[Pressure]) {
    let mut add = |name, help, value: fn(&Pressure) -> Option<u64>| {
        let dirs = volumes.iter().filter(|volume| volume.is_served).flat_map(|volume| {
            volume.dirs.iter().map(move |dir| (label("dir", &dir.to_string_lossy()), value(volume)))
        });
        gauges.add_labeled(name, help, dirs);
    };
    add("volume_write_bytes_per_second", "The writes to the volume of a log dir.", |volume| Some(volume.bytes_per_s()));
    add("volume_full_in_seconds", "The projected time until the volume is full.", Pressure::full_in);
    add("volume_level_bytes", "The usage at which the volume levels off.", |volume| {
        volume.forecast.outlook.level().map(|(bytes, _)| bytes)
    });
    add("volume_level_in_seconds", "The time until it reaches that level.", |volume| {
        volume.forecast.outlook.level().map(|(_, seconds)| seconds)
    });
    add("volume_capacity_bytes", "The usage at which the volume is full.", |volume| Some(volume.forecast.capacity));
}

fn add_startup(gauges: &mut Gauges, status: &BrokerStatus) {
    gauges.add("broker_booting", "Whether the broker is starting and does not accept clients yet.", status.is_starting);
    let Some(startup) = &status.startup else { return };
    for (name, help, value) in [
        ("boot_bytes_done", "The bytes that the current startup has scanned.", startup.bytes_done),
        ("boot_bytes_total", "The bytes that the current startup must scan.", startup.bytes_total),
        ("boot_bytes_per_second", "The rate at which the current startup scans.", startup.bytes_per_s),
        ("boot_logs_done", "The partitions that the current startup has loaded.", Some(startup.logs_done)),
        ("boot_logs_total", "The partitions that the current startup must load.", Some(startup.logs_total)),
    ] {
        gauges.add(name, help, value);
    }
    gauges.add(
        "boot_end_timestamp_seconds",
        "The estimated time at which all partitions will be loaded, in seconds since 1970.",
        startup.end_s,
    );
}

/// The output so far, and the labels that every sample has.
struct Gauges {
    labels: String,
    text: String,
}

impl Gauges {
    fn add(&mut self, name: &str, help: &str, value: Option<impl Into<i128>>) {
        self.add_labeled(name, help, [(String::new(), value)]);
    }

    fn add_labeled<T: Into<i128>>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (String, Option<T>)>,
    ) {
        let known: Vec<(String, i128)> =
            samples.into_iter().filter_map(|(label, value)| Some((label, value?.into()))).collect();
        if known.is_empty() {
            return;
        }
        let Self { labels, text } = self;
        let _ = writeln!(text, "# HELP krescue_{name} {help}");
        let _ = writeln!(text, "# TYPE krescue_{name} gauge");
        for (label, value) in known {
            let _ = writeln!(text, "krescue_{name}{{{labels}{label}}} {value}");
        }
    }
}

/// Returns a label with the comma that separates it from the common ones.
fn label(name: &str, value: &str) -> String {
    format!(",{name}=\"{}\"", escape(value))
}

/// Escapes a label's value. The format has an escape only for the newline, so other control characters get krescue's.
fn escape(text: &str) -> String {
    let lines: Vec<_> = text.split('\n').map(printable).collect();
    lines.join("\n").replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
