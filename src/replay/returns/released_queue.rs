//! The replayed queue while its run only waits. Another replay may take the returns before they are counted.

#[derive(Debug)]
pub(crate) struct ReleasedQueue {
    depth: u64,
    has_grown: bool,
    has_shrunk_since: bool,
}

impl ReleasedQueue {
    /// `depth` is the number of messages that the run has left in it.
    pub(crate) fn new(depth: u64) -> Self {
        Self { depth, has_grown: false, has_shrunk_since: false }
    }

    pub(crate) fn record_depth(&mut self, depth: u64) {
        self.has_shrunk_since |= self.has_grown && depth < self.depth;
        self.has_grown |= depth > self.depth;
        self.depth = depth;
    }

    pub(crate) fn may_have_lost_returns(&self) -> bool {
        self.has_shrunk_since
    }
}
