//! Rewrites a command line into the form that clap expects, for every command alike.
//!
//! | Typed | Parsed |
//! |---|---|
//! | `--log-dirs a, b` or `--log-dirs "a, b,"` | `--log-dirs a,b` |
//! | `--log-dirs a status --log-dirs b` | Both dirs. clap alone keeps only those after the command. |
//! | `--set a=1,b=[x,y]`, as for `kafka-configs.sh` | `--set a=1 b=x,y` |
//! | `segments -x-0 --json`, for the topic `-x` | `segments --json -- -x-0` |
//! | `cleanup --free 10% --on DIR` | `--free` with a tenth of the size of that volume |
//! | `cleanup --free 1GiB`, on a broker with one log dir | `--on` with that log dir |
//!
//! Values are also accepted in the form in which krescue prints them: `2,106`, `1.5 GiB`, and `data1` for a log dir.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, Command};

use super::GlobalArgs;
use crate::disk::VolumeSpace;
use crate::format::argument::{parse_percent, share_of};
use crate::host::names::{log_dir_mounted_at, log_dirs_named, only_log_dir};
use crate::ops::Context;
use crate::settings::{SettingFlags, parse_rate};
use crate::terms::shell::{self, has_name_form};

/// The options whose own parser splits a comma-separated list.
const SELF_SPLITTING: [&str; 4] = ["bootstrap", "what-if", "cluster", "set"];

/// The arguments that name a log dir, as the command and the argument's id.
const LOG_DIR_ARGUMENTS: [(&str, &str); 5] =
    [("cordon", "dir"), ("evacuate", "source"), ("evacuate", "to"), ("move", "to"), ("preflight", "failed")];

/// A word of the command line.
#[derive(Default)]
struct ArgumentWord<'a> {
    /// The `--name=` before an attached value, or nothing.
    prefix: OsString,
    text: OsString,
    /// The name of the last command before it.
    command: &'a str,
    /// The argument that this word is a value of.
    value_of: Option<&'a Arg>,
    /// The number of commands before it, with the program as the first.
    depth: usize,
}

impl ArgumentWord<'_> {
    fn is_value_of(&self, long: &str) -> bool {
        self.value_of.and_then(Arg::get_long) == Some(long)
    }

    fn is_list(&self) -> bool {
        self.value_of.is_some_and(|arg| {
            arg.get_value_delimiter() == Some(',') || arg.get_long().is_some_and(|long| SELF_SPLITTING.contains(&long))
        })
    }
}

/// Returns the items of a comma-separated list, without blanks and empty items.
fn list_items(list: &OsStr) -> impl Iterator<Item = &OsStr> {
    let items = list.as_bytes().split(|byte| *byte == b',').map(<[u8]>::trim_ascii);
    items.filter(|item| !item.is_empty()).map(OsStr::from_bytes)
}

/// Returns the rewritten `words`, whose first is the program's name.
pub(in crate::cli) fn normalize(root: &Command, words: Vec<OsString>) -> Result<Vec<OsString>, clap::Error> {
    let mut words = classify(root, words);
    for word in words.iter_mut().filter(|word| word.is_list()) {
        let list = list_items(&word.text).collect::<Vec<_>>().join(OsStr::new(","));
        // clap reports a list without items.
        if !list.is_empty() {
            word.text = list;
        }
    }
    words.iter_mut().for_each(ungroup_digits);
    expand_log_dirs(&mut words)?;
    add_only_log_dir(root, &mut words);
    resolve_percentage(&mut words)?;
    check_single_values(&words)?;
    let words = with_dashed_values_escaped(words);
    let mut normalized = Vec::new();
    for (at, word) in words.iter().enumerate() {
        let texts = match word.text.to_str() {
            Some(list) if word.is_value_of("set") => settings(list),
            _ => vec![word.text.clone()],
        };
        let earlier = words.get(..at).unwrap_or_default();
        let mut texts = with_earlier_values(word, earlier, texts).into_iter();
        let mut push = |prefix: &OsStr, text: OsString| {
            let mut whole = prefix.to_owned();
            whole.push(text);
            normalized.push(whole);
        };
        if let Some(first) = texts.next() {
            push(&word.prefix, first);
        }
        let long = word.value_of.and_then(Arg::get_long).unwrap_or_default();
        let is_bare = word.prefix.is_empty() && word.value_of.is_some_and(takes_many);
        let prefix = if is_bare { String::new() } else { format!("--{long}=") };
        for text in texts {
            push(OsStr::new(&prefix), text);
        }
    }
    Ok(normalized)
}

