//! The ways in which a queue or a function refuses or loses the messages of a replay or a restore. Pure.

use std::time::Duration;

use redrive_dead_letter::sqs::format::queue_settings::QueueSettings;
use redrive_dead_letter::sqs::format::{GROUP_HEADER, function_name, is_fifo};
use redrive_replay::exits::remedy::{RESTORE_ROUTE, test_first};
use redrive_replay::exits::{
    ExitBuilder, ExitKind, ExitQuery, MIN_RETENTION, OutgoingMessages, TargetExit, TargetUse,
};
use redrive_replay::settings::setting_names::SettingNames;
use redrive_topology::finding_code::FindingCode;

use crate::interface::Capabilities;

/// By default, Lambda retries a failed event after one minute, and after two more. The rest is for the three attempts.
const FUNCTION_FAILURE_TIME: Duration = Duration::from_secs(240);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TargetLookup {
    Queue(QueueSettings),
    /// The user may invoke it. Its settings are not read.
    Function,
    Missing,
    Forbidden,
}

impl TargetLookup {
    pub(super) fn exists(&self) -> bool {
        matches!(self, Self::Queue(_) | Self::Function)
    }

    pub(super) fn queue(&self) -> Option<&QueueSettings> {
        match self {
            Self::Queue(queue) => Some(queue),
            Self::Function | Self::Missing | Self::Forbidden => None,
        }
    }

    /// `None` if failures don't come back to the replayed queue.
    pub(super) fn failure_time(&self, query: &ExitQuery) -> Option<Duration> {
        match self {
            _ if query.target_use == TargetUse::Storage => None,
            Self::Queue(queue) if queue.dead_letter_queue() == query.replayed_queue.as_deref() => {
                queue.failure_time()
            }
            // Its consumer may write the dead letters itself, which it must do before the message reappears.
            Self::Queue(queue) if queue.redrive_policy.is_none() => {
                Some(queue.delay? + queue.visibility_timeout?)
            }
            Self::Function => Some(FUNCTION_FAILURE_TIME),
            Self::Queue(_) | Self::Missing | Self::Forbidden => None,
        }
    }

    /// Why it may lose the last copy of a message. Continues "the queue".
    pub(super) fn storage_problem(&self, query: &ExitQuery) -> Option<&'static str> {
        match self {
            Self::Missing => Some("does not exist: create it as `redrive diff` shows"),
            Self::Forbidden => {
                Some("can't be checked: allow sqs:GetQueueUrl and sqs:GetQueueAttributes on it")
            }
            Self::Function => Some("is a function: name a queue"),
            Self::Queue(queue) if query.replayed_queue.as_ref() == Some(&queue.name) => {
                Some("is the one from which the replay reads: name another queue")
            }
            Self::Queue(queue) if lacks_groups(queue, query) => {
                Some("is a FIFO queue, unlike the dead-letter queue: name a standard queue")
            }
            Self::Queue(queue) if queue.redrive_policy.is_some() => {
                Some("has a RedrivePolicy, so reads would move its messages: remove that policy")
            }
            Self::Queue(queue) => (queue.retention < Some(MIN_RETENTION))
                .then_some("may delete them soon: raise its MessageRetentionPeriod to at least an hour"),
        }
    }
}

fn lacks_groups(target: &QueueSettings, query: &ExitQuery) -> bool {
    target.is_fifo && query.replayed_queue.as_deref().is_some_and(|replayed| !is_fifo(replayed))
}

