//! `redrive import`: generates RetryPipeline manifests from the queues in a vhost. It never writes
//! to a broker.

mod definitions;
mod error;
mod file_numbers;
mod manifest;
mod read;
mod text;

use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use manifest::ImportedManifest;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_resources::{Broker, ClusterRef, SecretRef};
use redrive_topology::effective::PolicyIndex;
use redrive_topology::import::{self, AdoptionEffect, ImportInput, ImportResult, QueueClients, UnfitQueue};
use redrive_topology::observed::{BrokerFacts, Observed};
use redrive_topology::read_safety::ReadVhost;

pub(in crate::cli) use self::error::ImportError;
use crate::actions::access::missing::suggest_vhost;
use crate::cli::cluster::Cluster;
use crate::cli::flags::broker_access::{BrokerAccess, BrokerAccessError};
use crate::cli::render::output::OutputError;
use crate::cli::{CommandError, CommandOutcome, fail, print};

const AFTER_HELP: &str = "\
The command recognises three structures:
- pipelines that Redrive has created, by their ownership markers;
- work queues that dead-letter directly to a queue, with retry queues that
  return messages directly, as rabbitkit and many applications declare them;
- any other work queue with a dead-letter queue. Its pipeline has
  deadLetter.ownership External, and changes neither queue.

If consumers publish failed messages themselves, the command finds their queue
by its name, such as jobs_error. Name any other with --dlq.

Consumers, traffic, bindings, TTLs and names show which queue is the work queue.
If they contradict each other, the queue is reported: name it with --work-queue.

A manifest gets deadLetter.survey: true if the broker shows that regular reads
of its dead-letter queue are safe. The operator then reports the causes.

Comments above each manifest list what applying it would change on the broker.
Standard error lists the other queues with dead-lettering, each with the reason
and the next step.

Exit codes:
  0  the manifests cover all dead-lettering, and applying them changes no queue
     and no routing
  1  an error: wrong arguments, a broker or file that can't be read, or files
     that can't be written
  2  some queues can't be imported, or applying a manifest would change queues
     or routing";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct ImportArguments {
    /// The vhost to read. Default: the vhost in the broker's address, or the only vhost with queues in --file.
    #[arg(long, value_name = "VHOST")]
    vhost: Option<String>,

    /// Read this definitions export of the management UI or rabbitmqctl instead of a broker, or - for standard input.
    #[arg(short, long, visible_alias = "filename", value_name = "FILE")]
    #[arg(conflicts_with_all = ["broker", "amqp", "username", "password_file", "token_file", "ca"])]
    #[arg(conflicts_with_all = ["creds", "nkey", "tls_first", "inbox_prefix"])]
    file: Option<String>,

    /// Import only work queues whose name matches this pattern with * and ?. Repeat it for several.
    #[arg(long = "queue", value_name = "GLOB")]
    queues: Vec<String>,

    /// Treat this queue as a work queue, if the command can't tell it from its retry queue. Repeat it for
    /// several.
    #[arg(long = "work-queue", value_name = "NAME")]
    work_queues: Vec<String>,

    /// Write an External pipeline for this work queue and this dead-letter queue. Repeat it for several. The
    /// first DLQ of a work queue is its main DLQ.
    #[arg(long = "dlq", value_name = "WORK_QUEUE=DLQ", value_parser = queue_pair)]
    dead_letter_queues: Vec<(String, String)>,

    /// Write deadLetter.ownership External even for queues that Redrive could adopt.
    #[arg(long)]
    external: bool,

    /// The connection Secret of the pipelines.
    #[arg(long, value_name = "NAME", default_value = "rabbit-connection")]
    secret: String,

    /// The RabbitmqCluster of the pipelines, instead of a Secret.
    #[arg(long, value_name = "[NAMESPACE/]NAME", conflicts_with = "secret")]
    cluster_ref: Option<String>,

    /// The cluster id of the operator that will own the pipelines. Used only in policy names.
    #[arg(long, value_name = "ID", env = "REDRIVE_CLUSTER_ID")]
    cluster_id: Option<String>,

    /// Write one file for each pipeline to this directory. It is created if it is missing.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,

    /// Output format: yaml (default), or json for a List without comments. Any other value, or the name of an
    /// existing directory, means --dir.
    #[arg(short, long, value_name = "FORMAT", conflicts_with = "dir")]
    output: Option<PathBuf>,

    #[command(flatten)]
    broker: BrokerAccess,

    /// The namespace is that of pipelines without ownership markers on the broker.
    #[command(flatten)]
    cluster: Cluster,
}

/// Validated arguments.
struct ImportSettings {
    wanted: ImportRequest,
    output: Option<PathBuf>,
}

/// The queues to import, and the manifest values that can't be read from the broker.
struct ImportRequest {
    vhost: String,
    queues: Vec<fancy_regex::Regex>,
    work_queues: BTreeSet<String>,
    dead_letter_queues: Vec<(String, String)>,
    prefers_external: bool,
    namespace: String,
    broker: Broker,
    cluster_id: String,
    /// False for a definitions file, and for a broker that keeps no statistics.
    knows_consumers: bool,
}

