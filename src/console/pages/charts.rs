//! The charts of failure times and of a queue's depth. Each has a scale, and shades the time that was not read.

use maud::{Markup, html};
use redrive_resources::{ConsumerStatus, RetryPipeline, timestamp};

use super::parts::{date, number};

/// The maximum number of bars in a chart of failures.
const BARS: u64 = 40;
/// The size of a chart's coordinates.
const WIDTH: u64 = 160;
const HEIGHT: u64 = 40;
/// The periods of a bar, in seconds. Longer periods are whole days.
const BAR_PERIODS: [u64; 14] = [2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 10_800, 21_600];
const DAY: u64 = 86_400;

/// The time axis that the charts of one page share. Times are in seconds since 1970.
#[derive(Clone, Copy)]
pub(super) struct ChartPeriod {
    pub(super) start: u64,
    bar: u64,
    read_until: u64,
    now: u64,
}

impl ChartPeriod {
    /// Omits up to a tenth of the times if they would compress the rest into a few bars.
    /// Reaches back to the release that preceded them, because retries lie between a release and its dead letters.
    pub(super) fn new(
        times: impl Iterator<Item = u64>,
        pipeline: Option<&RetryPipeline>,
        read_until: u64,
        now: u64,
    ) -> Option<Self> {
        let mut times: Vec<u64> = times.collect();
        times.sort_unstable();
        let outliers = if times.len() > 2 { times.len().div_ceil(10) } else { 0 };
        let longest = now.saturating_sub(*times.get(outliers)?).max(60).saturating_mul(4);
        let span = times.into_iter().map(|time| now.saturating_sub(time)).find(|age| *age <= longest)?;
        let release =
            pipeline.zip(timestamp(now - span)).and_then(|(pipeline, first)| pipeline.release_before(first));
        let span = release.map_or(span, |(began, _)| now.saturating_sub(began.as_second().unsigned_abs()));
        let shortest = span.div_ceil(BARS - 1);
        let bar =
            BAR_PERIODS.into_iter().find(|bar| *bar >= shortest).unwrap_or(shortest.next_multiple_of(DAY));
        // Bars begin at round times, so that they keep their heights from one update to the next.
        Some(Self { start: (now / bar).saturating_sub(BARS - 1) * bar, bar, read_until, now })
    }

    /// The width of the time that was not read.
    fn unread_width(self) -> u64 {
        (self.now.saturating_sub(self.read_until) * WIDTH / (self.bar * BARS)).min(WIDTH)
    }

    fn bar_label(self) -> String {
        match self.bar {
            DAY.. => format!("{} d", self.bar / DAY),
            3_600.. => format!("{} h", self.bar / 3_600),
            60.. => format!("{} min", self.bar / 60),
            seconds => format!("{seconds} s"),
        }
    }

    pub(super) fn legend(self) -> Markup {
        html! { @if self.unread_width() > 0 { span.legend { "Not read: after " (date(Some(self.read_until))) } } }
    }

    /// A line where each release of the pipeline's consumer began to run.
    fn release_marks(self, pipeline: Option<&RetryPipeline>) -> Markup {
        let releases = pipeline.and_then(RetryPipeline::consumer_status).map(ConsumerStatus::release_times);
        html! { @for (time, name) in releases.unwrap_or_default() {
            @let time = time.as_second().unsigned_abs();
            @if let Some(offset) = time.checked_sub(self.start) {
                @let x = (offset.saturating_mul(WIDTH) / (self.bar * BARS)).min(WIDTH);
                line.release x1=(x) x2=(x) y1="0" y2=(HEIGHT) { title { (name) " began to run at " (date(Some(time))) } }
            }
        } }
    }

    pub(super) fn failures(
        self,
        times: impl Iterator<Item = u64>,
        pipeline: Option<&RetryPipeline>,
    ) -> Markup {
        let mut counts = [0_u64; BARS as usize];
        let mut earlier = 0;
        for time in times {
            match time.checked_sub(self.start) {
                Some(offset) => counts[(offset / self.bar).min(BARS - 1) as usize] += 1,
                None => earlier += 1,
            }
        }
        let most = counts.into_iter().max().unwrap_or_default();
        let unread = self.unread_width();
        let shapes = html! {
            @if unread > 0 { (unread_area(WIDTH - unread, unread)) }
            @for (count, bar) in counts.into_iter().zip(0_u64..).filter(|(count, _)| *count > 0) {
                @let height = (count * HEIGHT / most).max(2);
                rect x=(bar * WIDTH / BARS) y=(HEIGHT - height) width="3" height=(height) {}
            }
            (self.release_marks(pipeline))
        };
        let label = format!("Failures since {}", date(Some(self.start)));
        html! {
            (frame(&label, &format!("{} in {}", number(most), self.bar_label()), &shapes))
            @if earlier > 0 { small { (number(earlier)) " earlier, not shown" } }
        }
    }
}

/// The depths of a queue, oldest first. The scale begins at zero.
pub(super) fn depth_trend(depths: &[Option<u64>]) -> Markup {
    let Some(most) = depths.iter().flatten().copied().max().filter(|most| *most > 0) else { return html! {} };
    let step = (WIDTH / depths.len() as u64).max(3);
    let shapes = html! { @for (depth, position) in depths.iter().zip(0_u64..) { @match depth {
        None => { (unread_area(position * step, step)) }
        Some(0) => {}
        Some(depth) => {
            @let height = (depth * HEIGHT / most).max(2);
            rect x=(position * step + 1) y=(HEIGHT - height) width=(step - 2) height=(height) {}
        }
    } } };
    frame("Dead letters in the last 10 minutes", &format!("0 to {}", number(most)), &shapes)
}

fn unread_area(start: u64, width: u64) -> Markup {
    html! { rect.unread x=(start) width=(width) height=(HEIGHT) {} }
}

fn frame(label: &str, scale: &str, shapes: &Markup) -> Markup {
    html! { div.chart {
        small.scale { (scale) }
        svg viewBox={ "0 0 " (WIDTH) " " (HEIGHT) } preserveAspectRatio="none" role="img" aria-label=(label) { (shapes) }
    } }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chart(times: &[u64], read_until: u64) -> String {
        let period = ChartPeriod::new(times.iter().copied(), None, read_until, 10_000).expect("a period");
        period.failures(times.iter().copied(), None).0
    }

    #[test]
    fn chart_starts_after_an_outlier_and_keeps_evenly_spread_times() {
        assert!(chart(&[0, 9_000, 9_100, 9_900], 10_000).contains("1 earlier"));
        assert!(!chart(&Vec::from_iter(0..10_000), 10_000).contains("earlier"));
    }

    #[test]
    fn chart_accepts_extreme_timestamps() {
        assert_eq!(chart(&[0, u64::MAX], u64::MAX).matches("<rect x").count(), 2);
    }

    #[test]
    fn charts_have_a_scale_and_shade_only_the_time_that_was_not_read() {
        let old = chart(&[9_000, 9_001], 9_400);
        assert!(old.contains("2 in 30 s") && old.contains(r#"class="unread" x="80" width="80""#), "{old}");
        assert!(!chart(&[9_000], 10_000).contains("unread"));
        let trend = depth_trend(&[None, Some(0), Some(1_200)]).0;
        assert!(depth_trend(&[Some(600), Some(1_200)]).0.contains(r#"height="20""#));
        assert!(trend.contains("0 to 1,200") && trend.matches("unread").count() == 1, "{trend}");
    }
}
