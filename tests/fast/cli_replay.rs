//! `redrive replay --print`: each flag has its field, and a flag that can't be used is explained.

use rstest::rstest;

use crate::cli::{assert_golden, redrive, redrive_with};
use crate::command::Ended;

const WHY: [&str; 2] = ["--justification", "fix for ORD-1123 deployed in 4.2.1"];

fn replay(arguments: &[&str]) -> Ended {
    redrive(&[&["replay", "orders"], &WHY[..], arguments].concat())
}

#[test]
fn minimal_replay_has_a_pipeline_and_a_justification() {
    let ended = replay(&["--print", "--name", "orders-1"]);
    assert_eq!((ended.code, ended.err.as_str()), (0, ""));
    assert_golden("replay-short.yaml", &ended.out);
}

#[test]
fn every_flag_of_a_replay_has_its_field() {
    let flags = "--print --name orders-1 -n shop --dry-run --from quarantine:poison --to exchange:shop.events --to-key a.b \
                 --allow-fanout --allow-incompatible --string-headers \
                 --header x-tenant-id=42 --header a=b=c --reason rejected,expired --reason maxlen \
                 --first-death-queue q1 --first-death-queue q2 --routing-key orders.* --message-id m1 --message-id m2 \
                 --older-than 10m --newer-than 48h --limit 500 --scan-limit 1000 --rate 20 --batch 5 --pause 10s \
                 --ramp-from 1 --ramp-every 1m --ramp-factor 3 --window 50 --stop-on-return-percent 5 --sample 20 \
                 --min-returns 2 --canary-messages 1 --canary-after 1m --canary-tries 2 --pause-above-target-depth 9 \
                 --without-consumers --max-unroutable 4 --retry-failures --keep-expiration --max-replays-per-message 7 \
                 --idempotency-header x-key --idempotency-generate --not-before 2026-11-29T23:00:00+01:00 \
                 --fingerprint bbbbbbbbbbbbbbbb,cccccccccccccccc --fingerprint bbbbbbbbbbbbbbbb \
                 --failed-after 2026-11-28T23:00:00+01:00 --failed-before 2026-11-29T10:00:00.5Z \
                 --deadline 2h --suspend --ttl 720h";
    let mut flags: Vec<&str> = flags.split_whitespace().collect();
    flags.extend(["--expression", "headers[\"x-tenant-id\"] == \"42\""]);
    let ended = replay(&flags);
    assert_eq!((ended.code, ended.err.as_str()), (0, ""));
    assert_golden("replay-full.yaml", &ended.out);
}

#[test]
fn adaptive_flag_sets_its_field() {
    let ended = replay(&["--print", "--adaptive"]);
    assert!(ended.out.contains("\n  adaptivePace: true\n"), "{}", ended.out);
}

#[test]
fn edit_flags_keep_the_text_of_the_patch_and_wrap_the_target() {
    let patch = r#"[{"op": "add", "path": "/a", "value": 123456789012345678901234567890.10}]"#;
    let flags = "replay orders --dry-run --print -o json --to origin --set-header a=b,c=d --remove-header e --patch-file -";
    let ended = redrive_with(&Vec::from_iter(flags.split(' ')), format!("\u{feff}{patch}\n").as_bytes(), &[]);
    let spec = &serde_json::from_str::<serde_json::Value>(&ended.out).unwrap()["spec"];
    let edit = serde_json::json!({"setHeaders": [{"name": "a", "value": "b,c=d"}], "removeHeaders": ["e"], "patch": patch, "target": {"origin": {}}});
    assert_eq!(spec["to"], serde_json::json!({"edited": edit}));
}

#[test]
fn ramp_needs_only_the_ramp_from_flag() {
    let ended = replay(&["--print", "--name", "a", "--ramp-from", "1"]);
    assert!(ended.out.contains("ramp:\n      every: 30s\n      factor: 2\n      from: 1\n"), "{}", ended.out);
}

#[test]
fn a_replay_without_a_name_gets_one_with_the_time() {
    let ended = replay(&["--print"]);
    let name = ended.out.lines().find_map(|line| line.strip_prefix("  name: orders-")).unwrap();
    assert_eq!(name.len(), "20261129-220000".len(), "{name}");
}

