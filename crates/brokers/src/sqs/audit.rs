//! A queue can't keep audit records: its messages expire, and a read hides them.

use futures::future::{BoxFuture, ready};

use crate::interface::{RecordStream, RecordStreamError};

pub(crate) struct NoAuditStream;

impl RecordStream for NoAuditStream {
    fn append<'a>(&'a self, _: &'a str, _: Vec<Vec<u8>>) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(ready(Err(RecordStreamError::Unsupported)))
    }

    fn read<'a>(
        &'a self,
        _: &'a str,
        _: &'a mut (dyn FnMut(Vec<u8>) + Send),
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(ready(Err(RecordStreamError::Unsupported)))
    }
}
