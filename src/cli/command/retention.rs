//! `retention`: shows, changes or restores the config of topics on the running cluster, and reports the freed space.
//!
//! A change is *temporary* until the operator restores the old values or keeps the new ones, and gives exit code 3 when
//! the topic is shown. `--after-start` stores limits in the state dir, to be set once a stopped broker is up. They
//! become the last step of the *route*, which is the list of steps by which `status` brings the broker back.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::time::{Duration, Instant};

use clap::Args as ClapArgs;
use serde::Serialize;
use serde_json::json;

use crate::cli::admin_run::{AdminRun, FreedReport, run_admin_request};
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::{parse_duration_s, parse_extra_topic, parse_setting, parse_topic};
use crate::cli::output::{self, Align, Table, write_json_line};
use crate::cli::report::JsonReport;
use crate::cli::report::findings::{report_unreadable_state, write_next_command};
use crate::engine::{ActiveChange, AdminStore};
use crate::host::{Host, HostAccess};
use crate::ops::admin::facts::retention_configs;
use crate::ops::admin::freed::FreedWatch;
use crate::ops::admin::pending_limits;
use crate::ops::admin::plan::{saved_topic_changes, unreadable_changes};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::offline::planning_options;
use crate::ops::{Context, Exit, OpError, clock};
use crate::plan::{AdminRequest, PendingLimit};
use crate::present::admin::{changed_values, retention_summary, value_text};
use crate::present::findings::printable;
use crate::present::next_step::KEEP_LIMIT;
use crate::present::route::limit_settings_text;
use crate::present::text::age;
use crate::terms::{CommandLine, Timestamp, shell};

pub(super) const HELP: &str = "\
== retention
Changes topics on the running cluster. One plan shows what will be deleted
and which groups have not read it. krescue keeps the old values for --restore.

Examples:
  krescue retention orders --set retention.ms=6h --apply --wait-freed 10m
  krescue retention a b --set a:retention.ms=6d b:retention.ms=60h
  krescue retention orders --restore --apply

{cluster}

To change the default for all topics, use Kafka's tool:
  kafka-configs.sh --bootstrap-server HOST:PORT --alter --entity-type brokers \\
    --entity-default --add-config log.retention.ms=MS
";

#[derive(Debug, ClapArgs)]
#[group(skip)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct RetentionArgs {
    /// The topic to show or change (--topic TOPIC works too)
    // In the protocol, an empty name means the default for all topics.
    #[arg(value_name = "TOPIC", value_parser = parse_topic)]
    pub topic: String,
    /// Set topic configs. Times and sizes take units, such as retention.ms=1h or retention.bytes=20GiB
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_setting, num_args = 1.., visible_alias = "add-config")]
    pub set: Vec<(String, String)>,
    /// Remove the topic's overrides of these configs
    #[arg(long, value_name = "KEY", num_args = 1.., value_delimiter = ',', visible_alias = "delete-config")]
    pub reset: Vec<String>,
    /// Restore the values that the topic had before krescue changed them
    #[arg(long, conflicts_with_all = ["set", "reset"])]
    pub restore: bool,
    /// Wait up to this long (such as 10m) for the brokers to free the space, then explain what is left
    #[arg(long, value_name = "DURATION", value_parser = parse_duration_s)]
    pub wait_freed: Option<u64>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// Further topics, which change in the same plan
    #[arg(value_name = "MORE", value_parser = parse_extra_topic)]
    pub more_topics: Vec<String>,
    /// Keep krescue's changes of the topic for good, and forget the old values. With --set, the new values stay for good
    #[arg(long, conflicts_with_all = ["reset", "restore", "wait_freed"])]
    pub keep: bool,
    /// Keep the limits of --set until this host's broker answers, as the last step of its route. --restore drops them
    #[arg(long, conflicts_with_all = ["reset", "wait_freed", "keep", "apply"])]
    pub after_start: bool,
}

/// Runs `retention`. A change ends with its plan, unless `--wait-freed` is given. Otherwise the topics are reported.
pub(in crate::cli) fn retention(context: &Context, args: &RetentionArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let mut topics = vec![args.topic.clone()];
    for topic in &args.more_topics {
        if !topics.contains(topic) {
            topics.push(topic.clone());
        }
    }
    if args.after_start {
        let request = if args.set.is_empty() { None } else { change_request(args, &topics)? };
        if request.is_none() && !args.restore {
            return Err(OpError::usage("--after-start needs --set or --restore"));
        }
        return store_limits_for_start(context, &topics, request.as_ref(), args.json, out);
    }
    let cluster = BlockingClient::new(context)?;
    if args.keep && args.set.is_empty() {
        return run_admin_request(context, &cluster, &AdminRequest::keep_topics(topics), &args.answers, args.json, out);
    }
    let request = change_request(args, &topics)?;
    if let Some(request) = &request {
        let arguments = request.command_line().lasting(args.keep).arguments();
        let mut run = AdminRun::new(context, &cluster, arguments, &args.answers, args.json, out);
        run.is_lasting = args.keep;
        let exit = run.run(request)?;
        if args.wait_freed.is_none() || exit != Exit::Ok {
            return Ok(exit);
        }
    }
    report_topics(context, &cluster, args, topics, request.is_none(), out)
}

