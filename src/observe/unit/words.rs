//! systemd's quoting: the words of a setting, and the lines of an environment file.

use std::iter::Peekable;
use std::str::Chars;

/// Splits a setting at blanks outside quotes, and removes the quotes.
pub(in crate::observe) fn split_words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut quote = None;
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match quote {
            _ if c == '\\' => word.extend(chars.next()),
            Some(open) if c == open => quote = None,
            None if c == '"' || c == '\'' => quote = Some(c),
            None if c.is_whitespace() => words.push(std::mem::take(&mut word)),
            _ => word.push(c),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

/// Returns the assignments of an `EnvironmentFile=`. Values are literal: systemd expands no variables in them.
pub(in crate::observe) fn environment_file(text: &str) -> Vec<(String, String)> {
    let text = text.replace("\r\n", "\n");
    let mut chars = text.chars().peekable();
    let mut found = Vec::new();
    while let Some(first) = chars.find(|c| !c.is_whitespace()) {
        let is_comment = matches!(first, '#' | ';');
        let mut name = String::from(first);
        while let Some(c) = chars.next_if(|c| *c != '\n' && (is_comment || *c != '=')) {
            name.push(c);
        }
        if chars.next() == Some('=') {
            found.push((name.trim_end().to_owned(), value(&mut chars)));
        }
    }
    found
}

/// Reads a value up to the end of its line. Quotes count only before unquoted text, and may span lines.
fn value(chars: &mut Peekable<Chars<'_>>) -> String {
    let mut value = String::new();
    loop {
        while chars.next_if(|c| matches!(c, ' ' | '\t')).is_some() {}
        let Some(quote) = chars.next_if(|c| matches!(c, '"' | '\'')) else {
            break;
        };
        while let Some(c) = chars.next().filter(|c| *c != quote) {
            let is_special = |next: &char| matches!(next, '"' | '\\' | '`' | '$' | '\n');
            let is_escape = c == '\\' && quote == '"';
            match chars.next_if(|next| is_escape && is_special(next)) {
                Some('\n') => {}
                escaped => value.push(escaped.unwrap_or(c)),
            }
        }
    }
    let mut unquoted = String::new();
    while let Some(c) = chars.next().filter(|c| *c != '\n') {
        match c {
            '\\' => unquoted.extend(chars.next().filter(|next| *next != '\n')),
            _ => unquoted.push(c),
        }
    }
    value + unquoted.trim_end()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_environment_file_has_comments_quotes_and_continuations() {
        let text = "# A=no\r\n; B=no\nnot an assignment\n C = one two \nD=\"x \\\"y\\\" \\\n z\"\n\
                    E='a\\b\n$c'\nF=one\\\ntwo\nG=it's\nH=";
        let expected =
            [("C", "one two"), ("D", "x \"y\"  z"), ("E", "a\\b\n$c"), ("F", "onetwo"), ("G", "it's"), ("H", "")];
        let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(environment_file(text), expected);
    }
}
