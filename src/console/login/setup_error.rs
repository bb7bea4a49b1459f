//! Why the team console can't use its identity provider's settings.

use std::io;
use std::path::PathBuf;

use crate::actions::error::chain;

/// Found at startup, before any request to the provider.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoginSetupError {
    #[error(transparent)]
    ClientSecret(io::Error),
    #[error("oidc.caFile {} can't be read: {source}", .path.display())]
    ReadCaFile { path: PathBuf, source: io::Error },
    #[error("oidc.caFile {} must contain certificates in PEM format", .0.display())]
    NoCertificates(PathBuf),
    #[error("{}", chain(.0))]
    HttpClient(#[from] reqwest::Error),
}