/// Prints each topic's temporary changes and the space that they have freed, and then the command that keeps or
/// restores those changes.
fn report_topics(
    context: &Context,
    cluster: &BlockingClient,
    args: &RetentionArgs,
    mut topics: Vec<String>,
    with_configs: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let start = Instant::now();
    let mut exit = Exit::Ok;
    let mut all_temporary = Vec::new();
    for topic in &topics {
        if topics.len() > 1 && !args.json {
            writeln!(out, "\n{}", output::heading(format!("Topic {topic}")))?;
        }
        if with_configs {
            write_configs(cluster, topic, args.json, out)?;
        }
        let changes = saved_topic_changes(context, topic);
        let mut temporary = changes.clone();
        if let Some(dir) = &context.settings.state_dir {
            temporary.retain(|change| !AdminStore::new(&dir.value).is_lasting(&change.hash));
        }
        if !args.json {
            write_temporary_changes(&temporary, out)?;
        }
        // Unreadable changes belong to no known topic, so they are reported once, with the first.
        if *topic == args.topic {
            exit = report_unreadable_state(&unreadable_changes(context), args.json, out)?;
        }
        // `--wait-freed` also measures a change that `--keep` has made permanent.
        let measured = if args.wait_freed.is_some() { &changes } else { &temporary };
        if let Some(watch) = cluster.block_on(FreedWatch::begin_for_newest(&cluster.client, measured))? {
            // All topics share one timeout.
            let timeout =
                args.wait_freed.map(|seconds| Duration::from_secs(seconds.saturating_sub(start.elapsed().as_secs())));
            FreedReport { context, cluster, watch: &watch, json: args.json }.write(timeout, out)?;
        } else if !args.json && !measured.is_empty() {
            writeln!(out, "No segments will be deleted because of this.")?;
        }
        all_temporary.extend(temporary);
    }
    if all_temporary.is_empty() {
        return Ok(exit);
    }
    if !args.json {
        topics.retain(|topic| all_temporary.iter().any(|change| change.plan.topic() == Some(topic.as_str())));
        let command = CommandLine::retention().each(&topics, |line, topic| line.topic(shell::name_argument(topic)));
        // krescue suggests keeping a size limit that does not empty the topic, and restoring any other change.
        let (label, command) = if all_temporary.iter().all(|change| change.plan.limits_size()) {
            (KEEP_LIMIT, command.keep())
        } else {
            ("To restore the previous config:", command.restore())
        };
        writeln!(out)?;
        output::next_command(out, label, command.build().apply().with(&planning_options(context)))?;
    }
    Ok(Exit::Findings)
}

/// Returns the requested change, or `None` if the command only shows the config.
fn change_request(args: &RetentionArgs, topics: &[String]) -> Result<Option<AdminRequest>, OpError> {
    let has_values = !args.set.is_empty() || !args.reset.is_empty();
    if !has_values && !args.restore && args.answers.stored_plan_hash().is_none() {
        return Ok(None);
    }
    // A key of the form `TOPIC:KEY` applies to one topic only.
    let mut topic_keys = args.set.iter().filter_map(|(key, _)| key.split_once(':'));
    if let Some((other, _)) = topic_keys.find(|&(name, _)| topics.iter().all(|topic| topic != name)) {
        return Err(OpError::usage(format!("--set has a value for topic {other}, which is not among the topics"))
            .hint("Name every topic before the options."));
    }
    let request = |topic: String| {
        if args.restore {
            return Ok(AdminRequest::Restore { topic });
        }
        let set = settings_for_topic(&topic, &args.set);
        if has_values && set.is_empty() && args.reset.is_empty() {
            return Err(OpError::usage(format!("--set has no value for topic {topic}"))
                .hint("Give it one as TOPIC:KEY=VALUE, or leave the topic out."));
        }
        Ok(AdminRequest::Configs { topic, set, reset: args.reset.clone() })
    };
    Ok(Some(AdminRequest::combine(topics.iter().cloned().map(request).collect::<Result<_, _>>()?)))
}

