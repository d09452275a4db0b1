//! Reads the current cluster metadata from the controllers, which works while no broker is running.

use super::controllers::fetch_committed;
use super::node::read_node;
use crate::cluster::inspection::read_from;
use crate::cluster::{MetadataImage, fold_dir};
use crate::context::Context;
use crate::host::Host;

/// Returns the metadata of the quorum's leader, or `None` if no controller supplies all of it.
pub(crate) fn committed_image(context: &Context, host: &Host) -> Option<MetadataImage> {
    let fetch = || {
        let node = read_node(host).ok()?;
        fetch_committed(context, host, &node).ok()?.ok()
    };
    // The caller may be a task of another runtime, whose thread must not block on this one.
    let files = std::thread::scope(|scope| scope.spawn(fetch).join().ok()?)?;
    let names: Vec<String> = files.iter().map(|(name, _)| name.clone()).collect();
    let read = |name: &str, position, count| read_from(&files, name, position, count);
    let Ok(folded) = fold_dir(&names, None, read);
    Some(folded.filter(|folded| folded.given_up.is_empty())?.image)
}

/// Returns the controllers' metadata for a stopped node whose own copy is missing or damaged.
pub(crate) fn image_if_lost(context: &Context, host: &Host) -> Option<MetadataImage> {
    let topics = host.topics();
    let is_lost = host.presence.is_down() && (topics.image.is_none() || topics.damage.is_some());
    (is_lost && has_other_controllers(host)).then(|| committed_image(context, host))?
}

pub(crate) fn has_other_controllers(host: &Host) -> bool {
    let properties = &host.candidate.broker.properties;
    let is_list = |key: &str| properties.get(key).is_some_and(|list| list.contains(','));
    properties.get("process.roles").is_some_and(|roles| {
        !roles.contains("controller")
            || is_list("controller.quorum.voters")
            || is_list("controller.quorum.bootstrap.servers")
    })
}
