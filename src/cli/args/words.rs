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
use crate::format::argument::{basis_points_of, parse_percent};
use crate::host::names::{log_dir_mounted_at, log_dirs_named, only_log_dir};
use crate::ops::Context;
use crate::settings::{SettingFlags, parse_rate};
use crate::terms::shell::{self, has_name_form};

/// The options that take a comma-separated list which clap does not split.
const UNSPLIT_LISTS: [&str; 4] = ["bootstrap", "what-if", "cluster", "set"];

/// The arguments that name a log dir, as the command and the argument's id.
const LOG_DIR_ARGUMENTS: [(&str, &str); 5] =
    [("cordon", "dir"), ("evacuate", "source"), ("evacuate", "to"), ("move", "to"), ("preflight", "failed")];

#[derive(Default)]
struct ArgumentWord<'a> {
    /// The `--name=` before an attached value, or nothing.
    prefix: OsString,
    text: OsString,
    /// The name of the last command before it.
    command: &'a str,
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
            arg.get_value_delimiter() == Some(',') || arg.get_long().is_some_and(|long| UNSPLIT_LISTS.contains(&long))
        })
    }

    fn is_unfinished_list(&self) -> bool {
        self.is_list() && self.text.as_bytes().ends_with(b",")
    }
}

/// Returns the items of a comma-separated list, without blanks and empty items.
fn list_items(list: &OsStr) -> impl Iterator<Item = &OsStr> {
    let items = list.as_bytes().split(|byte| *byte == b',').map(<[u8]>::trim_ascii);
    items.filter(|item| !item.is_empty()).map(OsStr::from_bytes)
}

/// Returns the rewritten `words`, whose first is the program's name.
pub(in crate::cli) fn normalize(root: &Command, words: Vec<OsString>) -> Result<Vec<OsString>, clap::Error> {
    let mut words = classify_words(root, words);
    for word in words.iter_mut().filter(|word| word.is_list()) {
        let list = list_items(&word.text).collect::<Vec<_>>().join(OsStr::new(","));
        // clap reports a list without items.
        if !list.is_empty() {
            word.text = list;
        }
    }
    words.iter_mut().for_each(remove_thousands_commas);
    expand_log_dirs(&mut words)?;
    add_only_log_dir(root, &mut words);
    resolve_percentage(&mut words)?;
    check_single_values(&words)?;
    Ok(to_clap_words(&with_dashed_values_escaped(words)))
}

