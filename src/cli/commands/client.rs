//! `redrive client`: prints the code that a client framework needs to work with a pipeline.
//!
//! The code for pika publishes its copy on a second connection, because `start_consuming` raises an error if the broker
//! closes any channel of the consumer's connection.

mod template;

use std::io::Write as _;

use clap::builder::PossibleValuesParser;
use redrive_resources::{Ownership, RetryMode, RetryPipelineSpec};
use redrive_topology::names;
use template::TemplateSyntax::{
    self, Amqp10Python, Java, Json, Php, Quarkus, Ruby, Rust, SpringCloudStream, Symfony,
};
use template::{ClientCode, render_template};

use crate::cli::cluster::{Cluster, DefaultNamespace, get_pipeline};
use crate::cli::manifest::Manifests;
use crate::cli::manifest::input_files::InputFiles;
use crate::cli::render::output::OutputFormat;
use crate::cli::{CommandError, CommandOutcome, fail};

const AFTER_HELP: &str = concat!(
    "\
The code declares the work queue as the pipeline requires, and rejects messages
that failed, so that the broker retries them. After the last attempt a message
reaches the dead-letter queue with the error's type, message and stack trace.
With --dlq, or for an External dead-letter queue, the command prints only the
code that reports errors.
Where to insert the code:
",
    env!("CARGO_PKG_REPOSITORY"),
    "/blob/main/docs/reference/frameworks.md"
);

const EXTERNAL_NOTE: &str = "\
note: Redrive does not manage this dead-letter queue, so keep your declarations and retries. Report
the failure after the last attempt. If the report succeeds, acknowledge the message; otherwise
handle the failure as before.
";

/// The name, syntax and template of each framework.
const FRAMEWORKS: [(&str, TemplateSyntax, &str); 22] = [
    ("aio-pika", Json, include_str!("../client/frameworks/aio-pika.py")),
    ("amqp10-python", Amqp10Python, include_str!("../client/frameworks/amqp10-python.txt")),
    ("amqplib", Json, include_str!("../client/frameworks/amqplib.js")),
    ("bunny", Ruby, include_str!("../client/frameworks/bunny.rb")),
    ("celery", Json, include_str!("../client/frameworks/celery.py")),
    ("dramatiq", Json, include_str!("../client/frameworks/dramatiq.py")),
    ("faststream", Json, include_str!("../client/frameworks/faststream.py")),
    ("generic", Json, include_str!("../client/frameworks/generic.txt")),
    ("go-client", Json, include_str!("../client/frameworks/go-client.go")),
    ("golevelup", Json, include_str!("../client/frameworks/golevelup.ts")),
    ("java-client", Java, include_str!("../client/frameworks/java-client.java")),
    ("kombu", Json, include_str!("../client/frameworks/kombu.txt")),
    ("lapin", Rust, include_str!("../client/frameworks/lapin.rs")),
    ("nestjs", Json, include_str!("../client/frameworks/nestjs.ts")),
    ("php-amqplib", Php, include_str!("../client/frameworks/php-amqplib.php")),
    ("pika", Json, include_str!("../client/frameworks/pika.py")),
    ("quarkus", Quarkus, include_str!("../client/frameworks/quarkus.properties")),
    ("rascal", Json, include_str!("../client/frameworks/rascal.txt")),
    ("spring-boot", Java, include_str!("../client/frameworks/spring-boot.properties")),
    (
        "spring-cloud-stream",
        SpringCloudStream,
        include_str!("../client/frameworks/spring-cloud-stream.properties"),
    ),
    ("symfony", Symfony, include_str!("../client/frameworks/symfony.yaml")),
    ("watermill", Json, include_str!("../client/frameworks/watermill.go")),
];

