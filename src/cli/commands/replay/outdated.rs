//! The two commands that follow a plan with outdated records.

use std::ffi::OsString;

use redrive_resources::DlqReplay;

use super::given_flags::GivenFlags;
use crate::cli::render::suggested_command::SuggestedCommand;

/// They would repeat a name, or only make another plan.
const ONE_TIME_FLAGS: [&str; 4] = ["outdated", "dry_run", "name", "archive"];

/// The flags without a heading that a discard needs.
const DISCARD_FLAGS: [&str; 5] = ["pipeline", "justification", "from", "watch", "wait"];

/// Empty unless one of the replays would move outdated records together with others.
pub(super) fn suggest_commands<'a>(replays: impl IntoIterator<Item = &'a DlqReplay>) -> String {
    let has_outdated = replays.into_iter().any(DlqReplay::mixes_outdated_records);
    has_outdated.then(|| describe_commands(std::env::args_os().skip(1))).flatten().unwrap_or_default()
}

/// `None` if this process has not chosen the records of one queue.
fn describe_commands(words: impl IntoIterator<Item = OsString>) -> Option<String> {
    let given = GivenFlags::parse(words).filter(|given| !given.has("follow"))?;
    let reason = match given.has("pipeline") {
        true if !given.has("justification") => Some(("-j", "REASON")),
        false if !given.has("queue") && !given.has("broker") => return None,
        _ => None,
    };
    let replay = given.repeat(|id, _| !ONE_TIME_FLAGS.contains(&id))?;
    let discard = given.repeat(|id, heading| {
        let finds_records =
            matches!(heading, "Broker" | "Kafka" | "Without a cluster" | "Cluster" | "Selection");
        (finds_records || DISCARD_FLAGS.contains(&id)) && id != "limit" && !ONE_TIME_FLAGS.contains(&id)
    })?;
    let repeat = |flags| SuggestedCommand::new(&["replay"]).with_quoted(flags);
    Some(format!(
        "To replay the others:\n{}To discard the outdated records:\n{}\n",
        repeat(&replay).with([("--outdated", "exclude")]).with(reason).to_block(),
        repeat(&discard).with([("--outdated", "only"), ("--to", "discard")]).with(reason).to_block()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commands(line: &str) -> Vec<String> {
        let text = describe_commands(line.split(' ').map(OsString::from)).unwrap_or_default();
        text.replace("\\\n    ", "")
            .lines()
            .filter_map(|line| line.strip_prefix("  redrive replay "))
            .map(str::to_owned)
            .collect()
    }

    #[test]
    fn discard_keeps_the_selection_and_drops_the_limit_the_target_and_the_pace() {
        assert_eq!(
            commands(
                "replay --queue dlt --broker kafka://k --header a=$b --limit 5 --rate 9 --to topic:retry --yes --dry-run"
            ),
            [
                "--queue dlt --broker kafka://k --to topic:retry --header 'a=$b' --limit 5 --rate 9 --outdated exclude",
                "--queue dlt --broker kafka://k --header 'a=$b' --outdated only --to discard"
            ]
        );
    }

    #[test]
    fn commands_for_a_pipeline_need_a_justification() {
        assert_eq!(
            commands("replay orders -n shop --dry-run --outdated include"),
            [
                "orders --namespace shop --outdated exclude -j REASON",
                "orders --namespace shop --outdated only --to discard -j REASON"
            ]
        );
    }

    #[test]
    fn command_that_only_follows_a_replay_suggests_nothing() {
        assert!(commands("replay --follow orders").is_empty());
    }
}
