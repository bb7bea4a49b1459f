//! The selected or unread messages that no part of a replay covers, with the reasons.

use std::collections::BTreeMap;

use redrive_dead_letter::broker_rules::MissingTarget;
use redrive_dead_letter::edit::EditFailure;
use redrive_dead_letter::message::body::schema::SchemaFailure;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::coverage::CoverageGap;
use redrive_replay::plan::groups::{BLOCKED_ADVICE, LATE_ADVICE};
use redrive_replay::plan::preflight::describe_superseded;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

/// Messages that the user may expect to move, and that no plan covers.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnplannedMessages {
    /// Messages whose work queue is unknown or no longer exists.
    pub(crate) without_queue: u64,
    /// Whether their work queue may be hidden from the user.
    pub(super) may_lack_acl: bool,
    /// Messages that an alternate exchange has collected, in a replay to the work queue.
    pub(super) collected: u64,
    /// All other messages, in a replay to the origin.
    pub(super) not_collected: u64,
    pub(super) still_unroutable: u64,
    /// Messages of SQS that may have failed in the selected period.
    pub(crate) without_failure_time: u64,
    pub(super) time_advice: String,
    /// Other messages to which the selection can't be applied.
    pub(crate) unjudged: u64,
    pub(super) expression_error: Option<String>,
    /// Why the first of them with a schema is not decoded.
    pub(crate) schema_failure: Option<SchemaFailure>,
    /// Messages beyond the largest plan.
    pub(crate) too_many: u64,
    /// Messages for the targets that get no share of the limit.
    pub(super) above_limit: u64,
    /// Messages beyond the scan limit.
    pub(crate) unread: u64,
    /// The gaps of the read that word themselves.
    pub(super) other_gaps: Vec<CoverageGap>,
    /// Messages that name no target to which a replay can return them.
    pub(super) without_target: BTreeMap<MissingTarget, u64>,
    /// Messages by the target that they name, which has turned out not to exist.
    pub(super) deleted_targets: BTreeMap<String, u64>,
    /// Messages by the target that only their sender has named. `None` stands for all further targets.
    pub(super) claimed_targets: BTreeMap<Option<String>, u64>,
    /// Messages behind one of their group that stays.
    pub(super) blocked: u64,
    pub(super) after_cut_off: u64,
    pub(super) superseded: u64,
    /// The number of messages to which the edit does not apply, and the reason for the first one.
    pub(super) uneditable: Option<(u64, EditFailure)>,
}

impl UnplannedMessages {
    /// This is no warning, because the user has asked for the limit.
    pub(crate) fn describe_above_limit(&self, words: BrokerWords) -> Option<String> {
        let BrokerWords { messages, work_queues, .. } = words;
        (self.above_limit > 0).then(|| {
            format!(
                "the selected {messages} of other {work_queues} are above the limit, and stay ({} in all)",
                self.above_limit
            )
        })
    }

    pub(super) fn findings(&self, names: SettingNames, words: BrokerWords) -> Vec<Finding> {
        let is_form = matches!(names, SettingNames::Form(_));
        let choose_target = match is_form {
            true => &format!("select only these, and then enter a target {}", words.queue),
            false => "select these with --cause, and then use --to queue:NAME",
        };
        let repeat = if is_form { "make another plan afterwards" } else { "run the command again" };
        let or_hidden = if self.may_lack_acl { ", or the user lacks the ACL Write on it" } else { "" };
        let without_queue = format!(
            "stay, because their {} is unknown or deleted{or_hidden}: replay the others first, or {choose_target}",
            words.work_queue
        );
        let reasons: [(FindingCode, u64, &str); _] = [
            (FindingCode::UnknownQueue, self.without_queue, &without_queue),
            (
                FindingCode::UnknownAge,
                self.without_failure_time,
                &format!("stay, because {}", self.time_advice),
            ),
            (
                FindingCode::Unplanned,
                self.too_many,
                &format!("stay, because they don't fit into one plan: {repeat}"),
            ),
            (FindingCode::ScanLimit, self.unread, &format!("were not read: {}", names.scan_limit_remedy())),
            (FindingCode::Superseded, self.superseded, &describe_superseded(words)),
            (FindingCode::GroupBlocked, self.blocked, BLOCKED_ADVICE),
            (FindingCode::AfterCutOff, self.after_cut_off, LATE_ADVICE),
        ];
        let of_routes = self.route_reasons(is_form).map(|(count, why)| (FindingCode::Unplanned, count, why));
        let counted = reasons.into_iter().chain(of_routes).filter(|(_, count, _)| *count > 0);
        let counted = counted
            .map(|(code, count, why)| (code, format!("some {} {why} ({count} in all)", words.messages)));
        let uneditable = self.uneditable.map(|(count, why)| {
            let text = format!(
                "some {} can't be edited, and stay ({count} in all): in the first, {why}",
                words.messages
            );
            (FindingCode::EditNotApplicable, text)
        });
        let of_targets = self.target_warnings(choose_target, words);
        counted
            .chain(self.describe_unjudged(words))
            .chain(uneditable)
            .chain(of_targets.into_iter().map(|text| (FindingCode::Unplanned, text)))
            .chain(
                self.other_gaps.iter().map(|gap| (FindingCode::ReadIncomplete, gap.describe(names, words))),
            )
            .map(|(code, text)| Finding::warning(code, text))
            .collect()
    }

    fn describe_unjudged(&self, words: BrokerWords) -> Option<(FindingCode, String)> {
        let count = Some(self.unjudged).filter(|count| *count > 0)?;
        let text = format!(
            "some {} stay, because they lack the time, reason or value that the selection needs ({count} in all)",
            words.messages
        );
        Some(match (self.schema_failure, &self.expression_error) {
            (Some(why), _) => {
                (FindingCode::ExpressionFailed, format!("{text}; some bodies are not decoded, because {why}"))
            }
            (None, Some(why)) => {
                (FindingCode::ExpressionFailed, format!("{text}; the first error of the expression: {why}"))
            }
            (None, None) => (FindingCode::Unplanned, text),
        })
    }

    fn target_warnings(&self, choose_target: &str, words: BrokerWords) -> Vec<String> {
        let missing = self
            .without_target
            .iter()
            .map(|(why, count)| format!("some {} stay ({count} in all): {why}", words.messages));
        let deleted = self.deleted_targets.iter().map(|(target, count)| {
            format!(
                "some {} stay, because {target:?} does not exist: {choose_target} ({count} in all)",
                words.messages
            )
        });
        let claimed = self.claimed_targets.iter().map(|(target, count)| {
            format!(
                "some {} stay, because only their own body or attributes name {}, and any sender can forge those: if you expect that target, {choose_target}, or --to function:NAME for a function ({count} in all)",
                words.messages,
                target.as_ref().map_or_else(|| "their target".to_owned(), |name| format!("{name:?} as their target"))
            )
        });
        missing.chain(deleted).chain(claimed).collect()
    }

    fn route_reasons<'a>(&self, is_form: bool) -> [(u64, &'a str); 3] {
        let collected = match is_form {
            true => "stay, because they were unroutable and have no work queue: choose \"Route again\"",
            false => "stay, because they were unroutable and have no work queue: use --to origin",
        };
        [
            (self.collected, collected),
            (
                self.not_collected,
                "stay, because they are not from the alternate exchange of their own exchange: replay them to their work queue or to a named queue",
            ),
            (
                self.still_unroutable,
                "stay, because no binding of their exchange is known to match: bind a queue for them, or replay them to a named queue",
            ),
        ]
    }
}
