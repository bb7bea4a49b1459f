//! The printed code shortens a chain of 50 exceptions with long messages, which is cyclic if the runtime allows it.

use std::path::Path;
use std::process::Command;

use rstest::rstest;

use crate::support::command::{Ended, redrive};

const PYTHON: &str = r#"import re, traceback
FORMATTER
def fail(text, cause, depth=60):
    if depth == 0: raise ValueError(text) from cause
    (lambda: fail(text, cause, depth - 1))()
chain = [None]
for n in range(50):
    try: fail(f"link {n}." + "é\n" * 5000, chain[-1])
    except ValueError as error: chain.append(error)
chain[1].__cause__ = chain[-1]
print(shorten_chain("".join(traceback.format_exception(chain[-1]))))"#;

const JAVASCRIPT: &str = r"FORMATTER
Error.stackTraceLimit = 100;
const fail = (text, cause, depth = 60) => depth ? fail(text, cause, depth - 1) : new Error(text, { cause });
const chain = [];
for (let n = 0; n < 50; n++) chain.push(fail(`link ${n}.` + 'é\n'.repeat(5000), chain.at(-1)));
chain[0].cause = chain[49];
console.log(formatChain(chain[49]));";

const JAVA: &str = r#"import java.util.*;
class Worker {
    FORMATTER
    static Error fail(String text, int depth) { return depth == 0 ? new Error(text) : fail(text, depth - 1); }
    public static void main(String[] arguments) {
        var chain = new Error[50];
        Arrays.setAll(chain, n -> fail("link " + n + "." + "é\n".repeat(5000), 60));
        for (int n = 0; n < 50; n++) chain[(n + 1) % 50].initCause(chain[n]);
        System.out.println(formatChain(chain[49]));
    }
}"#;

const PHP: &str = r#"<?php FORMATTER
function fail($text, $cause, $depth = 60) { return $depth ? fail($text, $cause, $depth - 1) : new Error($text, 0, $cause); }
for ($n = 0; $n < 50; $n++) $chain[] = fail("link $n." . str_repeat("é\n", 5000), $chain[$n - 1] ?? null);
(new ReflectionProperty(Error::class, 'previous'))->setValue($chain[0], $chain[49]);
echo formatChain($chain[49]);"#;

const RUBY: &str = r#"FORMATTER
def fail(text, cause, depth = 60) = depth.zero? ? raise(text, cause: cause) : fail(text, cause, depth - 1)
puts format_chain(50.times.reduce(nil) { |cause, n| fail("link #{n}.\xff" + "é\n" * 5000, cause) rescue $! })"#;

#[rstest]
#[case::pika("python", "pika", "app.py", PYTHON)]
#[case::amqplib("javascript", "amqplib", "main.js", JAVASCRIPT)]
#[ignore = "make frameworks"]
#[case::java_client("java", "java-client", "Worker.java", JAVA)]
#[ignore = "make frameworks"]
#[case::php_amqplib("php", "php-amqplib", "worker.php", PHP)]
#[ignore = "make frameworks"]
#[case::bunny("ruby", "bunny", "main.rb", RUBY)]
fn long_chain_keeps_both_ends_with_frames(
    #[case] language: &str,
    #[case] name: &str,
    #[case] file: &str,
    #[case] program: &str,
) {
    let printed = redrive(&["client", "--work-queue", "a", "--dlq", "b", "--for", name]).output().unwrap();
    let code = Ended::from(printed).out;
    let is_signature = |line: &str| !line.starts_with(' ') && line.to_lowercase().contains("chain(");
    let formatter: String = code.split_inclusive('\n').skip_while(|line| !is_signature(line)).collect();
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("chain-{name}"));
    std::fs::create_dir_all(&directory).unwrap();
    std::fs::write(directory.join(file), program.replace("FORMATTER", &formatter)).unwrap();
    let run = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/frameworks/{language}/run"));
    let ended = Ended::from(Command::new(run).arg(name).current_dir(&directory).output().unwrap());

    let stack = &ended.out;
    let kept: Vec<_> = (0..50).filter(|number| stack.contains(&format!(": link {number}."))).collect();
    assert_eq!(kept, [0, 1, 2, 48, 49], "{stack}{}", ended.err);
    assert!(stack.split(": link ").filter(|part| part.contains(file)).count() >= 5, "{stack}");
    assert!(stack.chars().count() <= 4_000, "{stack}");
}
