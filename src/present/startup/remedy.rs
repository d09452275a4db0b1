//! The remedies for failed startups. Kafka's and Java's exceptions often name neither the file nor the fix.

use crate::observe::server_log::{Boot, BootEnd, BootEvent, BootProblem, LOADING_FAULT, errors_in};

const DAMAGED_METADATA: &str = "Kafka cannot load its metadata log. Stop the node and copy __cluster_metadata-0 to a safe place. \
     Then run krescue metadata check, which names the damaged file and the repair for this node's role";
const TRUNCATED_METADATA: &str = "Kafka truncated the metadata log, and topics created after that point may be lost. Kill the node now \
     (kill -9) and copy __cluster_metadata-0 with its *.deleted files: Kafka removes them after 60 seconds, or at the next \
     startup. Stop the other brokers too, before they truncate their copies. Then run krescue metadata check";

const OTHER_ZOOKEEPER: &str = "ZooKeeper has another cluster id than meta.properties: it has lost its data, or zookeeper.connect or its \
     chroot is wrong. Correct the setting or restore ZooKeeper's dataDir. Do not delete meta.properties, or the broker starts \
     without its topics. krescue preflight shows whether a disk belongs to another cluster instead";
const ZOOKEEPER_LOGIN: &str = "ZooKeeper rejected the broker's login or its access to a znode: check the Client section of the JAAS \
     file, and zookeeper.set.acl";

const STORE_PASSWORD: &str = "correct ssl.keystore.password, ssl.key.password or ssl.truststore.password. keytool -list -keystore FILE \
     tests a password";
const JVM_OPTIONS: &str =
    "correct the JVM's options in KAFKA_HEAP_OPTS, KAFKA_OPTS or KAFKA_JVM_PERFORMANCE_OPTS";

