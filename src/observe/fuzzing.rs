//! Entry points for fuzzers into the private parsers of this layer. None of them opens a file or a connection.

use super::Script;
use super::metrics::{http, jolokia, prometheus};
use super::unit::words::{environment_file, split_words};

/// Reads a shell script, and returns how many different commands in it start a broker.
pub fn shell_script(text: &str) -> usize {
    Script::of_text(text).found.len()
}

/// Parses `text` as a setting of a systemd unit and as an environment file. Returns the words and the variables' names.
pub fn unit_words(text: &str) -> Vec<String> {
    let names = environment_file(text).into_iter().map(|(name, _)| name);
    names.chain(split_words(text)).collect()
}

/// Parses the response of a metrics agent, with or without its HTTP header. Returns whether it is Jolokia's.
pub fn metrics(bytes: &[u8]) -> bool {
    let body = http::body(bytes).unwrap_or_else(|_| bytes.to_vec());
    prometheus::parse(&String::from_utf8_lossy(&body));
    jolokia::parse(&body).is_ok()
}
