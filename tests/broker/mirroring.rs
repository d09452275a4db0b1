//! Runs a real MirrorMaker 2 between two clusters. What krescue reads from their log dirs must match Kafka's own
//! classes. After the source is killed, a consumer that resumes at krescue's offset must miss no copied record.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::pack::pack;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::source::now_ms;
use test_support::real_kafka::trio::RunOutput;
use test_support::terminal::{Terminal, confirm};

use crate::reference_loader::work_folder;

#[test]
fn translations_and_positions_match_mirror_maker_4_3_1() {
    mirrored("4.3.1");
}

#[test]
fn translations_and_positions_match_mirror_maker_3_9_1() {
    mirrored("3.9.1");
}

#[test]
#[ignore = "writes tests/golden/mirror/source-killed-4.3.1.tar.zst; needs GNU tar and zstd"]
fn makes_the_golden_killed_source() {
    let mut pair = Pair::start("4.3.1", "mirror-golden");
    pair.ask(&["make", &pair.primary.bootstrap()]);
    let mut mirror = pair.start_mirror();
    pair.settle();
    pair.ask(&["more", &pair.primary.bootstrap(), "1"]);
    pair.settle();
    // The source keeps running for a while after MirrorMaker 2 is killed, and is then killed too.
    mirror.stop(Signal::SIGKILL);
    pair.ask(&["more", &pair.primary.bootstrap(), "3"]);
    pair.primary.kill();
    pair.secondary.kill();
    let archive = "tests/golden/mirror/source-killed-4.3.1.tar.zst";
    pack_clusters(&pair.folder, [&pair.primary, &pair.secondary], archive);
    fs::remove_dir_all(&pair.folder).unwrap();
}

/// Packs two clusters that were just killed, and the `mm2.properties` in `work`, into `archive`.
pub(crate) fn pack_clusters(work: &Path, brokers: [&Broker; 2], archive: &str) {
    let killed = now_ms();
    let demo = work.join("demo");
    fs::create_dir_all(&demo).unwrap();
    let mut properties = fs::read_to_string(work.join("mm2.properties")).unwrap();
    for (broker, port) in brokers.into_iter().zip(["9092", "9094"]) {
        let address = broker.bootstrap();
        properties = properties.replace(&address, &format!("127.0.0.1:{port}"));
        let name = broker.folder().file_name().unwrap();
        run(Command::new("cp").args(["-a", "--sparse=always"]).arg(broker.folder()).arg(&demo), "cp");
        let folder = demo.join(name);
        let text = fs::read_to_string(folder.join("server.properties")).unwrap();
        let text: Vec<&str> = text
            .lines()
            .map(|line| {
                if line.starts_with("log.dirs=") { "log.dirs=/var/lib/kafka/data1,/var/lib/kafka/data2" } else { line }
            })
            .collect();
        let text = text.join("\n").replace(&address, &format!("127.0.0.1:{port}"));
        fs::write(folder.join("server.properties"), text + "\n").unwrap();
        for entry in fs::read_dir(&folder).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|extension| extension == "log") {
                fs::remove_file(path).unwrap();
            }
        }
    }
    fs::write(demo.join("mm2.properties"), properties).unwrap();
    let about = format!(
        "# What this tree is: two clusters and MirrorMaker 2 between them, after the source was killed.\n\
         kafka.version=4.3.1\n# Milliseconds since 1970: the clock to judge it by (--now).\nkilled.at={killed}\n"
    );
    fs::write(demo.join("about.properties"), about).unwrap();
    let names = ["about.properties", "mm2.properties", "primary", "secondary"];
    pack(&demo, &names, archive);
}

