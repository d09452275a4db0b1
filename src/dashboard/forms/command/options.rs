//! Sorts the words of a `:` command into names and options. As on the command line, their order is free.

use super::help::{CommandHelp, help_of};

/// The words after a command's name.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Arguments<'a> {
    pub(super) names: Vec<&'a str>,
    /// Each option without its dashes, and its value if it takes one.
    pub(super) options: Vec<(&'a str, Option<&'a str>)>,
}

impl<'a> Arguments<'a> {
    /// `known` lists the options of `command`, separated by spaces. One that takes a value ends in `=`.
    pub(super) fn parse(command: &str, known: &str, words: &'a [String]) -> Result<Self, String> {
        let mut parsed = Self::default();
        let mut words = words.iter().map(String::as_str);
        while let Some(word) = words.next() {
            let (name, value) = match word.strip_prefix("--") {
                Some(rest) => rest.split_once('=').map_or((rest, None), |pair| (pair.0, Some(pair.1))),
                None => (word, None),
            };
            let option = (known.split_whitespace()).find(|option| option.trim_end_matches('=') == name);
            match option {
                Some(option) if option.ends_with('=') => {
                    let value = value.or_else(|| words.next().filter(|next_word| !next_word.starts_with("--")));
                    let value = value.ok_or_else(|| format!("Type a value after --{name}."))?;
                    parsed.options.push((name, Some(value)));
                }
                Some(_) if value.is_none() => parsed.options.push((name, None)),
                _ if is_implied(word) => {}
                _ if word == "--" => parsed.names.extend(words.by_ref()),
                _ if word.starts_with("--") => return Err(unknown_option(command, word)),
                _ => parsed.names.push(word),
            }
        }
        Ok(parsed)
    }

    pub(super) fn has(&self, option: &str) -> bool {
        self.options.iter().any(|given| given.0 == option)
    }

    pub(super) fn values(&self, option: &str) -> impl Iterator<Item = &'a str> {
        let given = self.options.iter().filter(move |given_option| given_option.0 == option);
        given.filter_map(|given_option| given_option.1)
    }

    pub(super) fn value(&self, option: &str) -> Option<&'a str> {
        self.values(option).last()
    }

    /// Returns the words as the command line takes them.
    pub(super) fn for_command_line(&self) -> impl Iterator<Item = String> {
        let options = self.options.iter().map(|(name, value)| match value {
            Some(value) => format!("--{name}={value}"),
            None => format!("--{name}"),
        });
        let end = self.names.iter().any(|name| name.starts_with('-')).then_some("--");
        let names = end.into_iter().chain(self.names.iter().copied());
        options.chain(names.map(str::to_owned))
    }
}

/// Checks for an option that changes nothing here, because every plan can be applied after its confirmation.
pub(super) fn is_implied(word: &str) -> bool {
    matches!(word, "--apply" | "--execute")
}

pub(super) fn unknown_option(command: &str, option: &str) -> String {
    let usage = help_of(command).map_or_default(CommandHelp::usage);
    format!("In the dashboard, {command} does not take {option}. {usage}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<String, String> {
        let words = shlex::split(line).unwrap();
        let parsed = Arguments::parse("salvage", "from= no-other-copy", &words)?;
        Ok(parsed.for_command_line().collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn the_order_and_the_spelling_of_options_are_free() {
        for line in [
            "t-0 --from /a=b --no-other-copy",
            "--from=/a=b t-0 --no-other-copy --apply",
            "from /a=b no-other-copy -- t-0",
        ] {
            assert_eq!(parsed(line).unwrap(), "--from=/a=b --no-other-copy t-0");
        }
    }

    #[test]
    fn an_option_is_never_taken_for_a_name_or_a_value_and_no_name_for_an_option() {
        for (line, named) in [
            ("t-0 --yes-to-all", "take --yes-to-all"),
            ("t-0 --no-other-copy=false", "take --no-other-copy=false"),
            ("t-0 --from --no-other-copy", "after --from"),
            ("t-0 --from", "after --from"),
        ] {
            assert!(parsed(line).unwrap_err().contains(named), "{line}");
        }
        assert_eq!(parsed("-- --apply").unwrap(), "-- --apply");
    }
}