impl ImportRequest {
    fn matches(&self, queue: &str) -> bool {
        self.queues.is_empty() || self.queues.iter().any(|glob| glob.is_match(queue).unwrap_or(false))
    }

    /// Calls a function of [`import`] with the vhost and the filter of `--queue`.
    fn with_input<T>(
        &self,
        facts: &BrokerFacts,
        observed: &Observed,
        clients: &QueueClients,
        call: impl FnOnce(&ImportInput<'_>, &dyn Fn(&str) -> bool) -> T,
    ) -> T {
        let input = ImportInput {
            observed,
            facts,
            policies: &PolicyIndex::new(&observed.policies, observed.operator_policies.as_deref())
                .for_broker(facts),
            namespace: &self.namespace,
            cluster: &self.cluster_id,
            clients,
            work_queues: &self.work_queues,
            prefers_external: self.prefers_external,
        };
        call(&input, &|queue| self.matches(queue))
    }
}

impl ImportSettings {
    fn new(arguments: ImportArguments, vhost: String) -> Result<Self, CommandError> {
        let queues = arguments.queues.iter().map(|glob| pattern(glob)).collect::<Result<_, _>>()?;
        let reference = match &arguments.cluster_ref {
            Some(text) => Broker::ClusterRef(cluster_ref(text)),
            None => Broker::SecretRef(SecretRef { name: arguments.secret }),
        };
        let wanted = ImportRequest {
            vhost,
            queues,
            work_queues: arguments
                .work_queues
                .into_iter()
                .chain(arguments.dead_letter_queues.iter().map(|(queue, _)| queue.clone()))
                .collect(),
            dead_letter_queues: arguments.dead_letter_queues,
            prefers_external: arguments.external,
            knows_consumers: false,
            namespace: arguments.cluster.default_namespace()?.name,
            broker: reference,
            cluster_id: arguments
                .cluster_id
                .filter(|id| !id.is_empty())
                .unwrap_or_else(|| "import".to_owned()),
        };
        // The trailing slash keeps a directory name from being taken for an output format.
        let output = arguments.dir.map(|dir| dir.join("")).or(arguments.output);
        Ok(Self { wanted, output })
    }
}

/// Compiles a glob: `*` matches any string, and `?` one character.
fn pattern(glob: &str) -> Result<fancy_regex::Regex, ImportError> {
    let literal = |character: char| match character {
        '*' => ".*".to_owned(),
        '?' => ".".to_owned(),
        other => fancy_regex::escape(&other.to_string()).into_owned(),
    };
    let text: String = glob.chars().map(literal).collect();
    fancy_regex::Regex::new(&format!("^{text}$")).map_err(|_| ImportError::InvalidPattern(glob.to_owned()))
}

fn queue_pair(text: &str) -> Result<(String, String), &'static str> {
    let pair =
        text.split_once('=').filter(|(queue, dlq)| !queue.is_empty() && !dlq.is_empty() && queue != dlq);
    let (queue, dlq) = pair.ok_or("write the names of two queues, such as jobs=failed")?;
    Ok((queue.to_owned(), dlq.to_owned()))
}

fn cluster_ref(text: &str) -> ClusterRef {
    match text.split_once('/') {
        Some((namespace, name)) => {
            ClusterRef { name: name.to_owned(), namespace: Some(namespace.to_owned()) }
        }
        None => ClusterRef { name: text.to_owned(), namespace: None },
    }
}

/// Reads the vhost from the broker, or from a definitions file, which has no information about clients.
fn load(
    arguments: ImportArguments,
) -> Result<(ImportSettings, BrokerFacts, Observed, QueueClients), CommandError> {
    if let Some(file) = &arguments.file {
        let (vhost, facts, observed) =
            definitions::read(file, arguments.vhost.clone()).map_err(|source| {
                let input = if file == "-" { "standard input" } else { file };
                ImportError::Definitions { input: input.to_owned(), source }
            })?;
        return Ok((ImportSettings::new(arguments, vhost)?, facts, observed, QueueClients::default()));
    }
    let access = arguments.broker.clone().or_environment();
    if access.capabilities().kind != BrokerKind::RabbitMq {
        return Err(BrokerAccessError::NeedsRabbitMq.into());
    }
    let vhost = arguments.vhost.clone().or_else(|| access.vhost());
    let vhost = vhost.ok_or(ImportError::MissingVhost)?;
    let mut settings = ImportSettings::new(arguments, vhost)?;
    let read = async {
        let broker = access.connect_to_rabbitmq().await?;
        let management = broker.management()?;
        match read::vhost(&management, &settings.wanted).await {
            Ok(found) => Ok(found),
            Err(error) => {
                let suggestion = suggest_vhost(&*broker.client(), &error).await;
                Err(ImportError::ReadVhost { source: Box::new(error), suggestion }.into())
            }
        }
    };
    let live = crate::cli::block_on(read)?;
    settings.wanted.knows_consumers = live.knows_consumers;
    Ok((settings, live.facts, live.observed, live.clients))
}

