//! What the operator decides about a salvage, in either front end.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::TransactionOutcome;
use crate::terms::Offset;

/// The operator's choices for a salvage.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct SalvageChoices {
    pub(crate) from: Option<PathBuf>,
    pub(crate) no_other_copy: bool,
    pub(crate) accepts_large_correction: bool,
    pub(crate) keeps_ambiguous: bool,
    pub(crate) drops_ambiguous: bool,
    pub(crate) transactions: BTreeMap<Offset, TransactionOutcome>,
}

/// Parses `1500=commit`.
pub(crate) fn parse_transaction(text: &str) -> Result<(Offset, TransactionOutcome), String> {
    let error = || "expected the transaction's first offset and commit or abort, such as 1500=commit".to_owned();
    let (offset, outcome) = text.split_once('=').ok_or_else(error)?;
    let offset = offset.trim().parse::<i64>().ok().filter(|offset| *offset >= 0).ok_or_else(error)?;
    let outcome = match outcome.trim().to_ascii_lowercase().as_str() {
        "commit" => TransactionOutcome::Commit,
        "abort" => TransactionOutcome::Abort,
        _ => return Err(error()),
    };
    Ok((Offset(offset), outcome))
}
