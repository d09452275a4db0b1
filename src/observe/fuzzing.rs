//! Entry points for fuzzers into the private parsers of this layer. None of them opens a file or a connection.

use super::unit::syntax::{parse_environment_file, split_words};
use super::{ScriptStarts, metrics};
use crate::client::http::HttpResponse;

/// Reads a shell script, and returns how many different commands in it start a broker.
pub fn shell_script(text: &str) -> usize {
    ScriptStarts::of_text(text).commands.len()
}

/// Parses `text` as a setting of a systemd unit and as an environment file. Returns the words and the variables' names.
pub fn unit_words(text: &str) -> Vec<String> {
    let names = parse_environment_file(text).into_iter().map(|(name, _)| name);
    names.chain(split_words(text)).collect()
}

/// Parses the response of a metrics agent, with or without its HTTP header. Returns whether it is Jolokia's.
pub fn metrics(bytes: &[u8]) -> bool {
    // `true`: the connection is closed, so no more bytes will come. Only a panic of a parser matters here.
    let response = HttpResponse::parse(bytes, true).ok().flatten().filter(|response| response.status == 200);
    let body = response.map_or_else(|| bytes.to_vec(), |response| response.body);
    metrics::parse_prometheus(&String::from_utf8_lossy(&body));
    metrics::parse_jolokia(&body).is_ok()
}
