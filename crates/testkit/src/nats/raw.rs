//! The plain protocol without a login, for headers that async-nats can neither send nor receive.

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::super::patience::PATIENCE;
use super::Nats;
use super::consumer::pull_subject;

const INBOX: &str = "_INBOX.raw";

/// Sends a command whose reply subject is [`INBOX`]. Returns the first line of the response, and its content.
async fn request(port: u16, command: &[u8]) -> (String, String) {
    let mut socket = BufReader::new(TcpStream::connect(("127.0.0.1", port)).await.unwrap());
    let greeting = format!("CONNECT {{\"headers\": true, \"no_responders\": true}}\r\nSUB {INBOX} 1\r\n");
    socket.write_all(&[greeting.as_bytes(), command, b"\r\n"].concat()).await.unwrap();
    loop {
        let mut line = String::new();
        let length = timeout(PATIENCE, socket.read_line(&mut line)).await.unwrap().unwrap();
        assert!(length > 0 && !line.starts_with("-ERR"), "the server has closed the connection: {line}");
        if line.starts_with("MSG") || line.starts_with("HMSG") {
            let mut content = vec![0; line.split_whitespace().next_back().unwrap().parse().unwrap()];
            socket.read_exact(&mut content).await.unwrap();
            return (line, String::from_utf8_lossy(&content).into_owned());
        }
    }
}

impl Nats {
    /// The header block begins with the line `NATS/1.0`, and ends with an empty line.
    pub async fn publish_raw(&self, subject: &str, header_block: &[u8], body: &[u8]) {
        let total = header_block.len() + body.len();
        let line = format!("HPUB {subject} {INBOX} {} {total}\r\n", header_block.len());
        let (_, response) = request(self.port(), &[line.as_bytes(), header_block, body].concat()).await;
        assert!(response.starts_with(r#"{"stream""#), "{subject}: {response}");
    }

    pub async fn terminate_next_raw(&self, stream: &str, consumer: &str) {
        let pull = format!("PUB {} {INBOX} 0\r\n", pull_subject(stream, consumer));
        let (line, content) = request(self.port(), pull.as_bytes()).await;
        let reply = line.split_whitespace().find(|word| word.starts_with("$JS.ACK.")).expect(&content);
        self.client.request(reply.to_owned(), "+TERM".into()).await.unwrap();
    }
}
