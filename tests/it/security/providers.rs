//! Config providers in the properties of clients, brokers and MirrorMaker 2.

use test_support::security::{PASSWORD, PROVIDERS, login};

use super::mock::{ClientFolder, MockBroker};

fn host() -> ClientFolder {
    let mut host = ClientFolder::new();
    host.write("values", format!("password={PASSWORD}\nwide=пароль-secret\ndirs=data\nsize=1048576\n"));
    host.write("mount/password", PASSWORD);
    host.variables.push(("PASSWORD", PASSWORD.to_owned()));
    host
}

#[test]
fn the_value_of_a_provider_is_the_password() {
    let host = host();
    for (written, sent) in [
        ("${file:values:password}", PASSWORD),
        ("${dir:mount:password}", PASSWORD),
        ("${env:PASSWORD}", PASSWORD),
        ("${file:values:wide}", "пароль-secret"),
        ("${a}${?:b}${env:PASSWORD}${", "${a}${?:b}login-secret${"),
    ] {
        let broker = MockBroker::start(None);
        let unused = "schema.registry.url=${vault:kafka:url}\n";
        host.ask(&broker, &format!("{PROVIDERS}{unused}{}", login("PLAIN", written))).exits(0);
        assert_eq!(broker.state().logins[0], format!("\0anna\0{sent}"));
    }
}

#[test]
fn a_placeholder_is_never_sent() {
    let host = host();
    let broker = MockBroker::start(None);
    let plugin = "config.providers=vault\nconfig.providers.vault.class=com.example.Vault";
    for (written, more, cause) in [
        ("${vault:kafka:password}", "", "vault"),
        ("${vault:kafka:password}", plugin, "com.example.Vault"),
        ("${file:gone:password}", "", "gone"),
        ("${file:values:other}", "", "no key other"),
        ("${dir:mount:../values}", "", "no key"),
        ("${env:UNSET}", "", "UNSET"),
        ("${env:UNSET:-default-secret}", "", "without a path or a default"),
        ("${env:PASSWORD}", "config.providers.env.param.allowlist.pattern=PASS", "allowlist.pattern"),
        ("${file:values:password}", "config.providers.file.param.allowed.paths=/etc/kafka", "allowed.paths"),
    ] {
        let settings = format!("{PROVIDERS}{more}\n{}", login("PLAIN", written));
        host.is_refused(&broker, &settings, 2, &["bad_setting", "sasl.jaas.config", "client.properties line", cause]);
    }
    assert!(broker.state().logins.is_empty());
}

#[test]
fn mirror_makers_file_has_providers_too() {
    let host = host();
    let broker = MockBroker::start(None);
    let settings = login("PLAIN", "${file:values:password}");
    host.write("mm2.properties", format!("clusters=a,b\n{PROVIDERS}{settings}"));
    let port = broker.port;
    host.run(&format!("--log-dirs data mirror facts --mm2 mm2.properties --cluster a=localhost:{port}"));
    assert_eq!(broker.state().logins[0], format!("\0anna\0{PASSWORD}"));
}

#[test]
fn a_brokers_settings_may_come_from_providers() {
    let mut host = host();
    let broker = MockBroker::start(None);
    host.variables.push(("PORT", broker.port.to_string()));
    let settings = "log.dirs=${file:values:dirs}\nlog.segment.bytes=${file:values:size}\n\
        listeners=PLAINTEXT://localhost:${env:PORT}\nssl.key.password=${vault:kafka:password}\n";
    host.write("server.properties", format!("{PROVIDERS}{settings}"));
    host.run("--config server.properties replicas").exits(0);
    assert!(!broker.state().requests.is_empty());
    let scan = host.run("--config server.properties --kafka-version 4.4.0 scan --json");
    assert!(!scan.out.contains("${") && scan.summary()["error"].is_null(), "{scan:?}");
}

#[test]
fn a_brokers_setting_without_a_usable_value_is_an_error() {
    let host = host();
    for (line, exit, cause) in [
        ("log.segment.bytes=${vault:kafka:size}", 2, "provider \"vault\""),
        ("log.segment.bytes=${file:values:password}", 2, "expected a whole number"),
        ("log.dirs=${env:UNSET}", 1, "config provider"),
    ] {
        let settings = format!("{PROVIDERS}listeners=PLAINTEXT://127.0.0.1:0\nlog.dirs=data\n{line}\n");
        host.write("server.properties", settings);
        let ran = host.run("--config server.properties --kafka-version 4.4.0 scan");
        let err = ran.exits(exit).err;
        assert!(err.contains(cause), "{err}");
    }
}
