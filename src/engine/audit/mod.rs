//! Writes and reads the audit log, which records every change and every refusal.

pub(crate) mod audit_file;
pub(in crate::engine) mod job_audit;