/// Returns the first value of the option `--long`.
pub(in crate::cli) fn first_value(root: &Command, words: &[OsString], long: &str) -> Option<String> {
    let word = classify(root, words.to_vec()).into_iter().find(|word| word.is_value_of(long))?;
    word.text.into_string().ok()
}

/// Finds the argument that each word is a value of, by following clap's grammar in `root`. It joins what the shell has
/// split: a list after a comma (`a, b`), and a number and its unit (`1.5 GiB`).
fn classify(root: &Command, words: Vec<OsString>) -> Vec<ArgumentWord<'_>> {
    let mut commands = vec![root];
    let mut classified: Vec<ArgumentWord<'_>> = Vec::new();
    // The option that the next word is a value of.
    let mut open: Option<&Arg> = None;
    let mut is_escaped = false;
    for text in words {
        let command = commands.last().copied().unwrap_or(root);
        let depth = commands.len();
        let mut word = ArgumentWord { text, command: command.get_name(), depth, ..ArgumentWord::default() };
        let bytes = word.text.as_bytes();
        is_escaped |= bytes == b"--";
        if is_escaped || classified.is_empty() {
            classified.push(word);
            continue;
        }
        let subcommand = command.find_subcommand(&word.text);
        let takes_value = open.is_some() || command.get_positionals().next().is_some();
        if is_dashed(&word.text) && !(takes_value && is_name(&word.text, open)) {
            let end = bytes.iter().position(|byte| *byte == b'=');
            let (name, value) = bytes.split_at(end.map_or(bytes.len(), |at| at + 1));
            open = option(&commands, name.strip_suffix(b"=").unwrap_or(name));
            if end.is_some() && open.is_some() {
                let name = OsStr::from_bytes(name);
                let value = OsStr::from_bytes(value);
                (word.prefix, word.text) = (name.to_owned(), value.to_owned());
                word.value_of = open.take();
            }
        } else if let Some(list) = classified.last_mut().filter(|last| {
            subcommand.is_none() && last.is_list() && last.text.as_bytes().ends_with(b",")
                || is_unit_of(last, &word.text)
        }) {
            list.text.push(word.text);
            continue;
        } else if let Some(arg) = open {
            word.value_of = open;
            open = takes_many(arg).then_some(arg);
        } else if let Some(subcommand) = subcommand {
            commands.push(subcommand);
        } else {
            word.value_of = command.get_positionals().next();
        }
        classified.push(word);
    }
    classified
}

fn is_dashed(text: &OsStr) -> bool {
    text.len() > 1 && text.as_bytes().starts_with(b"-")
}

/// Checks whether a word that starts with a dash is a name, such as the partition `-x-0`, and not an option. `open` is
/// the option that waits for a value.
fn is_name(text: &OsStr, open: Option<&Arg>) -> bool {
    let text = text.to_string_lossy();
    let is_cluster = open.and_then(Arg::get_long) == Some("cluster") && !text.starts_with("--");
    is_cluster && text.contains('=') || text.split(['=', ',']).next().is_some_and(has_name_form)
}

/// Keeps clap from reading a value as an option: it joins the value to its option, or moves it after a `--`.
fn with_dashed_values_escaped(words: Vec<ArgumentWord<'_>>) -> Vec<ArgumentWord<'_>> {
    let is_bare = |word: &ArgumentWord<'_>| word.prefix.is_empty() && word.value_of.is_some();
    let dashed = words.iter().filter(|word| is_bare(word) && is_dashed(&word.text));
    let dashed: Vec<&Arg> = dashed.filter_map(|word| word.value_of).collect();
    let mut escaped = Vec::<ArgumentWord<'_>>::new();
    let mut positionals = Vec::new();
    for mut word in words {
        match word.value_of.filter(|arg| is_bare(&word) && dashed.contains(arg)) {
            Some(arg) if arg.is_positional() => positionals.push(word),
            Some(arg) => {
                escaped.pop_if(|option| option.value_of.is_none());
                word.prefix = format!("--{}=", arg.get_long().unwrap_or_default()).into();
                escaped.push(word);
            }
            None => escaped.push(word),
        }
    }
    if !positionals.is_empty() {
        let end = escaped.iter().position(|word| word.prefix.is_empty() && word.text == "--");
        let after = end.map_or_default(|end| escaped.split_off(end));
        escaped.push(ArgumentWord { text: "--".into(), ..ArgumentWord::default() });
        escaped.extend(positionals.into_iter().chain(after.into_iter().skip(1)));
    }
    escaped
}

/// Returns the option `--name` if it takes a value.
fn option<'a>(commands: &[&'a Command], word: &[u8]) -> Option<&'a Arg> {
    let name = std::str::from_utf8(word.strip_prefix(b"--")?).ok()?;
    let mut args = commands.iter().rev().flat_map(|&command| command.get_arguments());
    let arg =
        args.find(|arg| arg.get_long() == Some(name) || arg.get_all_aliases().is_some_and(|all| all.contains(&name)))?;
    arg.get_action().takes_values().then_some(arg)
}

