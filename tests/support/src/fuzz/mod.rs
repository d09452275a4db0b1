//! Invariants that must hold for any input. The fuzz targets and `cargo test` both run them.

mod credentials;
mod decoders;
mod host;
mod input;
mod logs;
mod records;
mod stored;
mod texts;
mod wire;

/// The name of a fuzz target, and its check.
pub type Check = (&'static str, fn(&[u8]));

/// All checks.
pub const CHECKS: [Check; 39] = [
    ("batch_framing", decoders::batch_framing),
    ("record_batch", decoders::record_batch),
    ("control_record", decoders::control_record),
    ("legacy_message", decoders::legacy_message),
    ("compression", decoders::compression),
    ("indexes", decoders::indexes),
    ("producer_snapshot", decoders::producer_snapshot),
    ("checkpoints", decoders::checkpoints),
    ("properties", decoders::properties),
    ("small_files", decoders::small_files),
    ("file_names", decoders::file_names),
    ("metadata_record", decoders::metadata_record),
    ("metadata_image", decoders::metadata_image),
    ("segment_scan", logs::segment_scan),
    ("batch_search", logs::batch_search),
    ("recovery_plan", logs::recovery_plan),
    ("arguments", texts::arguments),
    ("server_log", texts::server_log),
    ("key_store", credentials::key_store),
    ("login_texts", credentials::login_texts),
    ("values", input::values),
    ("command_line", input::command_line),
    ("text_encoding", input::text_encoding),
    ("log_layouts", input::log_layouts),
    ("host_output", input::host_output),
    ("topic_config", input::topic_config),
    ("connect_file", input::connect_file),
    ("frames", wire::frames),
    ("responses", wire::responses),
    ("internal_topics", records::internal_topics),
    ("mirror_records", records::mirror_records),
    ("metadata_backup", stored::metadata_backup),
    ("stored_texts", stored::stored_texts),
    ("pod", host::pod),
    ("shell_script", host::shell_script),
    ("host_files", host::host_files),
    ("metrics", host::metrics),
    ("broker_config", input::broker_config),
    ("name_patterns", input::name_patterns),
];

/// Returns `log` with the checksum of each batch corrected, so that a changed batch reaches the code after that check.
fn sealed(log: &[u8]) -> Vec<u8> {
    let mut log = log.to_vec();
    let mut rest = log.as_mut_slice();
    while let Some(length) = rest.get(8..12) {
        let length = u32::from_be_bytes(length.try_into().unwrap()) as usize + 12;
        if length < 61 || length > rest.len() {
            break;
        }
        let (batch, after) = rest.split_at_mut(length);
        let crc = krescue::testing::format::checksum::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
        rest = after;
    }
    log
}
