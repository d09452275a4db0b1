//! The cursor of the table of the cluster's log dirs.

/// The cursor of the table, while it replaces the volumes of this host.
#[derive(Debug, Clone, Default)]
pub struct ClusterVolumesView {
    /// The broker and the log dir under the cursor.
    pub(super) selected: Option<(i32, String)>,
}
