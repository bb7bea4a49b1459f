//! How soon recovery ends each kind of outage, in simulated seconds.

use rstest::rstest;

use super::scenario::Capacity::{CollapsesAbove, RefusesAbove};
use super::scenario::Event::*;
use super::scenario::Framework::*;
use super::scenario::{Consumer, HOUR, MINUTE, PLAIN, SMALL, Scenario};

const LONG: Scenario = Scenario { outage: 30..30 + 8 * MINUTE, ..SMALL };
const QUIET: Scenario = Scenario { per_hour: 0, retries: &[], events: &[(30, GoodDeadLetters(60))], ..LONG };
const MIXED: Scenario = Scenario { per_hour: 4 * HOUR, poison_percent: 2, ..SMALL };
/// A cause whose tests fail, with one good message.
const HIDDEN: Scenario = Scenario {
    affected_percent: 0,
    events: &[(30, PoisonDeadLetters(22)), (30, GoodDeadLetters(1)), (30, PoisonDeadLetters(100))],
    ..SMALL
};

#[rstest]
#[case::plain(PLAIN, 45)]
#[case::reported_errors(Scenario { framework: ReportsErrors, ..MIXED }, 75)]
#[case::native(Scenario { framework: Native, ..MIXED }, 100)]
#[case::application(Scenario { framework: Application, ..MIXED }, 100)]
#[case::long_retries(Scenario { framework: Application, retries: &[600], affected_percent: 0, outage: 30..40, ..QUIET }, 75)]
#[case::one_tenant_in_twenty(Scenario { affected_percent: 5, per_hour: 5 * HOUR, poison_percent: 1, ..LONG }, 120)]
#[case::one_tenant_with_reported_errors(Scenario { framework: ReportsErrors, affected_percent: 5, per_hour: 5 * HOUR, ..LONG }, 120)]
#[case::one_message_a_minute(Scenario { per_hour: 60, ..LONG }, 120)]
#[case::one_message_and_a_restart(Scenario { per_hour: 60, outage: 60..120, events: &[(110, OperatorStops(5))], ..SMALL }, 120)]
#[case::no_traffic(QUIET, 120)]
#[case::limited(Scenario { capacity: RefusesAbove(40), ..PLAIN }, 120)]
#[case::limited_and_shared(Scenario { pipelines: 5, per_hour: 2 * HOUR, capacity: RefusesAbove(20), ..SMALL }, 120)]
#[case::barely_any_capacity(Scenario { capacity: RefusesAbove(2), retries: &[1], ..SMALL }, 150)]
#[case::fragile(Scenario { capacity: CollapsesAbove(14), retries: &[1], ..MIXED }, 60)]
#[case::flapping(Scenario { outage: 30..60, repeats: (60, 5), ..SMALL }, 7 * MINUTE)]
#[case::timeouts(Scenario { timeout: 30, retries: &[], outage: 30..200, ..SMALL }, 180)]
#[case::old_poison(Scenario { events: &[(30, PoisonDeadLetters(100))], ..SMALL }, 180)]
#[case::old_poison_with_its_own_error(Scenario { framework: ReportsErrors, events: &[(30, PoisonDeadLetters(100))], ..SMALL }, 90)]
#[case::hidden_among_poison(HIDDEN, 180)]
#[case::hidden_among_steady_poison(Scenario { framework: Application, poison_percent: 10, retries: &[1], ..HIDDEN }, 15 * MINUTE)]
#[case::polling_consumer(Scenario { consumer: Consumer::Polls(60), outage: 30..75, ..QUIET }, 10 * MINUTE)]
#[case::broker_restart(Scenario { events: &[(90, BrokerStops(20))], ..SMALL }, 120)]
fn good_messages_are_handled_in_time(#[case] scenario: Scenario, #[case] seconds: u64) {
    Scenario { runs_on: seconds + 20, ..scenario }
        .assert(|run| run.recovery_time() <= seconds && run.collapses == 0);
}

#[test]
fn steady_poison_is_replayed_in_one_batch_a_minute() {
    Scenario { affected_percent: 0, poison_percent: 10, outage: 0..0, runs_on: 10 * MINUTE, ..SMALL }
        .assert(|run| run.log.replays <= 10 && !run.has_shown("Outage"));
}
