//! What every list shows of a cause: its type, its text, its count, and when it was first and last seen.

use jiff::Timestamp;
use serde::Serialize;

use super::Cause;
use super::activity::describe_age;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct CauseRow {
    pub id: String,
    /// The error type, or else the broker's reason.
    pub summary: String,
    /// The error message without its variable parts. No status, log or audit record may contain it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    pub count: u64,
    #[serde(flatten)]
    pub period: SeenPeriod,
}

/// From the first failure of any message to the latest one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SeenPeriod {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_seen: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_seen: Option<Timestamp>,
    /// Whether some messages record only when they were sent, which can be days before they failed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_send_times: bool,
}

impl SeenPeriod {
    /// `times` are in seconds since 1970.
    pub fn new(times: Option<(u64, u64)>, has_failure_times: bool) -> Self {
        let to_time = |seconds: u64| Timestamp::from_second(seconds.try_into().ok()?).ok();
        Self {
            first_seen: times.and_then(|(first, _)| to_time(first)),
            last_seen: times.and_then(|(_, last)| to_time(last)),
            has_send_times: times.is_some() && !has_failure_times,
        }
    }

    /// The verb after "first" and "last".
    pub fn verb(self) -> &'static str {
        if self.has_send_times { "sent" } else { "seen" }
    }

    /// The cells of the columns "first seen" and "last seen".
    pub fn to_cells(self, now: Timestamp) -> [String; 2] {
        [self.first_seen, self.last_seen].map(|time| match time {
            None => "-".to_owned(),
            Some(time) if self.has_send_times => format!("sent {}", describe_age(time, now)),
            Some(time) => describe_age(time, now),
        })
    }
}

impl CauseRow {
    /// For a user who may read the messages.
    pub fn new(id: &str, cause: &Cause, count: u64, period: SeenPeriod) -> Self {
        let text = cause.shown_pattern().filter(|text| !text.is_empty());
        Self { id: id.to_owned(), summary: cause.summary_with_properties(), text, count, period }
    }

    /// The type and the text, as far as they are known.
    pub fn error(&self) -> String {
        match &self.text {
            Some(text) if self.summary == super::UNTYPED_ERROR => text.clone(),
            Some(text) => format!("{}: {text}", self.summary),
            None => self.summary.clone(),
        }
    }
}

/// The share of a cause, to the nearest percent. Only a cause with all messages has 100.
pub fn percent(count: u64, total: u64) -> u64 {
    if count >= total {
        return 100;
    }
    (count.saturating_mul(100).saturating_add(total / 2) / total).min(99)
}

/// For example `7%` or `<1%`.
pub fn describe_percent(percent: u64) -> String {
    if percent == 0 { "<1%".to_owned() } else { format!("{percent}%") }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(200, 2_903, "7%")]
    #[case(3, 2_903, "<1%")]
    #[case(2_900, 2_903, "99%")]
    #[case(5, 5, "100%")]
    fn share_is_rounded_but_never_to_none_or_all(#[case] count: u64, #[case] total: u64, #[case] text: &str) {
        assert_eq!(describe_percent(percent(count, total)), text);
    }

    #[rstest]
    #[case(Some((0, 120)), true, ["51 min ago", "49 min ago"])]
    #[case(Some((0, 120)), false, ["sent 51 min ago", "sent 49 min ago"])]
    #[case(None, false, ["-", "-"])]
    #[case(Some((0, u64::MAX)), true, ["51 min ago", "-"])]
    fn time_of_sending_is_not_shown_as_a_failure(
        #[case] times: Option<(u64, u64)>,
        #[case] has_failure_times: bool,
        #[case] cells: [&str; 2],
    ) {
        assert_eq!(SeenPeriod::new(times, has_failure_times).to_cells(Timestamp::constant(3_060, 0)), cells);
    }
}
