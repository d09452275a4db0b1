//! Runs under libFuzzer the check that `KRESCUE_FUZZ` names.

#![no_main]

use std::sync::LazyLock;

use test_support::fuzz::CHECKS;

static CHECK: LazyLock<fn(&[u8])> = LazyLock::new(|| {
    let name = std::env::var("KRESCUE_FUZZ").unwrap_or_default();
    let Some((_, check)) = CHECKS.iter().find(|(known, _)| *known == name) else {
        let names = CHECKS.map(|(name, _)| name).join(", ");
        eprintln!("KRESCUE_FUZZ must be one of {names}");
        std::process::exit(2);
    };
    *check
});

libfuzzer_sys::fuzz_target!(init: LazyLock::force(&CHECK), |bytes: &[u8]| CHECK(bytes));
