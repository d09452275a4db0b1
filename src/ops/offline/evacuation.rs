//! Plans an *evacuation*, which copies the partitions of a failing log dir (the source) to other dirs (the targets).
//!
//! It takes up to two plans. The first copies what can be read. The second *salvages* the copies that lack bytes, which
//! rewrites each around its damage. For the second, krescue inspects the broker again with a `--log-dirs` that omits
//! the source. `replaced_log_dirs` then holds the log dirs of the broker's configuration.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::prepare::OfflinePlanner;
use super::salvage::check_salvaged;
use super::spec::{action_refusal, first_failure, salvage_only_spec};
use crate::disk::{RealStorage, Storage as _, Volume, watch_log_dirs};
use crate::engine::{DraftPlan, EvacuationSpec, plan_evacuation, stamps_of};
use crate::format::file_name::{DirName, LOCK, META_PROPERTIES};
use crate::format::meta_properties::MetaProperties;
use crate::host::Host;
use crate::host::candidate::real_path;
use crate::host::identity::read_meta;
use crate::host::startup::is_dynamic_controller;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::volumes::usage::cordoned_dirs;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::RecoveryPlan;
use crate::plan::evacuation::{evacuation_command, unsalvaged_segments};
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::present::offline::has_work;
use crate::present::offline::request::EvacuationRequest;
use crate::settings::{SettingSource, Sourced};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::Evacuate;
use crate::terms::{CommandLine, Placeholder, TopicPartition, shell};

/// The directories of a request, spelled as in the broker's configuration if it has them.
struct EvacuationDirs {
    source: PathBuf,
    targets: Vec<PathBuf>,
    /// The configured log dirs without the source.
    others: Vec<PathBuf>,
}

fn invalid_dir(text: String) -> OpError {
    OpError::usage(text).code(ErrorCode::LogDirInvalid)
}

impl EvacuationRequest {
    pub(super) fn subcommand(&self) -> Builder<Evacuate> {
        evacuation_command(&self.source, self.targets.iter().map(PathBuf::as_path))
    }

    /// Checks whether `plan` is one that this request can make: its copy, or the salvage of an evacuated copy.
    pub(super) fn could_make(&self, plan: &RecoveryPlan) -> bool {
        let Some(evacuation) = plan.evacuation() else {
            return plan.salvages_copy();
        };
        let real = |dir: &Path| real_path(&absolute(dir));
        let given: BTreeSet<_> = self.targets.iter().map(|target| real(target)).collect();
        real(&evacuation.source.path) == real(&self.source)
            && (given.is_empty() || given == evacuation.targets().map(real).collect())
    }

    /// Resolves the request's dirs. Without named targets, it takes every writable, uncordoned log dir on another
    /// device.
    fn resolve_dirs(&self, host: &Host) -> Result<EvacuationDirs, OpError> {
        let configured = &host.candidate.broker.log_dirs.value;
        let as_configured = |dir: &Path| {
            let dir = absolute(dir);
            let mut all_dirs = configured.iter().chain(&host.candidate.replaced_log_dirs);
            let same = all_dirs.find(|known_dir| **known_dir == dir || real_path(known_dir) == real_path(&dir));
            same.cloned().unwrap_or(dir)
        };
        let source = as_configured(&self.source);
        let others: Vec<_> = configured.iter().filter(|dir| **dir != source).cloned().collect();
        let mut targets: Vec<PathBuf> = Vec::new();
        for target in self.targets.iter().map(|target| as_configured(target)) {
            if targets.iter().all(|earlier| real_path(earlier) != real_path(&target)) {
                targets.push(target);
            }
        }
        let cordoned_dirs = cordoned_dirs(host, host.topics().image.as_deref(), &others);
        if targets.is_empty() {
            let device =
                |dir: &Path| Volume::of(dir).ok().filter(|volume| !volume.read_only).map(|volume| volume.device);
            let usable = others.iter().filter(|dir| host.log_dirs.contains(dir) && !cordoned_dirs.contains(dir));
            let usable = usable.filter(|dir| device(dir).is_some_and(|own_device| Some(own_device) != device(&source)));
            targets.extend(usable.cloned());
        }
        if targets.is_empty() {
            let except = if cordoned_dirs.is_empty() { "" } else { " that is not cordoned" };
            return Err(OpError::refused(format!("the broker has no other log dir on a writable disk{except}"))
                .code(ErrorCode::LogDirInvalid)
                .hint(format!(
                    "Mount a healthy disk, and name an empty directory on it: {}",
                    CommandLine::evacuate().dir(&source).to(Placeholder::Dir)
                )));
        }
        Ok(EvacuationDirs { source, targets, others })
    }

