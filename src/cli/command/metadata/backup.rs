//! `metadata backup`: saves the cluster's metadata, or verifies a backup.

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::path::Path;

use serde_json::{Value, json};

use super::show::{ACCESS_LABELS, access_counts};
use crate::cli::output::write_json_line;
use crate::cli::output::{self, Align, Table};
use crate::cli::report::{JsonReport, Summary};
use crate::cluster::features;
use crate::ops::metadata::{read_backup, save_backup};
use crate::ops::{Context, Exit, OpError};
use crate::plan::metadata::{Backup, BackupSource};
use crate::present::text::{self, plural};

pub(super) fn save(
    context: &Context,
    (dir, keep): (&Path, NonZeroUsize),
    json: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let saved = save_backup(context, dir, keep)?;
    let exit = if saved.warnings.is_empty() { Exit::Ok } else { Exit::Findings };
    if json {
        let deleted: Vec<String> = saved.deleted.iter().map(|path| path.display().to_string()).collect();
        let run = json!({
            "written": saved.is_written,
            "deleted": deleted,
            "quorum_errors": saved.quorum_errors,
            "warnings": saved.warnings,
        });
        write_lines(out, (&saved.backup, &saved.path), run, exit)?;
        return Ok(exit);
    }
    let path = saved.path.display();
    let answer = if saved.is_written {
        format!("Saved the cluster's metadata in {path}")
    } else {
        format!("The metadata has not changed since the backup {path}")
    };
    output::paragraph(out, 0, output::heading(answer))?;
    write_contents(out, &saved.backup)?;
    writeln!(out)?;
    for warning in &saved.warnings {
        output::paragraph(out, 0, output::warning(warning))?;
    }
    for error in &saved.quorum_errors {
        output::detail(out, error)?;
    }
    if !saved.deleted.is_empty() {
        let count = plural(saved.deleted.len() as u64, "older backup", "older backups");
        output::paragraph(out, 0, format!("Deleted {count}."))?;
    }
    output::paragraph(out, 0, "The file holds credentials. Keep a copy on another host, and keep it private.")?;
    Ok(exit)
}

pub(super) fn verify(path: &Path, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let backup = read_backup(path)?;
    if json {
        write_lines(out, (&backup, path), json!({}), Exit::Ok)?;
    } else {
        output::paragraph(out, 0, output::heading("The backup is intact."))?;
        write_contents(out, &backup)?;
    }
    Ok(Exit::Ok)
}

/// Prints the line of a backup with the fields of `run`, and the summary.
fn write_lines(out: &mut dyn Write, (backup, path): (&Backup, &Path), run: Value, exit: Exit) -> io::Result<()> {
    let origin = &backup.origin;
    let records = &backup.records;
    let [acls, scram_credentials, delegation_tokens, quotas] = access_counts(records);
    let mut line = json!({
        "kind": "metadata_backup",
        "file": path.display().to_string(),
        "cluster_id": origin.cluster_id,
        "created": origin.created,
        "host": origin.host,
        "node_id": origin.node_id,
        "source": origin.source,
        "timestamp": backup.as_of(),
        "epoch": records.end.epoch,
        "end_offset": records.end.offset,
        "features": features(&records.image),
        "topics": records.image.topics().count(),
        "acls": acls,
        "scram_credentials": scram_credentials,
        "delegation_tokens": delegation_tokens,
        "quotas": quotas,
    });
    if let (Some(line), Value::Object(run)) = (line.as_object_mut(), run) {
        line.extend(run);
    }
    write_json_line(out, &line)?;
    JsonReport::new(out).end(&Summary { exit, ..Summary::empty() })
}

fn write_contents(out: &mut dyn Write, backup: &Backup) -> io::Result<()> {
    let origin = &backup.origin;
    let records = &backup.records;
    let node = format!("node {} on {}", origin.node_id, origin.host);
    let source = match origin.source {
        BackupSource::Quorum => format!("The quorum's leader, asked by {node}"),
        BackupSource::RunningNode => {
            format!("The files of the running {node}. No controller gave its log.")
        }
        BackupSource::StoppedNode => format!("The files of the stopped {node}"),
    };
    let end = format!(
        "Offset {} in epoch {}, at {}",
        text::offset(records.end.offset),
        records.end.epoch,
        backup.as_of().utc_text()
    );
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    let mut row = |label: &str, value: String| table.row(vec![label.to_owned(), value]);
    row("Cluster", origin.cluster_id.clone());
    row("Source", source);
    row("End", end);
    row("Topics", text::count(records.image.topics().count() as u64));
    for (label, count) in ACCESS_LABELS.into_iter().zip(access_counts(records)) {
        row(label, text::count(count));
    }
    writeln!(out)?;
    table.write(out)
}
