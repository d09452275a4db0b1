//! A token endpoint that fails for a while, or sends interim responses.

use test_support::security::{CLIENT_SECRET, oauth};

use super::mock::{ClientFolder, MockBroker, TOKEN, scripted_endpoint};

/// Settings with which only a permanent failure ends the attempts.
const PATIENT: &str = "sasl.login.retry.backoff.ms=1\nsasl.login.retry.backoff.max.ms=600000";

fn response(status: u16, body: &str) -> String {
    format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

fn settings(url: &str, more: &str) -> String {
    oauth(url, CLIENT_SECRET, "") + more
}

#[test]
fn a_temporary_failure_is_retried() {
    let statuses = [408, 429, 500, 502, 503, 504, 200].map(|status| response(status, ""));
    let cut_off = ["", "HTTP/1.1 200 X\r\nContent-Length: 9\r\n\r\n{"].map(str::to_owned);
    let (url, forms) = scripted_endpoint([&statuses[..], &cut_off].concat());
    ClientFolder::new().ask(&MockBroker::start(None), &settings(&url, PATIENT)).exits(0);
    assert_eq!(forms.lock().unwrap().len(), 10);
}

#[test]
fn kafkas_defaults_retry() {
    let (url, forms) = scripted_endpoint(vec![response(503, "")]);
    ClientFolder::new().ask(&MockBroker::start(None), &settings(&url, "")).exits(0);
    assert_eq!(forms.lock().unwrap().len(), 2);
}

#[test]
fn a_permanent_failure_is_not_retried() {
    let host = ClientFolder::new();
    let broker = MockBroker::start(None);
    let statuses = [400, 401, 403, 404, 407, 409, 415, 501, 505];
    let failures = statuses.map(|status| (response(status, ""), format!("HTTP status {status}")));
    let no_token = (response(200, "{}"), "no access_token".to_owned());
    for (failure, words) in failures.into_iter().chain([no_token]) {
        let (url, forms) = scripted_endpoint(vec![failure]);
        host.is_refused(&broker, &settings(&url, PATIENT), 1, &["login_failed", &words]);
        assert_eq!(forms.lock().unwrap().len(), 1, "{words}");
    }
}

#[test]
fn the_attempts_end_with_the_longest_backoff() {
    let host = ClientFolder::new();
    let broker = MockBroker::start(None);
    // Attempts start at 0, 100, 300 and 700 ms, or later on a busy machine.
    for (window, counts) in [(0, 1..=1), (700, 1..=4)] {
        let (url, forms) = scripted_endpoint(vec![response(503, ""); 20]);
        let more = format!("sasl.login.retry.backoff.max.ms={window}");
        host.is_refused(&broker, &settings(&url, &more), 1, &["login_failed", "HTTP status 503"]);
        let count = forms.lock().unwrap().len();
        assert!(counts.contains(&count), "{count} attempts in {window} ms");
    }
    let invalid = settings("http://localhost/", "sasl.login.retry.backoff.ms=-1");
    host.is_refused(&broker, &invalid, 2, &["sasl.login.retry.backoff.ms"]);
}

#[test]
fn interim_responses_are_skipped() {
    let interim =
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n";
    let token = response(200, &format!(r#"{{"access_token":"{TOKEN}","expires_in":3600}}"#));
    let (url, forms) = scripted_endpoint(vec![format!("{interim}{token}")]);
    let broker = MockBroker::start(None);
    ClientFolder::new().ask(&broker, &settings(&url, "")).exits(0);
    assert!(broker.state().logins[0].contains(TOKEN));
    assert_eq!(forms.lock().unwrap().len(), 1);
}
