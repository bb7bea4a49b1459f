//! `redrive client`: prints the code that a client framework needs to work with a pipeline.

use std::fmt::Write as _;
use std::io::Write as _;

use clap::builder::PossibleValuesParser;

use super::cluster::{Cluster, DefaultNamespace, answered};
use super::input_files::InputFiles;
use super::manifest::Manifests;
use super::output::OutputFormat;
use super::{CommandOutcome, fail};
use crate::api::{Ownership, RetryMode, RetryPipeline, RetryPipelineSpec};

const AFTER_HELP: &str = "\
With this code consumers reject messages that failed. The broker then retries
them, and finally moves them to the dead-letter queue. Where to insert the code:
https://github.com/redrive/redrive/blob/main/docs/guides/frameworks.md

Examples:
  redrive client orders --for celery
  redrive client orders -f orders.yaml --for spring-boot";

/// The code for each framework, by the framework's name.
const FRAMEWORKS: [(&str, &str); 18] = [
    ("aio-pika", include_str!("client/frameworks/aio-pika.py")),
    ("amqplib", include_str!("client/frameworks/amqplib.js")),
    ("bunny", include_str!("client/frameworks/bunny.rb")),
    ("celery", include_str!("client/frameworks/celery.py")),
    ("dramatiq", include_str!("client/frameworks/dramatiq.py")),
    ("faststream", include_str!("client/frameworks/faststream.py")),
    ("go-client", include_str!("client/frameworks/go-client.go")),
    ("golevelup", include_str!("client/frameworks/golevelup.ts")),
    ("java-client", include_str!("client/frameworks/java-client.java")),
    ("lapin", include_str!("client/frameworks/lapin.rs")),
    ("nestjs", include_str!("client/frameworks/nestjs.ts")),
    ("php-amqplib", include_str!("client/frameworks/php-amqplib.php")),
    ("pika", include_str!("client/frameworks/pika.py")),
    ("quarkus", include_str!("client/frameworks/quarkus.properties")),
    ("spring-boot", include_str!("client/frameworks/spring-boot.properties")),
    ("spring-cloud-stream", include_str!("client/frameworks/spring-cloud-stream.properties")),
    ("symfony", include_str!("client/frameworks/symfony.yaml")),
    ("watermill", include_str!("client/frameworks/watermill.go")),
];

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct ClientArguments {
    /// The pipeline's name.
    #[arg(add = super::completion::pipelines(), value_parser = super::names::pipeline)]
    pipeline: String,

    /// The client framework.
    #[arg(long = "for", value_name = "FRAMEWORK", value_parser = PossibleValuesParser::new(FRAMEWORKS.map(|(name, _)| name)))]
    framework: String,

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
    let mode = spec.mode();
    if matches!(mode, RetryMode::Native | RetryMode::Application) {
        return fail(format!(
            "the pipeline has mode {mode:?}, and this command has code only for the modes Broker and None: see \
             docs/start/concepts.md for what consumers do on failure"
        ));
    }
    if spec.source.ownership() == Ownership::Managed {
        let queue = &spec.source.queue.name;
        let note = format!(
            "note: the pipeline is Managed, so the application must not declare {queue:?}; with source.ownership: \
             Shared it may\n"
        );
        let _ = std::io::stderr().write_all(note.as_bytes());
    }
    let lines = FRAMEWORKS.iter().find(|(name, _)| *name == arguments.framework).map(|(_, lines)| *lines);
    let code = filled(lines.unwrap_or_default(), &spec);
    let fields =
        serde_json::json!({"framework": arguments.framework, "queue": spec.source.queue.name, "code": code});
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

/// Inserts the queue's name. A line that ends with ` ---` separates parts for different places, and
/// becomes an empty line.
fn filled(lines: &str, spec: &RetryPipelineSpec) -> String {
    let queue = quoted(&spec.source.queue.name);
    let mut out = String::new();
    for line in lines.lines() {
        let line = if line.ends_with(" ---") { "" } else { line };
        let _ = writeln!(out, "{}", line.replace("{queue}", &queue));
    }
    out
}

/// A name escaped for double quotes, which is the same in all of these languages.
fn quoted(name: &str) -> String {
    let text = serde_json::Value::from(name).to_string();
    text[1..text.len() - 1].to_owned()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_file_is_a_frameworks() {
        let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/src/cli/client/frameworks");
        let files = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
        let names: BTreeSet<String> =
            files.map(|path| path.file_stem().unwrap().to_str().unwrap().to_owned()).collect();
        assert_eq!(names, FRAMEWORKS.iter().map(|(name, _)| (*name).to_owned()).collect());
    }

    #[test]
    fn names_stay_names_in_code() {
        let spec = |queue: &str| -> RetryPipelineSpec {
            let source = serde_json::json!({"queue": {"name": queue}});
            let broker = serde_json::json!({"secretRef": {"name": "s"}});
            serde_json::from_value(serde_json::json!({"broker": broker, "source": source})).unwrap()
        };
        assert_eq!(filled("a(\"{queue}\")\n// ---\nb()", &spec("x")), "a(\"x\")\n\nb()\n");
        assert_eq!(filled("\"{queue}\"", &spec("a\"b\\")), "\"a\\\"b\\\\\"\n");
        assert_eq!(quoted("\""), "\\\"");
    }
}
