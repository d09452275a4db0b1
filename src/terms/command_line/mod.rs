//! A krescue command that is printed for the operator to run.
//!
//! `CommandLine::preflight().fix()` prints as `krescue preflight --fix`. Each subcommand has a [`Builder`] with only
//! its own flags, so a misspelled or misplaced flag does not compile. [`grammar`] lists them, and a test in `cli`
//! parses every entry with the real argument parser.

pub(crate) mod grammar;

use std::fmt::{self, Display};
use std::marker::PhantomData;
use std::path::{self, Path, PathBuf};
use std::sync::OnceLock;

use super::shell;
use crate::terms::{KafkaVersion, LeaderEpoch, Offset, TopicPartition};

pub(crate) use grammar::Subcommand;

static PROGRAM: OnceLock<String> = OnceLock::new();

fn program() -> &'static str {
    PROGRAM.get().map_or("krescue", String::as_str)
}

/// A whole command. It prints in the form that a shell reads back as the same words.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CommandLine {
    options: GlobalOptions,
    subcommand: Subcommand,
    arguments: Vec<CommandWord>,
}

/// The options before the subcommand, which name the broker and its cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct GlobalOptions(Vec<CommandWord>);

impl GlobalOptions {
    pub(crate) const NONE: Self = Self(Vec::new());

    /// Returns the options as unquoted words.
    pub(crate) fn arguments(&self) -> Vec<String> {
        self.0.iter().map(|word| word.plain.clone()).collect()
    }

    fn followed_by(mut self, words: impl IntoIterator<Item = CommandWord>) -> Self {
        self.0.extend(words);
        self
    }
}

/// A command that can still take the arguments of its subcommand, which `S` names.
#[derive(Debug)]
pub(crate) struct Builder<S>(CommandLine, PhantomData<S>);

impl CommandLine {
    /// Sets the quoted words by which the operator runs krescue, for the rest of this process.
    pub(crate) fn set_program(words: String) {
        PROGRAM.get_or_init(|| words);
    }

    /// Sets the options before the subcommand.
    pub(crate) fn with(self, options: &GlobalOptions) -> Self {
        Self { options: options.clone(), ..self }
    }

    pub(crate) fn apply(self) -> Self {
        debug_assert!(self.subcommand.makes_plan(), "{self}");
        self.followed_by([CommandWord::flag("--apply")])
    }

    /// Applies the stored plan `hash` without a question.
    pub(crate) fn apply_hash(self, hash: &str) -> Self {
        self.apply().followed_by(CommandWord::option("--yes", hash.into()))
    }

    /// Adds `--keep` if `is_lasting`, which makes a change of topic settings permanent.
    pub(crate) fn lasting(self, is_lasting: bool) -> Self {
        self.followed_by(is_lasting.then(|| CommandWord::flag("--keep")))
    }

    pub(crate) fn quarantine(self, place: impl Into<CommandWord>) -> Self {
        debug_assert!(self.subcommand.takes_quarantine(), "{self}");
        self.followed_by(CommandWord::option("--quarantine", place.into()))
    }

    pub(crate) fn help(self) -> Self {
        self.followed_by([CommandWord::flag("--help")])
    }

    /// Returns the words after `krescue`, unquoted, as JSON has them.
    pub(crate) fn arguments(&self) -> Vec<String> {
        self.words().map(|word| word.plain).collect()
    }

    /// Returns the words after `krescue`, quoted.
    pub(crate) fn arguments_text(&self) -> String {
        let words: Vec<String> = self.words().map(|word| word.quoted).collect();
        words.join(" ")
    }

    /// Prints the command whose [`Self::arguments`] were kept as plain words.
    pub(crate) fn text_of(arguments: impl IntoIterator<Item = impl AsRef<str>>) -> String {
        let quoted = arguments.into_iter().map(|word| shell::quote(word.as_ref()));
        quoted.fold(program().to_owned(), |line, word| line + " " + &word)
    }

    fn words(&self) -> impl Iterator<Item = CommandWord> {
        let name = self.subcommand.name().split_whitespace().map(CommandWord::flag);
        self.options.0.iter().cloned().chain(name).chain(self.arguments.iter().cloned())
    }

    fn followed_by(mut self, words: impl IntoIterator<Item = CommandWord>) -> Self {
        self.arguments.extend(words);
        self
    }
}

