//! Previews the route of a broker that its supervisor keeps starting, as if it had been stopped.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{CheckObserver, Depth, check};
use crate::check::outline::Outline;
use crate::host::{Host, HostAccess, WhileRunning};
use crate::ops::OpError;
use crate::ops::offline::prepare::Observer;

struct Sparing(BTreeSet<String>);

impl Observer for Sparing {}

impl CheckObserver for Sparing {
    fn wants_outline(&self) -> Option<BTreeSet<String>> {
        Some(self.0.clone())
    }
}

/// Returns the route that begins with the stop. It scans no batch, because each startup rewrites the files.
pub(crate) fn outline_after_stop(host: &Host, spared: BTreeSet<String>) -> Result<Arc<Outline>, OpError> {
    let host = host.reopen(HostAccess { metadata: WhileRunning::Read, ..host.access() })?.as_stopped();
    let outline = check(&host, Depth::Structure, &mut Sparing(spared))?.report.outline;
    outline.ok_or_else(|| OpError::failed("the check has chosen no route"))
}