fn takes_many(arg: &Arg) -> bool {
    arg.get_num_args().is_some_and(|range| range.max_values() > 1)
}

/// Splits `a=1,b=[x,y]` into settings. An item without `=` continues a list value.
fn settings(list: &str) -> Vec<OsString> {
    // Some values are JSON, whose commas and brackets are their own.
    if list.contains(['{', '"']) {
        return vec![list.into()];
    }
    let mut settings: Vec<OsString> = Vec::new();
    for item in list.split(',') {
        let item = item.replace(['[', ']'], "");
        match settings.last_mut() {
            Some(setting) if !item.contains('=') => setting.push(format!(",{item}")),
            _ => settings.push(item.into()),
        }
    }
    settings
}

/// Adds the values that a repeatable global option had before the last command, if `word` is its first value after it.
fn with_earlier_values(word: &ArgumentWord<'_>, earlier: &[ArgumentWord<'_>], texts: Vec<OsString>) -> Vec<OsString> {
    let is_repeatable = |arg: &&Arg| arg.is_global_set() && matches!(arg.get_action(), ArgAction::Append);
    let Some(arg) = word.value_of.filter(is_repeatable) else {
        return texts;
    };
    let earlier = earlier.iter().rev();
    let mut earlier = earlier.filter(|other| other.value_of.is_some_and(|of| of.get_id() == arg.get_id())).peekable();
    if earlier.peek().is_none_or(|last| last.depth == word.depth) {
        return texts;
    }
    let mut earlier: Vec<&OsString> = earlier.map(|word| &word.text).collect();
    earlier.reverse();
    let mut values: Vec<OsString> = Vec::new();
    for text in earlier.into_iter().chain(&texts) {
        let parts: Vec<&OsStr> = match arg.get_value_delimiter() {
            Some(_) => list_items(text).collect(),
            None => vec![text.as_os_str()],
        };
        for part in parts {
            if !values.iter().any(|known| known == part) {
                values.push(part.to_owned());
            }
        }
    }
    if values.is_empty() { texts } else { values }
}

/// Refuses a global option with one value before the command and another after it. clap would drop the first.
fn check_single_values(words: &[ArgumentWord<'_>]) -> Result<(), clap::Error> {
    let is_single = |arg: &&Arg| arg.is_global_set() && matches!(arg.get_action(), ArgAction::Set);
    let mut first = BTreeMap::new();
    for word in words {
        let Some(long) = word.value_of.filter(is_single).and_then(Arg::get_long) else {
            continue;
        };
        let earlier = *first.entry(long).or_insert(word);
        if earlier.depth != word.depth && earlier.text != word.text {
            let message = format!("'--{long}' has one value before the command and another after it; keep one\n");
            return Err(clap::Error::raw(ErrorKind::ArgumentConflict, message));
        }
    }
    Ok(())
}

/// Adds `--on` to a cleanup that needs it, if the broker has only one log dir.
fn add_only_log_dir<'a>(root: &'a Command, words: &mut Vec<ArgumentWord<'a>>) {
    let Some(cleanup) = root.find_subcommand("cleanup") else { return };
    let Some(first) = words.iter().position(|word| word.command == cleanup.get_name()) else { return };
    let needs_volume = |word: &ArgumentWord<'_>| {
        word.is_value_of("free")
            || word.is_value_of("select")
            || word.text == "--while-running"
            || word.text == "--beside-broker"
    };
    let has_volume = |word: &ArgumentWord<'_>| word.is_value_of("on") || word.text == "--on";
    if words.iter().any(has_volume) || !words.iter().any(needs_volume) {
        return;
    }
    // The command reports invalid settings.
    let Ok(context) = Context::read(&broker_options(words), SettingFlags::default()) else { return };
    if let Some(dir) = only_log_dir(&context) {
        let value_of = cleanup.get_arguments().find(|arg| arg.get_long() == Some("on"));
        let on =
            ArgumentWord { prefix: "--on=".into(), text: dir.into(), command: cleanup.get_name(), value_of, depth: 2 };
        words.insert(first, on);
    }
}

