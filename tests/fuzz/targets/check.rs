//! Runs under libFuzzer the check that `KRESCUE_FUZZ` names.

#![no_main]

#[path = "../checks/mod.rs"]
mod checks;
#[path = "../../it/support/memory_dir.rs"]
mod memory_dir;

use std::sync::LazyLock;

static CHECK: LazyLock<fn(&[u8])> = LazyLock::new(|| {
    let name = std::env::var("KRESCUE_FUZZ").unwrap_or_default();
    let Some((_, check)) = checks::CHECKS.iter().find(|(known, _)| *known == name) else {
        let names = checks::CHECKS.map(|(name, _)| name).join(", ");
        eprintln!("KRESCUE_FUZZ must be one of {names}");
        std::process::exit(2);
    };
    *check
});

libfuzzer_sys::fuzz_target!(init: LazyLock::force(&CHECK), |bytes: &[u8]| CHECK(bytes));
