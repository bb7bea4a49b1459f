//! Backups of a stream. Copies of its files keep its creation time, like the snapshots of older servers.

use std::path::Path;
use std::process::Command;

use futures::StreamExt;
use serde_json::{Value, json};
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

    /// Unpacks the files of several streams, and waits for one of them.
    pub async fn load_streams(&self, archive: &str, stream: &str) {
        self.while_stopped(stream, |directory| {
            let streams = directory.parent().unwrap();
            std::fs::create_dir_all(streams).unwrap();
            assert!(
                Command::new("tar").args(["-xzf", archive, "-C"]).arg(streams).status().unwrap().success()
            );
        })
        .await;
    }

    pub async fn replace_by_snapshot(&self, stream: &str) {
        let mut delivered = self.client.subscribe("snapshot").await.unwrap();
        let snapshot =
            self.api(&format!("STREAM.SNAPSHOT.{stream}"), json!({"deliver_subject": "snapshot"})).await;
        let mut content = Vec::new();
        while let Some(chunk) = delivered.next().await.filter(|chunk| !chunk.payload.is_empty()) {
            content.extend(chunk.payload);
            if let Some(reply) = chunk.reply {
                self.client.publish(reply, "".into()).await.unwrap();
            }
        }
        self.delete_stream(stream).await;
        let request = json!({"config": snapshot["config"], "state": snapshot["state"]});
        let restore = self.api(&format!("STREAM.RESTORE.{stream}"), request).await;
        for chunk in [content, Vec::new()] {
            let subject = restore["deliver_subject"].as_str().unwrap().to_owned();
            self.client.request(subject, chunk.into()).await.unwrap();
        }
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
