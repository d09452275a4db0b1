//! Reads what the limits of a pod leave for new files. No file system shows these limits: the kubelet enforces them later.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::Pod;
use super::spec::{BrokerPod, items, mount_path, text};
use crate::disk::tree_usage;
use crate::plan::{Headroom, SpaceLimit};

const SHARED_MEMORY: &str = "/dev/shm";
/// One part in this many of a pod's limit stays free, for the containers' output and for krescue's own memory.
const MARGIN_PARTS: u64 = 10;

impl Pod {
    /// Returns what each limit leaves for files in `dir`. `state_dir` may count against the same limits. Both are real paths.
    pub(crate) fn headroom(&self, dir: &Path, state_dir: Option<&Path>) -> Vec<Headroom> {
        let read = self.read(|pod| {
            // Without krescue's container, it is unknown which volume holds `dir`.
            let mounts = items(self.own_container(pod)?, "/volumeMounts");
            let storage = PodStorage { pod, mounts };
            let own_dirs: Vec<&Path> =
                [dir, &self.dir, Path::new(SHARED_MEMORY)].into_iter().chain(state_dir).collect();
            let of_pod = storage.limit_of(dir).and_then(|limit| storage.pod_headroom(limit, &own_dirs));
            Some(storage.empty_dir_headroom(dir).into_iter().chain(of_pod).collect())
        });
        read.unwrap_or_else(|| {
            [SpaceLimit::EphemeralStorage, SpaceLimit::EmptyDir, SpaceLimit::Memory].map(Headroom::unknown).into()
        })
    }
}

/// A pod with the volume mounts of krescue's container.
struct PodStorage<'a> {
    pod: &'a BrokerPod<'a>,
    mounts: &'a [Value],
}

impl PodStorage<'_> {
    fn mount_of(&self, dir: &Path) -> Option<&Value> {
        self.mounts.iter().filter(|mount| dir.starts_with(mount_path(mount))).max_by_key(|mount| mount_path(mount))
    }

    /// Returns the limit of the pod that files in `dir` count against. A claim counts against none.
    fn limit_of(&self, dir: &Path) -> Option<SpaceLimit> {
        match self.mount_of(dir) {
            Some(mount) => limit_of_volume(self.pod.volume_of(mount)?),
            None if dir.starts_with(SHARED_MEMORY) => Some(SpaceLimit::Memory),
            None => Some(SpaceLimit::EphemeralStorage),
        }
    }

    fn empty_dir_headroom(&self, dir: &Path) -> Option<Headroom> {
        let mount = self.mount_of(dir)?;
        match quantity(self.pod.volume_of(mount)?.pointer("/emptyDir/sizeLimit")?) {
            // The kubelet takes 0 for no limit.
            Some(0) => None,
            Some(bytes) => Some(left_by(SpaceLimit::EmptyDir, bytes, &[mount_path(mount)].into())),
            None => Some(Headroom::unknown(SpaceLimit::EmptyDir)),
        }
    }

    fn pod_headroom(&self, limit: SpaceLimit, own_dirs: &[&Path]) -> Option<Headroom> {
        let parts = self.parts_of(limit);
        if parts.is_empty() {
            return None;
        }
        let Some(bytes) = parts.into_iter().try_fold(0_u64, |sum, part| sum.checked_add(quantity(part)?)) else {
            return Some(Headroom::unknown(limit));
        };
        let dirs = self.mounts.iter().map(mount_path).chain(own_dirs.iter().copied());
        let counted = dirs.filter(|dir| self.limit_of(dir) == Some(limit)).collect();
        let mut room = left_by(limit, bytes - bytes / MARGIN_PARTS, &counted);
        room.is_measured &= !self.has_hidden_usage(limit);
        Some(room)
    }

    /// Returns the quantities that add up to a limit of the pod.
    fn parts_of(&self, limit: SpaceLimit) -> Vec<&Value> {
        let json = self.pod.json;
        let resource = if limit == SpaceLimit::Memory { "memory" } else { "ephemeral-storage" };
        let pointer = format!("/resources/limits/{resource}");
        if let Some(of_pod) = json.pointer(&format!("/spec{pointer}")) {
            return vec![of_pod];
        }
        let is_sidecar = |container: &&Value| text(container, "/restartPolicy") == Some("Always");
        let init_containers = items(json, "/spec/initContainers").iter();
        let containers = items(json, "/spec/containers").iter().chain(init_containers.clone().filter(is_sidecar));
        let parts: Vec<_> = containers.map(|container| container.pointer(&pointer)).collect();
        if limit == SpaceLimit::Memory && parts.contains(&None) {
            // One container without a memory limit leaves the pod without one.
            return Vec::new();
        }
        if parts.iter().all(Option::is_none) {
            // The limit of an init container holds for the pod even after that container has ended.
            let of_init = init_containers.filter_map(|container| container.pointer(&pointer));
            return Vec::from_iter(of_init.max_by_key(|part| quantity(part)));
        }
        parts.into_iter().flatten().collect()
    }

    /// Checks whether another container, or a volume that krescue cannot see, uses a part of `limit`.
    fn has_hidden_usage(&self, limit: SpaceLimit) -> bool {
        let json = self.pod.json;
        let mut statuses =
            items(json, "/status/containerStatuses").iter().chain(items(json, "/status/initContainerStatuses"));
        let is_mounted = |volume: &Value| self.mounts.iter().any(|mount| mount.get("name") == volume.get("name"));
        let is_hidden = |volume: &Value| limit_of_volume(volume) == Some(limit) && !is_mounted(volume);
        statuses.any(|status| status.pointer("/state/running").is_some())
            || items(json, "/spec/volumes").iter().any(is_hidden)
    }
}

fn limit_of_volume(volume: &Value) -> Option<SpaceLimit> {
    let is_in_memory = text(volume.get("emptyDir")?, "/medium") == Some("Memory");
    Some(if is_in_memory { SpaceLimit::Memory } else { SpaceLimit::EphemeralStorage })
}

/// Returns what the files in `dirs` leave of a limit of `bytes`.
fn left_by(limit: SpaceLimit, bytes: u64, dirs: &BTreeSet<&Path>) -> Headroom {
    let mut room = Headroom { limit, bytes, is_measured: true };
    for dir in dirs {
        let is_counted = dir.ancestors().skip(1).any(|parent| dirs.contains(parent));
        if is_counted || matches!(dir.try_exists(), Ok(false)) {
            continue;
        }
        let usage = tree_usage(dir);
        room.bytes = room.bytes.saturating_sub(usage.allocated);
        room.is_measured &= !usage.is_partial;
    }
    room
}

/// Parses a quantity as the API server returns it: a whole number with a suffix, such as `8Mi`, `2G`, `12e6` or `1500m`.
fn quantity(value: &Value) -> Option<u64> {
    let text = value.as_str()?;
    let (digits, suffix) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let number: u64 = digits.parse().ok()?;
    if suffix == "m" {
        return Some(number / 1000);
    }
    let power = |base: u64, units: [&str; 7]| {
        let (exponent, _) = (0..).zip(units).find(|(_, unit)| *unit == suffix)?;
        base.checked_pow(exponent)
    };
    let factor = power(1024, ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"])
        .or_else(|| power(1000, ["", "k", "M", "G", "T", "P", "E"]))
        .or_else(|| 10_u64.checked_pow(suffix.strip_prefix(['e', 'E'])?.parse().ok()?))?;
    number.checked_mul(factor)
}
