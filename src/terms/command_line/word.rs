//! One word of a printed command.

use std::path::{self, Path, PathBuf};

use crate::terms::{KafkaVersion, LeaderEpoch, Offset, TopicPartition, shell};

/// A word as krescue receives it, and as it is written for a shell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Word {
    plain: String,
    quoted: String,
}

/// A value that the operator has to fill in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Placeholder {
    Address,
    Alias,
    Code,
    Dir,
    Dirs,
    Epoch,
    File,
    Files,
    Number,
    Partition,
    Size,
    Topic,
    TopicPartition,
    /// Prints nothing, in a sentence that only names the option.
    Omitted,
}

impl Word {
    /// Returns `KEY=VALUE`, with each side quoted by itself so that a placeholder stays outside the quotes.
    pub(crate) fn pair(key: impl Into<Self>, value: impl Into<Self>) -> Self {
        let key = key.into();
        let value = value.into();
        Self { plain: format!("{}={}", key.plain, value.plain), quoted: format!("{}={}", key.quoted, value.quoted) }
    }

    pub(super) fn flag(name: &'static str) -> Self {
        Self { plain: name.to_owned(), quoted: name.to_owned() }
    }

    /// Returns an option and its value. A value that looks like an option is joined to the name.
    pub(super) fn option(name: &'static str, value: Self) -> Vec<Self> {
        if value.quoted.is_empty() {
            vec![Self::flag(name)]
        } else if value.plain.starts_with('-') && value.plain != "-" {
            vec![format!("{name}={}", value.plain).into()]
        } else {
            vec![Self::flag(name), value]
        }
    }

    pub(super) fn into_plain(self) -> String {
        self.plain
    }

    pub(super) fn into_quoted(self) -> String {
        self.quoted
    }
}

impl From<Placeholder> for Word {
    fn from(placeholder: Placeholder) -> Self {
        Self::flag(match placeholder {
            Placeholder::Address => "HOST:PORT",
            Placeholder::Alias => "ALIAS",
            Placeholder::Code => "CODE",
            Placeholder::Dir => "DIR",
            Placeholder::Dirs => "DIR,DIR",
            Placeholder::Epoch => "EPOCH",
            Placeholder::File => "FILE",
            Placeholder::Files => "FILE...",
            Placeholder::Number => "N",
            Placeholder::Partition => "PARTITION",
            Placeholder::Size => "SIZE",
            Placeholder::Topic => "TOPIC",
            Placeholder::TopicPartition => "TOPIC-N",
            Placeholder::Omitted => "",
        })
    }
}

impl From<&Path> for Word {
    fn from(path: &Path) -> Self {
        let path = shell::path_argument(path);
        Self { plain: path.display().to_string(), quoted: shell::quote(path) }
    }
}

impl From<&PathBuf> for Word {
    fn from(path: &PathBuf) -> Self {
        path.as_path().into()
    }
}

/// Lets each type be a word by its `Display`.
macro_rules! displayed {
    ($($type:ty),*) => {$(
        impl From<$type> for Word {
            fn from(value: $type) -> Self {
                let plain = value.to_string();
                Self { quoted: shell::quote(&plain), plain }
            }
        }
    )*};
}

displayed!(&str, String, &String, path::Display<'_>, &TopicPartition, Offset, LeaderEpoch, KafkaVersion, i32, i64, u64);
