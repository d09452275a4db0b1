//! Splits a shell script into commands, and finds the blocks around them.

use std::rc::Rc;

/// The deepest nesting of blocks that is read.
const MAX_NESTING: usize = 16;
/// Longer operators come before their prefixes.
const OPERATORS: [&str; 10] = ["&&", "||", ";;", ";&", ";", "\n", "&", "|", "(", ")"];
/// The tokens that end a list of commands.
const ENDS: [&str; 11] = [
    "then", "elif", "else", "fi", "do", "done", "esac", "}", ")", ";;", ";&",
];

#[derive(PartialEq)]
pub(super) enum Node {
    /// The words of a command, with their quotes and `$`.
    Command(Vec<String>),
    /// What runs if the command before it succeeds, and what runs otherwise.
    Branch(Vec<Node>, Vec<Node>),
    /// An arm of a `case`.
    Arm(Vec<Node>),
    Loop(Vec<Node>),
    Subshell(Vec<Node>),
    Function(String, Rc<[Node]>),
}

/// Returns the commands of `text`, or `None` if a quote or a block does not end as expected.
pub(super) fn parse(text: &str) -> Option<Vec<Node>> {
    let tokens = tokens(text)?;
    let mut parser = Parser {
        rest: &tokens,
        depth: 0,
    };
    parser.list().filter(|_| parser.rest.is_empty())
}

/// Returns the words and operators of `text`, without comments and the text of here-documents.
pub(super) fn tokens(mut text: &str) -> Option<Vec<String>> {
    let (mut tokens, mut documents) = (Vec::<String>::new(), Vec::new());
    loop {
        text = text.trim_start_matches([' ', '\t', '\r']);
        if text.starts_with('#') {
            text = text.trim_start_matches(|c| c != '\n');
        }
        if let Some(rest) = text.strip_prefix("\\\n") {
            text = rest;
            continue;
        }
        if text.is_empty() {
            return Some(tokens);
        }
        let operator = OPERATORS
            .iter()
            .find(|it| text.starts_with(**it) && !text.starts_with("(("));
        let len = redirection_len(text)
            .or(operator.map(|it| it.len()))
            .or_else(|| word_len(text))?;
        let (token, rest) = text.split_at_checked(len)?;
        text = rest;
        let before = tokens
            .last()
            .map(|it| it.trim_start_matches(char::is_numeric));
        if matches!(before, Some("<<" | "<<-")) {
            documents.push((token.replace(['"', '\'', '\\'], ""), before == Some("<<-")));
        } else if token == "\n" {
            for (end, is_indented) in documents.drain(..) {
                while !text.is_empty() {
                    let line;
                    (line, text) = text.split_once('\n').unwrap_or((text, ""));
                    if line.trim_start_matches(|c| is_indented && c == '\t') == end {
                        break;
                    }
                }
            }
        }
        tokens.push(token.replace("\\\n", ""));
    }
}

/// Returns the length of the operator, such as `2>&`, that `text` starts with.
pub(super) fn redirection_len(text: &str) -> Option<usize> {
    let rest = text.trim_start_matches(char::is_numeric);
    let operators = [
        "<<<", "<<-", "&>>", "<<", ">>", "&>", ">&", "<&", ">|", "<", ">",
    ];
    let after = operators.iter().find_map(|it| rest.strip_prefix(it))?;
    (!after.starts_with('(')).then_some(text.len() - after.len())
}

fn word_len(text: &str) -> Option<usize> {
    let (mut quote, mut at) = (None, 0);
    while let Some(rest) = text.get(at..)
        && let Some(c) = rest.chars().next()
    {
        at += match (quote, c, bracketed(rest)) {
            _ if quote == Some(c) => {
                quote = None;
                1
            }
            (Some('\''), ..) => c.len_utf8(),
            (_, '\\', _) => rest.chars().take(2).map(char::len_utf8).sum(),
            (_, '$', Some(inner)) | (None, '=' | '<' | '>', Some(inner)) => inner.len() + 3,
            (None, '(', Some(inner)) if at == 0 => inner.len() + 4,
            (None, '"' | '\'' | '`', _) => {
                quote = Some(c);
                1
            }
            (None, ..) if " \t\r\n;&|()<>".contains(c) => break,
            _ => c.len_utf8(),
        };
    }
    (quote.is_none() && at > 0).then_some(at)
}

/// Returns the text inside the brackets after the first character, as in `$(...)` or `${...}`.
pub(super) fn bracketed(text: &str) -> Option<&str> {
    /// Bounds the search, which is repeated for every bracket that is never closed.
    const MAX_LEN: usize = 4096;
    let (open, close) = match text.as_bytes().get(1)? {
        b'(' => (b'(', b')'),
        b'{' => (b'{', b'}'),
        _ => return None,
    };
    let mut depth = 0;
    let end = text.bytes().skip(1).take(MAX_LEN).position(|c| {
        depth += i32::from(c == open) - i32::from(c == close);
        depth == 0
    })?;
    text.get(2..=end)
}

