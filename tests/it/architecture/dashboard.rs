//! Checks the imports within the dashboard.

use super::assert_none;
use super::cycles::in_cycles;
use super::source::{ItemPath, SourceFile, all_files};

fn without_event_loop() -> Vec<SourceFile> {
    all_files().into_iter().filter(|file| file.row().as_deref() == Some("dashboard")).collect()
}

#[test]
fn panes_forms_and_state_have_no_import_cycle() {
    assert_none(in_cycles(&without_event_loop()));
}

#[test]
fn only_the_forms_that_the_overlay_lists_are_left_out_of_the_cycle_check() {
    let files = [
        SourceFile::new("dashboard/forms/overlay.rs", "use super::a::Form; use crate::dashboard::action::Item;"),
        SourceFile::new("dashboard/forms/a.rs", "use super::overlay::Overlay;"),
        SourceFile::new("dashboard/action.rs", "use super::forms::overlay::Overlay;"),
    ];
    assert_eq!(in_cycles(&files), ["dashboard::action", "dashboard::forms::overlay"]);
}

#[test]
fn a_form_draws_only_in_its_view_unless_it_is_one_file() {
    let draws = |path: &str| SourceFile::new(format!("dashboard/forms/{path}"), "").draws();
    assert!(draws("truncate.rs"));
    assert!(draws("plan/view.rs"));
    assert!(!draws("plan/update.rs"));
    assert!(!draws("overlay.rs"));
}

#[test]
fn no_pane_or_form_uses_the_event_loop() {
    let is_loop = |path: &ItemPath| path.starts_with(&["dashboard".to_owned(), "run".to_owned()]);
    let files = without_event_loop().into_iter().filter(|file| file.paths().iter().any(is_loop));
    assert_none(files.map(|file| file.path.display().to_string()));
}

/// The other files of `run/` hold the methods of the event loop, so they refer to each other.
#[test]
fn no_worker_is_in_an_import_cycle() {
    let files: Vec<_> =
        all_files().into_iter().filter(|file| file.module().join("::").starts_with("dashboard::run")).collect();
    let is_worker = |module: &String| module.starts_with("dashboard::run::workers");
    assert!(files.iter().any(|file| is_worker(&file.module().join("::"))));
    assert_none(in_cycles(&files).into_iter().filter(is_worker));
}
