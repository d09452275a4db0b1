//! `--broker-login`: the choice, and which of the broker's settings make the login.

use std::fs;

use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::RunOutput;
use test_support::security::{
    CLIENT_SECRET, MODULES, PASSWORD, PROVIDERS, TRUST, inline_pem, key_store, login, login_module,
};

use super::mock::{ClientFolder, MockBroker, TOKEN, tls, tls_with_key, token_endpoint};

const REPLICAS: &str = "--config server.properties replicas --json";
const WITH_LOGIN: &str = "--config server.properties --broker-login replicas --json";

/// Returns the settings of a broker whose peers use the listener INTERNAL of `mock`, and have PLAIN if it has SASL.
pub(super) fn listener(mock: &MockBroker, protocol: &str) -> String {
    format!(
        "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
         listeners=CLIENT://127.0.0.1:1,INTERNAL://127.0.0.1:{0}\nadvertised.listeners=INTERNAL://localhost:{0}\n\
         listener.security.protocol.map=CLIENT:{protocol},INTERNAL:{protocol}\ninter.broker.listener.name=INTERNAL\n\
         sasl.mechanism.inter.broker.protocol=PLAIN\n",
        mock.port
    )
}

pub(super) fn inline_login(password: &str) -> String {
    format!("listener.name.internal.plain.sasl.jaas.config={}\n", login_module("PLAIN", password))
}

/// Returns the distinct SASL tokens that have arrived since the last call.
pub(super) fn logins(mock: &MockBroker) -> Vec<String> {
    let mut all = std::mem::take(&mut mock.state().logins);
    all.dedup();
    all
}

pub(super) fn plain(password: &str) -> [String; 1] {
    [format!("\0anna\0{password}")]
}

/// Writes the broker's configuration, in which `@/` stands for the host's folder.
fn configure(host: &ClientFolder, settings: &str) {
    let place = format!("{}/", host.folder.path().display());
    host.write("server.properties", format!("log.dirs=@/data\n{settings}").replace("@/", &place));
}

fn secured() -> (ClientFolder, MockBroker) {
    let host = ClientFolder::new();
    let mock = MockBroker::start(None);
    configure(&host, &(listener(&mock, "SASL_PLAINTEXT") + &inline_login(PASSWORD)));
    (host, mock)
}

#[track_caller]
fn assert_error(ran: &RunOutput, exit: i32, words: &[&str]) {
    assert!(ran.exit == exit && words.iter().all(|word| ran.err.contains(word)), "{ran:?}");
}

#[test]
fn the_login_is_used_only_by_the_command_that_the_error_prints() {
    let (host, mock) = secured();
    let refused = host.run(REPLICAS).exits(2);
    assert!(logins(&mock).is_empty());
    let (_, words) = refused.err.lines().find_map(|line| line.split_once("run: krescue ")).unwrap();
    assert_eq!(words, format!("--broker-login --log-file debug.log {REPLICAS}"));
    host.run(&words.replace("--log-file debug.log ", "")).exits(0);
    assert_eq!(logins(&mock), plain(PASSWORD));
}

#[test]
fn an_option_overrides_a_variable_and_a_file_overrides_the_setting() {
    let (mut host, mock) = secured();
    let servers = format!("bootstrap.servers=localhost:{}\n", mock.port);
    host.write("own.properties", servers + &login("PLAIN", "own-secret"));
    assert_error(&host.run(&format!("--command-config own.properties {WITH_LOGIN}")), 2, &["two different logins"]);
    host.variables.push(("KRESCUE_BROKER_LOGIN", "true".to_owned()));
    host.run(REPLICAS).exits(0);
    assert_eq!(logins(&mock), plain(PASSWORD));
    host.variables.push(("KRESCUE_COMMAND_CONFIG", "own.properties".to_owned()));
    host.run(REPLICAS).exits(0);
    assert_eq!(logins(&mock), plain("own-secret"));
    host.run(WITH_LOGIN).exits(0);
    assert_eq!(logins(&mock), plain(PASSWORD));
    host.variables.push(("KRESCUE_BROKER_LOGIN", "yes".to_owned()));
    assert_error(&host.run(REPLICAS), 2, &["KRESCUE_BROKER_LOGIN", "true or false"]);
}