/// Returns the file of a MirrorMaker 2 that reacts within a second. `flows` has further lines.
pub(crate) fn mirror_properties(primary: &Broker, secondary: &Broker, flows: &str) -> String {
    format!(
        "clusters = primary, secondary\nprimary.bootstrap.servers = {}\nsecondary.bootstrap.servers = {}\n\
         primary->secondary.enabled = true\n{flows}\
         replication.factor = 1\noffset-syncs.topic.replication.factor = 1\ncheckpoints.topic.replication.factor = 1\n\
         heartbeats.topic.replication.factor = 1\nconfig.storage.replication.factor = 1\noffset.storage.replication.factor = 1\n\
         status.storage.replication.factor = 1\noffset.storage.partitions = 1\nstatus.storage.partitions = 1\n\
         primary.plugin.discovery = service_load\nsecondary.plugin.discovery = service_load\noffset.lag.max = 10\n\
         refresh.topics.interval.seconds = 1\nrefresh.groups.interval.seconds = 1\nemit.checkpoints.interval.seconds = 1\n\
         emit.heartbeats.interval.seconds = 1\nsync.group.offsets.enabled = true\nsync.group.offsets.interval.seconds = 1\n\
         secondary.offset.flush.interval.ms = 2000\nprimary.offset.flush.interval.ms = 2000\n",
        primary.bootstrap(),
        secondary.bootstrap(),
    )
}

const SETTINGS: [&str; 6] = [
    "offsets.topic.num.partitions=4",
    "transaction.state.log.num.partitions=2",
    "log.cleaner.backoff.ms=300",
    "log.segment.bytes=1048576",
    "auto.create.topics.enable=false",
    "log.initial.task.delay.ms=500",
];

/// The offset and the unique value of each record, by topic and partition.
type Records = BTreeMap<(String, String), Vec<(i64, String)>>;

/// A group that has a member on the target while positions are set.
const BUSY: &str = "g-plain-0-6";

/// The sources that krescue reads.
#[derive(Clone, Copy)]
enum Sources {
    /// Both clusters' brokers.
    Live,
    /// Both clusters' log dirs.
    OnDisk,
    /// The source's log dirs, the target's broker.
    TargetLive,
    /// The target's broker, and nothing of the source.
    TargetAlone,
}

struct Pair {
    /// Whether a topic of the second cluster is copied to the first too.
    both_ways: bool,
    kafka: Arc<Kafka>,
    folder: PathBuf,
    primary: Broker,
    secondary: Broker,
    starts: u32,
}

fn mirrored(version: &str) {
    let mut pair = Pair::start(version, &format!("mirror-{version}"));
    let from = pair.primary.bootstrap();
    let to = pair.secondary.bootstrap();
    let [forth, back] = ["forth.txt", "back.txt"].map(|name| pair.folder.join(name));
    let settle = ["settle", &from, &to];
    let ask_forth = ["answers", &to, "primary", forth.to_str().unwrap()];
    let ask_back = ["answers", &from, "secondary", back.to_str().unwrap()];
    pair.ask(&["make", &from]);
    // Active-passive up to the restart, active-active after it.
    let mut mirror = pair.start_mirror();
    pair.ask_all(&[&settle, &["more", &from, "1"], &settle]);
    mirror.stop(Signal::SIGKILL);
    pair.ask(&ask_forth);
    let one_way = pair.same_translations(version, &answers_of(&forth), Sources::Live);
    eprintln!("{version}: {one_way} translations equal, active-passive");
    assert!(one_way > 60);
    let (source, target) = pair.dump_after(&[&["more", &from, "2"], &["home", &to]]);
    pair.check_uncopied_records_are_data_loss(version, &source, &target);
    pair.both_ways = true;
    let mut mirror = pair.start_mirror();
    pair.settle();
    mirror.stop(Signal::SIGKILL);
    let (source, target) = pair.dump_after(&[&ask_forth, &ask_back]);
    let mut told = answers_of(&forth);
    let back = answers_of(&back);
    assert!(back.len() > 10, "{back:?}");
    told.extend(back);
    // The running brokers must give the same result as their log dirs later.
    let compared = pair.same_translations(version, &told, Sources::Live);
    pair.nothing_is_behind(&source, Sources::Live);
    let live = pair.facts(Sources::Live);
    pair.primary.kill();

    assert_eq!(pair.same_translations(version, &told, Sources::OnDisk), compared);
    let kept = pair.nothing_is_missed(&source, &target, Sources::OnDisk);
    pair.nothing_is_behind(&source, Sources::OnDisk);
    let facts = same_facts(&live, &pair.facts(Sources::OnDisk));
    eprintln!(
        "{version}: {compared} translations equal, {kept} positions miss nothing, {facts} facts equal live and on disk"
    );
    assert!(compared > 60 && kept > 60 && facts > 100);
    pair.check_lints_and_steps(version);
    let read = pair.check_consumers_resume(&source, &target);
    eprintln!("{version}: {read} consumers went on where krescue had set them");
    assert!(read > 60);
    pair.secondary.kill();
    fs::remove_dir_all(&pair.folder).unwrap();
}

