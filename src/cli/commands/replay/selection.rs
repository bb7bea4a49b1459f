//! The flags that select messages, for `redrive replay` and `redrive export`.

use std::collections::BTreeMap;

use jiff::{RoundMode, Timestamp, TimestampRound, Unit};
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::cause;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::search::TextSearch;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::rules::NO_CAUSE_ID;
use redrive_resources::{DeathReason, Duration, MAX_SELECTED_FINGERPRINTS, OutdatedRecords, Selection, Time};

use super::fingerprints::{FingerprintListError, read_list};
use super::flags::{Header, Reason, moment};
use crate::actions::read::export::ExportSummary;
use crate::cli::flags::broker_access::{BrokerAccessError, check_message_ids, refuse_flags};

/// The maximum number of messages to read without `--scan-limit`, as in a replay.
const DEFAULT_SCAN_LIMIT: u64 = 1_000_000;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct SelectionArguments {
    /// Select messages with this cause or variant, as redrive inspect shows it. Repeat the flag for several.
    #[arg(long = "cause", value_name = "ID", value_delimiter = ',', value_parser = cause_id, help_heading = "Selection")]
    causes: Vec<String>,

    /// Select messages that contain this text, in any case: in the body, a property, a header or the error, as far
    /// as the pipeline permits. With the name of the message key, orderId=4711 matches exactly that key.
    /// A replay gets only the fingerprints of the matches, up to 10000.
    #[arg(long, value_name = "TEXT", value_parser = TextSearch::new, help_heading = "Selection")]
    pub(in crate::cli) search: Option<TextSearch>,

    /// With --search: match only whole words, so that 4711 finds order-4711, but not 47110.
    #[arg(long, requires = "search", help_heading = "Selection")]
    whole_word: bool,

    /// Select messages with this header value. Repeat the flag for several headers: all must match.
    #[arg(long = "header", value_name = "NAME=VALUE", help_heading = "Selection")]
    headers: Vec<Header>,

    /// Select messages that were last dead-lettered for this reason: rejected, expired, maxlen or delivery_limit.
    /// Repeat the flag to select several reasons. Only on RabbitMQ.
    #[arg(long = "reason", value_name = "REASON", value_delimiter = ',', help_heading = "Selection")]
    reasons: Vec<Reason>,

    /// Select messages first dead-lettered in this queue. Repeat the flag to select several queues.
    #[arg(long = "first-death-queue", value_name = "QUEUE", help_heading = "Selection")]
    first_death_queues: Vec<String>,

    /// Select messages whose routing key matches this topic pattern; on SQS, those of exactly this message group; on
    /// NATS, those whose subject matches, with * and >. Not on Kafka. Repeat the flag for several.
    #[arg(
        long = "routing-key",
        visible_alias = "message-group",
        value_name = "PATTERN",
        help_heading = "Selection"
    )]
    routing_keys: Vec<String>,

    /// Select the message with this id, on Kafka PARTITION:OFFSET. Repeat the flag for several.
    #[arg(long = "message-id", value_name = "ID", help_heading = "Selection")]
    message_ids: Vec<String>,

    /// Select the message with this fingerprint, as redrive inspect and export show it. Repeat the flag for several.
    #[arg(
        long = "fingerprint",
        value_name = "FINGERPRINT",
        value_delimiter = ',',
        help_heading = "Selection"
    )]
    fingerprints: Vec<Fingerprint>,

    /// Read up to 10000 fingerprints from a file, or - for standard input. Each line is a fingerprint or a line of
    /// redrive export.
    #[arg(long, value_name = "FILE", help_heading = "Selection")]
    fingerprints_from: Option<String>,

    /// Select messages that were dead-lettered at this time or later, such as 2026-11-29T22:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = failure_time, help_heading = "Selection")]
    failed_after: Option<Timestamp>,

    /// Select messages that were dead-lettered before this time.
    #[arg(long, value_name = "TIME", value_parser = failure_time, help_heading = "Selection")]
    failed_before: Option<Timestamp>,

    /// Select messages that were dead-lettered longer ago than this.
    #[arg(long, value_name = "DURATION", help_heading = "Selection")]
    older_than: Option<Duration>,

    /// Select messages that were dead-lettered more recently than this.
    #[arg(long, value_name = "DURATION", help_heading = "Selection")]
    newer_than: Option<Duration>,

    /// Select messages for which this CEL expression is true, such as
    /// 'headers["x-tenant-id"] == "42"'.
    #[arg(long, value_name = "CEL", help_heading = "Selection")]
    expression: Option<String>,

    /// On Kafka: include, exclude or select only the records whose key has a newer record that has not failed. With
    /// exclude and only, records for which that is unknown are not selected. Default: a replay moves only the records that
    /// are known not to be outdated, unless its pipeline has replayPolicy.messagesAre: Events. On SQS, include
    /// moves the groups of a FIFO queue, which otherwise stay.
    #[arg(long, value_name = "include|exclude|only", value_parser = outdated_records, help_heading = "Selection")]
    outdated: Option<OutdatedRecords>,
    /// Maximum number of messages to select, in queue order.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i64).range(1..), help_heading = "Selection")]
    limit: Option<i64>,

    /// Maximum number of messages to read. Default: 1000000.
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(i64).range(1..), help_heading = "Selection")]
    scan_limit: Option<i64>,
}

