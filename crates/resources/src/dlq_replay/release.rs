//! How a replay waits for a rollout, and for the release that has its fix.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DlqReplaySpec, ReplayTo};
use crate::{ConsumerRelease, ConsumerStatus, Duration, RetryPipeline};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(24 * 3_600);

/// A release of the pipeline's consumer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AfterRelease {
    /// Its image, such as orders:2.4.1, with or without the registry. Or only its tag or digest, such as "2.4.1".
    #[schemars(length(min = 1, max = 512), pattern(r"^[A-Za-z0-9][A-Za-z0-9._:/@-]*$"))]
    pub image: String,
    /// How long after its creation the replay ends as DeadlineExceeded, if the release has not come. Default 24h.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Duration>,
}

impl AfterRelease {
    pub fn time_limit(&self) -> Duration {
        self.timeout.unwrap_or(DEFAULT_TIMEOUT)
    }

    /// Why it is not certain that every consumer has the release. Without a pod, only a message can start one.
    pub fn why_missing(&self, pipeline: &RetryPipeline) -> Option<String> {
        let Some(consumers) = pipeline.consumer_status() else {
            return Some("the operator has not seen the consumer's pods yet".to_owned());
        };
        let lacking = consumers.releases.iter().filter(|release| !release.has_image(&self.image));
        let is_starting = !consumers.releases.is_empty()
            && consumers.end_of_delay().is_some()
            && consumers.rollouts.last().is_some_and(|one| one.running.is_none());
        let starting = || is_starting.then(|| "no pod with it has started yet".to_owned());
        consumers.why_unknown().or_else(|| describe_pods(lacking)).or_else(starting)
    }

    /// As [`Self::why_missing`], for a replay that has its plan. A release that has first come after the fix is no obstacle.
    fn why_rolled_back(&self, consumers: &ConsumerStatus) -> Option<String> {
        let first_rollout = |is_wanted: &dyn Fn(&ConsumerRelease) -> bool| {
            consumers.rollouts.iter().position(|one| is_wanted(&one.release))
        };
        let fixed = first_rollout(&|release| release.has_image(&self.image));
        let is_later =
            |release: &ConsumerRelease| fixed.is_some() && first_rollout(&|other| other == release) > fixed;
        describe_pods(
            consumers.releases.iter().filter(|release| !release.has_image(&self.image) && !is_later(release)),
        )
    }
}

fn describe_pods<'a>(releases: impl Iterator<Item = &'a ConsumerRelease>) -> Option<String> {
    let names = Vec::from_iter(releases.map(|release| release.describe(None)));
    (!names.is_empty()).then(|| format!("some pods have {}", names.join(", ")))
}

impl DlqReplaySpec {
    /// Whether its messages go to the pods of the pipeline's `consumerSelector`.
    pub(crate) fn reaches_consumer_pods(&self, pipeline: &RetryPipeline) -> bool {
        pipeline.spec.consumer_selector.is_some()
            && matches!(self.to(), ReplayTo::WorkQueue {} | ReplayTo::Origin {})
    }

    /// Why the replay must move nothing while a rollout is in progress.
    pub fn wait_for_rollout(&self, pipeline: &RetryPipeline) -> Option<String> {
        let consumers = pipeline
            .consumer_status()
            .filter(|status| status.delays_replays && self.reaches_consumer_pods(pipeline))?;
        let release = consumers.describe_rollout(consumers.rollouts.len().checked_sub(1)?);
        Some(format!(
            "the replay waits for the rollout of {release}, until {} at the latest",
            consumers.end_of_delay()?
        ))
    }

    /// Why a running replay must pause for its consumers.
    pub fn wait_for_consumers(&self, pipeline: &RetryPipeline) -> Option<String> {
        let for_fix =
            self.after_release.as_ref().zip(pipeline.consumer_status()).and_then(|(wanted, consumers)| {
                Some(format!(
                    "the replay waits until every consumer has {}: {}",
                    wanted.image,
                    wanted.why_rolled_back(consumers)?
                ))
            });
        for_fix.or_else(|| self.wait_for_rollout(pipeline))
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    #[rstest]
    #[case::scaled_to_zero(json!([{"images": ["orders:1"]}]), json!([]), false)]
    #[case::selector_has_never_matched(json!([]), json!([]), true)]
    #[case::running_from_the_start(json!([{"images": ["orders:2"]}]), json!([{"images": ["orders:2"]}]), false)]
    #[case::image_is_not_pulled(
        json!([{"images": ["orders:2"], "started": "2026-01-01T00:00:00Z"}]), json!([{"images": ["orders:2"]}]), true
    )]
    fn release_is_missing_while_no_pod_was_seen_or_has_started(
        #[case] rollouts: serde_json::Value,
        #[case] releases: serde_json::Value,
        #[case] is_missing: bool,
    ) {
        let pipeline = json!({
            "metadata": {},
            "spec": {
                "broker": {"secretRef": {"name": "r"}}, "source": {"queue": {"name": "q"}},
                "consumerSelector": {"matchLabels": {"app": "orders"}},
            },
            "status": {"consumers": {"selector": "app=orders", "rollouts": rollouts, "releases": releases}},
        });
        let wanted = AfterRelease { image: "orders:2".to_owned(), timeout: None };

        assert_eq!(wanted.why_missing(&serde_json::from_value(pipeline).unwrap()).is_some(), is_missing);
    }

    #[rstest]
    #[case::fixed(&["1", "2"], &["2"], false)]
    #[case::later_release(&["1", "2", "3"], &["3"], false)]
    #[case::rollback(&["1", "2", "1"], &["1"], true)]
    #[case::old_pod_has_woken(&["1"], &["1"], true)]
    #[case::no_pod(&["1"], &[], false)]
    fn running_replay_pauses_for_a_release_from_before_its_fix(
        #[case] history: &[&str],
        #[case] pods: &[&str],
        #[case] pauses: bool,
    ) {
        let releases = |tags: &[&str]| {
            Vec::from_iter(tags.iter().map(|tag| json!({"images": [format!("orders:{tag}")]})))
        };
        let status = json!({"selector": "", "rollouts": releases(history), "releases": releases(pods)});
        let wanted = AfterRelease { image: "orders:2".to_owned(), timeout: None };

        assert_eq!(wanted.why_rolled_back(&serde_json::from_value(status).unwrap()).is_some(), pauses);
    }
}
