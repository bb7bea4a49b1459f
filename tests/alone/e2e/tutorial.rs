//! `docs/start/tutorial.md`, run in one shell outside the checkout, with the packaged chart.
//!
//! Each block `sh` must succeed, and print the block `text` that follows it, in which `…` matches anything. A block
//! `sh repeat` only reads, and is repeated until its output matches. [`CLUSTER`] replaces the blocks `sh kind`.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};

use regex::Regex;

use crate::e2e::{node, turn};
use crate::support::command::tool;
use crate::support::eventually;

const PAGE: &str = include_str!("../../../docs/start/tutorial.md");

/// Prepares the development cluster. Its broker has a loopback address, and its pods share one network. Other tests
/// have installed the CRDs.
const CLUSTER: &str = r#"
mkdir charts examples
cp -r "$CHECKOUT/examples/tutorial" examples
"$HELM" package "$CHECKOUT/charts/redrive" && tar -xzf redrive-*.tgz -C charts
kubectl apply --dry-run=server -f examples/tutorial/rabbitmq.yaml
export AMQP_URI=$REDRIVE_BROKER_43_AMQP_URI
kubectl create secret generic rabbit-connection --from-literal=username=redrive --from-literal=password=redrive \
  --from-literal=uri="http://${REDRIVE_BROKER_43_URI#*@}" --from-literal=amqpUri="amqp://${AMQP_URI#*@}"
helm() { "$HELM" "$@" --take-ownership --force-conflicts --set "allowLocalBrokers=true,replicas=1,$VALUES"; }
"#;

const CLEAN_UP: &str = r#"
kill $(jobs -p)
kubectl delete dlqreplays --all --timeout=2m
kubectl patch retrypipeline orders --type=merge -p '{"spec": {"deletionPolicy": "Delete"}}'
kubectl delete retrypipeline orders --timeout=2m
kubectl delete secret rabbit-connection
"$HELM" uninstall redrive --namespace redrive --wait
kubectl delete namespace redrive
"#;

struct Shell {
    process: Child,
    results: BufReader<ChildStdout>,
    directory: PathBuf,
}

impl Shell {
    fn start(image: &node::Image) -> Self {
        let directory = std::env::temp_dir().join(format!("redrive-tutorial-{}", std::process::id()));
        fs::create_dir_all(directory.join("bin")).unwrap();
        let python = Command::new(env!("CARGO_MANIFEST_DIR").to_owned() + "/hack/dev").arg("python").output();
        let python = String::from_utf8(python.unwrap().stdout).unwrap();
        // For a binary from a package, or from `cargo install`.
        let binary = std::env::var("REDRIVE_TEST_BINARY");
        symlink(binary.as_deref().unwrap_or(env!("CARGO_BIN_EXE_redrive")), directory.join("bin/redrive"))
            .unwrap();
        let python_directory = Path::new(python.trim()).parent().unwrap().display();
        let free = || TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let mut process = Command::new("bash")
            .current_dir(&directory)
            .env(
                "PATH",
                format!("{}/bin:{python_directory}:{}", directory.display(), std::env::var("PATH").unwrap()),
            )
            .env("TMPDIR", &directory)
            .env("CHECKOUT", env!("CARGO_MANIFEST_DIR"))
            .env("HELM", tool("helm4"))
            .env("VALUES", format!("{},metrics.port={},health.port={}", image.values(), free(), free()))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        Self { results: BufReader::new(process.stdout.take().unwrap()), process, directory }
    }

    /// The standard output of the commands, or all their output if one of them fails.
    fn run(&mut self, commands: &str) -> Result<String, String> {
        let [out, err] = ["out", "err"].map(|name| self.directory.join(name));
        let redirections = format!(">'{}' 2>'{}' </dev/null", out.display(), err.display());
        let script =
            format!("RESULT=ok; trap RESULT=failed ERR\n{{\n{commands}}} {redirections}\necho $RESULT\n");
        self.process.stdin.as_mut().unwrap().write_all(script.as_bytes()).unwrap();
        let mut result = String::new();
        self.results.read_line(&mut result).unwrap();
        let [out, err] = [out, err].map(|file| fs::read_to_string(file).unwrap());
        if result.trim() == "ok" { Ok(out) } else { Err(format!("a command has failed:\n{out}{err}")) }
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        let _ = self.run(CLEAN_UP);
        let _ = self.process.wait();
        let _ = fs::remove_dir_all(&self.directory);
    }
}

/// Without times, ages and the widths of columns.
fn normalized(output: &str) -> String {
    let times = r"(?m)[-\d]{10}T[:\d]{8}Z( to \S+Z)?|\d\d:\d\d:\d\d|\d{8}-\d{6}|within \d+s|  (\d+[ms])+$";
    let output = Regex::new(times).unwrap().replace_all(output, " TIME");
    output.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn matches(shown: &str, printed: &str) -> bool {
    let parts: Vec<String> = normalized(shown).split('…').map(|part| regex::escape(part.trim())).collect();
    Regex::new(&format!("^{}$", parts.join(".*"))).unwrap().is_match(&normalized(printed))
}

/// The fenced blocks of the page: their info string and their content.
fn blocks() -> Vec<(&'static str, &'static str)> {
    PAGE.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap()).collect()
}

#[test]
fn output_comparison_ignores_only_times_and_omissions() {
    let shown = "21:06:03 Moved  5\n…\nTook  1s\n";
    assert!(matches(shown, "08:00:00 Moved 5\nLeft 0\nTook   1m3s\n"));
    assert!(!matches(shown, "08:00:00 Moved 4\nLeft 0\nTook   1s\n"));
    assert!(!matches(shown, "08:00:00 Moved 5\nTook   1s\nerror\n"));
}

#[tokio::test]
async fn tutorial_commands_print_the_documented_output() {
    let _turn = turn();
    let mut shell = Shell::start(&node::image());
    shell.run(CLUSTER).unwrap_or_else(|error| panic!("{error}"));
    let blocks = blocks();
    for (index, &(kind, commands)) in blocks.iter().enumerate() {
        let shown = blocks.get(index + 1).filter(|(kind, _)| *kind == "text").map(|(_, shown)| *shown);
        let mut check = || match shell.run(commands)? {
            printed if shown.is_none_or(|shown| matches(shown, &printed)) => Ok(()),
            printed => Err(format!("the output differs from the page:\n{printed}")),
        };
        match kind {
            "sh" => check().unwrap_or_else(|error| panic!("{commands}{error}")),
            "sh repeat" => eventually(commands, async || check()).await,
            "python" => assert!(include_str!("../../../examples/tutorial/consumer.py").contains(commands)),
            other => assert!(["text", "sh kind"].contains(&other), "a block of the kind {other:?}"),
        }
    }
}
