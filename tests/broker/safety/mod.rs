//! Real brokers confirm the verdicts of krescue.

mod deletion;
mod identity;
mod metadata;
mod splits;
mod startup;
