//! Offers the broker's own login, and changes to it when the operator asks.

use std::sync::Arc;

use super::Dashboard;
use super::workers::advice::error_text;
use super::workers::inspect::Purpose;
use super::workers::message::Message;
use crate::dashboard::event::Event;
use crate::dashboard::state::login::BrokerLogin;
use crate::dashboard::state::notice::Level;
use crate::host::connection::{broker_identity, login_offer, uses_broker_login};
use crate::present::text::sentence;
use crate::settings::{broker_login, broker_login_ban};
use crate::terms::broker_login::LoginOffer;

impl Dashboard {
    /// Finds out what the login of the broker that was just opened is to this session.
    pub(super) fn find_broker_login(&mut self) {
        let Some(node) = self.candidates.get(self.chosen) else {
            return;
        };
        self.state.view.broker_login = BrokerLogin::Unused(login_offer(&self.context, node));
        if uses_broker_login(&self.context) {
            self.read_broker_login();
        }
    }

    pub(super) fn use_broker_login(&mut self) {
        let refusal = match &self.state.view.broker_login {
            BrokerLogin::Unused(LoginOffer::Connection | LoginOffer::Permissions) => return self.read_broker_login(),
            BrokerLogin::InUse(name) => format!("This session uses the broker's login already, as {name}."),
            BrokerLogin::Unused(LoginOffer::Nothing) if uses_broker_login(&self.context) => {
                return self.read_broker_login();
            }
            BrokerLogin::Unused(LoginOffer::Nothing) => match (broker_login_ban(), &self.context.command_config) {
                (Some(ban), _) => sentence(&ban),
                (None, Some(file)) => format!("This session uses the login in {}.", file.display()),
                (None, None) => "This broker is not known to need a login for its peers.".to_owned(),
            },
        };
        self.tell(Level::Warn, refusal);
    }

    /// Reads the login in a thread, because opening a key store takes time.
    fn read_broker_login(&self) {
        let Some(node) = self.candidates.get(self.chosen).cloned() else {
            return;
        };
        let context = Arc::clone(&self.context);
        let messages = self.messages.clone();
        std::thread::spawn(move || {
            let identity = broker_identity(&context, &node).map_err(|error| error_text(&error));
            // Sending fails only after the dashboard has closed.
            let _ = messages.send(Message::BrokerLogin(identity));
        });
    }

    pub(super) fn on_broker_login(&mut self, identity: Result<Option<String>, String>) {
        let name = match identity {
            Ok(Some(name)) => name,
            Ok(None) => return,
            Err(text) => return self.tell(Level::Error, text),
        };
        self.tell(Level::Note, format!("This session connects with the broker's login, as {name}."));
        self.state.view.broker_login = BrokerLogin::InUse(name);
        if uses_broker_login(&self.context) {
            return;
        }
        broker_login::request();
        // Everything that has asked the cluster without a login asks again.
        if let Some(anonymous) = self.cluster.take() {
            let is_watching = anonymous.is_watching();
            drop(anonymous);
            self.watch_cluster(is_watching);
        }
        self.changes.diagnosis.due = None;
        self.stop_check();
        self.start_inspection(Purpose::Again);
        self.update(Event::HostChanged);
    }
}
