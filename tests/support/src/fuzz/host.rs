//! Fuzz checks for what krescue reads about a broker's host.

use std::fs;

use krescue::testing::observe::fuzzing::{metrics as parse_metrics, shell_script as parse_script, unit_words};
use krescue::testing::observe::{read_kernel_io_errors, supervision_of};
use krescue::testing::ops::fuzzing;

/// Reads a broker's pod. A rescue pod has a name that Kubernetes accepts as a host name.
pub(crate) fn pod(bytes: &[u8]) {
    if let Some(manifest) = fuzzing::rescue_pod(bytes) {
        let name = manifest["metadata"]["name"].as_str().unwrap();
        assert!(name.starts_with("krescue-") && name.len() <= 63, "{name}");
    }
}

/// Reads a start script and the quoted words of systemd, none of which is empty.
pub(crate) fn shell_script(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    parse_script(&text);
    assert!(!unit_words(&text).contains(&String::new()));
}

/// Reads the input as a systemd unit, as the kernel's log, as a mount and as a superblock.
pub(crate) fn host_files(bytes: &[u8]) {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    for (file, bytes) in [
        ("proc/1/cgroup", &b"0::/system.slice/kafka.service\n"[..]),
        ("etc/systemd/system/kafka.service", bytes),
        ("dev/kmsg", bytes),
    ] {
        fs::create_dir_all(root.join(file).parent().unwrap()).unwrap();
        fs::write(root.join(file), bytes).unwrap();
    }
    assert!(supervision_of(root, 1).unit.is_some());
    read_kernel_io_errors(&root.join("dev/kmsg"));
    fuzzing::mount(bytes);
    fuzzing::superblock(bytes);
}

/// Reads the response of Jolokia or of the JMX exporter.
pub(crate) fn metrics(bytes: &[u8]) {
    parse_metrics(bytes);
}
