//! The dead-letter queues of a broker.

use std::fmt::Write as _;

use serde_json::json;

use super::{StatusArguments, StatusCommandError, count};
use crate::actions::missing::suggest_vhost;
use crate::actions::overview::{BrokerOverview, list_queues};
use crate::brokers::interface::DiscoveredQueue;
use crate::cli::broker_access::BrokerAccess;
use crate::cli::escape::clean;
use crate::cli::{CommandError, CommandOutcome};

pub(super) async fn show(
    arguments: &StatusArguments,
    access: &BrokerAccess,
) -> Result<CommandOutcome, CommandError> {
    let reached = access.connect().await?;
    let broker = reached.client();
    let vhosts = match arguments.vhost.clone().or_else(|| access.vhost()) {
        Some(vhost) => vec![vhost],
        None => broker.vhosts().await?,
    };
    let BrokerOverview { mut queues, errors } = list_queues(&*broker, &vhosts).await;
    if errors.len() == vhosts.len() {
        let Some((_, error)) = errors.into_iter().next() else {
            return Err(StatusCommandError::NoVhost.into());
        };
        let suggestion = suggest_vhost(&*broker, &error).await;
        return Err(StatusCommandError::ListQueues { source: Box::new(error), suggestion }.into());
    }
    let total = queues.len();
    queues.retain(|queue| queue.is_dead_letter_queue || arguments.all);
    let text = to_text(arguments, &queues, total - queues.len());
    // JSON doesn't escape every character that a terminal interprets.
    for DiscoveredQueue { vhost, name, work_queues, .. } in &mut queues {
        work_queues.iter_mut().chain([vhost, name]).for_each(|text| *text = clean(text));
    }
    let outcome = arguments.output.print(&json!({"queues": queues}), &text);
    for (vhost, error) in &errors {
        eprintln!("warning: the vhost {vhost:?} is not listed: {}", clean(&error.to_string()));
    }
    Ok(if errors.is_empty() { outcome } else { outcome.max(CommandOutcome::Changes) })
}

fn to_text(arguments: &StatusArguments, queues: &[DiscoveredQueue], others: usize) -> String {
    let rows = queues.iter().map(|queue| {
        let work_queues = match &queue.work_queues[..] {
            [] if queue.is_dead_letter_queue => "unknown".to_owned(),
            [] => "-".to_owned(),
            [only] => only.clone(),
            [first, rest @ ..] => format!("{first} and {} more", rest.len()),
        };
        [queue.vhost.clone(), queue.name.clone(), count(queue.messages), work_queues]
    });
    let mut out = match queues {
        [] => "No dead-letter queue was found.\n".to_owned(),
        _ => arguments.table(["VHOST", "QUEUE", "MESSAGES", "DEAD LETTERS OF"], rows),
    };
    if others > 0 {
        let _ =
            writeln!(out, "\n--all also lists {others} other queue{}.", if others == 1 { "" } else { "s" });
    }
    if let Some(worst) = queues.iter().find(|queue| queue.is_dead_letter_queue && queue.messages > Some(0)) {
        let command = arguments.broker.command("inspect", &worst.vhost, &worst.name);
        let _ = write!(out, "\nSee why the messages have failed:\n{}", command.to_block());
    }
    out
}
