//! Limits the share of a broker's time that polls and surveys take.
//!
//! The polls of a broker run one at a time, in the order of their requests, so that the duration of a poll is its cost.
//! Each poll and survey is followed by a pause in proportion to that duration.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout};

/// The period for which unused budget accumulates, so that occasional reads need no pause.
const SAVINGS: Duration = Duration::from_secs(60);
/// The maximum time for which a hanging poll or a busy vhost worker delays the next poll.
const LONGEST_TURN: Duration = Duration::from_secs(30);

/// The budget of one broker.
#[derive(Debug)]
pub(crate) struct BrokerBudget {
    line: tokio::sync::Mutex<()>,
    began: Instant,
    /// Whether the last poll got no response. Polls then run in parallel, so that all vhosts report the outage in time.
    is_silent: AtomicBool,
    account: Mutex<BudgetAccount>,
}

/// The permission to poll. The next poll may start when it is dropped.
#[derive(Debug)]
pub(crate) struct PollTurn {
    _ended: oneshot::Sender<()>,
}

impl BrokerBudget {
    pub(crate) fn new(percent: u32, poll_interval: Duration) -> Self {
        let account = Mutex::new(BudgetAccount::new(percent, poll_interval));
        Self {
            line: tokio::sync::Mutex::default(),
            began: Instant::now(),
            is_silent: AtomicBool::new(false),
            account,
        }
    }

    /// Queues a poll. It keeps its place while the caller does other work.
    pub(crate) fn request_turn(self: &Arc<Self>) -> oneshot::Receiver<PollTurn> {
        let (mut grant, granted) = oneshot::channel();
        let budget = self.clone();
        let requested = Instant::now();
        tokio::spawn(async move {
            let _place = tokio::select! {
                place = budget.await_turn() => place,
                () = grant.closed() => return,
            };
            budget.account().record_wait(requested.elapsed());
            let (_ended, ended) = oneshot::channel();
            drop(grant.send(PollTurn { _ended }));
            if !budget.is_silent.load(Ordering::Relaxed) {
                drop(timeout(LONGEST_TURN, ended).await);
            }
        });
        granted
    }

    async fn await_turn(&self) -> Option<tokio::sync::MutexGuard<'_, ()>> {
        if self.account().is_unlimited() {
            return None;
        }
        let place = self.line.lock().await;
        let next_poll = self.account().next_poll;
        sleep_until(self.began + next_poll.saturating_sub(SAVINGS)).await;
        Some(place)
    }

    /// Whether a read needs no pause now.
    pub(crate) fn has_time(&self) -> bool {
        self.account().next_poll <= self.now()
    }

    pub(crate) fn may_survey(&self) -> bool {
        self.account().next_survey <= self.now()
    }

    /// Records a poll without a response. It is free, like every poll that fails.
    pub(crate) fn record_silence(&self) {
        self.is_silent.store(true, Ordering::Relaxed);
    }

    pub(crate) fn charge_poll(&self, took: Duration) {
        self.is_silent.store(false, Ordering::Relaxed);
        self.account().charge_poll(took, self.now());
    }

    pub(crate) fn charge_survey(&self, took: Duration) {
        self.account().charge_survey(took, self.now());
    }

    /// The time between the last two polls of a vhost.
    pub(crate) fn interval(&self) -> Duration {
        self.account().interval
    }

    /// The approximate interval for the status, if it is much longer than configured.
    pub(crate) fn stretched_interval(&self) -> Option<Duration> {
        self.account().stretched
    }

    /// The budget's clock. It starts at [`SAVINGS`], so that a new budget has full savings.
    fn now(&self) -> Duration {
        self.began.elapsed() + SAVINGS
    }

    fn account(&self) -> MutexGuard<'_, BudgetAccount> {
        self.account.lock()
    }
}

/// The arithmetic of a budget. Times are durations since an arbitrary start.
#[derive(Debug)]
struct BudgetAccount {
    percent: u32,
    configured: Duration,
    next_poll: Duration,
    next_survey: Duration,
    interval: Duration,
    stretched: Option<Duration>,
}

impl BudgetAccount {
    fn new(percent: u32, configured: Duration) -> Self {
        Self {
            percent: percent.max(1),
            configured,
            next_poll: Default::default(),
            next_survey: Default::default(),
            interval: configured,
            stretched: None,
        }
    }

