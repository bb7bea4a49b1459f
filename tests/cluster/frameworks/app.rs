//! An application on a framework, as a process.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::source::Source;
use crate::support::world::{PASSWORD, World};

/// Whether the handler still fails on some messages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Release {
    Broken,
    /// Broken, and restarted whenever it exits.
    Restarting,
    Repaired,
}

/// What an application has printed, each line with its time.
type Output = Arc<Mutex<Vec<(Instant, String)>>>;

/// A running application. It is killed on drop.
pub(super) struct App {
    run: PathBuf,
    name: String,
    /// The working directory, with the generated source.
    directory: PathBuf,
    environment: BTreeMap<&'static str, String>,
    child: Child,
    output: Output,
}

impl App {
    /// Runs the application as the world's broker user, which is not the user that publishes the test's messages.
    pub(super) fn start(world: &World, source: &Source, release: Release) -> Self {
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&world.namespace);
        source.write(&directory);
        let (name, user) = (source.name, &world.namespace);
        let broker = &world.broker;
        let address = broker.amqp.strip_prefix("amqp://").unwrap();
        let (host, port) = address.rsplit_once(':').unwrap();
        let mut environment = BTreeMap::from([
            ("AMQP_URL", format!("amqp://{user}:{PASSWORD}@{address}/{}", world.vhost)),
            ("AMQP_HOST", host.to_owned()),
            ("AMQP_PORT", port.to_owned()),
            ("AMQP_USER", user.clone()),
            ("AMQP_PASSWORD", PASSWORD.to_owned()),
            ("AMQP_VHOST", world.vhost.clone()),
        ]);
        if release == Release::Repaired {
            environment.insert("REPAIRED", "1".to_owned());
        }
        let run = source.language.join("run");
        let mut starting = command(&run, name, &directory, &environment);
        if release == Release::Restarting {
            starting = restarting(&starting);
        }
        let mut child = starting.spawn().unwrap();
        let output = Output::default();
        for stream in [
            child.stdout.take().map(|stream| Box::new(stream) as Box<dyn Read + Send>),
            child.stderr.take().map(|stream| Box::new(stream) as Box<dyn Read + Send>),
        ] {
            keep(stream.unwrap(), Arc::clone(&output));
        }
        Self { run, name: name.to_owned(), directory, environment, child, output }
    }

    /// Publishes the messages with the framework's own publisher.
    pub(super) fn publish(&self) {
        let output =
            command(&self.run, &self.name, &self.directory, &self.environment).arg("publish").output();
        let output = output.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }

    /// How often each message was delivered.
    pub(super) fn deliveries(&self) -> BTreeMap<String, usize> {
        self.times().into_iter().map(|(name, times)| (name, times.len())).collect()
    }

    /// The intervals between the deliveries of each failing message.
    pub(super) fn pauses(&self) -> Vec<Vec<Duration>> {
        let times = self.times().into_iter().filter(|(name, _)| name.starts_with("bad"));
        times.map(|(_, times)| times.windows(2).map(|pair| pair[1] - pair[0]).collect()).collect()
    }

    fn times(&self) -> BTreeMap<String, Vec<Instant>> {
        let mut times: BTreeMap<String, Vec<Instant>> = BTreeMap::new();
        for (time, line) in self.output.lock().unwrap().iter() {
            if let Some((_, name)) = line.split_once("GOT ") {
                times.entry(name.trim().to_owned()).or_default().push(*time);
            }
        }
        times
    }

    /// The last 20 lines of output.
    pub(super) fn said(&self) -> String {
        let output = self.output.lock().unwrap();
        let last = output.iter().rev().take(20).rev();
        last.map(|(_, line)| line.as_str()).collect::<Vec<_>>().join("\n")
    }

    /// Sends SIGTERM, as Kubernetes does, and waits for the exit.
    pub(super) fn stop(mut self) {
        self.signal("-TERM");
        self.child.wait().unwrap();
    }

    /// Signals the whole process group.
    fn signal(&self, signal: &str) {
        let group = format!("-{}", self.child.id());
        let _ = Command::new("kill").args([signal, "--", &group]).stderr(Stdio::null()).status();
    }
}

impl Drop for App {
    fn drop(&mut self) {
        self.signal("-KILL");
        let _ = self.child.wait();
        if !std::thread::panicking() {
            let _ = fs::remove_dir_all(&self.directory);
        }
    }
}

fn command(
    run: &Path,
    name: &str,
    directory: &Path,
    environment: &BTreeMap<&'static str, String>,
) -> Command {
    let mut command = Command::new(run);
    command.arg(name).current_dir(directory).envs(environment).process_group(0);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Wraps a command in a loop that restarts it whenever it exits, as Kubernetes does.
fn restarting(command: &Command) -> Command {
    let mut again = Command::new("bash");
    again.args(["-c", "while true; do \"$@\"; sleep 1; done", "-"]).arg(command.get_program());
    again.args(command.get_args()).current_dir(command.get_current_dir().unwrap());
    again.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?)))).process_group(0);
    again.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    again
}

fn keep(stream: Box<dyn Read + Send>, output: Output) {
    std::thread::spawn(move || {
        let mut lines = BufReader::new(stream).split(b'\n');
        while let Some(Ok(line)) = lines.next() {
            let line = String::from_utf8_lossy(&line).into_owned();
            output.lock().unwrap().push((Instant::now(), line));
        }
    });
}
