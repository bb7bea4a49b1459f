//! Estimates how long the policy writes of a change list take.
//!
//! At each policy write, the broker matches every queue of the vhost against every policy. Measured on RabbitMQ 4.3:
//! 0.01 s with 10 queues and 10 policies, 0.08 s with 200 and 200, 1.14 s with 1,000 and 1,000. A linear fit gives 0.01
//! s plus 1.13 µs for each pair of a queue and a policy.

use redrive_topology::change_list::{ChangeList, Step};
use redrive_topology::observed::Observed;
use serde::Serialize;

const SECONDS_A_WRITE: f64 = 0.01;
const SECONDS_A_PAIR: f64 = 1.13e-6;

/// Estimated cost. A policy that matches the spec is not written and costs nothing.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Cost {
    /// Policies that the change list writes or removes.
    pub(super) policy_writes: usize,
    /// The vhost's size and the time estimated from it. Absent without `--broker`.
    #[serde(flatten)]
    pub(super) vhost: Option<VhostCost>,
}

/// The estimated cost for a vhost of a given size.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct VhostCost {
    /// Queues in the vhost before the change list: policies are written before new queues.
    pub(super) queues: usize,
    /// Policies in the vhost before the change list.
    pub(super) policies: usize,
    /// Expected time of all the policy writes.
    pub(super) estimated_seconds: f64,
}

impl Cost {
    pub(super) fn new(change_list: &ChangeList, observed: Option<&Observed>) -> Self {
        let is_policy = |step: &Step| matches!(step, Step::SetPolicy(_) | Step::ClearPolicy(_));
        let writes = change_list.steps.iter().filter(|planned| is_policy(&planned.step)).count();
        // A policy of an existing queue is written twice.
        let requests = |observed| 2 * writes - change_list.find_unused_policies(observed).len();
        let vhost = observed.map(|observed| VhostCost {
            queues: observed.queues.len(),
            policies: observed.policies.len(),
            estimated_seconds: seconds(requests(observed), observed.queues.len(), observed.policies.len()),
        });
        Self { policy_writes: writes, vhost }
    }
}

#[expect(clippy::cast_precision_loss, reason = "an estimate")]
fn seconds(writes: usize, queues: usize, policies: usize) -> f64 {
    let pairs = queues as f64 * policies as f64;
    let exact = writes as f64 * (SECONDS_A_WRITE + SECONDS_A_PAIR * pairs);
    (exact * 1000.0).round() / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn estimate_is_within_40_percent_of_the_measurements() {
        for (size, measured) in [(10, 0.01), (200, 0.08), (1000, 1.14)] {
            let estimated = seconds(1, size, size);
            assert!((estimated / measured - 1.0).abs() < 0.4, "{size}: {estimated} s and not {measured} s");
        }
    }

    #[test]
    fn estimate_is_zero_without_policy_writes() {
        assert!(seconds(0, 1000, 1000).abs() < f64::EPSILON);
    }
}
