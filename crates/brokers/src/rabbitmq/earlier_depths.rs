//! The samples of a queue's depth that the management plugin keeps for its charts.

use std::time::Duration;

use redrive_topology::statistics::STATISTICS_INTERVAL;
use serde_json::Value;

use super::management::Management;
use crate::interface::{BrokerError, EarlierDepth};

/// By default the broker keeps a sample of every five seconds for ten minutes.
const SAMPLES: &str = "?columns=messages_details.samples,reductions_details.samples&lengths_age=600&lengths_incr=5&data_rates_age=600&data_rates_incr=5";

impl Management {
    pub async fn depth_history(&self, vhost: &str, queue: &str) -> Result<Vec<EarlierDepth>, BrokerError> {
        Ok(to_history(&self.queue_columns(vhost, queue, SAMPLES).await?.unwrap_or_default()))
    }
}

/// The broker reports zeros for the time before its first sample, so after a restart all messages would seem new. The
/// work that the queue's process has done (`reductions`) is zero only in that padding.
fn to_history(queue: &Value) -> Vec<EarlierDepth> {
    let samples = |name: &str| {
        let rows = queue[name]["samples"].as_array().into_iter().flatten();
        Vec::from_iter(rows.filter_map(|row| row["timestamp"].as_u64().zip(row["sample"].as_u64())))
    };
    let first_above_zero =
        |name| samples(name).iter().filter(|(_, value)| *value > 0).map(|(time, _)| *time).min();
    // The two are collected separately, so the first depth can follow one interval later.
    let running = first_above_zero("reductions_details").map_or(u64::MAX, |time| time.saturating_add(1));
    let first = running.min(first_above_zero("messages_details").unwrap_or(u64::MAX));
    let mut depths = samples("messages_details");
    depths.retain(|(time, _)| *time >= first);
    depths.sort_unstable();
    let newest = depths.last().map_or(0, |(time, _)| *time);
    let to_depth = |(time, depth): (u64, u64)| EarlierDepth {
        age: Duration::from_millis(newest - time) + STATISTICS_INTERVAL,
        depth,
    };
    depths.into_iter().map(to_depth).collect()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    #[rstest]
    #[case::burst([7, 8, 9, 10], &[0, 0, 300])]
    #[case::restart([0, 0, 9, 10], &[300])]
    #[case::no_reductions([0, 0, 0, 0], &[300])]
    fn padding_before_the_first_sample_is_no_empty_queue(
        #[case] reductions: [u64; 4],
        #[case] expected: &[u64],
    ) {
        let details = |values: [u64; 4]| {
            let rows =
                (0..4).rev().map(|step: usize| json!({"timestamp": step * 5_000, "sample": values[step]}));
            json!({"samples": Vec::from_iter(rows)})
        };
        let queue =
            json!({"messages_details": details([0, 0, 0, 300]), "reductions_details": details(reductions)});
        assert_eq!(Vec::from_iter(to_history(&queue).iter().map(|sample| sample.depth)), expected);
    }
}
