//! JAAS files, OAUTHBEARER and the settings of Kerberos.

use test_support::security::{CLIENT_SECRET, MODULES, PASSWORD, login, login_module, oauth};

use super::mock::{ClientFolder, MockBroker, TOKEN, tls, token_endpoint};

const PLAIN: &str = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n";

fn host_with_jaas_file(text: &str) -> ClientFolder {
    let mut host = ClientFolder::new();
    host.write("jaas.conf", text);
    let options = "-Xmx1g -Djava.security.auth.login.config=jaas.conf";
    host.variables.push(("KAFKA_OPTS", options.to_owned()));
    host
}

#[test]
fn the_jaas_file_of_kafka_opts_is_used_unless_the_properties_have_a_login() {
    let [server, client] = ["server-secret", PASSWORD].map(|password| login_module("PLAIN", password));
    let host = host_with_jaas_file(&format!("KafkaServer {{ {server} }};\nKafkaClient {{\n{client}\n}};\n"));
    for (properties, password) in [(PLAIN.to_owned(), PASSWORD), (login("PLAIN", "own-secret"), "own-secret")] {
        let broker = MockBroker::start(None);
        host.ask(&broker, &properties).exits(0);
        assert_eq!(broker.state().logins[0], format!("\0anna\0{password}"));
    }
}

#[test]
fn a_missing_or_broken_jaas_file_is_named() {
    let broker = MockBroker::start(None);
    ClientFolder::new().is_refused(&broker, PLAIN, 2, &["sasl.jaas.config", "KAFKA_OPTS"]);
    let host = host_with_jaas_file("KafkaClient {\n M required password=\"open-secret;\n};");
    host.is_refused(&broker, PLAIN, 2, &["jaas.conf", "line 2"]);
    let host = host_with_jaas_file("KafkaServer { M required password=\"a-secret\"; };");
    host.is_refused(&broker, PLAIN, 2, &["jaas.conf", "no KafkaClient section"]);
}

#[test]
fn one_token_from_the_endpoint_serves_all_connections() {
    let broker = MockBroker::start(None);
    let (url, forms) = token_endpoint(None);
    let options = "scope=\"read write\" extension_pool=\"p1\"";
    ClientFolder::new().ask(&broker, &oauth(&url, CLIENT_SECRET, options)).exits(0);
    assert_eq!(*forms.lock().unwrap(), ["grant_type=client_credentials&scope=read+write"]);
    let logins = &broker.state().logins;
    assert!(logins.len() > 1);
    assert_eq!(logins[1], format!("n,,\x01auth=Bearer {TOKEN}\x01pool=p1\x01\x01"));
}

#[test]
fn the_settings_of_kafka_4_1_and_of_strimzi_get_a_token() {
    let host = ClientFolder::new();
    let (url, _) = token_endpoint(None);
    host.write("token", format!("{TOKEN}\n"));
    let start = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.login.read.timeout.ms=120000\n\
         sasl.jaas.config={MODULES}.oauthbearer.OAuthBearerLoginModule required"
    );
    for rest in [
        format!(
            ";\nsasl.oauthbearer.token.endpoint.url={url}\nsasl.oauthbearer.client.credentials.client.id=anna\n\
             sasl.oauthbearer.client.credentials.client.secret={CLIENT_SECRET}"
        ),
        format!(
            "oauth.token.endpoint.uri=\"{url}\" oauth.client.id=\"anna\" oauth.client.secret=\"{CLIENT_SECRET}\";\n\
             sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"
        ),
        ";\nsasl.oauthbearer.token.endpoint.url=file:token".to_owned(),
    ] {
        let broker = MockBroker::start(None);
        host.ask(&broker, &format!("{start} {rest}")).exits(0);
        assert!(broker.state().logins[0].contains(TOKEN), "{rest}");
    }
}

#[test]
fn the_endpoint_gets_the_secret_only_if_its_certificate_is_trusted() {
    let host = ClientFolder::new();
    let broker = MockBroker::start(None);
    let trust = "ssl.truststore.location=\"trust.jks\" ssl.truststore.password=\"store-secret\"";
    let (url, forms) = token_endpoint(Some(tls("untrusted")));
    host.is_refused(
        &broker,
        &(oauth(&url, CLIENT_SECRET, trust) + "sasl.login.retry.backoff.max.ms=300"),
        1,
        &[&url, "is not trusted"],
    );
    assert!(forms.lock().unwrap().is_empty());
    let (url, _) = token_endpoint(Some(tls("san")));
    host.ask(&broker, &oauth(&url, CLIENT_SECRET, trust)).exits(0);
}

#[test]
fn a_wrong_client_secret_is_reported_and_not_repeated() {
    let broker = MockBroker::start(None);
    let (url, _) = token_endpoint(None);
    let words = ["login_failed", &url, "401", "invalid_client"];
    ClientFolder::new().is_refused(&broker, &oauth(&url, "wrong-secret", ""), 1, &words);
}

#[test]
fn a_java_login_handler_is_named() {
    let settings = oauth("file:token", CLIENT_SECRET, "") + "sasl.login.callback.handler.class=com.example.Handler";
    ClientFolder::new().is_refused(&MockBroker::start(None), &settings, 2, &["com.example.Handler", "kafka-topics.sh"]);
}

#[test]
fn incomplete_kerberos_settings_are_named() {
    let host = ClientFolder::new();
    let broker = MockBroker::start(None);
    for (options, cause) in [
        ("useTicketCache=true", "sasl.kerberos.service.name"),
        ("serviceName=kafka", "useKeyTab=true"),
        ("serviceName=kafka useKeyTab=true keyTab=\"gone.keytab\"", "principal"),
        ("serviceName=kafka useKeyTab=true keyTab=\"gone.keytab\" principal=anna", "gone.keytab"),
    ] {
        let settings = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required {options};"
        );
        host.is_refused(&broker, &settings, 2, &[cause]);
    }
}

/// An empty file of the library's name hides the real one from the dynamic loader.
#[test]
fn only_a_kerberos_login_needs_the_kerberos_library() {
    let mut host = ClientFolder::new();
    let broker = MockBroker::start(None);
    host.write("lib/libgssapi_krb5.so.2", "");
    host.write("krb5.conf", "[libdefaults]\ndns_lookup_kdc = false\n");
    let path = |name: &str| host.folder.path().join(name).display().to_string();
    host.variables = vec![("LD_LIBRARY_PATH", path("lib")), ("KRB5_CONFIG", path("krb5.conf"))];
    host.ask(&broker, &login("PLAIN", PASSWORD)).exits(0);
    let settings = "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n\
        sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true ticketCache=\"none\";";
    host.is_refused(&broker, settings, 1, &["login_failed", "libgssapi_krb5.so.2", "krb5-libs"]);
}