pub(super) fn list_target_exits(
    name: &str,
    target: &TargetLookup,
    query: &ExitQuery,
    messages: &OutgoingMessages,
) -> Vec<TargetExit> {
    let builder = match function_name(name) {
        Some(function) => ExitBuilder::new("function", function, query, Capabilities::SQS.words),
        None => ExitBuilder::new("queue", name, query, Capabilities::SQS.words),
    };
    let exit = match target {
        TargetLookup::Queue(queue) => {
            let exits = [
                check_type(&builder, queue),
                check_retention(&builder, queue),
                check_failures(&builder, queue, messages),
            ];
            return exits.into_iter().flatten().collect();
        }
        TargetLookup::Function => builder.warn(
            FindingCode::FailuresUnknown,
            "keeps an event that fails again only if it has a failure destination or a dead-letter queue",
            "",
        ),
        TargetLookup::Missing => builder.refuse(
            FindingCode::TargetMissing,
            "does not exist, or is hidden from this user",
            "create it, or name another target",
        ),
        TargetLookup::Forbidden if function_name(name).is_some() => builder.refuse(
            FindingCode::TargetForbidden,
            "takes no events from this user",
            "allow lambda:InvokeFunction on it",
        ),
        TargetLookup::Forbidden => builder.refuse(
            FindingCode::TargetForbidden,
            "can't be checked by this user",
            "allow sqs:GetQueueUrl, sqs:GetQueueAttributes and sqs:SendMessage on it",
        ),
    };
    vec![exit]
}

fn check_type(builder: &ExitBuilder<'_>, queue: &QueueSettings) -> Option<TargetExit> {
    let cause = "is a FIFO queue, but the messages come from a standard queue, in no order";
    let remedy = match builder.query.names {
        SettingNames::Flags => {
            format!("name their group with --set-header {GROUP_HEADER}=GROUP, or name a standard queue")
        }
        _ => format!(
            "name their group with an edit that sets the header {GROUP_HEADER}, or name a standard queue"
        ),
    };
    let names_group = builder.query.set_headers.iter().any(|name| name == GROUP_HEADER);
    (lacks_groups(queue, builder.query) && !names_group)
        .then(|| builder.refuse(FindingCode::TargetIsFifo, cause, &remedy))
}

fn check_retention(builder: &ExitBuilder<'_>, queue: &QueueSettings) -> Option<TargetExit> {
    let Some(retention) = queue.retention else {
        return Some(builder.warn(
            FindingCode::TargetSettingsUnknown,
            "does not report how long it keeps messages",
            "",
        ));
    };
    let failure_time = queue.failure_time().filter(|_| builder.query.target_use == TargetUse::Consumption);
    builder.check_retention(retention, failure_time, "MessageRetentionPeriod")
}

fn check_failures(
    builder: &ExitBuilder<'_>,
    queue: &QueueSettings,
    messages: &OutgoingMessages,
) -> Option<TargetExit> {
    if builder.query.target_use == TargetUse::Storage {
        return None;
    }
    let test_first = test_first(builder.query.names);
    match queue.dead_letter_queue() {
        None if queue.redrive_policy.is_none() => Some(missing_policy_exit(builder, &queue.name, messages)),
        Some(other) if Some(other) != builder.query.replayed_queue.as_deref() => {
            let cause = format!("moves a message that fails again to {other:?}");
            Some(match &builder.query.planned {
                Some(planned) if planned.expects_returns(&queue.name) => builder.refuse(
                    FindingCode::RouteChanged,
                    &format!("{cause}, unlike in the plan"),
                    RESTORE_ROUTE,
                ),
                _ => builder.warn(FindingCode::FailuresElsewhere, &cause, &test_first),
            })
        }
        Some(_) if queue.failure_time().is_some() => None,
        _ => Some(builder.warn(
            FindingCode::FailuresUnknown,
            "has a RedrivePolicy in an unknown format",
            &test_first,
        )),
    }
}

