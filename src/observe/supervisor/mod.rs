//! Finds what could kill a slow startup: systemd timeouts, the cgroup's memory limit and the kernel's OOM killer.
//!
//! It also reads a process's CPU quota and the memory that krescue itself has left. Both cgroup v1 and v2 work.

pub(crate) mod systemd;

use std::path::Path;
use std::{fs, io};

use serde::{Deserialize, Serialize};

use crate::observe::kernel_records::{for_each_kernel_line, logged_at_us};

pub(crate) use systemd::UnitLimits;

/// The limits and supervisors that could kill a process.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Supervision {
    /// The systemd unit that started it.
    pub unit: Option<UnitLimits>,
    pub cgroup: Option<Cgroup>,
    /// Whether it runs in a Kubernetes pod, whose probes may kill it.
    pub in_pod: bool,
    /// Java processes that the kernel killed for memory, oldest first.
    pub kills: Vec<KernelKill>,
    /// The sources that could not be read, one clause each.
    pub unseen: Vec<String>,
}

/// Returns the kernel's out-of-memory kill of process `pid`. `began_s` is its start in seconds since the host booted,
/// which rules out an older process with the same id.
pub(super) fn kernel_kill_of(root: &Path, pid: u32, began_s: u64) -> Option<KernelKill> {
    let kills = kernel_kills(&root.join("dev/kmsg")).ok()?;
    kills.into_iter().rfind(|kill| kill.pid == pid && kill.at_s >= began_s)
}

/// Reads the limits on process `pid`. `root` is `/`, except in tests.
pub fn supervision_of(root: &Path, pid: u32) -> Supervision {
    let text = fs::read_to_string(root.join(format!("proc/{pid}/cgroup"))).unwrap_or_default();
    let unit = super::process::unit_of_cgroup(&text);
    Supervision {
        in_pod: text.contains("kubepods"),
        cgroup: cgroup_of(root, &text),
        ..supervision_of_unit(root, unit.as_deref())
    }
}

/// Reads what is available without a process: the limits of `unit` and the kernel's out-of-memory kills.
pub(super) fn supervision_of_unit(root: &Path, unit: Option<&str>) -> Supervision {
    let unit = unit.map(|unit| systemd::unit_limits(root, unit));
    let mut supervision = Supervision { unit, ..Supervision::default() };
    match kernel_kills(&root.join("dev/kmsg")) {
        Ok(kills) => supervision.kills = kills,
        Err(error) => supervision.unseen.push(format!("the kernel's messages ({error})")),
    }
    supervision
}

/// The memory limit and usage of a cgroup.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Cgroup {
    /// Its path below the hierarchy's root.
    pub path: String,
    /// The limit in bytes; `None` if it is unlimited.
    pub memory_max: Option<u64>,
    /// The current usage in bytes.
    pub memory_now: Option<u64>,
    /// The number of out-of-memory kills since the cgroup was created.
    pub oom_kills: Option<u64>,
}

/// Returns the controllers and the path of each line of a `/proc/PID/cgroup`. Version 2 names no controllers.
fn memberships(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines().filter_map(|line| line.split_once(':')?.1.split_once(':'))
}

/// Returns the cgroup that `text` (`/proc/PID/cgroup`) names; `None` where its files cannot be read.
fn cgroup_of(root: &Path, text: &str) -> Option<Cgroup> {
    let mut v2_cgroup = None;
    for (controllers, path) in memberships(text) {
        let inside = path.trim_start_matches('/');
        if controllers.split(',').any(|name| name == "memory") {
            let dir = root.join("sys/fs/cgroup/memory").join(inside);
            return read_cgroup(&dir, path, ["memory.limit_in_bytes", "memory.usage_in_bytes", "memory.oom_control"]);
        }
        if controllers.is_empty() {
            let v2_mounts = ["sys/fs/cgroup", "sys/fs/cgroup/unified"];
            v2_cgroup = v2_mounts.into_iter().find_map(|mount| {
                let dir = root.join(mount).join(inside);
                read_cgroup(&dir, path, ["memory.max", "memory.current", "memory.events"])
            });
        }
    }
    v2_cgroup
}

