//! Finds the user that the broker runs as. The rules judge permissions for that user, and a job gives new files to it.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use nix::unistd::{Gid, Group, Uid, User, getgrouplist};

use super::metadata::configured_metadata_dir;
use crate::disk::{LogDirListing, Storage as _};
use crate::format::file_name::META_PROPERTIES;
use crate::host::launch::{BrokerService, Launch, Standing};
use crate::host::{Candidate, Host};
use crate::observe::unit_setting;
use crate::plan::preflight::StartupUser;

impl Host {
    /// Returns the user that the broker runs as. The owners of its files count only if nothing that starts it names one.
    pub(crate) fn broker_user(&self) -> Option<&StartupUser> {
        let find = || {
            self.launch
                .container_user()
                .or_else(|| self.process_user())
                .or_else(|| self.launch.supervisor_user(&self.candidate))
                .or_else(|| self.file_owner())
        };
        self.reads.broker_user.get_or_init(find).as_ref()
    }

    fn process_user(&self) -> Option<StartupUser> {
        let pid = self.candidate.pid?;
        let stat = std::fs::metadata(format!("/proc/{pid}")).ok()?;
        Some(user_with_id(stat.uid(), format!("the user of process {pid}")))
    }

    /// Returns the user whose log dirs have the most partitions. Root counts last, because it sets up every new disk.
    fn file_owner(&self) -> Option<StartupUser> {
        let metadata_dir = configured_metadata_dir(self).filter(|dir| !self.log_dirs.contains(dir));
        let dirs = self.log_dirs.iter().cloned().chain(metadata_dir);
        let users: Vec<_> = dirs
            .rev()
            .filter_map(|dir| {
                let listing = LogDirListing::read(self.disk(), &dir).ok()?;
                Some((self.user_of_dir(&listing)?, listing.sub_dirs().count()))
            })
            .collect();
        let partitions_of =
            |uid: u32| -> usize { users.iter().filter(|(user, _)| user.uid == uid).map(|(_, count)| count).sum() };
        users.iter().map(|(user, _)| user).max_by_key(|user| (user.uid != 0, partitions_of(user.uid))).cloned()
    }

    fn user_of_dir(&self, listing: &LogDirListing) -> Option<StartupUser> {
        let meta = listing.file(META_PROPERTIES);
        let dir_owner = self.disk().stat(&listing.path).map_or(0, |dir| dir.uid);
        // Another user may have formatted the dir. The broker only reads that file, but must write to the partitions.
        let mut name = META_PROPERTIES.to_owned();
        if dir_owner != 0 && meta.is_none_or(|meta| meta.uid != dir_owner) {
            let mut partitions = listing.sub_dirs().filter(|dir| dir.parsed.partition().is_some()).map(|dir| dir.name);
            let has_dir_owner =
                |name: &String| self.disk().stat(&listing.path.join(name)).is_ok_and(|dir| dir.uid == dir_owner);
            name = partitions.find(has_dir_owner).unwrap_or(name);
        }
        let path = listing.path.join(&name);
        let stat = if name == META_PROPERTIES { *meta? } else { self.disk().stat(&path).ok()? };
        let mut user = user_with_id(stat.uid, format!("the owner of {}", path.display()));
        if user.gids.is_empty() {
            user.gids.push(stat.gid);
        }
        Some(user)
    }
}

impl Launch {
    /// Returns the user that the broker's unit or supervisord program names.
    pub(in crate::host) fn supervisor_user(&self, candidate: &Candidate) -> Option<StartupUser> {
        // The unit of a container names the user of Docker's client.
        if self.is_in_container() {
            return None;
        }
        match &self.service {
            Some(BrokerService::Supervisord(program)) => {
                named_user(program.user.as_ref()?, format!("user= of the supervisord program {}", program.name))
            }
            Some(BrokerService::Systemd(unit)) => self.unit_user(unit),
            _ => self.unit_user(candidate.unit.as_ref()?),
        }
    }

    fn unit_user(&self, unit: &str) -> Option<StartupUser> {
        let setting = |key: &str| unit_setting(Path::new("/"), unit, key);
        let Some(name) = setting("User") else {
            // Any other command than Kafka's own script may change the user, and so may a drop-in that was not read.
            let command = setting("ExecStart")?.value;
            let program = Path::new(command.split_whitespace().next()?).file_stem()?;
            let stays_root = program == "kafka-server-start"
                && self.standing == Standing::Intended
                && setting("DynamicUser").is_none();
            return stays_root.then(|| user_with_id(0, format!("systemd's default, as {unit} sets no User=")));
        };
        let mut user = named_user(&name.value, name.source("User"))?;
        if let Some(primary) = setting("Group").and_then(|group| group_id(&group.value)) {
            user.gids.insert(0, primary);
        }
        if let Some(groups) = setting("SupplementaryGroups") {
            user.gids.extend(groups.value.split_whitespace().filter_map(group_id));
        }
        Some(user)
    }
}

fn group_id(name: &str) -> Option<u32> {
    name.parse().ok().or_else(|| Some(Group::from_name(name).ok()??.gid.as_raw()))
}

/// Returns the user with this name or numeric id.
fn named_user(name: &str, source: String) -> Option<StartupUser> {
    let uid = name.parse().ok().or_else(|| Some(User::from_name(name).ok()??.uid.as_raw()))?;
    Some(user_with_id(uid, source))
}

fn user_with_id(uid: u32, source: String) -> StartupUser {
    let user = User::from_uid(Uid::from_raw(uid)).ok().flatten();
    let mut gids = Vec::new();
    if let Some(user) = &user {
        gids.push(user.gid.as_raw());
        let groups =
            std::ffi::CString::new(user.name.as_str()).ok().and_then(|name| getgrouplist(&name, user.gid).ok());
        gids.extend(groups.into_iter().flatten().map(Gid::as_raw));
    }
    StartupUser { uid, gids, name: user.map_or_else(|| uid.to_string(), |user| user.name), source }
}
