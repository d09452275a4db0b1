//! Kafka of one version: its jars, and the Java programs of these tests compiled against them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use super::class_archive;
use super::resident::{PooledJvm, Program};
use crate::{REPOSITORY, TARGET_TMPDIR};

/// A resolved version.
#[derive(Debug)]
pub struct Kafka {
    /// As Kafka writes it, such as `4.4.0`.
    pub version: String,
    class_path: String,
    /// The folder of its compiled programs and its logging configs.
    pub folder: PathBuf,
    parts: Parts,
    /// JVMs that wait for a program.
    pub(super) residents: Mutex<Vec<PooledJvm>>,
}

/// What one JVM gets in addition to Kafka's jars and the usual options.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JvmExtras {
    /// JVM options, such as `-Dname=value`.
    pub options: Vec<String>,
    /// Jars at the end of the class path.
    pub jars: Vec<PathBuf>,
}

/// The parts of Kafka that are on the class path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Parts {
    Broker,
    /// MirrorMaker 2 too.
    Mirror,
}

/// The compiled programs; a class archive takes no folders.
const CLASSES: &str = "classes.jar";
/// JVM flags that halve the run time of a short program.
const SHORT_LIVED: [&str; 2] = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];
const LOG4J: &str = "2.25.4";
/// The program that needs MirrorMaker 2's classes.
const MIRRORED: (&str, &str) = ("Mirrored.java", include_str!("../../java/Mirrored.java"));
const PROGRAMS: [(&str, &str); 14] = [
    ("DemoTraffic.java", include_str!("../../java/DemoTraffic.java")),
    ("Resident.java", include_str!("../../java/Resident.java")),
    ("AdminShell.java", include_str!("../../java/AdminShell.java")),
    ("GoOn.java", include_str!("../../java/GoOn.java")),
    ("Attached.java", include_str!("../../java/Attached.java")),
    ("Workload.java", include_str!("../../java/Workload.java")),
    ("LoadLogs.java", include_str!("../../java/LoadLogs.java")),
    ("TruncateLogs.java", include_str!("../../java/TruncateLogs.java")),
    ("BootAndHalt.java", include_str!("../../java/BootAndHalt.java")),
    ("ReadAll.java", include_str!("../../java/ReadAll.java")),
    ("Acknowledged.java", include_str!("../../java/Acknowledged.java")),
    ("Replicas.java", include_str!("../../java/Replicas.java")),
    ("RetainLogs.java", include_str!("../../java/RetainLogs.java")),
    ("WritePem.java", include_str!("../../java/WritePem.java")),
];

impl Kafka {
    /// Returns `version`, resolved once a process and cached on disk below `target/kafka`.
    pub fn resolve(version: &str) -> Arc<Self> {
        Self::resolve_parts(version, Parts::Broker)
    }

    /// Returns `version` with MirrorMaker 2 beside the broker, in a folder of its own.
    pub fn resolve_with_mirror(version: &str) -> Arc<Self> {
        Self::resolve_parts(version, Parts::Mirror)
    }

    fn resolve_parts(version: &str, parts: Parts) -> Arc<Self> {
        type Place = Arc<OnceLock<Arc<Kafka>>>;
        static RESOLVED: Mutex<BTreeMap<String, Place>> = Mutex::new(BTreeMap::new());
        let name = match parts {
            Parts::Broker => version.to_owned(),
            Parts::Mirror => format!("{version}-mirror"),
        };
        let folder = target().join("kafka").join(&name);
        let place = Arc::clone(RESOLVED.lock().unwrap().entry(name).or_default());
        // Tests of other versions continue meanwhile. A failure fails only the current test, and the next one tries
        // again.
        Arc::clone(place.get_or_init(|| Self::prepare(version, parts, folder)))
    }

    fn prepare(version: &str, parts: Parts, folder: PathBuf) -> Arc<Self> {
        static TOOLS: OnceLock<()> = OnceLock::new();
        // The check starts three JVMs, and each drill is a process of its own.
        if !folder.join(CLASSES).exists() {
            TOOLS.get_or_init(require_tools);
        }
        fs::create_dir_all(&folder).unwrap();
        // Another test process may be preparing the same folder.
        let lock = fs::File::create(folder.join("prepare.lock")).unwrap();
        lock.lock().unwrap();
        let kafka = Arc::new(Self {
            version: version.to_owned(),
            class_path: class_path(version, parts, &folder),
            folder,
            parts,
            residents: Mutex::default(),
        });
        kafka.compile();
        kafka.write_log_settings();
        if !is_before_3_7(version) {
            class_archive::make(&kafka, &kafka.folder);
        }
        lock.unlock().unwrap();
        kafka
    }

    /// Checks whether this is 4.0 or later.
    pub fn is_4(&self) -> bool {
        release(&self.version) >= (4, 0)
    }

