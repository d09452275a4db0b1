//! Writes the metrics of `status --prometheus` to a file for the textfile collector of `node_exporter`.

use std::path::Path;

use super::StatusReport;
use super::crash_cost::crash_costs;
use crate::disk::files;
use crate::host::Host;
use crate::ops::volumes::pressure::pressures;
use crate::ops::{Context, ErrorCode, OpError};
use crate::present::status::prometheus::{MetricsSubject, metrics};

/// Replaces the file atomically, so that the collector never reads a part of it.
pub(crate) fn write_metrics(context: &Context, host: &Host, report: &StatusReport, path: &Path) -> Result<(), OpError> {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let hint = "Name a file in the --collector.textfile.directory of node_exporter.";
    if host.log_dirs.iter().any(|dir| absolute.starts_with(dir)) {
        let message = format!("--prometheus {} is inside a log dir", path.display());
        return Err(OpError::usage(message).code(ErrorCode::InsideLogDir).hint(hint));
    }
    let subject = MetricsSubject {
        node_id: host.node_id(),
        cluster_id: host.identity.cluster_id.as_deref(),
        broker_state: host.broker_state.summary(),
        now: context.now,
        volumes: pressures(context, host),
        crash_costs: crash_costs(context, host, &report.facts),
    };
    let text = metrics(&report.status, &subject);
    // The collector runs as another user.
    files::replace_atomically(&absolute, text.as_bytes(), 0o644).map_err(|error| {
        OpError::failed(format!("cannot write {}", path.display()))
            .code(ErrorCode::FileUnwritable)
            .because(&error)
            .hint(hint)
    })
}
