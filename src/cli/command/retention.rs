//! `retention`: shows, changes or restores a topic's config on the running cluster, and reports the space that this frees.

use std::io::{self, Write};
use std::time::Duration;

use super::jobs::report_unreadable;
use crate::cli::admin_run::{KEEP_LIMIT, run_request};
use crate::cli::args::RetentionArgs;
use crate::cli::freed_report::FreedReport;
use crate::cli::output::{self, Align, Table};
use crate::cli::report::{ConfigLine, JsonReport, Line};
use crate::engine::{ActiveChange, LiveStore};
use crate::ops::admin::facts::retention_configs;
use crate::ops::admin::freed::FreedWatch;
use crate::ops::admin::plan::{saved_topic_changes, unreadable_changes};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::offline::planning_options;
use crate::ops::{Context, Exit, OpError, clock};
use crate::plan::AdminRequest;
use crate::plan::ClusterRequest;
use crate::present::admin::report::{changed_values, retention_summary, value_text};
use crate::present::text::age;
use crate::terms::{CommandLine, Timestamp, shell};

pub(in crate::cli) fn retention(
    context: &Context,
    args: &RetentionArgs,
    keep: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let live = BlockingClient::new(context)?;
    if keep {
        let request = ClusterRequest::KeepConfigs(args.topic.clone());
        return Ok(run_request(context, &live, request, &args.answers, args.json, out)?.exit);
    }
    if let Some(request) = change_request(args) {
        let exit = run_request(context, &live, request, &args.answers, args.json, out)?.exit;
        if args.wait_freed.is_none() || exit != Exit::Ok {
            return Ok(exit);
        }
    } else {
        write_configs(&live, args, out)?;
    }
    let saved = saved_topic_changes(context, &args.topic);
    let mut temporary = saved.clone();
    if let Some(dir) = &context.settings.state_dir {
        temporary.retain(|it| !LiveStore::new(&dir.value).is_lasting(&it.hash));
    }
    if !args.json {
        write_changes(&temporary, out)?;
    }
    let exit = report_unreadable(&unreadable_changes(context), args.json, out)?;
    let measured = args.wait_freed.map_or(&temporary, |_| &saved);
    if measured.is_empty() {
        return Ok(exit);
    }
    if let Some(watch) = live.run(FreedWatch::of_newest(&live.client, measured))? {
        let report = FreedReport { context, live: &live, watch: &watch, json: args.json };
        report.write(args.wait_freed.map(Duration::from_secs), out)?;
    } else if !args.json {
        writeln!(out, "No segments will be deleted because of this.")?;
    }
    if temporary.is_empty() {
        return Ok(exit);
    }
    if !args.json {
        let topic = CommandLine::retention().topic(shell::name_argument(&args.topic));
        let (label, planning) = if temporary.iter().all(|it| it.plan.limits_size()) {
            (KEEP_LIMIT, topic.keep())
        } else {
            ("To restore the previous config:", topic.restore())
        };
        let command = planning.build().apply().with(&planning_options(context));
        writeln!(out)?;
        output::next_command(out, label, command)?;
    }
    Ok(Exit::Findings)
}

/// Returns the requested change, or `None` if the command only shows the config.
fn change_request(args: &RetentionArgs) -> Option<AdminRequest> {
    let topic = args.topic.clone();
    if args.restore {
        return Some(AdminRequest::Restore { topic });
    }
    let only_shows = args.set.is_empty() && args.reset.is_empty() && args.answers.stored().is_none();
    (!only_shows).then(|| AdminRequest::Configs { topic, set: args.set.clone(), reset: args.reset.clone() })
}

fn write_configs(live: &BlockingClient, args: &RetentionArgs, out: &mut dyn Write) -> Result<(), OpError> {
    let configs = live.run(retention_configs(&live.client, &args.topic))?;
    if args.json {
        for config in configs {
            JsonReport::new(out).line(&Line::Config(ConfigLine {
                topic: args.topic.clone(),
                key: config.key.to_owned(),
                value: config.value,
                source: config.source.to_owned(),
            }))?;
        }
        return Ok(());
    }
    output::paragraph(out, 0, retention_summary(&args.topic, &configs))?;
    let mut table = Table::new(&["CONFIG", "VALUE", "SOURCE"].map(|name| (name, Align::Left)));
    for config in configs {
        let value = value_text(config.key, &config.value);
        table.row(vec![config.key.to_owned(), value, config.source_label.to_owned()]);
    }
    writeln!(out)?;
    Ok(table.write(out)?)
}

/// Writes the changes that krescue has made to the topic and can still restore.
fn write_changes(changes: &[ActiveChange], out: &mut dyn Write) -> io::Result<()> {
    for change in changes {
        let when = age(Timestamp(change.since), clock::now());
        let label = output::warning("Temporary change");
        writeln!(out, "\n{label} (set {when} by {})", change.who)?;
        for value in changed_values(&change.plan) {
            output::paragraph(out, 2, value)?;
        }
    }
    Ok(())
}