    /// Returns the topic key that makes segments smaller than 1 MiB.
    pub fn segment_key(&self) -> &'static str {
        if self.is_4() { "internal.segment.bytes" } else { "segment.bytes" }
    }

    /// Checks whether this release accepts [`Kafka::segment_key`]. 4.0 does not.
    pub fn knows_segment_key(&self) -> bool {
        !self.version.starts_with("4.0.")
    }

    /// Returns a command for [`Process`](super::process::Process): a Java program that dies with this one.
    pub fn attached(&self, heap: &str, class: &str) -> Command {
        self.attached_with(heap, class, &JvmExtras::default())
    }

    /// Returns [`Kafka::attached`] with further JVM options and jars.
    pub fn attached_with(&self, heap: &str, class: &str, extras: &JvmExtras) -> Command {
        let mut command = self.java_with(heap, "Attached", extras);
        command.arg(class).stdin(Stdio::piped());
        command
    }

    /// Returns a program that ends by itself.
    pub fn program(&self, class: &str) -> Program<'_> {
        Program::new(self, class)
    }

    /// Returns a program that is compiled on its own from `source` and runs in a JVM of its own.
    pub fn program_from(&self, class: &str, source: &str) -> Program<'_> {
        let mut program = Program::new(self, class);
        program.extras().jars.push(self.jar_from(class, source));
        program
    }

    /// Compiles the public `class` in `source` against this version and returns its jar, which is cached by content.
    pub fn jar_from(&self, class: &str, source: &str) -> PathBuf {
        self.jar_from_files(class, &[(&format!("{class}.java"), source)])
    }

    /// Returns [`Kafka::jar_from`] for a program of several files, each with its name and its text.
    pub fn jar_from_files(&self, class: &str, files: &[(&str, &str)]) -> PathBuf {
        let source: String = files.iter().map(|file| file.1).collect();
        let name = format!("{class}-{:08x}.jar", crc32c::crc32c(source.as_bytes()));
        let jar = self.folder.join(name);
        if !jar.exists() {
            self.compile_into(&jar, files);
        }
        jar
    }

    /// Returns a command that runs `class` with at most `heap` of memory, logging to its standard output.
    pub fn java(&self, heap: &str, class: &str) -> Command {
        self.java_with(heap, class, &JvmExtras::default())
    }

    /// Returns [`Kafka::java`] with further JVM options and jars.
    pub fn java_with(&self, heap: &str, class: &str, extras: &JvmExtras) -> Command {
        let mut class_path = self.folder.join(CLASSES).into_os_string();
        class_path.push(format!(":{}", self.class_path));
        // The class archive stays valid only if jars are appended.
        for jar in &extras.jars {
            class_path.push(":");
            class_path.push(jar);
        }
        let mut command = Command::new(tool("java"));
        let settings = self.folder.display();
        let archive = class_archive::path(&self.folder);
        if archive.exists() {
            command.arg(format!("-XX:SharedArchiveFile={}", archive.display()));
        }
        command
            .arg(format!("-Xmx{heap}"))
            .args(SHORT_LIVED)
            .args([
                // Young objects stay in pages that were touched before.
                "-XX:MaxNewSize=32m",
                "-XX:-UsePerfData",
                "-Xshare:auto",
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:-BytecodeVerificationRemote",
            ])
            .arg(format!("-Dlog4j.configuration=file:{settings}/log4j.properties"))
            .arg(format!("-Dlog4j2.configurationFile={settings}/log4j2.properties"))
            .args(&extras.options)
            .arg("-cp")
            .arg(class_path)
            .arg(class)
            .stdin(Stdio::null());
        command
    }

    fn compile(&self) {
        let stamp = self.folder.join("classes.sources");
        let only = |needed: &[&str]| -> Vec<_> {
            let all = PROGRAMS.into_iter();
            all.filter(|(name, _)| needed.contains(name)).collect()
        };
        let programs = match self.parts {
            // The other programs need newer classes. The clients of a later version work with these brokers.
            Parts::Broker if is_before_3_7(&self.version) => only(&["Attached.java", "BootAndHalt.java"]),
            Parts::Broker => PROGRAMS.to_vec(),
            Parts::Mirror => {
                let common = only(&["Attached.java", "Resident.java", "AdminShell.java"]);
                [common, vec![MIRRORED]].concat()
            }
        };
        let sources: String = programs.iter().map(|(_, source)| *source).collect();
        let jar = self.folder.join(CLASSES);
        if jar.exists() && fs::read_to_string(&stamp).is_ok_and(|compiled| compiled == sources) {
            return;
        }
        let _ = fs::remove_file(class_archive::path(&self.folder));
        self.compile_into(&jar, &programs);
        fs::write(stamp, sources).unwrap();
    }

    /// Compiles `programs`, each a file name and its source. `jar` appears only when it is complete.
    fn compile_into(&self, jar: &Path, programs: &[(&str, &str)]) {
        let scratch = tempfile::tempdir_in(&self.folder).unwrap();
        let folder = scratch.path();
        let classes = folder.join("classes");
        fs::create_dir_all(&classes).unwrap();
        let mut command = Command::new(tool("javac"));
        command.args(SHORT_LIVED.map(|option| format!("-J{option}")));
        command.args(["-proc:none", "-nowarn", "-cp", &self.class_path, "-d"]);
        command.arg(&classes);
        for (name, source) in programs {
            fs::write(folder.join(name), source).unwrap();
            command.arg(folder.join(name));
        }
        let what = format!("compiling the tests' Java programs for Kafka {}", self.version);
        run(&mut command, &what);
        let mut pack = Command::new(tool("jar"));
        pack.arg("cf").arg(folder.join(CLASSES));
        run(pack.arg("-C").arg(&classes).arg("."), &what);
        fs::rename(folder.join(CLASSES), jar).unwrap();
    }

    fn write_log_settings(&self) {
        let pattern = "[%d] %p %m (%c)%n";
        // Each of thousands of clients would print its settings.
        let quiet = "org.apache.kafka.clients";
        let old = format!(
            "log4j.rootLogger=INFO, out\nlog4j.logger.{quiet}=WARN\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\n\
             log4j.appender.out.layout=org.apache.log4j.PatternLayout\nlog4j.appender.out.layout.ConversionPattern={pattern}\n"
        );
        let new = format!(
            "rootLogger.level=INFO\nrootLogger.appenderRef.out.ref=Out\nappender.out.type=Console\nappender.out.name=Out\n\
             logger.quiet.name={quiet}\nlogger.quiet.level=WARN\n\
             appender.out.layout.type=PatternLayout\nappender.out.layout.pattern={pattern}\n"
        );
        for (name, text) in [("log4j.properties", old), ("log4j2.properties", new)] {
            // A JVM of another test process may be reading the file.
            let temp = self.folder.join("logging.tmp");
            fs::write(&temp, text).unwrap();
            fs::rename(temp, self.folder.join(name)).unwrap();
        }
    }
}

