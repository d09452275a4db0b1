//! Any sign of tiered storage keeps a cleanup from raising a topic's log start offset.

use std::fs;

use test_support::program::verdicts;

use super::host::{AgedBroker, CONFIG, DIRS_ONLY, FREE_ALL, PAST_RETENTION, topics_deleted_from};

const CACHE: &str = "data2/remote-log-index-cache";

/// Gives `orders` a retention of one day and `more` settings. Returns whether each kind of cleanup deletes from it.
fn deletes_orders(host: &AgedBroker, options: &str, more: &str) -> [bool; 2] {
    host.write("topics", format!("orders retention.ms=86400000,{more}\n"));
    let options = format!("{options} --topic-config topics");
    [PAST_RETENTION, FREE_ALL].map(|command| topics_deleted_from(&host.run(&options, command)).contains("orders"))
}

fn with_index_cache(host: AgedBroker) -> AgedBroker {
    fs::create_dir(host.path(CACHE)).unwrap();
    host
}

#[test]
fn a_topic_without_any_sign_is_cleaned() {
    assert_eq!(deletes_orders(&AgedBroker::new(), DIRS_ONLY, ""), [true; 2]);
}

#[test]
fn the_topic_setting_protects_without_server_properties() {
    let setting = "remote.storage.enable=true";
    assert_eq!(deletes_orders(&AgedBroker::new(), DIRS_ONLY, setting), [false; 2]);
}

#[test]
fn a_topic_that_no_longer_uploads_still_has_remote_segments() {
    let settings = "remote.storage.enable=true,remote.log.copy.disable=true";
    assert_eq!(deletes_orders(&AgedBroker::new(), CONFIG, settings), [false; 2]);
}

#[test]
fn a_confluent_topic_setting_protects() {
    let setting = "confluent.tier.enable=true";
    assert_eq!(deletes_orders(&AgedBroker::new(), CONFIG, setting), [false; 2]);
}

#[test]
fn a_confluent_broker_setting_protects() {
    let host = AgedBroker::new();
    host.configure("confluent.tier.enable=true");
    assert_eq!(deletes_orders(&host, CONFIG, ""), [false; 2]);
}

#[test]
fn a_topic_can_opt_out_of_confluent_tiering() {
    let host = AgedBroker::new();
    host.configure("confluent.tier.enable=true");
    let setting = "confluent.tier.enable=false";
    assert_eq!(deletes_orders(&host, CONFIG, setting), [true; 2]);
}

#[test]
fn the_index_cache_protects_without_server_properties() {
    let host = with_index_cache(AgedBroker::new());
    assert_eq!(deletes_orders(&host, DIRS_ONLY, ""), [false; 2]);
}

#[test]
fn the_broker_setting_protects_a_topic_whose_overrides_are_handwritten() {
    let host = AgedBroker::without_metadata();
    host.configure("remote.log.storage.system.enable=true");
    assert_eq!(deletes_orders(&host, CONFIG, ""), [false; 2]);
}

#[test]
fn complete_settings_show_that_a_topic_on_a_tiered_broker_is_not_tiered() {
    let host = with_index_cache(AgedBroker::new());
    host.configure("remote.log.storage.system.enable=true");
    assert_eq!(deletes_orders(&host, CONFIG, ""), [true; 2]);
}

#[test]
fn segments_reports_the_sign_and_predicts_no_deletion() {
    let host = with_index_cache(AgedBroker::new());
    let ran = host.run(DIRS_ONLY, "segments orders-0 --json").exits(3);
    assert_eq!(verdicts(&ran), ["held not_uploaded"; 2]);
    assert_eq!(ran.kind("retention")[0]["tiered"], true);
    let text = ran.finding("tiered_storage")["text"].to_string();
    assert!(text.contains(CACHE), "{text}");
}

#[test]
fn emptying_the_index_cache_keeps_the_sign() {
    let host = with_index_cache(AgedBroker::new());
    let index = format!("{CACHE}/0_x.index");
    host.write(&index, "cached");
    let command = format!("{DIRS_ONLY} --kafka-version 4.4.0 cleanup --leftovers --apply --yes-to-all");
    let words: Vec<_> = command.split(' ').collect();
    test_support::program::run(&host.path("."), &words).exits(0);
    assert!(!host.path(&index).exists());
    assert_eq!(deletes_orders(&host, DIRS_ONLY, ""), [false; 2]);
}
