//! An MIT Kerberos KDC on a loopback port, with all its files in one folder.

use std::fs;
use std::path::Path;
use std::process::Command;

use test_support::real_kafka::broker::{STARTUP_TIMEOUT, free_ports};
use test_support::real_kafka::kafka::run;
use test_support::real_kafka::process::Process;

/// Starts the KDC of the realm `TEST`.
///
/// It writes `krb5.conf`, the keytabs of `kafka/localhost` and `anna`, `old.keytab` with a former key of `anna`, and
/// her ticket cache `anna.cache`.
pub(super) fn start(folder: &Path) -> Process {
    let port = free_ports(1)[0];
    let place = folder.display();
    let settings = format!(
        "[libdefaults]\ndefault_realm = TEST\nudp_preference_limit = 1\ndns_lookup_kdc = false\ndns_lookup_realm = false\n\
         dns_canonicalize_hostname = false\nrdns = false\nqualify_shortname = \"\"\n\
         [realms]\nTEST = {{\nkdc = 127.0.0.1:{port}\n}}\n[domain_realm]\nlocalhost = TEST\n"
    );
    fs::write(folder.join("krb5.conf"), settings).unwrap();
    let settings = format!(
        "[kdcdefaults]\nkdc_listen = \"\"\nkdc_tcp_listen = 127.0.0.1:{port}\n[logging]\ndefault = STDERR\n\
         [realms]\nTEST = {{\ndatabase_name = {place}/principals\nkey_stash_file = {place}/stash\n}}\n",
    );
    fs::write(folder.join("kdc.conf"), settings).unwrap();
    let tool = |name: &str| {
        let mut command = Command::new(name);
        command
            .current_dir(folder)
            .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
            .env("KRB5_CONFIG", folder.join("krb5.conf"))
            .env("KRB5_KDC_PROFILE", folder.join("kdc.conf"));
        command
    };
    let what = "setting up Kerberos (Debian's krb5-kdc, krb5-admin-server and krb5-user)";
    run(tool("kdb5_util").args(["create", "-s", "-P", "master"]), what);
    for line in [
        "addprinc -randkey kafka/localhost",
        "addprinc -randkey kafka/alias.test",
        "addprinc -randkey kafka/node-1.test",
        "addprinc -randkey kafka/node-1",
        "addprinc -randkey +requires_preauth anna",
        "ktadd -k kafka.keytab kafka/localhost",
        "ktadd -k old.keytab anna",
        "ktadd -k anna.keytab anna",
    ] {
        run(tool("kadmin.local").args(line.split(' ')), what);
    }
    let mut kdc = Process::spawn(tool("krb5kdc").arg("-n"), &folder.join("kdc.log"));
    kdc.wait_for("commencing operation", STARTUP_TIMEOUT);
    run(tool("kinit").args(["-k", "-t", "anna.keytab", "-c", "anna.cache", "anna"]), what);
    kdc
}

/// Returns a Kerberos login module with a keytab.
pub(super) fn login_module(keytab: &Path, principal: &str) -> String {
    format!(
        "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab=\"{}\" principal=\"{principal}@TEST\";",
        keytab.display()
    )
}