/// Returns the words as text. A word that becomes several values repeats its option, unless that takes many values.
fn to_clap_words(words: &[ArgumentWord<'_>]) -> Vec<OsString> {
    let mut normalized = Vec::new();
    for (at, word) in words.iter().enumerate() {
        let texts = match word.text.to_str() {
            Some(list) if word.is_value_of("set") => split_settings(list),
            _ => vec![word.text.clone()],
        };
        let earlier = words.get(..at).unwrap_or_default();
        let long = word.value_of.and_then(Arg::get_long).unwrap_or_default();
        let takes_more = word.prefix.is_empty() && word.value_of.is_some_and(takes_many);
        let later_prefix = OsString::from(if takes_more { String::new() } else { format!("--{long}=") });
        for (index, text) in with_earlier_values(word, earlier, texts).into_iter().enumerate() {
            let mut whole = if index == 0 { word.prefix.clone() } else { later_prefix.clone() };
            whole.push(text);
            normalized.push(whole);
        }
    }
    normalized
}

pub(in crate::cli) fn first_option_value(root: &Command, words: &[OsString], long: &str) -> Option<String> {
    let word = classify_words(root, words.to_vec()).into_iter().find(|word| word.is_value_of(long))?;
    word.text.into_string().ok()
}

/// Finds the argument that each word is a value of, by following clap's grammar in `root`. It joins what the shell has
/// split: a list after a comma (`a, b`), and a number and its unit (`1.5 GiB`).
fn classify_words(root: &Command, words: Vec<OsString>) -> Vec<ArgumentWord<'_>> {
    let mut commands = vec![root];
    let mut classified: Vec<ArgumentWord<'_>> = Vec::new();
    // The option that the next word is a value of.
    let mut open_option: Option<&Arg> = None;
    let mut is_after_double_dash = false;
    for text in words {
        let command = commands.last().copied().unwrap_or(root);
        let depth = commands.len();
        let mut word = ArgumentWord { text, command: command.get_name(), depth, ..ArgumentWord::default() };
        let bytes = word.text.as_bytes();
        is_after_double_dash |= bytes == b"--";
        if is_after_double_dash || classified.is_empty() {
            classified.push(word);
            continue;
        }
        let subcommand = command.find_subcommand(&word.text);
        let takes_value = open_option.is_some() || command.get_positionals().next().is_some();
        if is_dashed(&word.text) && !(takes_value && is_dashed_name(&word.text, open_option)) {
            let equals_sign = bytes.iter().position(|byte| *byte == b'=');
            let (name, value) = bytes.split_at(equals_sign.map_or(bytes.len(), |at| at + 1));
            open_option = option_with_value(&commands, name.strip_suffix(b"=").unwrap_or(name));
            if equals_sign.is_some() && open_option.is_some() {
                word.prefix = OsStr::from_bytes(name).into();
                word.text = OsStr::from_bytes(value).into();
                word.value_of = open_option.take();
            }
        } else if let Some(previous) = classified.last_mut()
            && (is_unit_of(previous, &word.text) || subcommand.is_none() && previous.is_unfinished_list())
        {
            previous.text.push(word.text);
            continue;
        } else if let Some(arg) = open_option {
            word.value_of = open_option;
            open_option = takes_many(arg).then_some(arg);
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

/// Checks whether a word that starts with a dash is a name, such as the partition `-x-0`, and not an option.
/// `open_option` is the option that waits for a value.
fn is_dashed_name(text: &OsStr, open_option: Option<&Arg>) -> bool {
    let text = text.to_string_lossy();
    let follows_cluster = open_option.and_then(Arg::get_long) == Some("cluster");
    let is_cluster_value = follows_cluster && !text.starts_with("--") && text.contains('=');
    is_cluster_value || text.split(['=', ',']).next().is_some_and(has_name_form)
}

/// Keeps clap from reading a value as an option: it joins the value to its option, or moves it after a `--`.
fn with_dashed_values_escaped(words: Vec<ArgumentWord<'_>>) -> Vec<ArgumentWord<'_>> {
    let is_separate_value = |word: &ArgumentWord<'_>| word.prefix.is_empty() && word.value_of.is_some();
    let dashed_args = words.iter().filter(|word| is_separate_value(word) && is_dashed(&word.text));
    let dashed_args: Vec<&Arg> = dashed_args.filter_map(|word| word.value_of).collect();
    let mut escaped = Vec::<ArgumentWord<'_>>::new();
    let mut positionals = Vec::new();
    for mut word in words {
        match word.value_of.filter(|arg| is_separate_value(&word) && dashed_args.contains(arg)) {
            Some(arg) if arg.is_positional() => positionals.push(word),
            Some(arg) => {
                // The word `--name` is dropped, because it becomes the prefix of each of its values.
                escaped.pop_if(|option| option.value_of.is_none());
                word.prefix = format!("--{}=", arg.get_long().unwrap_or_default()).into();
                escaped.push(word);
            }
            None => escaped.push(word),
        }
    }
    if !positionals.is_empty() {
        let double_dash = escaped.iter().position(|word| word.prefix.is_empty() && word.text == "--");
        let after_double_dash = double_dash.map_or_default(|double_dash| escaped.split_off(double_dash));
        escaped.push(ArgumentWord { text: "--".into(), ..ArgumentWord::default() });
        escaped.extend(positionals.into_iter().chain(after_double_dash.into_iter().skip(1)));
    }
    escaped
}

/// Returns the option that `word` names, if it takes a value. The innermost of `commands` is searched first.
fn option_with_value<'a>(commands: &[&'a Command], word: &[u8]) -> Option<&'a Arg> {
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
fn split_settings(list: &str) -> Vec<OsString> {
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
    let is_same_option = |other: &&ArgumentWord<'_>| other.value_of.map(Arg::get_id) == Some(arg.get_id());
    let earlier: Vec<&ArgumentWord<'_>> = earlier.iter().filter(is_same_option).collect();
    if earlier.last().is_none_or(|last| last.depth == word.depth) {
        return texts;
    }
    let mut values: Vec<OsString> = Vec::new();
    for text in earlier.into_iter().map(|other| &other.text).chain(&texts) {
        let parts: Vec<&OsStr> = match arg.get_value_delimiter() {
            Some(_) => list_items(text).collect(),
            None => vec![text.as_os_str()],
        };
        for part in parts {
            if !values.iter().any(|value| value == part) {
                values.push(part.to_owned());
            }
        }
    }
    if values.is_empty() { texts } else { values }
}

/// Refuses a global option with one value before the command and another after it. clap would drop the first.
fn check_single_values(words: &[ArgumentWord<'_>]) -> Result<(), clap::Error> {
    let is_single = |arg: &&Arg| arg.is_global_set() && matches!(arg.get_action(), ArgAction::Set);
    let mut first_values = BTreeMap::new();
    for word in words {
        let Some(long) = word.value_of.filter(is_single).and_then(Arg::get_long) else {
            continue;
        };
        let earlier = *first_values.entry(long).or_insert(word);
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
    let Some(log_dir) = words.iter().find(|word| word.is_value_of("on")).map(|word| word.text.clone()) else {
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
        let space = VolumeSpace::of(Path::new(&log_dir)).map_err(|error| {
            let cause = error.to_string();
            invalid(format!("the size of the volume of --on is unknown: {}", cause.escape_debug()))
        })?;
        word.text = basis_points_of(space.total, hundredths).to_string().into();
    }
    Ok(())
}

fn has_value_name(word: &ArgumentWord<'_>, names: &[&str]) -> bool {
    let name = word.value_of.and_then(|arg| arg.get_value_names()?.first());
    name.is_some_and(|name| names.contains(&name.as_str()))
}

fn remove_thousands_commas(word: &mut ArgumentWord<'_>) {
    if !has_value_name(word, &["N", "OFFSET", "EPOCH", "OFFSET=commit|abort"]) {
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

/// Returns the log dir that the short `name`, such as `data1`, stands for. It fails if several have that name.
fn log_dir_named(global: &GlobalArgs, command: &str, name: &Path) -> Result<Option<PathBuf>, clap::Error> {
    // A path that exists keeps its meaning, but a running broker knows its log dirs only by their full paths.
    let is_for_running_broker = matches!(command, "move" | "cordon");
    if name.is_absolute() || name.as_os_str().is_empty() || name.exists() && !is_for_running_broker {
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