#[test]
fn the_policy_forbids_the_option_the_setting_and_the_offer() {
    if !inside() {
        return;
    }
    let (host, mock) = secured();
    mount_tmpfs("/etc".as_ref(), "size=1m");
    fs::create_dir("/etc/krescue").unwrap();
    fs::write("/etc/hosts", "127.0.0.1 localhost\n").unwrap();
    fs::write("/etc/krescue/krescue.properties", "broker.login=true\n").unwrap();
    host.run(REPLICAS).exits(0);
    assert_eq!(logins(&mock), plain(PASSWORD));
    for (policy, cause) in [("forbid_broker_login = true", "policy.toml line 1"), ("forbid", "policy is unknown")] {
        fs::write("/etc/krescue/policy.toml", policy).unwrap();
        assert_error(&host.run(WITH_LOGIN), 4, &[cause]);
        assert!(!host.run(REPLICAS).exits(2).err.contains("--broker-login"));
        assert!(logins(&mock).is_empty());
    }
}

#[test]
fn the_password_goes_to_no_address_outside_the_cluster() {
    let (mut host, mock) = secured();
    let other = MockBroker::start(None);
    let at = |mock: &MockBroker| format!("--bootstrap localhost:{}", mock.port);
    host.run(&format!("{} {WITH_LOGIN}", at(&mock))).exits(0);
    assert_error(&host.run(&format!("{} {WITH_LOGIN}", at(&other))), 4, &["is not sent to localhost"]);
    host.variables.push(("KRESCUE_BROKER_LOGIN", "true".to_owned()));
    host.run(&format!("{} {REPLICAS}", at(&other))).exits(0);
    assert_eq!((logins(&mock), logins(&other)), (plain(PASSWORD).into(), Vec::new()));
}

#[test]
fn a_login_without_the_prefix_of_listener_and_mechanism_is_not_the_brokers() {
    let (host, mock) = secured();
    for prefix in ["", "plain.", "listener.name.internal.", "listener.name.client.plain."] {
        let module = format!("{prefix}sasl.jaas.config={}", login_module("PLAIN", PASSWORD));
        configure(&host, &(listener(&mock, "SASL_PLAINTEXT") + &module));
        assert_error(&host.run(WITH_LOGIN), 2, &["server.properties", "INTERNAL", "sasl.jaas.config", "is not set"]);
    }
    assert!(logins(&mock).is_empty());
}

#[test]
fn a_protocol_names_the_listener_of_the_peers() {
    let (host, mock) = secured();
    let module = inline_login(PASSWORD).replace("internal", "sasl_plaintext");
    let settings = format!(
        "broker.id=1\nlisteners=PLAINTEXT://:1,SASL_PLAINTEXT://:{}\nsecurity.inter.broker.protocol=SASL_PLAINTEXT\n\
         sasl.mechanism.inter.broker.protocol=PLAIN\n{module}",
        mock.port
    );
    configure(&host, &settings);
    host.run(WITH_LOGIN).exits(0);
    assert_eq!(logins(&mock), plain(PASSWORD));
}

#[test]
fn a_provider_reads_files_but_not_the_variables_of_krescue() {
    let (mut host, mock) = secured();
    host.write("values", format!("password={PASSWORD}\n"));
    host.write("mount/password", PASSWORD);
    host.variables.push(("PASSWORD", PASSWORD.to_owned()));
    let run = |written: &str| {
        let unused = "listener.name.client.plain.sasl.jaas.config=${vault:kafka:login}\n";
        configure(&host, &[PROVIDERS, unused, &listener(&mock, "SASL_PLAINTEXT"), &inline_login(written)].concat());
        host.run(WITH_LOGIN)
    };
    for written in ["${file:@/values:password}", "${dir:@/mount:password}"] {
        run(written).exits(0);
        assert_eq!(logins(&mock), plain(PASSWORD));
    }
    assert_error(&run("${env:PASSWORD}"), 2, &["server.properties line", "variable PASSWORD"]);
    assert!(logins(&mock).is_empty());
}

