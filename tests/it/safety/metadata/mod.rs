//! Preflight and verify check the KRaft metadata log.
