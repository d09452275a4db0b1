//! The verdict on a broker whose log dirs are in use. The check and the dashboard gather the facts, and `rules` decides.

pub(crate) mod cluster;
pub(crate) mod diagnosis;
mod rules;
pub(crate) mod startup;

use jiff::tz::TimeZone;

use self::cluster::ClusterHealth;
use self::diagnosis::Diagnosis;
use self::startup::StartupCheck;
use crate::present::start_verdict::StartVerdict;

use crate::observe::cluster::{InSyncIn, ReplicaRow};
use crate::observe::server_log::BootProblem;
use crate::observe::{BootReport, CatchUp, History};
use crate::plan::volumes::{DirState, Pressure};
use crate::present::text::capitalized;
use crate::present::urgency::Urgency;

/// The `next_code` of the step that stops a startup, or a supervisor's restarts.
pub(crate) const STOP_BROKER: &str = "stop_broker";

/// The verdicts on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Label {
    Checking,
    /// The verdict of `preflight` on a stopped broker.
    Start(StartVerdict),
    Starting,
    /// A recorded startup has succeeded, and the recording says nothing about the replicas.
    Started,
    Stopping,
    CrashLoop,
    StartupFailed,
    CatchingUp,
    DiskFilling,
    DiskFull,
    Degraded,
    Healthy,
    /// This host shows no problem, and the cluster was not asked.
    Running,
    /// The facts that any other verdict needs are not available.
    Unknown,
    /// The host has no broker, and only MirrorMaker 2 is shown.
    NoBroker,
}

impl Label {
    pub(crate) const DO_NOT_START: Self = Self::Start(StartVerdict::DoNotStart);
    pub(crate) const START_WITH_CARE: Self = Self::Start(StartVerdict::StartWithCare);

    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::Checking => "CHECKING",
            Self::Start(verdict) => verdict.label(),
            Self::Starting => "STARTING",
            Self::Started => "STARTED",
            Self::Stopping => "STOPPING",
            Self::CrashLoop => "CRASH LOOP",
            Self::StartupFailed => "STARTUP FAILED",
            Self::CatchingUp => "CATCHING UP",
            Self::DiskFilling => "DISK FILLING",
            Self::DiskFull => "DISK FULL",
            Self::Degraded => "DEGRADED",
            Self::Healthy => "HEALTHY",
            Self::Running => "RUNNING",
            Self::Unknown => "UNKNOWN",
            Self::NoBroker => "NO BROKER",
        }
    }

    /// Returns the name in JSON and in the metrics, which is a contract.
    pub(crate) fn name(self) -> String {
        self.text().to_lowercase().replace(' ', "_")
    }

    pub(crate) fn urgency(self) -> Urgency {
        match self {
            Self::Healthy | Self::Running | Self::Started | Self::NoBroker | Self::Start(StartVerdict::SafeToStart) => {
                Urgency::Fine
            }
            Self::Checking | Self::Starting | Self::Stopping => Urgency::Busy,
            Self::Start(StartVerdict::StartWithCare)
            | Self::CatchingUp
            | Self::DiskFilling
            | Self::Degraded
            | Self::Unknown => Urgency::Work,
            Self::Start(StartVerdict::DoNotStart) | Self::CrashLoop | Self::StartupFailed | Self::DiskFull => {
                Urgency::Danger
            }
        }
    }
}

/// What the process that holds the log dirs is doing.
#[derive(Debug, Default)]
pub(crate) enum Activity<'a> {
    /// The JVM has shown nothing of its startup yet.
    Launching,
    Starting(Startup<'a>),
    #[default]
    Serving,
    Stopping,
    /// A job of the krescue with this process id changes the log dirs.
    OtherKrescue(u32),
}

/// The progress of a startup, and the failed ones before it.
#[derive(Debug)]
pub(crate) struct Startup<'a> {
    pub(crate) report: &'a BootReport,
    pub(crate) history: &'a History,
    pub(crate) zone: TimeZone,
}

/// What the cluster says about the replicas.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) enum ClusterAnswer<'a> {
    #[default]
    NotAsked,
    Awaited,
    Unreachable,
    Current(&'a ClusterHealth),
}

/// A log dir and the space of its volume.
#[derive(Debug)]
pub(crate) struct DirHealth {
    pub(crate) name: String,
    pub(crate) state: DirState,
    /// The free bytes, if they are too few.
    pub(crate) full_at: Option<u64>,
    pub(crate) pressure: Option<Pressure>,
}