impl Pair {
    /// Starts both clusters.
    fn start(version: &str, name: &str) -> Self {
        let kafka = Kafka::resolve_with_mirror(version);
        let folder = work_folder(name);
        let create = |name: &str| Broker::create(Arc::clone(&kafka), &folder.join(name), &SETTINGS);
        let mut pair = Self {
            both_ways: false,
            primary: create("primary"),
            secondary: create("secondary"),
            kafka,
            folder,
            starts: 0,
        };
        pair.primary.launch();
        pair.secondary.start();
        pair.primary.wait_until_up();
        pair
    }

    /// Waits until everything is copied and a full checkpoint pass has followed.
    fn settle(&self) {
        self.ask(&["settle", &self.primary.bootstrap(), &self.secondary.bootstrap()]);
    }

    fn ask(&self, arguments: &[&str]) {
        let mut command = self.kafka.program("Mirrored");
        command.args(arguments);
        command.run(&format!("{arguments:?}"));
    }

    fn start_mirror(&mut self) -> Process {
        self.starts += 1;
        let file = self.folder.join("mm2.properties");
        let reverse = if self.both_ways {
            "secondary->primary.enabled = true\nsecondary->primary.topics = home\n"
        } else {
            "secondary->primary.emit.heartbeats.enabled = false\n"
        };
        let flows = format!("primary->secondary.topics = .*\n{reverse}");
        let text = mirror_properties(&self.primary, &self.secondary, &flows);
        fs::write(&file, text).unwrap();
        let mut command = self.kafka.attached("384m", "org.apache.kafka.connect.mirror.MirrorMaker");
        command.arg(&file);
        Process::spawn(&mut command, &self.folder.join(format!("mm2-{}.log", self.starts)))
    }

    fn ask_all(&self, commands: &[&[&str]]) {
        self.ask(&commands.join(&"then"));
    }

    /// Runs `commands`, then returns the records of the source and of the target.
    fn dump_after(&self, commands: &[&[&str]]) -> (Records, Records) {
        let from = self.primary.bootstrap();
        let to = self.secondary.bootstrap();
        let [source, target] = ["source.txt", "target.txt"].map(|name| self.folder.join(name));
        self.ask_all(&[
            &commands.join(&"then"),
            &["dump", &from, source.to_str().unwrap()],
            &["dump", &to, target.to_str().unwrap()],
        ]);
        (Self::records_of(&source), Self::records_of(&target))
    }

    fn records_of(file: &Path) -> Records {
        let mut records = Records::new();
        for line in fs::read_to_string(file).unwrap().lines() {
            let words: Vec<&str> = line.split(' ').collect();
            let place = (words[0].to_owned(), words[1].to_owned());
            let record = (words[2].parse().unwrap(), words[3].to_owned());
            records.entry(place).or_default().push(record);
        }
        records
    }

