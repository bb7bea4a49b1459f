//! An HTTP proxy for the API server, configured with `HTTPS_PROXY` and `NO_PROXY`.

use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use crate::support::kubernetes;
use crate::support::world::World;

/// A CONNECT proxy that records its targets.
struct HttpProxy {
    address: String,
    asked: Arc<Mutex<Vec<String>>>,
}

impl HttpProxy {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let asked: Arc<Mutex<Vec<String>>> = Arc::default();
        let record = Arc::clone(&asked);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(lead_on(stream, Arc::clone(&record)));
            }
        });
        Self { address, asked }
    }

    fn asked(&self) -> Vec<String> {
        self.asked.lock().unwrap().clone()
    }
}

async fn lead_on(mut client: TcpStream, asked: Arc<Mutex<Vec<String>>>) {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(client.read_u8().await.unwrap());
    }
    let request = String::from_utf8(request).unwrap();
    let target = request.strip_prefix("CONNECT ").unwrap().split(' ').next().unwrap().to_owned();
    let mut server = TcpStream::connect(&target).await.unwrap();
    asked.lock().unwrap().push(target);
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
    let _ = copy_bidirectional(&mut client, &mut server).await;
}

/// `redrive` with `HTTPS_PROXY` and `NO_PROXY` set, and all other proxy variables removed.
fn redrive(arguments: &[&str], proxy: &str, without: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    for name in ["https_proxy", "http_proxy", "HTTP_PROXY", "no_proxy"] {
        command.env_remove(name);
    }
    command.args(arguments).env("HTTPS_PROXY", proxy).env("NO_PROXY", without);
    command.stdout(Stdio::null()).stderr(Stdio::piped());
    command
}

#[tokio::test]
async fn cli_and_operator_respect_the_proxy_variables() {
    let world = World::new("http-proxy").await;
    let api_server = kubernetes::config().await.cluster_url;
    let host = api_server.host().unwrap().to_owned();
    world.create(world.manifest("orders", json!({}))).await;

    let proxy = HttpProxy::start().await;
    let look = ["inspect", "orders", "--namespace", world.namespace.as_str()];
    let without_scheme = proxy.address.trim_start_matches("http://");
    let cases = [
        (proxy.address.as_str(), "", true),
        (without_scheme, "", true),
        (&proxy.address, host.as_str(), false),
        (&proxy.address, "*", false),
    ];
    for (address, without, is_asked) in cases {
        let before = proxy.asked().len();
        let mut command = redrive(&look, address, without);
        let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
        // This error comes from the broker, so the command has reached the API server.
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(said.contains("there is no queue"), "{said}");
        assert_eq!(proxy.asked().len() > before, is_asked, "NO_PROXY={without}: {:?}", proxy.asked());
    }
    assert!(proxy.asked().iter().all(|target| target.starts_with(&host)), "{:?}", proxy.asked());

    // This proxy never responds, so the operator works only if it respects NO_PROXY.
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let silent = silent.local_addr().unwrap().to_string();
    let arguments = ["controller", "--watch-namespace", &world.namespace, "--allow-local-brokers"];
    let addresses = ["--health-address", "127.0.0.1:0", "--metrics-address", "127.0.0.1:0"];
    let mut operator = redrive(&[arguments.as_slice(), &addresses].concat(), &silent, &host);
    let mut operator = operator.stderr(Stdio::null()).spawn().unwrap();
    world.ready("orders").await;
    operator.kill().unwrap();
    operator.wait().unwrap();
    world.leave().await;
}
