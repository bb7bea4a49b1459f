//! The question and the commands that follow a plan with outdated records.

use std::ffi::OsString;

use redrive_resources::{DlqReplay, OutdatedRecords, ReplayPlan};

use super::ReplayArguments;
use super::given_flags::GivenFlags;
use crate::cli::CommandError;
use crate::cli::confirm::{ask, require_terminal};
use crate::cli::render::suggested_command::SuggestedCommand;

/// They would repeat a name, or only make another plan.
const ONE_TIME_FLAGS: [&str; 4] = ["outdated", "dry_run", "name", "archive"];

/// The flags without a heading that a discard needs.
const DISCARD_FLAGS: [&str; 5] = ["pipeline", "justification", "from", "watch", "wait"];

const QUESTION: &str = "Does every record count, like \"add 5\", even after a newer one with its key? If only the last \
                        record of a key counts, like an address, answer no.";
const FIFO_QUESTION: &str = "Does every message count, like \"add 5\", even after a later one of its group? If only the \
                             last message of a group counts, like an address, answer no.";

fn moves_groups(replay: &DlqReplay) -> bool {
    replay.plan().is_some_and(ReplayPlan::moves_groups)
}

/// Whether the user wants a new plan that includes the records that these plans hold. A script decides with a flag.
pub(super) async fn ask_to_include<'a>(
    arguments: &ReplayArguments,
    replays: impl IntoIterator<Item = &'a DlqReplay>,
) -> Result<Option<OutdatedRecords>, CommandError> {
    let may_ask = !arguments.yes && !arguments.dry_run && require_terminal().is_ok();
    let is_open = |replay: &&DlqReplay| replay.holds_outdated_records() && !replay.has_other_error();
    let mut holding = replays.into_iter().filter(|replay| may_ask && is_open(replay));
    let Some(question) =
        holding.next().map(|replay| if moves_groups(replay) { FIFO_QUESTION } else { QUESTION })
    else {
        return Ok(None);
    };
    let is_included = ask(question.to_owned()).await?;
    Ok(is_included.then_some(OutdatedRecords::Include))
}

#[derive(Clone, Copy)]
enum Suggestion {
    Decide,
    IncludeGroups,
    Discard,
}

/// Empty unless one of the replays holds records, or leaves outdated states behind.
pub(super) fn suggest_commands<'a>(replays: impl IntoIterator<Item = &'a DlqReplay>) -> String {
    let suggestion = replays.into_iter().find_map(|replay| {
        let discard = replay.leaves_outdated_states().then_some(Suggestion::Discard);
        let decision = if moves_groups(replay) { Suggestion::IncludeGroups } else { Suggestion::Decide };
        discard.or(replay.holds_outdated_records().then_some(decision))
    });
    suggestion
        .and_then(|suggestion| describe_commands(suggestion, std::env::args_os().skip(1)))
        .unwrap_or_default()
}

/// For a replay that has no plan, because it has left out all records.
pub(super) fn suggest_discard() -> String {
    describe_commands(Suggestion::Discard, std::env::args_os().skip(1)).unwrap_or_default()
}

/// `None` if this process has not chosen the records of one queue.
fn describe_commands(suggestion: Suggestion, words: impl IntoIterator<Item = OsString>) -> Option<String> {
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
    Some(match suggestion {
        Suggestion::Decide => format!(
            "If every record counts:\n{}If only the last record of a key counts:\n{}\n",
            repeat(&replay).with([("--outdated", "include")]).with(reason).to_block(),
            repeat(&replay).with([("--outdated", "exclude")]).with(reason).to_block()
        ),
        Suggestion::IncludeGroups => format!(
            "If every message counts:\n{}\n",
            repeat(&replay).with([("--outdated", "include")]).with(reason).to_block()
        ),
        Suggestion::Discard => format!(
            "To discard the outdated records:\n{}\n",
            repeat(&discard).with([("--outdated", "only"), ("--to", "discard")]).with(reason).to_block()
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commands(line: &str) -> Vec<String> {
        let describe = |suggestion| describe_commands(suggestion, line.split(' ').map(OsString::from));
        let text =
            String::from_iter([Suggestion::Decide, Suggestion::Discard].into_iter().filter_map(describe));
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
                "--queue dlt --broker kafka://k --to topic:retry --header 'a=$b' --limit 5 --rate 9 --outdated include",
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
                "orders --namespace shop --outdated include -j REASON",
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
