//! How texts name the settings of a replay. A user without a cluster knows only the flags or the console's form.
//!
//! Left out: settings that only a replay of a pipeline has. Texts always name their fields.

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_topology::validate::Problem;

/// A setting that texts name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NamedSetting {
    /// The path below `spec` in a `DlqReplay`.
    field: &'static str,
    /// The flag of `redrive replay`, or a description if the setting has several flags.
    pub flag: &'static str,
    /// `None` if the console's form lacks the setting.
    form_label: Option<FormLabel>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FormLabel {
    Fixed(&'static str),
    TargetQueue,
    Rate,
}

impl FormLabel {
    fn describe(self, words: BrokerWords) -> String {
        match self {
            Self::Fixed(label) => label.to_owned(),
            Self::TargetQueue => format!("the field \"Target {}\"", words.queue),
            Self::Rate => format!("\"{} per second\"", capitalized(words.messages)),
        }
    }
}

impl NamedSetting {
    pub const FROM: Self = Self::new("from", "--queue");
    pub const TO: Self = Self { form_label: Some(FormLabel::TargetQueue), ..Self::new("to", "--to") };
    const TO_QUEUE: Self = Self { field: "to.queue.name", ..Self::TO };
    const EDIT: Self = Self::new("to.edited", "the edit").in_form("the edit");
    const PATCH: Self = Self::new("to.edited.patch", "--patch").in_form("the patch");
    const SET_HEADERS: Self = Self::new("to.edited.setHeaders", "--set-header").in_form("\"Headers to set\"");
    const REMOVE_HEADERS: Self =
        Self::new("to.edited.removeHeaders", "--remove-header").in_form("\"Headers to remove\"");

    pub(crate) const EXPRESSION: Self = Self::new("select.expression", "--expression");
    pub const FAILED_AFTER: Self = Self::new("select.failedAfter", "--failed-after");
    pub const FAILED_BEFORE: Self = Self::new("select.failedBefore", "--failed-before");
    pub(crate) const FIRST_DEATH_QUEUES: Self = Self::new("select.firstDeathQueues", "--first-death-queue");
    pub const LIMIT: Self = Self::new("select.limit", "--limit");
    pub(crate) const MESSAGE_GROUPS: Self = Self::new("select.routingKeys", "--message-group");
    pub const NEWER_THAN: Self = Self::new("select.newerThan", "--newer-than");
    pub(crate) const OLDER_THAN: Self = Self::new("select.olderThan", "--older-than");
    pub const SCAN_LIMIT: Self = Self::new("select.scanLimit", "--scan-limit");

    pub const RATE: Self =
        Self { form_label: Some(FormLabel::Rate), ..Self::new("pace.messagesPerSecond", "--rate") };
    const RAMP_EVERY: Self = Self::new("pace.ramp.every", "--ramp-every");
    const RAMP_FROM: Self = Self::new("pace.ramp.from", "--ramp-from");

    pub const MIN_RETURNS: Self = Self::new("guard.minReturns", "--min-returns");
    pub const PAUSE_ABOVE_TARGET_DEPTH: Self =
        Self::new("guard.pauseAboveTargetDepth", "--pause-above-target-depth");
    const REQUIRE_CONSUMERS: Self =
        Self::new("guard.requireConsumers", "--without-consumers").in_form("\"Without consumers\"");
    pub const SAMPLE: Self = Self::new("guard.sample", "--sample");
    pub const WAIT_FOR_RETURNS: Self = Self::new("guard.waitForReturns", "--wait-for-returns");

    const ACCEPT_LOSS: Self = Self::new("acceptLoss", "--accept-loss");
    const ADAPTIVE: Self = Self::new("adaptivePace", "--adaptive");
    pub(crate) const ALLOW_FANOUT: Self =
        Self::new("allowFanout", "--allow-fanout").in_form("\"Allow several consumer groups\"");
    pub(crate) const ALLOW_INCOMPATIBLE: Self = Self::new("allowIncompatible", "--allow-incompatible");
    pub const DEADLINE: Self = Self::new("deadline", "--deadline");
    pub(crate) const EXPIRATION: Self = Self::new("expiration", "--keep-expiration");
    const IDEMPOTENCY_HEADER: Self = Self::new("idempotency.header", "--idempotency-header");
    pub const MAX_REPLAYS: Self = Self::new("maxReplaysPerMessage", "--max-replays-per-message");

    pub const ALL: &[Self] = &[
        Self::FROM,
        Self::TO,
        Self::TO_QUEUE,
        Self::EDIT,
        Self::PATCH,
        Self::SET_HEADERS,
        Self::REMOVE_HEADERS,
        Self::EXPRESSION,
        Self::FAILED_AFTER,
        Self::FAILED_BEFORE,
        Self::FIRST_DEATH_QUEUES,
        Self::LIMIT,
        Self::MESSAGE_GROUPS,
        Self::NEWER_THAN,
        Self::OLDER_THAN,
        Self::SCAN_LIMIT,
        Self::RATE,
        Self::RAMP_EVERY,
        Self::RAMP_FROM,
        Self::MIN_RETURNS,
        Self::PAUSE_ABOVE_TARGET_DEPTH,
        Self::REQUIRE_CONSUMERS,
        Self::SAMPLE,
        Self::WAIT_FOR_RETURNS,
        Self::ACCEPT_LOSS,
        Self::ADAPTIVE,
        Self::ALLOW_FANOUT,
        Self::ALLOW_INCOMPATIBLE,
        Self::DEADLINE,
        Self::EXPIRATION,
        Self::IDEMPOTENCY_HEADER,
        Self::MAX_REPLAYS,
    ];

    const fn new(field: &'static str, flag: &'static str) -> Self {
        Self { field, flag, form_label: None }
    }

    const fn in_form(self, label: &'static str) -> Self {
        Self { form_label: Some(FormLabel::Fixed(label)), ..self }
    }

    fn key(self) -> &'static str {
        self.field.rsplit_once('.').map_or(self.field, |(_, key)| key)
    }
}

