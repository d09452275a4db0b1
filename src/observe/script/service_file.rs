//! Turns the files of service managers into the shell commands that they stand for.

use std::path::Path;

use super::shell::is_assignment;
use crate::observe::start_command::UNKNOWN;

/// Returns the commands that start the service of `file`.
pub(super) fn commands(file: &Path, text: &str) -> String {
    let first = text.lines().next().unwrap_or_default();
    if first.contains("openrc-run") || first.contains("runscript") {
        let name = file.file_name().unwrap_or_default().display();
        return format!(
            "RC_SVCNAME={name} SVCNAME={name}\n[ -e /etc/conf.d/{name} ] && . /etc/conf.d/{name}\n{text}"
        );
    }
    let is_cron = ["/etc/crontab", "/cron.d/", "/spool/cron/"]
        .iter()
        .any(|it| file.to_string_lossy().contains(it));
    let joined = text.replace("\\\n", " ");
    let lines = joined
        .lines()
        .map(str::trim_start)
        .filter(|it| !it.starts_with('#'));
    let lines: Vec<String> = if is_cron {
        lines
            .map(|it| cron_line(it, !file.to_string_lossy().contains("/spool/")))
            .collect()
    } else if lines
        .clone()
        .any(|it| it.starts_with("[program:") || it == "[Service]")
    {
        return sections(file, &joined);
    } else if file.extension().is_some_and(|it| it == "conf") {
        // Upstart
        let assignment = |line: &str| {
            line.split_once(' ')
                .filter(|it| it.0 == "env")
                .map(|it| format!("export {}", it.1))
        };
        let (settings, others): (Vec<_>, Vec<_>) =
            lines.partition(|it| assignment(it).is_some() || it.starts_with("chdir"));
        settings
            .into_iter()
            .chain(others)
            .map(|it| assignment(it).unwrap_or_else(|| it.to_owned()))
            .collect()
    } else {
        return text.to_owned();
    };
    lines.join("\n")
}

/// Each job has a shell of its own, in the user's home directory.
fn cron_line(line: &str, has_user: bool) -> String {
    if let Some((name, value)) = line.split_once('=').filter(|_| is_assignment(line)) {
        return format!("export {name}='{}'", value.trim_matches(['"', '\'']));
    }
    let fields = if line.starts_with('@') { 1 } else { 5 } + usize::from(has_user);
    let command = (0..fields).fold(line, |rest, _| {
        rest.trim_start_matches(|c: char| !c.is_whitespace())
            .trim_start()
    });
    format!("(cd; {command}\n)")
}

/// Converts the programs of supervisord, or a user's systemd unit. Their settings can be in any order.
fn sections(file: &Path, text: &str) -> String {
    // In a user's unit, `%h` is the home directory.
    let home = format!("{}/", file.ancestors().nth(4).unwrap_or(file).display());
    let mut script = Vec::new();
    for section in text.replace("%h/", &home).split("\n[") {
        // In supervisord's files, an indented line continues a value.
        let section = if section.contains("\ncommand") {
            section.replace("\n ", " ").replace("\n\t", " ")
        } else {
            section.to_owned()
        };
        let (mut settings, mut commands) = (vec!["(".to_owned()], Vec::new());
        for (key, value) in section.lines().filter_map(|it| it.split_once('=')) {
            let value = value
                .replace("%(", "%\\(")
                .replace(")s", "\\)s")
                .replace('%', &UNKNOWN.to_string());
            match key.trim() {
                "command" | "ExecStart" => commands.push(value),
                "directory" | "WorkingDirectory" => settings.push(format!("cd {value}")),
                "environment" | "Environment" | "EnvironmentFile" => {
                    settings.push(format!("export {UNKNOWN}"))
                }
                _ => {}
            }
        }
        script.extend([settings, commands, vec![")".to_owned()]].concat());
    }
    script.join("\n")
}
