//! Computes a queue's effective policy from the lists of policies and operator policies.
//!
//! The queue listing names the effective policy only in some of its forms, and with a delay. Of the matching policies,
//! only the one with the highest priority applies. An operator policy is merged on top.
//!
//! Patterns are matched byte by byte, as in Erlang's `re`: names and patterns are first mapped to one character per
//! byte. A pattern that can't be compiled here counts as matching, so that a possible conflict is reported. Like the
//! broker, Redrive skips a whole policy if the queue's type does not support one of its keys.

use std::collections::HashMap;
use std::sync::Arc;

use super::model::{ApplyTo, Policy, QueueType};
use super::names::escape;
use super::observed::{BrokerFacts, Observed};
use super::versions::{VersionNumbers, may_declare_with_any_policy, skips_policy_with};

/// What a policy is matched against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// A queue of this type.
    Queue(QueueType),
    /// An exchange.
    Exchange,
}

impl Subject {
    fn takes(self, policy: &Policy, version: VersionNumbers) -> bool {
        let skips = |key: &String| matches!(self, Self::Queue(kind) if skips_policy_with(version, kind, key));
        self.is_covered_by(policy.apply_to) && !policy.definition.keys().any(skips)
    }

    fn is_covered_by(self, apply_to: ApplyTo) -> bool {
        match self {
            Self::Exchange => matches!(apply_to, ApplyTo::All | ApplyTo::Exchanges),
            Self::Queue(kind) => {
                matches!(apply_to, ApplyTo::All | ApplyTo::Queues) || apply_to == ApplyTo::queues_of(kind)
            }
        }
    }
}

/// The compiled policies of a vhost. Build it once per snapshot, and query it for each object.
#[derive(Clone, Debug)]
pub struct PolicyIndex {
    user: Vec<Compiled>,
    operator: Vec<Compiled>,
    /// Policies with a pattern of the form `^name\z` or `^name$`, by that name. With a thousand pipelines nearly all
    /// policies have this form, and a linear search for every queue would take seconds.
    exact: HashMap<String, Vec<Arc<Policy>>>,
    by_name: HashMap<String, Arc<Policy>>,
    version: VersionNumbers,
}

#[derive(Clone, Debug)]
struct Compiled {
    policy: Arc<Policy>,
    pattern: Option<fancy_regex::Regex>,
}

impl PolicyIndex {
    /// Compiles the policies of a snapshot, by the rules of RabbitMQ 4.
    #[must_use]
    pub fn new(user: &[Policy], operator: Option<&[Policy]>) -> Self {
        let mut exact: HashMap<String, Vec<Arc<Policy>>> = HashMap::new();
        let mut general = Vec::new();
        let mut by_name = HashMap::new();
        for policy in user.iter().cloned().map(Arc::new) {
            by_name.insert(policy.name.clone(), policy.clone());
            match exact_name(&without_quotes(&policy.pattern)) {
                Some(name) => exact.entry(name).or_default().push(policy),
                None => general.push(compile(policy)),
            }
        }
        let operator = operator.unwrap_or_default().iter().cloned().map(Arc::new).map(compile).collect();
        Self { user: general, operator, exact, by_name, version: (4, 0, 0) }
    }

    /// Compiles the policies of a vhost, by the rules of the broker that it was read from.
    pub fn of(observed: &Observed) -> Self {
        let index = Self::new(&observed.policies, observed.operator_policies.as_deref());
        Self { version: observed.version.unwrap_or(index.version), ..index }
    }

    /// Uses the rules of this broker's version.
    #[must_use]
    pub fn for_broker(self, facts: &BrokerFacts) -> Self {
        Self { version: facts.version, ..self }
    }

    /// A user policy by its name.
    #[must_use]
    pub fn named(&self, name: &str) -> Option<&Policy> {
        self.by_name.get(name).map(Arc::as_ref)
    }

    /// The matching user policies, highest priority first. Among equal priorities the broker may apply any: see
    /// [`top_priority`].
    #[must_use]
    pub fn user(&self, name: &str, subject: Subject) -> Vec<&Policy> {
        self.user_where(name, |policy| subject.takes(policy, self.version))
    }

    fn user_where(&self, name: &str, applies: impl Fn(&Policy) -> bool) -> Vec<&Policy> {
        let mut found = matching(&self.user, name, &applies);
        let exact = self.exact.get(name).into_iter().flatten().map(Arc::as_ref);
        found.extend(exact.filter(|policy| applies(policy)));
        best_first(found)
    }

