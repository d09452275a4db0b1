//! JAAS configurations: the value of `sasl.jaas.config`, and the sections of a JAAS file.
//!
//! ```text
//! KafkaClient {
//!     org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";
//! };
//! ```
//!
//! No message quotes the text, because it contains the password.

use std::iter::Peekable;
use std::str::Chars;

use super::keys::Secret;
use crate::format::properties::{Properties, Property};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SaslLogin {
    /// The user name, or the id of a delegation token.
    pub username: String,
    /// The password, or the HMAC of a delegation token.
    pub password: Secret,
    /// Whether it is a delegation token (`tokenauth="true"`, SCRAM only).
    pub is_delegation_token: bool,
}

impl SaslLogin {
    /// Returns the credentials among the options of a PLAIN or SCRAM module.
    pub(super) fn from_module(module: &LoginModule) -> Result<Self, String> {
        let option = |name| {
            let value = module.options.get(name);
            value.ok_or_else(|| format!("the {name} option is missing"))
        };
        let token = module.options.get("tokenauth");
        Ok(Self {
            username: option("username")?.to_owned(),
            password: Secret::new(option("password")?),
            is_delegation_token: token.is_some_and(|value| value.eq_ignore_ascii_case("true")),
        })
    }
}

/// A login module with its options. It has no `Debug`, because options are secret.
pub(super) struct LoginModule {
    pub(super) class: String,
    pub(super) options: Properties,
}

#[derive(PartialEq, Eq)]
enum Token {
    /// A word or a quoted string.
    Text(String),
    /// One of `=`, `;`, `{` and `}`.
    Symbol(char),
}

/// Splits text into tokens, and skips Java's comments.
struct Tokens<'a> {
    chars: Peekable<Chars<'a>>,
    /// The characters that are tokens of their own.
    symbols: &'static str,
    line: usize,
    /// Whether a text without quotes was not one word to Java's `StreamTokenizer`.
    lacks_quotes: bool,
}

