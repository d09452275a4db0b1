//! Says how a run has ended.

use super::state::RunEnd;
use crate::dashboard::verdict::wording::sentence;
use crate::route::consent::Excess;
use crate::route::run::Halt;

impl RunEnd {
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Finished => "The run has finished.".to_owned(),
            Self::Stopped => "You have stopped the run.".to_owned(),
            Self::Interrupted => "An earlier dashboard has left this run unfinished.".to_owned(),
            Self::Failed(cause) => format!("The run has stopped. {}", sentence(cause)),
            Self::Halted(halt) => format!("The run has stopped, because {}.", halt_text(halt)),
        }
    }
}

fn halt_text(halt: &Halt) -> String {
    match halt {
        Halt::Forbidden => "the verdict forbids the start".to_owned(),
        Halt::FailedStart => "the broker has not come up".to_owned(),
        Halt::Repeats => "the same step is needed again and again".to_owned(),
        Halt::Beyond(Excess::Records(topic)) => format!("it would delete more of {topic} than you have confirmed"),
        Halt::Beyond(Excess::Range(partition)) => {
            format!("partition {partition} would lose records that were not shown")
        }
        Halt::Beyond(Excess::Group(group)) => format!("group {group} has not read the records that it would delete"),
        Halt::Beyond(Excess::Decision(partition)) => format!("the scan has found damage in {partition}"),
        Halt::Beyond(Excess::File(path)) => format!("it would also delete {}", path.display()),
        Halt::Beyond(Excess::Limit(topic)) => format!("topic {topic} needs a limit that you have not confirmed"),
        Halt::Beyond(Excess::NotCounted(topic)) => {
            format!("your confirmation did not include what the limit of {topic} deletes")
        }
        Halt::Beyond(Excess::Quota) => "the quota would have to be lower than you have confirmed".to_owned(),
        Halt::Beyond(Excess::Backup) => "there is no longer room for a backup".to_owned(),
        Halt::Beyond(Excess::Step) => "it needs a step that you have not confirmed".to_owned(),
    }
}