    /// The operator policies that match, in the same order.
    #[must_use]
    pub fn operator(&self, name: &str, subject: Subject) -> Vec<&Policy> {
        best_first(matching(&self.operator, name, |policy| subject.takes(policy, self.version)))
    }

    /// The policies and operator policies with unsupported keys that a queue may still have from its declaration.
    pub(crate) fn unsupported(&self, name: &str, subject: Subject) -> Vec<&Policy> {
        if !may_declare_with_any_policy(self.version) {
            return Vec::new();
        }
        let covers = |policy: &Policy| subject.is_covered_by(policy.apply_to);
        let lists = [self.user_where(name, covers), best_first(matching(&self.operator, name, covers))];
        lists
            .into_iter()
            .flat_map(top_priority)
            .filter(|policy| !subject.takes(policy, self.version))
            .collect()
    }
}

/// The policies that share the highest priority. The broker may apply any of them, because `rabbit_policy:match_all/3`
/// sorts by priority only.
pub fn top_priority<'a>(policies: impl IntoIterator<Item = &'a Policy>) -> Vec<&'a Policy> {
    let mut policies = policies.into_iter().peekable();
    let highest = policies.peek().map(|first| first.priority);
    policies.take_while(|policy| Some(policy.priority) == highest).collect()
}

/// A message about two policies with the same priority, if their definitions differ.
pub(crate) fn ambiguity(tied: &[&Policy]) -> Option<String> {
    let (first, rest) = tied.split_first()?;
    let second = rest.iter().find(|policy| policy.definition != first.definition)?;
    Some(format!(
        "the policies {:?} and {:?} have the same priority, and the broker may apply either: give them different \
         priorities",
        first.name, second.name
    ))
}

fn compile(policy: Arc<Policy>) -> Compiled {
    let pattern = one_char_per_byte(&without_quotes(&policy.pattern));
    Compiled { policy, pattern: fancy_regex::Regex::new(&pattern).ok() }
}

fn matching<'a>(compiled: &'a [Compiled], name: &str, applies: impl Fn(&Policy) -> bool) -> Vec<&'a Policy> {
    let name = one_char_per_byte(name);
    compiled
        .iter()
        .filter(|entry| applies(&entry.policy))
        .filter(|entry| match &entry.pattern {
            Some(pattern) => pattern.is_match(&name).unwrap_or(true),
            None => true,
        })
        .map(|entry| entry.policy.as_ref())
        .collect()
}

fn best_first(mut policies: Vec<&Policy>) -> Vec<&Policy> {
    policies.sort_by(|a, b| b.priority.cmp(&a.priority).then_with(|| a.name.cmp(&b.name)));
    policies
}

/// Maps non-ASCII bytes to characters that are neither letters, digits nor whitespace, as the broker treats them.
fn one_char_per_byte(text: &str) -> String {
    let character = |byte: u8| match byte {
        0..=127 => char::from(byte),
        _ => char::from_u32(0xE000 + u32::from(byte)).unwrap_or(char::REPLACEMENT_CHARACTER),
    };
    text.bytes().map(character).collect()
}

/// Escapes the text between `\Q` and `\E`, which only the broker's engine supports.
fn without_quotes(pattern: &str) -> String {
    let mut out = String::with_capacity(pattern.len());
    let mut rest = pattern;
    while let Some((before, quoted)) = rest.split_once("\\Q") {
        let (literal, after) = quoted.split_once("\\E").unwrap_or((quoted, ""));
        out.push_str(before);
        out.push_str(&escape(literal));
        rest = after;
    }
    out.push_str(rest);
    out
}

/// The one name that a pattern of escaped literals between anchors matches.
pub(crate) fn exact_name(pattern: &str) -> Option<String> {
    // `$` also matches before a final line break, but no name can contain one.
    let inner = pattern.strip_prefix('^')?;
    let inner = inner.strip_suffix("\\z").or_else(|| inner.strip_suffix('$'))?;
    let mut name = String::with_capacity(inner.len());
    let mut characters = inner.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' => {
                let escaped = characters.next()?;
                // A backslash before a letter or digit is a class, not a literal.
                if escaped.is_alphanumeric() {
                    return None;
                }
                name.push(escaped);
            }
            '.' | '+' | '*' | '?' | '(' | ')' | '[' | ']' | '{' | '}' | '|' | '^' | '$' => return None,
            literal => name.push(literal),
        }
    }
    Some(name)
}

