//! Lets lapin receive frames that exceed the negotiated size.
//!
//! RabbitMQ adds `x-death` to the headers of a message that already fill a frame, and delivers the larger frame. lapin
//! would close the connection, so that one such dead letter would block its whole queue. lapin has no setting for
//! this. The socket therefore raises `frame_max` in the broker's `connection.tune`, and restores it in lapin's
//! `connection.tune-ok`. Such a connection must not publish: lapin would split bodies into frames that are too large.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};

use futures::{AsyncRead, AsyncWrite};

/// Room for the headers that the broker adds, in bytes.
const MARGIN: u32 = 32 << 10;

/// A method frame on channel 0 with 12 bytes of class `connection`, up to the last byte of the method's id.
const FRAME_START: [u8; 10] = [1, 0, 0, 0, 0, 0, 12, 0, 10, 0];
const TUNE: u8 = 30;
const TUNE_OK: u8 = 31;

/// The position of `frame_max` in both frames.
const FRAME_MAX_AT: usize = 13;

/// The broker's own `frame_max`, once it was raised for lapin.
pub(super) type BrokerFrameMax = Arc<OnceLock<u32>>;

/// Wraps the socket above the TLS layer, where frames are in plain text.
pub(super) struct FrameMarginSocket<S> {
    socket: S,
    frame_max: BrokerFrameMax,
    /// The unwritten rest of the corrected `tune-ok`. `None` before that frame, and empty after it.
    tune_ok: Option<Vec<u8>>,
}

impl<S> FrameMarginSocket<S> {
    pub(super) fn new(socket: S, frame_max: BrokerFrameMax) -> Self {
        Self { socket, frame_max, tune_ok: None }
    }
}

/// The field `frame_max`, if the bytes begin with this method. The handshake alternates between both sides, so that
/// a frame begins a read or a write.
fn frame_max_of(bytes: &mut [u8], method: u8) -> Option<&mut [u8; 4]> {
    let is_method = bytes.starts_with(&FRAME_START) && bytes.get(FRAME_START.len()) == Some(&method);
    bytes.get_mut(FRAME_MAX_AT..).filter(|_| is_method)?.first_chunk_mut()
}

impl<S: AsyncRead + Unpin> AsyncRead for FrameMarginSocket<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        let read = ready!(Pin::new(&mut self.socket).poll_read(context, buffer))?;
        if self.tune_ok.is_none()
            && let Some(field) = frame_max_of(&mut buffer[..read], TUNE)
            && let offered @ 1.. = u32::from_be_bytes(*field)
            && self.frame_max.set(offered).is_ok()
        {
            *field = offered.saturating_add(MARGIN).to_be_bytes();
        }
        Poll::Ready(Ok(read))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for FrameMarginSocket<S> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &[u8]) -> Poll<io::Result<usize>> {
        let Self { socket, frame_max, tune_ok } = self.get_mut();
        if tune_ok.is_none() {
            let mut corrected = buffer.to_vec();
            if let Some(field) = frame_max_of(&mut corrected, TUNE_OK) {
                *field = frame_max.get().map_or(*field, |offered| offered.to_be_bytes());
                *tune_ok = Some(corrected);
            }
        }
        let Some(rest) = tune_ok.as_mut().filter(|rest| !rest.is_empty()) else {
            return Pin::new(socket).poll_write(context, buffer);
        };
        let written = ready!(Pin::new(socket).poll_write(context, &rest[..rest.len().min(buffer.len())]))?;
        rest.drain(..written);
        Poll::Ready(Ok(written))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match buffers.iter().find(|buffer| !buffer.is_empty()) {
            Some(first) if !self.tune_ok.as_ref().is_some_and(Vec::is_empty) => {
                self.poll_write(context, first)
            }
            _ => Pin::new(&mut self.socket).poll_write_vectored(context, buffers),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_close(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_close(context)
    }
}
