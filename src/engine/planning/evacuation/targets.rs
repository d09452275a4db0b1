//! Inspects the log dirs that an evacuation writes to, and plans their own files.

use std::path::{Path, PathBuf};

use super::EvacuationSpec;
use crate::disk::pool_of;
use crate::disk::{DiskError, Storage, VolumeSpace};
use crate::engine::planning::relocation_checkpoints::moved_checkpoints;
use crate::engine::read::dir_facts::{DirFacts, read_whole};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, META_PROPERTIES};
use crate::format::meta_properties::MetaProperties;
use crate::plan::evacuation::Space;
use crate::plan::{LogDirPlan, Repair, StopState};
use crate::terms::{TopicPartition, Uuid, limits};

/// A target, or another log dir of the broker.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct OtherDir {
    pub(super) facts: DirFacts,
    pub(super) is_target: bool,
    /// The `meta.properties` of a target that is not formatted yet.
    new_identity: Option<MetaProperties>,
    /// Whether it has the directory id of the source, and so takes its place in the cluster's metadata.
    pub(super) is_heir: bool,
    pub(super) renames: Vec<Repair>,
}

/// Reads the targets, followed by the other log dirs of the broker that can be listed.
pub(super) fn read_others(storage: &dyn Storage, spec: &EvacuationSpec) -> Result<Vec<OtherDir>, DiskError> {
    let meta_of = |dir: &Path| {
        let bytes = read_whole(storage, &dir.join(META_PROPERTIES), limits::SMALL_FILE.bytes());
        MetaProperties::parse(&bytes.ok()?).ok()
    };
    let source_id = spec.identity.as_ref().and_then(|identity| identity.directory_id);
    let is_heir = |dir: &Path| source_id.is_some() && meta_of(dir).and_then(|meta| meta.directory_id) == source_id;
    let mut known = spec.targets.iter().chain(&spec.others);
    let mut has_heir = known.any(|dir| is_heir(dir));
    let mut dirs = Vec::new();
    for path in &spec.targets {
        let facts = match DirFacts::read(storage, path) {
            Err(error) if error.is_not_found() => DirFacts::of_missing(path),
            read => read?,
        };
        let is_new = !facts.listing.has_meta_properties();
        let inherits = is_new && !std::mem::replace(&mut has_heir, true);
        let new_identity = if is_new { spec.identity.clone() } else { None };
        dirs.push(OtherDir {
            facts,
            is_target: true,
            is_heir: source_id.is_some() && inherits || is_heir(path),
            new_identity: new_identity.map(|identity| MetaProperties {
                directory_id: (identity.directory_id).map(|id| if inherits { id } else { new_id(id, path) }),
                ..identity
            }),
            renames: Vec::new(),
        });
    }
    let others = spec.others.iter().filter(|dir| !spec.targets.contains(dir));
    let others = others.filter_map(|path| DirFacts::read(storage, path).ok());
    dirs.extend(others.map(|facts| OtherDir {
        facts,
        is_target: false,
        new_identity: None,
        is_heir: false,
        renames: Vec::new(),
    }));
    Ok(dirs)
}

/// Derives a directory id, so that the same inputs give the same plan.
fn new_id(source: Uuid, target: &Path) -> Uuid {
    let seed = [&source.0, target.as_os_str().as_encoded_bytes()].concat();
    let hash = ring::digest::digest(&ring::digest::SHA256, &seed);
    Uuid(hash.as_ref().first_chunk().copied().unwrap_or([1; 16]))
}

impl OtherDir {
    pub(super) fn path(&self) -> &PathBuf {
        &self.facts.path
    }

    /// Returns the free space, without the blocks that are reserved for root.
    pub(super) fn space(&self, storage: &dyn Storage) -> Result<Space, DiskError> {
        let mut places = self.path().ancestors();
        let place = places.find(|place| storage.stat(place).is_ok());
        let place = place.unwrap_or(self.path());
        let space = VolumeSpace::of(place)?;
        Ok(Space {
            device: pool_of(place).unwrap_or(storage.stat(place)?.device),
            free_bytes: space.free.min(space.free_user),
        })
    }

    /// Returns the changes to this log dir when it gets `arriving` from `source`; `None` if it has no part in the plan.
    pub(super) fn plan(self, source: &DirFacts, arriving: &[&TopicPartition]) -> Option<LogDirPlan> {
        let write = |file: &str, text: &[u8], reason: &str| Repair::Write {
            file: file.to_owned(),
            text: String::from_utf8_lossy(text).into_owned(),
            replaces: None,
            reason: reason.to_owned(),
        };
        let mut mends = self.renames;
        // A copy can stay short or missing, so no target keeps a broker epoch that vouches for it.
        let own = self.facts.listing.entry(CLEAN_SHUTDOWN_MARKER).map(|marker| marker.len);
        let needs_marker = self.new_identity.is_some() || own > Some(0);
        if needs_marker && source.stop == StopState::Clean && !arriving.is_empty() {
            mends.push(Repair::Write {
                file: CLEAN_SHUTDOWN_MARKER.to_owned(),
                text: String::new(),
                replaces: own,
                reason: "the source was shut down cleanly".to_owned(),
            });
        }
        if !arriving.is_empty()
            && let Some(identity) = self.new_identity
        {
            let text = identity.encode("Written by krescue evacuate");
            mends.push(write(META_PROPERTIES, &text, "makes it a log dir of this broker"));
        }
        let entries: Vec<_> = arriving.iter().map(|partition| (*partition, Some(source))).collect();
        let arrival = moved_checkpoints(&self.facts, &entries).unwrap_or_default();
        (self.is_target || !mends.is_empty()).then(|| LogDirPlan {
            stop: self.facts.stop,
            arrival: self.is_target.then_some(arrival),
            removes_marker: !arriving.is_empty()
                && (source.stop, self.facts.stop) == (StopState::Unclean, StopState::Clean),
            stamps: self.facts.stamps,
            mends,
            ..LogDirPlan::empty(self.facts.path)
        })
    }
}
