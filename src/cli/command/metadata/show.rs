//! `metadata show`: the topics, partitions, configs and voters that the metadata log holds.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use serde_json::json;

use crate::cli::output::write_json_line;
use crate::cli::output::{self, Align, Table};
use crate::cli::report::{JsonReport, Report as _, Summary};
use crate::cluster::inspection::{AccessKind, ReadableRecords};
use crate::cluster::{MetadataImage, features};
use crate::engine::Reading;
use crate::ops::metadata::{inspect, read_node};
use crate::ops::{Context, Exit, OpError};
use crate::plan::metadata::LocalNode;
use crate::present::metadata_check::{ids_text, shown_configs};
use crate::present::text::{self, plural};
use crate::terms::CommandLine;

pub(super) fn show(context: &Context, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let host = inspect(context)?;
    let node = read_node(&host)?;
    let records = &node.records;
    if records.applied == 0 {
        return Err(OpError::failed("the metadata log is missing, empty or unreadable")
            .hint(format!("See why, and what repairs it: {}", CommandLine::metadata_check())));
    }
    let is_complete = records.losses.is_empty() && records.unknown_record.is_none();
    let exit = if is_complete { Exit::Ok } else { Exit::Findings };
    if json {
        JsonReport::new(out).run(&host.run_line(context, "metadata show", Reading::Everything))?;
        write_lines(out, &node, is_complete)?;
        JsonReport::new(out).end(&Summary { exit, ..Summary::empty() })?;
        return Ok(exit);
    }
    let answer = format!(
        "The metadata up to offset {} (epoch {}) has {}.",
        text::offset(records.end.offset),
        records.end.epoch,
        plural(records.image.topics().count() as u64, "topic", "topics")
    );
    output::paragraph(out, 0, output::heading(answer))?;
    if !is_complete {
        let text = format!(
            "Some records are lost or unknown, so this is incomplete. For details, run {}.",
            CommandLine::metadata_check()
        );
        output::paragraph(out, 0, output::warning(text))?;
    }
    writeln!(out)?;
    write_cluster(out, &node)?;
    writeln!(out)?;
    write_topics(out, &records.image)?;
    Ok(exit)
}

/// Returns the dynamic configs of all brokers (`None`) and of each known broker that has any.
fn broker_configs(node: &LocalNode) -> Vec<(Option<i32>, BTreeMap<&str, &str>)> {
    let mut ids: BTreeSet<Option<i32>> = node.other_brokers().into_iter().map(Some).collect();
    ids.extend([None, Some(node.id())]);
    let configs = ids.into_iter().map(|id| (id, shown_configs(node.records.image.broker_configs(id))));
    configs.filter(|(_, configs)| !configs.is_empty()).collect()
}

/// The labels of [`access_counts`].
pub(super) const ACCESS_LABELS: [&str; 4] = ["ACLs", "SCRAM credentials", "Delegation tokens", "Quotas"];

pub(super) fn access_counts(records: &ReadableRecords) -> [u64; 4] {
    [
        records.state.count(AccessKind::Acl),
        records.state.count(AccessKind::ScramCredential),
        records.state.count(AccessKind::DelegationToken),
        records.image.quotas().len() as u64,
    ]
}

fn write_lines(out: &mut dyn Write, node: &LocalNode, is_complete: bool) -> io::Result<()> {
    let records = &node.records;
    let image = &node.records.image;
    let [acls, scram_credentials, delegation_tokens, quotas] = access_counts(records);
    let configs = broker_configs(node).into_iter().map(|(id, configs)| json!({"broker": id, "configs": configs}));
    let line = json!({
        "kind": "metadata_image",
        "epoch": records.end.epoch,
        "end_offset": records.end.offset,
        "complete": is_complete,
        "features": features(image),
        "voters": node.voters(),
        "dynamic_quorum": records.voters.is_some(),
        "brokers": image.brokers().map(|(id, _)| id).collect::<Vec<_>>(),
        "broker_configs": configs.collect::<Vec<_>>(),
        "next_producer_id": records.state.next_producer_id,
        "acls": acls,
        "scram_credentials": scram_credentials,
        "delegation_tokens": delegation_tokens,
        "quotas": quotas,
    });
    write_json_line(out, &line)?;
    for (name, topic) in image.topics() {
        let line = json!({
            "kind": "metadata_topic",
            "topic": name,
            "topic_id": topic.topic_id,
            "partitions": topic.partitions.numbered().len(),
            "configs": shown_configs(image.topic_configs(name)),
        });
        write_json_line(out, &line)?;
        for (number, partition) in topic.partitions.numbered() {
            let line = json!({
                "kind": "metadata_partition",
                "topic": name,
                "partition": number,
                "leader": partition.leader,
                "leader_epoch": partition.leader_epoch,
                "replicas": partition.replicas.as_slice(),
                "isr": partition.isr.as_slice(),
            });
            write_json_line(out, &line)?;
        }
    }
    Ok(())
}

fn configs_text(configs: &BTreeMap<&str, &str>) -> String {
    let pairs: Vec<String> = configs.iter().map(|(key, value)| format!("{key}={value}")).collect();
    pairs.join(", ")
}

fn write_cluster(out: &mut dyn Write, node: &LocalNode) -> io::Result<()> {
    let records = &node.records;
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    let mut row = |label: &str, value: String| table.row(vec![label.to_owned(), value]);
    row("Features", crate::present::metadata::features(&features(&records.image)));
    match &records.voters {
        Some(voters) => {
            for voter in voters {
                row("Voter", voter.to_string());
            }
        }
        None => row("Voters", format!("{} (from controller.quorum.voters)", ids_text(&node.voters()))),
    }
    let brokers: Vec<i32> = records.image.brokers().map(|(id, _)| id).collect();
    row("Brokers", ids_text(&brokers));
    for (id, configs) in broker_configs(node) {
        let label = id.map_or_else(|| "Configs of all brokers".to_owned(), |id| format!("Configs of broker {id}"));
        row(&label, configs_text(&configs));
    }
    for (label, count) in ACCESS_LABELS.into_iter().zip(access_counts(records)) {
        row(label, text::count(count));
    }
    table.write(out)
}

fn write_topics(out: &mut dyn Write, image: &MetadataImage) -> io::Result<()> {
    let mut table = Table::new(&[
        ("Topic", Align::Left),
        ("Id", Align::Left),
        ("Partitions", Align::Right),
        ("Brokers", Align::Left),
    ]);
    for (name, topic) in image.topics() {
        let brokers: BTreeSet<i32> =
            topic.partitions.values().flat_map(|partition| partition.replicas.iter().copied()).collect();
        table.row(vec![
            name.to_owned(),
            topic.topic_id.to_string(),
            text::count(topic.partitions.numbered().len() as u64),
            ids_text(&Vec::from_iter(brokers)),
        ]);
        let configs = shown_configs(image.topic_configs(name));
        if !configs.is_empty() {
            table.under(format!("  {}", configs_text(&configs)));
        }
        if !output::verbose() {
            continue;
        }
        for (number, partition) in topic.partitions.numbered() {
            let leader = partition.leader.map_or_else(|| "no leader".to_owned(), |id| format!("leader {id}"));
            table.under(format!(
                "  Partition {number}: {leader} in epoch {}; replicas {}; ISR {}",
                partition.leader_epoch,
                ids_text(&partition.replicas),
                ids_text(&partition.isr)
            ));
        }
    }
    table.write(out)?;
    if !output::verbose() {
        writeln!(out)?;
        output::paragraph(out, 0, output::dim("Show each partition with --verbose."))?;
    }
    Ok(())
}