/// Replaces the percentage of `--free` with bytes of the volume of `--on`.
fn resolve_percentage(words: &mut [ArgumentWord<'_>]) -> Result<(), clap::Error> {
    let on = words.iter().find(|word| word.is_value_of("on"));
    let Some(on) = on.map(|word| word.text.clone()) else {
        return Ok(());
    };
    for word in words.iter_mut().filter(|word| word.is_value_of("free")) {
        let Some(text) = word.text.to_str().filter(|text| text.ends_with('%')) else {
            continue;
        };
        let invalid = |cause: String| {
            let message = format!("invalid value {text:?} for '--free <SIZE>': {cause}\n");
            clap::Error::raw(ErrorKind::ValueValidation, message)
        };
        let hundredths = parse_percent(text).map_err(invalid)?;
        let space = VolumeSpace::of(Path::new(&on)).map_err(|error| {
            let cause = error.to_string();
            invalid(format!("the size of the volume of --on is unknown: {}", cause.escape_debug()))
        })?;
        word.text = share_of(space.total, hundredths).to_string().into();
    }
    Ok(())
}

fn has_value_name(word: &ArgumentWord<'_>, names: &[&str]) -> bool {
    let name = word.value_of.and_then(|arg| arg.get_value_names()?.first());
    name.is_some_and(|name| names.contains(&name.as_str()))
}

/// Removes the commas between the thousands of a whole number.
fn ungroup_digits(word: &mut ArgumentWord<'_>) {
    let is_number = has_value_name(word, &["N", "OFFSET", "EPOCH", "OFFSET=commit|abort"]);
    if !is_number {
        return;
    }
    let Some(text) = word.text.to_str() else {
        return;
    };
    let mut groups = text.split('=').next().unwrap_or(text).split(',');
    if groups.next().is_some_and(|group| (1..=3).contains(&group.len())) && groups.all(|group| group.len() == 3) {
        word.text = text.replace(',', "").into();
    }
}

/// Checks whether `next` is the unit of the size or rate before it.
fn is_unit_of(number: &ArgumentWord<'_>, next: &OsStr) -> bool {
    let unit = next.to_string_lossy();
    has_value_name(number, &["SIZE", "RATE"])
        && unit.trim_end_matches("/s").ends_with('B')
        && parse_rate(&format!("{} {unit}", number.text.display())).is_ok()
}

/// Replaces the short names of log dirs, and the mount points that name a volume, with the paths of the log dirs.
fn expand_log_dirs(words: &mut [ArgumentWord<'_>]) -> Result<(), clap::Error> {
    // Another broker has other log dirs.
    if words.iter().any(|word| word.is_value_of("broker")) {
        return Ok(());
    }
    let global = broker_options(words);
    for word in words {
        if word.is_value_of("on") {
            word.text = log_dir_of_volume(&global, word.command, Path::new(&word.text))?.into();
        } else if word.is_value_of("and-free")
            && let Some((amount, name)) = word.text.to_str().and_then(|text| text.split_once(':'))
        {
            let dir = log_dir_of_volume(&global, word.command, Path::new(name))?;
            word.text = [OsStr::new(amount), dir.as_os_str()].join(OsStr::new(":"));
        }
        if !word.value_of.is_some_and(|arg| LOG_DIR_ARGUMENTS.contains(&(word.command, arg.get_id().as_str()))) {
            continue;
        }
        let names = if word.is_list() { list_items(&word.text).collect() } else { vec![word.text.as_os_str()] };
        let mut paths = Vec::new();
        for name in names {
            let path = log_dir_named(&global, word.command, Path::new(name))?;
            paths.push(path.map_or_else(|| name.to_owned(), PathBuf::into_os_string));
        }
        word.text = paths.join(OsStr::new(","));
    }
    Ok(())
}

/// Returns the options among `words` that say where the broker is.
fn broker_options(words: &[ArgumentWord<'_>]) -> GlobalArgs {
    let values =
        |long: &'static str| words.iter().filter(move |word| word.is_value_of(long)).map(|word| word.text.as_os_str());
    let log_dirs: Vec<_> = values("log-dirs").flat_map(list_items).map(PathBuf::from).collect();
    GlobalArgs {
        config: values("config").next().map(PathBuf::from),
        state_dir: values("state-dir").next().map(PathBuf::from),
        log_dirs: Some(log_dirs).filter(|dirs| !dirs.is_empty()),
        ..GlobalArgs::default()
    }
}

/// Returns a log dir on the volume that `name` stands for, or else `name`.
fn log_dir_of_volume(global: &GlobalArgs, command: &str, name: &Path) -> Result<PathBuf, clap::Error> {
    let mounted = || log_dir_mounted_at(&Context::read(global, SettingFlags::default()).ok()?, name);
    Ok(log_dir_named(global, command, name)?.or_else(mounted).unwrap_or_else(|| name.to_owned()))
}

fn log_dir_named(global: &GlobalArgs, command: &str, name: &Path) -> Result<Option<PathBuf>, clap::Error> {
    // A path that exists keeps its meaning, but a running broker knows its log dirs only by their full paths.
    if name.is_absolute() || name.as_os_str().is_empty() || name.exists() && !matches!(command, "move" | "cordon") {
        return Ok(None);
    }
    // The command reports invalid settings.
    let Ok(context) = Context::read(global, SettingFlags::default()) else {
        return Ok(None);
    };
    let mut dirs = log_dirs_named(&context, name);
    if let Ok(real) = name.canonicalize() {
        dirs.retain(|dir| dir.canonicalize().is_ok_and(|resolved| resolved == real));
    }
    if dirs.len() > 1 {
        let message =
            format!("several log dirs are named {}; give one of: {}\n", shell::quote(name), shell::join(&dirs));
        return Err(clap::Error::raw(ErrorKind::ValueValidation, message));
    }
    Ok(dirs.pop())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::args::command::Invocation;
    use crate::cli::args::parse::normalized;

    /// Parses a command line whose words are separated by `|`.
    fn parsed(line: &str) -> String {
        let words = std::iter::once("krescue").chain(line.split('|'));
        let invocation = Invocation::parse(words.map(Into::into));
        let invocation = invocation.unwrap_or_else(|error| panic!("{line}: {error}"));
        format!("{:?}", (invocation.global, invocation.command))
    }

    #[test]
    fn every_spelling_gives_the_same_arguments() {
        for (typed, plain) in [
            ("--log-dirs|a, b,|status", "--log-dirs|a,b|status"),
            ("--log-dirs|a,|b,|status", "--log-dirs|a,b|status"),
            ("--log-dirs=a,|b|status", "--log-dirs|a,b|status"),
            ("--log-dirs|a|status|--log-dirs|b", "--log-dirs|a,b|status"),
            ("--log-dirs=a,b|status|--log-dirs=b|--log-dirs|c", "--log-dirs|a,b,c|status"),
            ("--log-dirs|a|mirror|--log-dirs|b|flows|--log-dirs|c", "--log-dirs|a,b,c|mirror|flows"),
            ("mirror|--cluster|a=/x,|/y|flows|--cluster|b=/z", "mirror|flows|--cluster|a=/x,/y|--cluster|b=/z"),
            ("mirror|--facts=a|flows|--facts|b|c", "mirror|flows|--facts|a|b|c"),
            ("replicas|--bootstrap-server|a:1,|b:2|x,|y", "replicas|--bootstrap|a:1,b:2|x|y"),
            ("segments|a-0,|b:1,|c-2/", "segments|a-0|b:1|c:2"),
            ("scan|--partition|a-0, b-1|--json", "scan|--partition|a-0|b-1|--json"),
            ("cleanup|--past-retention|a,|b", "cleanup|--past-retention|a|b"),
            (
                "segments|--what-if|retention.ms=1w,|retention.bytes=50Gi",
                "segments|--what-if|retention.ms=604800000,retention.bytes=53687091200",
            ),
            (
                "retention|t|--add-config=retention.ms=PT1H, cleanup.policy=[compact,delete]",
                "retention|t|--set|retention.ms=3600000|cleanup.policy=compact,delete",
            ),
            ("preflight|--stop|--grace|5m", "preflight|--stop|--grace|300"),
            ("volumes|--full-at|90%", "volumes|--full-at|90"),
            ("--now|1700000000|status", "--now|1700000000000|status"),
        ] {
            assert_eq!(parsed(typed), parsed(plain), "{typed}");
        }
    }

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config::with_cases(32))]

        #[test]
        fn values_that_are_not_lists_stay_as_typed(texts in proptest::collection::vec("[a, =%][a-z, =%-]{0,6}", 3)) {
            let (config, state, group) = (&*texts[0], &*texts[1], &*texts[2]);
            let words = ["krescue", "--config", config, "mirror", "translate", group, group, "--state-dir", state];
            let words: Vec<OsString> = words.map(Into::into).to_vec();
            proptest::prop_assert_eq!(normalized(words.clone()).unwrap(), words);
        }
    }
}
