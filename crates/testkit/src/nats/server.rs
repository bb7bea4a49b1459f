//! A nats-server process on loopback, with JetStream in a temporary directory.

use std::fs::File;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::{LazyLock, Mutex};

use tempfile::TempDir;
use tokio::net::{TcpSocket, TcpStream};

use super::eventually;

const CONFIG_FILE: &str = "server.conf";
const LOG_FILE: &str = "server.log";

static BINARY: LazyLock<String> = LazyLock::new(|| {
    let tools = concat!(env!("CARGO_MANIFEST_DIR"), "/../../hack/tools");
    let output = Command::new(tools).arg("nats-server").output().unwrap();
    assert!(output.status.success(), "hack/tools nats-server: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
});

/// A socket that is bound but doesn't listen. The server can bind its port too, but the kernel assigns it to no other
/// test, even while the server is down.
pub(super) struct ReservedPort(TcpSocket);

impl ReservedPort {
    pub(super) fn new() -> Self {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        socket.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        Self(socket)
    }

    pub(super) fn number(&self) -> u16 {
        self.0.local_addr().unwrap().port()
    }
}

pub struct Server {
    process: Mutex<Child>,
    port: ReservedPort,
    directory: TempDir,
}

fn spawn_server(directory: &Path, port: u16) -> Child {
    let log = File::options().create(true).append(true).open(directory.join(LOG_FILE)).unwrap();
    Command::new(&*BINARY)
        .args(["--config", CONFIG_FILE, "--addr", "127.0.0.1", "--port", &port.to_string()])
        .args(["--jetstream", "--store_dir"])
        .arg(directory)
        .current_dir(directory)
        .stdout(log.try_clone().unwrap())
        .stderr(log)
        .spawn()
        .unwrap()
}

impl Server {
    /// `config` is the content of the configuration file, without an address and a directory.
    pub async fn start(config: &str) -> Self {
        let directory = TempDir::new().unwrap();
        let port = ReservedPort::new();
        std::fs::write(directory.path().join(CONFIG_FILE), config).unwrap();
        let process = Mutex::new(spawn_server(directory.path(), port.number()));
        let server = Self { process, port, directory };
        server.wait_until_listening().await;
        server
    }

    pub fn port(&self) -> u16 {
        self.port.number()
    }

    pub fn url(&self) -> String {
        format!("nats://127.0.0.1:{}", self.port())
    }

    pub fn log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.directory.path().join(LOG_FILE)).unwrap()).into_owned()
    }

    pub(super) fn stream_directory(&self, stream: &str) -> PathBuf {
        self.directory.path().join("jetstream/$G/streams").join(stream)
    }

    /// Lets the server write its state first.
    pub(super) fn stop(&self) {
        let mut process = self.process.lock().unwrap();
        let signal = format!("quit={}", process.id());
        assert!(Command::new(&*BINARY).args(["--signal", &signal]).status().unwrap().success());
        process.wait().unwrap();
    }

    pub fn kill(&self) {
        let mut process = self.process.lock().unwrap();
        let _ = process.kill();
        let _ = process.wait();
    }

    /// Kills the server if it runs, and starts it with the same port and data.
    pub async fn restart(&self) {
        self.kill();
        *self.process.lock().unwrap() = spawn_server(self.directory.path(), self.port());
        self.wait_until_listening().await;
    }

    async fn wait_until_listening(&self) {
        eventually("nats-server listens", async || {
            let status = self.process.lock().unwrap().try_wait().unwrap();
            assert!(status.is_none(), "nats-server has ended: {}", self.log());
            TcpStream::connect((Ipv4Addr::LOCALHOST, self.port())).await.map_err(|error| error.to_string())
        })
        .await;
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}