/// Returns the settings for `topic`. Its own value of a key replaces the one for all topics.
fn settings_for_topic(topic: &str, all: &[(String, String)]) -> Vec<(String, String)> {
    let has_own = |key: &str| all.iter().any(|(other, _)| other.split_once(':') == Some((topic, key)));
    let settings = all.iter().filter_map(|(key, value)| match key.split_once(':') {
        Some((owner, key)) => (owner == topic).then(|| (key.to_owned(), value.clone())),
        None => (!has_own(key)).then(|| (key.clone(), value.clone())),
    });
    settings.collect()
}

fn write_configs(cluster: &BlockingClient, topic: &str, json: bool, out: &mut dyn Write) -> Result<(), OpError> {
    let configs = cluster.block_on(retention_configs(&cluster.client, topic))?;
    if json {
        for config in configs {
            let entry =
                ConfigLine { topic: topic.to_owned(), key: config.key, value: config.value, source: config.source };
            JsonReport::new(out).write_line_of_kind("config", &entry)?;
        }
        return Ok(());
    }
    output::paragraph(out, 0, retention_summary(topic, &configs))?;
    let mut table = Table::new(&["CONFIG", "VALUE", "SOURCE"].map(|name| (name, Align::Left)));
    for config in configs {
        let value = value_text(config.key, &config.value);
        table.row(vec![config.key.to_owned(), value, config.source_label.to_owned()]);
    }
    writeln!(out)?;
    Ok(table.write(out)?)
}

fn write_temporary_changes(changes: &[ActiveChange], out: &mut dyn Write) -> io::Result<()> {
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

/// Runs `--after-start`: stores the retention limits of `request` until the broker is up, and lists all stored limits.
/// Without a `request`, it drops those of the `topics`.
fn store_limits_for_start(
    context: &Context,
    topics: &[String],
    request: Option<&AdminRequest>,
    is_json: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let host = Host::find(context, HostAccess::ALL_FILES)?;
    match request {
        Some(request) => pending_limits::keep(context, &host, &checked_limits(&host, request)?)?,
        None => {
            for topic in topics {
                if !pending_limits::forget(context, &host, topic)? {
                    return Err(OpError::refused(format!("no limit of topic {topic} waits for the broker")));
                }
            }
        }
    }
    let waiting = pending_limits::limits(context, &host)?;
    if is_json {
        let settings = |limit: &PendingLimit| limit.set.iter().cloned().collect::<BTreeMap<_, _>>();
        let limits: Vec<_> =
            waiting.iter().map(|limit| json!({"topic": limit.topic, "set": settings(limit)})).collect();
        write_json_line(out, &json!({"kind": "pending_limits", "limits": limits, "exit": Exit::Ok.code()}))?;
        return Ok(Exit::Ok);
    }
    if waiting.is_empty() {
        writeln!(out, "No limit waits for the broker.")?;
        return Ok(Exit::Ok);
    }
    writeln!(out, "These limits wait for the broker. Nothing was sent or deleted yet.")?;
    for limit in &waiting {
        output::paragraph(out, 2, printable(&limit_settings_text(limit)))?;
    }
    write_next_command(out, context, "They are the last step of the route. This shows it:", CommandLine::status())?;
    Ok(Exit::Ok)
}

/// Returns the limits of `request`, and refuses an unknown topic or a setting that cannot wait for the start.
fn checked_limits(host: &Host, request: &AdminRequest) -> Result<Vec<PendingLimit>, OpError> {
    // `false` marks the limits as the operator's own, not as proposed by krescue.
    let limits = PendingLimit::from_request(request, false);
    for limit in &limits {
        if host.topics().image.as_ref().is_some_and(|image| image.topic(&limit.topic).is_none()) {
            return Err(OpError::usage(format!("the metadata of this host has no topic {}", limit.topic)));
        }
        let can_wait = |key: &str| PendingLimit::KEYS.contains(&key) && limit.value(key).is_some();
        if let Some((key, value)) = limit.set.iter().find(|(key, _)| !can_wait(key)) {
            return Err(OpError::usage(format!("{key}={value} cannot wait for the start"))
                .hint(format!("--after-start takes a number for {}.", PendingLimit::KEYS.join(", "))));
        }
    }
    Ok(limits)
}

/// One setting of a topic, from `retention`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct ConfigLine {
    topic: String,
    key: &'static str,
    value: String,
    /// Where the value is set: `topic`, `broker`, `all brokers`, `broker's file` or `default`.
    source: &'static str,
}