impl From<Subcommand> for CommandLine {
    fn from(subcommand: Subcommand) -> Self {
        Self { options: GlobalOptions::default(), subcommand, arguments: Vec::new() }
    }
}

impl Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(program())?;
        self.words().try_for_each(|word| write!(f, " {}", word.quoted))
    }
}

impl<S> Builder<S> {
    pub(crate) fn with(self, options: &GlobalOptions) -> CommandLine {
        self.0.with(options)
    }

    pub(crate) fn build(self) -> CommandLine {
        self.0
    }

    /// Adds a flag if `is_on`.
    pub(crate) fn when(self, is_on: bool, add: impl FnOnce(Self) -> Self) -> Self {
        if is_on { add(self) } else { self }
    }

    /// Adds an argument for each value of a list, or for the value of an `Option`.
    pub(crate) fn each<T>(self, values: impl IntoIterator<Item = T>, add: impl FnMut(Self, T) -> Self) -> Self {
        values.into_iter().fold(self, add)
    }

    fn followed_by(self, words: impl IntoIterator<Item = CommandWord>) -> Self {
        Self(self.0.followed_by(words), PhantomData)
    }
}

impl<S> From<Builder<S>> for CommandLine {
    fn from(builder: Builder<S>) -> Self {
        builder.0
    }
}

impl<S> Display for Builder<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A word as krescue receives it, and as it is written for a shell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CommandWord {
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

impl CommandWord {
    /// Returns `KEY=VALUE`, with each side quoted by itself so that a placeholder stays outside the quotes.
    pub(crate) fn pair(key: impl Into<Self>, value: impl Into<Self>) -> Self {
        let key = key.into();
        let value = value.into();
        Self { plain: format!("{}={}", key.plain, value.plain), quoted: format!("{}={}", key.quoted, value.quoted) }
    }

    /// Returns a word that is printed without quotes: a flag, a subcommand or a placeholder.
    fn flag(name: &'static str) -> Self {
        Self { plain: name.to_owned(), quoted: name.to_owned() }
    }

    /// Returns an option and its value. A value that looks like an option is joined to the name.
    fn option(name: &'static str, value: Self) -> Vec<Self> {
        if value.quoted.is_empty() {
            vec![Self::flag(name)]
        } else if value.plain.starts_with('-') && value.plain != "-" {
            vec![format!("{name}={}", value.plain).into()]
        } else {
            vec![Self::flag(name), value]
        }
    }
}

impl From<Placeholder> for CommandWord {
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

impl From<&Path> for CommandWord {
    fn from(path: &Path) -> Self {
        let path = shell::path_argument(path);
        Self { plain: path.display().to_string(), quoted: shell::quote(path) }
    }
}

impl From<&PathBuf> for CommandWord {
    fn from(path: &PathBuf) -> Self {
        path.as_path().into()
    }
}

/// Lets each type be a word by its `Display`.
macro_rules! displayed {
    ($($type:ty),*) => {$(
        impl From<$type> for CommandWord {
            fn from(value: $type) -> Self {
                let plain = value.to_string();
                Self { quoted: shell::quote(&plain), plain }
            }
        }
    )*};
}

displayed!(&str, String, &String, path::Display<'_>, &TopicPartition, Offset, LeaderEpoch, KafkaVersion, i32, i64, u64);

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn the_global_options_come_before_the_subcommand() {
        let options = GlobalOptions::default().config("/etc/a b");
        let line = CommandLine::preflight().fix().with(&options).apply_hash("7f3a91c2");
        assert_eq!(line.to_string(), "krescue --config '/etc/a b' preflight --fix --apply --yes 7f3a91c2");
        assert_eq!(line.arguments()[..3], ["--config", "/etc/a b", "preflight"]);
        assert_eq!(CommandLine::text_of(line.arguments()), line.to_string());
    }

    #[test]
    fn a_value_never_looks_like_an_option() {
        assert_eq!(CommandLine::groups().group("-a b").to_string(), "krescue groups '--group=-a b'");
        assert_eq!(CommandLine::dump().file(Path::new("-x")).to_string(), "krescue dump ./-x");
    }

    #[test]
    fn placeholders_are_not_quoted() {
        let line = CommandLine::mirror().cluster(CommandWord::pair("a b", Placeholder::Address));
        assert_eq!(line.to_string(), "krescue mirror --cluster 'a b'=HOST:PORT");
        assert_eq!(CommandLine::status().merge(Placeholder::Omitted).to_string(), "krescue status --merge");
    }
}
