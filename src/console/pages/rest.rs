//! The messages that a test replay has planned and left in the queue.

use jiff::SignedDuration;
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, Duration, ReplayPlan, Selection, Time};
use serde_json::json;

use crate::console::filter::ShownSelection;

/// `None` unless the replay has completed at its limit, and the form for a new replay can express its settings.
pub(super) fn after_test(test: &DlqReplay, capabilities: Capabilities) -> Option<ShownSelection> {
    let spec = &test.spec;
    let plan = test.plan()?;
    let summary = test.summary()?;
    let select = spec.select.as_ref().filter(|select| select.limit.is_some())?;
    let options = json!([
        spec.guard,
        spec.on_failure,
        spec.expiration,
        spec.max_replays_per_message,
        spec.idempotency,
        select.expression,
        select.scan_limit,
    ]);
    let is_supported = options.as_array()?.iter().all(serde_json::Value::is_null)
        && select.reasons.is_empty() && select.first_death_queues.is_empty() && (select.routing_keys.is_empty() || capabilities.has_message_groups)
        // Only the console is known to list fingerprints in the order of the queue.
        && (select.fingerprints.is_empty() || spec.plan_expires_after.is_some());
    let moved = test.progress()?.moved();
    if !is_supported || summary.result != ReplayReason::Completed || moved >= plan.matching {
        return None;
    }
    remaining(select, plan, moved, capabilities)
}

fn remaining(
    select: &Selection,
    plan: &ReplayPlan,
    moved: i64,
    capabilities: Capabilities,
) -> Option<ShownSelection> {
    let mut select = Selection { limit: None, ..select.clone() };
    if capabilities.has_leased_reads {
        // The test has taken any of the messages, and a period would leave out those without a failure time.
    } else if select.fingerprints.is_empty() {
        let before_plan = |age: Duration| plan.made.0.checked_sub(age.to_std()).ok().map(Time);
        // A period would leave out messages without a time.
        let has_times =
            plan.histogram.iter().flat_map(|histogram| &histogram.ages).all(|age| age.value != "unknown");
        let planned = has_times.then(|| Time(plan.made.0 + SignedDuration::from_secs(1)));
        let ends = [select.failed_before.take(), select.older_than.take().and_then(before_plan), planned];
        select.failed_before = ends.into_iter().flatten().min();
        select.failed_after = select.failed_after.max(select.newer_than.take().and_then(before_plan));
    } else if capabilities.kind == BrokerKind::Kafka {
        // The plan puts the records of a key in order, which can differ from the list.
        let tested = plan.exact.iter().flat_map(|exact| &exact.first).take(usize::try_from(moved).ok()?);
        let tested = Vec::from_iter(tested);
        select.fingerprints.retain(|fingerprint| !tested.contains(&fingerprint));
        select.fingerprints.first()?;
    } else {
        // The test has moved the first messages of the list. An empty list would select all messages.
        let rest = select.fingerprints.get(usize::try_from(moved).ok()?..).filter(|rest| !rest.is_empty())?;
        select.fingerprints = rest.to_vec();
    }
    Some(ShownSelection { select, count: (plan.matching - moved).try_into().ok(), example: None })
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, from_value};

    use super::*;

    #[rstest]
    #[case(json!({"fingerprints": ["b", "c", "c"], "limit": 2}), "unknown", json!({"fingerprints": ["c"]}))]
    #[case(json!({"fingerprints": ["b", "c"]}), "unknown", Value::Null)]
    #[case(json!({"newerThan": "1h"}), "1h", json!({"failedAfter": "2026-11-29T21:00:00Z", "failedBefore": "2026-11-29T22:00:01Z"}))]
    #[case(json!({"olderThan": "1h"}), "1d", json!({"failedBefore": "2026-11-29T21:00:00Z"}))]
    #[case(json!({"limit": 2}), "unknown", json!({}))]
    fn rest_of_a_test_is_bounded_by_its_plan(
        #[case] select: Value,
        #[case] age: &str,
        #[case] expected: Value,
    ) -> serde_json::Result<()> {
        let plan = from_value(json!({
            "hash": "", "made": "2026-11-29T22:00:00Z", "inSource": 3, "matching": 3, "routeCount": 1, "collidingIds": 0,
            "histogram": {"ages": [{"value": age, "count": 3}]},
        }))?;
        assert_eq!(
            json!(remaining(&from_value(select)?, &plan, 2, Capabilities::RABBITMQ).map(|rest| rest.select)),
            expected
        );
        Ok(())
    }
}