/// What the verdict rests on. A fact that was not measured keeps its default, and raises no alarm.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct HealthFacts<'a> {
    pub(crate) activity: Activity<'a>,
    pub(crate) check: Option<&'a StartupCheck>,
    /// How many data losses Kafka reported in this startup.
    pub(crate) startup_losses: u64,
    /// The problems that Kafka logged in this startup.
    pub(crate) startup_problems: &'a [BootProblem],
    pub(crate) dirs: Vec<DirHealth>,
    pub(crate) cluster: ClusterAnswer<'a>,
    /// Whether only a cluster is known, and no broker on this host.
    pub(crate) is_remote: bool,
    pub(crate) has_hidden_topics: bool,
    /// The time until this broker's replicas are in sync.
    pub(crate) in_sync_in: Option<InSyncIn>,
    /// The replicas in the cluster's answer.
    pub(crate) replicas: &'a [ReplicaRow],
    pub(crate) diagnoses: &'a [Diagnosis],
    /// What the local metadata log shows. It stands in for the cluster's answer.
    pub(crate) catch_up: Option<CatchUp>,
    /// The age and the description of each emergency setting that is in effect.
    pub(crate) emergency_settings: Vec<(String, String)>,
    /// Describes the damage that is known to be on disk.
    pub(crate) damage: Option<String>,
}

/// What to do about a verdict. The dashboard offers a key for it, and the commands print [`Self::text`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum HealthStep {
    Nothing,
    /// Something that needs no key and no command.
    Plain(String),
    /// Why to look at the replicas, and what to do then.
    Replicas(String, String),
    FollowStartup,
    /// The words that stop a forbidden startup.
    StopNow(String),
    /// A stop, with this command of the service, and then the offline recovery.
    RecoverOffline(Option<String>),
    FreeWhileServed,
    FreeSpace,
    RepairDisk(DirState),
    RestoreSetting,
    SeeLosses,
    SeeDamage,
    /// The step of the diagnosis that gave the verdict.
    Diagnosed(Box<Diagnosis>),
}

impl HealthStep {
    /// Returns the `next_code` of a step that ends a startup. Such a step comes before any other.
    pub(crate) fn stop_code(&self) -> Option<&'static str> {
        matches!(self, Self::StopNow(_) | Self::RecoverOffline(_)).then_some(STOP_BROKER)
    }

    /// Words the step for a command. `krescue` is the program with the options that name this broker.
    pub(crate) fn text(&self, krescue: &str) -> Option<String> {
        let (what, command) = match self {
            // The list of problems or of unfinished work has the step.
            Self::Nothing | Self::RestoreSetting | Self::SeeDamage => return None,
            Self::Plain(text) | Self::StopNow(text) | Self::Replicas(_, text) => {
                return Some(capitalized(text));
            }
            Self::Diagnosed(found) => return Some(found.step_text()),
            Self::FollowStartup => ("Wait, and follow the startup", "watch"),
            Self::SeeLosses => ("Follow the startup", "watch"),
            Self::RecoverOffline(stop) => {
                let stop =
                    stop.as_ref().map_or_else(|| " and whatever restarts it".to_owned(), |it| format!(" ({it})"));
                return Some(format!(
                    "Stop the broker{stop}, then recover it offline: {krescue} recover --hand-over clean"
                ));
            }

            Self::RepairDisk(_) => ("Repair or replace the disk. See the cause", "volumes"),
            Self::FreeWhileServed | Self::FreeSpace => ("See what fills it", "volumes"),
        };
        Some(format!("{what}: {krescue} {command}"))
    }
}

/// A verdict, its reason in full sentences, and its step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Health {
    pub(crate) label: Label,
    pub(crate) urgency: Urgency,
    pub(crate) reason: String,
    pub(crate) step: HealthStep,
}

impl Health {
    /// Returns the diagnosis that gave the verdict.
    pub(crate) fn diagnosis(&self) -> Option<&Diagnosis> {
        match &self.step {
            HealthStep::Diagnosed(found) => Some(found),
            _ => None,
        }
    }

    pub(crate) fn headline(&self) -> String {
        format!("{}: {}", self.label.text(), self.reason)
    }
}
