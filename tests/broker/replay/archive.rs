//! The archive of `redrive replay --broker`, and a disk that is full.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use redrive_topology::model::QueueType::Classic;
use rstest::rstest;

use super::command::{command, directory};
use crate::command::Ended;
use crate::replay_queues::{DLQ, WORK, empty, fill, queues};
use crate::support::Version::V43;
use crate::support::{Vhost, eventually, in_vhost};

const REPLAY: &str = "replay --yes --without-consumers --to queue:orders --rate 1000 --batch 5 --window 5";

/// Writes beyond 8 KiB of a file fail, as they do on a full disk.
fn on_small_disk(command: &Command) -> Command {
    let mut limited = Command::new("bash");
    limited.args(["-c", r#"trap "" XFSZ; ulimit -f 8; exec "$@""#, "-"]);
    limited.arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => limited.env(name, value),
            None => limited.env_remove(name),
        };
    }
    limited.current_dir(command.get_current_dir().unwrap());
    limited
}

/// Counts the archives, then removes the test's files.
fn count_archives(v: &Vhost) -> usize {
    let names = fs::read_dir(directory(v).join("redrive")).unwrap().map(|entry| entry.unwrap().file_name());
    let count = names.filter(|name| name.to_string_lossy().contains(".archive.")).count();
    fs::remove_dir_all(directory(v)).unwrap();
    count
}

#[rstest]
#[case::by_default("", 1)]
#[case::turned_off(" --no-archive", 0)]
#[tokio::test(flavor = "multi_thread")]
async fn result_names_the_archive_only_if_there_is_one(#[case] flag: &str, #[case] archives: usize) {
    in_vhost(V43, "archive-flag", async |v| {
        queues(&v, Classic).await;
        fill(&v, DLQ, 5).await;
        let Ended { code, out, err } = command(&v, &format!("{REPLAY}{flag}")).output().unwrap().into();
        assert_eq!(code, 0, "{out}{err}");
        assert_eq!(out.matches("To restore the originals").count(), archives, "{out}");
        assert_eq!(count_archives(&v), archives);
        assert_eq!(empty(&v, WORK).await, [0, 1, 2, 3, 4]);
    })
    .await;
}

#[rstest]
#[case::for_the_archive("", "the archive")]
#[case::for_the_audit_records(" --no-archive", "audit")]
#[tokio::test(flavor = "multi_thread")]
async fn full_disk_stops_the_replay_and_loses_nothing(#[case] flag: &str, #[case] named: &str) {
    in_vhost(V43, "archive-full", async |v| {
        queues(&v, Classic).await;
        fill(&v, DLQ, 100).await;
        let replay = command(&v, &format!("{REPLAY} --deadline 8s{flag}"));
        let Ended { code, out, err } = on_small_disk(&replay).output().unwrap().into();
        let output = out + &err;
        assert!(code != 0 && output.contains(named) && output.contains("too large"), "{code}: {output}");
        assert_eq!(count_archives(&v), 0);
        eventually("the rest is requeued", async || v.ready(WORK).await + v.ready(DLQ).await >= 100).await;
        let moved = empty(&v, WORK).await;
        assert_eq!(moved.is_empty(), flag.is_empty(), "{moved:?}");
        let kept = BTreeSet::from_iter(moved.into_iter().chain(empty(&v, DLQ).await));
        assert_eq!(kept, BTreeSet::from_iter(0..100));
    })
    .await;
}