    /// Checks the lint findings and the promotion steps while the source is down.
    fn check_lints_and_steps(&self, version: &str) {
        let lines = self.krescue(&["lint"], Sources::TargetLive);
        let found = lines.iter().filter(|line| line["kind"] == "finding");
        let codes: BTreeSet<&str> = found.filter_map(|line| line["code"].as_str()).collect();
        eprintln!("{version}: lints shown: {codes:?}");
        for code in ["W-LOC", "W-GRP-EXCL", "W-GRP-TOPIC", "I-NO-AUTHZ"] {
            assert!(codes.contains(code), "{code}");
        }
        for (seen, words) in [
            (Sources::TargetLive, "secondary->primary is already ACTIVE"),
            (Sources::TargetAlone, "secondary has no authorizer"),
        ] {
            let steps = Value::from(self.krescue(&["promote", "primary->secondary"], seen));
            assert!(steps.to_string().contains(words), "{words}: {steps}");
        }
    }

    /// Runs krescue over both clusters.
    fn krescue(&self, arguments: &[&str], seen: Sources) -> Vec<Value> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command.arg("mirror").args(arguments).arg("--json");
        command.arg("--state-dir").arg(self.folder.join("state"));
        for broker in [&self.primary, &self.secondary] {
            let folder = broker.folder();
            let name = folder.file_name().unwrap().to_str().unwrap();
            let is_live = match seen {
                Sources::Live => true,
                Sources::OnDisk => false,
                Sources::TargetAlone if name == "primary" => continue,
                Sources::TargetLive | Sources::TargetAlone => name == "secondary",
            };
            command.arg("--cluster").arg(if is_live {
                format!("{name}={}", broker.bootstrap())
            } else {
                format!("{name}={0}/data1,{0}/data2", folder.display())
            });
        }
        let output = command.output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(matches!(output.status.code(), Some(0 | 3)), "{text}{}", String::from_utf8_lossy(&output.stderr));
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Returns the output of `mirror facts` for both clusters.
    fn facts(&self, seen: Sources) -> Value {
        self.krescue(&["facts"], seen).remove(0)["facts"]["clusters"].take()
    }

    /// With MirrorMaker 2 stopped, deleting a topic's records is data loss, and the plan's figures about the copy are
    /// right.
    fn check_uncopied_records_are_data_loss(&self, version: &str, source: &Records, target: &Records) {
        let behind = self.lag_is_what_was_counted(source, target);
        let kept = self.nothing_is_missed(source, target, Sources::Live);
        eprintln!("{version}: {behind} offsets behind as counted, {kept} positions then miss nothing");
        assert!(behind > 100 && kept > 60);
        let ask = |words: &[&str]| {
            let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
            command
                .args(["--bootstrap", &self.primary.bootstrap(), "--state-dir"])
                .arg(self.folder.join("state"))
                .args(words)
                .arg("--json");
            RunOutput::of(command.output().unwrap()).exits(3)
        };
        let first = ("plain".to_owned(), "0".to_owned());
        let end = source[&first].last().unwrap().0 + 1;
        for words in [
            &["delete-records", "plain-0", "--to-offset", &end.to_string()][..],
            &["retention", "plain", "--set", "retention.ms=1"],
        ] {
            let told = ask(words);
            let plan = told.lines.iter().find(|line| line["kind"] == "live_plan").unwrap();
            assert_eq!(plan["class"], "C", "{version}: {plan}");
            let mirrors = plan["mirrors"].as_array().unwrap();
            let below = mirrors.iter().find(|mirror| mirror["partition"]["partition"] == 0).unwrap();
            assert_eq!(below["mirror"], "secondary", "{below}");
            let copied = below["copied"].as_i64().unwrap();
            let uncopied = below["uncopied"].as_i64().unwrap();
            assert!(uncopied > 0 && copied + uncopied < end, "{below}");
            // Every record that the plan counts as copied is on the target.
            let remote = ("primary.plain".to_owned(), "0".to_owned());
            let there: BTreeSet<&str> = target[&remote].iter().map(|(_, value)| value.as_str()).collect();
            for (_, value) in source[&first].iter().filter(|(at, _)| *at <= copied) {
                assert!(there.contains(value.as_str()), "{value}: {below}");
            }
            assert_eq!(plan["mirrors_unread"], serde_json::json!([]), "{plan}");
        }
        // The plan for a topic that is not mirrored lists no mirrors.
        let told = ask(&["retention", "left.replica", "--set", "retention.ms=1"]);
        let plan = told.lines.iter().find(|line| line["kind"] == "live_plan");
        assert_eq!(plan.unwrap()["mirrors"], serde_json::json!([]), "{}", told.out);
    }