/// Returns the memory that this process's cgroups leave for files in a tmpfs; `None` if they have no limit.
///
/// The page cache is not counted as used, because the kernel reclaims it.
pub(crate) fn spare_memory(root: &Path) -> io::Result<Option<u64>> {
    let number = |text: &str| text.trim().parse::<u64>().map_err(io::Error::other);
    let mut spare = Vec::new();
    let groups = match fs::read_to_string(root.join("proc/self/cgroup")) {
        // This kernel has no cgroups.
        Err(error) if error.kind() == io::ErrorKind::NotFound && root.join("proc/self").exists() => return Ok(None),
        groups => groups?,
    };
    for (controllers, path) in memberships(&groups) {
        let (mount, limit_file, counters) = match controllers {
            "" => ("sys/fs/cgroup", "memory.max", ["anon", "shmem"]),
            "memory" => ("sys/fs/cgroup/memory", "memory.limit_in_bytes", ["total_rss", "total_shmem"]),
            _ => continue,
        };
        for group in Path::new(path.trim_start_matches('/')).ancestors() {
            let dir = root.join(mount).join(group);
            let limit = match fs::read_to_string(dir.join(limit_file)) {
                // The root group has no such file, nor has a group without the memory controller.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Ok(text) if text.trim() == "max" => continue,
                text => number(&text?)?,
            };
            let stat = fs::read_to_string(dir.join("memory.stat"))?;
            let used = stat.lines().filter_map(|line| line.split_once(' ')).filter(|(name, _)| counters.contains(name));
            let used = used.map(|(_, bytes)| number(bytes)).sum::<io::Result<u64>>()?;
            spare.push(limit.saturating_sub(used));
        }
    }
    Ok(spare.into_iter().min())
}

/// Returns the smallest CPU quota, in cores, of the cgroup of process `pid` and its ancestors; `None` if there is no
/// limit.
pub(super) fn cpu_quota_of(root: &Path, pid: u32) -> Option<f64> {
    let text = fs::read_to_string(root.join(format!("proc/{pid}/cgroup"))).ok()?;
    let mut quotas = Vec::new();
    for (controllers, path) in memberships(&text) {
        let mount = root.join("sys/fs/cgroup").join(controllers);
        let groups = Path::new(path.trim_start_matches('/')).ancestors();
        quotas.extend(groups.filter_map(|group| cpu_quota(&mount.join(group))));
    }
    quotas.into_iter().min_by(f64::total_cmp)
}

/// Returns the quota of one cgroup in cores; `max` and -1 spell "no limit".
fn cpu_quota(dir: &Path) -> Option<f64> {
    let text = |name: &str| fs::read_to_string(dir.join(name)).ok();
    let quota_and_period = text("cpu.max").or_else(|| Some(text("cpu.cfs_quota_us")? + &text("cpu.cfs_period_us")?))?;
    let mut numbers = quota_and_period.split_whitespace().map(|word| word.parse::<u32>().ok());
    Some(f64::from(numbers.next()??) / f64::from(numbers.next()??))
}

