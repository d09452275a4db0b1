//! Compiles a regular expression that was written for Java.

use fancy_regex::{Expr, Regex, RegexBuilder};

/// A match that needs more steps than this is given up.
const BACKTRACKS: usize = 200_000;

/// Returns the expression that works like Java's `Matcher.matches`, or the reason why `pattern` is invalid.
pub(crate) fn whole_match(pattern: &str) -> Result<Regex, String> {
    let detail = |error: fancy_regex::Error| {
        let text = error.to_string();
        text.lines().last().unwrap_or_default().to_owned()
    };
    let pattern = unquote(pattern);
    // Parse it without the wrapping group first, which could balance stray parentheses.
    let tree = Expr::parse_tree(&pattern).map_err(detail)?;
    if tree.expr.has_descendant_or_self(is_foreign) {
        return Err("Java has no subroutine calls and no conditional groups".to_owned());
    }
    RegexBuilder::new(&format!("\\A(?:{pattern})\\z")).backtrack_limit(BACKTRACKS).build().map_err(detail)
}

/// Checks for a construct that Java rejects. Compiling one allocates a bit for every number up to the group that it names.
fn is_foreign(expr: &Expr) -> bool {
    matches!(
        expr,
        Expr::SubroutineCall(_)
            | Expr::BackrefExistsCondition { .. }
            | Expr::BackrefWithRelativeRecursionLevel { .. }
            | Expr::Conditional { .. }
            | Expr::AstNode(..)
    )
}

/// Escapes the text between `\Q` and `\E`, which Java takes literally.
pub(crate) fn unquote(pattern: &str) -> String {
    let mut out = String::new();
    let mut rest = pattern;
    while let Some((before, quoted)) = rest.split_once("\\Q") {
        out.push_str(before);
        let (text, after) = quoted.split_once("\\E").unwrap_or((quoted, ""));
        out.push_str(&fancy_regex::escape(text));
        rest = after;
    }
    out.push_str(rest);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_huge_group_number_is_an_error_in_every_construct() {
        for form in ["\\gN", "\\g<N>", "(?N)", "(?(N)a|b)", "(?(<N>))", "\\k<N>", "\\k<N+0>", "\\N"] {
            let pattern = format!("(a){}", form.replace('N', "8888888888888888"));
            assert!(whole_match(&pattern).is_err(), "{pattern}");
        }
        assert!(whole_match("(a)\\1|\\Q\\g8\\E").unwrap().is_match("\\g8").unwrap());
    }
}
