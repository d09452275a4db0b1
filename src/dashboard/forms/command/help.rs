//! The names and descriptions of the `:` commands, for the help and the completion.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CommandHelp {
    pub name: &'static str,
    pub arguments: &'static str,
    pub description: &'static str,
}

impl CommandHelp {
    pub(crate) fn usage(&self) -> String {
        let usage = format!("Usage: :{} {}", self.name, self.arguments);
        usage.trim_end().to_owned()
    }
}

const fn help(name: &'static str, arguments: &'static str, description: &'static str) -> CommandHelp {
    CommandHelp { name, arguments, description }
}

/// The commands, in the order in which they are listed.
pub(crate) const COMMANDS: &[CommandHelp] = &[
    help("overview", "", "Show the Overview"),
    help("recovery", "", "Show the Recovery pane"),
    help("segments", "", "Show the Segments pane"),
    help("what-if", "", "Try other retention limits"),
    help("settings", "", "Show the topic's configs and where they come from"),
    help("shorten", "[no-copies]", "Delete by the previewed limits while the broker is stopped"),
    help("volumes", "[cluster]", "Show the Volumes pane"),
    help("free", "[SIZE [DIR]]", "Free disk space"),
    help("cleanup", "stale-files|strays|past-retention [TOPIC..]", "Delete stale files, strays or expired segments"),
    help("balance", "", "Even out the log dirs"),
    help("replicas", "", "Show the Replicas pane"),
    help("mirror", "", "Show the Mirror pane"),
    help("log", "", "Show the Log pane"),
    help("scan", "", "Scan what Kafka checks at startup"),
    help("verify", "[DIR|PARTITION|marked|skipped]", "Check every segment"),
    help("preflight", "[--stop|--fix]", "Check whether it is safe to start or to stop the broker"),
    help("recover", "[DIR|PARTITION|marked]", "Plan a recovery that deletes no valid records"),
    help("fix", "", "Fix startup problems"),
    help("metadata", "", "Repair the metadata log"),
    help("plan", "", "Show the newest plan"),
    help("hand-over", "none|verify|clean", "Choose how much of a recovery Kafka repeats"),
    help(
        "salvage",
        "[PARTITION] [--from DIR|--bootstrap HOST:PORT|--no-other-copy]",
        "Repair only the damaged batches, also from a donor",
    ),
    help("like-kafka", "[PARTITION]", "Repair a partition as Kafka would, losing records"),
    help("set-aside", "[PARTITION]", "Move a replica away and refetch it"),
    help("cut-here", "[PARTITION]", "Truncate only the damaged segment"),
    help("keep", "[PARTITION]", "Leave the damage in place"),
    help("leave", "[PARTITION]", "Decide on a damaged partition later"),
    help("truncate", "[PARTITION [delete-from N|to-epoch N|to-high-watermark|to-last-stable]]", "Truncate a partition"),
    help("undo", "[PLAN]", "Undo an applied plan"),
    help(
        "retention",
        "[TOPIC] set KEY=VALUE..|reset KEY..|restore|keep",
        "Change a topic's config on the running cluster",
    ),
    help(
        "delete-records",
        "[NAME] delete-before N|delete-before-time TIME|free SIZE|consumed",
        "Delete the oldest records on the running cluster",
    ),
    help("move", "[PARTITION] [to DIR|cancel]", "Move a replica to another log dir"),
    help("quota", "RATE|none|restore|keep [CLIENT]", "Limit the producers with a quota"),
    help("cordon", "DIR [lift]", "Keep new replicas off a log dir"),
    help("freed", "", "Show what the newest change has freed"),
    help("stop", "", "Stop the scan, or the job after its current step"),
    help("write", "", "Enable changes until the next plan is applied"),
    help("no-write", "", "Return to read-only"),
    help("read-only", "", "Stay read-only until krescue ends"),
    help("sort", "COLUMN [asc|desc]", "Sort the table"),
    help("failover", "[set [GROUP..]|restore]", "Show or set the groups' offsets on a mirror's target"),
    help("filter", "[REGEX]", "Show only matching rows; ! inverts"),
    help("refresh", "", "Read the log dirs again"),
    help("freeze", "", "Pause or resume the screen"),
    help("save", "", "Save the screen as text"),
    help("record", "[FILE]", "Start or stop a recording"),
    help("commands", "", "Show this screen as shell commands"),
    help("actions", "", "List the actions for the selected row"),
    help("help", "", "Show the help"),
    help("quit", "", "Quit"),
    help("records", "[PARTITION [OFFSET|TIME]]", "Show the records of a partition"),
    help("export", "[PARTITION] [--from-offset N]", "Write the records of a partition to a file"),
    help("elect", "[PARTITION..] [--broker ID]", "Elect a leader for each partition that has none"),
    help("evacuate", "[DIR] [--to DIR] [--from DIR] [--no-other-copy]", "Copy a log dir off its failing disk"),
    help("accept-loss", "", "Accept the loss of records that are gone already"),
    help("groups", "[--reset] [GROUP..]", "Show consumer groups, or reset those that would skip records"),
    help("transactions", "[TOPIC..|--abort PARTITION OFFSET]", "Find hanging transactions, or abort one"),
    help("audit", "[--plan HASH]", "Show who applied, undid or purged what"),
    help("jobs", "", "List running and finished jobs"),
    help("quarantine", "[save [TOPIC]]", "List the backups, or save deleted records"),
    help("explain", "CODE", "Explain the code of a finding or an error"),
    help("mouse", "", "Turn the mouse off to select text, or on again"),
];

pub(crate) fn help_of(name: &str) -> Option<&'static CommandHelp> {
    COMMANDS.iter().find(|command| command.name == name)
}

/// Returns a word without the dashes that it has on the command line. They are optional here.
pub(super) fn without_dashes(word: &str) -> &str {
    const OPTIONS: &str = "fix past-retention reset stale-files strays to to-epoch to-high-watermark to-last-stable \
                           to-offset delete-from delete-before delete-before-time";
    let bare = word.strip_prefix("--");
    bare.filter(|bare| OPTIONS.split(' ').any(|option| option == *bare)).unwrap_or(word)
}
