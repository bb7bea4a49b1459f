//! A dead letter with the values that its selection and its plan both need.

use std::cell::OnceCell;

use redrive_dead_letter::cause::CauseValues;
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;

/// Computes each value when it is first needed, and only once. All calls must pass the context of one selection.
pub struct ParsedMessage<'a> {
    pub message: &'a Message,
    fingerprint: OnceCell<Fingerprint>,
    failure: OnceCell<Failure>,
    cause: OnceCell<CauseValues>,
}

/// All values of a [`ParsedMessage`].
pub struct ParsedValues {
    pub fingerprint: Fingerprint,
    pub failure: Failure,
    /// Includes the variant.
    pub cause: CauseValues,
}

impl<'a> ParsedMessage<'a> {
    pub fn new(message: &'a Message) -> Self {
        Self { message, fingerprint: OnceCell::new(), failure: OnceCell::new(), cause: OnceCell::new() }
    }

    /// For a message that may have changed since it was read with this fingerprint.
    pub fn with_fingerprint(message: &'a Message, fingerprint: Fingerprint) -> Self {
        Self { fingerprint: fingerprint.into(), ..Self::new(message) }
    }

    pub(super) fn fingerprint(&self) -> Fingerprint {
        *self.fingerprint.get_or_init(|| Fingerprint::of(self.message))
    }

    pub(super) fn failure(&self, context: FailureContext<'_>) -> &Failure {
        self.failure.get_or_init(|| Failure::read(self.message, context))
    }

    pub(super) fn cause(&self, context: FailureContext<'_>) -> &CauseValues {
        self.cause.get_or_init(|| CauseValues::read(self.message, context))
    }

    /// For a cause that another selection has read, and that is known to be the same.
    pub(crate) fn set_cause(&mut self, cause: CauseValues) {
        self.cause = cause.into();
    }

    pub fn into_values(self, context: FailureContext<'_>) -> ParsedValues {
        let fingerprint = self.fingerprint();
        let Self { message, failure, cause, .. } = self;
        let cause = cause.into_inner().unwrap_or_else(|| CauseValues::read(message, context));
        ParsedValues {
            fingerprint,
            failure: failure.into_inner().unwrap_or_else(|| Failure::read(message, context)),
            cause: cause.with_variant(message, context.frameworks),
        }
    }
}
