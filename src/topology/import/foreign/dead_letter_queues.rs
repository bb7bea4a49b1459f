//! The queues of a vhost that keep dead letters, including queues that no pipeline could describe.

use std::collections::{BTreeMap, BTreeSet};

use super::super::{ImportInput, own};
use super::graph::QueueGraph;
use super::roles::{dead_word_rank, is_consumed};
use crate::topology::names::is_replay_lock;
use crate::topology::routes::DeadLetterRoute;

/// Each DLQ with its work queues, as far as routes and names show them.
pub(crate) fn dead_letter_queues<'a>(input: &ImportInput<'a>) -> BTreeMap<&'a str, BTreeSet<String>> {
    let graph = QueueGraph::new(input);
    let mut found = BTreeMap::<_, BTreeSet<_>>::new();
    let sources = graph.sources();
    // A queue from which messages expire into another queue only delays them.
    let keeps =
        |name: &str| graph.lifetime(name).is_none() || graph.targets(name).iter().all(|to| *to == name);
    let is_named = |name: &str| dead_word_rank(name).is_some() && !is_consumed(input, name);
    for work in &sources {
        let routed = graph.targets(work).into_iter().filter(|to| !graph.leads_to(to, work) || is_named(to));
        let named = graph.named_dlqs.get(work).into_iter().flatten().copied();
        for dlq in
            routed.chain(named).chain(graph.published_dlq(work)).filter(|dlq| dlq != work && keeps(dlq))
        {
            found.entry(dlq).or_default().insert((*work).to_owned());
        }
    }
    for (name, _) in graph.unmarked() {
        if is_named(name) && keeps(name) && !sources.contains(name) && !is_replay_lock(name) {
            found.entry(name).or_default();
        }
    }
    for (owner, objects) in own::owners(input) {
        let work = own::source(input, &owner, &objects);
        for (name, queue) in
            objects.queues.iter().filter_map(|name| input.observed.queues.get_key_value(*name))
        {
            if work.as_ref() != Some(name) && DeadLetterRoute::of(name, queue, input.policies).is_none() {
                found.entry(name).or_default().extend(work.clone());
            }
        }
    }
    found
}
