//! One module for each command, with its arguments, help, action, text and JSON.
//!
//! Doc comments on the arguments are their help text. Every name that the help shows is promised to scripts.

pub(super) mod accept_loss;
pub(super) mod audit;
pub(super) mod balance;
pub(super) mod cleanup;
pub(super) mod completions;
pub(super) mod cordon;
pub(super) mod dashboard;
pub(super) mod delete_records;
pub(super) mod demo;
pub(crate) mod dump;
pub(super) mod elect;
pub(super) mod evacuate;
pub(super) mod explain;
pub(super) mod export;
pub(super) mod groups;
pub(super) mod job;
pub(super) mod jobs;
pub(super) mod man;
pub(super) mod metadata;
pub(super) mod mirror;
pub(super) mod move_replica;
pub(super) mod preflight;
pub(super) mod prescan;
pub(super) mod quarantine;
pub(super) mod quota;
pub(super) mod recover;
pub(super) mod replay;
pub(super) mod replicas;
pub(super) mod rescue_pod;
pub(super) mod retention;
pub(super) mod salvage;
pub(super) mod scan;
pub(super) mod segments;
pub(super) mod status;
pub(super) mod stop;
pub(super) mod transactions;
pub(super) mod truncate;
pub(super) mod undo;
pub(super) mod verify;
pub(super) mod volumes;
pub(super) mod watch;

pub(super) const HELP: &[&str] = &[
    accept_loss::HELP,
    audit::HELP,
    balance::HELP,
    cleanup::HELP,
    completions::HELP,
    cordon::HELP,
    delete_records::HELP,
    demo::HELP,
    dump::HELP,
    elect::HELP,
    evacuate::HELP,
    explain::HELP,
    export::HELP,
    groups::HELP,
    jobs::HELP,
    man::HELP,
    metadata::HELP,
    mirror::args::HELP,
    move_replica::HELP,
    preflight::HELP,
    prescan::HELP,
    quarantine::HELP,
    quota::HELP,
    recover::HELP,
    replay::HELP,
    replicas::HELP,
    rescue_pod::HELP,
    retention::HELP,
    salvage::HELP,
    scan::HELP,
    segments::HELP,
    status::HELP,
    stop::HELP,
    transactions::HELP,
    truncate::HELP,
    undo::HELP,
    verify::HELP,
    volumes::HELP,
    watch::HELP,
];