/// Runs a Java source file with the jars of `version`, and returns the lines that it prints after `ROW` and a tab.
///
/// Unlike [`Kafka::resolve`] this starts no broker and compiles no other program.
pub fn rows_of(version: &str, source: &str, arguments: &[&Path]) -> Vec<String> {
    static FETCHING: Mutex<()> = Mutex::new(());
    let folder = target().join("kafka").join(version);
    fs::create_dir_all(&folder).unwrap();
    let class_path = {
        let _alone = FETCHING.lock().unwrap_or_else(PoisonError::into_inner);
        class_path(version, Parts::Broker, &folder)
    };
    let sources = Path::new(REPOSITORY).join("tests/support/java");
    let mut command = Command::new(tool("java"));
    command.args(SHORT_LIVED).args(["-cp", &class_path]);
    command.arg(sources.join(source)).args(arguments);
    let output = run(&mut command, &format!("{source} with Kafka {version}"));
    let text = String::from_utf8_lossy(&output.stdout);
    let rows = text.lines().filter_map(|line| line.strip_prefix("ROW\t"));
    rows.map(str::to_owned).collect()
}

/// Returns a jar of Maven Central, `GROUP:ARTIFACT:VERSION[:jar:CLASSIFIER]`, cached below `target/kafka`.
pub fn jar(artifact: &str) -> PathBuf {
    let mut parts = artifact.split(':').skip(1);
    let name = parts.next().unwrap();
    let version = parts.next().unwrap();
    let classifier = parts.nth(1).map_or_default(|of| format!("-{of}"));
    let folder = target().join("kafka/agents");
    let path = folder.join(format!("{name}-{version}{classifier}.jar"));
    if !path.exists() {
        require_tools();
        fs::create_dir_all(&folder).unwrap();
        let mut command = Command::new("mvn");
        command
            .current_dir(&folder)
            .args(["-q", "-B", "dependency:copy"])
            .arg(format!("-Dartifact={artifact}"))
            .arg(format!("-DoutputDirectory={}", folder.display()));
        maven(&mut command, &format!("fetching {artifact} from Maven Central"));
    }
    path
}

/// Runs Maven, with up to three attempts in case the network fails. Runs are serialized, because they share a
/// repository.
fn maven(command: &mut Command, what: &str) {
    static ALONE: Mutex<()> = Mutex::new(());
    let _alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    if std::env::var_os("MAVEN_OPTS").is_none() {
        command.env("MAVEN_OPTS", SHORT_LIVED.join(" "));
    }
    for _ in 0..2 {
        if command.output().is_ok_and(|output| output.status.success()) {
            return;
        }
    }
    run(command, what);
}