    /// Returns the options for the second plan, with the targets in place of the source. Returns `None` if no copy
    /// needs a salvage.
    pub(crate) fn salvage_context(&self, context: &Context, host: &Host) -> Option<Context> {
        let dirs = self.resolve_dirs(host).ok()?;
        dirs.targets.iter().flat_map(|target| unsalvaged_in(target)).next()?;
        let is_formatted = |dir: &PathBuf| dir.join(META_PROPERTIES).exists();
        let mut context = context.clone();
        let source = SettingSource::Flag { name: "--log-dirs" };
        context.settings.log_dirs = Some(Sourced::new(dirs.log_dirs_afterwards(is_formatted), source));
        if let (None, Some(path)) = (&context.settings.config_file, &host.candidate.broker.path) {
            context.settings.config_file = Some(Sourced::new(path.clone(), SettingSource::Flag { name: "--config" }));
        }
        Some(context)
    }

    /// Plans the copy. Once the broker is inspected without the source, it plans the salvage of the copies instead.
    pub(super) fn plan(&self, planner: &mut OfflinePlanner<'_>) -> Result<DraftPlan, OpError> {
        let context = planner.context;
        let host = planner.host;
        let dirs = self.resolve_dirs(host)?;
        let is_source_removed = !host.candidate.broker.log_dirs.value.contains(&dirs.source);
        let targets = dirs.targets.iter().filter(|target| is_source_removed && dirs.others.contains(target));
        let damaged: BTreeSet<_> = targets.flat_map(|target| unsalvaged_in(target)).collect();
        if damaged.is_empty() { dirs.plan_copy(context, host) } else { self.plan_salvage(planner, &dirs, &damaged) }
    }

    fn plan_salvage(
        &self,
        planner: &mut OfflinePlanner<'_>,
        dirs: &EvacuationDirs,
        damaged: &BTreeSet<TopicPartition>,
    ) -> Result<DraftPlan, OpError> {
        let mut spec = salvage_only_spec(planner.context, planner.host, damaged.clone())?;
        spec.salvage.from = self.from.as_deref().map(real_path);
        spec.salvage.no_other_copy = self.no_other_copy;
        let mut draft = planner.scan(spec)?;
        // If no copy can be salvaged, show the scan and fail with the reasons.
        if !has_work(&draft.plan) {
            planner.observer.on_scanned(&draft.plan)?;
            damaged.iter().try_for_each(|partition| check_salvaged(&draft.plan, partition))?;
        }
        let candidate = &planner.host.candidate;
        // Remind the operator to remove the source from `log.dirs` if the configuration still has it or is unknown.
        if candidate.broker.path.is_none() || candidate.replaced_log_dirs.contains(&dirs.source) {
            let has_metadata = |dir: &PathBuf| RealStorage.stat(&dir.join(METADATA_LOG_DIR)).is_ok();
            let metadata_dir = dirs.targets.iter().find(|target| has_metadata(target) && has_metadata(&dirs.source));
            add_config_change(&mut draft.plan, planner.host, &dirs.others, metadata_dir);
        }
        Ok(draft)
    }
}

