//! Converts an imported pipeline to a manifest.

use redrive_resources::{
    Broker, ChosenQueueType, DeadLetter, DeadLetterOwnership, DeathReason, Duration, ExchangeType, GROUP,
    Jitter, Naming, NativeRetry, Ownership, PolicySettings, Quarantine, Retry, RetryMode, RetryPipelineSpec,
    Settings, Source, SourceBinding, SourceExchange, SourceQueue, VERSION,
};
use redrive_topology::import::{AdoptionEffect, ImportedPipeline};
use redrive_topology::model::{Arg, QueueType as TopologyQueueType};
use redrive_topology::spec as topology;
use serde::Serialize;

use super::ImportRequest;
use crate::cli::manifest::Manifests;

/// Why a recognised pipeline can't be written as a manifest.
#[derive(Debug, thiserror::Error)]
pub(super) enum ManifestWriteError {
    #[error("it can't be written as YAML: {0}")]
    Yaml(#[from] serde_yaml::Error),
    #[error("it can't be written as YAML: {0}")]
    Encoding(#[from] std::string::FromUtf8Error),
    #[error("a manifest can't express this: {field}: {problem}")]
    InvalidField { field: String, problem: String },
    #[error("a manifest can't express this")]
    DifferentSpec,
    #[error("its delays are not a list")]
    DelaysWithoutList,
    #[error("the quarantine {category} is for the unknown reason {reason:?}")]
    UnknownReason { category: String, reason: String },
    #[error("the quarantine {category} matches {header} by {value}, which is not a string")]
    HeaderType { category: String, header: String, value: Arg },
    #[error("a pipeline can't use a stream as a queue")]
    Stream,
    #[error("a pipeline can't declare an exchange of type {0}")]
    ExchangeType(String),
    #[error("{0} is too large for a manifest")]
    LargeNumber(String),
}

/// The preset is only offered, because applying an import must neither reveal bodies nor add a queue unasked.
const PRESET_COMMENT: &str =
    "  # To allow search, export, edit and discard, uncomment the next line. It adds a parking lot,
  # and keeps a copy of each replayed or discarded message for 7 days.
  # replayPolicy: {preset: OnCall, keepOriginals: true}
  # To search for orderId=4711, name the field that identifies your messages:
  # messageKey: {body: /orderId}
";
const PRESET_COMMENT_FOR_JSON: &str =
    "# To allow search, export, edit and discard, add to spec: \"replayPolicy\": {\"preset\": \"OnCall\", \"keepOriginals\": true}
# To search for orderId=4711, name the field: \"messageKey\": {\"body\": \"/orderId\"}\n";

#[derive(Debug)]
pub(super) struct ImportedManifest {
    pub(super) namespace: String,
    pub(super) name: String,
    pub(super) effect: AdoptionEffect,
    pub(super) is_external: bool,
    /// The reasons why the pipeline's DLQs can't be read.
    pub(super) warnings: Vec<String>,
    pub(super) resource: serde_json::Value,
    /// The document, with comments above it.
    pub(super) text: String,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Document<'a> {
    api_version: String,
    kind: &'static str,
    metadata: Metadata<'a>,
    spec: &'a RetryPipelineSpec,
}

#[derive(Serialize)]
struct Metadata<'a> {
    name: &'a str,
    namespace: &'a str,
}

impl ImportedManifest {
    /// Writes the manifest, parses it and compares the result, so that nothing is lost that a
    /// manifest can't express.
    pub(super) fn new(
        described: &ImportedPipeline,
        comments: &str,
        request: &ImportRequest,
        has_survey: bool,
    ) -> Result<Self, ManifestWriteError> {
        let identity = &described.pipeline.identity;
        let mut spec = specification(&described.pipeline.spec, &request.vhost, &request.broker)?;
        spec.dead_letter.get_or_insert_default().survey = has_survey.then_some(true);
        let document = Document {
            api_version: format!("{GROUP}/{VERSION}"),
            kind: "RetryPipeline",
            metadata: Metadata { name: &identity.name, namespace: &identity.namespace },
            spec: &spec,
        };
        let mut yaml = yaml(&document)? + PRESET_COMMENT;
        if check(&yaml, &described.pipeline.spec).is_err() {
            // Strings such as `no` are written without quotes, and Kubernetes reads them as booleans.
            yaml = format!("{:#}\n{PRESET_COMMENT_FOR_JSON}", serde_json::json!(document));
            check(&yaml, &described.pipeline.spec)?;
        }
        Ok(Self {
            namespace: identity.namespace.clone(),
            name: identity.name.clone(),
            effect: described.effect.clone(),
            is_external: spec.has_external_dlq(),
            warnings: Vec::new(),
            resource: serde_json::json!(document),
            text: format!("{comments}{yaml}"),
        })
    }