/// The names by which the reader of a text knows the settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SettingNames {
    /// The fields of a `DlqReplay`.
    #[default]
    Fields,
    /// The flags of the command.
    Flags,
    /// The labels of the console's form, and the flags for the settings that it lacks.
    Form(BrokerKind),
}

impl SettingNames {
    /// A field is written as its path below `spec`: `select.limit`.
    pub fn name(self, setting: NamedSetting) -> String {
        self.field_or_other_name(setting.field, setting)
    }

    /// A field is written as its whole path, for fields that are ordinary words: `spec.to`.
    pub fn full_name(self, setting: NamedSetting) -> String {
        self.field_or_other_name(&format!("spec.{}", setting.field), setting)
    }

    /// A field is written as its last key: `newerThan`.
    pub fn short_name(self, setting: NamedSetting) -> String {
        self.field_or_other_name(setting.key(), setting)
    }

    /// The remedy for messages beyond the scan limit of a command or of the console.
    pub fn scan_limit_remedy(self) -> &'static str {
        if matches!(self, Self::Form(_)) { "use redrive replay --scan-limit" } else { "raise --scan-limit" }
    }

    /// The setting that lets messages move to a target without consumers.
    pub fn without_consumers(self) -> String {
        let setting = NamedSetting::REQUIRE_CONSUMERS;
        self.field_or_other_name(&format!("{} ({}: false)", setting.flag, setting.field), setting)
    }

    /// The setting that leaves outdated records out.
    pub(crate) fn excluding_outdated(self) -> &'static str {
        match self {
            Self::Fields => "--outdated exclude (select.outdated: Exclude)",
            Self::Flags => "--outdated exclude",
            Self::Form(_) => "redrive replay --outdated exclude",
        }
    }

    /// The settings that decide on the records that a replay holds. `None` if the console asks with buttons.
    pub(crate) fn deciding_on_outdated(self) -> Option<[&'static str; 2]> {
        match self {
            Self::Fields => Some([
                "replayPolicy.messagesAre: Events (select.outdated: Include for one replay)",
                "States (Exclude)",
            ]),
            Self::Flags => Some(["--outdated include", "--outdated exclude"]),
            Self::Form(_) => None,
        }
    }

    /// The setting that accepts one kind of loss. The flag and the field spell that kind differently.
    pub fn accepted_loss(self, flag_value: &str, field_value: &str) -> String {
        let setting = NamedSetting::ACCEPT_LOSS;
        let flag = format!("{} {flag_value}", setting.flag);
        match self {
            Self::Fields => format!("{flag} ({}: [{field_value}])", setting.field),
            Self::Flags => flag,
            Self::Form(_) => describe_flag_outside_form(&flag),
        }
    }

    /// Advice that needs a `RetryPipeline`. Empty for a replay without a cluster.
    pub(crate) fn pipeline_advice(self, advice: &str) -> &str {
        if self == Self::Fields { advice } else { "" }
    }

    /// All problems in one line, each after the name of its setting.
    pub fn describe_problems(self, problems: &[Problem]) -> String {
        let described: Vec<String> = problems.iter().map(|problem| self.describe_problem(problem)).collect();
        described.join("; ")
    }

    fn describe_problem(self, problem: &Problem) -> String {
        match NamedSetting::ALL.iter().find(|setting| setting.field == problem.field) {
            Some(setting) => format!("{}: {}", self.full_name(*setting), problem.message),
            None => problem.to_string(),
        }
    }

    fn field_or_other_name(self, field: &str, setting: NamedSetting) -> String {
        match (self, setting.form_label) {
            (Self::Fields, _) => field.to_owned(),
            (Self::Flags, _) => setting.flag.to_owned(),
            (Self::Form(broker), Some(label)) => label.describe(broker.capabilities().words),
            (Self::Form(_), None) => describe_flag_outside_form(setting.flag),
        }
    }
}