    /// Sets the resume offsets on the target, where one group is active and the others are new. Kafka's consumers must
    /// then miss no copied record and reread no more than krescue reported.
    fn check_consumers_resume(&self, source: &Records, target: &Records) -> usize {
        let bootstrap = self.secondary.bootstrap();
        // Remove the synced groups from the target, except for one, and keep another group active.
        self.ask(&["forget", &bootstrap]);
        self.check_kafka_tool_applies_the_csv();
        let mut command = self.kafka.java("128m", "Mirrored");
        command.args(["hold", &bootstrap, BUSY]);
        let mut busy = Process::spawn(&mut command, &self.folder.join("busy.log"));
        busy.wait_for("has partitions", STARTUP_TIMEOUT);

        let flow = "primary->secondary";
        let shown = self.krescue(&["failover", flow, "--set"], Sources::TargetLive);
        let plan = shown.iter().find(|line| line["act"] == "group_positions").unwrap();
        assert_eq!(plan["class"], "B", "{plan}");
        let hash = plan["plan"].as_str().unwrap();
        let done = self.krescue(&["failover", flow, "--apply", "--yes", hash], Sources::TargetLive);
        let end = done.last().unwrap();
        assert_eq!(end["exit"], 0, "{end}");
        let again = self.krescue(&["failover", flow, "--set"], Sources::TargetLive);
        let change = again.iter().find(|line| line["act"] == "group_positions");
        assert_eq!(change, None, "they are there");
        busy.stop(Signal::SIGKILL);

        let positions: Vec<&Value> = shown
            .iter()
            .filter(|line| line["kind"] == "position" && !line["position"].is_null())
            .filter(|line| line["group"] != BUSY && line["remote_topic"] != "home")
            .collect();
        let read = self.resume_consumers(&positions);
        let count = missed_nothing(&positions, &read, source, target);
        // The overwritten offsets are restored.
        let back = self.krescue(&["failover", flow, "--restore", "--apply", "--yes-to-all"], Sources::TargetLive);
        assert_eq!(back.last().unwrap()["exit"], 0);
        let restored = target_commits(&self.krescue(&["failover", flow], Sources::TargetLive));
        assert_ne!(restored, target_commits(&again));
        for (place, commit) in target_commits(&shown) {
            assert_eq!(restored.get(&place), Some(&commit), "{place}");
        }
        self.set_on_screen();
        let set = target_commits(&self.krescue(&["failover", flow], Sources::TargetLive));
        for (place, commit) in target_commits(&again) {
            assert_eq!(set.get(&place), Some(&commit), "{place}");
        }
        let audit = fs::read_to_string(self.folder.join("state/audit.jsonl")).unwrap();
        assert!(audit.lines().count() >= 2, "{audit}");
        count
    }

    /// Sets the positions from a dashboard that is open on the dead source's broker.
    fn set_on_screen(&self) {
        let dead = self.primary.folder();
        let words = [
            format!("--config={}/server.properties", dead.display()),
            format!("--state-dir={}/state", self.folder.display()),
            "mirror".to_owned(),
            format!("--cluster=primary={0}/data1,{0}/data2", dead.display()),
            format!("--cluster=secondary={}", self.secondary.bootstrap()),
        ];
        let words = words.each_ref().map(String::as_str);
        let mut terminal = Terminal::krescue(&words, &self.folder, (200, 60));
        terminal.see("Consumer Groups");
        terminal.type_keys(":failover set\r");
        terminal.see("w Enable changes");
        confirm(&mut terminal);
        terminal.see("set and verified");
        terminal.type_keys(":quit\r");
        assert!(terminal.end());
    }

