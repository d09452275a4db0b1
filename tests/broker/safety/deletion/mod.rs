//! Real brokers confirm what retention deletes.
