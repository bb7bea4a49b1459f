//! A TCP proxy in front of the broker's AMQP port that records the time of each publish.
//!
//! Confirms can't show the rate at which a client publishes: after a stall, the broker sends many at once.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use tokio::io::{self, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::Result;

/// The bytes that a client sends before its first frame.
const PROTOCOL_HEADER: u64 = 8;
/// A frame starts with its type (1 byte), its channel (2) and the size of its payload (4).
const FRAME_HEADER: usize = 7;
const METHOD_FRAME: u8 = 1;
/// The class and method of `basic.publish`, with which the frame's payload starts.
const BASIC_PUBLISH: [u8; 4] = [0, 60, 0, 40];
/// More than a window of publishes, so that a stalled broker does not delay the reading of the next one.
const BUFFER: usize = 16 << 20;

/// A proxy that runs until the process ends.
pub(crate) struct PublishProxy {
    pub(crate) address: SocketAddr,
    times: Arc<Mutex<Vec<Instant>>>,
}

impl PublishProxy {
    /// Listens on a free port of the loopback interface.
    pub(crate) async fn start(broker: SocketAddr) -> Result<Self> {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
        let proxy = Self { address: listener.local_addr()?, times: Arc::default() };
        let times = Arc::clone(&proxy.times);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                // A broken connection shows on both sides, so its error is not needed.
                tokio::spawn(forward(client, broker, Arc::clone(&times)));
            }
        });
        Ok(proxy)
    }

    /// Publishes per second, without the first `burst` publishes.
    pub(crate) fn mean_rate(&self, burst: usize) -> Result<f64> {
        let times = self.times.lock().unwrap_or_else(PoisonError::into_inner);
        let Some([first, between @ .., last]) = times.get(burst..) else {
            return Err("too few messages were published".into());
        };
        Ok((between.len() + 1) as f64 / last.duration_since(*first).as_secs_f64())
    }

    /// The number of publishes in each tenth of a second, from the first publish on.
    pub(crate) fn tenths(&self) -> Result<Vec<u64>> {
        let times = self.times.lock().unwrap_or_else(PoisonError::into_inner);
        let first = *times.first().ok_or("nothing was published")?;
        let mut tenths = Vec::new();
        for time in times.iter() {
            let tenth = usize::try_from(time.duration_since(first).as_millis() / 100)?;
            tenths.resize(tenths.len().max(tenth + 1), 0);
            tenths[tenth] += 1;
        }
        Ok(tenths)
    }
}

async fn forward(
    mut client: TcpStream,
    broker: SocketAddr,
    times: Arc<Mutex<Vec<Instant>>>,
) -> io::Result<()> {
    let mut broker = TcpStream::connect(broker).await?;
    client.set_nodelay(true)?;
    broker.set_nodelay(true)?;
    let (from_client, mut to_client) = client.split();
    let (mut from_broker, mut to_broker) = broker.split();
    let (mut from_buffer, to_buffer) = io::simplex(BUFFER);
    tokio::select! {
        result = forward_frames(BufReader::new(from_client), to_buffer, &times) => result,
        result = io::copy(&mut from_buffer, &mut to_broker) => result.map(drop),
        result = io::copy(&mut from_broker, &mut to_client) => result.map(drop),
    }
}

async fn forward_frames(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    times: &Mutex<Vec<Instant>>,
) -> io::Result<()> {
    io::copy(&mut (&mut from).take(PROTOCOL_HEADER), &mut to).await?;
    loop {
        let mut header = [0; FRAME_HEADER];
        from.read_exact(&mut header).await?;
        let [kind, _, _, size @ ..] = header;
        // One more byte ends the frame.
        let mut payload = vec![0; u32::from_be_bytes(size) as usize + 1];
        from.read_exact(&mut payload).await?;
        // The publish with which a worker checks its permissions is not mandatory.
        let is_mandatory = matches!(payload[..], [.., flags, _] if flags & 1 == 1);
        if kind == METHOD_FRAME && payload.starts_with(&BASIC_PUBLISH) && is_mandatory {
            times.lock().unwrap_or_else(PoisonError::into_inner).push(Instant::now());
        }
        to.write_all(&header).await?;
        to.write_all(&payload).await?;
    }
}
