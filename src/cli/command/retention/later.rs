//! `retention --after-start`: keeps new limits until a stopped broker answers, or drops them.

use std::io::Write;

use serde_json::json;

use crate::cli::output::{self, write_json_line};
use crate::cli::report::findings::write_next;
use crate::host::{Host, HostAccess};
use crate::ops::admin::pending;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{ChangeRequest, PendingLimit};
use crate::present::findings::printable;
use crate::present::route::limit_settings;
use crate::terms::CommandLine;

/// `request` has the new settings. It is `None` if the limits of the `topics` are dropped.
pub(super) fn run(
    context: &Context,
    topics: &[String],
    request: Option<&ChangeRequest>,
    is_json: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let host = Host::find(context, HostAccess::ALL_FILES)?;
    match request {
        Some(request) => pending::keep(context, &host, &checked_limits(&host, request)?)?,
        None => {
            for topic in topics {
                if !pending::forget(context, &host, topic)? {
                    return Err(OpError::refused(format!("no limit of topic {topic} waits for the broker")));
                }
            }
        }
    }
    let waiting = pending::limits(context, &host)?;
    if is_json {
        let limits: Vec<_> = waiting
            .iter()
            .map(|limit| json!({"topic": limit.topic, "set": limit.set.iter().cloned().collect::<std::collections::BTreeMap<_, _>>()}))
            .collect();
        write_json_line(out, &json!({"kind": "pending_limits", "limits": limits, "exit": Exit::Ok.code()}))?;
        return Ok(Exit::Ok);
    }
    if waiting.is_empty() {
        writeln!(out, "No limit waits for the broker.")?;
        return Ok(Exit::Ok);
    }
    writeln!(out, "These limits wait for the broker. Nothing was sent or deleted yet.")?;
    for limit in &waiting {
        output::paragraph(out, 2, printable(&limit_settings(limit)))?;
    }
    write_next(out, context, "They are the last step of the route. This shows it:", CommandLine::status())?;
    Ok(Exit::Ok)
}

fn checked_limits(host: &Host, request: &ChangeRequest) -> Result<Vec<PendingLimit>, OpError> {
    let limits = PendingLimit::of(request, false);
    for limit in &limits {
        if host.topics().image.as_ref().is_some_and(|image| image.topic(&limit.topic).is_none()) {
            return Err(OpError::usage(format!("the metadata of this host has no topic {}", limit.topic)));
        }
        let is_known = |key: &str| PendingLimit::KEYS.contains(&key) && limit.value(key).is_some();
        if let Some((key, value)) = limit.set.iter().find(|(key, _)| !is_known(key)) {
            return Err(OpError::usage(format!("{key}={value} cannot wait for the start"))
                .hint(format!("--after-start takes a number for {}.", PendingLimit::KEYS.join(", "))));
        }
    }
    Ok(limits)
}
