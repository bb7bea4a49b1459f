//! An error that replaces a page.

use crate::actions::error::ActionError;

/// An error that `pages` renders, with a remedy that depends on its kind.
#[derive(Debug)]
pub(super) struct PageError(pub(super) ActionError);

impl From<ActionError> for PageError {
    fn from(error: ActionError) -> Self {
        Self(error)
    }
}

impl From<kube::Error> for PageError {
    fn from(error: kube::Error) -> Self {
        Self(error.into())
    }
}

impl PageError {
    pub(super) fn invalid(why: impl ToString) -> Self {
        Self(ActionError::Invalid(why.to_string()))
    }
}
