//! Errors for a pipeline, a vhost or a queue that does not exist, with the nearest name.

use kube::ResourceExt;
use redrive_brokers::interface::{Broker, BrokerError};
use redrive_resources::RetryPipeline;

use super::cluster::Connected;
use super::list;
use crate::actions::error::ActionError;

/// The minimum similarity of a suggested name, from 0 to 1.
const MIN_SIMILARITY: f64 = 0.6;

/// The suffix `: did you mean …?` for an error message. Empty if no name is similar.
pub(in crate::actions) fn suggest_nearest(wanted: &str, names: impl IntoIterator<Item = String>) -> String {
    let wanted = wanted.to_lowercase();
    let rated = names
        .into_iter()
        .map(|name| (strsim::normalized_damerau_levenshtein(&wanted, &name.to_lowercase()), name));
    let nearest = rated.filter(|(score, _)| *score >= MIN_SIMILARITY).max_by(|a, b| a.0.total_cmp(&b.0));
    nearest.map(|(_, name)| format!(": did you mean {name:?}?")).unwrap_or_default()
}

/// Whether the API server knows the kind, but has no object of the name. Without the CRD, its 404 names no object.
fn is_missing_object(error: &kube::Error) -> bool {
    let kube::Error::Api(status) = error else { return false };
    status.code == 404 && status.details.as_ref().is_some_and(|details| !details.name.is_empty())
}

/// The error of a request for the pipeline `name`. If the pipeline is missing, it has the namespace and a suggestion.
pub(crate) async fn explain_pipeline(cluster: &Connected, name: &str, error: kube::Error) -> ActionError {
    let is_missing = is_missing_object(&error);
    let error = ActionError::from(error);
    if !is_missing {
        return error;
    }
    let all = list::everywhere::<RetryPipeline>(cluster).await.unwrap_or_default();
    let (here, elsewhere): (Vec<_>, Vec<_>) =
        all.iter().partition(|pipeline| pipeline.namespace().as_ref() == Some(&cluster.namespace));
    let mut advice = suggest_nearest(name, here.into_iter().map(ResourceExt::name_any));
    let namesake = elsewhere.into_iter().find(|pipeline| pipeline.name_any() == name);
    if let Some(namespace) = namesake.and_then(ResourceExt::namespace).filter(|_| advice.is_empty()) {
        advice = format!(": did you mean -n {namespace}?");
    }
    ActionError::NotFound(format!("{error} in namespace {}{advice}", cluster.namespace))
}

/// The text of an error, with the nearest name if a vhost is missing.
pub(crate) async fn explain_vhost(broker: &dyn Broker, error: &BrokerError) -> String {
    format!("{error}{}", suggest_vhost(broker, error).await)
}

/// The suffix that [`explain_vhost`] appends.
pub(crate) async fn suggest_vhost(broker: &dyn Broker, error: &BrokerError) -> String {
    let BrokerError::VhostNotFound { vhost } = error else { return String::new() };
    suggest_nearest(vhost, broker.vhosts().await.unwrap_or_default())
}

/// Fails if the queue is not in this vhost. Other errors are left to the later read or write.
pub(crate) async fn require_queue(
    broker: &dyn Broker,
    region: Option<&str>,
    vhost: &str,
    name: &str,
) -> Result<(), ActionError> {
    let error = match broker.has_queue(vhost, name).await {
        Ok(false) => None,
        Err(error @ (BrokerError::VhostNotFound { .. } | BrokerError::Forbidden { .. })) => Some(error),
        _ => return Ok(()),
    };
    let all = broker.list_queues().await.unwrap_or_default();
    let (here, elsewhere): (Vec<_>, Vec<_>) = all.into_iter().partition(|queue| queue.vhost == vhost);
    let capabilities = broker.capabilities();
    let fifo_name = format!("{name}.fifo");
    let mut advice = if capabilities.has_message_groups && here.iter().any(|queue| queue.name == fifo_name) {
        format!(": did you mean {fifo_name:?}?")
    } else {
        suggest_nearest(name, here.into_iter().map(|queue| queue.name))
    };
    let namesakes = elsewhere.iter().filter(|queue| queue.name == name && advice.is_empty());
    if let Some(queue) = namesakes.min_by_key(|queue| strsim::damerau_levenshtein(vhost, &queue.vhost)) {
        advice = format!(": did you mean the vhost {:?}?", queue.vhost);
    }
    Err(ActionError::NotFound(match error {
        None if !capabilities.has_vhosts => {
            let place = region.map(|region| format!(" in {region}")).unwrap_or_default();
            format!("there is no {} {name:?}{place}{advice}", capabilities.words.queue)
        }
        None => format!("there is no queue {name:?} in vhost {vhost:?}{advice}"),
        Some(error) if !advice.is_empty() => format!("{error}{advice}"),
        Some(BrokerError::Forbidden { .. }) => return Ok(()),
        Some(error) => explain_vhost(broker, &error).await,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_similar_name_is_suggested() {
        let suggest = |wanted| suggest_nearest(wanted, ["orders", "orders.dead", "shop"].map(str::to_owned));
        assert_eq!(suggest("Orders.daed"), ": did you mean \"orders.dead\"?");
        assert_eq!(suggest("sohp"), ": did you mean \"shop\"?");
        assert_eq!(suggest("billing"), "");
    }
}
