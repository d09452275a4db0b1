//! A real node's files that belong to an unprivileged user, beside a directory that only root may enter.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, lchown, symlink};
use std::path::Path;
use std::process::Command;

use test_support::fixture::Tree;
use test_support::host::Host;
use test_support::program::RunOutput;
use test_support::volumes::fast_tempdir;

pub(super) const USER: u32 = 1500;
pub(super) const LOG: &str = "kafka/data1/orders-0/00000000000000000000.log";
pub(super) const INDEX: &str = "kafka/data1/orders-0/00000000000000000000.index";
pub(super) const METADATA: &str = "kafka/data1/__cluster_metadata-0";
pub(super) const DELETED: &str = "kafka/data1/old-0.0123456789abcdef0123456789abcdef-delete";
pub(super) const SECRET: &str = "a text that only root may read";

pub(super) fn owned_by_user() -> Host {
    let host = Host::of(Tree::empty_in(fast_tempdir()))
        .with_options("--config server.properties --state-dir kafka/state --kafka-version 4.4.0");
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/damaged-metadata/combined-4.4.0.tar.zst");
    fs::create_dir(host.path("kafka")).unwrap();
    krescue::testing::disk::unpack(&fs::read(archive).unwrap(), &host.path("kafka")).unwrap();
    let config = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:0\n\
         listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\ncontroller.listener.names=CONTROLLER\n\
         log.dirs={0}/data1,{0}/data2\n",
        host.path("kafka").display()
    );
    host.write("server.properties", config);
    sh(
        &host,
        &format!(
            "find kafka -mindepth 2 -maxdepth 2 -type d ! -name 'orders-[02]' ! -name '__cluster*' -exec rm -r {{}} +
         mkdir kafka/state kafka/quarantine kafka/out disk2 {DELETED} && echo old >{DELETED}/00000000000000000000.log
         find kafka -type f -exec touch -d @1796040000 {{}} +
         mkdir -m 700 vault && echo {SECRET} >vault/note && chmod 755 . && chown -R {USER}:{USER} kafka disk2"
        ),
    );
    host
}

pub(super) fn sh(host: &Host, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(host.path("")).output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Makes `name` the user's link to `target`. What had that name moves there.
pub(super) fn link(host: &Host, name: &str, target: &str) {
    let name = host.path(name);
    let target = host.path(target);
    if name.exists() {
        fs::rename(&name, &target).unwrap();
    }
    symlink(target, &name).unwrap();
    lchown(name, Some(USER), Some(USER)).unwrap();
}

pub(super) fn apply(host: &Host, command: &str) -> RunOutput {
    host.run(&format!("{command} --apply --yes-to-all --json"))
}

pub(super) fn mode_of(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o7777
}