impl EvacuationDirs {
    fn plan_copy(&self, context: &Context, host: &Host) -> Result<DraftPlan, OpError> {
        if let Some(error) = watch_log_dirs(std::slice::from_ref(&self.source)).first() {
            return Err(OpError::refused(error.message())
                .hint("Check the cable and the kernel log, and run the command again once the disk answers."));
        }
        let meta_properties = self.read_identity(host)?;
        for target in &self.targets {
            self.check_target(target, meta_properties.as_ref(), host)?;
        }
        let spec = EvacuationSpec {
            source: self.source.clone(),
            targets: self.targets.clone(),
            other_log_dirs: self.others.iter().filter(|dir| host.log_dirs.contains(dir)).cloned().collect(),
            meta_properties,
            is_dynamic_controller: is_dynamic_controller(&host.candidate.broker),
            plan_spec: host.plan_spec(context),
        };
        let mut draft = plan_evacuation(&RealStorage, &spec)?;
        let new_log_dirs = self.log_dirs_afterwards(|dir| draft.used_targets.contains(dir));
        add_config_change(&mut draft.draft.plan, host, &new_log_dirs, draft.metadata_dir.as_ref());
        if draft.used_targets.iter().any(|dir| self.others.contains(dir))
            && let Some(dir) = draft.draft.plan.log_dirs.first_mut()
        {
            let text = "At the first start, Kafka can elect leaders before it knows the new place of the copies. A \
                        partition without another replica then has no leader.";
            let note = Finding::new(FindingCode::ManualStep, Severity::Warning, text);
            dir.findings
                .push(note.next(format!("After the start, run {} and follow its next step.", CommandLine::replicas())));
        }
        match first_failure(&draft.draft.plan) {
            Some((name, cause)) if !has_work(&draft.draft.plan) => Err(action_refusal("copy", name, cause)),
            _ => Ok(draft.draft),
        }
    }

    /// Returns `log.dirs` after the evacuation. It gains the new targets that pass `is_used`.
    fn log_dirs_afterwards(&self, is_used: impl Fn(&PathBuf) -> bool) -> Vec<PathBuf> {
        let new = self.targets.iter().filter(|target| !self.others.contains(target) && is_used(target));
        self.others.iter().chain(new).cloned().collect()
    }

    /// Returns the source's `meta.properties`, or else that of another log dir without its directory id.
    fn read_identity(&self, host: &Host) -> Result<Option<MetaProperties>, OpError> {
        let of_source = read_meta(&self.source);
        let candidate = &host.candidate;
        let mut all_dirs = candidate.broker.log_dirs.value.iter().chain(&candidate.replaced_log_dirs);
        let is_configured = all_dirs.any(|dir| *dir == self.source);
        if !is_configured && !of_source.as_ref().is_some_and(|meta| has_broker_ids(meta, host)) {
            let dirs = candidate.log_dirs_text();
            return Err(invalid_dir(format!("{} is not a log dir of this broker", self.source.display()))
                .hint(format!("Name one of these, or a dir whose meta.properties has this broker's ids: {dirs}")));
        }
        let of_other = || host.log_dirs.iter().find_map(|dir| read_meta(dir));
        Ok(of_source.or_else(|| of_other().map(|meta| MetaProperties { directory_id: None, ..meta })))
    }

