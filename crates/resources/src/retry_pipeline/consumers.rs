//! The pods of a pipeline's consumer, and the rollouts of their images.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use redrive_topology::formatting::shell_word;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::super::{Time, is_false, schema};
use super::RetryPipeline;

pub const MAX_ROLLOUTS: usize = 10;
pub const MAX_IMAGES: usize = 5;
pub const MAX_IMAGE_LENGTH: usize = 512;
/// A cause that is first seen later is not shown with the release before it.
const MAX_RELEASE_DISTANCE: SignedDuration = SignedDuration::from_hours(1);
/// A canary can last for days.
const MAX_REPLAY_DELAY: SignedDuration = SignedDuration::from_mins(10);
/// Log lines can precede the recorded failure.
const LOG_MARGIN: SignedDuration = SignedDuration::from_secs(10);

/// Selects pods by their labels.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConsumerSelector {
    /// Labels that all these pods have, as in the selector of their Deployment, StatefulSet or Rollout.
    #[schemars(schema_with = "labels")]
    pub match_labels: BTreeMap<String, String>,
}

fn labels(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object", "minProperties": 1, "maxProperties": 8,
        "additionalProperties": {"type": "string", "maxLength": 63, "pattern": "^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$"},
    })
}

impl ConsumerSelector {
    pub fn matches(&self, labels: &BTreeMap<String, String>) -> bool {
        self.match_labels.iter().all(|(name, value)| labels.get(name) == Some(value))
    }

    /// As `kubectl --selector` takes it.
    pub fn to_query(&self) -> String {
        Vec::from_iter(self.match_labels.iter().map(|(name, value)| format!("{name}={value}"))).join(",")
    }
}

/// The releases of the consumer's pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConsumerStatus {
    /// The selector of the pods. If it changes, the history begins again.
    #[schemars(length(max = 4_096))]
    pub selector: String,
    /// Why the operator can't see the pods. The releases are then unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1_024))]
    pub unknown: Option<String>,
    /// The releases that pods have now, including pending and terminating pods. Empty without a pod.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10), extend("x-kubernetes-list-type" = "atomic"))]
    pub releases: Vec<ConsumerRelease>,
    /// The last ten rollouts, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10), extend("x-kubernetes-list-type" = "atomic"))]
    pub rollouts: Vec<ConsumerRollout>,
    /// Whether replays wait for the last rollout. They wait for at most ten minutes from its start.
    #[serde(default, skip_serializing_if = "is_false")]
    pub delays_replays: bool,
}

/// The images of a pod, without injected sidecars.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct ConsumerRelease {
    /// The images of its first five containers.
    #[schemars(length(max = 5), inner(length(max = 512)), extend("x-kubernetes-list-type" = "atomic"))]
    pub images: Vec<String>,
}

/// A change of the pods' images. The release that ran when the operator first saw the pods has no times.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConsumerRollout {
    #[serde(flatten)]
    pub release: ConsumerRelease,
    /// When its first pod was created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub started: Option<Time>,
    /// When its first container began to run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub running: Option<Time>,
    /// When the operator saw that no pod of another release was left. Absent if another rollout came first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::moment")]
    pub finished: Option<Time>,
}

impl ConsumerRelease {
    /// `wanted` is an image, with or without its registry and path, or only its tag or digest.
    pub(crate) fn has_image(&self, wanted: &str) -> bool {
        self.images.iter().any(|image| {
            let (tagged, digest) = image.split_once('@').unwrap_or((image, ""));
            let ends_with = |whole: &str| {
                whole.strip_suffix(wanted).is_some_and(|rest| rest.is_empty() || rest.ends_with('/'))
            };
            let tag = short_name(tagged).split_once(':').map(|(_, tag)| tag);
            ends_with(image) || ends_with(tagged) || tag == Some(wanted) || digest == wanted
        })
    }

    /// Its images without their paths, except those that the `other` release has too.
    pub fn describe(&self, other: Option<&Self>) -> String {
        let is_own = |image: &&String| other.is_none_or(|other| !other.images.contains(image));
        let own = Vec::from_iter(self.images.iter().filter(is_own));
        let named = if own.is_empty() { Vec::from_iter(&self.images) } else { own };
        Vec::from_iter(named.into_iter().map(|image| short_name(image))).join(" and ")
    }
}

fn short_name(image: &str) -> &str {
    image.rsplit('/').next().unwrap_or(image)
}

impl ConsumerStatus {
    /// Why the releases are unknown. A selector that has never matched a pod can be misspelt.
    pub fn why_unknown(&self) -> Option<String> {
        let unmatched = || {
            format!("no pod has had the labels {}: correct consumerSelector, or start a pod", self.selector)
        };
        self.unknown.clone().or_else(|| self.rollouts.is_empty().then(unmatched))
    }

