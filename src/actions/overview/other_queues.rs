//! The DLQs without a pipeline, on the brokers of the listed pipelines.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use redrive_brokers::interface::DiscoveredQueue;
use redrive_topology::routes::notes::list_names;

use super::cache::OverviewAttempt;
use super::connections::{LiveAccess, TenantScope};
use super::pipelines::CountedPipeline;
use super::rows::DeadLetterOverview;
use super::watched_broker::{WatchedBroker, value_of};

/// The id or else the address of a broker, and a vhost.
type VhostIdentity<'a> = (&'a str, String);

struct SearchedVhost<'a> {
    broker: &'a WatchedBroker,
    scopes: Vec<&'a TenantScope>,
}

pub(super) fn add_other_queues(
    pipelines: &[CountedPipeline],
    attempt: &OverviewAttempt,
    overview: &mut DeadLetterOverview,
) {
    let vhosts = find_vhosts(pipelines, attempt, overview);
    let mut known = BTreeMap::<VhostIdentity<'_>, HashSet<String>>::new();
    for counted in pipelines {
        let spec = &counted.pipeline.spec;
        let queues = counted.pipeline.status.iter().flat_map(|status| &status.queues);
        let names = known.entry((broker_identity(counted), spec.vhost().to_owned())).or_default();
        names.extend(queues.map(|queue| queue.name.clone()).chain([spec.dead_letter_name()]));
    }
    let mut has_foreign = false;
    for (identity, SearchedVhost { broker, scopes }) in &vhosts {
        let vhost = &identity.1;
        let is_covered = |name: &String| scopes.iter().any(|scope| scope.covers(vhost, Some(name)));
        let is_other =
            |name: &String| known.get(identity).is_none_or(|known| !known.contains(name)) && is_covered(name);
        // The routes of a vhost with many pipelines take seconds to read.
        if value_of(broker.counts(vhost, attempt).as_deref()).is_ok_and(|counts| !counts.keys().any(is_other))
        {
            continue;
        }
        let is_wanted = |queue: &DiscoveredQueue| {
            let is_other_dlq = queue.routes.role.keeps_messages() && is_other(&queue.name);
            has_foreign |= is_other_dlq && queue.has_pipeline;
            is_other_dlq && !queue.has_pipeline
        };
        let first = overview.queues.len();
        let first_dropping = overview.dropping_queues.len();
        broker.add_queues(vhost, is_wanted, attempt, overview);
        overview.queues[first..].iter_mut().for_each(|row| row.queue.routes.retain_names(is_covered));
        let sees_all_names = scopes.iter().any(|scope| matches!(scope, TenantScope::BrokerUser));
        let dropping = overview.dropping_queues.split_off(first_dropping);
        for mut queue in dropping.into_iter().filter(|queue| is_covered(&queue.name)) {
            if !sees_all_names {
                queue.cause = "the dead-letter route is missing or reaches no queue".to_owned();
            }
            overview.dropping_queues.push(queue);
        }
    }
    overview.omissions.push(describe_search(pipelines, &vhosts));
    if has_foreign {
        overview
            .omissions
            .push("The queues of pipelines in other namespaces or clusters are not listed.".to_owned());
    }
}

fn broker_identity(counted: &CountedPipeline) -> &str {
    let id = counted.pipeline.status.as_ref().and_then(|status| status.broker_id.as_deref());
    id.or(counted.connection.as_ref().map(|connection| connection.broker.url.as_str())).unwrap_or_default()
}

fn find_vhosts<'a>(
    pipelines: &'a [CountedPipeline],
    attempt: &OverviewAttempt,
    overview: &mut DeadLetterOverview,
) -> BTreeMap<VhostIdentity<'a>, SearchedVhost<'a>> {
    let mut found = BTreeMap::new();
    let mut seen = HashSet::new();
    // By name, so that the same broker user reads a vhost while the order of the rows changes.
    let mut pipelines = Vec::from_iter(pipelines);
    pipelines.sort_by_key(|one| (&one.pipeline.metadata.namespace, &one.pipeline.metadata.name));
    for counted in pipelines {
        let Some(connection) = &counted.connection else { continue };
        let only_vhost = match counted.access {
            LiveAccess::Refused(_) | LiveAccess::Pipeline => continue,
            LiveAccess::Vhost => Some(counted.pipeline.spec.vhost()),
            LiveAccess::Broker => None,
        };
        if !seen.insert((&connection.source, only_vhost)) {
            continue;
        }
        let broker = &*connection.broker;
        let vhosts =
            only_vhost.map_or_else(|| broker.vhosts(attempt, overview), |vhost| vec![vhost.to_owned()]);
        for vhost in vhosts.into_iter().filter(|vhost| connection.scope.covers(vhost, None)) {
            let searched = found.entry((broker_identity(counted), vhost));
            searched.or_insert(SearchedVhost { broker, scopes: Vec::new() }).scopes.push(&connection.scope);
        }
    }
    found
}

fn describe_search(
    pipelines: &[CountedPipeline],
    vhosts: &BTreeMap<VhostIdentity<'_>, SearchedVhost<'_>>,
) -> String {
    let names = BTreeSet::from_iter(vhosts.keys().map(|(_, vhost)| vhost));
    let mut connections = pipelines.iter().filter_map(|counted| counted.connection.as_ref());
    let has_grants = connections.any(|connection| !matches!(connection.scope, TenantScope::BrokerUser));
    let grants = if has_grants { ", within the grants of your namespaces" } else { "" };
    let place = match names.len() {
        0 => "not listed".to_owned(),
        1 => format!("listed only for the vhost {}{grants}", list_names(names)),
        _ => format!("listed only for the vhosts {}{grants}", list_names(names)),
    };
    format!(
        "Dead-letter queues without a pipeline are {place}. For a whole broker, run redrive status --broker URI."
    )
}