    /// Refuses a `target` that overlaps another dir, or is neither a log dir of this broker nor an empty dir to format.
    fn check_target(&self, target: &PathBuf, identity: Option<&MetaProperties>, host: &Host) -> Result<(), OpError> {
        let refusal = |why: &str| invalid_dir(format!("--to {}: {why}", shell::quote(target)));
        let real = |dir: &Path| match (dir.parent(), dir.file_name()) {
            (Some(parent), Some(name)) if !dir.exists() => real_path(parent).join(name),
            _ => real_path(dir),
        };
        let overlaps = |other: &PathBuf| {
            let target = real(target);
            let other = real(other);
            target.starts_with(&other) || other.starts_with(&target)
        };
        if overlaps(&self.source) {
            return Err(refusal("this is the source, or one of them contains the other"));
        }
        let mut others = self.others.iter().chain(&self.targets).filter(|dir| *dir != target);
        if let Some(other) = others.find(|dir| overlaps(dir)) {
            return Err(refusal(&format!("this dir and {} are inside each other", other.display())));
        }
        if target.to_str().is_none_or(|text| text.contains(',')) {
            return Err(refusal("log.dirs cannot hold this path"));
        }
        if let Some(meta) = read_meta(target) {
            let is_same =
                identity.is_none_or(|ours| (&ours.cluster_id, ours.node_id) == (&meta.cluster_id, meta.node_id));
            let is_own_dir = is_same || has_broker_ids(&meta, host);
            return if is_own_dir { Ok(()) } else { Err(refusal("its meta.properties is that of another broker")) };
        }
        let entries = match RealStorage.list(target) {
            Err(error) if error.is_not_found() && target.parent().is_some_and(Path::is_dir) => Vec::new(),
            listed => listed.map_err(|error| refusal(&error.message()).hint("Check that its volume is mounted."))?,
        };
        // An interrupted evacuation can have left these.
        let is_temporary = |name: &str| name == LOCK || name.starts_with(".kafka_clean") || name.contains(".krescue");
        if let Some(entry) = entries.iter().find(|entry| !is_temporary(&entry.name)) {
            return Err(refusal(&format!("it has no valid meta.properties, and is not empty ({})", entry.name)).hint(
                "Name a log dir of this broker, or an empty directory. On ext4, use a subdirectory of the mount point.",
            ));
        }
        if identity.is_none() {
            return Err(refusal("no meta.properties shows the broker's ids, so krescue cannot format this dir")
                .hint("Format it with kafka-storage.sh first."));
        }
        Ok(())
    }
}

/// Adds the finding that tells the operator to configure these `log_dirs`.
fn add_config_change(plan: &mut RecoveryPlan, host: &Host, log_dirs: &[PathBuf], metadata_dir: Option<&PathBuf>) {
    let file = host.candidate.broker.path.as_deref();
    let view = host.launch.broker_view();
    let change = view.config_change(
        // `None` stands for the unknown line number of `log.dirs` in that file.
        (file.map(|file| view.broker_path(file)).as_deref(), None),
        log_dirs.iter().map(PathBuf::as_path),
        metadata_dir.map(PathBuf::as_path),
    );
    let text = "The evacuated log dir stays as it is, so the broker must stop using it.";
    if let Some(dir) = plan.log_dirs.first_mut() {
        dir.findings.push(Finding::new(FindingCode::FailedDisk, Severity::Warning, text).next(change));
    }
}

/// Checks whether a log dir has the ids of the inspected broker. At least the node id must be known.
fn has_broker_ids(meta: &MetaProperties, host: &Host) -> bool {
    let cluster = &host.identity.cluster_id;
    meta.node_id.is_some() && meta.node_id == host.node_id() && (cluster.is_none() || *cluster == meta.cluster_id)
}

fn absolute(dir: &Path) -> PathBuf {
    let dir = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    dir.components().collect()
}

/// Returns the partitions of a log dir whose copies lack bytes. The metadata log has repairs of its own.
fn unsalvaged_in(log_dir: &Path) -> Vec<TopicPartition> {
    let entries = RealStorage.list(log_dir).unwrap_or_default();
    let damaged = entries.iter().filter_map(|entry| {
        let name = DirName::parse(&entry.name);
        if name.is_cluster_metadata() {
            return None;
        }
        let DirName::Normal(partition) = name else { return None };
        let files = stamps_of(&RealStorage.list(&log_dir.join(&entry.name)).ok()?);
        unsalvaged_segments(&files).next().map(|_| partition)
    });
    damaged.collect()
}