#[test]
fn the_listeners_stores_override_the_general_ones() {
    let host = ClientFolder::new();
    let mock = MockBroker::start(Some(tls_with_key("cn", "server-cn.pem", true)));
    let absolute = |settings: &str| settings.replace(".location=", ".location=@/");
    let prefixed = |settings: &str| absolute(settings).replace("ssl.key", "listener.name.internal.ssl.key");
    let general = [listener(&mock, "SSL"), absolute(TRUST), "ssl.client.auth=required\n".to_owned()].concat();
    let stranger = absolute(&key_store("client-stranger.p12"));
    for (stores, exit) in [
        (absolute(&key_store("client.p12")), 0),
        (stranger.clone() + &prefixed(&key_store("client.jks")), 0),
        (inline_pem(), 0),
        (stranger, 1),
        (absolute(&key_store("gone.p12")), 2),
        ("listener.name.internal.ssl.engine.factory.class=com.example.Keys".to_owned(), 2),
    ] {
        configure(&host, &format!("{general}{stores}"));
        host.run(WITH_LOGIN).exits(exit);
    }
}

#[test]
fn the_advertised_name_is_checked_unless_the_broker_does_not_check_it() {
    let host = ClientFolder::new();
    let mock = MockBroker::start(Some(tls("wrong-san")));
    let trust = TRUST.replace(".location=", ".location=@/");
    let settings = [listener(&mock, "SASL_SSL"), trust, inline_login(PASSWORD)].concat();
    configure(&host, &settings);
    assert_error(&host.run(WITH_LOGIN), 1, &["tls_failed", "localhost"]);
    assert!(logins(&mock).is_empty());
    configure(&host, &format!("{settings}listener.name.internal.ssl.endpoint.identification.algorithm=\n"));
    host.run(WITH_LOGIN).exits(0);
    assert_eq!(logins(&mock), plain(PASSWORD));
}

#[test]
fn the_brokers_oauth_client_gets_the_token() {
    let (host, mock) = secured();
    let (url, _) = token_endpoint(None);
    let oauth = format!(
        "sasl.mechanism.inter.broker.protocol=OAUTHBEARER\nsasl.login.read.timeout.ms=120000\n\
         listener.name.internal.sasl.oauthbearer.token.endpoint.url={url}\n\
         listener.name.internal.oauthbearer.sasl.jaas.config={MODULES}.oauthbearer.OAuthBearerLoginModule required \
         clientId=\"anna\" clientSecret=\"{CLIENT_SECRET}\";"
    );
    configure(&host, &(listener(&mock, "SASL_PLAINTEXT") + &oauth));
    host.run(WITH_LOGIN).exits(0);
    assert_eq!(logins(&mock), [format!("n,,\x01auth=Bearer {TOKEN}\x01\x01")]);
}

#[test]
fn the_dashboard_keeps_its_offer_until_the_login_can_be_read() {
    let (host, mock) = secured();
    let settings = [PROVIDERS, &listener(&mock, "SASL_PLAINTEXT"), &inline_login("${dir:@/mount:password}")].concat();
    configure(&host, &settings);
    let words = ["--config", "server.properties"];
    let mut terminal = test_support::program::open_terminal(&words, host.folder.path(), (120, 30));
    terminal.see("READ-ONLY");
    terminal.type_keys("5");
    terminal.see("Press L");
    terminal.type_keys("L");
    let screen = terminal.see("annot use the login");
    assert!(screen.contains("Press L") && logins(&mock).is_empty(), "{screen}");
    host.write("mount/password", PASSWORD);
    terminal.type_keys("L");
    let screen = terminal.see("live, ");
    assert!(screen.lines().next().unwrap().contains("as anna") && !screen.contains("Press L"), "{screen}");
    assert_eq!(logins(&mock), plain(PASSWORD));
}
