//! Quoting for the commands that krescue prints for copying.
//!
//! Every path, name or value in such a command goes through [`quote`], so that a shell reads it back as one word.

use std::ffi::OsStr;
use std::fmt::{Display, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use super::printable::is_unprintable;

/// Returns `word` in the form that a shell reads back as exactly this one word.
///
/// An ordinary word such as `/data1,/data2` or `retention.ms=5` is returned unchanged. Control characters and bytes
/// that are not UTF-8 are written as `$'\x1b'`, so the result is always one printable line.
pub(crate) fn quote(word: impl AsRef<OsStr>) -> String {
    let word = word.as_ref();
    if let Some(word) = word.to_str().filter(|word| is_ordinary(word)) {
        return word.to_owned();
    }
    if word.is_empty() {
        return "''".to_owned();
    }
    let mut quoted = String::new();
    for chunk in word.as_bytes().utf8_chunks() {
        let mut rest = chunk.valid();
        while !rest.is_empty() {
            let (text, after) = rest.split_at(rest.find(is_unprintable).unwrap_or(rest.len()));
            let controls_len = after.find(|c| !is_unprintable(c)).unwrap_or(after.len());
            let (controls, after) = after.split_at(controls_len);
            push_quoted(&mut quoted, text);
            push_hex_escaped(&mut quoted, controls.as_bytes());
            rest = after;
        }
        push_hex_escaped(&mut quoted, chunk.invalid());
    }
    quoted
}

/// Like [`quote`], for a value such as a partition or a flow.
pub(crate) fn quote_display(word: &(impl Display + ?Sized)) -> String {
    quote(word.to_string())
}

/// Like [`quote`], for a path. One that looks like an option starts with `./`.
pub(crate) fn quote_path(path: impl AsRef<Path>) -> String {
    quote(path_argument(path.as_ref()))
}

/// Returns `path` in a form that does not look like an option.
pub(crate) fn path_argument(path: &Path) -> PathBuf {
    if path.as_os_str().as_bytes().starts_with(b"-") { Path::new(".").join(path) } else { path.to_owned() }
}

/// Quotes each word and joins the words with blanks.
pub(crate) fn join(words: impl IntoIterator<Item = impl AsRef<OsStr>>) -> String {
    let words: Vec<String> = words.into_iter().map(quote).collect();
    words.join(" ")
}

/// Returns an option and its value. A value that looks like an option is joined to its name.
pub(crate) fn option(name: &str, value: impl Display) -> Vec<String> {
    match value.to_string() {
        value if value.starts_with('-') => vec![format!("{name}={value}")],
        value => vec![name.to_owned(), value],
    }
}

/// Like [`option`], quoted.
pub(crate) fn quote_option(name: &str, value: impl Display) -> String {
    join(option(name, value))
}

/// Checks for `TOPIC-N`, `TOPIC:N`, `TOPIC:` or `SOURCE->TARGET`. No option has such a form, so krescue reads the word as
/// a name even if it starts with a dash.
pub(crate) fn has_name_form(word: &str) -> bool {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let partition = word.rsplit_once('-');
    word.contains(':')
        || word.contains("->")
        || partition.is_some_and(|(topic, number)| !topic.is_empty() && is_number(number))
}

/// Returns the argument of krescue for a topic or a partition. A topic that looks like an option gets a colon.
pub(crate) fn name_argument(name: &str) -> String {
    if name.starts_with('-') && !has_name_form(name) { format!("{name}:") } else { name.to_owned() }
}

/// Checks whether no shell gives `word` a special meaning. `shlex` alone would also quote `,`, `=` and `%`.
fn is_ordinary(word: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./:,=@%+".contains(c);
    // zsh replaces `=name` with the path of a program.
    !word.is_empty() && !word.starts_with('=') && word.chars().all(plain)
}

fn push_quoted(quoted: &mut String, text: &str) {
    if !text.is_empty() {
        // `shlex` refuses only NUL, which is unprintable and so never reaches it.
        quoted.push_str(&shlex::try_quote(text).unwrap_or_default());
    }
}

fn push_hex_escaped(quoted: &mut String, bytes: &[u8]) {
    if !bytes.is_empty() {
        quoted.push_str("$'");
        for byte in bytes {
            let _ = write!(quoted, "\\x{byte:02x}");
        }
        quoted.push('\'');
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_path_never_looks_like_an_option() {
        assert_eq!(quote_path("-copy/t-0"), "./-copy/t-0");
        assert_eq!(quote_path("/data/-t-0"), "/data/-t-0");
    }

    #[test]
    fn ordinary_words_stay_unquoted() {
        for word in ["/var/lib/kafka,/x", "retention.ms=5", "90%", "h:9092"] {
            assert_eq!(quote(word), word);
        }
    }

    #[test]
    fn other_words_are_quoted() {
        assert_eq!(join(["rm", "a b", "", "$(id)"]), "rm 'a b' '' '$(id)'");
        assert_eq!(quote("a\nb"), "a$'\\x0a'b");
        assert_eq!(quote(OsStr::from_bytes(b"a\xff")), "a$'\\xff'");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(16))]

        #[test]
        fn bash_reads_every_word_back(
            bytes in prop::collection::vec(prop::collection::vec(1..=255_u8, 0..8), 20),
            texts in prop::collection::vec("[ -~\t\né\u{202e}]{0,8}", 40),
        ) {
            let words: Vec<Vec<u8>> = bytes.into_iter().chain(texts.into_iter().map(String::into_bytes)).collect();
            let line = join(words.iter().map(|word| OsStr::from_bytes(word)));
            prop_assert!(!line.contains(is_unprintable));

            let script = format!("printf '%s\\0' {line}");
            let printed = Command::new("bash").args(["-c", &script]).env("LC_ALL", "C").output().unwrap();
            let expected: Vec<u8> = words.iter().flat_map(|word| word.iter().copied().chain([0])).collect();
            prop_assert_eq!(printed.stdout, expected);
        }
    }
}
