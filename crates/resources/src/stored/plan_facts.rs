//! The facts of a plan without the field `facts`, which has them only in the messages of its findings.
//!
//! Such a plan comes from 7f8b5ca or earlier, or an older CRD has pruned the field. The patterns are frozen copies of
//! the sentences of those versions, and don't follow changes of today's findings. If a sentence can't be read, the
//! resulting fact matches nothing, so the worker stops instead of skipping a check.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::LazyLock;

use redrive_topology::finding::Severity;
use redrive_topology::finding_code::FindingCode;
use regex::{Captures, Regex};

use crate::{ReplayPlan, StoredFacts, StoredOriginals, StoredRoutes, StoredSubject};

/// A plan with this many routes, or findings, may have omitted some.
const MAX_ROUTES: usize = 64;
const MAX_FINDINGS: usize = 56;

/// A name as Rust's `{:?}` prints it.
const QUOTED: &str = r#""((?:[^"\\]|\\.)*)""#;

/// Begins the finding for messages that take an alternate exchange. The same code also reports one that is unused.
const ALTERNATE_TAKEN: &str = "messages for ";
const SUBJECTS_KEPT: &str = "the messages keep their subjects, so core NATS subscribers get them again";

static SUBJECT_REPLACED: LazyLock<Regex> = LazyLock::new(|| {
    compile(&format!("^the consumer sees the subject {QUOTED} instead of the original one$"))
});
static ORIGINALS_KEPT: LazyLock<Regex> = LazyLock::new(|| {
    compile(&format!(r"^{QUOTED} keeps the originals of the (?:messages|records)(?: for (\S+))?$"))
});
static NAME: LazyLock<Regex> = LazyLock::new(|| compile(QUOTED));
static ESCAPE: LazyLock<Regex> = LazyLock::new(|| compile(r"\\(?:u\{([0-9a-f]+)\}|(.))"));

impl ReplayPlan {
    /// The facts of a plan of any version.
    pub fn facts(&self) -> Cow<'_, StoredFacts> {
        self.stored_facts.as_ref().map_or_else(|| Cow::Owned(derive_facts(self)), Cow::Borrowed)
    }
}

fn derive_facts(plan: &ReplayPlan) -> StoredFacts {
    let last_word = |message: &str| message.rsplit(' ').next().unwrap_or_default().to_owned();
    StoredFacts {
        unmatched: Vec::new(),
        routes: read_routes(plan),
        originals: plan
            .finding(FindingCode::OriginalsKept)
            .map(|message| read_originals(message).unwrap_or_default()),
        subject: plan.finding(FindingCode::TargetSubject).and_then(read_subject),
        groups_digest: plan.finding(FindingCode::MessageGroups).map(last_word),
        allows_compaction: plan.findings.iter().any(|finding| {
            finding.code == FindingCode::TargetCompacted && finding.severity == Severity::Info
        }),
    }
}

/// `None` if the plan has checked no exits, or may have omitted routes or findings.
fn read_routes(plan: &ReplayPlan) -> Option<StoredRoutes> {
    let is_complete = plan.routes.len() < MAX_ROUTES && plan.findings.len() < MAX_FINDINGS;
    (plan.matching > 0 && is_complete).then(|| StoredRoutes {
        without_route: reported_queues(
            plan,
            [FindingCode::NoDeadLetterExchange, FindingCode::NoDeadLetterQueue],
        ),
        without_returns: reported_queues(
            plan,
            [FindingCode::FailuresElsewhere, FindingCode::FailuresDropped],
        ),
        is_incomplete: plan.finding(FindingCode::RoutesUnknown).is_some(),
        takes_alternate: plan.findings.iter().any(|finding| {
            finding.code == FindingCode::TargetAlternateExchange
                && finding.message.starts_with(ALTERNATE_TAKEN)
        }),
    })
}

/// Every name that these findings quote, and the plan's only target, which the oldest findings don't name.
fn reported_queues(plan: &ReplayPlan, codes: [FindingCode; 2]) -> Vec<String> {
    let mut queues = BTreeSet::new();
    for finding in plan.findings.iter().filter(|finding| codes.iter().any(|code| finding.code == *code)) {
        queues.extend(NAME.captures_iter(&finding.message).map(|name| unescape(&name[1])));
        if let [only] = &plan.routes[..] {
            queues.insert(only.clone());
        }
    }
    Vec::from_iter(queues)
}

fn read_originals(message: &str) -> Option<StoredOriginals> {
    let parts = ORIGINALS_KEPT.captures(message)?;
    let retention = parts.get(2).map(|time| time.as_str().parse()).transpose().ok()?;
    Some(StoredOriginals { queue: unescape(&parts[1]), retention, is_required: false })
}

fn read_subject(message: &str) -> Option<StoredSubject> {
    if message == SUBJECTS_KEPT {
        return Some(StoredSubject { replacement: None });
    }
    Some(StoredSubject { replacement: Some(unescape(&SUBJECT_REPLACED.captures(message)?[1])) })
}

fn unescape(quoted: &str) -> String {
    let to_character = |escape: &Captures<'_>| match escape.get(1) {
        Some(digits) => {
            String::from_iter(u32::from_str_radix(digits.as_str(), 16).ok().and_then(char::from_u32))
        }
        None => match &escape[2] {
            "n" => "\n",
            "r" => "\r",
            "t" => "\t",
            "0" => "\0",
            other => other,
        }
        .to_owned(),
    };
    ESCAPE.replace_all(quoted, to_character).into_owned()
}

fn compile(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is a constant")
}

#[cfg(test)]
mod tests;