impl LoginModule {
    /// Parses the value of `sasl.jaas.config`.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let mut tokens = Tokens::new(text, "=;");
        match tokens.next()? {
            Some(Token::Text(class)) => Self::read_after_class(class, &mut tokens),
            _ => Err("expected the class of a login module".to_owned()),
        }
    }

    /// Checks the value of `sasl.jaas.config` by the rules of Kafka, which are stricter than those of [`Self::parse`].
    pub(super) fn parse_like_kafka(text: &str) -> Result<Self, String> {
        const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];
        let module = Self::parse(text)?;
        let mut tokens = Tokens::new(text, "=;");
        let all: Vec<Token> = std::iter::from_fn(|| tokens.next().transpose()).collect::<Result<_, _>>()?;
        if !matches!(all.get(1), Some(Token::Text(flag)) if FLAGS.contains(&flag.to_ascii_lowercase().as_str())) {
            return Err("expected a flag such as required after the class".to_owned());
        }
        if tokens.lacks_quotes {
            return Err("a value that has a special character or starts with a digit needs quotes".to_owned());
        }
        if all.iter().position(|token| *token == Token::Symbol(';')) != Some(all.len() - 1) {
            return Err("expected one login module, with a semicolon at its end".to_owned());
        }
        Ok(module)
    }

    /// Returns the modules of the first of `section_names` that a JAAS file has.
    pub(super) fn parse_file(text: &str, section_names: &[&str]) -> Result<Vec<Self>, String> {
        for name in section_names {
            let mut tokens = Tokens::new(text.trim_start_matches('\u{feff}'), "=;{}");
            match Self::find_section(&mut tokens, name) {
                Ok(Some(modules)) if modules.is_empty() => {
                    return Err(format!("the {name} section has no login module"));
                }
                Ok(Some(modules)) => return Ok(modules),
                Ok(None) => {}
                Err(cause) => return Err(format!("line {}: {cause}", tokens.line)),
            }
        }
        Err(format!("the file has no {} section", section_names.join(" or ")))
    }

    fn find_section(tokens: &mut Tokens<'_>, section_name: &str) -> Result<Option<Vec<Self>>, String> {
        while let Some(name) = tokens.next()? {
            if name == Token::Symbol(';') {
                continue;
            }
            if tokens.next()? != Some(Token::Symbol('{')) {
                return Err(format!("expected a section such as {section_name} {{ ... }};"));
            }
            let mut modules = Vec::new();
            loop {
                match tokens.next()? {
                    Some(Token::Symbol('}')) => break,
                    Some(Token::Text(class)) => modules.push(Self::read_after_class(class, tokens)?),
                    _ => return Err("expected a login module or }".to_owned()),
                }
            }
            if name == Token::Text(section_name.to_owned()) {
                return Ok(Some(modules));
            }
        }
        Ok(None)
    }

    /// Reads the control flag and the options, up to the semicolon.
    fn read_after_class(class: String, tokens: &mut Tokens<'_>) -> Result<Self, String> {
        if !matches!(tokens.next()?, Some(Token::Text(_))) {
            return Err("expected the class of a login module and a flag such as required".to_owned());
        }
        let mut entries = Vec::new();
        loop {
            let key = match tokens.next()? {
                None | Some(Token::Symbol(';')) => break,
                Some(Token::Text(key)) => key,
                Some(Token::Symbol(_)) => return Err("expected an option or a semicolon".to_owned()),
            };
            let (Some(Token::Symbol('=')), Some(Token::Text(value))) = (tokens.next()?, tokens.next()?) else {
                return Err("an option has no value: write each as NAME=\"VALUE\"".to_owned());
            };
            entries.push(Property { key, value, line: 0 });
        }
        let options = Properties { entries };
        Ok(Self { class, options })
    }

    /// Replaces `${NAME}` in the options with a system property, as Java does in a JAAS file.
    pub(super) fn expand_system_properties<'a>(
        &mut self,
        property: impl Fn(&str) -> Option<&'a str>,
    ) -> Result<(), String> {
        for option in &mut self.options.entries {
            let mut expanded = String::new();
            let mut rest = option.value.as_str();
            while let Some((before, opened)) = rest.split_once("${")
                && let Some((name, after)) = opened.split_once('}')
            {
                // `${/}` stands for the file separator.
                let value = if name == "/" { Some("/") } else { property(name) };
                let value = value.ok_or(
                    "an option refers to a system property with ${NAME}, but KAFKA_OPTS has no -DNAME=VALUE for it",
                )?;
                expanded.extend([before, value]);
                rest = after;
            }
            option.value = expanded + rest;
        }
        Ok(())
    }
}

/// Checks whether Java's `StreamTokenizer` reads `text` as one word. A comment may follow a word without a space.
fn is_java_word(text: &str) -> bool {
    let word = text.split("/*").next().unwrap_or(text);
    let is_letter = |c: char| c.is_ascii_alphabetic() || "_$".contains(c) || !c.is_ascii();
    word.starts_with(is_letter) && word.chars().all(|c| is_letter(c) || c.is_ascii_digit() || ".-".contains(c))
}

impl<'a> Tokens<'a> {
    fn new(text: &'a str, symbols: &'static str) -> Self {
        let chars = text.chars().peekable();
        Self { chars, symbols, line: 1, lacks_quotes: false }
    }

    fn next_char(&mut self) -> Option<char> {
        let next = self.chars.next();
        self.line += usize::from(next == Some('\n'));
        next
    }

