//! `redrive client`: prints the code that a client framework needs to work with a pipeline.

mod template;

use std::io::Write as _;

use clap::builder::PossibleValuesParser;

use super::cluster::{Cluster, DefaultNamespace, answered};
use super::input_files::InputFiles;
use super::manifest::Manifests;
use super::output::OutputFormat;
use super::{CommandOutcome, fail};
use crate::api::{Ownership, RetryMode, RetryPipeline, RetryPipelineSpec};
use template::TemplateSyntax::{
    self, Amqp10Python, Java, Json, Php, Quarkus, Ruby, Rust, SpringCloudStream, Symfony,
};
use template::{ClientCode, render_template};

const AFTER_HELP: &str = "\
The code declares the work queue as the pipeline requires, and rejects messages
that failed, so that the broker retries them. After the last attempt a message
reaches the dead-letter queue with the error's type, message and stack trace.
For an External dead-letter queue, it prints only the code that reports errors.
Where to insert the code:
https://github.com/redrive/redrive/blob/main/docs/reference/frameworks.md

Examples:
  redrive client orders --for celery
  redrive client orders -f orders.yaml --for spring-boot
  redrive client orders --for pika --without-cause
  redrive client orders --for generic";

const EXTERNAL_NOTE: &str = "\
note: the dead-letter queue is External, so keep your declarations and retries. Report the failure after the last
attempt. If the report succeeds, acknowledge the message; otherwise handle the failure as before.
";

/// The name, syntax and template of each framework.
const FRAMEWORKS: [(&str, TemplateSyntax, &str); 22] = [
    ("aio-pika", Json, include_str!("client/frameworks/aio-pika.py")),
    ("amqp10-python", Amqp10Python, include_str!("client/frameworks/amqp10-python.txt")),
    ("amqplib", Json, include_str!("client/frameworks/amqplib.js")),
    ("bunny", Ruby, include_str!("client/frameworks/bunny.rb")),
    ("celery", Json, include_str!("client/frameworks/celery.py")),
    ("dramatiq", Json, include_str!("client/frameworks/dramatiq.py")),
    ("faststream", Json, include_str!("client/frameworks/faststream.py")),
    ("generic", Json, include_str!("client/frameworks/generic.txt")),
    ("go-client", Json, include_str!("client/frameworks/go-client.go")),
    ("golevelup", Json, include_str!("client/frameworks/golevelup.ts")),
    ("java-client", Java, include_str!("client/frameworks/java-client.java")),
    ("kombu", Json, include_str!("client/frameworks/kombu.txt")),
    ("lapin", Rust, include_str!("client/frameworks/lapin.rs")),
    ("nestjs", Json, include_str!("client/frameworks/nestjs.ts")),
    ("php-amqplib", Php, include_str!("client/frameworks/php-amqplib.php")),
    ("pika", Json, include_str!("client/frameworks/pika.py")),
    ("quarkus", Quarkus, include_str!("client/frameworks/quarkus.properties")),
    ("rascal", Json, include_str!("client/frameworks/rascal.txt")),
    ("spring-boot", Java, include_str!("client/frameworks/spring-boot.properties")),
    (
        "spring-cloud-stream",
        SpringCloudStream,
        include_str!("client/frameworks/spring-cloud-stream.properties"),
    ),
    ("symfony", Symfony, include_str!("client/frameworks/symfony.yaml")),
    ("watermill", Json, include_str!("client/frameworks/watermill.go")),
];

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct ClientArguments {
    /// The pipeline's name.
    #[arg(add = super::completion::pipelines(), value_parser = super::names::pipeline)]
    pipeline: String,

    /// The client framework; generic prints the requirements for any other.
    #[arg(long = "for", value_name = "FRAMEWORK", value_parser = PossibleValuesParser::new(FRAMEWORKS.map(|(name, ..)| name)))]
    framework: String,

    /// Print code that only rejects a message that failed, and does not report the cause.
    #[arg(long)]
    without_cause: bool,

    /// Read the pipeline from this file instead of the cluster; - is standard input.
    #[arg(short = 'f', long = "file", visible_alias = "filename", value_name = "FILE")]
    file: Option<String>,

    /// Output format.
    #[arg(short, long, value_name = "FORMAT", value_enum, default_value_t)]
    output: OutputFormat,

    #[command(flatten)]
    cluster: Cluster,
}

pub(super) fn run(arguments: &ClientArguments) -> CommandOutcome {
    let spec = match &arguments.file {
        Some(file) => from_file(file, &arguments.pipeline),
        None => super::block_on(from_cluster(arguments)),
    };
    let spec = match spec {
        Ok(spec) => spec,
        Err(why) => return fail(why),
    };
    if spec.has_external_dlq() && arguments.without_cause {
        return fail(
            "with an External dead-letter queue, the only code is for reporting the cause: remove --without-cause",
        );
    }
    let mode = spec.mode();
    if matches!(mode, RetryMode::Native | RetryMode::Application) {
        return fail(format!(
            "the pipeline has mode {mode:?}, and this command has code only for the modes Broker and None: see \
             docs/start/concepts.md for what consumers do on failure"
        ));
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

fn from_file(file: &str, pipeline: &str) -> Result<RetryPipelineSpec, String> {
    let Manifests { pipelines, problems, .. } =
        Manifests::read(&InputFiles::one(file), &DefaultNamespace::default());
    if let Some(problem) = problems.first() {
        return Err(problem.to_string());
    }
    let known: Vec<String> = pipelines.iter().map(|manifest| manifest.name.clone()).collect();
    let found = pipelines.into_iter().find(|manifest| manifest.name == pipeline);
    found.map(|manifest| manifest.spec).ok_or_else(|| match known.as_slice() {
        [] => format!("{file} has no RetryPipeline"),
        known => format!("{file} has no RetryPipeline {pipeline:?} but {}", known.join(", ")),
    })
}

async fn from_cluster(arguments: &ClientArguments) -> Result<RetryPipelineSpec, String> {
    let cluster = arguments.cluster.connect().await?;
    Ok(answered(cluster.api::<RetryPipeline>().get(&arguments.pipeline)).await?.spec)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn code_for_an_external_dlq_names_it_and_changes_neither_declarations_nor_retries() {
        let spec = serde_json::from_value(serde_json::json!({
            "broker": {"secretRef": {"name": "s"}}, "source": {"ownership": "External", "queue": {"name": "jobs"}},
            "deadLetter": {"ownership": "External", "name": "errors"},
        })).unwrap();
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
    fn every_file_is_a_frameworks() {
        let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/src/cli/client/frameworks");
        let files = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
        let names: BTreeSet<String> =
            files.map(|path| path.file_stem().unwrap().to_str().unwrap().to_owned()).collect();
        assert_eq!(names, FRAMEWORKS.iter().map(|(name, ..)| (*name).to_owned()).collect());
    }
}