/// Parts of the exceptions that end a startup, each with its remedy. The first match is used.
const REMEDIES: [(&str, &str); 63] = [
    (
        "krescue-is-repairing",
        "a repair of the metadata log has not finished. Run krescue metadata check, which shows how to resume or undo it",
    ),
    (
        "InternalError",
        "a volume is full or its disk is failing, so Kafka could not write a memory-mapped index. Run krescue volumes, then \
         krescue cleanup --free SIZE --on DIR",
    ),
    (
        "No space left on device",
        "a volume is full or out of inodes. Run krescue volumes, then krescue cleanup --free SIZE --on DIR",
    ),
    (
        "Too many open files",
        "raise LimitNOFILE= in the broker's unit (or ulimit -n, or the limit of the pod's runtime) above two files per segment. \
         krescue preflight counts them",
    ),
    (
        "Map failed",
        "raise vm.max_map_count above two maps per segment (sysctl -w). krescue preflight counts them",
    ),
    (
        "Java heap space",
        "raise the heap (KAFKA_HEAP_OPTS=\"-Xmx4g -Xms4g\", and a container's memory limit with it). Producer state and many \
         partitions need more heap",
    ),
    (
        "GC overhead limit",
        "raise the heap (KAFKA_HEAP_OPTS, and a container's memory limit with it)",
    ),
    (
        "Read-only file system",
        "the kernel made the volume read-only, and dmesg shows why. Repair and remount it, or remove the dir from log.dirs first \
         (krescue preflight --failed DIR)",
    ),
    (
        "Input/output error",
        "the disk is failing, and dmesg shows the errors. Run krescue preflight --failed DIR to see what was on it and what to do",
    ),
    ("password was incorrect", STORE_PASSWORD),
    ("UnrecoverableKeyException", STORE_PASSWORD),
    (
        "Failed to load SSL keystore",
        "check ssl.keystore.location and ssl.truststore.location, their types and passwords, and that the broker's user can read the files",
    ),
    (
        "mkdir: ",
        "the start script cannot create that directory. Give it to the broker's user, or set LOG_DIR to another one",
    ),
    (
        "SocketException: Permission denied",
        "only root may bind a port below 1024. Give the broker another port, or CAP_NET_BIND_SERVICE",
    ),
    (
        "AccessDeniedException",
        "the broker's user cannot access that file. Run krescue preflight --fix to restore its owner. A new, empty volume needs a chown (in Kubernetes, an fsGroup)",
    ),
    (
        "Permission denied",
        "the broker's user cannot access that file. Run krescue preflight --fix to restore its owner",
    ),
    (
        "Failed to acquire lock",
        "another process uses that log dir. Run krescue preflight to find it. Deleting .lock does not help",
    ),
    (
        "Port already in use",
        "the port of JMX is taken. Find the process with ss -ltnp, or change JMX_PORT",
    ),
    (
        "Cannot assign requested address",
        "this host does not have that address. Correct listeners, and put the public address into advertised.listeners",
    ),
    (
        "UnsupportedClassVersionError",
        "this Java is too old for Kafka or a plug-in. Set JAVA_HOME to a newer one: brokers of Kafka 4 need Java 17",
    ),
    (
        "Error opening zip file",
        "restore that jar, or remove its -javaagent option from KAFKA_OPTS",
    ),
    (
        " writable] FAILED",
        "the container's user cannot write that directory. Give it to that user with chown (in Kubernetes, an fsGroup)",
    ),
    (
        ": unbound variable",
        "the start script needs a variable that is not set. Check the container's environment against the image's manual",
    ),
    (
        "Address already in use",
        "the port is taken. Find the process with ss -ltnp and stop it, or correct this broker's port",
    ),
    (
        "No `meta.properties` found",
        "the volume is not mounted, or the file is lost. Mount it, and never format a dir that has data. krescue preflight --fix \
         recreates the file from the other dirs",
    ),
    (
        "No readable meta.properties",
        "the volume is not mounted, or the log dirs are not formatted. Mount it, and never format a dir that has data",
    ),
    (
        "Duplicate directory ID",
        "one log dir is a copy of another. Remove the copy from log.dirs",
    ),
    (
        "Invalid cluster.id",
        "this disk belongs to another cluster. Remove it from log.dirs, and do not edit the id",
    ),
    (
        "doesn't match previous node id",
        "this disk or this server.properties belongs to another broker. Restore the right one, and do not edit the id",
    ),
    (
        "Duplicate log directories",
        "the partition is in two log dirs. Run krescue preflight --fix, which finds the empty or older copy and removes it",
    ),
    (
        "is not in the form of topic-partition",
        "move that directory out of the log dir. For an empty lost+found, run krescue preflight --fix",
    ),
    (
        "\"this.text\" is null",
        "a partition.metadata file is empty. Run krescue preflight --fix to write it from the metadata log",
    ),
    (
        "ConfigException",
        "correct that setting in server.properties, or in the template that generates it; krescue preflight checks the file",
    ),
    (
        "Unexpected offset in append to __cluster_metadata",
        "this node's copy of the metadata log differs from the quorum leader's. Run krescue metadata repair --refetch, \
         which first checks that the quorum has a leader that knows this node's topics. Never empty the log of the only \
         controller, or while another controller is down",
    ),
    (
        "No MetadataVersion with",
        "the cluster's metadata.version is not supported by this Kafka release: start the release that ran before",
    ),
    (LOADING_FAULT, DAMAGED_METADATA),
    ("Error loading metadata log record", DAMAGED_METADATA),
    ("MetadataLoader#", DAMAGED_METADATA),
    ("UnwritableMetadataException", DAMAGED_METADATA),
    (
        "Unexpected error in raft IO thread",
        "run krescue metadata check, which checks the metadata log in __cluster_metadata-0",
    ),
    (
        "NodeExistsException",
        "ZooKeeper still has a registration with this broker.id: wait for the old session to expire \
         (zookeeper.session.timeout.ms), and check that no other broker uses the id",
    ),
    ("InconsistentClusterIdException", OTHER_ZOOKEEPER),
    ("ZooKeeperClientAuthFailedException", ZOOKEEPER_LOGIN),
    ("NoAuthException", ZOOKEEPER_LOGIN),
    (
        "InconsistentBrokerIdException",
        "this disk or this server.properties belongs to another broker. Restore the right one, and do not edit broker.id",
    ),
    (
        "ZooKeeperClientTimeoutException",
        "ZooKeeper could not be reached: check zookeeper.connect, the network and the ZooKeeper servers",
    ),
    (
        "insufficient memory for the Java Runtime",
        "the JVM could not get memory from the system: check free memory, the container's limit and vm.max_map_count",
    ),
    (
        "NumberFormatException",
        "a checkpoint or a file name contains an invalid number. krescue preflight names the file, and --fix repairs it",
    ),
    (
        "quorum-state",
        "the quorum-state file cannot be read. Run krescue metadata repair, which removes only that file. On one of \
         several controllers, it does so only while the others have a leader or are all down",
    ),
    (
        "Unknown meta.properties version",
        "a meta.properties file is damaged or from a newer release. Run krescue preflight --fix to recreate it from the other dirs",
    ),
    (
        "Split operation is only permitted",
        "a segment's name does not match its offsets, and krescue preflight names it. Run krescue recover --decide TP=set-aside \
         to move the partition away and refetch it",
    ),
    (
        "register with the controller quorum",
        "no controller could be reached. Check controller.quorum.bootstrap.servers or .voters, the network, and whether the \
         controllers are up",
    ),
    (
        "requirement failed",
        "correct the setting that the error names, in server.properties or in the template that generates it",
    ),
    (
        "JAAS",
        "check sasl.jaas.config of the listener, or the file in -Djava.security.auth.login.config",
    ),
    (
        "ClassNotFoundException",
        "put the jar with that class on the broker's class path, or correct the setting that names it",
    ),
    (
        " is required",
        "set that variable in the container's environment",
    ),
    (
        "Could not reserve enough space",
        "the JVM could not get its heap: lower it (KAFKA_HEAP_OPTS), or give the host or the container more memory",
    ),
    ("Could not create the Java Virtual Machine", JVM_OPTIONS),
    ("initialization of VM", JVM_OPTIONS),
    (
        "unable to create",
        "the JVM could not start a thread: raise TasksMax= or ulimit -u, and check the free memory",
    ),
    (
        "irect buffer memory",
        "raise -XX:MaxDirectMemorySize, and a container's memory limit with it",
    ),
    (
        "OutOfMemoryError",
        "raise the heap (KAFKA_HEAP_OPTS, and a container's memory limit with it)",
    ),
    (
        "because all log dirs in",
        "all log dirs failed, and the first error of each shows why. Run krescue preflight to find the problems",
    ),
];