#[cfg(test)]
mod tests {
    use super::super::names::exact_pattern;
    use super::*;

    fn policy(name: &str, pattern: &str, priority: i64, apply_to: ApplyTo) -> Policy {
        Policy { name: name.into(), pattern: pattern.into(), apply_to, priority, definition: [].into() }
    }

    fn winner(policies: &[Policy], queue: &str) -> Option<String> {
        let index = PolicyIndex::new(policies, None);
        index.user(queue, Subject::Queue(QueueType::Quorum)).first().map(|policy| policy.name.clone())
    }

    #[test]
    fn an_exact_pattern_matches_its_name_and_no_other() {
        for name in [
            "a+b",
            "a(b)",
            "a[b]",
            "a$b",
            "a^b",
            "a?b",
            "a*b",
            "a{2}b",
            "a\\b",
            "a|b",
            "orders.retry.1",
            "zakaz-é",
            "%2F",
        ] {
            let policies = [policy("p", &exact_pattern(name), 1, ApplyTo::Queues)];
            assert_eq!(winner(&policies, name).as_deref(), Some("p"), "{name}");
            assert_eq!(exact_name(&policies[0].pattern).as_deref(), Some(name));
            for other in [format!("{name}0"), format!("x{name}"), name.replace('.', "X")] {
                assert!(other == name || winner(&policies, &other).is_none(), "{name} matched {other}");
            }
        }
    }

    #[test]
    fn dot_matches_one_byte_and_not_one_character() {
        let policies = [policy("p", "^zakaz-.$", 1, ApplyTo::All)];
        assert_eq!(winner(&policies, "zakaz-é"), None);
        assert_eq!(winner(&policies, "zakaz-e").as_deref(), Some("p"));
    }

    #[test]
    fn applicable_policy_with_the_highest_priority_wins() {
        let policies = [
            policy("low", "", 1, ApplyTo::All),
            policy("high", "^(?!amq\\.).*", 5, ApplyTo::QuorumQueues),
            policy("other-type", ".*", 9, ApplyTo::ClassicQueues),
            policy("exchanges", ".*", 9, ApplyTo::Exchanges),
        ];
        assert_eq!(winner(&policies, "orders").as_deref(), Some("high"));
        assert_eq!(winner(&policies, "amq.gen").as_deref(), Some("low"));
    }

    #[test]
    fn non_ascii_letters_are_not_word_characters() {
        assert_eq!(winner(&[policy("p", "^zakaz-\\w\\w$", 1, ApplyTo::All)], "zakaz-é"), None);
        assert_eq!(winner(&[policy("p", "^zakaz-..$", 1, ApplyTo::All)], "zakaz-é").as_deref(), Some("p"));
    }

    #[test]
    fn a_quoted_pattern_is_taken_literally() {
        let quoted = policy("p", "^\\Qa.b+\\E$", 1, ApplyTo::All);
        assert_eq!(winner(std::slice::from_ref(&quoted), "a.b+").as_deref(), Some("p"));
        assert_eq!(winner(std::slice::from_ref(&quoted), "aXb+"), None);
        assert_eq!(winner(&[policy("p", "^\\Qa.b", 1, ApplyTo::All)], "a.bc").as_deref(), Some("p"));
    }

    #[test]
    fn policy_with_a_key_unsupported_by_the_queue_type_is_skipped() {
        let lazy = Policy {
            definition: [("queue-mode".to_owned(), "lazy".into())].into(),
            ..policy("lazy", ".*", 9, ApplyTo::All)
        };
        let limit = Policy {
            definition: [("delivery-limit".to_owned(), 3.into())].into(),
            ..policy("limit", ".*", 5, ApplyTo::All)
        };
        let policies = [lazy, limit];
        let index = PolicyIndex::new(&policies, None);
        let names = |kind| -> Vec<&str> {
            index.user("orders", Subject::Queue(kind)).iter().map(|policy| policy.name.as_str()).collect()
        };
        assert_eq!(names(QueueType::Quorum), ["limit"]);
        assert_eq!(names(QueueType::Classic), ["lazy"]);
    }

    #[test]
    fn invalid_pattern_counts_as_matching() {
        assert_eq!(winner(&[policy("odd", "(", 1, ApplyTo::All)], "orders").as_deref(), Some("odd"));
    }
}