    /// Applies krescue's CSV files with Kafka's own tool, for a group that is new to the target and one that is not.
    fn check_kafka_tool_applies_the_csv(&self) {
        let bootstrap = self.secondary.bootstrap();
        let csv = self.folder.join("csv");
        let words = ["failover", "primary->secondary", "--csv", csv.to_str().unwrap()];
        let lines = self.krescue(&words, Sources::TargetLive);
        let groups = ["everything", "g-plain-0-7"];
        for group in groups {
            let mut tool = self.kafka.program("org.apache.kafka.tools.consumer.group.ConsumerGroupCommand");
            tool.args(["--bootstrap-server", &bootstrap, "--group", group]);
            tool.args(["--reset-offsets", "--execute", "--from-file"]);
            tool.arg(csv.join(format!("{group}.csv")));
            tool.run(group);
        }
        let file = self.folder.join("commits.txt");
        self.ask(&["commits", &bootstrap, file.to_str().unwrap(), groups[0], groups[1]]);
        let set = answers_of(&file);
        let of_groups =
            |line: &&Value| line["kind"] == "position" && groups.iter().any(|group| line["group"] == *group);
        let planned: BTreeMap<(String, String, i64), i64> = lines
            .iter()
            .filter(of_groups)
            .map(|line| {
                let word = |key: &str| line[key].as_str().unwrap().to_owned();
                let partition = line["partition"].as_i64().unwrap();
                let key = (word("group"), word("remote_topic"), partition);
                (key, line["position"].as_i64().unwrap())
            })
            .collect();
        assert_eq!(set, planned);
        assert!(planned.len() >= 5, "{planned:?}");
    }

    /// Lets Kafka's consumers resume at their committed offsets on the target, and returns the values that each one
    /// read.
    fn resume_consumers(&self, positions: &[&Value]) -> ReadValues {
        let bootstrap = self.secondary.bootstrap();
        let wanted = self.folder.join("wanted.txt");
        let lines: Vec<String> = positions
            .iter()
            .map(|line| {
                let word = |key: &str| line[key].as_str().unwrap();
                format!("{} {} {}\n", word("group"), word("remote_topic"), line["partition"])
            })
            .collect();
        fs::write(&wanted, lines.concat()).unwrap();
        let file = self.folder.join("went-on.txt");
        self.ask(&["resume", &bootstrap, wanted.to_str().unwrap(), file.to_str().unwrap()]);
        let mut read = ReadValues::new();
        for line in fs::read_to_string(&file).unwrap().lines() {
            let words: Vec<&str> = line.split(' ').collect();
            let key = (words[0].to_owned(), words[1].to_owned(), words[2].to_owned());
            let values = read.entry(key).or_default();
            values.extend(words.get(3).map(|value| (*value).to_owned()));
        }
        read
    }

    /// Compares each commit's translation with `RemoteClusterUtils`; returns how many there were.
    fn same_translations(&self, version: &str, told: &BTreeMap<(String, String, i64), i64>, seen: Sources) -> usize {
        let lines = self.krescue(&["translate", "--all"], seen);
        let mut left = told.clone();
        let mut wrong = vec![];
        let mut compared = 0;
        for line in lines.iter().filter(|line| line["kind"] == "translation") {
            let flow = line["flow"].as_str().unwrap();
            let (alias, _) = flow.split_once("->").unwrap();
            let topic = format!("{alias}.{}", line["topic"].as_str().unwrap());
            let key = (line["group"].as_str().unwrap().to_owned(), topic, line["partition"].as_i64().unwrap());
            if left.remove(&key) != line["downstream"].as_i64() {
                wrong.push(format!("{line}: RemoteClusterUtils says {:?}", told.get(&key)));
            }
            compared += 1;
        }
        assert!(wrong.is_empty(), "{version}: {} of {compared} differ:\n{}", wrong.len(), wrong.join("\n"));
        assert!(left.is_empty(), "{version}: without a translation: {left:?}");
        compared
    }