    fn is_unlimited(&self) -> bool {
        self.percent >= 100
    }

    /// Polls get the half of the budget that surveys leave, so that a long survey does not stop them.
    fn charge_poll(&mut self, took: Duration, now: Duration) {
        let is_shared = self.next_survey + SAVINGS > now;
        self.next_poll = self.after(self.next_poll, if is_shared { 2 * took } else { took }, now);
    }

    /// Surveys get at most half of the budget.
    fn charge_survey(&mut self, took: Duration, now: Duration) {
        self.next_survey = self.after(self.next_survey, 2 * took, now);
    }

    fn after(&self, next: Duration, took: Duration, now: Duration) -> Duration {
        if self.is_unlimited() {
            return next;
        }
        next.max(now.saturating_sub(SAVINGS + took)) + took * 100 / self.percent
    }

    /// The reported interval changes only by a factor of two or more, because each change writes the status of all
    /// pipelines.
    fn record_wait(&mut self, waited: Duration) {
        self.interval = self.configured + waited;
        let reported = self.stretched.unwrap_or(self.configured);
        if self.interval > 2 * reported || self.interval < reported / 2 || waited < self.configured / 100 {
            let multiple = self.interval.div_duration_f64(self.configured).round();
            self.stretched = (multiple >= 2.0).then(|| self.configured.mul_f64(multiple));
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const DAY: Duration = Duration::from_secs(86_400);

    #[rstest]
    #[case::polls(5, None, (5.0, 0.0))]
    #[case::more_time(20, None, (20.0, 0.0))]
    #[case::with_surveys(5, Some(3 * SECOND), (2.5, 2.5))]
    fn continuous_reads_use_exactly_the_configured_share(
        #[case] percent: u32,
        #[case] survey: Option<Duration>,
        #[case] shares: (f64, f64),
    ) {
        let mut account = BudgetAccount::new(percent, 60 * SECOND);
        let mut now = SAVINGS;
        let mut polls = Duration::ZERO;
        let mut surveys = Duration::ZERO;
        while now < DAY {
            if let Some(took) = survey.filter(|_| account.next_survey <= now) {
                now += took;
                surveys += took;
                account.charge_survey(took, now);
            } else if account.next_poll <= now {
                now += 2 * SECOND;
                polls += 2 * SECOND;
                account.charge_poll(2 * SECOND, now);
            } else {
                now += SECOND;
            }
        }
        let share = |time: Duration| (time.div_duration_f64(DAY) * 1_000.0).round() / 10.0;
        assert_eq!((share(polls), share(surveys)), shares);
    }

    #[test]
    fn a_cheap_poll_needs_no_pause() {
        let mut account = BudgetAccount::new(5, 60 * SECOND);
        for _ in 0..20 {
            account.charge_poll(SECOND / 10, DAY);
        }
        assert!(account.next_poll <= DAY);
    }

    #[test]
    fn a_long_survey_delays_no_cheap_poll() {
        let mut account = BudgetAccount::new(5, 60 * SECOND);
        account.charge_survey(30 * SECOND, DAY);
        account.charge_poll(SECOND, DAY);
        assert!(account.next_poll <= DAY && account.next_survey > DAY + 1_000 * SECOND);
    }

    #[tokio::test]
    async fn polls_of_an_unresponsive_broker_run_in_parallel() {
        let budget = Arc::new(BrokerBudget::new(5, 60 * SECOND));
        let first = budget.request_turn().await.unwrap();
        let mut second = budget.request_turn();
        let third = budget.request_turn();
        tokio::task::yield_now().await;
        assert!(second.try_recv().is_err());
        budget.record_silence();
        drop(first);
        let turns = timeout(LONGEST_TURN / 2, futures::future::try_join(second, third)).await;
        assert!(turns.unwrap().is_ok());
    }

    #[test]
    fn the_reported_interval_changes_rarely() {
        let mut account = BudgetAccount::new(5, 60 * SECOND);
        let reported = [10, 50, 70, 55, 150, 500, 400, 700, 100, 0].map(|waited| {
            account.record_wait(waited * SECOND);
            account.stretched.map_or(0, |interval| interval.as_secs())
        });
        assert_eq!(reported, [0, 0, 120, 120, 120, 540, 540, 540, 180, 0]);
    }
}
