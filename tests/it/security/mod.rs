//! Connections with the client properties that operators have. `tests/broker/logins` repeats them with real brokers.

mod broker_layouts;
mod broker_login;
mod certificates;
mod chains;
mod logins;
mod mock;
mod providers;
mod reconnect;
mod stores;
mod token_retries;