/// Why the flags describe no valid selection.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum SelectionFlagError {
    #[error(
        "--header {0} is given twice, but a message must match all headers: keep one, or use --expression"
    )]
    RepeatedHeader(String),
    #[error("--failed-before must be later than --failed-after")]
    EmptyPeriod,
    #[error("--fingerprints-from {file}: {source}")]
    FingerprintFile { file: String, source: FingerprintListError },
    #[error("--fingerprint: {0}")]
    Fingerprints(#[source] FingerprintListError),
}

impl SelectionArguments {
    pub(in crate::cli) fn to_search(&self) -> Option<TextSearch> {
        self.search.clone().map(|search| search.with_whole_word(self.whole_word))
    }

    /// Fails for a selector that no message of this broker can match.
    pub(in crate::cli) fn refuse_inapplicable(&self, broker: Capabilities) -> Result<(), BrokerAccessError> {
        check_message_ids(broker, &self.message_ids)?;
        let is_for_groups = broker.has_message_groups && self.outdated == Some(OutdatedRecords::Include);
        let has_no_effect = self.outdated.is_some() && broker.kind != BrokerKind::Kafka && !is_for_groups;
        let flag = if broker.has_message_groups { "--outdated other than include" } else { "--outdated" };
        refuse_flags(broker, [(flag, has_no_effect)])?;
        if broker.kind == BrokerKind::RabbitMq {
            return Ok(());
        }
        refuse_flags(
            broker,
            [
                ("--reason", !self.reasons.is_empty()),
                (
                    "--routing-key",
                    !self.routing_keys.is_empty() && !broker.has_message_groups && !broker.has_routing_keys,
                ),
            ],
        )
    }

    /// All flags except `--search`, which the caller applies.
    pub(in crate::cli) fn to_selection(&self) -> Result<Selection, SelectionFlagError> {
        let mut headers = BTreeMap::new();
        for Header { name, value } in &self.headers {
            if headers.insert(name.clone(), value.clone()).is_some() {
                return Err(SelectionFlagError::RepeatedHeader(name.clone()));
            }
        }
        if self.failed_before.is_some() && self.failed_after >= self.failed_before {
            return Err(SelectionFlagError::EmptyPeriod);
        }
        let reasons: Vec<DeathReason> = self.reasons.iter().map(|reason| reason.0).collect();
        Ok(Selection {
            causes: self.causes.clone(),
            headers,
            reasons,
            first_death_queues: self.first_death_queues.clone(),
            routing_keys: self.routing_keys.clone(),
            message_ids: self.message_ids.clone(),
            fingerprints: self.read_fingerprints()?,
            failed_after: self.failed_after.map(Time),
            failed_before: self.failed_before.map(Time),
            older_than: self.older_than,
            newer_than: self.newer_than,
            expression: self.expression.clone(),
            outdated: self.outdated,
            limit: self.limit,
            scan_limit: self.scan_limit,
            empty_fields: Vec::new(),
        })
    }

