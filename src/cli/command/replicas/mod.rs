//! `replicas`: shows which replicas are lagging, by how much and why, or waits until they are in sync.

pub(crate) mod args;
mod json;
mod run;
mod stored;
mod text;

pub(in crate::cli) use run::replicas;
