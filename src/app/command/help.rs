//! The names and descriptions of the commands.

/// The description of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommandHelp {
    /// The name that is typed on the `:` command line.
    pub name: &'static str,
    /// The syntax of the arguments.
    pub arguments: &'static str,
    /// What the command does.
    pub does: &'static str,
}

impl CommandHelp {
    pub(crate) fn usage(&self) -> String {
        let usage = format!("Usage: :{} {}", self.name, self.arguments);
        usage.trim_end().to_owned()
    }
}

const fn help(name: &'static str, arguments: &'static str, does: &'static str) -> CommandHelp {
    CommandHelp {
        name,
        arguments,
        does,
    }
}

/// The commands, in the order in which they are listed.
pub const COMMANDS: [CommandHelp; 50] = [
    help("overview", "", "Show the Overview"),
    help("recovery", "", "Show the Recovery pane"),
    help("segments", "", "Show the Segments pane"),
    help("what-if", "", "Try other retention limits"),
    help(
        "settings",
        "",
        "Show the topic's configs and where they come from",
    ),
    help(
        "shorten",
        "[no-copies]",
        "Delete by the previewed limits while the broker is stopped",
    ),
    help("volumes", "[cluster]", "Show the Volumes pane"),
    help("free", "[SIZE [DIR]]", "Free disk space"),
    help(
        "cleanup",
        "leftovers|strays|past-retention [TOPIC..]",
        "Delete stale files, strays or expired segments",
    ),
    help("balance", "", "Even out the log dirs"),
    help("replicas", "", "Show the Replicas pane"),
    help("mirror", "", "Show the Mirror pane"),
    help("log", "", "Show the Log pane"),
    help("scan", "", "Scan what Kafka checks at startup"),
    help("verify", "[DIR|PARTITION|marked]", "Check every segment"),
    help("preflight", "", "Check for startup problems"),
    help(
        "recover",
        "[DIR|PARTITION|marked]",
        "Plan a recovery that deletes no valid records",
    ),
    help("mend", "", "Fix startup problems"),
    help("metadata", "", "Repair the metadata log"),
    help("plan", "", "Show the newest plan"),
    help(
        "hand-over",
        "none|verify|clean",
        "Choose how much Kafka rechecks after a recovery",
    ),
    help("salvage", "[PARTITION]", "Repair only the damaged batches"),
    help(
        "kafkas-way",
        "[PARTITION]",
        "Repair a partition as Kafka would, losing records",
    ),
    help(
        "set-aside",
        "[PARTITION]",
        "Move a replica away and refetch it",
    ),
    help(
        "cut-here",
        "[PARTITION]",
        "Truncate only the damaged segment",
    ),
    help("keep", "[PARTITION]", "Leave the damage in place"),
    help(
        "leave",
        "[PARTITION]",
        "Decide on a damaged partition later",
    ),
    help(
        "truncate",
        "[PARTITION [to-offset N|to-epoch N|to-high-watermark|to-last-stable]]",
        "Truncate a partition",
    ),
    help("undo", "[PLAN]", "Undo an applied plan"),
    help(
        "retention",
        "[TOPIC] set KEY=VALUE..|reset KEY..|restore",
        "Change a topic's config on the running cluster",
    ),
    help(
        "delete-records",
        "[PARTITION] to-offset N|to-time TIME|free SIZE",
        "Delete the oldest records on the running cluster",
    ),
    help(
        "move",
        "[PARTITION] to DIR|cancel",
        "Move a replica to another log dir",
    ),
    help(
        "quota",
        "RATE|none|restore [CLIENT]",
        "Limit the producers with a quota",
    ),
    help("cordon", "DIR [lift]", "Keep new replicas off a log dir"),
    help("freed", "", "Show what the newest change has freed"),
    help(
        "stop",
        "",
        "Stop the scan, or the job after its current step",
    ),
    help("arm", "", "Enable changes until the next plan is applied"),
    help("disarm", "", "Return to read-only"),
    help("read-only", "", "Stay read-only until krescue ends"),
    help("sort", "COLUMN [asc|desc]", "Sort the table"),
    help(
        "failover",
        "[set [GROUP..]|restore]",
        "Show or set the groups' offsets on a mirror's target",
    ),
    help("filter", "[REGEX]", "Show only matching rows; ! inverts"),
    help("refresh", "", "Read the log dirs again"),
    help("freeze", "", "Pause or resume the screen"),
    help("save", "", "Save the screen as text"),
    help("record", "[FILE]", "Start or stop a recording"),
    help("lines", "", "Show this screen as shell commands"),
    help("acts", "", "List all actions"),
    help("help", "", "Show the help"),
    help("q", "", "Quit"),
];

/// The commands that [`COMMANDS`] cannot take, because its length is part of its public type.
const MORE_COMMANDS: [CommandHelp; 3] = [
    help(
        "elect",
        "",
        "Elect a leader for each partition that has none",
    ),
    help(
        "evacuate",
        "",
        "Copy the selected log dir off its failing disk",
    ),
    help(
        "accept-loss",
        "",
        "Accept the loss of records that are gone already",
    ),
];

/// Returns every command.
pub(crate) fn all_commands() -> impl Iterator<Item = CommandHelp> {
    COMMANDS.into_iter().chain(MORE_COMMANDS)
}

/// Plainer names for some commands, each with the command that it stands for.
pub(crate) const ALIASES: [(&str, &str); 8] = [
    ("actions", "acts"),
    ("after-recovery", "hand-over"),
    ("commands", "lines"),
    ("fix", "mend"),
    ("like-kafka", "kafkas-way"),
    ("quit", "q"),
    ("refetch", "set-aside"),
    ("write", "arm"),
];

/// Returns the command that an alias stands for. Any other name is returned as it is.
pub(super) fn resolve(name: &str) -> &str {
    let alias = ALIASES.iter().find(|(alias, _)| *alias == name);
    alias.map_or(name, |(_, command)| command)
}

/// Returns the description of a command or an alias.
pub(crate) fn help_of(name: &str) -> Option<CommandHelp> {
    let name = resolve(name);
    all_commands().find(|command| command.name == name)
}