    /// Checks each resume offset. The target has every copied record after it that the group had not read, and no more
    /// already-read records than krescue reports.
    fn nothing_is_missed(&self, source: &Records, target: &Records, seen: Sources) -> usize {
        let lines = self.krescue(&["failover", "primary->secondary"], seen);
        let mut kept = 0;
        for line in lines.iter().filter(|line| line["kind"] == "position") {
            let place = (line["topic"].as_str().unwrap(), line["partition"].to_string());
            let remote = (line["remote_topic"].as_str().unwrap().to_owned(), place.1.clone());
            let (Some(position), Some(commit)) = (line["position"].as_i64(), line["upstream"].as_i64()) else {
                continue;
            };
            // Groups of the reverse flow read the target's own topics.
            let Some(records) = source.get(&(place.0.to_owned(), place.1.clone())) else {
                continue;
            };
            let offsets: BTreeMap<&str, i64> =
                records.iter().map(|(offset, value)| (value.as_str(), *offset)).collect();
            let copied = &target[&remote];
            let from_there: BTreeSet<&str> =
                copied.iter().filter(|(offset, _)| *offset >= position).map(|(_, value)| value.as_str()).collect();
            for (_, value) in copied {
                // A record that the source compacted away meanwhile has no offset there any more.
                let unread = offsets.get(value.as_str()).is_some_and(|offset| *offset >= commit);
                assert!(!unread || from_there.contains(value.as_str()), "{value} is missed: {line}");
            }
            let again = from_there.iter().filter(|value| offsets.get(**value).is_some_and(|offset| *offset < commit));
            let told = line["read_again"].as_u64().unwrap_or(u64::MAX);
            let again = again.count() as u64;
            assert!(again <= told, "{again} records are read again: {line}");
            kept += 1;
        }
        kept
    }

    /// With MirrorMaker 2 stopped and more records written, each partition's lag is the number of offsets after its
    /// last copied record.
    fn lag_is_what_was_counted(&self, source: &Records, target: &Records) -> i64 {
        let lines = self.krescue(&["flows"], Sources::Live);
        let mut all = 0;
        for ((topic, partition), records) in source {
            let Some(copies) = target.get(&(format!("primary.{topic}"), partition.clone())) else {
                continue;
            };
            let copies: BTreeSet<&str> = copies.iter().map(|(_, value)| value.as_str()).collect();
            let arrived = records.iter().filter(|(_, value)| copies.contains(value.as_str()));
            let last = arrived.map(|(offset, _)| *offset).max().unwrap();
            let (end, _) = records.last().unwrap();
            let number: i64 = partition.parse().unwrap();
            let is_it = |line: &&Value| {
                line["kind"] == "mirrored_partition" && line["topic"] == **topic && line["partition"] == number
            };
            let line = lines.iter().find(is_it).unwrap();
            assert_eq!(line["behind"], end - last, "{line}");
            all += end - last;
        }
        all
    }

    /// Checks that everything was copied when the source died, and that the log end offsets are the broker's.
    fn nothing_is_behind(&self, source: &Records, seen: Sources) {
        let lines = self.krescue(&["flows"], seen);
        let flow = lines.iter().find(|line| line["kind"] == "flow").unwrap();
        assert_eq!(flow["flow"], "primary->secondary");
        assert_eq!(flow["state"], "active");
        let mut seen = 0;
        for line in lines.iter().filter(|line| line["kind"] == "mirrored_partition") {
            let place = (line["topic"].as_str().unwrap().to_owned(), line["partition"].to_string());
            let Some(records) = source.get(&place) else {
                continue;
            };
            let (last, _) = records.last().unwrap();
            let copied = line["copied_offset"].as_i64().unwrap();
            // A transaction marker may follow the last record, and is never copied.
            assert!((*last..=last + 1).contains(&copied), "{line}");
            assert!(line["behind"].as_i64().unwrap() <= 1, "{line}");
            seen += 1;
        }
        assert_eq!(seen, 4);
    }
}