    fn next(&mut self) -> Result<Option<Token>, String> {
        let symbols = self.symbols;
        while let Some(first) = self.next_char() {
            match first {
                _ if first.is_whitespace() => {}
                '/' if self.chars.next_if_eq(&'/').is_some() => {
                    while self.next_char().is_some_and(|next| next != '\n') {}
                }
                '/' if self.chars.next_if_eq(&'*').is_some() => {
                    while let Some(next) = self.next_char()
                        && !(next == '*' && self.chars.next_if_eq(&'/').is_some())
                    {}
                }
                _ if symbols.contains(first) => return Ok(Some(Token::Symbol(first))),
                '"' | '\'' => return self.read_quoted(first).map(|text| Some(Token::Text(text))),
                _ => {
                    let is_in_word = |c: &char| !c.is_whitespace() && !symbols.contains(*c) && !matches!(c, '"' | '\'');
                    let rest = std::iter::from_fn(|| self.chars.next_if(is_in_word));
                    let word: String = std::iter::once(first).chain(rest).collect();
                    self.lacks_quotes |= !is_java_word(&word);
                    return Ok(Some(Token::Text(word)));
                }
            }
        }
        Ok(None)
    }

    /// Reads up to the closing quote. A line break is an error: a secret from a config provider
    /// often ends with one, and must not be sent with it.
    fn read_quoted(&mut self, quote: char) -> Result<String, String> {
        let mut text = String::new();
        loop {
            match self.chars.next() {
                Some(end) if end == quote => return Ok(text),
                Some('\\') => text.extend(self.read_escape()),
                Some('\n' | '\r') => {
                    return Err("a quoted value has a line break, or its closing quote is missing".to_owned());
                }
                Some(inner) => text.push(inner),
                None => return Err("a closing quote is missing".to_owned()),
            }
        }
    }

    /// Reads what follows a backslash, with the escapes of Java's `StreamTokenizer`.
    fn read_escape(&mut self) -> Option<char> {
        let first = self.next_char()?;
        let Some(mut code) = first.to_digit(8) else {
            let mut controls = "abfnrtv".chars().zip("\x07\x08\x0c\n\r\t\x0b".chars());
            let control = controls.find(|(letter, _)| *letter == first);
            return Some(control.map_or(first, |(_, control)| control));
        };
        // An octal escape is at most `\377`.
        let max_more_digits = if first <= '3' { 2 } else { 1 };
        for _ in 0..max_more_digits {
            if let Some(digit) = self.chars.next_if(|next| next.is_digit(8)) {
                code = code * 8 + digit.to_digit(8)?;
            }
        }
        char::from_u32(code)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(text: &str) -> Result<SaslLogin, String> {
        SaslLogin::from_module(&LoginModule::parse(text)?)
    }

    #[test]
    fn a_login_is_read_with_quotes_and_escapes() {
        let text =
            "o.a.k.ScramLoginModule required\n username=\"al=ice\" password='p\\'w; x\\t\\101//' tokenauth=\"true\" ;";
        let found = login(text).unwrap();
        assert_eq!(found.username, "al=ice");
        assert_eq!(found.password.expose(), "p'w; x\tA//");
        assert!(found.is_delegation_token);
        for text in [
            "",
            "M required;",
            "M required username=\"a\";",
            "M required username=\"a",
            "M required username",
            "M required username=\"a\" password=\"b\n\";",
        ] {
            assert!(login(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_file_gives_its_client_section() {
        let text = "/* KafkaClient { X required; }; */\nKafkaServer { S required password=\"}\"; };\n\
                    KafkaClient { // the operator\n K required useKeyTab=true keyTab=\"${user.home}${/}k\";\n};";
        let mut modules = LoginModule::parse_file(text, &["KafkaClient"]).unwrap();
        assert_eq!(modules.len(), 1);
        assert!(modules[0].expand_system_properties(|_| None).is_err());
        modules[0].expand_system_properties(|_| Some("/root")).unwrap();
        assert_eq!(modules[0].class, "K");
        assert_eq!(modules[0].options.get("keyTab"), Some("/root/k"));
        let error = |text| LoginModule::parse_file(text, &["KafkaClient"]).err().unwrap();
        assert!(error("KafkaServer { S required; };").contains("no KafkaClient section"));
        assert!(error("KafkaClient {\n K required\n a=\"b\n;};").starts_with("line 3: "));
    }
}
