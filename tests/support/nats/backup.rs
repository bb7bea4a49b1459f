//! Copies of a stream's files. They keep its creation time, like the snapshots of older servers.

use std::path::Path;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use super::{Nats, eventually};

pub struct StreamBackup {
    stream: String,
    files: TempDir,
}

fn copy_directory(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-R").arg(from.join(".")).arg(to).status().unwrap().success());
}

impl Nats {
    pub async fn back_up(&self, stream: &str) -> StreamBackup {
        let files = TempDir::new().unwrap();
        self.while_stopped(stream, |directory| copy_directory(directory, files.path())).await;
        StreamBackup { stream: stream.to_owned(), files }
    }

    pub async fn restore(&self, backup: &StreamBackup) {
        self.while_stopped(&backup.stream, |directory| {
            std::fs::remove_dir_all(directory).unwrap();
            copy_directory(backup.files.path(), directory);
        })
        .await;
    }

    async fn while_stopped(&self, stream: &str, use_files: impl FnOnce(&Path)) {
        self.server.stop();
        use_files(&self.server.stream_directory(stream));
        self.server.restart().await;
        eventually("the server answers", async || {
            self.try_api(&format!("STREAM.INFO.{stream}"), Value::Null)
                .await
                .map_err(|error| error.to_string())
        })
        .await;
    }
}
