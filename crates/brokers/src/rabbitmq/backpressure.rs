//! A socket that is read only as fast as its consumer takes the messages.
//!
//! RabbitMQ limits deliveries by their number and not by their size, and lapin queues all that arrive. Bytes that are
//! not read from the socket wait at the broker instead.

use std::io::{self, IoSlice, Read, Write};
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use std::time::{Duration, Instant};

use async_rs::traits::{Reactor, RuntimeKit};
use async_rs::util::RuntimeParts;
use async_rs::{Runtime, Tokio};
use futures::{AsyncRead, AsyncWrite, Stream};
use parking_lot::{Mutex, MutexGuard};

/// Bytes that are read after the consumer has last found no message.
const READ_AHEAD: usize = 4 << 20;

/// Shared by a socket and its one consumer. Without a consumer the socket is read freely.
#[derive(Clone, Debug, Default)]
pub(super) struct Backpressure(Arc<Mutex<Option<ReadAllowance>>>);

#[derive(Debug)]
struct ReadAllowance {
    bytes: usize,
    consumer: Waker,
    /// Set while the socket waits for another allowance.
    socket: Option<Waker>,
}

impl Backpressure {
    /// A runtime for lapin whose sockets obey this backpressure.
    pub(super) fn runtime(
        &self,
    ) -> Runtime<impl RuntimeKit<TcpStream = BackpressureSocket> + Clone + Send + Sync + use<>> {
        let reactor = BackpressureReactor { tokio: Tokio::current(), backpressure: self.clone() };
        Runtime::new(RuntimeParts::new(Tokio::current(), reactor))
    }

    /// Applies this backpressure to a connected socket.
    pub(super) fn limit(&self, socket: impl ByteStream + 'static) -> BackpressureSocket {
        BackpressureSocket { socket: Box::new(socket), backpressure: self.clone() }
    }

    /// Allows another [`READ_AHEAD`] bytes. Wakes the consumer when they are used up, because a message may be larger.
    pub(super) fn allow_more(&self, consumer: &Waker) {
        self.replace(Some(ReadAllowance { bytes: READ_AHEAD, consumer: consumer.clone(), socket: None }));
    }

    /// Removes the limit on reads from the socket.
    pub(super) fn lift(&self) {
        self.replace(None);
    }

    fn replace(&self, allowance: Option<ReadAllowance>) {
        let before = std::mem::replace(&mut *self.lock(), allowance);
        if let Some(socket) = before.and_then(|before| before.socket) {
            socket.wake();
        }
    }

    fn poll_allowance(&self, context: &Context<'_>) -> Poll<usize> {
        match &mut *self.lock() {
            None => Poll::Ready(usize::MAX),
            Some(ReadAllowance { bytes: 0, consumer, socket }) => {
                *socket = Some(context.waker().clone());
                consumer.wake_by_ref();
                Poll::Pending
            }
            Some(allowance) => Poll::Ready(allowance.bytes),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<ReadAllowance>> {
        self.0.lock()
    }
}

/// A socket, with or without TLS.
pub(super) trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for S {}

pub(super) struct BackpressureSocket {
    socket: Box<dyn ByteStream>,
    backpressure: Backpressure,
}

impl AsyncRead for BackpressureSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        let most = ready!(self.backpressure.poll_allowance(context)).min(buffer.len());
        let read = ready!(Pin::new(&mut self.socket).poll_read(context, &mut buffer[..most]))?;
        if let Some(allowance) = &mut *self.backpressure.lock() {
            allowance.bytes = allowance.bytes.saturating_sub(read);
        }
        Poll::Ready(Ok(read))
    }
}

impl AsyncWrite for BackpressureSocket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(context, buffer)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(context, buffers)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_close(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_close(context)
    }
}

/// lapin takes the type of its socket from the reactor.
#[derive(Clone, Debug)]
struct BackpressureReactor {
    tokio: Tokio,
    backpressure: Backpressure,
}

impl Reactor for BackpressureReactor {
    type TcpStream = BackpressureSocket;
    type Sleep = <Tokio as Reactor>::Sleep;

    fn register<H: Read + Write + AsFd + AsRawFd + Send + 'static>(
        &self,
        socket: H,
    ) -> io::Result<impl AsyncRead + AsyncWrite + Send + Unpin + 'static> {
        self.tokio.register(socket)
    }

    fn sleep(&self, time: Duration) -> Self::Sleep {
        self.tokio.sleep(time)
    }

    fn interval(&self, period: Duration) -> impl Stream<Item = Instant> + Send + 'static {
        self.tokio.interval(period)
    }

    fn tcp_connect_addr(
        &self,
        address: SocketAddr,
    ) -> impl Future<Output = io::Result<Self::TcpStream>> + Send + 'static {
        let connect = self.tokio.tcp_connect_addr(address);
        let backpressure = self.backpressure.clone();
        async move { Ok(backpressure.limit(connect.await?)) }
    }
}
