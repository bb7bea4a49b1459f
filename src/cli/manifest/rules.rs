//! Checks fields that exclude each other, as the CRD's validation rules do. `topology::validate` can't check them,
//! because its input no longer has these fields.

use redrive_resources::rules::{EXTERNAL_DLQ, RECENT_ERRORS_NEED_RETRIES, RETENTION_NEEDS_OWN_QUEUE};
use redrive_resources::{
    ChosenQueueType, Ownership, Retry, RetryMode, RetryPipelineSpec, Source, check_trace_url,
};

/// A field below `spec` and what to write instead.
pub(in crate::cli) type RuleViolation = (&'static str, &'static str);

/// All violations.
pub(in crate::cli) fn check(spec: &RetryPipelineSpec) -> Vec<RuleViolation> {
    let mut found = source(spec);
    if let Some(retry) = &spec.retry {
        found.extend(self::retry(retry));
    }
    found.extend(dead_letter(spec));
    found.extend(external_dlq(spec));
    if let Some(policy) = &spec.replay_policy {
        if policy.originals_retention.is_some() && policy.originals_queue.is_some() {
            found.push(("replayPolicy", RETENTION_NEEDS_OWN_QUEUE));
        }
        if let Some(Err(why)) = policy.trace_url.as_deref().map(check_trace_url) {
            found.push(("replayPolicy.traceUrl", why));
        }
    }
    if spec.recent_errors && !matches!(spec.mode(), RetryMode::Broker | RetryMode::Application) {
        found.push(("recentErrors", RECENT_ERRORS_NEED_RETRIES));
    }
    if spec.delete_adopted && !spec.adopt {
        found.push(("deleteAdopted", "has no effect without adopt: set adopt as well, or leave it out"));
    }
    found
}

/// The violations of [`EXTERNAL_DLQ`], in its order.
fn external_dlq(spec: &RetryPipelineSpec) -> Vec<RuleViolation> {
    let Some(dlq) = spec.dead_letter.as_ref().filter(|_| spec.has_external_dlq()) else { return Vec::new() };
    let Source { queue, exchange, bindings, exclusive_bindings, delivery_limit, .. } = &spec.source;
    let limits_dlq = dlq.retention.is_some() || dlq.group_size.is_some() || dlq.max_length.is_some();
    let limits_source = queue.max_length.or(queue.max_length_bytes).is_some()
        || queue.max_priority.or(*delivery_limit).is_some()
        || queue.message_ttl.or(queue.consumer_timeout).is_some();
    let violated = [
        spec.source.ownership() != Ownership::External,
        spec.retry.as_ref().is_some_and(|retry| retry.mode != Some(RetryMode::None)),
        limits_dlq || !dlq.quarantine.is_empty(),
        limits_source || exchange.is_some() || !bindings.is_empty() || *exclusive_bindings,
        spec.settings.is_some() || spec.merge_policy || spec.adopt,
    ];
    let rules = EXTERNAL_DLQ.into_iter().zip(violated);
    rules
        .filter_map(|((_, message), is_violated)| is_violated.then_some(("deadLetter.ownership", message)))
        .collect()
}

fn source(spec: &RetryPipelineSpec) -> Vec<RuleViolation> {
    let queue = &spec.source.queue;
    let ownership = spec.source.ownership();
    let mut found = Vec::new();
    if queue.queue_type() == ChosenQueueType::Classic && queue.group_size.is_some() {
        found.push((
            "source.queue.groupSize",
            "classic queues have no replicas: leave it out, or make the queue quorum",
        ));
    }
    if ownership != Ownership::Managed && (queue.single_active_consumer || queue.group_size.is_some()) {
        found.push((
            "source.queue",
            "an application declares a Shared or External queue without these: leave out singleActiveConsumer and groupSize, or use ownership Managed",
        ));
    }
    if ownership != Ownership::External && spec.merge_policy {
        found.push(("mergePolicy", "is for an External source: leave it out"));
    }
    found
}

fn retry(retry: &Retry) -> Vec<RuleViolation> {
    let mode = retry.mode.unwrap_or_default();
    let steps = retry.delays.is_some() || retry.backoff.is_some();
    let queues = retry.jitter.is_some()
        || retry.naming.is_some()
        || retry.queue_type.is_some()
        || retry.group_size.is_some();
    let mut found = Vec::new();
    if retry.delays.is_some() && retry.backoff.is_some() {
        found.push(("retry", "delays and backoff are mutually exclusive: keep one"));
    }
    if (mode == RetryMode::Native) != retry.native.is_some() {
        found.push((
            "retry.native",
            "mode Native needs native with min, max and attempts, and no other mode takes it",
        ));
    }
    if mode == RetryMode::Native && steps {
        found.push((
            "retry",
            "mode Native has no list of delays: use native.min, native.max and native.attempts instead",
        ));
    }
    if mode == RetryMode::Native && queues {
        found.push((
            "retry",
            "mode Native has no retry queues: leave out jitter, naming, queueType and groupSize",
        ));
    }
    if mode == RetryMode::None && (steps || queues) {
        found.push((
            "retry",
            "mode None has no retries: leave out everything else below retry, or choose another mode",
        ));
    }
    if retry.group_size.is_some() && retry.queue_type == Some(ChosenQueueType::Classic) {
        found.push((
            "retry.groupSize",
            "classic queues have no replicas: leave it out, or make the queues quorum",
        ));
    }
    found.extend(template(retry));
    found
}

fn template(retry: &Retry) -> Option<RuleViolation> {
    let template = retry.naming.as_ref()?.template.as_ref()?;
    let rest = ["{queue}", "{attempt}", "{delay}"]
        .iter()
        .fold(template.clone(), |rest, name| rest.replace(name, ""));
    rest.contains(['{', '}'])
        .then_some(("retry.naming.template", "only {queue}, {attempt} and {delay} may appear in braces here"))
}

fn dead_letter(spec: &RetryPipelineSpec) -> Vec<RuleViolation> {
    let Some(dead_letter) = &spec.dead_letter else { return Vec::new() };
    let mut found = Vec::new();
    if dead_letter.group_size.is_some() && dead_letter.queue_type == Some(ChosenQueueType::Classic) {
        found.push((
            "deadLetter.groupSize",
            "classic queues have no replicas: leave it out, or make the queues quorum",
        ));
    }
    let classic_retry =
        spec.retry.as_ref().and_then(|retry| retry.queue_type) == Some(ChosenQueueType::Classic);
    if dead_letter.max_length.is_some() && classic_retry {
        found.push((
            "deadLetter.maxLength",
            "classic retry queues lose what a full DLQ refuses: leave it out, or make them quorum",
        ));
    }
    let braces = |name: &str| name.replace("{queue}", "").contains(['{', '}']);
    if dead_letter.name.as_deref().is_some_and(braces) {
        found.push(("deadLetter.name", "only {queue} may appear in braces here"));
    }
    let headers = || dead_letter.quarantine.iter().flat_map(|entry| entry.headers.keys());
    if headers().any(|name| name == "x-match") {
        found.push((
            "deadLetter.quarantine",
            "x-match isn't a header but sets how headers are matched: remove it (all of them must match)",
        ));
    }
    if headers().any(|name| name.is_empty() || name.len() > 127) {
        found.push(("deadLetter.quarantine", "a header's name has 1 to 127 characters"));
    }
    found
}
