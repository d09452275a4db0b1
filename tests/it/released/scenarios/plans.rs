//! Each kind of plan for a stopped broker is opened, applied, listed and undone.

use krescue::testing::plan::PlanKind;
use krescue::testing::plan::metadata::MetadataMethod;

use super::{
    archives, archives_since, assert_done, assert_history, assert_includes, assert_log_dirs, on_host, open_whole,
};
use crate::released::archive::Archive;
use crate::released::inside_alone;

fn apply(archive: &Archive, host: &str) {
    let command = archive.text("expected/command.txt").trim();
    let hash = archive.plan_hash(&format!("{host}-plan"));
    assert_done(host, &on_host(host, &format!("{command} --apply --yes {hash}")));
    let account = format!("{host}/state/plans/{hash}/loss.json");
    if archive.has(&account) {
        let audit = on_host(host, "audit").kind("audit").pop().unwrap();
        assert_includes(&audit["loss_account"], &serde_json::from_str(archive.text(&account)).unwrap());
    }
}

fn check_planned(first: &str, name: &str, kind: PlanKind) {
    if inside_alone() {
        for archive in archives_since(first, name) {
            archive.restore("planned");
            let plan = open_whole(&archive, "planned", &archive.plan_hash("planned-plan"));
            assert_eq!(plan.act, kind);
            apply(&archive, "planned");
            assert_log_dirs(&archive, "planned", "planned-applied");
        }
    }
}

fn check_applied(first: &str, name: &str, has_undo: bool) {
    if inside_alone() {
        for archive in archives_since(first, name) {
            archive.restore("applied");
            assert_history(&archive, "applied");
            if has_undo {
                let [applied, undo] = ["applied-plan", "undo-plan"].map(|name| archive.plan_hash(name));
                let plan = open_whole(&archive, "applied", &undo);
                assert_eq!(plan.undoes.as_ref(), Some(&applied));
                let ran = on_host("applied", &format!("undo {applied} --apply --yes {undo}"));
                assert_done("applied", &ran);
                assert_log_dirs(&archive, "applied", "applied-undone");
            }
        }
    }
}

/// Makes the tests of each archive. Its name is that of the module, with dashes.
macro_rules! scenarios {
    (since $first:literal; $($name:ident: $kind:expr, undo: $has_undo:literal;)+) => {$(
        mod $name {
            use super::*;

            #[test]
            fn the_plan_is_applied() {
                check_planned($first, &stringify!($name).replace('_', "-"), $kind);
            }

            #[test]
            fn the_finished_job_is_usable() {
                check_applied($first, &stringify!($name).replace('_', "-"), $has_undo);
            }
        }
    )+};
}

scenarios! {
    since "1abdcf8b";
    recover: PlanKind::Recover, undo: true;
    recover_undecided: PlanKind::Recover, undo: true;
    recover_cut_here: PlanKind::Recover, undo: true;
    recover_leave: PlanKind::Recover, undo: true;
    recover_salvage: PlanKind::Recover, undo: true;
    truncate: PlanKind::Truncate, undo: true;
    cleanup_stale_files: PlanKind::CleanUp, undo: false;
    cleanup_retention: PlanKind::CleanUp, undo: false;
    mend_checkpoint: PlanKind::Mend, undo: true;
    mend_index: PlanKind::Mend, undo: true;
    move_replica: PlanKind::Move, undo: false;
    balance: PlanKind::Move, undo: false;
    salvage_correct: PlanKind::Salvage, undo: true;
    salvage_drop: PlanKind::Salvage, undo: true;
    salvage_donor: PlanKind::Salvage, undo: true;
    metadata_remove_files: PlanKind::Metadata(MetadataMethod::RemoveFiles), undo: true;
    metadata_merge: PlanKind::Metadata(MetadataMethod::Merge), undo: true;
    metadata_merge_with_loss: PlanKind::Metadata(MetadataMethod::MergeWithLoss), undo: true;
    metadata_restore_strays: PlanKind::Metadata(MetadataMethod::RestoreStrays), undo: true;
    metadata_copy: PlanKind::Metadata(MetadataMethod::Copy), undo: true;
    metadata_rebuild: PlanKind::Metadata(MetadataMethod::Rebuild), undo: true;
    metadata_single_voter: PlanKind::Metadata(MetadataMethod::SingleVoter), undo: true;
}

scenarios! {
    since "753c681c";
    accept_loss: PlanKind::Mend, undo: true;
    cleanup_free: PlanKind::CleanUp, undo: false;
    evacuate: PlanKind::Move, undo: false;
    metadata_backup: PlanKind::Metadata(MetadataMethod::Rebuild), undo: true;
    salvage_refill: PlanKind::Salvage, undo: true;
}

scenarios! {
    since "fc862af5";
    recover_link_and_hole: PlanKind::Recover, undo: true;
}

scenarios! {
    since "b715774f";
    cleanup_active_segment: PlanKind::CleanUp, undo: false;
}

#[test]
fn a_job_that_names_the_brokers_user_is_listed() {
    if inside_alone() {
        for archive in archives_since("b715774f", "broker-user") {
            let job = archive.expected_lines("applied-jobs").remove(0);
            let spec = archive.text(&format!("applied/state/jobs/{}/spec.json", job["id"].as_str().unwrap()));
            assert!(spec.contains("broker_user"), "{spec}");
            archive.restore("applied");
            assert_history(&archive, "applied");
        }
    }
}

#[test]
fn an_original_with_bad_sectors_is_put_back() {
    if inside_alone() {
        for archive in archives_since("753c681c", "bad-sectors") {
            archive.restore("repaired");
            let undo = format!("undo {} --apply --yes-to-all", archive.plan_hash("fix"));
            assert_done("repaired", &on_host("repaired", &undo));
            assert_log_dirs(&archive, "repaired", "repaired-undone");
        }
    }
}

#[test]
fn a_killed_rebuild_is_listed_and_resumed() {
    if inside_alone() {
        for archive in archives("metadata-rebuild") {
            archive.restore("killed");
            assert_history(&archive, "killed");
            apply(&archive, "killed");
            assert_log_dirs(&archive, "killed", "killed-resumed");
        }
    }
}

/// Only a running cluster can prove that these two plans are safe, so the released program applied them.
#[test]
#[ignore = "slow"]
fn a_refetch_and_a_quarantined_replica_are_listed_and_undone() {
    if inside_alone() {
        for archive in archives("live") {
            archive.restore("follower");
            assert_history(&archive, "follower");
            let refetch = PlanKind::Metadata(MetadataMethod::Refetch);
            for (name, kind) in [("set-aside", PlanKind::Recover), ("refetch", refetch)] {
                let hash = archive.plan_hash(name);
                assert_eq!(open_whole(&archive, "follower", &hash).act, kind);
                let ran = on_host("follower", &format!("undo {hash} --apply --yes-to-all"));
                assert_done("follower", &ran);
            }
            assert_log_dirs(&archive, "follower", "follower-undone");
        }
    }
}