fn missing_policy_exit(builder: &ExitBuilder<'_>, queue: &str, messages: &OutgoingMessages) -> TargetExit {
    let harm = "so a message that fails again is delivered until it expires";
    let is_planned = builder.query.planned.as_ref().is_some_and(|planned| planned.expects_route(queue));
    if is_planned || messages.were_dead_lettered_by(queue) {
        let cause = format!("no longer has a RedrivePolicy, {harm}");
        return builder.unless_accepted(
            builder.refuse(FindingCode::FailuresDropped, &cause, "restore that policy"),
            ExitKind::Expiry,
        );
    }
    let repair = "give it one, unless its consumer stores failures itself";
    builder.warn(FindingCode::NoDeadLetterQueue, &format!("has no RedrivePolicy, {harm}"), repair)
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::sqs::format::queue_settings::RedrivePolicy;
    use redrive_replay::exits::ExitEffect::{self, Accepted, Drops, Unverified};
    use redrive_replay::exits::planned::PlannedRoutes;
    use rstest::rstest;

    use super::*;

    fn query() -> ExitQuery {
        let replayed_queue = Some("dlq".to_owned());
        ExitQuery { target_use: TargetUse::Consumption, replayed_queue, ..ExitQuery::for_storage("orders") }
    }

    fn orders(dlq: Option<&str>, visibility: u64, retention: u64) -> TargetLookup {
        TargetLookup::Queue(QueueSettings {
            name: "orders".to_owned(),
            visibility_timeout: Some(Duration::from_secs(visibility)),
            delay: Some(Duration::from_secs(7)),
            retention: Some(Duration::from_secs(retention)),
            redrive_policy: dlq.map(|dlq| RedrivePolicy {
                dead_letter_queue: Some(dlq.to_owned()),
                max_receive_count: Some(3),
            }),
            ..QueueSettings::default()
        })
    }

    #[rstest]
    #[case(orders(Some("dlq"), 30, 3_600), None, Some(97))]
    #[case(orders(Some("dlq"), 30, 600), Some(("TargetExpires", Drops)), Some(97))]
    #[case(orders(Some("dlq"), 3_000, 7_200), Some(("TargetExpires", Drops)), Some(9_007))]
    #[case(orders(Some("other"), 30, 3_600), Some(("FailuresElsewhere", Unverified)), None)]
    #[case(orders(None, 30, 3_600), Some(("NoDeadLetterQueue", Unverified)), Some(37))]
    #[case(TargetLookup::Function, Some(("FailuresUnknown", Unverified)), Some(240))]
    #[case(TargetLookup::Forbidden, Some(("TargetForbidden", Drops)), None)]
    fn target_has_an_exit_unless_its_failures_are_known_to_come_back(
        #[case] target: TargetLookup,
        #[case] exit: Option<(&str, ExitEffect)>,
        #[case] failure_seconds: Option<u64>,
    ) {
        let exits = list_target_exits("orders", &target, &query(), &OutgoingMessages::default());
        assert_eq!(
            Vec::from_iter(exits.into_iter().map(|exit| (exit.code.as_str(), exit.effect))),
            Vec::from_iter(exit)
        );
        assert_eq!(target.failure_time(&query()), failure_seconds.map(Duration::from_secs));
    }

    #[rstest]
    #[case::removed(Some("dlq"), None, Drops)]
    #[case::redirected(Some("dlq"), Some("other"), Drops)]
    #[case::never_set(None, None, Unverified)]
    #[case::always_elsewhere(Some("other"), Some("other"), Unverified)]
    fn redrive_policy_that_differs_from_the_plan_holds_the_run(
        #[case] planned_dlq: Option<&str>,
        #[case] dlq: Option<&str>,
        #[case] effect: ExitEffect,
    ) {
        let exits = list_target_exits(
            "orders",
            &orders(planned_dlq, 30, 3_600),
            &query(),
            &OutgoingMessages::default(),
        );
        let planned = Some(PlannedRoutes::new(vec!["orders".to_owned()], &exits, &[]));
        let query = ExitQuery { planned, ..query() };
        let exits =
            list_target_exits("orders", &orders(dlq, 30, 3_600), &query, &OutgoingMessages::default());
        assert_eq!(exits[0].effect, effect);
    }

    #[test]
    fn expiry_can_be_accepted_for_a_target_but_not_for_originals() {
        let query = ExitQuery { accepted: [ExitKind::Expiry].into(), ..query() };
        let target = orders(Some("dlq"), 30, 600);
        assert_eq!(
            list_target_exits("orders", &target, &query, &OutgoingMessages::default())[0].effect,
            Accepted
        );
        assert!(orders(None, 30, 600).storage_problem(&query).is_some());
    }

    #[test]
    fn originals_need_a_queue_that_can_be_read() {
        assert!(orders(Some("other"), 30, 3_600).storage_problem(&query()).is_some());
        assert_eq!(orders(None, 30, 3_600).storage_problem(&query()), None);
    }
}