struct Parser<'a> {
    rest: &'a [String],
    depth: usize,
}

impl<'a> Parser<'a> {
    fn next_if(&mut self, fits: impl Fn(&str) -> bool) -> Option<&'a str> {
        let (token, rest) = self.rest.split_first().filter(|it| fits(it.0))?;
        self.rest = rest;
        Some(token)
    }

    fn take(&mut self, tokens: &[&str]) -> Option<&'a str> {
        self.next_if(|it| tokens.contains(&it))
    }

    fn skip(&mut self, tokens: &[&str]) {
        while self.take(tokens).is_some() {}
    }

    fn until(&mut self, end: &str) -> Option<Vec<Node>> {
        self.list().filter(|_| self.take(&[end]).is_some())
    }

    fn list(&mut self) -> Option<Vec<Node>> {
        let mut nodes = Vec::new();
        loop {
            self.skip(&["\n", ";"]);
            if self
                .rest
                .first()
                .is_none_or(|it| ENDS.contains(&it.as_str()))
            {
                return Some(nodes);
            }
            let mut chain = self.pipeline()?;
            while let Some(operator) = self.take(&["&&", "||"]) {
                chain.push(match operator {
                    "&&" => Node::Branch(self.pipeline()?, Vec::new()),
                    _ => Node::Branch(Vec::new(), self.pipeline()?),
                });
            }
            match self.take(&["&"]) {
                Some(_) => nodes.push(Node::Subshell(chain)),
                None => nodes.extend(chain),
            }
        }
    }

    fn pipeline(&mut self) -> Option<Vec<Node>> {
        let mut parts = vec![self.nested(Self::command)?];
        while self.take(&["|"]).is_some() {
            self.skip(&["&"]);
            parts.push(self.nested(Self::command)?);
        }
        match parts.len() {
            1 => parts.pop(),
            _ => Some(parts.into_iter().map(Node::Subshell).collect()),
        }
    }

    fn nested(&mut self, read: fn(&mut Self) -> Option<Vec<Node>>) -> Option<Vec<Node>> {
        self.depth += 1;
        let nodes = (self.depth <= MAX_NESTING).then(|| read(self))?;
        self.depth -= 1;
        nodes
    }

    fn command(&mut self) -> Option<Vec<Node>> {
        self.skip(&["\n"]);
        let is_function = self.take(&["function"]).is_some();
        if is_function || self.rest.get(1..3).is_some_and(|it| it == ["(", ")"]) {
            let name = self.next_if(|_| true)?.to_owned();
            self.skip(&["(", ")"]);
            return Some(vec![Node::Function(
                name,
                self.nested(Self::command)?.into(),
            )]);
        }
        let is_for = matches!(self.rest.first()?.as_str(), "for" | "select");
        let mut nodes = match self.take(&["{", "(", "if", "case", "while", "until"]) {
            Some("{") => self.until("}")?,
            Some("(") => vec![Node::Subshell(self.until(")")?)],
            Some("if") => self.conditional()?,
            Some("case") => self.arms()?,
            None if !is_for => return Some(vec![self.words()?]),
            _ => {
                let mut body = Vec::from_iter(is_for.then(|| self.words()).flatten());
                body.extend(self.until("do")?);
                body.extend(self.until("done")?);
                vec![Node::Loop(body)]
            }
        };
        if self
            .rest
            .first()
            .is_some_and(|it| redirection_len(it).is_some())
        {
            nodes.extend(self.words());
        }
        Some(nodes)
    }

    fn words(&mut self) -> Option<Node> {
        let (mut words, mut is_test) = (Vec::new(), false);
        while let Some(word) = self.next_if(|it| is_test || !OPERATORS.contains(&it)) {
            is_test = word == "[[" || is_test && word != "]]";
            words.push(word.to_owned());
        }
        (!words.is_empty() && !is_test).then_some(Node::Command(words))
    }

    fn conditional(&mut self) -> Option<Vec<Node>> {
        let (mut nodes, then) = (self.until("then")?, self.list()?);
        let otherwise = match self.take(&["elif", "else", "fi"])? {
            "elif" => self.nested(Self::conditional)?,
            "else" => self.until("fi")?,
            _ => Vec::new(),
        };
        nodes.push(Node::Branch(then, otherwise));
        Some(nodes)
    }

    fn arms(&mut self) -> Option<Vec<Node>> {
        let mut arms = Vec::new();
        while self.take(&["esac"]).is_none() {
            while self.next_if(|_| true)? != ")" {}
            arms.push(Node::Arm(self.list()?));
            self.skip(&[";;", ";&", "\n"]);
        }
        Some(arms)
    }
}
