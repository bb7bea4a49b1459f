//! Derives the rollouts of a consumer from its pods. Pure.
//!
//! A release is a set of images, so scaling and restarts are none. Owners and template hashes are not used, because each
//! kind of workload has its own, and a rollback reuses an old one.
//!
//! A pending, crashing or terminating pod counts as a pod of its release, because it may consume messages.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ContainerState, Pod};
use kube::ResourceExt;
use redrive_resources::conditions::cut;
use redrive_resources::{
    ConsumerRelease, ConsumerRollout, ConsumerStatus, MAX_IMAGE_LENGTH, MAX_IMAGES, MAX_ROLLOUTS, Time,
};

/// A pod that consumes, or may do so soon.
#[derive(Clone, Debug)]
pub(super) struct ConsumerPod {
    release: ConsumerRelease,
    created: Timestamp,
    /// When the first of its own containers began to run.
    running: Option<Timestamp>,
}

impl ConsumerPod {
    /// `None` if its containers have ended for good. A terminating pod still consumes.
    pub(super) fn of(pod: &Pod) -> Option<Self> {
        let status = pod.status.as_ref();
        if matches!(status.and_then(|status| status.phase.as_deref()), Some("Succeeded" | "Failed")) {
            return None;
        }
        let all = &pod.spec.as_ref()?.containers;
        let own = Vec::from_iter(all.iter().filter(|container| !is_injected(pod, &container.name)));
        let own = if own.is_empty() { Vec::from_iter(all) } else { own };
        let images =
            own.iter().filter_map(|container| Some(cut(container.image.as_ref()?, MAX_IMAGE_LENGTH)));
        let states = status.iter().flat_map(|status| status.container_statuses.iter().flatten());
        let states = states.filter(|state| own.iter().any(|container| container.name == state.name));
        Some(Self {
            release: ConsumerRelease { images: images.take(MAX_IMAGES).collect() },
            created: pod.creation_timestamp()?.0,
            running: states
                .flat_map(|one| [&one.state, &one.last_state])
                .flatten()
                .filter_map(start_time)
                .min(),
        })
    }
}

