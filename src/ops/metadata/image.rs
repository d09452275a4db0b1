//! Reads the current cluster metadata from the controllers, which works while no broker is running.

use super::leader::fetch_committed;
use super::node::read_node;
use crate::cluster::inspection::read_from;
use crate::cluster::{MetadataImage, fold_dir};
use crate::ops::Context;
use crate::ops::broker::Inspection;
use crate::ops::preflight::Ports;

/// Returns the metadata of the quorum's leader, or `None` if no controller supplies all of it.
pub(crate) fn committed_image(context: &Context, inspection: &Inspection) -> Option<MetadataImage> {
    let fetch = || {
        let node = read_node(context, inspection, Ports::Leave).ok()?;
        fetch_committed(context, &node).ok()?.ok()
    };
    // The caller may be a task of another runtime, whose thread must not block on this one.
    let files = std::thread::scope(|scope| scope.spawn(fetch).join().ok()?)?;
    let names: Vec<String> = files.iter().map(|(name, _)| name.clone()).collect();
    let read = |name: &str, position, count| read_from(&files, name, position, count);
    let Ok(folded) = fold_dir(&names, None, read);
    Some(folded.filter(|it| it.given_up.is_empty())?.image)
}
