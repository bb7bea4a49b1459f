//! Infers the naming template from the names of retry queues.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};

pub(super) use super::super::names::of_queue;
use super::super::validate::MAX_NUMBER_FROM;
use super::super::{formatting, names};

/// A retry queue's base name and delay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RetryQueueName {
    /// The name, without the suffixes of a generation and a shard.
    pub(super) name: String,
    /// Its delay in milliseconds.
    pub(super) delay: i64,
}

/// A template that gives the retry queues' names, and the queues in the order of their numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RetryQueueNaming {
    pub(super) template: String,
    pub(super) number_from: u32,
    /// For each tier, the index of its queue in the input.
    pub(super) order: Vec<usize>,
}

/// Finds the template. `first` is the number of the first tier, if known; the tiers must then be in order.
///
/// A template with `{delay}` is preferred, because the digits of a delay can look like an attempt number.
pub(super) fn find(queue: &str, tiers: &[RetryQueueName], first: Option<u32>) -> Option<RetryQueueNaming> {
    by_delay(queue, tiers, first)
        .or_else(|| by_number(queue, tiers, first))
        .or_else(|| alone(queue, tiers, first))
}

/// A single tier may have any name.
fn alone(queue: &str, tiers: &[RetryQueueName], first: Option<u32>) -> Option<RetryQueueNaming> {
    let [only] = tiers else { return None };
    fits(queue, tiers, &of_queue(queue, &only.name), first.unwrap_or(0), &[0])
}

fn by_delay(queue: &str, tiers: &[RetryQueueName], first: Option<u32>) -> Option<RetryQueueNaming> {
    let one = tiers.first()?;
    let text = formatting::duration(one.delay);
    let mut order: Vec<usize> = (0..tiers.len()).collect();
    if first.is_none() {
        order.sort_by_key(|index| tiers[*index].delay);
    }
    occurrences(&one.name, &text).into_iter().find_map(|at| {
        let template = template(queue, &one.name[..at], "{delay}", &one.name[at + text.len()..]);
        fits(queue, tiers, &template, first.unwrap_or(0), &order)
    })
}

/// The template with `{delay}` that gives most of the names.
pub(super) fn commonest_by_delay(queue: &str, tiers: &[RetryQueueName]) -> Option<String> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for tier in tiers {
        let text = formatting::duration(tier.delay);
        for at in occurrences(&tier.name, &text) {
            let found = template(queue, &tier.name[..at], "{delay}", &tier.name[at + text.len()..]);
            *counts.entry(found).or_default() += 1;
        }
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(template, _)| template)
}

/// Whether a template with `{delay}` gives this name.
pub(super) fn gives(template: &str, queue: &str, tier: &RetryQueueName) -> bool {
    names::expand(template, queue, 0, &formatting::duration(tier.delay)) == tier.name
}

fn by_number(queue: &str, tiers: &[RetryQueueName], first: Option<u32>) -> Option<RetryQueueNaming> {
    let one = tiers.first()?;
    digit_runs(&one.name).into_iter().find_map(|(begin, end)| {
        let before = &one.name[..begin];
        let after = &one.name[end..];
        let number = |tier: &RetryQueueName| {
            let digits = tier.name.strip_prefix(before)?.strip_suffix(after)?;
            digits.parse::<u32>().ok()
        };
        let numbers: Vec<u32> = tiers.iter().map(number).collect::<Option<_>>()?;
        let mut order: Vec<usize> = (0..tiers.len()).collect();
        order.sort_by_key(|index| numbers[*index]);
        let from = first.unwrap_or(numbers[order[0]]);
        if from > MAX_NUMBER_FROM {
            return None;
        }
        fits(queue, tiers, &template(queue, before, "{attempt}", after), from, &order)
    })
}

/// The naming, if it gives exactly these names.
fn fits(
    queue: &str,
    tiers: &[RetryQueueName],
    template: &str,
    from: u32,
    order: &[usize],
) -> Option<RetryQueueNaming> {
    let gives = (from..).zip(order).all(|(number, index)| {
        let tier = &tiers[*index];
        names::expand(template, queue, number, &formatting::duration(tier.delay)) == tier.name
    });
    gives.then(|| RetryQueueNaming {
        template: template.to_owned(),
        number_from: from,
        order: order.to_vec(),
    })
}

/// A template with the queue's name as a placeholder too, if it occurs.
fn template(queue: &str, before: &str, placeholder: &str, after: &str) -> String {
    format!("{}{placeholder}{}", of_queue(queue, before), of_queue(queue, after))
}

fn occurrences(name: &str, text: &str) -> Vec<usize> {
    name.match_indices(text).map(|(at, _)| at).collect()
}

/// The positions of runs of digits, from the last to the first: the number is rarely in front.
fn digit_runs(name: &str) -> Vec<(usize, usize)> {
    let mut runs = Vec::new();
    let mut begin = None;
    for (at, byte) in name.bytes().chain([b' ']).enumerate() {
        match (byte.is_ascii_digit(), begin) {
            (true, None) => begin = Some(at),
            (false, Some(from)) => {
                runs.push((from, at));
                begin = None;
            }
            _ => {}
        }
    }
    runs.reverse();
    runs
}

