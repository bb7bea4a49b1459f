//! The policies of a change list that apply to no queue while they are written.

use super::effective::exact_name;
use super::model::Policy;
use super::observed::Observed;
use crate::change_list::{ChangeList, StagedStep, Step};

impl ChangeList {
    /// The policies whose queue does not exist yet, or is deleted before them.
    #[must_use]
    pub fn find_unused_policies(&self, observed: &Observed) -> Vec<String> {
        let is_absent = |policy: &Policy, is_removal: bool| {
            exact_name(&policy.pattern).is_some_and(|queue| {
                let is_deleted =
                    |planned: &StagedStep| matches!(&planned.step, Step::DeleteQueue(name) if *name == queue);
                !observed.queues.contains_key(&queue) || (is_removal && self.steps.iter().any(is_deleted))
            })
        };
        let unused = self.steps.iter().filter_map(|planned| match &planned.step {
            Step::SetPolicy(policy) => {
                let replaced = observed.policy(&policy.name);
                (is_absent(policy, false) && replaced.is_none_or(|old| is_absent(old, false)))
                    .then_some(&policy.name)
            }
            Step::ClearPolicy(name) => {
                observed.policy(name).is_none_or(|old| is_absent(old, true)).then_some(name)
            }
            _ => None,
        });
        unused.cloned().collect()
    }
}
