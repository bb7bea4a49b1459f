//! Finds the queues that get copies of the same message.

use std::collections::BTreeSet;

use super::RouteInput;
use super::trace::RouteTracer;
use crate::model::Args;

/// The maximum number of distinct bindings of one exchange that serve as sample messages.
const MAX_SAMPLES: usize = 1_000;

/// Each set of queues that one message reaches from an exchange. The bindings of the exchange supply the headers of
/// the sample messages, and their routing keys unless `key` is known.
pub(super) fn copy_groups<'a>(
    input: &RouteInput<'a>,
    exchange: &str,
    key: Option<&str>,
) -> BTreeSet<BTreeSet<&'a str>> {
    let RouteInput { observed, policies, .. } = *input;
    let bindings = observed.bindings_from(exchange);
    let samples: BTreeSet<(&str, &Args)> =
        bindings.map(|binding| (key.unwrap_or(&binding.routing_key), &binding.arguments)).collect();
    let mut groups = BTreeSet::new();
    for (key, headers) in samples.into_iter().take(MAX_SAMPLES) {
        let route = RouteTracer::new(observed, policies, Some(key)).with_headers(headers).trace(exchange);
        let existing =
            route.certain_queues().into_iter().filter_map(|name| observed.queues.get_key_value(name));
        // No other client can replay an exclusive queue.
        groups
            .insert(existing.filter(|(_, queue)| !queue.exclusive).map(|(name, _)| name.as_str()).collect());
    }
    groups
}
