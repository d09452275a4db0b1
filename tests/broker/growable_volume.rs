//! A real ext4 on a loop device counts as growable only when its device is larger.

use std::process::Command;

use test_support::real_kafka::kafka::run;
use test_support::real_kafka::trio::RunOutput;

/// The journal and the tables take a quarter of this file system, and `df` leaves them out.
const SCRIPT: &str = r#"
set -e
mkfs.ext4 -q -b 4096 -J size=16 image 64M >&2
truncate -s "$1" image
mkdir volume
mount -o loop image volume
mkdir volume/data
"$2" --state-dir state --log-dirs "$PWD/volume/data" volumes --json || true
"#;

#[test]
fn only_a_larger_device_makes_a_file_system_growable() {
    for (device, growable) in [("64M", None), ("96M", Some(32 << 20))] {
        let folder = tempfile::tempdir().unwrap();
        let mut command = Command::new("unshare");
        command.args(["--mount", "bash", "-c", SCRIPT, "bash", device]);
        command.arg(env!("CARGO_BIN_EXE_krescue"));
        command.current_dir(folder.path());
        let ran = RunOutput::of(run(&mut command, "a volume on a loop device"));
        let line = ran.lines.iter().find(|line| line["kind"] == "volume");
        let line = line.unwrap_or_else(|| panic!("{ran:?}"));
        assert_eq!(line["growable"].as_u64(), growable, "{line}");
    }
}