#[rstest]
#[case::short(&["replay", "orders", "--justification", "fix"], "--justification: give the reason for the replay in 5 characters or more")]
#[case::no_reason(&["replay", "orders"], "--justification <TEXT>")]
#[case::from(&["replay", "orders", "--justification", WHY[1], "--from", "work-queue"], "--from: a replay reads from dead-letter, quarantine:CATEGORY, parking-lot or queue:NAME")]
#[case::to(&["replay", "orders", "--justification", WHY[1], "--to", "dlq"], "--to: a replay moves to work-queue, origin")]
#[case::place(&["replay", "orders", "--justification", WHY[1], "--to", "orders.queue"], "write dead-letter, work-queue")]
#[case::key(&["replay", "orders", "--justification", WHY[1], "--to-key", "a"], "--to-key needs --to exchange:NAME")]
#[case::header(&["replay", "orders", "--justification", WHY[1], "--header", "a"], "write NAME=VALUE, such as x-error-type=Timeout")]
#[case::header_twice(&["replay", "orders", "--justification", WHY[1], "--header", "a=1", "--header", "a=2"], "--header a is given twice")]
#[case::reason(&["replay", "orders", "--justification", WHY[1], "--reason", "poison"], "write rejected, expired, maxlen or delivery_limit")]
#[case::rate(&["replay", "orders", "--justification", WHY[1], "--rate", "0"], "from 1 to 100000, such as 50 or 50/s")]
#[case::duration(&["replay", "orders", "--justification", WHY[1], "--older-than", "2 days"], "is not a duration: write whole numbers")]
#[case::time(&["replay", "orders", "--justification", WHY[1], "--not-before", "tomorrow"], "write a time with its UTC offset, such as 2026-11-29T22:00:00Z")]
#[case::date(&["export", "orders", "--failed-after", "2026-11-29"], "write a time with its UTC offset")]
#[case::period(&["export", "orders", "--failed-after", "2026-11-29T22:00:00Z", "--failed-before", "2026-11-29T23:00:00+01:00"], "--failed-before must be later than --failed-after")]
#[case::fingerprint(&["export", "orders", "--fingerprint", ""], "a fingerprint has 16 letters")]
#[case::list(&["export", "orders", "--fingerprints-from", "nowhere"], "--fingerprints-from nowhere: the input does not exist")]
#[case::ramp(&["replay", "orders", "--justification", WHY[1], "--ramp-every", "1m"], "--ramp-from <N/s>")]
#[case::adaptive_breaker(&["replay", "orders", "--justification", WHY[1], "--adaptive", "--sample", "9"], "cannot be used with")]
#[case::adaptive_discard(&["replay", "--all", "--justification", WHY[1], "--adaptive", "--to", "discard"], "--adaptive needs a target with consumers")]
#[case::both(&["replay", "orders", "--justification", WHY[1], "--watch", "--wait"], "cannot be used with")]
#[case::follow(&["replay", "orders", "--follow", "--rate", "5"], "--follow changes no replay")]
#[case::pipeline_and_broker(&["replay", "orders", "--dry-run", "--username", "ann"], "cannot be used with")]
#[case::queue_and_resource(&["replay", "--queue", "dead", "--suspend"], "cannot be used with")]
#[case::queue_and_target(&["replay", "--queue", "dead", "--to", "parking-lot"], "without a pipeline, write")]
#[case::archive(&["replay", "--queue", "dead", "--archive", "a", "--no-archive"], "cannot be used with")]
#[case::empty_patch(&["replay", "orders", "--dry-run", "--patch", ""], "--patch: ")]
#[case::patch_file(&["replay", "orders", "--dry-run", "--patch-file", "nowhere"], "--patch-file: the input does not exist")]
#[case::protected_header(&["replay", "orders", "--dry-run", "--set-header", "x-death=1"], "--set-header: \"x-death\"")]
#[case::edited_discard(&["replay", "orders", "--dry-run", "--remove-header", "a", "--to", "discard"], "can't be edited")]
#[case::edited_batch(&["replay", "--all", "--dry-run", "--remove-header", "a"], "cannot be used with")]
#[case::kubeconfig(&["approve", "orders-1", "--kubeconfig", "nowhere"], "nowhere")]
#[case::most(&["approve", "orders-1", "--limit", "0"], "0 is not in 1..")]
fn a_flag_that_can_not_be_used_is_explained(#[case] arguments: &[&str], #[case] why: &str) {
    let ended = redrive(arguments);
    assert_eq!((ended.code, ended.out.as_str()), (1, ""));
    assert!(ended.err.contains(why), "{}", ended.err);
}

const FINGERPRINT: &str = "bcdfghjklmnpqrst";

/// Selects one fingerprint by its flag, and a list from standard input.
fn replay_listed(list: &[u8]) -> Ended {
    let flags = ["--print", "--fingerprint", FINGERPRINT, "--fingerprints-from", "-"];
    redrive_with(&[&["replay", "orders"], &WHY[..], &flags].concat(), list, &[])
}

#[test]
fn fingerprint_list_in_any_encoding_keeps_repetitions() {
    let exported = serde_json::json!({"fingerprint": FINGERPRINT, "body": "a\nb"});
    let list = format!("\u{feff}{FINGERPRINT}\r\n\r\n \"{FINGERPRINT}\"\r\n{exported}");
    let utf16: Vec<u8> = list.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let longest = format!("{FINGERPRINT}\n").repeat(9_999);
    for (list, count) in [(list.as_bytes(), 4), (&utf16, 4), (longest.as_bytes(), 10_000)] {
        let ended = replay_listed(list);
        assert_eq!((ended.code, ended.out.matches(FINGERPRINT).count()), (0, count), "{}", ended.err);
    }
}

#[rstest]
#[case::empty("", 1, "the list is empty")]
#[case::blank("\u{feff} \r\n", 2, "the list is empty")]
#[case::message_id("\nord-1000", 1, "line 2: a fingerprint has 16 letters")]
#[case::older_export(include_str!("../released/f263f3a/export.jsonl"), 1, "line 1 is not a JSON object with a fingerprint")]
#[case::too_long("bcdfghjklmnpqrst\n", 10_001, "--fingerprints-from -: more than 10000")]
#[case::too_long_with_the_flag("bcdfghjklmnpqrst\n", 10_000, "--fingerprint: more than 10000")]
fn fingerprint_list_that_is_unusable_is_refused(#[case] line: &str, #[case] times: usize, #[case] why: &str) {
    let ended = replay_listed(line.repeat(times).as_bytes());
    assert_eq!((ended.code, ended.out.as_str()), (1, ""));
    assert!(ended.err.contains(why), "{}", ended.err);
}
