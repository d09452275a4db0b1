//! Parses systemd's values: the quoted words of a setting, the lines of an environment file, and time spans such as
//! `90`, `15min`, `1min 30s` and `infinity`.
//!
//! `jiff` refuses spans that systemd accepts, such as `90`, `1.5d` and `30s 1min`.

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
pub(in crate::observe) fn parse_environment_file(text: &str) -> Vec<(String, String)> {
    let text = text.replace("\r\n", "\n");
    let mut chars = text.chars().peekable();
    let mut assignments = Vec::new();
    while let Some(first) = chars.find(|c| !c.is_whitespace()) {
        let is_comment = matches!(first, '#' | ';');
        let mut name = String::from(first);
        while let Some(c) = chars.next_if(|c| *c != '\n' && (is_comment || *c != '=')) {
            name.push(c);
        }
        if chars.next() == Some('=') {
            assignments.push((name.trim_end().to_owned(), environment_value(&mut chars)));
        }
    }
    assignments
}

/// Reads a value up to the end of its line. Quotes count only before unquoted text, and may span lines.
fn environment_value(chars: &mut Peekable<Chars<'_>>) -> String {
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

/// Returns a span in ms, rounded down; `None` for no limit (`infinity`, 0) or invalid text.
pub(in crate::observe) fn span_ms(span: &str) -> Option<u64> {
    nonzero_floor(parse_ms(span)?.min(1e15))
}

/// Returns a span in seconds, rounded up; `None` for no limit (`infinity`, 0) or invalid text.
pub fn span_seconds(span: &str) -> Option<u64> {
    let seconds = parse_ms(span)? / 1e3;
    if seconds <= 1e12 { nonzero_floor(seconds.ceil()) } else { None }
}

/// Returns the sum of a span's parts, with or without blanks between them.
fn parse_ms(span: &str) -> Option<f64> {
    let mut sum = 0.0;
    let mut rest = span.trim();
    while !rest.is_empty() {
        let number_end = rest.find(|c: char| !c.is_ascii_digit() && c != '.');
        let (number, after) = rest.split_at(number_end.unwrap_or(rest.len()));
        let number: f64 = number.parse().ok()?;
        let after = after.trim_start();
        let unit_end = after.find(|c: char| !c.is_ascii_alphabetic());
        let (unit, after) = after.split_at(unit_end.unwrap_or(after.len()));
        sum += number
            * match unit {
                "us" | "usec" => 0.001,
                "ms" | "msec" => 1.0,
                "" | "s" | "sec" | "second" | "seconds" => 1e3,
                "m" | "min" | "minute" | "minutes" => 60e3,
                "h" | "hr" | "hour" | "hours" => 3600e3,
                "d" | "day" | "days" => 86_400e3,
                "w" | "week" | "weeks" => 604_800e3,
                _ => return None,
            };
        rest = after.trim_start();
    }
    Some(sum)
}

/// Rounds a non-negative number down. Returns `None` for 0, which means no limit to systemd.
fn nonzero_floor(number: f64) -> Option<u64> {
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a sum of parsed numbers without a sign; a cast of a larger one saturates"
    )]
    let floor = number as u64;
    (floor > 0).then_some(floor)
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
        assert_eq!(parse_environment_file(text), expected);
    }

    #[test]
    fn spans_are_read_as_systemd_reads_them() {
        for (text, seconds) in [
            ("90", Some(90)),
            ("5min 20s", Some(320)),
            ("1h", Some(3600)),
            ("1.5m", Some(90)),
            ("infinity", None),
            ("0", None),
            ("", None),
            ("5 parsecs", None),
        ] {
            assert_eq!(span_seconds(text), seconds, "{text}");
        }
    }

    #[test]
    fn times_are_read_as_systemd_writes_them() {
        for (text, ms) in [
            ("15min", Some(900_000)),
            ("1min 30s", Some(90_000)),
            ("90", Some(90_000)),
            ("2h", Some(7_200_000)),
            ("1.5h", Some(5_400_000)),
            ("infinity", None),
            ("0", None),
            ("", None),
            ("5 parsecs", None),
        ] {
            assert_eq!(span_ms(text), ms, "{text}");
        }
    }

    #[test]
    fn both_take_parts_without_blanks_and_all_units() {
        assert_eq!(span_ms("1min30s"), Some(90_000));
        assert_eq!(span_ms("1001ms"), Some(1001));
        assert_eq!(span_seconds("1500000us"), Some(2));
        assert_eq!(span_seconds("1w"), Some(604_800));
    }
}