    /// The name of its file in a directory.
    pub(super) fn file_name(&self) -> String {
        format!("{}.{}.yaml", self.namespace, self.name)
    }
}

/// Writes enums as maps with one key, as Kubernetes expects, instead of YAML tags.
fn yaml(document: &Document<'_>) -> Result<String, ManifestWriteError> {
    let mut out = Vec::new();
    let mut serializer = serde_yaml::Serializer::new(&mut out);
    serde_yaml::with::singleton_map_recursive::serialize(document, &mut serializer)?;
    drop(serializer);
    Ok(String::from_utf8(out)?)
}

/// Parses a manifest as `redrive diff` would, and fails if it differs from `meant`.
fn check(yaml: &str, meant: &topology::PipelineSpec) -> Result<(), ManifestWriteError> {
    let read = Manifests::of_text("import", yaml);
    if let Some(problem) = read.problems.first() {
        let field = problem.field.as_deref().unwrap_or("the manifest");
        return Err(ManifestWriteError::InvalidField {
            field: field.to_owned(),
            problem: problem.message.clone(),
        });
    }
    let found = read.pipelines.first().map(|found| found.spec.to_topology());
    let same = found.is_some_and(|mut found| {
        if !meant.mode.has_tiers() {
            found.delays.clone_from(&meant.delays);
        }
        // Only the first replay declares the queue for originals.
        found.keeps_originals = meant.keeps_originals;
        found == *meant
    });
    if same { Ok(()) } else { Err(ManifestWriteError::DifferentSpec) }
}

fn specification(
    spec: &topology::PipelineSpec,
    vhost: &str,
    broker: &Broker,
) -> Result<RetryPipelineSpec, ManifestWriteError> {
    Ok(RetryPipelineSpec {
        recovery: None,
        owner: None,
        broker: broker.clone(),
        vhost: (vhost != "/").then(|| vhost.to_owned()),
        source: source(&spec.source)?,
        retry: Some(retry(spec)?).filter(|_| !spec.dead_letter.is_external),
        dead_letter: dead_letter(&spec.dead_letter)?,
        settings: settings(spec.settings)?,
        merge_policy: spec.merge_policy,
        replay_policy: None,
        framework_headers: None,
        consumer_selector: None,
        recent_errors: spec.has_recent_errors,
        message_key: None,
        drift_policy: None,
        deletion_policy: None,
        adopt: !spec.dead_letter.is_external,
        delete_adopted: false,
        suspend: false,
    })
}

fn source(source: &topology::SourceSpec) -> Result<Source, ManifestWriteError> {
    let exchange = match &source.exchange {
        Some(exchange) => {
            Some(SourceExchange { name: exchange.name.clone(), type_: exchange_type(&exchange.kind)? })
        }
        None => None,
    };
    Ok(Source {
        ownership: match source.ownership {
            topology::SourceOwnership::Managed => None,
            topology::SourceOwnership::Shared => Some(Ownership::Shared),
            topology::SourceOwnership::External => Some(Ownership::External),
        },
        queue: SourceQueue {
            name: source.queue.clone(),
            type_: Some(queue_type(source.kind)?),
            max_length: source.max_length,
            max_length_bytes: source.max_length_bytes,
            max_priority: source.max_priority.map(small).transpose()?,
            message_ttl: source.message_ttl.map(Duration::from_millis),
            consumer_timeout: source.consumer_timeout.map(Duration::from_millis),
            single_active_consumer: source.single_active_consumer,
            group_size: source.group_size.map(small).transpose()?,
        },
        exchange,
        bindings: source.bindings.iter().map(SourceBinding::from).collect(),
        exclusive_bindings: source.exclusive_bindings,
        delivery_limit: source.delivery_limit.map(small).transpose()?,
    })
}

fn retry(spec: &topology::PipelineSpec) -> Result<Retry, ManifestWriteError> {
    let mode = match spec.mode {
        topology::Mode::Broker => RetryMode::Broker,
        topology::Mode::Application => RetryMode::Application,
        topology::Mode::Native { .. } => RetryMode::Native,
        topology::Mode::None => RetryMode::None,
    };
    let mut retry = Retry { mode: Some(mode), ..Retry::default() };
    if let topology::Mode::Native { min, max, attempts } = spec.mode {
        retry.native = Some(NativeRetry {
            min: Duration::from_millis(min),
            max: Duration::from_millis(max),
            attempts: small(attempts)?,
        });
    }
    let topology::Delays::List(delays) = &spec.delays else {
        return Err(ManifestWriteError::DelaysWithoutList);
    };
    if spec.mode.has_tiers() {
        retry.delays = Some(delays.iter().copied().map(Duration::from_millis).collect());
        if !delays.is_empty() {
            retry_queues(spec, &mut retry)?;
        }
    }
    Ok(retry)
}

fn retry_queues(spec: &topology::PipelineSpec, retry: &mut Retry) -> Result<(), ManifestWriteError> {
    retry.jitter = spec
        .jitter
        .map(|jitter| {
            Ok::<_, ManifestWriteError>(Jitter {
                percent: small(jitter.percent)?,
                shards: small(jitter.shards)?,
            })
        })
        .transpose()?;
    let numbered = spec.retry_template.contains("{attempt}");
    retry.naming = Some(Naming {
        template: Some(spec.retry_template.clone()),
        number_from: (numbered || spec.number_from > 0).then(|| small(spec.number_from)).transpose()?,
    });
    retry.queue_type = Some(queue_type(spec.retry_type)?);
    retry.group_size = spec.retry_group_size.map(small).transpose()?;
    Ok(())
}

fn dead_letter(dead_letter: &topology::DeadLetterSpec) -> Result<Option<DeadLetter>, ManifestWriteError> {
    let quarantine = dead_letter.quarantine.iter().map(quarantine).collect::<Result<_, _>>()?;
    Ok(Some(DeadLetter {
        ownership: dead_letter.is_external.then_some(DeadLetterOwnership::External),
        survey: None,
        allow_unknown_settings: false,
        additional_queues: dead_letter.additional_queues.clone(),
        name: Some(dead_letter.template.clone()),
        retention: dead_letter.retention.map(Duration::from_millis),
        queue_type: Some(queue_type(dead_letter.kind)?),
        group_size: dead_letter.group_size.map(small).transpose()?,
        max_length: dead_letter.max_length,
        quarantine,
        parking_lot: dead_letter.parking_lot.then_some(true),
    }))
}

fn quarantine(category: &topology::QuarantineSpec) -> Result<Quarantine, ManifestWriteError> {
    let reason = |reason: &String| {
        let known =
            [DeathReason::Rejected, DeathReason::Expired, DeathReason::Maxlen, DeathReason::DeliveryLimit];
        let found = known.into_iter().find(|known| known.as_str() == reason);
        found.ok_or_else(|| ManifestWriteError::UnknownReason {
            category: category.name.clone(),
            reason: reason.clone(),
        })
    };
    let header = |(key, value): (&String, &Arg)| match value {
        Arg::Str(text) => Ok((key.clone(), text.clone())),
        other => Err(ManifestWriteError::HeaderType {
            category: category.name.clone(),
            header: key.clone(),
            value: other.clone(),
        }),
    };
    Ok(Quarantine {
        category: category.name.clone(),
        reasons: category.reasons.iter().map(reason).collect::<Result<_, _>>()?,
        headers: category.headers.iter().map(header).collect::<Result<_, _>>()?,
    })
}

fn settings(settings: topology::SettingsSpec) -> Result<Option<Settings>, ManifestWriteError> {
    Ok(match settings {
        topology::SettingsSpec::Arguments => Some(Settings::Arguments {}),
        topology::SettingsSpec::Policy { priority: 10 } => None,
        topology::SettingsSpec::Policy { priority } => {
            Some(Settings::Policy(PolicySettings { priority: Some(small(priority)?) }))
        }
    })
}

fn queue_type(kind: TopologyQueueType) -> Result<ChosenQueueType, ManifestWriteError> {
    match kind {
        TopologyQueueType::Quorum => Ok(ChosenQueueType::Quorum),
        TopologyQueueType::Classic => Ok(ChosenQueueType::Classic),
        TopologyQueueType::Stream => Err(ManifestWriteError::Stream),
    }
}

fn exchange_type(kind: &str) -> Result<ExchangeType, ManifestWriteError> {
    let known = [ExchangeType::Direct, ExchangeType::Fanout, ExchangeType::Headers, ExchangeType::Topic];
    let found = known.into_iter().find(|known| known.as_str() == kind);
    found.ok_or_else(|| ManifestWriteError::ExchangeType(kind.to_owned()))
}

fn small(number: impl TryInto<i32> + Copy + std::fmt::Display) -> Result<i32, ManifestWriteError> {
    number.try_into().map_err(|_| ManifestWriteError::LargeNumber(number.to_string()))
}