const PIPELINE_ARGUMENTS: [&str; 7] =
    ["pipeline", "file", "without_cause", "namespace", "context", "kubeconfig", "impersonated"];

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(in crate::cli) struct ClientArguments {
    /// The pipeline's name. Default: the only pipeline in --file.
    #[arg(add = crate::cli::flags::completion::pipelines(), value_parser = crate::cli::flags::names::pipeline)]
    pipeline: Option<String>,

    /// The client framework; generic prints the requirements for any other.
    #[arg(long = "for", value_name = "FRAMEWORK", value_parser = PossibleValuesParser::new(FRAMEWORKS.map(|(name, ..)| name)))]
    framework: String,

    /// Print code that only rejects a message that failed, and does not report the cause.
    #[arg(long)]
    without_cause: bool,

    /// Read the pipeline from this file instead of the cluster; - is standard input.
    #[arg(short = 'f', long = "file", visible_alias = "filename", value_name = "FILE")]
    file: Option<String>,

    /// Without a pipeline: the existing dead-letter queue.
    #[arg(long, value_name = "QUEUE", requires = "work_queue", conflicts_with_all = PIPELINE_ARGUMENTS)]
    dlq: Option<String>,

    /// Without a pipeline: the queue that the consumer reads.
    #[arg(long, value_name = "QUEUE", requires = "dlq", conflicts_with_all = PIPELINE_ARGUMENTS)]
    work_queue: Option<String>,

    /// Output format.
    #[arg(short, long, value_name = "FORMAT", value_enum, default_value_t)]
    output: OutputFormat,

    #[command(flatten)]
    cluster: Cluster,
}

/// Why `redrive client` has no code to print.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ClientCodeError {
    #[error("name a pipeline, or use --file FILE, or --work-queue QUEUE --dlq QUEUE")]
    NoPipeline,
    #[error("{0}")]
    InvalidQueueName(String),
    #[error("--dlq is the work queue: name the queue that receives its failed messages")]
    SameQueue,
    #[error(transparent)]
    InvalidSpec(serde_json::Error),
    #[error("{0} has no RetryPipeline")]
    EmptyFile(String),
    #[error("{file} has several pipelines: name one of {}", .known.join(", "))]
    SeveralPipelines { file: String, known: Vec<String> },
    #[error("{file} has no RetryPipeline {pipeline:?} but {}", .known.join(", "))]
    UnknownPipeline { file: String, pipeline: String, known: Vec<String> },
    #[error(
        "with an External dead-letter queue, the only code is for reporting the cause: remove --without-cause"
    )]
    ExternalWithoutCause,
    #[error(
        "the pipeline has mode {0:?}, and this command has code only for the modes Broker and None: see \
         docs/reference/pipelines.md for what consumers do on failure"
    )]
    UnsupportedMode(RetryMode),
    #[error(
        "the pipeline is on {product}, and this command has code only for RabbitMQ: docs/reference/{}.md lists the headers that Redrive reads",
        .product.to_lowercase()
    )]
    OtherProduct { product: &'static str },
}

pub(in crate::cli) fn run(arguments: &ClientArguments) -> CommandOutcome {
    let pipeline = arguments.pipeline.as_deref();
    let spec = match (&arguments.file, &arguments.work_queue, &arguments.dlq) {
        (Some(file), ..) => from_file(file, pipeline),
        (_, Some(work_queue), Some(dlq)) => from_queues(work_queue, dlq).map_err(CommandError::from),
        _ => match pipeline {
            Some(pipeline) => crate::cli::block_on(from_cluster(&arguments.cluster, pipeline)),
            None => Err(ClientCodeError::NoPipeline.into()),
        },
    };
    let spec = match spec {
        Ok(spec) => spec,
        Err(why) => return fail(why),
    };
    if !spec.broker.has_topology() {
        return fail(ClientCodeError::OtherProduct { product: spec.broker.capabilities().words.product });
    }
    if spec.has_external_dlq() && arguments.without_cause {
        return fail(ClientCodeError::ExternalWithoutCause);
    }
    let mode = spec.mode();
    if matches!(mode, RetryMode::Native | RetryMode::Application) {
        return fail(ClientCodeError::UnsupportedMode(mode));
    }
    let queue = &spec.source.queue.name;
    let note = match spec.source.ownership() {
        _ if spec.has_external_dlq() => EXTERNAL_NOTE.to_owned(),
        Ownership::Managed => format!(
            "note: the pipeline is Managed, so the application must not declare {queue:?}; with source.ownership: \
             Shared it may\n"
        ),
        Ownership::External => format!(
            "note: the pipeline is External: if {queue:?} exists with other arguments, keep them in the declaration\n"
        ),
        Ownership::Shared if arguments.file.is_some() && spec.leaves_source_type_to_application() => format!(
            "note: the code declares a quorum queue: if {queue:?} exists as a classic queue, set source.queue.type in \
             the file, or name the applied pipeline without -f\n"
        ),
        Ownership::Shared => String::new(),
    };
    let _ = std::io::stderr().write_all(note.as_bytes());
    let framework = FRAMEWORKS.iter().find(|(name, ..)| *name == arguments.framework);
    let handling = if arguments.without_cause { ClientCode::Reject } else { ClientCode::ReportCause };
    let code = framework
        .map(|(_, syntax, template)| render_template(template, *syntax, &spec, handling))
        .unwrap_or_default();
    let fields = serde_json::json!({"framework": arguments.framework, "queue": queue, "code": code});
    arguments.output.print(&fields, &code)
}