/// The API server records the managers of a new pod's fields before admission, so no manager has an injected container.
fn is_injected(pod: &Pod, container: &str) -> bool {
    let key = format!(r#"k:{{"name":"{container}"}}"#);
    let mut managed = pod.managed_fields().iter().filter_map(|entry| entry.fields_v1.as_ref());
    managed.all(|fields| fields.0["f:spec"]["f:containers"].get(&key).is_none())
}

fn start_time(state: &ContainerState) -> Option<Timestamp> {
    let running = state.running.as_ref().and_then(|running| running.started_at.as_ref());
    running.or_else(|| state.terminated.as_ref()?.started_at.as_ref()).map(|time| time.0)
}

/// One entry for each release, with the earliest times of its pods. The oldest first.
fn group_by_release(pods: Vec<ConsumerPod>) -> Vec<ConsumerPod> {
    let mut releases: BTreeMap<ConsumerRelease, ConsumerPod> = BTreeMap::new();
    for pod in pods {
        let first = releases.entry(pod.release.clone()).or_insert(pod.clone());
        first.created = first.created.min(pod.created);
        first.running = first.running.into_iter().chain(pod.running).min();
    }
    let mut releases = Vec::from_iter(releases.into_values());
    releases.sort_by_key(|pod| pod.created);
    releases.truncate(MAX_ROLLOUTS);
    releases
}

pub(super) fn next_status(last: &ConsumerStatus, pods: Vec<ConsumerPod>, now: Timestamp) -> ConsumerStatus {
    let present = group_by_release(pods);
    let mut rollouts = last.rollouts.clone();
    // After a gap, the last rollout is the only release that is known to have been there.
    let is_known = |release| {
        last.releases.contains(release) || last.rollouts.last().is_some_and(|one| one.release == *release)
    };
    for pods in present.iter().filter(|pods| !is_known(&pods.release)) {
        let started = (!rollouts.is_empty()).then_some(Time(pods.created));
        rollouts.push(ConsumerRollout {
            release: pods.release.clone(),
            started,
            ..ConsumerRollout::default()
        });
    }
    let find = |rollout: &ConsumerRollout| present.iter().find(|pods| pods.release == rollout.release);
    // A rollout was undone before all older pods had gone.
    if let Some(remaining) = present.last().filter(|_| rollouts.last().and_then(find).is_none()) {
        let release = remaining.release.clone();
        rollouts.push(ConsumerRollout { release, started: Some(Time(now)), ..ConsumerRollout::default() });
    }
    rollouts.drain(..rollouts.len().saturating_sub(MAX_ROLLOUTS));
    if let Some(rollout) = rollouts.last_mut().filter(|one| one.started.is_some() && one.finished.is_none())
        && let Some(running) = find(rollout).and_then(|pods| pods.running).map(Time)
    {
        rollout.running =
            rollout.running.take().or(Some(running).filter(|time| Some(time) >= rollout.started.as_ref()));
        rollout.finished = (present.len() == 1).then_some(Time(now));
    }
    let releases = Vec::from_iter(present.into_iter().map(|pods| pods.release));
    let mut status = ConsumerStatus {
        selector: last.selector.clone(),
        unknown: None,
        releases,
        rollouts,
        delays_replays: false,
    };
    status.delays_replays = !status.releases.is_empty() && status.end_of_delay().is_some_and(|end| now < end);
    status
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    fn time(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    /// Each step lists the pods, one letter for each release. A pod in upper case is pending. A release's pods are as old
    /// as its first step in a row, and steps are 100 seconds apart.
    fn observe(steps: &[&str]) -> ConsumerStatus {
        let mut created = BTreeMap::new();
        (0..).step_by(100).zip(steps).fold(ConsumerStatus::default(), |last, (now, step)| {
            created.retain(|name: &char, _| step.to_lowercase().contains(*name));
            let pods = step.chars().map(|letter| {
                let name = letter.to_ascii_lowercase();
                let created = time(*created.entry(name).or_insert(now));
                let release = ConsumerRelease { images: vec![name.to_string()] };
                ConsumerPod { release, created, running: (letter == name).then_some(created) }
            });
            next_status(&last, pods.collect(), time(now))
        })
    }

    /// `…` marks a rollout that has started and not finished.
    #[rstest]
    #[case::first_sight(&["aa"], "a", false)]
    #[case::first_sight_of_a_rollout(&["ab"], "a b…", true)]
    #[case::scaling_and_restarts(&["a", "aaa", "aA", "", "A", "a"], "a", false)]
    #[case::old_pod_still_terminates(&["aa", "aB", "abb"], "a b…", true)]
    #[case::rolling_update(&["aa", "aB", "ab", "bb"], "a b", false)]
    #[case::recreate_until_a_pod_runs(&["a", "", "B"], "a b…", true)]
    #[case::rollback(&["a", "ab", "b", "ba", "a"], "a b a", false)]
    #[case::rollback_halfway(&["a", "ab", "a"], "a b… a", false)]
    #[case::overtaken_rollout(&["a", "ab", "abc", "c"], "a b… c", false)]
    #[case::long_canary(&["a", "ab", "ab", "ab", "ab", "ab", "ab", "ab"], "a b…", false)]
    #[case::scaled_to_zero_halfway(&["a", "ab", ""], "a b…", false)]
    #[case::history_is_bounded(&["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"], "b c d e f g h i j k", false)]
    fn rollouts_follow_the_images_of_the_pods(
        #[case] steps: &[&str],
        #[case] history: &str,
        #[case] delays: bool,
    ) {
        let status = observe(steps);

        let name = |one: &ConsumerRollout| {
            one.release.describe(None)
                + if one.started.is_some() && one.finished.is_none() { "…" } else { "" }
        };
        assert_eq!(Vec::from_iter(status.rollouts.iter().map(name)).join(" "), history);
        assert_eq!(status.delays_replays, delays);
    }

    #[test]
    fn only_a_release_that_was_seen_to_start_has_a_time() {
        assert_eq!(observe(&["a", "ab", "a"]).release_times(), [(time(100), "b".to_owned())]);
    }

    #[rstest]
    #[case("Running", Some(vec!["orders:1"]))]
    #[case("Failed", None)]
    fn release_leaves_out_injected_containers_and_ended_pods(
        #[case] phase: &str,
        #[case] images: Option<Vec<&str>>,
    ) {
        let fields = json!({"f:spec": {"f:containers": {r#"k:{"name":"app"}"#: {}}}});
        let pod = json!({
            "metadata": {"creationTimestamp": time(0), "deletionTimestamp": time(1), "managedFields": [{"fieldsV1": fields}]},
            "spec": {"containers": [{"name": "proxy", "image": "mesh:7"}, {"name": "app", "image": "orders:1"}]},
            "status": {"phase": phase},
        });

        let pod = ConsumerPod::of(&serde_json::from_value(pod).unwrap());

        assert_eq!(pod.as_ref().map(|pod| pod.release.images.iter().map(String::as_str).collect()), images);
    }
}
