//! The replayed queue while its run only waits. Another replay may take the returns before they are counted.

#[derive(Debug)]
pub struct ReleasedQueue {
    left: u64,
    depth: Option<u64>,
    has_grown: bool,
    has_shrunk_since: bool,
}

impl ReleasedQueue {
    /// `left` is the number of messages that the run has left in it.
    pub fn new(left: u64) -> Self {
        Self { left, depth: None, has_grown: false, has_shrunk_since: false }
    }

    /// A count that `may_be_outdated` can still include the moved messages.
    pub fn record_depth(&mut self, depth: u64, may_be_outdated: bool) {
        let last = self.depth.replace(depth).unwrap_or(depth);
        self.has_shrunk_since |= self.has_grown && depth < last;
        self.has_grown |= depth > last || (depth > self.left && !may_be_outdated);
    }

    pub fn has_grown(&self) -> bool {
        self.has_grown
    }

    pub fn may_have_lost_returns(&self) -> bool {
        self.has_shrunk_since
    }
}
