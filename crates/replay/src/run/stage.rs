//! The stage of a replay that has a worker.

/// What a replay does at present, and whether other replays may take its queue meanwhile.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum ReplayStage {
    /// The worker has not opened the queue yet.
    #[default]
    Connecting,
    /// Messages move, or the replay keeps its queue during a short wait.
    Moving,
    /// The replay has released its queue until its consumers have room for further messages.
    AwaitingConsumers,
    /// Test messages show whether the failures are over.
    Testing {
        /// Whether the replay has released its queue while it waits for their results.
        has_released_queue: bool,
    },
    /// A user, a policy or a fault has paused the replay.
    Paused {
        /// Whether the replay has settled its messages and released its queue.
        has_released_queue: bool,
    },
    /// The replay has made its last move and released its queue.
    AwaitingResults,
}

impl ReplayStage {
    /// Whether other replays and inspections can read the queue.
    pub fn has_released_queue(self) -> bool {
        match self {
            Self::Connecting | Self::Moving => false,
            Self::AwaitingConsumers | Self::AwaitingResults => true,
            Self::Testing { has_released_queue } | Self::Paused { has_released_queue } => has_released_queue,
        }
    }

    /// Whether it is [`Self::Paused`], with or without its queue.
    pub fn is_paused(self) -> bool {
        matches!(self, Self::Paused { .. })
    }

    /// Whether it is [`Self::Testing`], with or without its queue.
    pub fn is_testing(self) -> bool {
        matches!(self, Self::Testing { .. })
    }
}
