//! The reasons for which an edit leaves a message in its queue. They contain no message content.

/// Why an edit does not apply to a message. Operations count from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, thiserror::Error)]
#[allow(missing_docs, reason = "each variant has its message")]
pub enum EditFailure {
    #[error("the message has failed in another work queue, so only its own pipeline may edit it")]
    OtherQueue,
    #[error("the body is not JSON in UTF-8")]
    NotJson,
    #[error("the compressed body is not valid gzip, deflate or zstd, or expands to more than 1 MiB")]
    Undecodable,
    #[error("the body has more than 1 MiB before or after the patch")]
    TooLarge,
    #[error(
        "a header has a signature or checksum of the body, so the edit must also set or remove that header"
    )]
    Signed,
    #[error(
        "a header is not a string, and the new value does not fit its type, or the broker reserves or refuses the new header"
    )]
    HeaderType,
    #[error("the body lacks the path of operation {0}")]
    MissingPath(u8),
    #[error("the test of operation {0} fails")]
    TestFailed(u8),
    #[error("an object has a name on the path of operation {0} twice")]
    DuplicateName(u8),
}
