//! No demo shows or changes the files of its viewer.

use std::fs;
use std::path::{Path, PathBuf};

use test_support::apply::contents;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{open_terminal, run};
use test_support::terminal::Terminal;

/// The size of the viewer's disk, as the dashboard would show it.
const DISK_SIZE: &str = "777 MiB";

/// A demo on a disk of its own, which also holds a large file of the viewer.
struct Visit {
    terminal: Terminal,
    disk: PathBuf,
}

impl Visit {
    fn of(words: &[&str]) -> Self {
        let disk = Path::new(env!("CARGO_TARGET_TMPDIR")).join("viewers-disk");
        fs::create_dir_all(&disk).unwrap();
        mount_tmpfs(&disk, "size=777m");
        for dir in ["tmp", "files"] {
            fs::create_dir(disk.join(dir)).unwrap();
        }
        fs::write(disk.join("files/viewer.hprof"), vec![7; 8 << 20]).unwrap();
        let mut terminal = open_terminal(&[&["demo"], words].concat(), &disk.join("tmp"), (160, 45));
        terminal.see("Demo: ");
        Self { terminal, disk }
    }

    fn folder(&self) -> PathBuf {
        let mut paths = fs::read_dir(self.disk.join("tmp")).unwrap().map(|entry| entry.unwrap().path());
        paths.find(|path| path.join(".krescue-demo").exists()).unwrap()
    }
}

#[test]
#[ignore = "slow"]
fn no_scenario_shows_the_viewers_disk() {
    if !inside() {
        return;
    }
    let scenarios = ["crashed", "retention", "full-disk", "dying-disk", "no-leader", "metadata", "large --size 24MiB"];
    for scenario in scenarios {
        let mut visit = Visit::of(&scenario.split(' ').collect::<Vec<_>>());
        visit.terminal.type_keys("4");
        let volumes =
            visit.terminal.wait_for("a volume", |screen| screen.contains("┌ 4 Volumes") && screen.contains("LARGEST"));
        visit.terminal.type_keys("F");
        let form = visit.terminal.see_dialog();
        let folder = visit.folder();
        let [config, state] = ["server.properties", "state"].map(|name| folder.join(name).display().to_string());
        let printed = run(&visit.disk, &["--config", &config, "--state-dir", &state, "--verbose", "volumes"]).out;
        assert!(printed.contains("FREE"), "{scenario}: {printed}");
        for text in [volumes, form, printed] {
            assert!(!text.contains("viewer.hprof") && !text.contains(DISK_SIZE), "{scenario}: {text}");
        }
    }
}

#[test]
fn no_path_leads_a_change_out_of_the_demos_folder() {
    if !inside() {
        return;
    }
    let visit = Visit::of(&["retention"]);
    let folder = visit.folder();
    let outside = visit.disk.join("files");
    std::os::unix::fs::symlink(&outside, folder.join("link")).unwrap();
    let before = contents(&outside);
    let [config, state] = ["server.properties", "state"].map(|name| folder.join(name).display().to_string());
    for place in [outside.clone(), folder.join("link"), folder.join("../../files")] {
        for line in [
            "metadata backup --to PLACE",
            "truncate orders-0 --delete-from 100 --quarantine PLACE --apply --yes-to-all",
        ] {
            let line = line.replace("PLACE", place.to_str().unwrap());
            let words = ["--config", &config, "--state-dir", &state].into_iter().chain(line.split(' '));
            let ran = run(&visit.disk, &words.collect::<Vec<_>>());
            assert!(ran.exit != 0 && ran.err.contains("demo"), "{line}: {ran:#?}");
            assert!(contents(&outside) == before && fs::read_dir(&outside).unwrap().count() == 1, "{line}");
        }
    }
}

#[test]
fn a_recorded_demo_saves_a_screen_in_its_folder() {
    if !inside() {
        return;
    }
    for scenario in ["boot", "cluster"] {
        let mut visit = Visit::of(&[scenario]);
        visit.terminal.type_keys("s");
        visit.terminal.see("Saved the screen");
        assert_eq!(fs::read_dir(visit.folder().join("state/screens")).unwrap().count(), 1);
    }
}