/// Returns the major and minor number of `version`.
fn release(version: &str) -> (u32, u32) {
    let mut numbers = version.split('.').map(|number| number.parse().unwrap());
    (numbers.next().unwrap(), numbers.next().unwrap())
}

fn is_before_3_7(version: &str) -> bool {
    release(version) < (3, 7)
}

/// Returns cargo's target folder.
pub fn target() -> PathBuf {
    let folder = Path::new(TARGET_TMPDIR);
    folder.parent().unwrap_or(folder).to_owned()
}

/// Runs `command` to its end; fails with its output unless it succeeds.
pub fn run(command: &mut Command, what: &str) -> Output {
    let output = command.output().unwrap_or_else(|error| panic!("{what}: cannot start {command:?}: {error}"));
    assert!(
        output.status.success(),
        "{what} failed with {}\n{}{}",
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    output
}

/// Returns a program of the JDK.
pub fn tool(name: &str) -> PathBuf {
    match std::env::var_os("JAVA_HOME") {
        Some(home) if Path::new(&home).join("bin").join(name).exists() => Path::new(&home).join("bin").join(name),
        _ => PathBuf::from(name),
    }
}

/// Fails with what to install when Java 25's compiler or Maven is missing: these tests prove nothing without Kafka.
fn require_tools() {
    let need = "the broker tests need a JDK of version 25 or later (java and javac, in JAVA_HOME or PATH) and Maven (mvn in PATH), \
                which fetches Kafka from Maven Central; on Debian 13: apt-get install openjdk-25-jdk-headless maven";
    for (name, argument) in [("java", "-version"), ("javac", "-version"), ("mvn", "-v")] {
        let output = Command::new(tool(name))
            .arg(argument)
            .output()
            .unwrap_or_else(|error| panic!("{name} does not start ({error}): {need}"));
        let text = [output.stdout, output.stderr].concat();
        let text = String::from_utf8_lossy(&text);
        assert!(output.status.success(), "{name} {argument} fails: {need}\n{text}");
        if name == "javac" {
            let major: u32 = text
                .trim()
                .trim_start_matches("javac ")
                .split(|c: char| !c.is_ascii_digit())
                .next()
                .and_then(|digits| digits.parse().ok())
                .unwrap_or(0);
            assert!(major >= 25, "this is {}: {need}", text.trim());
        }
    }
}

fn class_path(version: &str, parts: Parts, folder: &Path) -> String {
    let file = folder.join("class-path.txt");
    if let Ok(known) = fs::read_to_string(&file) {
        let whole = known.split(':').all(|jar| Path::new(jar).exists());
        let mirror = format!("connect-mirror-{version}.jar");
        let all = parts == Parts::Broker || known.contains(&mirror);
        if whole && all && known.contains(&format!("kafka_2.13-{version}.jar")) {
            return known;
        }
    }
    let dependency = |group: &str, artifact: &str, version: &str| {
        format!(
            "<dependency><groupId>{group}</groupId><artifactId>{artifact}</artifactId><version>{version}</version></dependency>"
        )
    };
    let mut dependencies = dependency("org.apache.kafka", "kafka_2.13", version);
    dependencies += &if is_before_3_7(version) {
        // These releases bring no logging backend, and none of their tools is used.
        dependency("org.slf4j", "slf4j-reload4j", "1.7.36")
    } else {
        dependency("org.apache.kafka", "kafka-tools", version)
    };
    if parts == Parts::Mirror {
        dependencies += &dependency("org.apache.kafka", "connect-mirror", version);
    }
    if release(version) >= (4, 0) {
        // 4.x logs through log4j 2 and does not bring it.
        dependencies += &dependency("org.apache.logging.log4j", "log4j-slf4j-impl", LOG4J);
        dependencies += &dependency("org.apache.logging.log4j", "log4j-core", LOG4J);
    }
    let pom = format!(
        "<project xmlns=\"http://maven.apache.org/POM/4.0.0\"><modelVersion>4.0.0</modelVersion>\
         <groupId>krescue</groupId><artifactId>broker-tests</artifactId><version>1</version>\
         <dependencies>{dependencies}</dependencies></project>"
    );
    fs::write(folder.join("pom.xml"), pom).unwrap();
    let mut command = Command::new("mvn");
    command
        .current_dir(folder)
        .args(["-q", "-B", "dependency:build-classpath"])
        .arg(format!("-Dmdep.outputFile={}", file.display()));
    maven(&mut command, &format!("fetching Kafka {version} from Maven Central (mvn dependency:build-classpath)"));
    fs::read_to_string(&file).unwrap().trim().to_owned()
}