pub(in crate::cli) fn run(arguments: ImportArguments) -> CommandOutcome {
    let (settings, facts, observed, clients) = match load(arguments) {
        Ok(found) => found,
        Err(why) => return fail(why),
    };
    for (queue, dlq) in &settings.wanted.dead_letter_queues {
        if let Some(missing) = [queue, dlq].into_iter().find(|name| !observed.queues.contains_key(*name)) {
            return fail(ImportError::MissingQueueOfPair {
                work_queue: queue.clone(),
                dlq: dlq.clone(),
                missing: missing.clone(),
            });
        }
    }
    let mut named = settings.wanted.work_queues.iter();
    if let Some(missing) = named.find(|queue| !observed.queues.contains_key(*queue)) {
        return fail(ImportError::MissingWorkQueue(missing.clone()));
    }
    let (written, found) = describe(&settings.wanted, &facts, &observed, &clients);
    let saved = match &settings.output {
        Some(folder) if folder.is_dir() => save(folder, &written),
        Some(format) if format.as_os_str() == "json" => {
            let items: Vec<_> = written.iter().map(|manifest| &manifest.resource).collect();
            crate::cli::render::output::print_json(
                &serde_json::json!({"apiVersion": "v1", "kind": "List", "items": items}),
            )
        }
        Some(folder) if folder.as_os_str() != "yaml" => save(folder, &written),
        _ => print(&text::stream(&written)),
    };
    let _ = std::io::stderr().write_all(text::report(&written, &found, observed.queues.len()).as_bytes());
    saved.max(outcome(&written, &found))
}

/// The manifests of all recognised pipelines. A pipeline that a manifest can't express is unfit.
fn describe(
    wanted: &ImportRequest,
    facts: &BrokerFacts,
    observed: &Observed,
    clients: &QueueClients,
) -> (Vec<ImportedManifest>, ImportResult) {
    let mut found = wanted.with_input(facts, observed, clients, |input, matches| {
        import::import_with_dlqs(input, matches, &wanted.dead_letter_queues)
    });
    let mut written = Vec::new();
    let policies =
        &PolicyIndex::new(&observed.policies, observed.operator_policies.as_deref()).for_broker(facts);
    let vhost = ReadVhost { name: &wanted.vhost, broker: facts, observed, policies };
    for mut described in std::mem::take(&mut found.pipelines) {
        // The steps of an adoption can change the queue's settings.
        let is_unchanged = described.effect == AdoptionEffect::Nothing;
        let dlqs = [described.pipeline.dlq.clone()].into_iter().chain(described.pipeline.additional_dlqs());
        let warnings: Vec<_> = dlqs
            .filter(|_| is_unchanged)
            .flat_map(|dlq| [vhost.overflow_warning(&dlq), vhost.warning(&dlq, false)])
            .flatten()
            .collect();
        described.remarks.extend(warnings.iter().map(|text| format!("Warning: {text}")));
        let is_unconsumed = wanted.knows_consumers
            && clients.consumers.get(&described.pipeline.dlq).is_none_or(|count| *count == 0);
        let has_survey = is_unchanged && is_unconsumed && vhost.allows_survey(&described.pipeline.dlq);
        match ImportedManifest::new(&described, &text::comments(&described), wanted, has_survey) {
            Ok(manifest) => written.push(ImportedManifest { warnings, ..manifest }),
            Err(error) => found.unfit.push(UnfitQueue {
                queue: described.pipeline.spec.source.queue.clone(),
                related: Vec::new(),
                why: error.to_string(),
                instead: import::BY_HAND.to_owned(),
            }),
        }
    }
    found.unfit.sort();
    (written, found)
}

fn outcome(written: &[ImportedManifest], found: &ImportResult) -> CommandOutcome {
    let changes = written.iter().any(|manifest| manifest.effect != AdoptionEffect::Nothing);
    if changes || !found.unfit.is_empty() { CommandOutcome::Changes } else { CommandOutcome::Success }
}

/// Writes one file for each manifest. Never overwrites a file.
fn save(folder: &Path, written: &[ImportedManifest]) -> CommandOutcome {
    if let Err(error) = fs::create_dir_all(folder) {
        return fail(OutputError::Directory { path: folder.to_owned(), source: error });
    }
    for manifest in written {
        let path = folder.join(manifest.file_name());
        let file = fs::OpenOptions::new().write(true).create_new(true).open(&path);
        if let Err(error) = file.and_then(|mut file| file.write_all(manifest.text.as_bytes())) {
            return match error.kind() {
                std::io::ErrorKind::AlreadyExists => fail(ImportError::ExistingFile(path)),
                _ => fail(OutputError::File { path, source: error }),
            };
        }
    }
    CommandOutcome::Success
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests;