/// Compares the facts from the running brokers with those from their log dirs, and returns the number of equal facts.
fn same_facts(live: &Value, disk: &Value) -> usize {
    let mut equal = 0;
    for alias in ["primary", "secondary"] {
        let live = &live[alias];
        let disk = &disk[alias];
        assert_eq!(live["cluster_id"], disk["cluster_id"]);
        for (topic, partitions) in disk["logs"].as_object().unwrap() {
            for (partition, there) in partitions.as_object().unwrap() {
                // Internal topics keep changing after MirrorMaker 2 has stopped, as members and transactional ids
                // expire.
                if topic.starts_with("__") {
                    continue;
                }
                let told = &live["logs"][topic][partition];
                let place = format!("{alias} {topic}-{partition}");
                for key in ["log_start_offset", "log_end_offset", "leader_epoch"] {
                    // A log without a record has no epoch on disk.
                    if !there[key].is_null() {
                        assert_eq!(told[key], there[key], "{place} {key}");
                        equal += 1;
                    }
                }
                let folded = |facts: &Value| facts["content"]["folded"].clone();
                assert_eq!(folded(told), folded(there), "{place}");
                equal += 1;
            }
        }
        let mut groups: BTreeMap<String, Value> = BTreeMap::new();
        for there in disk["logs"]["__consumer_offsets"].as_object().unwrap().values() {
            let here = there["content"]["folded"]["groups"].as_object().unwrap();
            groups.extend(here.iter().map(|(name, group)| (name.clone(), group["commits"].clone())));
        }
        for (group, commits) in groups {
            for (topic, partitions) in commits.as_object().unwrap() {
                for (partition, commit) in partitions.as_object().unwrap() {
                    let told = &live["live_groups"][&group]["commits"][topic][partition];
                    for key in ["offset", "metadata", "leader_epoch"] {
                        assert_eq!(told[key], commit[key], "{alias} {group} {topic}-{partition}");
                    }
                    equal += 1;
                }
            }
        }
    }
    equal
}

/// Returns what groups have committed on the target, by the lines of `mirror failover`.
fn target_commits(lines: &[Value]) -> BTreeMap<String, i64> {
    let commit = |line: &Value| {
        let place = format!("{} {} {}", line["group"], line["topic"], line["partition"]);
        Some((place, line["target_commit"].as_i64()?))
    };
    lines.iter().filter_map(commit).collect()
}

/// Parses lines of group, topic, partition and offset.
fn answers_of(file: &Path) -> BTreeMap<(String, String, i64), i64> {
    fs::read_to_string(file)
        .unwrap()
        .lines()
        .map(|line| {
            let words: Vec<&str> = line.split(' ').collect();
            let key = (words[0].to_owned(), words[1].to_owned(), words[2].parse().unwrap());
            (key, words[3].parse().unwrap())
        })
        .collect()
}

/// The values that a group read of a partition of a topic.
type ReadValues = BTreeMap<(String, String, String), BTreeSet<String>>;

/// Checks that each group read every copied record after its commit, and reread no more than reported. Returns the
/// number of offsets checked.
fn missed_nothing(positions: &[&Value], read: &ReadValues, source: &Records, target: &Records) -> usize {
    let mut count = 0;
    for line in positions {
        let word = |key: &str| line[key].as_str().unwrap().to_owned();
        let partition = line["partition"].to_string();
        let key = (word("group"), word("remote_topic"), partition.clone());
        let values = read.get(&key).unwrap_or_else(|| panic!("never started: {line}"));
        let Some(commit) = line["upstream"].as_i64() else {
            continue;
        };
        let offsets = &source[&(word("topic"), partition.clone())];
        let offsets: BTreeMap<&str, i64> = offsets.iter().map(|(offset, value)| (value.as_str(), *offset)).collect();
        for (_, value) in &target[&(word("remote_topic"), partition)] {
            let unread = offsets.get(value.as_str()).is_some_and(|offset| *offset >= commit);
            assert!(!unread || values.contains(value), "{value} is missed: {line}");
        }
        let again = values.iter().filter(|value| offsets.get(value.as_str()).is_some_and(|offset| *offset < commit));
        let told = line["read_again"].as_u64().unwrap_or(u64::MAX);
        assert!(again.count() as u64 <= told, "more is read again: {line}");
        count += 1;
    }
    count
}
