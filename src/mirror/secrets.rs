//! Masks secret settings so that they are never shown, stored or exported.

/// Returns the property with its value masked if the key or the value suggests a secret.
pub(super) fn masked((key, value): (String, String)) -> (String, String) {
    const SECRET: [&str; 7] = [
        "password",
        "passphrase",
        "jaas",
        "secret",
        "token",
        "credential",
        "user.info",
    ];
    let (name, text) = (key.to_ascii_lowercase(), value.to_ascii_lowercase());
    // A JAAS entry that has lost a backslash continues under another key.
    let is_named = |word: &&str| name.contains(word) || text.contains(&format!("{word}="));
    let is_key = name.ends_with("key") || name.contains("keystore.key");
    if is_key || text.starts_with('"') && text.ends_with(';') || SECRET.iter().any(is_named) {
        return (key, "[hidden]".to_owned());
    }
    (key, value)
}