    /// Until when replays wait for an unfinished rollout.
    pub fn end_of_delay(&self) -> Option<Timestamp> {
        let rollout = self.rollouts.last().filter(|rollout| rollout.finished.is_none())?;
        rollout.started.as_ref()?.0.checked_add(MAX_REPLAY_DELAY).ok()
    }

    /// The images that the rollout at this index has changed.
    pub fn describe_rollout(&self, index: usize) -> String {
        let before = index.checked_sub(1).map(|before| &self.rollouts[before].release);
        self.rollouts[index].release.describe(before)
    }

    /// When each release began to run, with its name. The oldest first.
    pub fn release_times(&self) -> Vec<(Timestamp, String)> {
        let times = self.rollouts.iter().enumerate();
        times
            .filter_map(|(index, one)| Some((one.running.as_ref()?.0, self.describe_rollout(index))))
            .collect()
    }
}

impl RetryPipeline {
    /// `None` without a selector, and until the operator has reported on the current one.
    pub fn consumer_status(&self) -> Option<&ConsumerStatus> {
        let selector = self.spec.consumer_selector.as_ref()?.to_query();
        self.status.as_ref()?.consumers.as_ref().filter(|status| status.selector == selector)
    }

    /// When the last rollout ended, unless another one has begun since.
    pub fn last_rollout_end(&self) -> Option<&Time> {
        self.consumer_status()?.rollouts.last()?.finished.as_ref()
    }

    /// The last release that began to run within an hour before this time, with its name.
    pub fn release_before(&self, time: Timestamp) -> Option<(Timestamp, String)> {
        let last = self.consumer_status()?.release_times().into_iter().rfind(|(began, _)| *began <= time);
        last.filter(|(began, _)| time.duration_since(*began) <= MAX_RELEASE_DISTANCE)
    }

    /// Follows "first seen", as in "40 s after orders:2.4.0 began to run". It states a time, and not a cause.
    pub fn describe_release_before(&self, first_seen: Option<Timestamp>) -> Option<String> {
        let (began, name) = self.release_before(first_seen?)?;
        let distance = match first_seen?.duration_since(began).as_secs() {
            seconds @ ..120 => format!("{seconds} s"),
            seconds => format!("{} min", seconds / 60),
        };
        Some(format!("{distance} after {name} began to run"))
    }

    /// The command that prints what the consumer's pods have logged since a failure.
    pub fn logs_command(&self, failed: Option<Timestamp>) -> Option<String> {
        let selector = self.spec.consumer_selector.as_ref()?.to_query();
        if self.consumer_status().is_some_and(|status| status.unknown.is_none() && status.rollouts.is_empty())
        {
            return None;
        }
        let since = failed?.checked_sub(LOG_MARGIN).ok()?;
        Some(format!(
            "kubectl logs -n {} -l {} --since-time {since} --tail=-1 --prefix",
            shell_word(&self.namespace()?),
            shell_word(&selector)
        ))
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    #[rstest]
    #[case("2.4.1", true)]
    #[case("orders:2.4.1", true)]
    #[case("example.com:5000/shop/orders:2.4.1", true)]
    #[case("sha256:abc", true)]
    #[case("4.1", false)]
    #[case("2.4", false)]
    #[case("ders:2.4.1", false)]
    #[case("orders", false)]
    #[case("5000", false)]
    fn release_has_an_image_by_its_name_tag_or_digest(#[case] wanted: &str, #[case] has: bool) {
        let images = vec!["proxy:1".to_owned(), "example.com:5000/shop/orders:2.4.1@sha256:abc".to_owned()];

        assert_eq!(ConsumerRelease { images }.has_image(wanted), has);
    }

    #[rstest]
    #[case("12:00:40", Some("40 s after orders:2.4.0 began to run"))]
    #[case("11:59:59", None)]
    #[case("13:00:01", None)]
    fn cause_is_shown_with_the_changed_image_of_a_release_shortly_before_it(
        #[case] seen: &str,
        #[case] text: Option<&str>,
    ) {
        let rollouts = json!([
            {"images": ["shop/orders:2.3.0", "cache:1"]},
            {"images": ["shop/orders:2.4.0", "cache:1"], "running": "2026-01-01T12:00:00Z"},
        ]);
        let pipeline: RetryPipeline = serde_json::from_value(json!({
            "metadata": {},
            "spec": {
                "broker": {"secretRef": {"name": "r"}}, "source": {"queue": {"name": "q"}},
                "consumerSelector": {"matchLabels": {"app": "orders"}},
            },
            "status": {"consumers": {"selector": "app=orders", "rollouts": rollouts}},
        }))
        .unwrap();

        assert_eq!(
            pipeline.describe_release_before(format!("2026-01-01T{seen}Z").parse().ok()).as_deref(),
            text
        );
    }
}
