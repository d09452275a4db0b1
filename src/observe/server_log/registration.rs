//! Finds why a broker could not register. Kafka's fatal error is the same for every cause, and the lines that have the
//! cause are often no errors.

use super::cause::cause;
use super::cause_kind::CauseKind;
use super::event::{BootEvent, NOT_REGISTERED, RAFT_CLIENT, capped};
use super::line::{Level, LineTime, LogLine};

/// A broker tries again at least every 9 seconds, so an obstacle that was not logged for this long has ended.
const MAX_AGE_MS: i64 = 20_000;

/// The newest obstacles between a broker and its controllers.
#[derive(Debug, Default)]
pub(super) struct Obstacles {
    /// An error from a controller. It wins, because the broker needs only one of its connections.
    answer: Option<(LineTime, String)>,
    connection: Option<(LineTime, String)>,
    expects_exception: bool,
}

impl Obstacles {
    /// Notes a line and its event. Returns the cause if the broker gives up with this line.
    pub(super) fn line(&mut self, time: LineTime, line: &LogLine<'_>, event: Option<&BootEvent>) -> Option<BootEvent> {
        let first_sentence = |text: &str| Some((time, capped(text).split(". ").next()?.to_owned()));
        let is_known = |text: &str| CauseKind::of(text) == CauseKind::Registration;
        self.expects_exception = false;
        match event {
            Some(BootEvent::ProcessStarted) => *self = Self::default(),
            Some(BootEvent::RegistrationRefused { .. }) => {
                self.answer = first_sentence(line.message);
            }
            Some(BootEvent::Error(text)) if text.starts_with(RAFT_CLIENT) && is_known(text) => {
                self.answer = first_sentence(text);
            }
            Some(BootEvent::Fatal(text)) if text.starts_with(NOT_REGISTERED) => {
                let mut both = self.answer.take().into_iter().chain(self.connection.take());
                let found = both.find(|(at, text)| time.0 - at.0 <= MAX_AGE_MS && is_known(text));
                return found.map(|(_, text)| BootEvent::Cause(text));
            }
            None if line.level == Level::Warn && line.message.starts_with(RAFT_CLIENT) => {
                self.connection = first_sentence(line.message);
                self.expects_exception = true;
            }
            _ => {}
        }
        None
    }

    /// Notes a line without a time and a level.
    pub(super) fn continuation(&mut self, text: &str) {
        if std::mem::take(&mut self.expects_exception)
            && let (Some((_, known)), Some(exception)) = (&mut self.connection, cause(text))
        {
            *known = format!("{known}: {exception}");
        }
    }
}
