//! Groups existing retry queues into tiers, and infers their delays and names.

use super::super::super::expand;
use super::super::super::model::{Destination, QueueType};
use super::super::super::observed::ObservedQueue;
use super::super::super::pipeline::PipelineNames;
use super::super::super::spec::{JitterSpec, Mode};
use super::super::naming::{self, RetryQueueName, RetryQueueNaming};
use super::super::{ImportInput, numbers};
use crate::names::without_generation;

/// The retry settings of existing retry queues.
#[derive(Clone, Debug)]
pub(in super::super) struct FoundRetries {
    pub(in super::super) mode: Mode,
    pub(in super::super) delays: Vec<i64>,
    pub(in super::super) jitter: Option<JitterSpec>,
    pub(in super::super) kind: QueueType,
    pub(in super::super) group_size: Option<i64>,
    pub(in super::super) naming: Option<RetryQueueNaming>,
}

/// Why existing retry queues give no retry settings.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(in super::super) enum RetryQueueError {
    #[error("its retry queue {0} does not exist")]
    Missing(String),
    #[error("the retry queue {0} does not lead back to its work queue")]
    NoWayBack(String),
    #[error("its retry queues have delays that no jitter gives")]
    IrregularDelays,
    #[error(
        "the names of its retry queues ({}) follow no template with {{attempt}}, numbered without a gap, or with \
         {{delay}} as in 5s",
        shown(&Vec::from_iter(.0.iter().map(String::as_str)))
    )]
    IrregularNames(Vec<String>),
}

/// An existing tier.
#[derive(Clone, Debug)]
pub(super) struct FoundTier {
    /// The number of its return exchange; 0 in mode Application.
    pub(super) number: u32,
    /// Its name, with the suffix of its generation.
    name: String,
    /// Its delays, shortest first: one for each shard.
    delays: Vec<i64>,
    kind: QueueType,
    group_size: Option<i64>,
}

impl FoundRetries {
    pub(in super::super) fn without_tiers(mode: Mode) -> Self {
        Self {
            mode,
            delays: Vec::new(),
            jitter: None,
            kind: QueueType::Quorum,
            group_size: None,
            naming: None,
        }
    }

    /// The possible retry settings of these tiers: a name's suffix may be a generation, or only resemble one.
    pub(super) fn of_steps(
        queue: &str,
        mode: Mode,
        steps: &[FoundTier],
    ) -> Result<Vec<Self>, RetryQueueError> {
        let Some(one) = steps.first() else { return Ok(Vec::new()) };
        let (delays, jitter) = delays(steps).ok_or(RetryQueueError::IrregularDelays)?;
        let first = (mode == Mode::Broker).then_some(one.number);
        let named = |name: &dyn Fn(&FoundTier) -> String| -> Vec<RetryQueueName> {
            let tier = |(step, delay): (&FoundTier, &i64)| RetryQueueName { name: name(step), delay: *delay };
            steps.iter().zip(&delays).map(tier).collect()
        };
        let whole = named(&|step| step.name.clone());
        let cut = named(&|step| without_generation(&step.name).0.to_owned());
        let mut forms = vec![cut];
        if !forms.contains(&whole) {
            forms.push(whole);
        }
        let candidates: Vec<Self> = forms
            .into_iter()
            .filter_map(|tiers| naming::find(queue, &tiers, first))
            .map(|naming| Self {
                mode,
                delays: naming.order.iter().map(|index| delays[*index]).collect(),
                jitter,
                kind: one.kind,
                group_size: one.group_size,
                naming: Some(naming),
            })
            .collect();
        if candidates.is_empty() {
            Err(RetryQueueError::IrregularNames(steps.iter().map(|step| step.name.clone()).collect()))
        } else {
            Ok(candidates)
        }
    }
}

/// A few names, and how many more there are.
pub(in super::super) fn shown(names: &[&str]) -> String {
    const SHOWN: usize = 4;
    let more = names.len().saturating_sub(SHOWN);
    let listed = names.iter().take(SHOWN).copied().collect::<Vec<_>>().join(", ");
    if more > 0 { format!("{listed} and {more} more") } else { listed }
}

impl FoundTier {
    /// The tier that a rule of `Q.dlx.ladder` leads to.
    pub(super) fn at(
        input: &ImportInput<'_>,
        names: &PipelineNames<'_>,
        target: &Destination,
    ) -> Result<Self, RetryQueueError> {
        let (name, queues): (String, Vec<&String>) = match target {
            Destination::Queue(name) => (name.clone(), vec![name]),
            Destination::Exchange(exchange) => {
                let name = exchange.strip_suffix(".shards").unwrap_or(exchange).to_owned();
                let shards =
                    input.observed.bindings_from(exchange).filter_map(|binding| match &binding.destination {
                        Destination::Queue(name) => Some(name),
                        Destination::Exchange(_) => None,
                    });
                (name, shards.collect())
            }
        };
        let missing = || RetryQueueError::Missing(name.clone());
        let found: Vec<&ObservedQueue> = queues
            .iter()
            .map(|queue| input.observed.queues.get(*queue))
            .collect::<Option<_>>()
            .ok_or_else(missing)?;
        let one = found.first().ok_or_else(missing)?;
        let back = numbers::text(&one.arguments, "x-dead-letter-exchange");
        let number = back
            .and_then(|back| names.return_number(back))
            .ok_or_else(|| RetryQueueError::NoWayBack(name.clone()))?;
        Ok(Self::new(number, name, &found))
    }