/// Returns the remedy for an exception or an error line.
pub fn remedy(text: &str) -> Option<&'static str> {
    // The fatal error comes first and takes precedence over an earlier error.
    errors_in(text).find_map(|error| {
        // From 3.7 on both modes throw the same exception, but only ZooKeeper mode has a `KafkaServer`.
        if error.contains("Invalid cluster.id") && error.contains("KafkaServer startup") {
            return Some(OTHER_ZOOKEEPER);
        }
        let mut known = REMEDIES.iter();
        let (_, next) = known.find(|(sign, _)| error.contains(sign))?;
        Some(*next)
    })
}

/// Returns what to do at once about damage to the metadata log; `None` for any other trouble.
pub(crate) fn urgent(trouble: &BootProblem) -> Option<&'static str> {
    match &trouble.event {
        BootEvent::MetadataNotApplied { what } if what.starts_with(LOADING_FAULT) => {
            Some(DAMAGED_METADATA)
        }
        event if event.truncates_metadata_log() && trouble.is_loss() => Some(TRUNCATED_METADATA),
        _ => None,
    }
}

/// Returns the remedy for a failed startup: by its fatal error, or else by the last known problem.
pub fn after(boot: &Boot) -> Option<&'static str> {
    let cause = match &boot.end {
        Some(BootEnd::Died { cause }) => Some(cause.as_str()),
        _ => None,
    };
    let metadata = || boot.troubles.iter().find_map(urgent);
    cause.and_then(remedy).or_else(metadata).or_else(|| {
        let mut last = boot.troubles.iter().rev();
        last.find_map(|trouble| remedy(trouble.cause.as_deref()?))
    })
}