fn describe_flag_outside_form(flag: &str) -> String {
    format!("{flag} (a flag of redrive replay)")
}

/// Fails if the text has the path of a field, or a key that is not an ordinary word.
#[cfg(any(test, feature = "test-util"))]
#[track_caller]
pub fn assert_names_no_field(text: &str) {
    let parents = ["spec.", "select.", "pace.", "guard.", "idempotency.", "deadLetter."];
    let keys = NamedSetting::ALL.iter().map(|setting| setting.key());
    for field in keys.filter(|key| key.contains(char::is_uppercase)).chain(parents) {
        assert!(!text.contains(field), "{field} in: {text}");
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(SettingNames::Fields, "spec.to, select.limit, newerThan")]
    #[case(SettingNames::Flags, "--to, --limit, --newer-than")]
    #[case(
        SettingNames::Form(BrokerKind::RabbitMq),
        r#"the field "Target queue", --limit (a flag of redrive replay), --newer-than (a flag of redrive replay)"#
    )]
    #[case(SettingNames::Form(BrokerKind::Kafka),
        r#"the field "Target topic", --limit (a flag of redrive replay), --newer-than (a flag of redrive replay)"#
    )]
    fn setting_has_the_name_that_its_reader_knows(#[case] names: SettingNames, #[case] wanted: &str) {
        let named = [
            names.full_name(NamedSetting::TO),
            names.name(NamedSetting::LIMIT),
            names.short_name(NamedSetting::NEWER_THAN),
        ];
        assert_eq!(named.join(", "), wanted);
    }

    #[rstest]
    #[case(
        SettingNames::Fields,
        "--without-consumers (guard.requireConsumers: false)",
        "--accept-loss expiry (acceptLoss: [Expiry])"
    )]
    #[case(SettingNames::Flags, "--without-consumers", "--accept-loss expiry")]
    #[case(
        SettingNames::Form(BrokerKind::RabbitMq),
        r#""Without consumers""#,
        "--accept-loss expiry (a flag of redrive replay)"
    )]
    fn remedy_adds_the_field_only_for_a_resource(
        #[case] names: SettingNames,
        #[case] without_consumers: &str,
        #[case] accepted_loss: &str,
    ) {
        assert_eq!(names.without_consumers(), without_consumers);
        assert_eq!(names.accepted_loss("expiry", "Expiry"), accepted_loss);
    }
}
