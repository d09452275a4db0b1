//! Takes `--broker-login`, or words the offer to use it.

use std::ffi::OsString;

use super::GlobalArgs;
use crate::cli::output::Console;
use crate::ops::{ErrorCode, OpError};
use crate::settings::{broker_login, broker_login_ban};
use crate::terms::broker_login::{LOGIN_KEY, PURPOSE, general_step, set_step};
use crate::terms::{CommandLine, GlobalOptions};

/// Makes the choice for this process. `words` are the command line, with the program's name first.
pub(in crate::cli) fn choose_login(global: &GlobalArgs, console: Console, words: &[OsString]) -> Result<(), OpError> {
    if !global.broker_login {
        set_step(offer(console, words));
        return Ok(());
    }
    if global.command_config.is_some() {
        return Err(OpError::usage("--broker-login and --command-config name two different logins")
            .hint("Leave out one of them."));
    }
    if let Some(ban) = broker_login_ban() {
        return Err(OpError::refused(ban)
            .code(ErrorCode::ReadOnly)
            .hint("Pass the client properties of your own login with --command-config FILE."));
    }
    broker_login::request();
    Ok(())
}

fn offer(console: Console, words: &[OsString]) -> String {
    if console == Console::Dashboard {
        return format!("To {PURPOSE}, press {LOGIN_KEY} in any pane.");
    }
    // A URL can have a password, and a word that is not UTF-8 would not be printed as it is.
    let arguments = words.iter().skip(1).map(|word| word.to_str().filter(|text| !text.contains("://")));
    let Some(arguments) = arguments.collect::<Option<Vec<&str>>>() else {
        return general_step();
    };
    let flag = GlobalOptions::NONE.broker_login().arguments();
    format!("To {PURPOSE}, run: {}", CommandLine::text_of(flag.iter().map(String::as_str).chain(arguments)))
}
