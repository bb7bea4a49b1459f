//! Released methods that were replaced.

use std::collections::BTreeMap;

use crate::consumers::{ConsumerHistory, ConsumerMistake, ConsumerVerdict};

#[doc(hidden)]
impl ConsumerHistory {
    #[deprecated(note = "use `verdicts`")]
    pub fn mistakes(&self) -> BTreeMap<String, ConsumerMistake> {
        let mistake = |(queue, verdict)| match verdict {
            ConsumerVerdict::Mistake(mistake) => Some((queue, mistake)),
            ConsumerVerdict::Unknown(_) => None,
        };
        self.verdicts().into_iter().filter_map(mistake).collect()
    }
}
