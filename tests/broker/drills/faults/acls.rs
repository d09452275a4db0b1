//! ACLs that hide topics from the operator's login. The applications are super users.

use std::fs;

use super::Scene;

const LOGIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const GUEST_PORT: u16 = 9291;

impl Scene {
    /// Gives the stopped victim an authorizer, and a listener for the user `guest`.
    pub(super) fn use_authorizer(&mut self) {
        let node = self.cluster.node(self.victim);
        node.add_listener("SASL_PLAINTEXT", GUEST_PORT);
        node.set("sasl.enabled.mechanisms", "PLAIN");
        let users = format!("{LOGIN_MODULE} user_guest=\"guest-secret\";");
        node.set("listener.name.sasl_plaintext.plain.sasl.jaas.config", &users);
        node.set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        node.set("super.users", "User:ANONYMOUS");
    }

    /// Lets `guest` do everything, except see one topic. Without these ACLs, `guest` sees nothing.
    pub(super) fn deny_one_topic(&mut self) {
        let topic = *self.random.pick(&["orders", "audit", "payments"]);
        self.cluster.client().run(&format!("allow-all-but User:guest {topic}"));
        self.faults.push(format!("node {}: guest may see all topics but {topic}", self.victim));
    }

    /// Makes the operator log in as `guest`, until krescue says that topics are hidden.
    pub(super) fn log_in_as_guest(&mut self) {
        let file = self.cluster.folder.join("guest.properties");
        let properties = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
             sasl.jaas.config={LOGIN_MODULE} username=\"guest\" password=\"guest-secret\";\n"
        );
        fs::write(&file, properties).unwrap();
        self.cluster.login = Some(file);
        self.faults.push(format!("node {}: ACLs hide topics from the operator", self.victim));
        self.goals.required_advice.push("hidden_topics");
        self.on_advice(&["hidden_topics"], |scene| scene.cluster.login = None);
    }
}