fn from_queues(work_queue: &str, dlq: &str) -> Result<RetryPipelineSpec, ClientCodeError> {
    if let Some(why) = names::problem("--work-queue", work_queue).or_else(|| names::problem("--dlq", dlq)) {
        return Err(ClientCodeError::InvalidQueueName(why));
    }
    if work_queue == dlq {
        return Err(ClientCodeError::SameQueue);
    }
    let spec = serde_json::json!({
        "broker": {"secretRef": {"name": "unused"}},
        "source": {"ownership": "External", "queue": {"name": work_queue}},
        "deadLetter": {"ownership": "External", "name": dlq},
    });
    serde_json::from_value(spec).map_err(ClientCodeError::InvalidSpec)
}

fn from_file(file: &str, pipeline: Option<&str>) -> Result<RetryPipelineSpec, CommandError> {
    let Manifests { pipelines, problems, .. } =
        Manifests::read(&InputFiles::one(file), &DefaultNamespace::default());
    if let Some(problem) = problems.into_iter().next() {
        return Err(problem.into());
    }
    let known: Vec<String> = pipelines.iter().map(|manifest| manifest.name.clone()).collect();
    let pipeline = match (pipeline, known.as_slice()) {
        (Some(name), _) => name,
        (None, [only]) => only,
        (None, _) => return Err(ClientCodeError::SeveralPipelines { file: file.to_owned(), known }.into()),
    };
    let found = pipelines.into_iter().find(|manifest| manifest.name == pipeline);
    match found {
        Some(manifest) => Ok(manifest.spec),
        None if known.is_empty() => Err(ClientCodeError::EmptyFile(file.to_owned()).into()),
        None => {
            let pipeline = pipeline.to_owned();
            Err(ClientCodeError::UnknownPipeline { file: file.to_owned(), pipeline, known }.into())
        }
    }
}

async fn from_cluster(cluster: &Cluster, pipeline: &str) -> Result<RetryPipelineSpec, CommandError> {
    let cluster = cluster.connect().await?;
    Ok(get_pipeline(&cluster, pipeline).await?.resolved_spec().into_owned())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn code_for_an_external_dlq_names_it_and_changes_neither_declarations_nor_retries() {
        let spec = from_queues("jobs", "errors").unwrap();
        for (name, syntax, template) in FRAMEWORKS {
            let code = render_template(template, syntax, &spec, ClientCode::ReportCause);
            assert!(code.contains("\"errors\"") || name == "amqp10-python", "{name}: {code}");
            for managed in ["dlx.failed", "quorum", "max_retries", "max-attempts", "NoRequeue", "[reporting]"]
            {
                assert!(!code.contains(managed), "{name}: {code}");
            }
        }
    }

    #[test]
    fn every_template_file_belongs_to_a_framework() {
        let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/src/cli/client/frameworks");
        let files = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
        let names: BTreeSet<String> =
            files.map(|path| path.file_stem().unwrap().to_str().unwrap().to_owned()).collect();
        assert_eq!(names, FRAMEWORKS.iter().map(|(name, ..)| (*name).to_owned()).collect());
    }
}
