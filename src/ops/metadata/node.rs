//! Opens this host's Kafka node for a repair of its metadata log, and exports its facts.
//!
//! A node's *facts* describe its replicas and its copy of the metadata log. A repair on another host reads them with
//! `--facts`. A *guard file* in the metadata log's dir shows that a repair has not finished, and names its plan.

use crate::disk::RealStorage;
use crate::engine::fill_replica_ends;
use crate::host::connection::LoginChoice;
use crate::host::metadata::{read_local_node, unreadable_file_error};
use crate::host::{Host, HostAccess, SearchResult, only_candidate};
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::{find_plan, resume_command, undo_command};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::metadata::{GUARD_FILE, LocalNode, NodeFacts};
use crate::plan::preflight::{LockFacts, METADATA_LOG_DIR};
use crate::settings::broker_login::{PeerKind, PeerListener};
use crate::settings::broker_login_ban;
use crate::settings::input::read_input;
use crate::terms::CommandLine;

/// Finds the node. Its log dirs may be unusable, as on a controller that has only a metadata log dir.
pub(crate) fn inspect_node(context: &Context) -> Result<Host, OpError> {
    let candidate = only_candidate(SearchResult::find_leniently(context)?)?;
    Host::open_in_any_state(context, candidate, HostAccess::ALL_FILES)
}

/// Inspects the node for a repair. The plan itself reports unused `--topic-config` lines, because it knows the topics
/// of the other nodes too.
pub(crate) fn inspect_for_plan(context: &Context) -> Result<Host, OpError> {
    let host = inspect_node(context)?;
    let mut topics = host.topics().clone();
    topics.findings.retain(|finding| !topics.absent_topic_findings.contains(finding));
    Ok(host.with_topics(topics))
}

/// Reads a node for a plan, and refuses one that is running or that no repair can start from.
pub(super) fn read_stopped_node(host: &Host) -> Result<LocalNode, OpError> {
    check_stopped(host)?;
    let node = read_local_node(host)?;
    // A separate metadata log dir has a lock of its own.
    if let Some(home) = node.metadata_home().filter(|home| matches!(home.lock, LockFacts::Held(_))) {
        return Err(OpError::refused(format!("the node is running: {} is locked", home.path.display()))
            .code(ErrorCode::BrokerRunning)
            .hint("Stop the node first, and anything that would restart it."));
    }
    if let Some(ways) = ways_to_end_repair(host.context(), &node) {
        let error = OpError::refused("an earlier repair of the metadata log has not finished");
        return Err(ways.into_iter().fold(error, |error, (text, command)| error.hint(format!("{text} {command}"))));
    }
    node.check_repairable()?;
    Ok(node)
}

/// Returns the ways to end an unfinished repair, each as a text and a command. Returns `None` if there is none.
pub(crate) fn ways_to_end_repair(context: &Context, node: &LocalNode) -> Option<Vec<(&'static str, String)>> {
    node.dir()?.entries.iter().find(|entry| entry.name == GUARD_FILE)?;
    let path = node.metadata_home()?.path.join(METADATA_LOG_DIR).join(GUARD_FILE);
    let text = read_input(&path, 4096).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let Ok(stored) = find_plan(context, text.lines().next().unwrap_or_default()) else {
        let text =
            "Its plan is not in this state dir. Look for its job, with the --state-dir and the user that it ran with:";
        return Some(vec![(text, CommandLine::jobs().to_string())]);
    };
    let mut ways = vec![("Resume it:", resume_command(context, &stored.plan, &stored.hash))];
    if stored.plan.undoes.is_none() {
        ways.push(("Or undo it:", undo_command(context, &stored.hash)));
    }
    Some(ways)
}

pub(super) fn read_facts(context: &Context, host: &Host, node: &mut LocalNode) -> Result<NodeFacts, OpError> {
    node.check_partitions_known()?;
    let stored = host.scan_store(context, &host.plan_spec(context));
    fill_replica_ends(&RealStorage, stored.as_ref(), node).map_err(|error| unreadable_file_error(&error))?;
    let is_broker = node.list_property("process.roles").any(|role| role == "broker");
    let peers = [PeerKind::Controllers].into_iter().chain(is_broker.then_some(PeerKind::Brokers));
    node.principals = Some(peers.map(|peers| principal(context, host, node, peers)).collect());
    Ok(node.facts(&context.host_name))
}

/// Returns the principal with which the node connects to its `peers`, if its settings show that.
fn principal(context: &Context, host: &Host, node: &LocalNode, peers: PeerKind) -> Option<String> {
    const ANONYMOUS: &str = "ANONYMOUS";
    let has_setting = |end: &str| node.properties.keys().any(|key| key.ends_with(end));
    if has_setting("principal.builder.class") {
        return None;
    }
    let listener = PeerListener::for_peers(&host.candidate.broker, peers);
    if listener.is_plaintext() {
        return Some(format!("User:{ANONYMOUS}"));
    }
    let mechanism = node.property(match peers {
        PeerKind::Brokers => "sasl.mechanism.inter.broker.protocol",
        PeerKind::Controllers => "sasl.mechanism.controller.protocol",
    });
    // A rule or a token decides the name, and not the login.
    let is_mapped = has_setting("ssl.principal.mapping.rules") || mechanism == Some("OAUTHBEARER");
    // Only ACLs need the principal. The host's policy can forbid krescue to use the broker's login.
    let is_needed = node.property("authorizer.class.name").is_some();
    if is_mapped || !is_needed || broker_login_ban().is_some() {
        return None;
    }
    let connector = LoginChoice::Broker(&host.candidate, listener).client_factory(context).ok()?;
    let name = connector.broker_login().unwrap_or(ANONYMOUS);
    // Kafka shortens a Kerberos name by rules too.
    (!connector.uses_kerberos()).then(|| format!("User:{name}"))
}

/// Returns the facts of the stopped node, for a repair on another host.
pub(crate) fn export_facts(context: &Context) -> Result<NodeFacts, OpError> {
    let host = inspect_node(context)?;
    let mut node = read_stopped_node(&host)?;
    // With a record that krescue cannot read, the facts could lack topics.
    if node.records.unknown_record.is_some() {
        node.check_understood()?;
    }
    read_facts(context, &host, &mut node)
}
