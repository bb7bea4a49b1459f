//! Access tokens that another process renews in a file, while a command runs for longer than one token lasts.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

use super::connection::{Credentials, parse_token};
use crate::text_file;

/// The file of each token. Callers of the library construct [`Credentials`], so it can't get a field for this.
static TOKEN_FILES: Mutex<BTreeMap<String, PathBuf>> = Mutex::new(BTreeMap::new());

impl Credentials {
    /// Makes each request and connection with this token read `file` again, unless it is a pipe.
    pub fn renew_from(&self, file: &Path) {
        if let Some(token) = self.token().filter(|_| file.is_file()) {
            TOKEN_FILES.lock().insert(token.to_owned(), file.to_owned());
        }
    }

    /// The credentials to send now. While the file has no token, these are the original credentials.
    pub(super) fn current(&self) -> Self {
        let renewed = self.token().and_then(|token| {
            let file = TOKEN_FILES.lock().get(token)?.clone();
            parse_token(&text_file::read(&file).ok()?).ok()
        });
        renewed.unwrap_or_else(|| self.clone())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn file_renews_only_the_token_that_came_from_it() {
        let file = std::env::temp_dir().join(format!("redrive-renewed-token-{}", std::process::id()));
        let [original, other] = ["original", "other"].map(|token| parse_token(token).unwrap());
        fs::write(&file, "").unwrap();
        original.renew_from(&file);
        assert_eq!(original.current(), original);
        fs::write(&file, "renewed\n").unwrap();
        assert_eq!([original.current().password, other.current().password], ["renewed", "other"]);
        fs::remove_file(file).unwrap();
    }
}