/// Common non-ASCII Latin letters, each group prefixed with its ASCII spelling.
const LATIN_LETTERS: &str = "a:àáâãäåāăą ae:æ c:çćč d:ďđð e:èéêëēėęě g:ğģ i:ìíîïīįı k:ķ l:ĺļľł n:ñńņň \
    o:òóôõöøōő oe:œ r:ŕř s:śşšș ss:ß t:ţťț th:þ u:ùúûüūůűų y:ýÿ z:źżž";

/// A name for the resource, of at most 63 letters, digits, hyphens and dots. Latin letters lose their accents. A hash
/// of the queue's name replaces all other characters outside ASCII, so that the name does not depend on other queues.
#[must_use]
pub fn resource_name(queue: &str) -> String {
    let mut latin = queue.to_lowercase().replace(|accent| ('\u{300}'..='\u{36f}').contains(&accent), "");
    for (ascii, letters) in LATIN_LETTERS.split(' ').filter_map(|entry| entry.split_once(':')) {
        latin = latin.replace(|letter: char| letters.contains(letter), ascii);
    }
    if latin.is_ascii() {
        return to_dns_name(&latin, 63);
    }
    latin.retain(|letter| letter.is_ascii());
    let hash = format!("{:x}", Sha256::digest(queue));
    format!("{}-{}", to_dns_name(&latin, 56), &hash[..6])
}

fn to_dns_name(queue: &str, length: usize) -> String {
    let plain = |character: char| match character {
        kept @ ('a'..='z' | '0'..='9' | '.') => kept,
        _ => '-',
    };
    let name: String = queue.chars().map(plain).take(length).collect();
    let labels: Vec<&str> =
        name.split('.').map(|label| label.trim_matches('-')).filter(|label| !label.is_empty()).collect();
    if labels.is_empty() { "queue".to_owned() } else { labels.join(".") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(queue: &str, tiers: &[(&str, i64)]) -> Option<(String, u32)> {
        let tiers: Vec<RetryQueueName> = tiers
            .iter()
            .map(|(name, delay)| RetryQueueName { name: (*name).to_owned(), delay: *delay })
            .collect();
        find(queue, &tiers, None).map(|naming| (naming.template, naming.number_from))
    }

    #[test]
    fn attempt_number_is_found_at_any_position() {
        let numbered = [("a.retry.1", 5_000), ("a.retry.2", 30_000)];
        assert_eq!(found("a", &numbered), Some(("{queue}.retry.{attempt}".to_owned(), 1)));
        let turned = [("2-wait-v2", 30_000), ("1-wait-v2", 5_000)];
        assert_eq!(found("orders", &turned), Some(("{attempt}-wait-v2".to_owned(), 1)));
        let ten: Vec<(String, i64)> =
            (1..=10).map(|number| (format!("q7_{number}"), number * 1_000)).collect();
        let ten: Vec<(&str, i64)> = ten.iter().map(|(name, delay)| (name.as_str(), *delay)).collect();
        assert_eq!(found("q7", &ten), Some(("{queue}_{attempt}".to_owned(), 1)));
    }

    #[test]
    fn delay_template_is_preferred_to_attempt_template() {
        let delays = [("orders.wait.2m", 120_000), ("orders.wait.30s", 30_000)];
        assert_eq!(found("orders", &delays), Some(("{queue}.wait.{delay}".to_owned(), 0)));
        let seconds = [("orders.wait.1s", 1_000), ("orders.wait.2s", 2_000)];
        assert_eq!(found("orders", &seconds), Some(("{queue}.wait.{delay}".to_owned(), 0)));
    }

    #[test]
    fn single_retry_queue_may_have_any_name() {
        let found = |name| found("orders", &[(name, 5_000)]);
        assert_eq!(found("orders.retry"), Some(("{queue}.retry".to_owned(), 0)));
        assert_eq!(found("orders.retry.1"), Some(("{queue}.retry.{attempt}".to_owned(), 1)));
        assert_eq!(found("wait-5000"), Some(("wait-5000".to_owned(), 0)));
    }

    #[test]
    fn irregular_names_give_no_template() {
        assert_eq!(found("orders", &[("orders.short", 5_000), ("orders.long", 30_000)]), None);
        assert_eq!(found("orders", &[("orders.retry.1", 5_000), ("orders.retry.3", 30_000)]), None);
        assert_eq!(found("orders", &[("orders.retry.01", 5_000), ("orders.retry.02", 30_000)]), None);
    }

    #[test]
    fn resource_name_is_the_queue_name_as_a_dns_name() {
        for (queue, name) in [
            ("payments.queue", "payments.queue"),
            ("Orders_EU", "orders-eu"),
            ("..", "queue"),
            ("-a-.-b-", "a.b"),
            ("zakaz é", "zakaz-e"),
            ("Größe.mai\u{308}l", "grosse.mail"),
            ("订单", "queue-3d5436"),
            ("shop.заказы", "shop-058666"),
        ] {
            assert_eq!(resource_name(queue), name);
        }
        assert_eq!(resource_name(&"x".repeat(200)).len(), 63);
    }
}
