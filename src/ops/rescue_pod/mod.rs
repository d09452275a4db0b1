//! Makes a pod that mounts a broker's volumes, and the commands that keep the broker down meanwhile.
//!
//! The only input is the broker's pod as `kubectl get pod -o json` prints it. No cluster is contacted.

mod manifest;
pub(crate) mod plugin;
mod steps;
mod storage;
mod vendor;

use std::io::Read;
use std::path::PathBuf;

use serde::Serialize;
use serde_json::Value;

pub(crate) use self::steps::Step;
use self::storage::Storage;
use self::vendor::Vendor;
use crate::host::pod::spec::{self, BrokerPod};
use crate::ops::{Exit, OpError};
use crate::terms::KafkaVersion;

/// The folder of the rescue pod that has the copied binary, and the state dir if no volume can have it.
const SCRATCH: &str = "/krescue";

/// A numeric user, and optionally a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RunAs {
    pub(crate) user: u64,
    pub(crate) group: Option<u64>,
}

/// The operator's choices. Each replaces what krescue takes from the pod.
#[derive(Debug, Default)]
pub(crate) struct RescueRequest {
    /// An image that has krescue.
    pub(crate) image: Option<String>,
    pub(crate) container: Option<String>,
    pub(crate) run_as: Option<RunAs>,
    pub(crate) log_dirs: Option<Vec<PathBuf>>,
    pub(crate) kafka_version: Option<KafkaVersion>,
}

/// A rescue pod and how to use it.
#[derive(Debug, Serialize)]
pub(crate) struct RescuePod {
    /// The name of the broker's pod.
    pub(crate) pod: String,
    pub(crate) vendor: Option<Vendor>,
    /// The log dirs in the rescue pod. `None` if they are unknown.
    pub(crate) log_dirs: Option<Vec<PathBuf>>,
    pub(crate) kafka_version: Option<String>,
    pub(crate) warnings: Vec<String>,
    pub(crate) steps: Vec<Step>,
    pub(crate) manifest: Value,
    /// Whether the operator has nothing to fill in.
    #[serde(skip)]
    is_complete: bool,
}

impl RescuePod {
    /// Reads the broker's pod from `input`, which errors call `source`.
    ///
    /// # Errors
    ///
    /// The input is not one pod, its user is unknown, or deleting the pod would delete a log dir.
    pub(crate) fn make(input: &mut dyn Read, source: &str, request: &RescueRequest) -> Result<Self, OpError> {
        let json = spec::read(input, source)?;
        let pod = BrokerPod::of(&json, request.container.as_deref())?.without_hold();
        let vendor = Vendor::of(&pod);
        let storage = Storage::of(&pod, vendor, request.log_dirs.as_deref())?;
        let version = request.kafka_version.or_else(|| vendor?.kafka_version(&pod));
        let manifest = manifest::manifest(&pod, vendor, &storage, version, request)?;
        let hold = steps::hold_down(&pod, vendor);

        let mut warnings = storage.warnings();
        if version.is_none() {
            let text = "The Kafka version is unknown. Pass --kafka-version, here or in the rescue pod.";
            warnings.push(text.to_owned());
        }
        if vendor.is_some_and(|vendor| vendor == Vendor::Strimzi && vendor.config(&pod).is_none()) {
            let text = "The pod mounts no config map with server.config. A repair of the metadata log needs that file with --config.";
            warnings.push(text.to_owned());
        }
        warnings.extend(hold.warning.clone());
        Ok(Self {
            pod: pod.name.to_owned(),
            vendor,
            kafka_version: version.map(|version| version.to_string()),
            warnings,
            is_complete: storage.log_dirs.is_some() && storage.doubt.is_none() && version.is_some() && hold.is_known,
            steps: steps::steps(&pod, hold, request.image.is_none()),
            log_dirs: storage.log_dirs,
            manifest,
        })
    }

    pub(crate) fn exit(&self) -> Exit {
        if self.is_complete { Exit::Ok } else { Exit::Findings }
    }
}
