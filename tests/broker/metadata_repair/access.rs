//! A node that allows everyone where it finds no ACL stays closed after a rebuild, and still works.

use super::cluster::{COMBINED, Cluster, Quorum};

/// The node is anonymous to itself, like the clients of the test, and only `admin` is a super user.
fn settings(cluster: &Cluster) -> String {
    format!(
        "allow.everyone.if.no.acl.found=true\nsuper.users=User:admin\nsasl.enabled.mechanisms=PLAIN\n\
         listeners=PLAINTEXT://{},CONTROLLER://{},USERS://{}\n\
         listener.name.users.plain.sasl.jaas.config={PLAIN} user_admin=secret;",
        cluster.address(1),
        cluster.controller_address(1),
        cluster.login_address()
    )
}

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

/// Runs `kafka-acls.sh` as the super user.
fn acls(cluster: &Cluster, arguments: &[&str]) {
    let file = cluster.path("admin.properties");
    let login = format!("sasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN} username=admin password=secret;");
    std::fs::write(&file, format!("security.protocol=SASL_PLAINTEXT\n{login}")).unwrap();
    let class =
        if cluster.version().starts_with('3') { "kafka.admin.AclCommand" } else { "org.apache.kafka.tools.AclCommand" };
    let options = ["--command-config", file.to_str().unwrap(), "--force"];
    cluster.tool(class, &cluster.login_address(), &[&options, arguments].concat());
}

pub(super) fn stays_closed(version: &str) {
    let mut cluster = Cluster::fill(version, Quorum::Static, &[COMBINED]);
    cluster.case("only voter", "directory lost, open without ACLs", |cluster| {
        cluster.configure(1, &settings(cluster));
        cluster.log(1).lose();
        let applied = cluster.apply(1, &["rebuild"]);
        cluster.start(&[1]);
        assert_eq!(cluster.ask("probe"), "denied denied denied denied denied");

        // The node serves every client that an ACL allows, although it is no super user itself.
        let all = ["--allow-principal", "User:ANONYMOUS", "--operation", "All", "--topic", "*", "--group", "*"];
        let all = [&all[..], &["--transactional-id", "*"]].concat();
        acls(cluster, &[&["--add"], &all[..]].concat());
        cluster.ask("granted");
        cluster.prove(&[1]);
        acls(cluster, &[&["--remove"], &all[..]].concat());

        // The plan's own command lets the setting apply again. The cluster keeps the ACL of the node.
        let (_, command) = applied.text.split_once("HOST:PORT --remove").unwrap();
        let words = shlex::split(command.split('"').next().unwrap()).unwrap();
        acls(cluster, &[&["--remove"], &words.iter().map(String::as_str).collect::<Vec<_>>()[..]].concat());
        cluster.ask("granted");
        assert_eq!(cluster.ask("probe"), "allowed allowed allowed allowed denied");
        "rebuild".to_owned()
    });
    cluster.finish();
}
