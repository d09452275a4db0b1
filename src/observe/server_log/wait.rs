//! Waits for a write to a file with inotify, or sleeps for the timeout if that is unavailable.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::Duration;

use notify::{RecommendedWatcher, RecursiveMode, Watcher as _};

/// Waits for writes to a path, across rotations.
#[derive(Debug)]
pub(super) struct FileWait {
    /// The path, until the first wait. The watch starts late because it costs a wake-up for each line.
    unwatched: Option<PathBuf>,
    /// `None` if inotify is unavailable: the watch limit is reached, or the file system lacks support.
    notifications: Option<(RecommendedWatcher, Receiver<()>)>,
}

impl FileWait {
    /// Creates a waiter for `path`. It watches the parent dir, because rotation replaces the file.
    pub(super) fn of(path: &Path) -> Self {
        Self { unwatched: Some(path.to_owned()), notifications: None }
    }

    /// Waits until the file may have been written, at most `timeout`. Network file systems send no notifications.
    pub(super) fn wait(&mut self, timeout: Duration) {
        if timeout.is_zero() {
            return;
        }
        if let Some(path) = self.unwatched.take() {
            // Earlier writes cause no notification, so return and let the caller read first.
            let watched = watch(&path).inspect_err(|error| {
                tracing::debug!(target: "server_log", %error, "Polling the server log because inotify is unavailable.");
            });
            self.notifications = watched.ok();
            return;
        }
        let notifications = self.notifications.as_ref().map(|(_, notifications)| notifications.recv_timeout(timeout));
        match notifications {
            Some(Ok(()) | Err(RecvTimeoutError::Timeout)) => {}
            Some(Err(RecvTimeoutError::Disconnected)) => {
                self.notifications = None;
                std::thread::sleep(timeout);
            }
            None => std::thread::sleep(timeout),
        }
    }
}

fn watch(path: &Path) -> notify::Result<(RecommendedWatcher, Receiver<()>)> {
    let name = path.file_name().unwrap_or_default().to_owned();
    let dir = match path.parent() {
        Some(dir) if !dir.as_os_str().is_empty() => dir,
        _ => Path::new("."),
    };
    // One pending notification is enough, because the caller reads all new data.
    let (sender, receiver) = sync_channel(1);
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
        let is_of_it = event.is_ok_and(|event| {
            let mut paths = event.paths.iter();
            !event.kind.is_access() && paths.any(|path| path.file_name() == Some(&name))
        });
        if is_of_it {
            let _ = sender.try_send(());
        }
    })?;
    watcher.watch(dir, RecursiveMode::NonRecursive)?;
    Ok((watcher, receiver))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_mins(10);

    #[test]
    fn a_write_or_a_new_file_ends_the_wait() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("server.log");
        std::fs::write(&path, "a").unwrap();
        let mut wait = FileWait::of(&path);
        wait.wait(Duration::ZERO);
        assert!(wait.notifications.is_none(), "the watch starts with the first wait");
        wait.wait(LONG);
        assert!(wait.notifications.is_some(), "inotify is unavailable");
        std::fs::write(&path, "ab").unwrap();
        wait.wait(LONG);
        std::fs::rename(&path, tmp.path().join("server.log.1")).unwrap();
        std::fs::write(&path, "c").unwrap();
        wait.wait(LONG);
        // A write to another file does not end the wait, so it times out.
        while wait.notifications.as_ref().is_some_and(|(_, notifications)| notifications.try_recv().is_ok()) {}
        std::fs::write(tmp.path().join("other"), "a").unwrap();
        wait.wait(Duration::from_millis(1));
    }

    #[test]
    fn the_wait_times_out_without_inotify() {
        let mut wait = FileWait::of(Path::new("/nowhere/at/all"));
        wait.wait(LONG);
        assert!(wait.notifications.is_none());
        wait.wait(Duration::from_millis(1));
    }
}
