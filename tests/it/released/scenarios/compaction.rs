//! Plans that compact a partition, and what their interrupted jobs leave. A compaction has no backup and no undo.

use super::{apply_as_shown, archives_since, assert_history, assert_log_dirs, folder, inside_offline, on_host};

const COMPACT: &str = "cleanup --on ./data1 --select compact:users-0";

#[test]
fn the_plan_is_applied() {
    if inside_offline() {
        for archive in archives_since("4f241081", "compaction") {
            archive.restore("planned");
            apply_as_shown(&archive, "planned", COMPACT);
            assert_log_dirs(&archive, "planned", "planned-applied");
        }
    }
}

#[test]
fn the_finished_job_is_listed() {
    if inside_offline() {
        for archive in archives_since("4f241081", "compaction") {
            archive.restore("applied");
            assert_history(&archive, "applied");
        }
    }
}

#[test]
fn a_job_that_was_killed_between_two_segments_is_resumed() {
    if inside_offline() {
        for archive in archives_since("4f241081", "compaction") {
            archive.restore("killed");
            archive.assert_same_lines(&on_host("killed", "jobs"), "job", "killed-jobs");
            apply_as_shown(&archive, "killed", COMPACT);
            assert_log_dirs(&archive, "killed", "killed-resumed");
        }
    }
}

#[test]
fn a_segment_in_the_state_dir_forbids_the_start_until_the_job_is_resumed() {
    if inside_offline() {
        for archive in archives_since("4f241081", "compaction-guard") {
            archive.restore("guarded");
            let staged = || folder("guarded").join("state/compaction").read_dir().unwrap().count();
            assert_eq!(staged(), 1);
            archive.assert_same_lines(&on_host("guarded", "jobs"), "job", "guarded-jobs");

            let released = archive.expected_lines("preflight").pop().unwrap();
            let today = on_host("guarded", "preflight").summary();
            assert_eq!(released["verdict"], "do_not_start");
            for field in ["verdict", "next_code"] {
                assert_eq!(today[field], released[field], "{today}");
            }

            apply_as_shown(&archive, "guarded", COMPACT);
            assert_log_dirs(&archive, "guarded", "guarded-resumed");
            assert_eq!(staged(), 0);
        }
    }
}