/// Reads the memory files in `dir`, whose names depend on the cgroup version. `path` is the name to report.
fn read_cgroup(dir: &Path, path: &str, [limit_file, usage_file, events_file]: [&str; 3]) -> Option<Cgroup> {
    let text = |name: &str| fs::read_to_string(dir.join(name)).ok();
    let number = |name: &str| text(name)?.trim().parse::<u64>().ok();
    let memory_now = number(usage_file)?;
    let oom_kills = text(events_file).and_then(|text| {
        let line = text.lines().find_map(|line| line.strip_prefix("oom_kill "));
        line?.trim().parse().ok()
    });
    Some(Cgroup {
        path: path.to_owned(),
        // Version 1 spells "no limit" as the largest number of pages.
        memory_max: number(limit_file).filter(|limit| *limit < 1 << 62),
        memory_now: Some(memory_now),
        oom_kills,
    })
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KernelKill {
    pub pid: u32,
    /// The time of the kill in seconds since the host booted.
    pub at_s: u64,
    /// Whether a cgroup limit caused it, rather than the host running out of memory.
    pub by_cgroup: bool,
}

fn kernel_kills(path: &Path) -> io::Result<Vec<KernelKill>> {
    let mut kills = Vec::new();
    for_each_kernel_line(path, |record| kills.extend(parse_kill(record)))?;
    Ok(kills)
}

/// Parses `Out of memory: Killed process 812 (java) ...`. Kills of other programs are ignored.
fn parse_kill(record: &str) -> Option<KernelKill> {
    let (header, text) = record.split_once(';')?;
    let (why, rest) = text.split_once("illed process ")?;
    let (pid, rest) = rest.split_once(" (")?;
    let (name, _) = rest.split_once(')')?;
    (name == "java").then_some(KernelKill {
        pid: pid.parse().ok()?,
        at_s: logged_at_us(header)? / 1_000_000,
        by_cgroup: why.starts_with("Memory cgroup"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_cgroup_versions_report_limit_usage_and_kills() {
        let tmp = tempfile::tempdir().unwrap();
        let file = |path: &str, text: &str| {
            let path = tmp.path().join("sys/fs/cgroup").join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        file("kubepods/pod1/memory.max", "2147483648\n");
        file("kubepods/pod1/memory.current", "1000\n");
        file("kubepods/pod1/memory.events", "low 0\noom 3\noom_kill 2\n");
        let two = cgroup_of(tmp.path(), "0::/kubepods/pod1\n").unwrap();
        assert_eq!((two.memory_max, two.oom_kills), (Some(2 << 30), Some(2)));
        file("memory/docker/1/memory.limit_in_bytes", "9223372036854771712\n");
        file("memory/docker/1/memory.usage_in_bytes", "7\n");
        let one = cgroup_of(tmp.path(), "4:memory:/docker/1\n0::/\n").unwrap();
        assert_eq!((one.memory_max, one.memory_now, one.oom_kills), (None, Some(7), None));
        assert_eq!(cgroup_of(tmp.path(), "0::/elsewhere\n"), None);
    }

    #[test]
    fn the_smallest_quota_above_a_process_counts() {
        let tmp = tempfile::tempdir().unwrap();
        for (path, text) in [
            ("proc/1/cgroup", "0::/pod/kafka\n"),
            ("sys/fs/cgroup/pod/cpu.max", "25000 100000\n"),
            ("sys/fs/cgroup/pod/kafka/cpu.max", "200000 100000\n"),
            ("proc/2/cgroup", "3:cpu,cpuacct:/k\n"),
            ("sys/fs/cgroup/cpu,cpuacct/k/cpu.cfs_quota_us", "50000\n"),
            ("sys/fs/cgroup/cpu,cpuacct/k/cpu.cfs_period_us", "100000\n"),
            ("proc/3/cgroup", "0::/free\n"),
            ("sys/fs/cgroup/free/cpu.max", "max 100000\n"),
        ] {
            let path = tmp.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let quotas = [1, 2, 3].map(|pid| cpu_quota_of(tmp.path(), pid));
        assert_eq!(quotas, [Some(0.25), Some(0.5), None]);
    }

    #[test]
    fn java_processes_that_were_killed_are_found() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("kmsg");
        let text = "6,100,5000000,-;eth0: link up\n\
            3,101,7000000,-;Memory cgroup out of memory: Killed process 812 (java) total-vm:1kB, anon-rss:2kB\n\
            3,102,8000000,-;Out of memory: Killed process 9 (mysqld) total-vm:1kB\n\
            3,103,9500000,-;Out of memory: Killed process 813 (java) total-vm:1kB\n";
        fs::write(&path, text).unwrap();
        let kills = kernel_kills(&path).unwrap();
        let found: Vec<_> = kills.iter().map(|kill| (kill.pid, kill.at_s, kill.by_cgroup)).collect();
        assert_eq!(found, [(812, 7, true), (813, 9, false)]);
        assert!(kernel_kills(&tmp.path().join("none")).is_err());
    }
}