    fn read_fingerprints(&self) -> Result<Vec<String>, SelectionFlagError> {
        let mut all = self.fingerprints.clone();
        if let Some(file) = &self.fingerprints_from {
            all.extend(
                read_list(file)
                    .map_err(|source| SelectionFlagError::FingerprintFile { file: file.clone(), source })?,
            );
        }
        if all.len() > MAX_SELECTED_FINGERPRINTS {
            return Err(SelectionFlagError::Fingerprints(FingerprintListError::TooLong));
        }
        Ok(all.iter().map(ToString::to_string).collect())
    }
}

pub(in crate::cli) fn scan_limit(select: &Selection) -> u64 {
    select.scan_limit.map_or(DEFAULT_SCAN_LIMIT, i64::unsigned_abs)
}

/// Why a scan may have missed messages that the user wants.
pub(in crate::cli) fn selection_gaps(
    summary: &ExportSummary,
    participle: &str,
    words: BrokerWords,
) -> Vec<String> {
    let ExportSummary { missing_fingerprints, unjudged, without_failure_time, work_queue_unknown, .. } =
        summary;
    let gaps = [
        (
            *missing_fingerprints > 0,
            format!(
                "{missing_fingerprints} of the listed fingerprints were not found in the {}",
                words.queue
            ),
        ),
        (
            summary.is_unlocked,
            format!(
                "it may lack {} that a replay or a scan holds: give the broker user configure permission on redrive.lock.*",
                words.messages
            ),
        ),
        (
            *work_queue_unknown > 0,
            format!(
                "{work_queue_unknown} {messages} with {work_queue} unknown are not {participle}: select them with --routing-key, --message-id or --fingerprint",
                work_queue = words.work_queue,
                messages = words.messages
            ),
        ),
        (
            *unjudged > 0,
            format!(
                "{unjudged} {} are not {participle}, because the selection can't be applied to them",
                words.messages
            ),
        ),
        (
            *without_failure_time > 0,
            format!(
                "{without_failure_time} {} are not {participle}, because {}",
                words.messages, summary.time_advice
            ),
        ),
    ];
    let unsearched =
        summary.search_gaps.describe(words).into_iter().map(|gap| format!("not searched: {gap}"));
    let unread = summary.coverage.gaps().iter().map(|gap| gap.describe(SettingNames::Flags, words));
    let unselected = gaps.into_iter().filter_map(|(is_gap, text)| is_gap.then_some(text));
    unread.chain(unselected).chain(unsearched).collect()
}

/// Parses a time and rounds it up to whole seconds, the precision of resources and messages. The rounded time selects
/// the same messages.
pub(super) fn failure_time(text: &str) -> Result<Timestamp, String> {
    let whole_seconds = TimestampRound::new().smallest(Unit::Second).mode(RoundMode::Ceil);
    moment(text)?.round(whole_seconds).map_err(|error| error.to_string())
}

fn outdated_records(text: &str) -> Result<OutdatedRecords, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "include" => Ok(OutdatedRecords::Include),
        "exclude" => Ok(OutdatedRecords::Exclude),
        "only" => Ok(OutdatedRecords::Only),
        _ => Err("write include, exclude or only"),
    }
}

pub(in crate::cli) fn cause_id(text: &str) -> Result<String, &'static str> {
    if cause::is_id(text) {
        Ok(text.to_owned())
    } else if cause::has_id_length(text) {
        Err("the id of a cause has only lower-case consonants, without y: copy it from `redrive inspect`")
    } else {
        Err(NO_CAUSE_ID)
    }
}