    fn new(number: u32, name: String, queues: &[&ObservedQueue]) -> Self {
        let mut delays: Vec<i64> = queues.iter().filter_map(|queue| numbers::ttl(queue)).collect();
        delays.sort_unstable();
        let one = queues.first();
        Self {
            number,
            name,
            delays,
            kind: one.map_or(QueueType::Quorum, |queue| queue.kind),
            group_size: one.and_then(|queue| numbers::group_size(queue)),
        }
    }
}

/// The candidate retry settings for queues in mode Application. Shards of one tier are grouped.
pub(in super::super) fn of_application<'a>(
    input: &ImportInput<'_>,
    source: &str,
    queues: impl Iterator<Item = &'a str>,
) -> Result<Vec<FoundRetries>, RetryQueueError> {
    let tiers: Vec<(&str, &ObservedQueue)> = queues
        .filter_map(|name| Some((name, input.observed.queues.get(name)?)))
        .filter(|(name, queue)| *name != source && numbers::ttl(queue).is_some() && queue.leads_to(source))
        .collect();
    if tiers.is_empty() {
        return Ok(Vec::new());
    }
    let whole: Vec<FoundTier> =
        tiers.iter().map(|(name, queue)| FoundTier::new(0, (*name).to_owned(), &[*queue])).collect();
    let some = of_one_template(source, &whole);
    let whole = FoundRetries::of_steps(source, Mode::Application, &whole);
    let sharded = sharded(&tiers).map(|steps| FoundRetries::of_steps(source, Mode::Application, &steps));
    match sharded {
        Some(Ok(mut candidates)) => {
            candidates.extend(whole.unwrap_or_default());
            Ok(candidates)
        }
        _ => whole.or_else(|why| match some.as_slice() {
            [] => Err(why),
            some => FoundRetries::of_steps(source, Mode::Application, some),
        }),
    }
}

/// The tiers whose names follow the most common template with `{delay}`. The other queues may be left from an earlier
/// template: Redrive does not delete them, since clients may still use them.
fn of_one_template(queue: &str, steps: &[FoundTier]) -> Vec<FoundTier> {
    let named = |step: &FoundTier| RetryQueueName {
        name: step.name.clone(),
        delay: step.delays.get(step.delays.len() / 2).copied().unwrap_or_default(),
    };
    let all: Vec<RetryQueueName> = steps.iter().map(named).collect();
    let Some(template) = naming::commonest_by_delay(queue, &all) else { return Vec::new() };
    let fitting = steps.iter().zip(&all).filter(|(_, tier)| naming::gives(&template, queue, tier));
    fitting.map(|(step, _)| step.clone()).collect()
}

/// The tiers, if all queues are shards: `name.s0`, `name.s1`, …
fn sharded(tiers: &[(&str, &ObservedQueue)]) -> Option<Vec<FoundTier>> {
    let mut groups: std::collections::BTreeMap<&str, Vec<(u32, &ObservedQueue)>> =
        std::collections::BTreeMap::new();
    for (name, queue) in tiers {
        let (base, number) = name.rsplit_once(".s")?;
        groups.entry(base).or_default().push((number.parse().ok()?, queue));
    }
    let step = |(name, mut shards): (&str, Vec<(u32, &ObservedQueue)>)| {
        shards.sort_by_key(|(number, _)| *number);
        let complete = (0..).zip(&shards).all(|(wanted, (number, _))| wanted == *number);
        let queues: Vec<&ObservedQueue> = shards.iter().map(|(_, queue)| *queue).collect();
        (complete && queues.len() > 1).then(|| FoundTier::new(0, name.to_owned(), &queues))
    };
    groups.into_iter().map(step).collect()
}

/// The delays and the jitter that produce these tiers' TTLs.
fn delays(steps: &[FoundTier]) -> Option<(Vec<i64>, Option<JitterSpec>)> {
    let shards = steps.first()?.delays.len();
    if steps.iter().any(|step| step.delays.len() != shards) {
        return None;
    }
    if shards == 1 {
        return Some((steps.iter().filter_map(|step| step.delays.first().copied()).collect(), None));
    }
    let shards = u32::try_from(shards).ok()?;
    (0..=100).find_map(|percent| {
        let jitter = Some(JitterSpec { percent, shards });
        let delays = steps.iter().map(|step| middle(step, jitter)).collect::<Option<Vec<i64>>>()?;
        Some((delays, jitter))
    })
}

/// The delay that the jitter spreads to exactly the observed TTLs.
fn middle(step: &FoundTier, jitter: Option<JitterSpec>) -> Option<i64> {
    let shortest = step.delays.first()?;
    let longest = step.delays.last()?;
    let middle = shortest.checked_add(*longest)? / 2;
    // The shortest TTL is clamped to 1 ms.
    let spreads = |delay: &i64| {
        expand::spread(*delay, jitter).iter().map(|shard| shard.ttl).eq(step.delays.iter().copied())
    };
    [middle, middle - 1, middle + 1].into_iter().find(spreads)
}
